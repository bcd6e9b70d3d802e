package dev.holdfast.lock.tck;

import dev.holdfast.lock.tck.internal.checks.AsyncChecks;
import dev.holdfast.lock.tck.internal.checks.ClientFaultChecks;
import dev.holdfast.lock.tck.internal.checks.CrossProcessChecks;
import dev.holdfast.lock.tck.internal.checks.DiscoveryChecks;
import dev.holdfast.lock.tck.internal.checks.ElectionChecks;
import dev.holdfast.lock.tck.internal.checks.EnvironmentChecks;
import dev.holdfast.lock.tck.internal.checks.ErrorsChecks;
import dev.holdfast.lock.tck.internal.checks.ExclusionChecks;
import dev.holdfast.lock.tck.internal.checks.FencingChecks;
import dev.holdfast.lock.tck.internal.checks.FreeLockChecks;
import dev.holdfast.lock.tck.internal.checks.GrayFailureChecks;
import dev.holdfast.lock.tck.internal.checks.GuaranteesChecks;
import dev.holdfast.lock.tck.internal.checks.HandoffChecks;
import dev.holdfast.lock.tck.internal.checks.IdleTokenChecks;
import dev.holdfast.lock.tck.internal.checks.InspectionChecks;
import dev.holdfast.lock.tck.internal.checks.InterleavingChecks;
import dev.holdfast.lock.tck.internal.checks.InterruptChecks;
import dev.holdfast.lock.tck.internal.checks.LeaseChecks;
import dev.holdfast.lock.tck.internal.checks.LeaseLengthChecks;
import dev.holdfast.lock.tck.internal.checks.LeaseTimingChecks;
import dev.holdfast.lock.tck.internal.checks.LeaseValidityChecks;
import dev.holdfast.lock.tck.internal.checks.LifecycleChecks;
import dev.holdfast.lock.tck.internal.checks.ListenerChecks;
import dev.holdfast.lock.tck.internal.checks.LossChecks;
import dev.holdfast.lock.tck.internal.checks.MinimumHoldChecks;
import dev.holdfast.lock.tck.internal.checks.NamesChecks;
import dev.holdfast.lock.tck.internal.checks.NemesisChecks;
import dev.holdfast.lock.tck.internal.checks.NodeLossChecks;
import dev.holdfast.lock.tck.internal.checks.OverloadChecks;
import dev.holdfast.lock.tck.internal.checks.PermitChecks;
import dev.holdfast.lock.tck.internal.checks.ReentrancyChecks;
import dev.holdfast.lock.tck.internal.checks.ReleaseChecks;
import dev.holdfast.lock.tck.internal.checks.RenewalChecks;
import dev.holdfast.lock.tck.internal.checks.ResourceChecks;
import dev.holdfast.lock.tck.internal.checks.RevocationChecks;
import dev.holdfast.lock.tck.internal.checks.SharedChecks;
import dev.holdfast.lock.tck.internal.checks.SharedInspectionChecks;
import dev.holdfast.lock.tck.internal.checks.SharedReentrancyChecks;
import dev.holdfast.lock.tck.internal.checks.SharedWaitingChecks;
import dev.holdfast.lock.tck.internal.checks.SilentRequestChecks;
import dev.holdfast.lock.tck.internal.checks.StaleRenewalChecks;
import dev.holdfast.lock.tck.internal.checks.TemporaryStateChecks;
import dev.holdfast.lock.tck.internal.checks.UnevenNetworkChecks;
import dev.holdfast.lock.tck.internal.checks.UnknownOutcomeChecks;
import dev.holdfast.lock.tck.internal.checks.WaitLimitChecks;
import dev.holdfast.lock.tck.internal.checks.WaitingChecks;
import dev.holdfast.lock.tck.internal.checks.WallClockChecks;
import dev.holdfast.lock.tck.internal.report.CheckResult;
import dev.holdfast.lock.tck.internal.report.ConsoleSummary;
import dev.holdfast.lock.tck.internal.runner.CheckResourceLocks;
import dev.holdfast.lock.tck.internal.runner.ExclusiveLastOrderer;
import dev.holdfast.lock.tck.internal.runner.RepeatCommand;
import dev.holdfast.lock.tck.internal.runner.TckRun;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;
import org.junit.jupiter.api.parallel.ResourceLock;

/**
 * The technology compatibility kit (TCK) for lock providers. Extend this class, supply a {@link Harness}, and run it
 * with JUnit Jupiter.
 *
 * <p>A check is skipped only for a stated reason, such as an undeclared guarantee or a missing hook, and every
 * skip appears in the report ({@code target/holdfast-tck/CLASS.json}). The run fails if the subclass hides a family, is
 * disabled, or runs only some checks, unless {@code -Dholdfast.tck.only} selects them. Subclasses may add their own tests.
 *
 * <p>The run ends with a verdict on mutual exclusion, node-loss tolerance and token monotonicity, and on safety under each condition. {@code
 * -Dholdfast.profile=safety} runs only the checks that this verdict depends on.
 *
 * <p>Besides {@code quick}, {@code safety} and {@code full}, there is the profile {@code gate} for busy build machines. It
 * has no random faults or repeated crashes, and its liveness limits are 5 s longer. The profiles {@code smoke} and {@code
 * regression} divide its checks. These system properties tune a run:
 *
 * <ul>
 *   <li>{@code holdfast.report.dir}: the report directory.
 *   <li>{@code holdfast.tck.modes=shared}: runs only the checks with readers.
 *   <li>{@code holdfast.tck.timeout}: a check's time limit in seconds, to which the idle, random fault and load durations
 *       are added. The default is 3 or 10 minutes for most checks.
 *   <li>{@code holdfast.nemesis}: the duration of the random faults, 15 s in {@code quick}; {@code 0} skips them. {@code
 *       holdfast.seed} repeats their schedule.
 *   <li>{@code holdfast.load}: the duration of the check for leaks, which on real time runs only in {@code full} by default.
 *   <li>{@code holdfast.tck.servers}: the number of {@linkplain #harness() harnesses} for parallel checks.
 *   <li>{@code holdfast.image.NAME}: the container image of the nodes named NAME.
 *   <li>{@code holdfast.tck.published-ports=true}: reaches each node through 127.0.0.1 on Linux too.
 * </ul>
 *
 * <p>Each check has its own thread, so a harness cannot pass state through a {@code ThreadLocal}. Checks spend most of
 * their time waiting. With JUnit 6.1 or later, these settings run them concurrently:
 *
 * <pre>
 * junit.jupiter.execution.parallel.enabled = true
 * junit.jupiter.execution.parallel.config.executor-service = worker_thread_pool
 * junit.jupiter.execution.parallel.config.strategy = fixed
 * junit.jupiter.execution.parallel.config.fixed.parallelism = 4
 * </pre>
 *
 * <p>A run stops early after three blocked checks, after one that may have left a server fault in place, or at SIGTERM. It
 * still writes its report.
 */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@Execution(ExecutionMode.SAME_THREAD)
@ResourceLock(providers = CheckResourceLocks.class)
@TestMethodOrder(ExclusiveLastOrderer.class)
@Tag(LockProviderTck.TAG)
@Timeout(180)
@ExtendWith(TckExtension.class)
public abstract class LockProviderTck {
    /** The JUnit tag of every check, for builds that run the TCK separately from other tests. */
    public static final String TAG = "holdfast-tck";

    /** Creates the test instance; JUnit uses one instance for all checks. */
    protected LockProviderTck() {}

    /**
     * Creates the harness for the servers under test. It is called once before the first check, and the harness is
     * closed after the last.
     *
     * <p>With the system property {@code holdfast.tck.servers=N}, it is called up to N times, possibly concurrently, so
     * that fault checks can run in parallel. Each call must then return separate servers.
     */
    protected abstract Harness harness() throws Exception;

    /** Prints the verdict, unless a check that should have run was hidden or filtered out. */
    void publishReport(TckRun run) {
        if (run.stopReason().isPresent()
                || run.selected().stream()
                        .map(run.report()::result)
                        .allMatch(result -> result != null && result.outcome() != CheckResult.Outcome.MISSING)) {
            String name = getClass().getName();
            System.out.println("TCK verdict for " + name + "\n" + ConsoleSummary.of(run.report()) + "\nReport: "
                    + run.directory().resolve(name + ".html").toAbsolutePath());
        }
    }

    void configure(TckRun run) {
        run.setRepeatCommand(RepeatCommand.ofTestClass(getClass().getName(), run.suite()));
    }

    @Nested
    @Execution(ExecutionMode.CONCURRENT)
    final class Discovery implements DiscoveryChecks {}

    @Nested
    @Execution(ExecutionMode.CONCURRENT)
    final class Exclusion implements ExclusionChecks, HandoffChecks, InspectionChecks {}

    @Nested
    @Execution(ExecutionMode.CONCURRENT)
    final class Waiting implements WaitingChecks, InterruptChecks, WaitLimitChecks, FreeLockChecks {}

    @Nested
    @Execution(ExecutionMode.CONCURRENT)
    final class Lease
            implements LeaseChecks, LeaseValidityChecks, MinimumHoldChecks, LeaseTimingChecks, LeaseLengthChecks {}

    @Nested
    @Execution(ExecutionMode.CONCURRENT)
    final class Renewal implements RenewalChecks, SilentRequestChecks, StaleRenewalChecks {}

    @Nested
    @Execution(ExecutionMode.CONCURRENT)
    final class Release implements ReleaseChecks, RevocationChecks {}

    @Nested
    @Execution(ExecutionMode.CONCURRENT)
    final class Reentrancy implements ReentrancyChecks {}

    @Nested
    @Execution(ExecutionMode.CONCURRENT)
    final class Fencing implements FencingChecks, IdleTokenChecks {}

    @Nested
    @Execution(ExecutionMode.CONCURRENT)
    final class Loss implements LossChecks, ListenerChecks {}

    @Nested
    @Execution(ExecutionMode.CONCURRENT)
    final class Names implements NamesChecks {}

    @Nested
    @Execution(ExecutionMode.CONCURRENT)
    final class Errors implements ErrorsChecks, UnknownOutcomeChecks, TemporaryStateChecks, OverloadChecks {}

    @Nested
    @Execution(ExecutionMode.CONCURRENT)
    final class Lifecycle implements LifecycleChecks, ResourceChecks {}

    @Nested
    @Execution(ExecutionMode.CONCURRENT)
    @Timeout(600)
    final class Shared implements SharedChecks, SharedWaitingChecks, SharedReentrancyChecks, SharedInspectionChecks {}

    @Nested
    @Execution(ExecutionMode.CONCURRENT)
    @Timeout(600)
    final class Permits implements PermitChecks {}

    @Nested
    @Execution(ExecutionMode.CONCURRENT)
    @Timeout(600)
    final class Async implements AsyncChecks {}

    @Nested
    @Execution(ExecutionMode.CONCURRENT)
    @Timeout(600)
    final class Election implements ElectionChecks {}

    @Nested
    @Execution(ExecutionMode.CONCURRENT)
    @Timeout(600)
    final class Interleaving implements InterleavingChecks {}

    @Nested
    @Execution(ExecutionMode.CONCURRENT)
    @Timeout(600)
    final class Guarantees implements GuaranteesChecks, ClientFaultChecks {}

    @Nested
    @Execution(ExecutionMode.CONCURRENT)
    @Timeout(600)
    final class NodeLoss implements NodeLossChecks {}

    @Nested
    @Execution(ExecutionMode.CONCURRENT)
    @Timeout(600)
    final class GrayFailure implements GrayFailureChecks, UnevenNetworkChecks {}

    /** These checks may queue to start their JVMs. */
    @Nested
    @Execution(ExecutionMode.CONCURRENT)
    @Timeout(600)
    final class CrossProcess implements CrossProcessChecks, WallClockChecks, EnvironmentChecks {}

    /** These checks stop after their configured duration. */
    @Nested
    @Execution(ExecutionMode.CONCURRENT)
    @Timeout(value = 1, unit = TimeUnit.DAYS)
    final class Nemesis implements NemesisChecks {}
}
