package dev.holdfast.lock.etcd;

import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.TimeSource;

/**
 * Holds back lease grants while the cluster is too slow to confirm them. Thread-safe.
 *
 * <p>Every member that receives a grant creates a lease, even after the caller has given up, and removing each lease
 * costs etcd a commit to disk. A few hundred callers that retry their grants would therefore keep a cluster overloaded
 * long after an outage. For a while after a grant has timed out, each caller first sends a linearizable read, which
 * leaves nothing behind and is slow for as long as the member has a backlog of writes.
 */
final class GrantThrottle {
    /** After the read, a caller needs time for the grant and for the request to enqueue. */
    private static final int REMAINING_REQUESTS = 2;

    /**
     * How many operation timeouts the throttle lasts. Ending it at the first confirmed grant would let all callers in at
     * once. Ending it only after a quick read would lock out callers on a slow network.
     */
    private static final int DURATION_IN_TIMEOUTS = 5;

    /** A request that ends by the caller's deadline. */
    interface Request<T> {
        T send() throws BackendException, InterruptedException;
    }

    private final TimeSource time;
    private final long operationTimeout;
    private volatile long throttledUntil;

    /** @param operationTimeout the time limit of one request, in nanoseconds */
    GrantThrottle(TimeSource time, long operationTimeout) {
        this.time = time;
        this.operationTimeout = operationTimeout;
        this.throttledUntil = time.nanoTime();
    }

    /**
     * Sends a grant, unless the cluster is too slow for the caller to use the lease by the deadline.
     *
     * @param read a linearizable read
     * @throws BackendException from either request, or with kind UNAVAILABLE if the read was too slow
     */
    <T> T send(long deadline, Request<?> read, Request<T> grant) throws BackendException, InterruptedException {
        if (time.nanoTime() - throttledUntil < 0) {
            requireQuick(read, deadline);
        }
        long sentAt = time.nanoTime();
        try {
            return grant.send();
        } catch (BackendException e) {
            long now = time.nanoTime();
            // A grant that failed early, or that the end of a wait cut short, says nothing about the cluster's load.
            if (now - sentAt >= operationTimeout / 2) {
                throttledUntil = now + DURATION_IN_TIMEOUTS * operationTimeout;
            }
            throw e;
        }
    }

    private void requireQuick(Request<?> read, long deadline) throws BackendException, InterruptedException {
        long sentAt = time.nanoTime();
        read.send();
        long now = time.nanoTime();
        if (deadline - now < REMAINING_REQUESTS * (now - sentAt)) {
            throw new BackendException(
                    BackendException.Kind.UNAVAILABLE,
                    "etcd did not confirm an earlier lease grant, and still responds too slowly to grant a lock in time",
                    null);
        }
    }
}
