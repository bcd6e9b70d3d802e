package dev.holdfast.lock.tck.internal.runner;

import dev.holdfast.lock.tck.internal.catalog.Check;
import dev.holdfast.lock.tck.internal.report.CheckResult;
import dev.holdfast.lock.tck.internal.report.Report;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;

/**
 * Prints the progress of a run at intervals, so that a slow store does not look like a hang. It uses standard error,
 * because a caller may print the verdict to standard output for another program. Thread-safe.
 */
final class RunProgress {
    private static final int INTERVAL_SECONDS = 10;

    private final String name;
    private final Report report;
    private final long startedAt = System.nanoTime();
    private final Set<Check> running = ConcurrentHashMap.newKeySet();
    private final ScheduledExecutorService timer = Executors.newSingleThreadScheduledExecutor(task -> {
        Thread thread = new Thread(task, "tck-progress");
        thread.setDaemon(true);
        return thread;
    });

    RunProgress(String name, Report report) {
        this.name = name;
        this.report = report;
    }

    void start(int total) {
        var unused =
                timer.scheduleAtFixedRate(() -> print(total), INTERVAL_SECONDS, INTERVAL_SECONDS, TimeUnit.SECONDS);
    }

    void began(Check check) {
        running.add(check);
    }

    void ended(Check check) {
        running.remove(check);
    }

    Duration elapsed() {
        return Duration.ofNanos(System.nanoTime() - startedAt);
    }

    /** Returns whether a check is running that may have a server fault in place. */
    boolean mayHaveServerFault() {
        return running.stream().anyMatch(Check::isExclusive);
    }

    private void print(int total) {
        List<String> names = running.stream().map(Check::name).sorted().toList();
        System.err.println("TCK, %s: %d of %d checks finished in %d s, %d failed%s"
                .formatted(
                        name,
                        report.results().size(),
                        total,
                        elapsed().toSeconds(),
                        report.count(CheckResult.Outcome.FAILED),
                        names.isEmpty() ? "" : "; running " + String.join(", ", names)));
    }

    void stop() {
        timer.shutdownNow();
    }
}
