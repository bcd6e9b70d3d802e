package dev.holdfast.compatibility;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.lock.HoldModel;
import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockProviders;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.internal.hooks.Mark;
import dev.holdfast.lock.testing.LoggedWarnings;
import java.time.Duration;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Tests the marks of ticks on the backends that cannot simply give them a long lease. */
@Tag("full")
@Timeout(120)
class MarkTickIT {
    private static final LockRequest MARK = LockRequest.of("job#tick");

    private static void leaveMark(LockClient client) throws InterruptedException {
        Mark mark = new Mark("job");
        Lease lease =
                client.acquire(MARK.owner(mark).holdAtLeast(Duration.ofDays(1)).waitUpTo(Duration.ofMinutes(1)));
        mark.keep();
        lease.close();
    }

    @Test
    void redlockRenewsAMarkBeyondItsLongestLease() throws Exception {
        try (Servers servers = Servers.start("redlock")) {
            String uri = servers.uri().replace("max-lease=20s", "max-lease=3s");
            try (LockClient rival = LockProviders.open(uri)) {
                try (LockClient winner = LockProviders.open(uri)) {
                    leaveMark(winner);
                    assertThat(rival.tryAcquire(MARK.waitUpTo(Duration.ofSeconds(7))))
                            .isEmpty();
                }
                assertThat(rival.tryAcquire(MARK)).isEmpty();
                assertThat(rival.tryRun(MARK.waitUpTo(Duration.ofSeconds(30)), lease -> {}))
                        .isTrue();
            }
        }
    }

    @Test
    void aClosingClientLeavesAMarkToItsZooKeeperSession() throws Exception {
        try (Servers servers = Servers.start("zookeeper");
                LockClient rival = LockProviders.open(servers.uri());
                LoggedWarnings warnings = new LoggedWarnings(LockClient.class)) {
            try (LockClient winner = LockProviders.open(servers.uri())) {
                leaveMark(winner);
            }
            assertThat(rival.tryAcquire(MARK)).isEmpty();
            assertThat(warnings.messages()).noneMatch(message -> message.contains("minimum hold time"));
        }
    }

    /** The starter shortens marks by this declaration. */
    @ParameterizedTest
    @CsvSource({"mysql, LEASE", "mysql-named, CONNECTION"})
    void onlyMySqlsNamedLocksNeedAConnection(String scheme, HoldModel hold) throws Exception {
        try (Servers servers = Servers.start(scheme);
                LockClient client = LockProviders.open(servers.uri())) {
            assertThat(client.declared().hold()).isEqualTo(hold);
        }
    }
}
