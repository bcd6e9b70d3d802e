package dev.holdfast.lock.tck;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.lock.internal.SystemTime;
import dev.holdfast.lock.tck.internal.catalog.Profile;
import dev.holdfast.lock.tck.internal.fixture.TestClock;
import dev.holdfast.lock.tck.internal.report.ConsoleSummary;
import dev.holdfast.lock.tck.internal.runner.Catalog;
import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests the parts of the choice of a lease that need real time; {@code LeaseChoiceTest} has the others. */
@Tag("slow")
class BusyMachineTest {
    @TempDir
    Path reports = Path.of("");

    private String verdict(Harness harness) {
        return ConsoleSummary.of(
                DirectRun.of(harness, Catalog.all(Profile.QUICK), "W3_negativeWaitIsRefused", reports));
    }

    @Test
    void leaseIsChosenOnlyIfTheHarnessSetsNone() {
        assertThat(verdict(new MemoryHarness(new SystemTime()))).containsPattern("Lease: [12]000 ms");
        assertThat(verdict(new MemoryHarness(new SystemTime()) {
                    @Override
                    public Duration lease() {
                        return Duration.ofSeconds(1);
                    }
                }))
                .doesNotContain("Lease: ");
    }

    @Test
    @Tag("full")
    void machineWithTenBusyThreadsPerProcessorIsBusy() throws Exception {
        int count = 10 * Runtime.getRuntime().availableProcessors();
        CountDownLatch running = new CountDownLatch(count);
        ExecutorService threads = Executors.newFixedThreadPool(count);
        try {
            for (int i = 0; i < count; i++) {
                threads.execute(() -> {
                    running.countDown();
                    while (!Thread.currentThread().isInterrupted()) {
                        // Keeps a processor busy.
                    }
                });
            }
            running.await();
            assertThat(TestClock.real().isMachineBusy()).isTrue();
        } finally {
            threads.shutdownNow();
        }
    }
}
