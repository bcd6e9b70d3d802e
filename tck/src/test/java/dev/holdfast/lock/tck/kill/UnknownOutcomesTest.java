package dev.holdfast.lock.tck.kill;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.lock.ReleaseOutcome;
import dev.holdfast.lock.spi.AcquireAttempt;
import dev.holdfast.lock.spi.AcquireResult;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.tck.DirectRun;
import dev.holdfast.lock.tck.internal.catalog.Profile;
import dev.holdfast.lock.tck.internal.report.Report;
import dev.holdfast.lock.tck.internal.runner.Catalog;
import java.nio.file.Path;
import java.util.Random;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Verifies that no check accuses a correct backend whose servers sometimes respond with an error at once. */
@Tag("full")
class UnknownOutcomesTest {
    /** The checks of the heap must run alone. */
    private static final String CHECKS = "(?!C8_idle|G7_load).*";

    @TempDir
    Path reports = Path.of("");

    enum Call {
        ACQUIRE,
        RELEASE
    }

    @ParameterizedTest
    @CsvSource({"RELEASE, 2", "ACQUIRE, 10"})
    void noRuleIsCalledBroken(Call call, int oneIn) {
        assertBlamesNoRule(new SporadicErrors(call, oneIn));
    }

    private void assertBlamesNoRule(BackendInterceptor backend) {
        Report report = DirectRun.of(backend.harness(true, true), Catalog.all(Profile.QUICK), CHECKS, reports);

        assertThat(report.failures())
                .isNotEmpty()
                .extracting(failure ->
                        failure.check().name() + ": " + failure.result().finding())
                .filteredOn(finding -> finding.contains(CheckRunner.VIOLATION) || finding.contains("do not allow"))
                .isEmpty();
    }

    /** These releases come from the end of a body, from a view or from closing a client. */
    @Test
    void releaseThatACheckDoesNotSendItselfBlamesNoRule() {
        BackendInterceptor backend = new BackendInterceptor() {
            @Override
            ReleaseOutcome release(Held held, long deadline) throws BackendException, InterruptedException {
                boolean byCheck = StackWalker.getInstance()
                        .walk(frames ->
                                frames.anyMatch(frame -> frame.getClassName().endsWith(".TestClient")
                                        && frame.getMethodName().equals("release")));
                // The client reports nothing about the internal lock at which the waiters for permits queue.
                if (!byCheck && !held.attempt.name().endsWith("#queue")) {
                    throw new BackendException(BackendException.Kind.UNCLEAR, "too few replicas responded", null);
                }
                return super.release(held, deadline);
            }
        };
        assertBlamesNoRule(backend);
    }

    /** Half of the failed requests have taken effect. */
    private static final class SporadicErrors extends BackendInterceptor {
        private final Random random = new Random(1);
        private final Call failing;
        private final int oneIn;

        SporadicErrors(Call failing, int oneIn) {
            this.failing = failing;
            this.oneIn = oneIn;
        }

        private void sometimesFail(Call call) throws BackendException {
            if (call == failing && random.nextInt(2 * oneIn) == 0) {
                throw new BackendException(BackendException.Kind.UNCLEAR, "too few replicas responded", null);
            }
        }

        @Override
        AcquireResult acquire(Client client, AcquireAttempt attempt, long deadline)
                throws BackendException, InterruptedException {
            sometimesFail(Call.ACQUIRE);
            AcquireResult result = super.acquire(client, attempt, deadline);
            sometimesFail(Call.ACQUIRE);
            return result;
        }

        @Override
        ReleaseOutcome release(Held held, long deadline) throws BackendException, InterruptedException {
            sometimesFail(Call.RELEASE);
            ReleaseOutcome outcome = super.release(held, deadline);
            sometimesFail(Call.RELEASE);
            return outcome;
        }
    }
}
