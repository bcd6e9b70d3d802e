package dev.holdfast.lock.etcd;

import dev.holdfast.lock.spi.AcquireAttempt;
import dev.holdfast.lock.spi.AcquireResult;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.BackendException.Kind;
import dev.holdfast.lock.spi.LockBackend;
import dev.holdfast.lock.spi.TimeSource;
import dev.holdfast.lock.spi.support.WaiterLimit;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/**
 * Acquires locks by queueing contenders in etcd. A contender holds the lock once no {@linkplain LockMode conflicting}
 * key is older than its own, and its key's create revision is the fencing token. Thread-safe.
 *
 * <p>A lease is granted in a separate request before a key is attached to it. The client therefore always knows the
 * lease ID, and can undo an acquire with an unknown outcome by revoking the lease.
 */
final class ContenderQueue {
    /** Tells the engine that the lock is taken or the position is lost, and that it need not pause before a retry. */
    static final AcquireResult BUSY = new AcquireResult.Busy(Duration.ZERO);

    private final RequestRunner requests;
    private final LeasePool leasePool;
    private final GrantThrottle throttle;
    private final LockDelay lockDelay;
    private final EtcdProbe probe;
    private final EtcdRenewer renewer;
    private final boolean limitsPositions;
    private final ContenderRegistry contenders;
    private final QueueOperations operations;
    private final DeleteWatcher watcher;
    private final EtcdQueueEntry.Context entries;
    private final UnqueuedWaiter.Context unqueued;

    ContenderQueue(
            RequestRunner requests,
            LeasePool leasePool,
            LockDelay lockDelay,
            EtcdProbe probe,
            EtcdRenewer renewer,
            boolean limitsPositions,
            TimeSource time) {
        this.requests = requests;
        this.leasePool = leasePool;
        this.throttle = new GrantThrottle(time, requests.operationTimeout());
        this.lockDelay = lockDelay;
        this.probe = probe;
        this.renewer = renewer;
        this.limitsPositions = limitsPositions;
        this.contenders = new ContenderRegistry(requests, leasePool, lockDelay, time);
        this.operations = new QueueOperations(requests, lockDelay, probe, time);
        this.watcher = new DeleteWatcher(time);
        this.entries =
                new EtcdQueueEntry.Context(this, watcher, requests, new WaiterLimit(time), new WaiterLimit(time), time);
        this.unqueued = new UnqueuedWaiter.Context(this, new WaiterLimit(time), time, requests.operationTimeout());
    }

    AcquireResult acquire(LockKeys lock, AcquireAttempt attempt, long deadline)
            throws BackendException, InterruptedException {
        Contender earlier = contenders.find(attempt.id());
        if (earlier != null) {
            AcquireResult result = enqueue(attempt, earlier, deadline);
            if (result != null) {
                return result;
            }
            // The earlier contender's lease has ended, which says nothing about whether the lock is busy.
        }
        long blockerToken = attempt.mayQueue() && !hasRoomFor(attempt) ? blockerToken(lock, attempt, deadline) : 0;
        return blockerToken == 0
                ? join(lock, attempt, deadline)
                : new AcquireResult.Queued(new UnqueuedWaiter(unqueued, lock, attempt, blockerToken));
    }

    /** Returns whether the client can maintain another queue position with this attempt's lease. */
    boolean hasRoomFor(AcquireAttempt attempt) {
        return !limitsPositions
                || contenders.queuedCount()
                        < Math.max(
                                EtcdGuarantees.MIN_POSITIONS,
                                EtcdGuarantees.POSITIONS_PER_LEASE_SECOND
                                        * attempt.lease().toSeconds());
    }

    /** Returns the token of the oldest contender that conflicts with the attempt, or 0 if there is none. */
    long blockerToken(LockKeys lock, AcquireAttempt attempt, long deadline)
            throws BackendException, InterruptedException {
        return requests.callOn(
                        "a read of the queue",
                        deadline,
                        connection -> QueueRequests.blockerToken(connection, lock, LockMode.of(attempt)))
                .value();
    }

    /** Creates a contender for an attempt that has none, and enqueues it. */
    AcquireResult join(LockKeys lock, AcquireAttempt attempt, long deadline)
            throws BackendException, InterruptedException {
        // An attempt that will not wait reads first, so that polling a busy lock writes no key.
        boolean readFirst = !attempt.mayQueue();
        if (readFirst) {
            contenders.awaitIdle(lock, LockMode.of(attempt), deadline);
        }
        LeasePool.IdleLease lease = leasePool.take(attempt.lease());
        boolean busy;
        if (lease == null) {
            LeasePool.Granted<Boolean> granted = grantLease(lock, attempt, readFirst, deadline);
            lease = granted.lease();
            busy = granted.alongside();
        } else {
            busy = readFirst
                    && requests.callOn(
                                    "an acquire request",
                                    deadline,
                                    connection -> prepare(connection, lock, attempt, true))
                            .value();
        }
        if (busy) {
            leasePool.add(lease);
            return BUSY;
        }
        if (readFirst) {
            // A key that cannot be granted would block other clients until it is abandoned.
            probe.awaitCurrent(deadline);
        }
        AcquireResult result = enqueue(attempt, contenders.create(lock, attempt, lease), deadline);
        if (result == null) {
            // A reused lease no longer exists.
            lease = grantLease(lock, attempt, false, deadline).lease();
            result = enqueue(attempt, contenders.create(lock, attempt, lease), deadline);
        }
        if (result == null) {
            throw new BackendException(Kind.UNAVAILABLE, "An etcd lease was revoked right after it was granted", null);
        }
        return result;
    }

    /** Grants a lease. If {@code readFirst} is set, also reads whether the lock is busy. */
    private LeasePool.Granted<Boolean> grantLease(
            LockKeys lock, AcquireAttempt attempt, boolean readFirst, long deadline)
            throws BackendException, InterruptedException {
        return throttle.send(
                deadline,
                () -> blockerToken(lock, attempt, deadline),
                () -> leasePool.grant(
                        attempt.lease(), deadline, connection -> prepare(connection, lock, attempt, readFirst)));
    }

    /** Gets the marker's lease ready and, if {@code readFirst} is set, reads in parallel whether the lock is busy. */
    private CompletableFuture<Boolean> prepare(
            MemberConnection connection, LockKeys lock, AcquireAttempt attempt, boolean readFirst) {
        CompletableFuture<?> markerLease =
                lockDelay.prefetchLease(connection.client(), attempt.lease(), Freshness.of(attempt));
        CompletableFuture<Boolean> busy = readFirst
                ? QueueRequests.isBusy(connection, lock, LockMode.of(attempt))
                : CompletableFuture.completedFuture(false);
        return busy.thenCompose(isBusy -> isBusy ? busy : markerLease.thenApply(ready -> false));
    }

    /** Enqueues a contender. Returns null, and removes the contender, if its lease or marker is gone. */
    private @Nullable AcquireResult enqueue(AcquireAttempt attempt, Contender contender, long deadline)
            throws BackendException, InterruptedException {
        Predecessors predecessors = subscribe(attempt, contender);
        AcquireResult result = null;
        try {
            QueueView view = send(attempt, contender, null, deadline).value();
            if (view.isGone()) {
                contenders.removeBeforeRetry(contender, deadline);
            } else if (!view.isFirst() && attempt.mayQueue()) {
                result = queued(attempt, contender, predecessors, view);
            } else {
                result = grantOrLeave(attempt, contender, view, deadline);
            }
            return result;
        } finally {
            unsubscribeUnlessQueued(contender, predecessors, result);
        }
    }

    private @Nullable AcquireResult grantOrLeave(
            AcquireAttempt attempt, Contender contender, QueueView view, long deadline)
            throws BackendException, InterruptedException {
        try {
            if (view.isFirst()) {
                boolean created = view.status() == QueueView.Status.CREATED;
                // A repeated request must restart the lease (rule P3).
                Freshness freshness = created ? Freshness.of(attempt) : Freshness.WHOLE_LEASE;
                AcquireResult result = grant(attempt, contender, freshness, created, deadline);
                return result instanceof AcquireResult.Granted ? result : null;
            }
            contender.markIdle();
            contenders.remove(contender, deadline);
            return BUSY;
        } catch (BackendException e) {
            // The contender's key exists, whatever happened to this request, so the engine must retry or abandon.
            throw EtcdErrors.withUnknownOutcome(e);
        }
    }

    /**
     * Releases a hold and enqueues the next attempt in one transaction. This needs an idle lease. Without one, the
     * engine releases the hold alone, and the pool has a lease by the next release. Reusing the hold's lease would
     * keep the lock alive after a lost release, and a revocation could not undo the enqueue alone.
     */
    AcquireResult releaseAndEnqueue(Contender holder, AcquireAttempt next, long deadline)
            throws BackendException, InterruptedException {
        Contender contender = contenders.find(next.id());
        if (contender == null) {
            LeasePool.IdleLease lease = holder.mayHaveEnqueueInFlight() ? null : leasePool.take(next.lease());
            if (lease == null) {
                leasePool.grantInBackground(next.lease());
                throw new BackendException(Kind.UNAVAILABLE, "No idle etcd lease is ready for the next waiter", null);
            }
            contender = contenders.create(holder.lock(), next, lease);
        }
        Predecessors predecessors = subscribe(next, contender);
        AcquireResult result = null;
        try {
            RequestRunner.Response<QueueView> response = send(next, contender, holder, deadline);
            QueueView view = response.value();
            if (view.status() == QueueView.Status.MISSING) {
                contenders.discard(contender);
                // Another member may have released the hold, and a plain release would then report a loss.
                throw new BackendException(
                        response.duplicated() ? Kind.UNCLEAR : Kind.UNAVAILABLE,
                        "The holder's key or the next waiter's lease no longer exists",
                        null);
            }
            DelayMarker marker = holder.marker();
            if (marker != null) {
                marker.deleted();
            }
            contenders.releaseLease(holder, !response.duplicated());
            if (view.isGone()) {
                contenders.discard(contender);
                result = BUSY;
            } else if (view.isFirst() && suitsAnyWaiter(next, contender, view) && probe.isCurrent()) {
                result = granted(next, contender);
            } else {
                // Any further request is left to the waiter, so that it does not delay the release.
                result = queued(next, contender, predecessors, view);
            }
            return result;
        } finally {
            unsubscribeUnlessQueued(contender, predecessors, result);
        }
    }

    /** The engine may pass this grant on to a waiter with a fixed lease, so it needs a whole lease. */
    private boolean suitsAnyWaiter(AcquireAttempt next, Contender contender, QueueView view) {
        boolean createdWhole = view.status() == QueueView.Status.CREATED && !next.renewed();
        return operations.isReadyForGrant(contender, Freshness.WHOLE_LEASE, next.minimumHold(), createdWhole);
    }

    /** Sends the enqueue request. After a failure, a contender that may have keys stays registered for a retry. */
    private RequestRunner.Response<QueueView> send(
            AcquireAttempt attempt, Contender contender, @Nullable Contender holder, long deadline)
            throws BackendException, InterruptedException {
        try {
            return operations.enqueue(contender, Freshness.of(attempt), holder, deadline);
        } catch (BackendException e) {
            if (!contender.mayHaveKeys()) {
                contenders.discard(contender);
            } else if (attempt.mayQueue()) {
                // Otherwise timeouts would let any number of waiters past the limit of positions.
                contenders.markQueued(contender);
            }
            throw e;
        }
    }

    /** Joins an existing watch before the queue is read, which saves a second read. */
    private Predecessors subscribe(AcquireAttempt attempt, Contender contender) {
        Predecessors predecessors = new Predecessors(contender.key());
        if (attempt.mayQueue()) {
            watcher.subscribeIfWatched(contender.lock(), predecessors);
        }
        return predecessors;
    }

    private void unsubscribeUnlessQueued(
            Contender contender, Predecessors predecessors, @Nullable AcquireResult result) {
        if (!(result instanceof AcquireResult.Queued)) {
            watcher.unsubscribe(contender.lock(), predecessors);
        }
    }

    private AcquireResult queued(
            AcquireAttempt attempt, Contender contender, Predecessors predecessors, QueueView view) {
        predecessors.update(view);
        contenders.markQueued(contender);
        contender.markIdle();
        return new AcquireResult.Queued(new EtcdQueueEntry(entries, attempt, contender, predecessors));
    }

    /** Reads the queue for a waiter and keeps its keys alive. Removes the contender if it has lost its position. */
    QueueView poll(Contender contender, long deadline) throws BackendException, InterruptedException {
        QueueView view = operations.poll(contender, deadline);
        if (view.isGone()) {
            contenders.removeBeforeRetry(contender, deadline);
        }
        return view;
    }

    /**
     * Grants the lock to a contender without predecessors, once its lease is fresh enough and the probe is current.
     * Returns {@link #BUSY}, and removes the contender, if it has lost its position.
     */
    AcquireResult grant(
            AcquireAttempt attempt, Contender contender, Freshness freshness, boolean justCreated, long deadline)
            throws BackendException, InterruptedException {
        probe.awaitCurrent(deadline);
        if (!operations.isReadyForGrant(contender, freshness, attempt.minimumHold(), justCreated)) {
            if (operations
                    .extendForGrant(contender, attempt.minimumHold(), deadline)
                    .isGone()) {
                contenders.removeBeforeRetry(contender, deadline);
                return BUSY;
            }
            probe.awaitCurrent(deadline);
        }
        return granted(attempt, contender);
    }

    private AcquireResult granted(AcquireAttempt attempt, Contender contender) {
        contenders.unregister(contender);
        requests.members().cluster().addHolder(attempt, contender.clusterId());
        return new AcquireResult.Granted(
                new EtcdHold(attempt, contender, requests, contenders, renewer), contender.validFrom());
    }

    /** Implements {@link LockBackend#abandon}. No request of the attempt can succeed after the result true. */
    boolean abandon(AcquireAttempt attempt, long deadline) throws BackendException, InterruptedException {
        return contenders.abandon(attempt.id(), deadline);
    }

    void close() {
        watcher.close();
    }
}
