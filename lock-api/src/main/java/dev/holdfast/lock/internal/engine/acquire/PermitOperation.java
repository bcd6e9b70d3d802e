package dev.holdfast.lock.internal.engine.acquire;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockException;
import dev.holdfast.lock.LockUnavailableException;
import dev.holdfast.lock.internal.Names;
import dev.holdfast.lock.internal.engine.request.Caller;
import dev.holdfast.lock.internal.engine.request.EngineErrors;
import dev.holdfast.lock.internal.engine.request.RequestSpec;
import dev.holdfast.lock.internal.engine.request.RetryPolicy;
import dev.holdfast.lock.internal.engine.state.LeaseHandle;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.TimeSource;
import dev.holdfast.lock.spi.support.Deadlines;
import java.time.Duration;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ThreadLocalRandom;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * Acquires one of several permits, each of which is an ordinary lock. The operation scans them, without waiting for any.
 *
 * <p>A call that may wait first takes the semaphore's queue lock, so that only one caller in the whole system scans and
 * the others are served with the backend's fairness. Safety never depends on that lock: if it is lost, two callers scan.
 */
public final class PermitOperation implements Operation {
    /** A scanner that dies stalls all waiters for this long. */
    private static final Duration QUEUE_LEASE = Duration.ofSeconds(3);

    private static final long MIN_PAUSE = Duration.ofMillis(5).toNanos();
    private static final long MAX_PAUSE = Duration.ofMillis(100).toNanos();

    private final Function<Lease, LeaseHandle> handleOf;
    private final CompletableFuture<Void> clientClosed;
    private final AcquireOperation.Context context;
    private final TimeSource time;
    private final Caller caller;
    private final RetryPolicy limits;

    /** The wait for the queue lock, until the first scan. */
    private @Nullable Operation queueing;

    private @Nullable Lease queueLock;
    private boolean scanned;
    private long firstScanAt;
    /** Whether the queue lock or a permit was busy. Without that, a wait cannot end as busy (rule X1). */
    private boolean contended;

    private long lastResponseAt;
    /** Why a permit could not be tried, until a scan finds all permits busy. */
    private @Nullable LockException failure;

    private @Nullable Lease lease;
    private boolean done;

    /** Begins the operation, or throws {@link IllegalArgumentException} if the backend cannot grant the lease. */
    public PermitOperation(
            AcquireOperation.Context context,
            Caller caller,
            RetryPolicy limits,
            Function<Lease, LeaseHandle> handleOf,
            CompletableFuture<Void> clientClosed) {
        this.handleOf = handleOf;
        this.clientClosed = clientClosed;
        this.context = context;
        this.time = context.config().time();
        this.caller = caller;
        this.limits = limits;
        var unused = context.effectiveLease(caller.request());
        if (limits.mayWait()) {
            RequestSpec queue = caller.request()
                    .forQueueLock(Collections.min(
                            List.of(QUEUE_LEASE, context.backend().longestLease())));
            Caller silent =
                    new Caller(queue, null, null, context.client().listeners().silentCall());
            queueing = new AcquireOperation(context, silent, limits);
        }
    }

    @Override
    public @Nullable Step next() {
        Step queueStep = queueing == null ? null : queueing.next();
        return queueStep != null || done ? queueStep : Step.REQUEST;
    }

    @Override
    public @Nullable Pause step() throws InterruptedException {
        if (queueing != null && queueing.next() != null) {
            return queue(queueing);
        }
        endQueueing();
        return scan();
    }

    private @Nullable Pause queue(Operation operation) throws InterruptedException {
        Pause pause = operation.step();
        queueLock = operation.lease();
        if (queueLock != null) {
            lastResponseAt = time.nanoTime();
            // Closing the client then waits for this operation to release the lock, instead of warning about it.
            handleOf.apply(queueLock).beginBody(null, true);
        } else if (operation.next() == null) {
            // A short wait must not be worse than none (rule W1), so it ends with a scan even without the queue lock.
            done = !limits.isShortWait();
        } else if (operation.wasBusy()) {
            contended = true;
            caller.events().contended();
        }
        return pause;
    }

    private @Nullable Pause scan() throws InterruptedException {
        boolean mustTryAll = !scanned && limits.isShortWait();
        if (!scanned) {
            scanned = true;
            firstScanAt = time.nanoTime();
        }
        lease = tryPermits(mustTryAll);
        done = lease != null || Deadlines.hasPassed(time, limits.waitDeadline());
        if (done) {
            if (lease == null && failure != null) {
                throw failure;
            }
            return null;
        }
        if (failure == null) {
            caller.events().contended();
        }
        // A free permit idles for a small part of the wait, and a long wait sends few requests.
        long now = time.nanoTime();
        long pause = Math.max(MIN_PAUSE, (now - firstScanAt) / 8);
        long until = now + (failure == null ? Math.min(pause, MAX_PAUSE) : MAX_PAUSE);
        return new Pause(clientClosed, Deadlines.earlier(until, limits.waitDeadline()));
    }

    /** Tries the permits from a random start, which spreads the load and keeps a hanging one from hiding the others. */
    private @Nullable Lease tryPermits(boolean mustTryAll) throws InterruptedException {
        long limit = mustTryAll ? limits.firstResponseDeadline() : limits.waitDeadline() + RetryPolicy.GRACE;
        int permits = caller.request().permits();
        int first = ThreadLocalRandom.current().nextInt(permits);
        int busy = 0;
        for (int i = 0; i < permits && !Deadlines.hasPassed(time, limit); i++) {
            try {
                Lease granted = tryPermit((first + i) % permits, limit);
                if (granted != null) {
                    return granted;
                }
                busy++;
                contended = true;
                lastResponseAt = time.nanoTime();
            } catch (LockException e) {
                if (!(e.getCause() instanceof BackendException cause) || !EngineErrors.isRetryable(cause)) {
                    throw e;
                }
                // A request that the end of the wait cut short says little about the servers.
                boolean cutShort = !mustTryAll && Deadlines.hasPassed(time, limits.waitDeadline());
                if (!cutShort || (failure == null && !contended)) {
                    failure = e;
                }
            }
        }
        if (busy == permits) {
            failure = null;
        } else if (failure == null && (mustTryAll || !contended)) {
            failure = new LockUnavailableException(
                    "Cannot acquire lock " + Names.quoted(caller.request().name()) + ": only " + busy + " of " + permits
                            + " permits could be tried in time; wait longer or raise the operation timeout",
                    null,
                    Map.of());
        }
        return null;
    }

    /** A call that does not wait publishes nothing but its grant, so the attempts can share the caller's events. */
    private @Nullable Lease tryPermit(int number, long limit) throws InterruptedException {
        RequestSpec request = caller.request().forPermit(number);
        if (context.client().views().staleHolder(request.name(), false) != null) {
            return null;
        }
        long now = time.nanoTime();
        Operation attempt = new AcquireOperation(
                context,
                new Caller(request, null, caller.thread(), caller.events()),
                new RetryPolicy(time, Math.min(context.config().operationTimeout(), limit - now), now, 0));
        try {
            while (attempt.next() != null) {
                // Without a wait there is no pause.
                attempt.step();
            }
            return attempt.lease();
        } finally {
            attempt.end();
        }
    }

    @Override
    public @Nullable Lease lease() {
        return lease;
    }

    @Override
    public boolean wasBusy() {
        if (queueing != null && queueLock == null) {
            return queueing.wasBusy();
        }
        return contended
                && failure == null
                && time.nanoTime() - lastResponseAt < context.config().operationTimeout();
    }

    @Override
    public boolean leaveLocally() {
        return queueing == null || queueing.leaveLocally();
    }

    @Override
    public void end() {
        endQueueing();
        if (queueLock != null) {
            handleOf.apply(queueLock).rollBackInBackground();
        }
    }

    private void endQueueing() {
        if (queueing != null) {
            queueing.end();
            queueing = null;
        }
    }
}
