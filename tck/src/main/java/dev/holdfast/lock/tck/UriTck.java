package dev.holdfast.lock.tck;

import static org.junit.platform.engine.discovery.DiscoverySelectors.selectClass;
import static org.junit.platform.engine.discovery.DiscoverySelectors.selectNestedMethod;

import dev.holdfast.lock.tck.internal.catalog.Check;
import dev.holdfast.lock.tck.internal.catalog.Modes;
import dev.holdfast.lock.tck.internal.catalog.Profile;
import dev.holdfast.lock.tck.internal.catalog.Suite;
import dev.holdfast.lock.tck.internal.report.Report;
import dev.holdfast.lock.tck.internal.runner.RepeatCommand;
import dev.holdfast.lock.tck.internal.runner.TckRun;
import java.nio.file.Path;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;
import org.junit.platform.engine.DiscoverySelector;
import org.junit.platform.launcher.TestExecutionListener;
import org.junit.platform.launcher.core.LauncherDiscoveryRequestBuilder;
import org.junit.platform.launcher.core.LauncherFactory;

/**
 * Runs the TCK on a given harness without a user-written subclass. JUnit instantiates this class, so the harness is
 * passed through a static field. The class name is also the name of the report files.
 */
final class UriTck extends LockProviderTck {
    /** Checks mostly wait for leases to expire, so this may exceed the number of processors. */
    private static final int PARALLELISM = 6;

    private static final String PARALLEL = "junit.jupiter.execution.parallel.";

    private static volatile @Nullable Harness servers;
    private static volatile @Nullable RepeatCommand repeat;
    private static volatile int planned;
    private static volatile @Nullable Report result;

    @Override
    protected Harness harness() {
        return Objects.requireNonNull(servers, "no harness was given");
    }

    @Override
    void publishReport(TckRun run) {
        result = run.report();
    }

    @Override
    void configure(TckRun run) {
        run.setRepeatCommand(Objects.requireNonNull(repeat, "no command was given"));
        run.setPlannedChecks(planned);
    }

    /**
     * Runs some or all checks of a suite, and returns the report, or null if JUnit could not start the run.
     *
     * @param parallel must be false inside another JUnit run, whose workers cannot start a parallel one
     */
    static synchronized @Nullable Report run(
            Harness harness,
            Suite suite,
            List<Check> checks,
            boolean parallel,
            Path directory,
            RepeatCommand command,
            TestExecutionListener listener) {
        List<? extends DiscoverySelector> selectors = checks.equals(suite.checks())
                ? List.of(selectClass(UriTck.class))
                : checks.stream()
                        .map(check -> selectNestedMethod(List.of(UriTck.class), family(check), check.method()))
                        .toList();
        servers = harness;
        repeat = command;
        planned = checks.size();
        result = null;
        try {
            LauncherFactory.create()
                    .execute(
                            LauncherDiscoveryRequestBuilder.request()
                                    .selectors(selectors)
                                    .configurationParameter(PARALLEL + "enabled", String.valueOf(parallel))
                                    .configurationParameter(PARALLEL + "config.executor-service", "worker_thread_pool")
                                    .configurationParameter(PARALLEL + "config.strategy", "fixed")
                                    .configurationParameter(
                                            PARALLEL + "config.fixed.parallelism", String.valueOf(PARALLELISM))
                                    .configurationParameter(Report.DIRECTORY_PROPERTY, directory.toString())
                                    .configurationParameter(Profile.PROPERTY, suite.name())
                                    .configurationParameter(RepeatCommand.ONLY_PROPERTY, "")
                                    .configurationParameter(Modes.PROPERTY, "")
                                    .build(),
                            listener);
            return result;
        } finally {
            servers = null;
        }
    }

    private static Class<?> family(Check check) {
        for (Class<?> family : LockProviderTck.class.getDeclaredClasses()) {
            if (family.getSimpleName().equals(check.family())) {
                return family;
            }
        }
        throw new AssertionError(check);
    }
}
