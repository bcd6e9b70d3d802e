package dev.holdfast.lock.tck.seeded;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.lock.tck.DirectRun;
import dev.holdfast.lock.tck.Harness;
import dev.holdfast.lock.tck.internal.report.CheckResult;
import dev.holdfast.lock.tck.internal.report.ConsoleSummary;
import dev.holdfast.lock.tck.internal.report.Headline;
import dev.holdfast.lock.tck.internal.report.Report;
import dev.holdfast.lock.tck.internal.runner.Catalog;
import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.ScheduledFuture;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Verifies that a correct lock never gets a FAILED verdict on a real Redis that stalls, with all processors busy. */
@Tag("full")
class StalledServerIT {
    /** Outlasts the checks' short lease of one second. */
    private static final Duration STALL = Duration.ofMillis(1200);

    private static final Duration PERIOD = Duration.ofMillis(2900);

    @Test
    @Timeout(900)
    void correctLockIsNeverFailed(@TempDir Path reports) throws Exception {
        int processors = Runtime.getRuntime().availableProcessors();
        ScheduledExecutorService threads = Executors.newScheduledThreadPool(processors + 1);
        try (SeededServers servers = new SeededServers()) {
            Harness harness = servers.harness(RedisVariant.ATOMIC);
            for (int i = 0; i < processors; i++) {
                threads.execute(() -> {
                    while (!Thread.currentThread().isInterrupted()) {
                        Thread.onSpinWait();
                    }
                });
            }
            ScheduledFuture<?> stalls = threads.scheduleAtFixedRate(
                    () -> servers.stallRedis(STALL), PERIOD.toMillis(), PERIOD.toMillis(), TimeUnit.MILLISECONDS);
            Report report =
                    DirectRun.of(harness, Catalog.safety(), System.getProperty("holdfast.stalled", ".*"), reports);
            String summary = ConsoleSummary.of(report);
            assertThat(stalls.isDone()).as("the stalls ended early").isFalse();
            assertThat(report.count(CheckResult.Outcome.PASSED)).as(summary).isPositive();
            assertThat(report.failures()).as("failures that the stalls cause").isNotEmpty();
            assertThat(report.headlines()).as(summary).noneMatch(line -> line.status() == Headline.Status.FAILED);
        } finally {
            threads.shutdownNow();
        }
    }
}
