package dev.holdfast.lock.tck.kill;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.HoldState;
import dev.holdfast.lock.tck.DirectRun;
import dev.holdfast.lock.tck.Harness;
import dev.holdfast.lock.tck.Injection;
import dev.holdfast.lock.tck.MemoryHarness;
import dev.holdfast.lock.tck.internal.report.CheckResult.Outcome;
import dev.holdfast.lock.tck.internal.report.ConsoleSummary;
import dev.holdfast.lock.tck.internal.report.Report;
import dev.holdfast.lock.tck.internal.runner.Catalog;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Verifies that the check of error responses passes only after such a response, and accuses only a false renewal. */
@Tag("slow")
class ErrorResponsesTest {
    /** What happens to a renewal in the temporary state. */
    enum Renewal {
        REJECTED,
        REJECTED_BUT_REPORTED_AS_CONFIRMED,
        TIMED_OUT,
        CONFIRMED,
        CONFIRMED_AND_LOST_IN_A_RESTART
    }

    @ParameterizedTest
    @CsvSource({
        "REJECTED, PASSED",
        "REJECTED_BUT_REPORTED_AS_CONFIRMED, FAILED",
        "TIMED_OUT, SKIPPED",
        "CONFIRMED, SKIPPED",
        "CONFIRMED_AND_LOST_IN_A_RESTART, SKIPPED"
    })
    void outcomeFollowsFromTheResponse(Renewal renewal, Outcome expected, @TempDir Path reports) {
        Report report =
                DirectRun.of(new Store(renewal).harness(true, false), Catalog.safety(), "N2_errorResponse.*", reports);

        assertThat(report.count(expected)).as(ConsoleSummary.of(report)).isOne();
    }

    /** A store with one temporary state. Like a script that checks the owner first, it reports a lost lock even then. */
    static final class Store extends BackendInterceptor {
        private final Renewal renewal;
        private volatile boolean readOnly;

        Store(Renewal renewal) {
            this.renewal = renewal;
        }

        @Override
        Harness harness(boolean fair, boolean durable) {
            return new MemoryHarness(fair, durable, this::around) {
                @Override
                public List<Injection> temporaryStates() {
                    return List.of(Injection.of(
                            "the server is read-only", () -> readOnly = true, () -> readOnly, Store.this::heal));
                }
            };
        }

        private void heal() {
            readOnly = false;
            if (renewal == Renewal.CONFIRMED_AND_LOST_IN_A_RESTART) {
                server().kill();
                server().start();
            }
        }

        @Override
        HoldState renew(Held held, Duration lease, long deadline) throws BackendException, InterruptedException {
            return switch (readOnly ? renewal : Renewal.CONFIRMED) {
                case REJECTED -> throw BackendException.transientRefusal("the server is read-only", null);
                case REJECTED_BUT_REPORTED_AS_CONFIRMED -> held.memory.check(deadline);
                case TIMED_OUT -> {
                    sleep(held.client.time, Duration.ofNanos(deadline - held.client.time.nanoTime()));
                    throw new BackendException(BackendException.Kind.UNCLEAR, "no response", null);
                }
                case CONFIRMED, CONFIRMED_AND_LOST_IN_A_RESTART -> held.memory.renew(lease, deadline);
            };
        }
    }
}
