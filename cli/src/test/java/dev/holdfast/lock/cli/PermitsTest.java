package dev.holdfast.lock.cli;

import static dev.holdfast.lock.cli.ChildJvm.inThisJvm;
import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockProviders;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.testing.Background;
import dev.holdfast.lock.testing.Wait;
import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** {@code run}, {@code list} and {@code release} on the locks of a semaphore. */
class PermitsTest {
    private static final String URI = "memory://cli-permits";

    @TempDir
    private Path directory;

    @Test
    void runTakesAFreePermitAndPassesItsNumberAndLockName() throws Exception {
        Path seen = directory.resolve("seen");
        Program program = Program.writingVariables(seen, "HOLDFAST_PERMIT", "HOLDFAST_NAME");
        String[] options = {"--name=jobs", "--permits=2", "--wait=0ms", URI};
        try (LockClient client = LockProviders.open(URI)) {
            Lease plain = client.acquire(LockRequest.of("jobs"));
            assertThat(program.run(options).exit()).isZero();
            assertThat(seen).hasContent("1\njobs#permit-1");

            client.acquire(LockRequest.of("jobs").permits(2));
            ChildJvm.Result busy = program.run(options);
            assertThat(busy.exit()).isEqualTo(RunCommand.BUSY);
            assertThat(busy.err()).contains("all 2 permits of \"jobs\" were held by others");

            plain.close();
            assertThat(program.run(options).exit()).isZero();
            assertThat(seen).hasContent("0\njobs");
        }
    }

    /** The lengths lie on both sides of the limit above which the other locks are named by a hash. */
    @ParameterizedTest
    @ValueSource(ints = {1, 507, 508})
    void listShowsEveryLockOfASemaphoreAndReleaseFreesAPermit(int twoByteCharacters) throws Exception {
        String name = "\u00e9".repeat(twoByteCharacters);
        LockRequest request = LockRequest.of(name).permits(2).waitUpTo(Duration.ZERO);
        try (LockClient client = LockProviders.open(URI);
                LockClient other = LockProviders.open(URI)) {
            Lease zero = client.acquire(LockRequest.of(name));
            Lease one = client.acquire(request);
            CompletableFuture<Lease> waiter =
                    Background.start(() -> other.acquire(request.label("next").waitUpTo(Duration.ofMinutes(1))));
            String[] list = {"list", "--name", name, "--permits=2", URI};
            Wait.until("the waiter is listed", () -> inThisJvm(list).out().contains("label:   next"));
            assertThat(inThisJvm(list).out())
                    .containsSubsequence("lock:    " + name, zero.id(), "lock:    " + one.name(), one.id(), "#queue");

            assertThat(inThisJvm("release", "--name", one.name(), "--yes", URI).exit())
                    .isZero();
            assertThat(waiter.get(1, TimeUnit.MINUTES).permit()).hasValue(1);
            assertThat(zero.isHeld()).isTrue();
        }
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "run --name=x --permits=0 memory: -- true",
                "run --name=x --permits=65 memory: -- true",
                "list --name=x --permits=65 memory:",
                "list --permits=2 memory:"
            })
    void invalidPermitsAreAUsageError(String command) {
        ChildJvm.Result result = inThisJvm(command.split(" ", -1));
        assertThat(result.exit()).isEqualTo(2);
        assertThat(result.err()).contains("permits").containsAnyOf("64", "needs --name");
    }
}
