package dev.holdfast.lock.etcd;

import dev.holdfast.lock.spi.TimeSource;
import java.time.Duration;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * Writes the markers that keep a lock taken when its holder's queue key vanishes without a release.
 *
 * <p>A leader that resumes after a long pause revokes the leases that have expired by its own records, although its
 * successor has extended them. It cannot do that to a lease that is never extended, because every leader counts the
 * full TTL from the grant or later. So each contender has a second key, the marker, on such a lease, and moves the
 * marker to a newly granted lease at every renewal. Other contenders wait for markers as they wait for queue keys.
 *
 * <p>A marker expires at the time at which the queue key should expire. It therefore needs no cleanup, and does not
 * slow down the takeover from a dead holder. This class is thread-safe, and no method blocks.
 *
 * <p>A marker without a lease would double the takeover time, need a sweeper, and fail the first {@code tryAcquire}
 * however long ago the holder died. Moving the queue key itself would not do either: undoing an acquire needs one known
 * lease per key, and revoking that lease from outside would free the lock at once.
 */
final class LockDelay {
    private final boolean enabled;
    private final MarkerLeaseCache leases;
    private final EtcdProbe probe;
    private final TimeSource time;

    LockDelay(EtcdSettings settings, LeasePool leasePool, EtcdProbe probe, TimeSource time) {
        this.enabled = settings.lockDelay();
        this.leases = new MarkerLeaseCache(leasePool, time, settings.operationTimeout());
        this.probe = probe;
        this.time = time;
    }

    /** Returns the marker for a new contender, or null if the lock delay is off. */
    @Nullable
    DelayMarker newMarker(LockKeys lock, String ownerId, LockMode mode, long queueLeaseId) {
        return enabled ? new DelayMarker(lock.markerKey(ownerId, mode, queueLeaseId)) : null;
    }

    /** Gets the lease ready that {@link #enqueue} will need, so that it costs no round trip of its own. */
    CompletableFuture<?> prefetchLease(MemberClient client, Duration length, Freshness freshness) {
        return enabled ? leases.get(client, length, freshness, 0) : CompletableFuture.completedFuture(true);
    }

    /** Sends a transaction that creates the contender's keys, and supplies it with the lease for the marker. */
    CompletableFuture<QueueView> enqueue(
            MemberClient client,
            Contender contender,
            Freshness freshness,
            Function<@Nullable MarkerLease, CompletableFuture<QueueView>> transaction) {
        DelayMarker marker = contender.marker();
        if (marker == null) {
            return transaction.apply(null);
        }
        return leases.get(client, contender.leaseLength(), freshness, 1).thenCompose(lease -> {
            marker.beforeWrite(lease);
            return transaction.apply(lease).thenApply(view -> {
                if (view.status() == QueueView.Status.CREATED) {
                    marker.attachedTo(lease);
                } else if (view.isGone()) {
                    leases.invalidate(contender.leaseLength());
                }
                return view;
            });
        });
    }

    /**
     * Extends the markers of contenders that have the same lease length. The result for a contender is false if its
     * marker was not extended.
     *
     * @param fresh whether the markers must last a full lease length from now, rather than from a moment ago
     */
    CompletableFuture<List<Boolean>> extend(MemberClient client, List<Contender> contenders, boolean fresh) {
        if (!enabled) {
            return CompletableFuture.completedFuture(Collections.nCopies(contenders.size(), true));
        }
        Duration length = contenders.get(0).leaseLength();
        int markers = contenders.size();
        return (fresh
                        ? leases.getNew(client, length, markers)
                        : leases.get(client, length, Freshness.WHOLE_LEASE, markers))
                .thenCompose(lease -> move(client, contenders, lease))
                .exceptionallyCompose(failure -> {
                    if (EtcdErrors.isDatabaseFull(failure)) {
                        return keepAliveInPlace(client, contenders);
                    }
                    if (EtcdErrors.isLeaseNotFound(failure)) {
                        leases.invalidate(length);
                        return CompletableFuture.failedFuture(new EtcdErrors.RetryableException(
                                "the lease for the lock-delay marker no longer exists"));
                    }
                    return CompletableFuture.failedFuture(failure);
                });
    }

    private static CompletableFuture<List<Boolean>> move(
            MemberClient client, List<Contender> contenders, MarkerLease lease) {
        contenders.forEach(contender -> contender.requireMarker().beforeWrite(lease));
        return QueueRequests.moveMarkers(client, contenders, lease).thenApply(moved -> {
            for (int i = 0; i < moved.size(); i++) {
                if (moved.get(i)) {
                    contenders.get(i).requireMarker().attachedTo(lease);
                } else if (contenders.size() == 1
                        && contenders.get(0).requireMarker().mayBeNewerThan(lease)) {
                    // The same request to another member was faster. A waiter must not give up its position for that.
                    throw new EtcdErrors.RetryableException("another request has moved the lock-delay marker");
                }
            }
            return moved;
        });
    }

    /**
     * Keeps locks alive while a full database rejects grants and writes. A resumed leader can revoke a lease that is
     * extended in this way, so the guarantee that depends on the lock delay is withdrawn first.
     */
    private CompletableFuture<List<Boolean>> keepAliveInPlace(MemberClient client, List<Contender> contenders) {
        probe.databaseIsFull();
        long sentAt = time.nanoTime();
        CompletableFuture<?>[] keepAlives = contenders.stream()
                .flatMap(contender -> contender.requireMarker().leases().stream())
                .distinct()
                .map(lease -> LeaseRequests.keepAlive(
                        client, lease.id(), contenders.get(0).key()))
                .toArray(CompletableFuture<?>[]::new);
        return CompletableFuture.allOf(keepAlives).thenApply(done -> {
            contenders.forEach(contender -> contender.requireMarker().confirm(sentAt));
            return Collections.nCopies(contenders.size(), true);
        });
    }

    void close() {
        leases.close();
    }
}
