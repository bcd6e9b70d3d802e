package dev.holdfast.lock.tck;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.spi.LockProvider;
import dev.holdfast.lock.tck.internal.catalog.Check;
import dev.holdfast.lock.tck.internal.catalog.Suite;
import dev.holdfast.lock.tck.internal.report.CheckResult;
import dev.holdfast.lock.tck.internal.report.ConditionResult;
import dev.holdfast.lock.tck.internal.report.Headline;
import dev.holdfast.lock.tck.internal.report.Report;
import dev.holdfast.lock.tck.internal.runner.Catalog;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class MissedRaceTest {
    @Test
    void sweepThatHoldsBackNoRequestDoesNotPass(@TempDir Path reports) {
        Harness harness = new MemoryHarness(true) {
            @Override
            public Route route() {
                return new CountingOnly(super.route());
            }
        };

        List<Check> checks = Catalog.all(Profile.QUICK).checks().stream()
                .filter(check -> check.shortName().matches("G8_releaseRacesWithExpiry|G1_underClientPartition"))
                .toList();

        Report report = DirectRun.of(harness, new Suite("two checks", Profile.QUICK, checks), ".*", reports);

        assertThat(report.results().values())
                .anyMatch(result -> result.outcome() == CheckResult.Outcome.PASSED)
                .anyMatch(result -> result.detail().contains("held back no request"));
        assertThat(report.headlines().get(0).status()).isEqualTo(Headline.Status.NOT_TESTED);
        assertThat(report.byCondition().results()).anyMatch(ConditionResult::incomplete);
    }

    /** Sees requests while the sweep counts them, and none once it should hold one back. */
    private static final class CountingOnly implements Route {
        private final Route route;
        private volatile boolean counting;

        CountingOnly(Route route) {
            this.route = route;
        }

        @Override
        public LockProvider provider() {
            return route.provider();
        }

        @Override
        public LockOptions.Builder options() {
            return route.options();
        }

        @Override
        public void holdRequestsAfter(int count, boolean partial) {
            counting = count == Integer.MAX_VALUE;
            route.holdRequestsAfter(Integer.MAX_VALUE, partial);
        }

        @Override
        public int requestsSeen() {
            return counting ? route.requestsSeen() : 0;
        }

        @Override
        public void hold() {
            route.hold();
        }

        @Override
        public void mend() {
            route.mend();
        }
    }
}
