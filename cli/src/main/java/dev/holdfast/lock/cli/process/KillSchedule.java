package dev.holdfast.lock.cli.process;

import dev.holdfast.lock.spi.support.Deadlines;
import java.time.Duration;

/**
 * Computes when a program must get SIGTERM and SIGKILL so that it is dead before its lease can expire.
 *
 * <p>A healthy lease never falls below two thirds of its validity. The grace period and the safety margin together take
 * at most half, so a program is stopped only after renewals have failed. A grace period that does not fit is shortened,
 * not refused, so that every combination of options works. Instants are {@link System#nanoTime()} values.
 */
final class KillSchedule {
    private static final long MAX_MARGIN = Duration.ofSeconds(1).toNanos();

    private final long grace;

    /** The longest remaining time seen. It can be shorter than the requested lease, as on ZooKeeper. */
    private long validity;

    private long expiresAt;

    KillSchedule(Duration grace, long now) {
        this.grace = grace.toNanos();
        expiresAt = now;
    }

    /** Records the lease's remaining time, which was read after {@code now}. A lost lease reports zero. */
    void update(long now, Duration remaining) {
        if (!remaining.isZero()) {
            validity = Math.max(validity, remaining.toNanos());
            expiresAt = now + remaining.toNanos();
        }
    }

    /** Returns when the program gets SIGTERM unless a renewal succeeds first. */
    long terminateAt() {
        return lastSafeKill() - Math.min(grace, validity / 3);
    }

    /** Returns when a program that got SIGTERM at the given instant gets SIGKILL. */
    long killAt(long terminatedAt) {
        return Deadlines.earlier(terminatedAt + grace, lastSafeKill());
    }

    /** The margin covers scheduling delays and the delivery of the signals. */
    private long lastSafeKill() {
        return expiresAt - Math.min(MAX_MARGIN, validity / 6);
    }
}
