package dev.holdfast.lock.tck;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.lock.internal.SystemTime;
import dev.holdfast.lock.tck.internal.catalog.SkipReason;
import dev.holdfast.lock.tck.internal.fault.Proxies;
import dev.holdfast.lock.tck.internal.fixture.RouteBypass;
import dev.holdfast.lock.tck.internal.report.CheckResult.Outcome;
import dev.holdfast.lock.tck.internal.report.ConsoleSummary;
import dev.holdfast.lock.tck.internal.report.Report;
import dev.holdfast.lock.tck.internal.runner.Catalog;
import java.nio.file.Path;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

@Tag("slow")
class RouteBypassTest {
    private static final String CHECKS =
            "E3_freeForEveryClientAfterRelease|G1_underClientPartition|X3_acquireWithUnknownOutcomeHoldsNothing";

    @TempDir
    Path reports = Path.of("");

    @Test
    void bypassIsStatedOnceAndNoNetworkFaultIsJudged() {
        Harness harness = new MemoryHarness(new SystemTime()) {
            @Override
            public Route route() {
                Route direct = super.route();
                return Proxies.override(Route.class, super.route(), "provider", (args, original) -> direct.provider());
            }
        };
        Report report = DirectRun.of(harness, Catalog.gate(), CHECKS, reports);

        assertThat(ConsoleSummary.of(report)).containsOnlyOnce(RouteBypass.NOTE);
        assertThat(report.count(Outcome.PASSED)).isEqualTo(1);
        assertThat(report.results().values())
                .filteredOn(result -> result.reason() == SkipReason.NOT_INJECTABLE)
                .hasSize(2);
    }

    @Test
    void failedProbeIsStated() {
        Harness harness = new MemoryHarness(new SystemTime()) {
            @Override
            public Route route() {
                return Proxies.override(Route.class, super.route(), "cut", (args, original) -> {
                    throw new IllegalStateException("the proxy is gone");
                });
            }
        };
        Report report = DirectRun.of(harness, Catalog.gate(), "E3_freeForEveryClientAfterRelease", reports);

        assertThat(ConsoleSummary.of(report)).contains("Network faults may have missed", "the proxy is gone");
    }

    @Test
    void faultsOfAWorkingRouteAreJudged() {
        Report report = DirectRun.of(new MemoryHarness(new SystemTime()), Catalog.gate(), CHECKS, reports);

        assertThat(ConsoleSummary.of(report)).doesNotContain(RouteBypass.NOTE);
        assertThat(report.count(Outcome.PASSED)).isEqualTo(3);
    }
}
