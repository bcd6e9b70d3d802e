package dev.holdfast.spring.internal.tick;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;
import org.springframework.scheduling.annotation.Scheduled;

class SchedulerCallsTest {
    /** Stands for a Spring version that calls a job on another thread than that of its task. */
    static final class HandedOver extends SchedulerCalls.Probe {
        boolean called;

        @Scheduled(cron = "@yearly")
        void run() {
            called = true;
            recognized = CompletableFuture.supplyAsync(() -> SchedulerCalls.isCalledByScheduler("run"))
                    .join();
        }
    }

    @Test
    void theProbesAreRecognized() {
        assertThat(SchedulerCalls.isRecognized(new SchedulerCalls.BlockingProbe()))
                .isTrue();
        assertThat(SchedulerCalls.isRecognized(new SchedulerCalls.ReactiveProbe()))
                .isTrue();
    }

    @Test
    void aProbeFindsACallWithoutTheSchedulersFrame() {
        HandedOver probe = new HandedOver();
        assertThat(SchedulerCalls.isRecognized(probe)).isFalse();
        assertThat(probe.called).isTrue();
    }
}
