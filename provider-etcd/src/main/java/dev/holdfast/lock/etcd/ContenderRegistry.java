package dev.holdfast.lock.etcd;

import dev.holdfast.lock.spi.AcquireAttempt;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.TimeSource;
import dev.holdfast.lock.spi.support.CleanupPipeline;
import io.etcd.jetcd.Client;
import io.etcd.jetcd.kv.DeleteResponse;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/** Tracks this client's contenders until they are granted, and removes those that give up. Thread-safe. */
final class ContenderRegistry {
    private final RequestRunner requests;
    private final LeasePool leasePool;
    private final LockDelay lockDelay;
    private final TimeSource time;
    private final CleanupPipeline<Void> pipeline;
    private final ConcurrentHashMap<String, Contender> byOwnerId = new ConcurrentHashMap<>();
    private final Set<Contender> queued = ConcurrentHashMap.newKeySet();

    ContenderRegistry(RequestRunner requests, LeasePool leasePool, LockDelay lockDelay, TimeSource time) {
        this.requests = requests;
        this.leasePool = leasePool;
        this.lockDelay = lockDelay;
        this.time = time;
        this.pipeline = new CleanupPipeline<>(time, requests.operationTimeout());
    }

    Contender create(LockKeys lock, AcquireAttempt attempt, LeasePool.IdleLease lease) {
        String ownerId = attempt.id();
        LockMode mode = LockMode.of(attempt);
        Contender contender = new Contender(
                lock,
                ownerId,
                mode,
                lease,
                lockDelay.newMarker(lock, ownerId, mode, lease.id()),
                requests.members().cluster().id());
        byOwnerId.put(ownerId, contender);
        return contender;
    }

    @Nullable
    Contender find(String ownerId) {
        return byOwnerId.get(ownerId);
    }

    /** Records that a contender has, or may have, a position in a queue. */
    void markQueued(Contender contender) {
        queued.add(contender);
    }

    int queuedCount() {
        return queued.size();
    }

    void unregister(Contender contender) {
        queued.remove(contender);
        byOwnerId.remove(contender.ownerId(), contender);
        contender.endIdle();
    }

    /** Waits for this client's conflicting contenders that are about to leave, which would make a free lock seem busy. */
    void awaitIdle(LockKeys lock, LockMode mode, long deadline) throws InterruptedException {
        for (Contender contender : byOwnerId.values()) {
            CompletableFuture<Void> pending = contender.idleEnded();
            // An expired contender is still registered if its timer could not be set.
            if (pending != null
                    && contender.lock().equals(lock)
                    && contender.mode().conflictsWith(mode)
                    && !contender.isLeaseOlderThan(contender.leaseLength().toNanos(), time.nanoTime())) {
                time.await(pending, deadline);
            }
        }
    }

    /** Takes a contender out of the queue, so that none of its requests can put it back. */
    void remove(Contender contender, long deadline) throws BackendException, InterruptedException {
        boolean removed = false;
        try {
            requests.call("a request to leave the queue", deadline, client -> deleteKeys(client, contender));
            removed = true;
        } finally {
            if (removed) {
                unregister(contender);
            } else {
                unregisterWhenExpired(contender);
            }
        }
    }

    /**
     * Like {@link #remove}, for an attempt that has given up. Also throws while the requests are in flight; the
     * caller must then repeat the call.
     */
    boolean abandon(String ownerId, long deadline) throws BackendException, InterruptedException {
        Contender contender = find(ownerId);
        if (contender == null) {
            return true;
        }
        MemberConnection connection = requests.members().current();
        CompletableFuture<Void> removal = pipeline.run(ownerId, deadline, () -> startRemoval(connection, contender));
        if (!removal.isDone()) {
            throw new BackendException(
                    BackendException.Kind.UNCLEAR, "A request to leave the queue has no response yet", null);
        }
        Throwable failure = removal.handle((removed, e) -> e).join();
        if (failure != null) {
            throw new BackendException(
                    BackendException.Kind.UNCLEAR,
                    "No etcd member confirmed a request to leave the queue: "
                            + EtcdErrors.classify(failure).text(),
                    failure);
        }
        return true;
    }

    private CompletableFuture<Void> startRemoval(MemberConnection connection, Contender contender) {
        return requests.sendOnce(connection, client -> deleteKeys(client, contender))
                .whenComplete((removed, failure) -> {
                    if (failure == null) {
                        unregister(contender);
                    } else {
                        requests.onFailure(connection, EtcdErrors.classify(failure));
                        unregisterWhenExpired(contender);
                    }
                });
    }

    /**
     * Removes a contender that has lost its position. The attempt queues again with the same owner ID, so it would
     * mistake a leftover queue key for its new one, and wait for its own leftover marker. After a failure, the contender
     * stays registered for the retry or for the abandonment of the attempt.
     */
    void removeBeforeRetry(Contender contender, long deadline) throws BackendException, InterruptedException {
        try {
            requests.call("a request to leave the queue", deadline, client -> deleteKeys(client, contender));
        } catch (BackendException e) {
            throw EtcdErrors.withUnknownOutcome(e);
        }
        unregister(contender);
    }

    /** Unregisters a contender without a usable queue key, and cleans up its lease and marker in the background. */
    void discard(Contender contender) {
        unregister(contender);
        requests.sendInBackground(client -> deleteKeys(client, contender));
    }

    /**
     * Disposes of the lease of a holder whose queue key is gone.
     *
     * @param reusable whether every request of the holder has had a response
     */
    void releaseLease(Contender holder, boolean reusable) {
        if (reusable) {
            if (holder.recycleLease()) {
                leasePool.add(
                        new LeasePool.IdleLease(holder.leaseId(), holder.leaseLength(), holder.leaseConfirmedAt()));
            }
        } else if (!holder.isLeaseRecycled()) {
            holder.markLeaseRevoked();
            leasePool.revokeInBackground(holder.leaseId());
        }
    }

    /**
     * Revokes the lease, which deletes the queue key and makes any late enqueue request fail, and deletes the marker.
     */
    private static CompletableFuture<?> deleteKeys(MemberClient client, Contender contender) {
        CompletableFuture<Boolean> revoked = contender.isLeaseRecycled()
                ? CompletableFuture.completedFuture(false)
                : LeaseRequests.revoke(client, contender.leaseId());
        DelayMarker marker = contender.marker();
        if (marker == null) {
            return revoked;
        }
        Function<Client, CompletableFuture<DeleteResponse>> delete =
                etcd -> etcd.getKVClient().delete(marker.key());
        CompletableFuture<?> deleted;
        if (!contender.mayHaveKeys()) {
            deleted = revoked;
        } else if (contender.mayHaveEnqueueInFlight()) {
            // Until the lease is revoked, a late request could create the marker again.
            deleted = revoked.thenCompose(done -> client.send(delete));
        } else {
            deleted = CompletableFuture.allOf(revoked, client.send(delete));
        }
        return deleted.thenRun(marker::deleted);
    }

    /**
     * Unregisters an abandoned contender once its lease has expired. This must never happen to a contender that may be
     * retried: the servers can keep a lease longer, and the retry would mistake the old key for one on its new lease.
     */
    private void unregisterWhenExpired(Contender contender) {
        long confirmedAt = contender.leaseConfirmedAt();
        time.schedule(
                () -> {
                    if (contender.leaseConfirmedAt() == confirmedAt) {
                        unregister(contender);
                    } else if (byOwnerId.containsKey(contender.ownerId())) {
                        unregisterWhenExpired(contender);
                    }
                },
                confirmedAt + contender.leaseLength().toNanos());
    }
}
