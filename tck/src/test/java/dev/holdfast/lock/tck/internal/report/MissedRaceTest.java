package dev.holdfast.lock.tck.internal.report;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.spi.LockProvider;
import dev.holdfast.lock.tck.DirectRun;
import dev.holdfast.lock.tck.Harness;
import dev.holdfast.lock.tck.MemoryHarness;
import dev.holdfast.lock.tck.Route;
import dev.holdfast.lock.tck.internal.catalog.Check;
import dev.holdfast.lock.tck.internal.catalog.Profile;
import dev.holdfast.lock.tck.internal.catalog.Suite;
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

        String names = "G8_releaseRacesWithExpiry|G1_underClientPartition";
        Report filtered = DirectRun.of(harness, Catalog.all(Profile.QUICK), names, reports);

        // The checks that did not run would prevent a pass anyway.
        List<Check> checks = filtered.checks().stream()
                .filter(check -> check.name().matches(names))
                .toList();
        Report report = new Report("two checks", new Suite("quick", Profile.QUICK, checks));
        for (Check check : checks) {
            report.add(check, filtered.conditions(check));
            report.add(check, filtered.result(check));
        }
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
