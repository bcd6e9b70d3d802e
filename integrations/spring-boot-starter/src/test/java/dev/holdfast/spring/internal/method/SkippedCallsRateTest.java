package dev.holdfast.spring.internal.method;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;

class SkippedCallsRateTest {
    @Test
    void laterCallsAreSummedUpEveryTenMinutes() {
        SkippedCalls calls = new SkippedCalls();
        long start = System.nanoTime();
        assertThat(LongStream.of(0, 1, 9, 10, 11, 20)
                        .map(minute ->
                                calls.add(start + Duration.ofMinutes(minute).toNanos())))
                .containsExactly(1L, 0L, 0L, 3L, 0L, 2L);
    }
}
