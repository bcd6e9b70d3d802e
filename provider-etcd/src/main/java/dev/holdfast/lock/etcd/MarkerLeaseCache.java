package dev.holdfast.lock.etcd;

import dev.holdfast.lock.spi.TimeSource;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Predicate;

/**
 * Grants the leases for lock-delay markers, and shares each one among the requests of a short period. A busy client
 * therefore grants one every two seconds for the default lease, and another whenever a lease is full. Thread-safe; no
 * method blocks.
 */
final class MarkerLeaseCache {
    /**
     * The most markers that a lease carries at once. Since etcd 3.5.30 and 3.6.11, a put checks the user's permission on
     * every key of its lease while all other writes wait, so filling a lease takes quadratic time.
     */
    private static final int MAX_MARKERS = 2 * QueueRequests.MAX_BATCH;

    private final LeasePool leasePool;
    private final TimeSource time;
    private final long operationTimeout;
    private final AtomicLong sequence = new AtomicLong();
    private final Map<Duration, Grant> latest = new ConcurrentHashMap<>();
    /** The leases to which this cache holds a reference, with the timers that release the references. */
    private final Map<MarkerLease, TimeSource.Timer> referenced = new ConcurrentHashMap<>();

    MarkerLeaseCache(LeasePool leasePool, TimeSource time, long operationTimeout) {
        this.leasePool = leasePool;
        this.time = time;
        this.operationTimeout = operationTimeout;
    }

    /** One grant request. */
    private final class Grant {
        final MemberClient client;
        final Duration length;
        final long number = sequence.incrementAndGet();
        final long sentAt = time.nanoTime();
        final CompletableFuture<MarkerLease> lease = new CompletableFuture<>();
        volatile long receivedAt;
        /** Counts the markers for which callers were given this lease. Guarded by the entry in {@link #latest}. */
        long admitted;

        Grant(MemberClient client, Duration length) {
            this.client = client;
            this.length = length;
        }

        /**
         * Returns whether another request may share this lease. On a slow cluster the period grows to one round trip,
         * which a new grant would cost too. A pending grant is shared only briefly and on its own connection, because
         * its member may not be responding.
         */
        boolean isUsableOn(MemberClient other, Freshness freshness) {
            long now = time.nanoTime();
            long maxAge = freshness.maxAgeAtEnqueue(length);
            boolean recent = now - sentAt <= length.toNanos() / 4;
            if (!lease.isDone()) {
                return client.equals(other) && recent && now - sentAt <= operationTimeout / 4;
            }
            return now - receivedAt <= maxAge || (recent && now - receivedAt <= receivedAt - sentAt);
        }

        /** Returns whether more markers fit. Those that have left the lease do not count, so free locks never fill it. */
        boolean hasRoomFor(int markers) {
            long departed = lease.isDone() && !lease.isCompletedExceptionally()
                    ? lease.join().releases()
                    : 0;
            return admitted - departed + markers <= MAX_MARKERS;
        }

        void send() {
            var unused = RequestRunner.send(client, c -> LeaseRequests.grant(c, length.toSeconds()))
                    .whenComplete((response, failure) -> {
                        if (failure == null) {
                            received(new MarkerLease(response.getID(), number, sentAt, leasePool::revokeInBackground));
                        } else {
                            latest.remove(length, this);
                            lease.completeExceptionally(failure);
                        }
                    });
        }

        private void received(MarkerLease granted) {
            receivedAt = time.nanoTime();
            // The extra operation timeout lets a caller that was just given the lease add its own reference.
            long dropAt = receivedAt + Freshness.RENEWED_LEASE.maxAgeAtEnqueue(length) + operationTimeout;
            referenced.computeIfAbsent(granted, key -> time.schedule(() -> expire(granted), dropAt));
            lease.complete(granted);
        }

        private void expire(MarkerLease granted) {
            latest.remove(length, this);
            dropReference(granted);
        }
    }

    /**
     * Returns a recently granted lease with room for this number of markers. The caller must {@linkplain
     * MarkerLease#retain retain} it for each marker before use.
     */
    CompletableFuture<MarkerLease> get(MemberClient client, Duration length, Freshness freshness, int markers) {
        return get(
                client, length, markers, cached -> cached.isUsableOn(client, freshness) && cached.hasRoomFor(markers));
    }

    /** Returns a lease that is granted after this call, and must be retained in the same way. */
    CompletableFuture<MarkerLease> getNew(MemberClient client, Duration length, int markers) {
        return get(client, length, markers, cached -> false);
    }

    private CompletableFuture<MarkerLease> get(
            MemberClient client, Duration length, int markers, Predicate<Grant> usable) {
        Grant[] created = new Grant[1];
        Grant grant = latest.compute(length, (key, cached) -> {
            Grant chosen = cached;
            if (chosen == null || !usable.test(chosen)) {
                chosen = new Grant(client, length);
                created[0] = chosen;
            }
            chosen.admitted += markers;
            return chosen;
        });
        if (created[0] != null) {
            grant.send();
        }
        return grant.lease;
    }

    /** Stops sharing the current lease of this length, because the servers may no longer have it. */
    void invalidate(Duration length) {
        latest.remove(length);
    }

    /** Revokes the leases that carry no marker. */
    void close() {
        referenced.keySet().forEach(this::dropReference);
    }

    private void dropReference(MarkerLease lease) {
        TimeSource.Timer timer = referenced.remove(lease);
        if (timer != null) {
            timer.cancel();
            lease.release();
        }
    }
}
