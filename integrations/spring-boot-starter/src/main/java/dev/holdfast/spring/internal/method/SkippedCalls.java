package dev.holdfast.spring.internal.method;

import dev.holdfast.spring.DistributedLock;
import java.time.Duration;

/** Counts the calls of one method that {@link DistributedLock#skipIfBusy} has skipped, and limits their log rate. */
final class SkippedCalls {
    private static final long LOG_INTERVAL_NANOS = Duration.ofMinutes(10).toNanos();

    private long unlogged;
    private long nextLogNanos = System.nanoTime();

    /** Counts a call. Returns the number of calls to log now, or zero if the last message is too recent. */
    synchronized long add(long nowNanos) {
        long count = ++unlogged;
        if (nowNanos - nextLogNanos < 0) {
            return 0;
        }
        nextLogNanos = nowNanos + LOG_INTERVAL_NANOS;
        unlogged = 0;
        return count;
    }
}
