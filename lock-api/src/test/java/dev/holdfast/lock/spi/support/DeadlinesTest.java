package dev.holdfast.lock.spi.support;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.lock.memory.VirtualTime;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.BackendException.Kind;
import java.time.Duration;
import java.util.List;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;

class DeadlinesTest {
    /** Stays at zero. */
    private final VirtualTime time = new VirtualTime();

    @Test
    void comparesInstantsAcrossOverflow() {
        long before = Long.MAX_VALUE;
        long after = Long.MIN_VALUE;
        assertThat(List.of(Deadlines.earlier(before, after), Deadlines.earlier(after, before)))
                .containsOnly(before);
        assertThat(List.of(Deadlines.later(before, after), Deadlines.later(after, before)))
                .containsOnly(after);
    }

    @Test
    void deadlineHasPassedFromItsOwnInstant() {
        assertThat(Deadlines.hasPassed(time, 1)).isFalse();
        assertThat(Deadlines.hasPassed(time, 0)).isTrue();
        assertThat(Deadlines.hasPassed(time, -1)).isTrue();
    }

    @Test
    void roundsDurationsUp() {
        assertThat(LongStream.of(0, 1, 1_000_000, 1_000_001).map(n -> Deadlines.ceilMillis(Duration.ofNanos(n))))
                .containsExactly(0L, 1L, 1L, 2L);
        assertThat(LongStream.of(0, 1, 1_000_000_000, 1_000_000_001)
                        .map(n -> Deadlines.ceilSeconds(Duration.ofNanos(n))))
                .containsExactly(0L, 1L, 1L, 2L);
    }

    @Test
    void queueRequestEndsAfterItsTimeoutOrShortlyAfterTheWait() {
        assertThat(queueRequestMillis(10_000, 2_000)).as("long wait").isEqualTo(2_000);
        assertThat(queueRequestMillis(500, 2_000)).as("short wait").isEqualTo(650);
        assertThat(queueRequestMillis(0, 100)).as("timeout below the grace").isEqualTo(100);
        assertThat(queueRequestMillis(-100, 2_000)).as("grace partly used").isEqualTo(50);
        assertThat(Deadlines.forQueueRequest(time, Long.MAX_VALUE, 7))
                .as("unlimited wait")
                .isEqualTo(7);
    }

    private long queueRequestMillis(long waitMillis, long timeoutMillis) {
        return Deadlines.forQueueRequest(time, waitMillis * 1_000_000, timeoutMillis * 1_000_000) / 1_000_000;
    }

    @Test
    void waitEndsAsBusyOnlyAtItsDeadlineAfterARecentResponse() {
        assertThat(endsAsBusy(Kind.UNCLEAR, 0, -99)).isTrue();
        assertThat(endsAsBusy(Kind.UNAVAILABLE, 0, -99)).isTrue();
        assertThat(endsAsBusy(Kind.REFUSED, 0, -99)).as("refused").isFalse();
        assertThat(endsAsBusy(Kind.UNCLEAR, 1, -99)).as("before the deadline").isFalse();
        assertThat(endsAsBusy(Kind.UNCLEAR, 0, -100)).as("no recent response").isFalse();
    }

    private boolean endsAsBusy(Kind kind, long waitDeadline, long lastResponseAt) {
        return Deadlines.waitEndsAsBusy(
                time, new BackendException(kind, "failed", null), waitDeadline, lastResponseAt, 100);
    }
}
