package dev.holdfast.lock.spi.support;

import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.TimeSource;
import java.time.Duration;

/**
 * Compares {@link TimeSource#nanoTime()} values without overflow, rounds durations up to a server's unit, and limits the
 * requests of a queued wait.
 */
public final class Deadlines {
    /**
     * How long a request may outlast the queued wait that sent it, in nanoseconds. Rule P1 allows a backend 200 ms, and
     * rule W2 allows the whole call 250 ms, which includes leaving the queue.
     */
    public static final long QUEUE_GRACE_NANOS = Duration.ofMillis(150).toNanos();

    private Deadlines() {}

    /** Returns the earlier of two instants. */
    public static long earlier(long a, long b) {
        return a - b < 0 ? a : b;
    }

    /** Returns the later of two instants. */
    public static long later(long a, long b) {
        return a - b < 0 ? b : a;
    }

    /** Returns whether the deadline has been reached. */
    public static boolean hasPassed(TimeSource time, long deadline) {
        return time.nanoTime() - deadline >= 0;
    }

    /** Returns the duration in milliseconds, rounded up. A lease must never be rounded down. */
    public static long ceilMillis(Duration duration) {
        return duration.plusNanos(999_999).toMillis();
    }

    /** Returns the duration in seconds, rounded up. A lease must never be rounded down. */
    public static long ceilSeconds(Duration duration) {
        return duration.plusNanos(999_999_999).toSeconds();
    }

    /**
     * Returns the deadline of a request that a queued wait sends now: after its timeout, but no later than {@link
     * #QUEUE_GRACE_NANOS} after the end of the wait. All requests of a wait share that grace.
     *
     * @param waitDeadline the end of the caller's wait
     * @param timeoutNanos the operation timeout, plus the time for which the request blocks at the server
     */
    public static long forQueueRequest(TimeSource time, long waitDeadline, long timeoutNanos) {
        long now = time.nanoTime();
        // Adding the grace last cannot overflow, even if the wait has no limit.
        return now + Math.min(timeoutNanos - QUEUE_GRACE_NANOS, waitDeadline - now) + QUEUE_GRACE_NANOS;
    }

    /**
     * Decides whether a queued wait whose last request failed ends as busy or as unavailable. The wait ends as busy if
     * its own deadline cut the request short and the servers responded recently, because a slow network is not an
     * outage.
     *
     * @param failure the failure of the last request
     * @param waitDeadline the end of the caller's wait
     * @param lastResponseAt when the servers last responded or sent a notification
     * @param maxSilenceNanos the longest time between responses from healthy servers; at least the operation timeout
     * @return true if the backend should report the waiter as still queued, false if it should throw the failure
     */
    public static boolean waitEndsAsBusy(
            TimeSource time, BackendException failure, long waitDeadline, long lastResponseAt, long maxSilenceNanos) {
        long now = time.nanoTime();
        return failure.kind() != BackendException.Kind.REFUSED
                && now - waitDeadline >= 0
                && now - lastResponseAt < maxSilenceNanos;
    }
}
