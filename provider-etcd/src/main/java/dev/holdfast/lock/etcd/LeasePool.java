package dev.holdfast.lock.etcd;

import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.TimeSource;
import dev.holdfast.lock.spi.support.Deadlines;
import io.etcd.jetcd.lease.LeaseGrantResponse;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedDeque;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * Grants, reuses and revokes the etcd leases that carry queue keys. Thread-safe.
 *
 * <p>Reuse saves a commit per acquisition. A lease returns to the pool only when no request of its previous acquisition
 * can still be in flight. A lease therefore carries one acquisition at a time, and revoking it affects no other.
 *
 * <p>Sharing one lease among held locks would save keep-alives, but a revocation could then not undo one acquire, and a
 * lock whose release failed would never expire.
 */
final class LeasePool {
    /** Each concurrent caller needs a lease, and a batch of releases returns many at once. */
    private static final int MAX_IDLE = 2048;

    /** How long closing may spend on sending revocations. The remaining leases expire by themselves. */
    private static final long CLOSE_TIME = Duration.ofMillis(50).toNanos();

    /**
     * An etcd lease without a key.
     *
     * @param confirmedAt when the request that last granted or extended the lease was sent
     */
    record IdleLease(long id, Duration length, long confirmedAt) {
        boolean isTooOld(long now) {
            return now - confirmedAt >= length.toNanos() / 2;
        }
    }

    /** A new lease, with the result of the request that was sent alongside the grant. */
    record Granted<T>(IdleLease lease, T alongside) {}

    private final RequestRunner requests;
    private final TimeSource time;
    private final ConcurrentLinkedDeque<IdleLease> idle = new ConcurrentLinkedDeque<>();
    private final AtomicInteger idleCount = new AtomicInteger();

    LeasePool(RequestRunner requests, TimeSource time) {
        this.requests = requests;
        this.time = time;
    }

    /** Removes and returns the newest idle lease of this length that has at least half of its TTL left. */
    @Nullable
    IdleLease take(Duration length) {
        long now = time.nanoTime();
        for (IdleLease lease : idle) {
            if (lease.length().equals(length) && !lease.isTooOld(now) && remove(lease)) {
                return lease;
            }
        }
        return null;
    }

    /** Grants a lease, and sends another request in the same round trip. */
    <T> Granted<T> grant(Duration length, long deadline, Function<MemberConnection, CompletableFuture<T>> alongside)
            throws BackendException, InterruptedException {
        List<CompletableFuture<LeaseGrantResponse>> grants = new ArrayList<>(1);
        long usedId = 0;
        try {
            Granted<T> granted = requests.callOn("a lease grant", deadline, connection -> {
                        long sentAt = time.nanoTime();
                        CompletableFuture<LeaseGrantResponse> grant =
                                LeaseRequests.grant(connection.client(), length.toSeconds());
                        grants.add(grant);
                        return grant.thenCombine(
                                alongside.apply(connection),
                                (lease, other) -> new Granted<>(new IdleLease(lease.getID(), length, sentAt), other));
                    })
                    .value();
            usedId = granted.lease().id();
            return granted;
        } finally {
            revokeAllBut(usedId, grants);
        }
    }

    /** Every member that received the request grants its own lease, possibly after the caller has given up. */
    private void revokeAllBut(long usedId, List<CompletableFuture<LeaseGrantResponse>> grants) {
        for (CompletableFuture<LeaseGrantResponse> grant : grants) {
            var unused = grant.thenAccept(lease -> {
                if (lease.getID() != usedId) {
                    revokeInBackground(lease.getID());
                }
            });
        }
    }

    /** Adds a newly granted lease to the pool soon. After a failure, the pool stays as it is. */
    void grantInBackground(Duration length) {
        long sentAt = time.nanoTime();
        requests.sendInBackground(client -> LeaseRequests.grant(client, length.toSeconds())
                .thenAccept(lease -> add(new IdleLease(lease.getID(), length, sentAt))));
    }

    /**
     * Keeps a lease for reuse, or revokes it if the pool is full. Also revokes the longest-idle lease if it is too old:
     * one per call, so that the leases of a past peak do not cause a burst of requests.
     */
    void add(IdleLease lease) {
        IdleLease longestIdle = idle.peekLast();
        if (longestIdle != null && longestIdle.isTooOld(time.nanoTime()) && idle.removeLastOccurrence(longestIdle)) {
            idleCount.decrementAndGet();
            revokeInBackground(longestIdle.id());
        }
        if (idleCount.get() >= MAX_IDLE) {
            revokeInBackground(lease.id());
        } else {
            idle.push(lease);
            idleCount.incrementAndGet();
        }
    }

    private boolean remove(IdleLease lease) {
        boolean removed = idle.removeFirstOccurrence(lease);
        if (removed) {
            idleCount.decrementAndGet();
        }
        return removed;
    }

    /** Revokes a lease without waiting. After a failure, the lease expires by itself. */
    void revokeInBackground(long leaseId) {
        requests.sendInBackground(client -> LeaseRequests.revoke(client, leaseId));
    }

    /** Revokes the idle leases in the background. */
    void close() {
        long deadline = time.nanoTime() + CLOSE_TIME;
        for (IdleLease lease : idle) {
            if (remove(lease)) {
                revokeInBackground(lease.id());
            }
            if (Deadlines.hasPassed(time, deadline)) {
                return;
            }
        }
    }
}
