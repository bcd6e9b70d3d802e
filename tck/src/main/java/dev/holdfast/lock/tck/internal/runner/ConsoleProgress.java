package dev.holdfast.lock.tck.internal.runner;

import dev.holdfast.lock.tck.internal.catalog.Check;
import dev.holdfast.lock.tck.internal.catalog.SkipReason;
import dev.holdfast.lock.tck.internal.fixture.SkippedCheck;
import dev.holdfast.lock.tck.internal.report.ReportPage;
import java.io.PrintStream;
import java.util.EnumMap;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import org.junit.platform.engine.TestExecutionResult;
import org.junit.platform.launcher.TestExecutionListener;
import org.junit.platform.launcher.TestIdentifier;

/** Prints one line for each finished check, and counts the results of a command-line run. Thread-safe. */
public final class ConsoleProgress implements TestExecutionListener {
    private final PrintStream out;
    private final int expected;
    private final Map<String, Long> startedAt = new HashMap<>();
    private final Map<SkipReason, Integer> skipped = new EnumMap<>(SkipReason.class);
    private int passed;
    private int failed;
    private boolean containerFailed;

    public ConsoleProgress(PrintStream out, List<Check> checks) {
        this.out = out;
        expected = checks.size();
    }

    @Override
    public synchronized void executionStarted(TestIdentifier test) {
        startedAt.put(test.getUniqueId(), System.nanoTime());
    }

    @Override
    public synchronized void executionFinished(TestIdentifier test, TestExecutionResult result) {
        Throwable thrown = result.getThrowable().orElse(null);
        if (!test.isTest()) {
            if (result.getStatus() == TestExecutionResult.Status.FAILED) {
                containerFailed = true;
                if (finished() < expected) {
                    out.println("\u2718 " + (thrown == null ? "the run failed" : thrown.getMessage()));
                }
            }
            return;
        }
        String name = test.getDisplayName().replaceFirst("\\(CheckContext\\)$", "");
        long millis = (System.nanoTime() - startedAt.getOrDefault(test.getUniqueId(), System.nanoTime())) / 1_000_000;
        if (thrown instanceof SkippedCheck skip) {
            skipped.merge(skip.reason(), 1, Integer::sum);
            line("\u2013", name, skip.reason() + ", " + skip.detail());
        } else if (result.getStatus() == TestExecutionResult.Status.SUCCESSFUL) {
            passed++;
            line("\u2714", name, millis + " ms");
        } else {
            failed++;
            line("\u2718", name, millis + " ms");
        }
    }

    private void line(String symbol, String name, String detail) {
        out.printf("%3d/%d %s %s (%s)%n", finished(), expected, symbol, name, detail);
    }

    private int finished() {
        return passed + failed + skips();
    }

    private int skips() {
        return skipped.values().stream().mapToInt(Integer::intValue).sum();
    }

    /** Returns whether every requested check ran and none failed. A deliberately partial run is not a failure. */
    public synchronized boolean isSuccessful(boolean partialRun) {
        return failed == 0 && finished() == expected && (partialRun || !containerFailed);
    }

    /** Returns whether any check passed or failed, as opposed to being skipped. */
    public synchronized boolean checkedAnything() {
        return passed + failed > 0;
    }

    public synchronized String summary() {
        String reasons = skipped.entrySet().stream()
                .map(e -> e.getValue() + " " + ReportPage.words(e.getKey()))
                .collect(Collectors.joining(", ", " (", ")"));
        return passed + " passed, " + failed + " failed, " + skips() + " skipped" + (skipped.isEmpty() ? "" : reasons)
                + (finished() == expected ? "" : ", " + (expected - finished()) + " did not run");
    }
}
