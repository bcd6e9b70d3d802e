package dev.holdfast.compatibility;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockProviders;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.cli.Holdfast;
import dev.holdfast.lock.internal.hooks.Mark;
import dev.holdfast.lock.testing.Jvm;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** On every backend, {@code holdfast list} shows as much of a holder and of a job's last run as the servers can tell. */
@Tag("full")
@Timeout(300)
class ListTickIT {
    private static final String TIME = "\\d{4}-\\d\\d-\\d\\dT[\\d:.]+Z";
    private static final String HOLDER =
            "label:   \\S+\\." + ProcessHandle.current().pid() + "\\Rasked:   " + TIME;
    private static final String LAST_RUN = "last run: job by web-2 at " + TIME + ", mark job#tick-3f9a0c41d2e7-0\\R";

    @ParameterizedTest
    @CsvSource({
        "redis, '', true, true",
        "redis, ?fair=true, true, true",
        "redis, ?layout=redisson, true, false",
        "redlock, '', true, true",
        "zookeeper, '', true, true",
        "etcd, '', true, true",
        "mysql, '', true, true",
        "mysql, ?lease-table=false, false, false",
        "postgresql, '', true, true",
        "mongodb, '', true, true"
    })
    void showsTheHolderAndTheLastRun(String scheme, String query, boolean storesOwnerIds, boolean lists)
            throws Exception {
        try (Servers servers = Servers.start(scheme).with(query);
                LockClient client = LockProviders.open(servers.uri());
                // A new Redlock node does not vote at once.
                Lease held = client.acquire(LockRequest.of("other").waitUpTo(Duration.ofMinutes(1)))) {
            leaveMark(client, 126, "web-1");
            leaveMark(client, 0, "web-2");

            String named = list("--name", held.name(), servers.uri());
            assertThat(named).containsPattern(storesOwnerIds ? HOLDER : "holder:  connection ");
            String all = list(servers.uri());
            if (lists) {
                assertThat(all)
                        .containsPattern(HOLDER)
                        .containsPattern(LAST_RUN)
                        .containsOnlyOnce("holder:  ")
                        .containsOnlyOnce("#tick-");
            } else {
                assertThat(named.contains("asked:")).isEqualTo(storesOwnerIds);
                assertThat(all).contains("cannot list its locks");
            }
        }
    }

    private static void leaveMark(LockClient client, int slot, String label) throws InterruptedException {
        Mark mark = new Mark("job");
        LockRequest request = LockRequest.of(Mark.name("job", "3f9a0c41d2e7", slot))
                .owner(mark)
                .label(label);
        try (Lease lease =
                client.acquire(request.holdAtLeast(Duration.ofDays(1)).waitUpTo(Duration.ofMinutes(1)))) {
            mark.keep();
        }
    }

    static String list(String... arguments) throws Exception {
        Process process = Jvm.java()
                .main(Holdfast.class, "list")
                .with(arguments)
                .builder()
                .redirectErrorStream(true)
                .start();
        try {
            return new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
        } finally {
            process.destroyForcibly();
        }
    }
}
