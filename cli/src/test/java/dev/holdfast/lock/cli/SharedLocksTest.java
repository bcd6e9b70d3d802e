package dev.holdfast.lock.cli;

import static dev.holdfast.lock.cli.ChildJvm.inThisJvm;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.gson.JsonObject;
import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.LockProviders;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.LockStatus;
import dev.holdfast.lock.internal.hooks.Listing;
import dev.holdfast.lock.internal.hooks.Overview;
import java.io.ByteArrayInputStream;
import java.io.InputStream;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.UUID;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import picocli.CommandLine;

/** {@code run}, {@code list} and {@code release} on a lock that readers hold. */
class SharedLocksTest {
    private static final LockRequest READ = LockRequest.of("x").shared();

    private String uri;
    private LockClient client;
    private Lease first;
    private Lease second;

    /** Returns a URI at which no lock is held. */
    String newUri() {
        return "memory://" + UUID.randomUUID();
    }

    @BeforeEach
    void acquireTwoReaders() throws InterruptedException {
        uri = newUri();
        client = LockProviders.open(
                LockOptions.parse(uri).toBuilder().option("label", "").build());
        first = client.acquire(READ.label("report"));
        second = client.acquire(READ);
    }

    @AfterEach
    void close() {
        client.close();
    }

    private List<String> readers() throws InterruptedException {
        return client.sharedHolders("x").stream().map(LockStatus.Holder::id).toList();
    }

    private ChildJvm.Result run(String flag) {
        return Program.succeeding().run("--name=x", "--wait=0ms", flag, uri);
    }

    private static JsonObject firstLock(String json) {
        return StrictJson.parse(json)
                .getAsJsonObject()
                .getAsJsonArray("locks")
                .get(0)
                .getAsJsonObject();
    }

    /** Runs the action while the command waits for the answer to its question. */
    private ChildJvm.Result release(String answer, Runnable meanwhile) {
        InputStream in = new ByteArrayInputStream((answer + "\n").getBytes(StandardCharsets.UTF_8)) {
            @Override
            public synchronized int read(byte[] buffer, int offset, int length) {
                meanwhile.run();
                return super.read(buffer, offset, length);
            }
        };
        StringWriter out = new StringWriter();
        int exit = new CommandLine(new ReleaseCommand(in, new PrintWriter(out), LockProviders::open))
                .execute("--name=x", uri);
        return new ChildJvm.Result(exit, out.toString(), "");
    }

    @Test
    void runJoinsReadersButNoWriter() throws Exception {
        assertThat(run("--shared").exit()).isZero();
        assertThat(readers()).containsExactly(first.id(), second.id());
        first.close();
        second.close();
        try (Lease writer = client.acquire(LockRequest.of("x").label("import"))) {
            ChildJvm.Result busy = run("--shared");
            assertThat(busy.exit()).isEqualTo(RunCommand.BUSY);
            assertThat(busy.err()).contains("held or awaited by a writer", "its holder is now import");
        }
    }

    @Test
    void theBusyMessageNamesTheFirstReaders() throws Exception {
        ChildJvm.Result busy = run("--label=writer");
        assertThat(busy.exit()).isEqualTo(RunCommand.BUSY);
        assertThat(busy.err().strip()).endsWith("it now has 2 readers: report, " + second.id());
        try (LockClient more = LockProviders.open(uri)) {
            List<Lease> leases = List.of(
                    more.acquire(READ.label("c")),
                    more.acquire(READ.label("d")),
                    more.acquire(READ.label("e")),
                    more.acquire(READ.label("f")));
            assertThat(run("--label=writer").err()).contains("6 readers: report", "c, d, e, ...");
            leases.forEach(Lease::close);
        }
    }

    @ParameterizedTest
    @CsvSource({"--permits=1, --permits", "--permits=2, --permits", "--hold-at-least=1s, --shared"})
    void contradictoryFlagsAreAUsageError(String flag, String toRemove) {
        ChildJvm.Result result = inThisJvm("run", "--name=x", "--shared", flag, uri, "--", "true");
        assertThat(result.exit()).isEqualTo(2);
        assertThat(result.err()).contains("--shared", flag.substring(0, flag.indexOf('=')), "remove " + toRemove);
    }

    @Test
    void listShowsEachReader() {
        assertThat(inThisJvm("list", uri).out())
                .containsOnlyOnce("lock:    x")
                .containsSubsequence(
                        "holder:  2 readers",
                        "reader:  " + first.id() + ", token " + first.token(),
                        "label:   report",
                        "reader:  " + second.id() + ", token " + second.token(),
                        "waiters: ");
        JsonObject lock =
                firstLock(inThisJvm("list", "--name=x", "--format=json", uri).out());
        assertThat(lock.getAsJsonObject("holder").get("id").getAsString()).isEqualTo(first.id());
        assertThat(lock.getAsJsonObject("holder").get("shared").getAsBoolean()).isTrue();
        assertThat(lock.getAsJsonArray("readers"))
                .extracting(reader -> reader.getAsJsonObject().get("token").getAsLong())
                .containsExactly(first.token(), second.token());
    }

    @Test
    void anExclusiveLockHasNoReaders() throws Exception {
        try (Lease writer = client.acquire(LockRequest.of("y"))) {
            JsonObject lock = firstLock(
                    inThisJvm("list", "--name=y", "--format=json", uri).out());
            assertThat(lock.getAsJsonObject("holder").get("shared").getAsBoolean())
                    .isFalse();
            assertThat(lock.getAsJsonArray("readers")).isEmpty();
        }
    }

    @Test
    void theReadersOfAHashedNameAreNotCounted() throws Exception {
        Listing lock = Listing.of(
                new LockStatus("sha256:00", client.inspect("x").flatMap(LockStatus::holder), Optional.empty()),
                client::sharedHolders);
        assertThat(String.join("\n", ListingFormat.lines(lock)))
                .containsSubsequence("1 or more readers", "reader:  " + first.id());
        String json = ListingFormat.json(Overview.of(List.of(lock)).toMap());
        assertThat(firstLock(json).get("readers").isJsonNull()).isTrue();
    }

    @Test
    void releaseRevokesOneReaderByItsId() throws Exception {
        ChildJvm.Result one = inThisJvm("release", "--name=x", "--holder=" + second.id(), uri);
        assertThat(one.exit()).isZero();
        assertThat(one.out())
                .contains("revoked: " + second.id(), "still held by 1 reader")
                .doesNotContain("released");
        assertThat(inThisJvm("release", "--name=x", "--holder=" + second.id(), uri)
                        .exit())
                .isEqualTo(1);
        assertThat(readers()).containsExactly(first.id());
        assertThat(inThisJvm("release", "--name=x", "--holder=" + first.id(), uri)
                        .out()
                        .strip())
                .endsWith("released");
        assertThat(readers()).isEmpty();
    }

    @Test
    void releaseRevokesAllReadersAfterAsking() throws Exception {
        ChildJvm.Result declined = release("no", () -> {});
        assertThat(declined.exit()).isEqualTo(1);
        assertThat(declined.out()).contains("its 2 readers may keep working");
        assertThat(readers()).hasSize(2);
        assertThat(release("yes", () -> {}).exit()).isZero();
        assertThat(run("--label=writer").exit()).isZero();
    }

    @Test
    void releaseSparesAndReportsAReaderThatJoinedDuringTheQuestion() throws Exception {
        List<Lease> late = new ArrayList<>();
        ChildJvm.Result result =
                release("yes", () -> late.add(client.acquireAsync(READ).join()));
        assertThat(result.exit()).isEqualTo(1);
        assertThat(result.out()).contains("still held by 1 reader").doesNotContain("released");
        assertThat(readers()).containsExactly(late.get(0).id());
    }
}
