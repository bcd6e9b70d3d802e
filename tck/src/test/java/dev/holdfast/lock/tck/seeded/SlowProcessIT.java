package dev.holdfast.lock.tck.seeded;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.tck.DirectRun;
import dev.holdfast.lock.tck.Harness;
import dev.holdfast.lock.tck.Route;
import dev.holdfast.lock.tck.internal.report.CheckResult;
import dev.holdfast.lock.tck.internal.report.ConsoleSummary;
import dev.holdfast.lock.tck.internal.report.Finding;
import dev.holdfast.lock.tck.internal.report.Report;
import dev.holdfast.lock.tck.internal.runner.Catalog;
import dev.holdfast.lock.tck.nodes.Node;
import dev.holdfast.lock.tck.nodes.Ready;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.io.TempDir;
import tutorial.MiniRedisProvider;

/** Verifies that the checks do not blame a correct lock for the delays of a child process. */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@Tag("full")
class SlowProcessIT {
    private static final String JUMPS = "L2_jumpsOfTheWallClockChangeNothing";
    private static final String KILLED = "L8_killedHolderBlocksForItsLeaseOnly";

    private final Node redis = Node.of(
                    "redis", "redis:8.0", 6379, Ready.answering("PING\r\n", "+PONG"), container -> {})
            .start();

    @AfterAll
    void stop() {
        redis.close();
    }

    @Test
    void lateFirstAcquireFailsNoCheck(@TempDir Path reports) {
        assertPassed(run("late-acquires=3", KILLED, reports));
    }

    @Test
    void lateFirstRenewalIsNotBlamedOnTheWallClock(@TempDir Path reports) {
        assertPassed(run("late-renewals=1", JUMPS, reports));
    }

    @Test
    void stallThatEndsAShortLeaseIsNotBlamedOnTheWallClock(@TempDir Path reports) {
        assertPassed(run("renewal-delay=1500ms", JUMPS, reports));
    }

    @Test
    void leaseThatExpiresInAProcessIsATimeout(@TempDir Path reports) {
        assertTimedOut(run("late-renewals=1000000", JUMPS, reports), "a process did not renew");
    }

    @Test
    void requestThatTimesOutInAProcessIsATimeout(@TempDir Path reports) {
        assertTimedOut(run("late-acquires=1000000", KILLED, reports), "The request timed out");
    }

    private static void assertPassed(Report report) {
        assertThat(report.count(CheckResult.Outcome.PASSED))
                .as(ConsoleSummary.of(report))
                .isOne();
    }

    private static void assertTimedOut(Report report, String observation) {
        assertThat(report.failures()).singleElement().satisfies(failure -> {
            assertThat(failure.label()).isEqualTo("liveness");
            assertThat(failure.result().finding().kind()).isEqualTo(Finding.Kind.TIMEOUT);
            assertThat(failure.result().finding().observation()).contains(observation);
        });
    }

    private Report run(String childOptions, String check, Path reports) {
        Harness harness = new Harness() {
            @Override
            public Route route() {
                return Route.of(
                        new MiniRedisProvider(),
                        () -> LockOptions.builder("mini-redis").hosts(List.of(redis.address())));
            }

            @Override
            public String uri() {
                return "slow://" + LockOptions.show(redis.address()) + "?" + childOptions;
            }

            @Override
            public Duration lease() {
                return Duration.ofSeconds(2);
            }
        };
        return DirectRun.of(harness, Catalog.gate(), check, reports);
    }
}
