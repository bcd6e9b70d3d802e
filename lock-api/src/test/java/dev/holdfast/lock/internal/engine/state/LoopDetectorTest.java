package dev.holdfast.lock.internal.engine.state;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class LoopDetectorTest {
    private static final Duration INTERVAL = Duration.ofMillis(100);

    private final LoopDetector detector = new LoopDetector();
    private long now;

    /** Makes a call that waits for 50 ms, and returns whether it counted as part of a loop. */
    private boolean call(int queued) {
        detector.recordRequest("x", INTERVAL, now);
        boolean loops = detector.recordRefusal("x", INTERVAL, now);
        now += Duration.ofMillis(50).toNanos();
        detector.recordRequest("x", INTERVAL, now);
        detector.recordGrant("x", queued);
        detector.recordRelease("x", now);
        return loops;
    }

    @ParameterizedTest
    @ValueSource(ints = {0, 24})
    void eachBatchCountsAsALoopAfterTenIntervals(int queued) {
        for (int batch = 0; batch < 2; batch++) {
            for (int i = 0; i < 40; i++) {
                assertThat(call(queued)).as("call %d", i).isEqualTo(i >= 20);
            }
            now += INTERVAL.toNanos();
        }
    }

    @Test
    void aBacklogThatGrowsAndShrinksIsNoLoop() {
        for (int i = 0; i < 80; i++) {
            assertThat(call(Math.min(i, 80 - i))).as("call %d", i).isFalse();
        }
    }
}
