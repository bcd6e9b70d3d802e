package dev.holdfast.lock.etcd;

import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.TimeSource;
import java.util.concurrent.atomic.AtomicInteger;

/**
 * Holds back concurrent lease grants while the cluster is too slow to confirm them. Thread-safe.
 *
 * <p>Every member that receives a grant creates a lease, even after the caller has given up, and removing each lease
 * costs etcd a commit to disk. A few hundred callers that retry their grants would therefore keep a cluster overloaded
 * long after an outage. For a while after an unconfirmed grant, callers first wait for a quick linearizable read. That
 * leaves nothing behind, and is slow for as long as the member has a backlog of writes. A caller that is alone skips the
 * read, which could cost it the time that it needs.
 */
final class GrantThrottle {
    /** After the read, a caller needs time for the grant and for the request to enqueue. */
    private static final int REMAINING_REQUESTS = 2;

    /**
     * How many operation timeouts the throttle lasts. Ending it at the first confirmed grant would let all callers in at
     * once. Ending it only after a quick read would lock out callers on a slow network.
     */
    private static final int DURATION_IN_TIMEOUTS = 5;

    /** A request that fails at the caller's deadline. */
    interface Request<T> {
        T send() throws BackendException, InterruptedException;
    }

    private final TimeSource time;
    private final long operationTimeout;
    private final AtomicInteger callers = new AtomicInteger();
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
     * @throws BackendException from either request, or with kind UNAVAILABLE if the reads were too slow
     */
    <T> T send(long deadline, Request<?> read, Request<T> grant) throws BackendException, InterruptedException {
        boolean alone = callers.getAndIncrement() == 0;
        try {
            if (!alone && time.nanoTime() - throttledUntil < 0) {
                requireQuick(read, deadline);
            }
            return sendGrant(grant);
        } finally {
            callers.decrementAndGet();
        }
    }

    /**
     * A slow read may have waited for the end of an outage, so a caller with enough time repeats it. The others give up,
     * because reads that run into their deadlines slow the recovery.
     */
    private void requireQuick(Request<?> read, long deadline) throws BackendException, InterruptedException {
        do {
            long sentAt = time.nanoTime();
            read.send();
            long now = time.nanoTime();
            if (deadline - now >= REMAINING_REQUESTS * (now - sentAt)) {
                return;
            }
        } while (deadline - time.nanoTime() >= operationTimeout / 2);
        throw new BackendException(
                BackendException.Kind.UNAVAILABLE,
                "the request was not sent, because etcd has been too slow to grant a lock in time; try again later",
                null);
    }

    private <T> T sendGrant(Request<T> grant) throws BackendException, InterruptedException {
        try {
            return grant.send();
        } catch (BackendException e) {
            if (e.kind() == BackendException.Kind.UNCLEAR) {
                throttledUntil = time.nanoTime() + DURATION_IN_TIMEOUTS * operationTimeout;
            }
            throw e;
        }
    }
}
