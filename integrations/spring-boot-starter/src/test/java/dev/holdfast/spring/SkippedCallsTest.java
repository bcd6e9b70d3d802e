package dev.holdfast.spring;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.lock.Lease;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.Isolated;
import reactor.core.publisher.Mono;

/** Tests the log of calls that found their lock busy. */
@Isolated("other applications log to the same logger, and reset it")
class SkippedCallsTest extends ReactiveFixture {
    SkippedCallsTest() {
        super(Job.class);
    }

    static class Job {
        @DistributedLock(name = "x", skipIfBusy = true)
        public void run() {}

        @DistributedLock(name = "x", skipIfBusy = true)
        public CompletableFuture<Void> start(CompletableFuture<Void> work) {
            return work;
        }
    }

    @Test
    void aFutureHoldsTheLockAndASkippedOneIsComplete() throws Exception {
        Job job = context.getBean(Job.class);
        CompletableFuture<Void> work = new CompletableFuture<>();
        CompletableFuture<Void> running = job.start(work);

        assertThat(job.start(new CompletableFuture<>())).isCompletedWithValue(null);
        assertThat(running).isNotDone();

        work.complete(null);
        running.get();
        assertThat(job.start(CompletableFuture.failedFuture(new ArithmeticException())))
                .isCompletedExceptionally();
    }

    @Test
    void eachMethodLogsItsFirstSkippedCall() throws Exception {
        StarterMessages log = new StarterMessages();
        try (log;
                Lease stuck = hold("x")) {
            for (int i = 0; i < 35; i++) {
                context.getBean(Job.class).run();
                service.skipped(Mono.empty()).block();
            }
        }
        assertThat(log.startingWith(""))
                .satisfiesExactly(
                        line -> assertThat(line).contains("INFO Skipped", "Job.run", "[x]"),
                        line -> assertThat(line).contains("INFO Skipped", "Service.skipped", "[x]"));
    }
}
