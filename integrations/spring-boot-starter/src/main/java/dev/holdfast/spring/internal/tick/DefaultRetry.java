package dev.holdfast.spring.internal.tick;

import java.time.Duration;
import java.time.Instant;

/**
 * Tells how long the ticks of one application retry in an outage. A retry occupies the scheduler's thread, so once one has
 * failed, the other ticks make a single attempt until the servers respond. Thread-safe.
 */
public final class DefaultRetry {
    private static final Duration RETRY = Duration.ofSeconds(10);

    /** How long a failure counts as the same outage. */
    private static final Duration MEMORY = Duration.ofMinutes(2);

    private volatile Instant failedAt = Instant.MIN;

    Duration at(Instant now) {
        return now.isAfter(failedAt.plus(MEMORY)) ? RETRY : Duration.ZERO;
    }

    void failed(Instant now) {
        failedAt = now;
    }

    void responded() {
        failedAt = Instant.MIN;
    }
}
