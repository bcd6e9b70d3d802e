package dev.holdfast.lock.tck.nodes;

import dev.holdfast.lock.spi.support.Deadlines;
import java.time.Duration;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;

/** The schedule of a server that serves one request at a time. All links of a route share one. Thread-safe. */
final class RequestRate {
    private final long serviceTime;
    private final AtomicLong idleAt;

    RequestRate(int perSecond, Duration pause) {
        serviceTime = TimeUnit.SECONDS.toNanos(1) / perSecond;
        idleAt = new AtomicLong(System.nanoTime() + pause.toNanos());
    }

    /** Queues a request, and returns the instant at which it has been served. */
    long enqueue() {
        return idleAt.updateAndGet(idle -> Deadlines.later(idle, System.nanoTime()) + serviceTime);
    }
}
