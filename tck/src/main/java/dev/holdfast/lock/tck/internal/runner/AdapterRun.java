package dev.holdfast.lock.tck.internal.runner;

import dev.holdfast.lock.tck.MissingHook;
import dev.holdfast.lock.tck.internal.adapter.AdapterHarness;
import dev.holdfast.lock.tck.internal.catalog.Check;
import dev.holdfast.lock.tck.internal.catalog.SkipReason;
import dev.holdfast.lock.tck.internal.fixture.CheckContext;
import dev.holdfast.lock.tck.internal.fixture.TestClock;
import dev.holdfast.lock.tck.internal.report.Failure;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.function.Function;

/** Schedules the checks of an adapter, which JUnit does for a provider. The caller may itself be a JUnit test. */
public final class AdapterRun {
    /** Checks mostly wait for leases to expire, so this may exceed the number of processors. */
    private static final int PARALLELISM = 8;

    /** A lease of this many seconds outlasts the usual timeouts with which a library waits for a silent node. */
    private static final int NODE_FAULT_LEASE_FACTOR = 5;

    private AdapterRun() {}

    /** Opens the harness, runs the checks, and writes the report. */
    public static TckRun run(
            String name,
            Callable<AdapterHarness> opener,
            TestClock clock,
            Path directory,
            Function<MissingHook, SkipReason> skipReason)
            throws InterruptedException {
        try (AdapterHarness harness = new TimeLimit("the first use of the adapter", TimeLimit.CLIENTS).call(opener)) {
            TckRun run = new TckRun(
                    name, Catalog.adapter(harness.kind(), harness.isCluster()), false, directory, skipReason);
            Optional.ofNullable(System.getProperty(RepeatCommand.ONLY_PROPERTY)).ifPresent(run::select);
            try {
                run.open(harness, clock);
                executeAll(run, harness);
                run.close();
            } finally {
                run.detach();
            }
            return run;
        } catch (IOException e) {
            throw new UncheckedIOException("cannot write to the report directory " + directory, e);
        } catch (InterruptedException | RuntimeException e) {
            throw e;
        } catch (Exception e) {
            if (Thread.interrupted()) {
                throw new InterruptedException(e.getMessage());
            }
            throw new IllegalStateException("the adapter cannot be tested: " + e.getMessage(), e);
        }
    }

    private static void executeAll(TckRun run, AdapterHarness harness) throws Exception {
        List<Check> longestFirst = run.selected().stream()
                .sorted(Comparator.comparing(check -> !check.family().equals(Check.Family.Interleaving.name())))
                .toList();
        List<Check> concurrent =
                longestFirst.stream().filter(c -> !c.isExclusive()).toList();
        execute(run, harness, concurrent, PARALLELISM);
        if (concurrent.size() > 1) {
            repeatAlone(run, harness);
        }
        harness.beginServerFaults();
        execute(run, harness, longestFirst.stream().filter(Check::isExclusive).toList(), 1);
    }

    /**
     * Repeats the checks in which a free lock was refused or late, because the load of the other checks can exceed a
     * library's own timeouts. Those checks have no evidence of a violation. A second failure ends the repeats.
     */
    private static void repeatAlone(TckRun run, AdapterHarness harness) throws InterruptedException {
        for (Failure failure : run.report().failures()) {
            if (failure.result().isLivenessFailure() && run.stopReason().isEmpty()) {
                Check check = failure.check();
                execute(run, harness, List.of(check), 1);
                if (run.report().failures().stream().map(Failure::check).anyMatch(check::equals)) {
                    return;
                }
                run.report()
                        .addNote(check.name() + " was repeated alone. Beside the other checks: "
                                + failure.result()
                                        .finding()
                                        .observation()
                                        .lines()
                                        .findFirst()
                                        .orElse(""));
            }
        }
    }

    private static void execute(TckRun run, AdapterHarness harness, List<Check> checks, int parallelism)
            throws InterruptedException {
        ExecutorService threads = Executors.newFixedThreadPool(parallelism);
        try {
            // The futures are not needed, because the run records each failure and skip.
            threads.invokeAll(checks.stream()
                    .<Callable<Check>>map(check -> () -> {
                        CheckContext ctx = run.newContext(check, harness);
                        if (!harness.hasDeclaredLease() && !check.appliesTo(harness.kind(), false)) {
                            ctx.setLeaseFactor(NODE_FAULT_LEASE_FACTOR);
                        }
                        run.execute(check, ctx, () -> CheckExecution.invoke(check.method(), ctx));
                        return check;
                    })
                    .toList());
        } finally {
            threads.shutdownNow();
        }
    }
}
