package dev.holdfast.lock.cli;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockGuarantees;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.LockStatus;
import dev.holdfast.lock.Option;
import dev.holdfast.lock.internal.memory.MemoryLockProvider;
import dev.holdfast.lock.spi.AcquireAttempt;
import dev.holdfast.lock.spi.AcquireResult;
import dev.holdfast.lock.spi.Inspection;
import dev.holdfast.lock.spi.LockBackend;
import dev.holdfast.lock.spi.LockProvider;
import dev.holdfast.lock.spi.TimeSource;
import java.io.ByteArrayInputStream;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import picocli.CommandLine;

/** {@code release} and {@code raise-tokens} on a backend that revokes whole sessions and has no token counter. */
class OperatorCommandsTest {
    private static final LockGuarantees GUARANTEES =
            new MemoryLockProvider().declared().toBuilder().needs().build();

    private static final String HOLDER = "connection 7 from 192.0.2.1:4711";

    private final StringWriter output = new StringWriter();
    private final PrintWriter out = new PrintWriter(output);
    private final List<String> revoked = new ArrayList<>();

    private LockClient open(String uri) {
        return LockClient.open(new SessionProvider(), LockOptions.parse(uri));
    }

    private int release(String input, String... arguments) {
        ByteArrayInputStream in = new ByteArrayInputStream(input.getBytes(StandardCharsets.UTF_8));
        return new CommandLine(new ReleaseCommand(in, out, this::open)).execute(arguments);
    }

    @Test
    void releaseListsTheOtherLocksBeforeItAsks() {
        assertThat(release("no\n", "--name=x", "memory:")).isEqualTo(1);
        assertThat(output.toString()).containsSubsequence("also frees", "  invoices", "  evil?[2J", "Type yes:");
        assertThat(revoked).isEmpty();
        assertThat(release("yes\n", "--name=x", "memory:")).isZero();
        assertThat(revoked).containsExactly(HOLDER);
    }

    @ParameterizedTest
    @ValueSource(strings = {"--yes", "--holder=" + HOLDER, "--holder=connection 7"})
    void releaseListsTheOtherLocksWithoutAskingToo(String flag) {
        assertThat(release("", "--name=x", flag, "memory:")).isZero();
        assertThat(output.toString())
                .containsSubsequence("  invoices", "released")
                .doesNotContain("Type yes");
    }

    @ParameterizedTest
    @ValueSource(strings = {"connection", "connection 70", "connection 7 from 192.0.2.2:4711"})
    void releaseSparesAHolderWithAnotherId(String id) {
        assertThat(release("", "--name=x", "--holder=" + id, "memory:")).isEqualTo(1);
        assertThat(revoked).isEmpty();
    }

    @Test
    void raiseTokensPointsToTheRecoveryStepsIfThereIsNoCounter() {
        assertThat(new CommandLine(new RaiseTokensCommand(out, out, this::open)).execute("--above=5", "memory:"))
                .isEqualTo(1);
        assertThat(output.toString()).contains("Nothing was changed", "docs/operations.md");
    }

    private final class SessionProvider implements LockProvider, LockBackend, Inspection {
        @Override
        public int spiLevel() {
            return SPI_LEVEL;
        }

        @Override
        public String scheme() {
            return MemoryLockProvider.SCHEME;
        }

        @Override
        public LockGuarantees declared() {
            return GUARANTEES;
        }

        @Override
        public List<Option<?>> options() {
            return List.of();
        }

        @Override
        public LockBackend open(LockOptions options, TimeSource time) {
            return this;
        }

        @Override
        public Observed observed() {
            return new Observed(GUARANTEES, List.of());
        }

        @Override
        public Duration effectiveLease(Duration requested, boolean renewed) {
            return requested;
        }

        @Override
        public AcquireResult acquire(AcquireAttempt attempt, long deadline) {
            throw new AssertionError("operator commands must not acquire locks");
        }

        @Override
        public boolean abandon(AcquireAttempt attempt, long deadline) {
            return true;
        }

        @Override
        public LockStatus inspect(String name, long deadline) {
            LockStatus.Holder holder = new LockStatus.Holder(HOLDER, OptionalLong.empty(), Optional.empty());
            return new LockStatus(name, Optional.of(holder), Optional.empty());
        }

        @Override
        public List<String> locksRevokedWith(String name, String holder, long deadline) {
            return List.of("invoices", "evil\u001b[2J");
        }

        @Override
        public boolean revoke(String name, String holder, long deadline) {
            return revoked.add(holder);
        }

        @Override
        public void close() {}
    }
}
