package dev.holdfast.lock.internal.engine.semaphore;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockException;
import dev.holdfast.lock.LockUnavailableException;
import dev.holdfast.lock.internal.Names;
import dev.holdfast.lock.internal.engine.acquire.AcquireOperation;
import dev.holdfast.lock.internal.engine.request.EngineErrors;
import dev.holdfast.lock.internal.engine.request.RequestSpec;
import dev.holdfast.lock.internal.engine.request.RetryPolicy;
import dev.holdfast.lock.internal.engine.semaphore.PermitHints.Slice;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.TimeSource;
import dev.holdfast.lock.spi.support.Deadlines;
import java.time.Duration;
import java.util.BitSet;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/**
 * One call's search for a free permit, in passes. A pass skips the permits that another call of the client has found
 * busy meanwhile, so concurrent calls share the work. One thread at a time uses a scan.
 */
final class PermitScan {
    /** The tick for a pass that skips no permit. */
    static final long ALL = Long.MAX_VALUE;

    /** Probes take free permits from other callers for a moment, so they begin only when most seem to be busy. */
    private static final int TRIES_BEFORE_PROBING = 4;

    private static final int TRIES_BEFORE_QUEUEING = 8;
    private static final long TIME_TO_QUEUE = Duration.ofMillis(500).toNanos();

    private final AcquireOperation.Context context;
    private final TimeSource time;
    private final PermitHints hints;
    private final PermitRequests requests;
    private final RetryPolicy limits;
    private final RequestSpec request;

    private final BitSet tried = new BitSet();
    private long sinceTick;
    private boolean passFailed;
    private int busyResponses;

    /** Whether the call has met a holder or a waiter. Without that, a wait cannot end as busy (rule X1). */
    private boolean contended;
    /** Why a permit could not be tried, until a pass finds all permits busy. */
    private @Nullable LockException failure;

    PermitScan(
            AcquireOperation.Context context,
            PermitHints hints,
            PermitRequests requests,
            RetryPolicy limits,
            RequestSpec request) {
        this.context = context;
        this.time = context.config().time();
        this.hints = hints;
        this.requests = requests;
        this.limits = limits;
        this.request = request;
    }

    /** Begins a pass over the permits that were not busy after the tick. */
    void beginPass(long tick) {
        tried.clear();
        sinceTick = tick;
        passFailed = false;
    }

    private BitSet remaining() {
        BitSet remaining = hints.notBusySince(sinceTick);
        remaining.andNot(tried);
        return remaining;
    }

    /** Ends the pass if no permit is left to try, and returns whether it did. */
    boolean tryEndPass() {
        if (!remaining().isEmpty()) {
            return false;
        }
        if (!passFailed) {
            failure = null;
            contended = true;
            if (!tried.isEmpty()) {
                hints.recordContention();
            }
        }
        return true;
    }

    /**
     * Continues the pass up to a grant, the deadline or the point at which the call should queue. A grant continues the
     * time slice, if there is one.
     */
    @Nullable
    Lease continuePass(long deadline, @Nullable Slice slice) throws InterruptedException {
        while (!tryEndPass() && !shouldQueue()) {
            if (Deadlines.hasPassed(time, deadline)) {
                if (failure == null && (limits.isShortWait() || !wasBusy())) {
                    failure = notTriedInTime();
                }
                return null;
            }
            probeIfLate(deadline);
            Lease lease = tryNext(deadline, slice);
            if (lease != null) {
                return lease;
            }
        }
        return null;
    }

    /** If every caller scanned a large, full semaphore to the end, their requests would overload the servers. */
    private boolean shouldQueue() {
        return busyResponses >= TRIES_BEFORE_QUEUEING && hasTimeToQueue();
    }

    private boolean hasTimeToQueue() {
        return !Deadlines.hasPassed(time, limits.waitDeadline() - TIME_TO_QUEUE);
    }

    @Nullable
    Lease tryNext(long deadline, @Nullable Slice slice) throws InterruptedException {
        BitSet remaining = remaining();
        return remaining.isEmpty() ? null : tryPermit(hints.pick(remaining::get), deadline, slice);
    }

    @Nullable
    Lease tryPermit(int number, long deadline, @Nullable Slice slice) throws InterruptedException {
        if (Deadlines.hasPassed(time, deadline)) {
            return null;
        }
        tried.set(number);
        long tick = hints.tick();
        if (isHeldHere(requests.permitLock(number).name())) {
            hints.recordBusy(number, tick);
            return null;
        }
        try {
            long sentAt = time.nanoTime();
            Lease lease = requests.acquire(number, deadline);
            hints.recordRequestTime(time.nanoTime() - sentAt);
            if (lease != null) {
                hints.recordGrant(number, slice);
            } else {
                hints.recordBusy(number, tick);
                busyResponses++;
                contended = true;
            }
            return lease;
        } catch (LockException e) {
            if (!(e.getCause() instanceof BackendException cause) || !EngineErrors.isRetryable(cause)) {
                throw e;
            }
            passFailed = true;
            // A request that the end of the wait cut short says little about the servers.
            boolean cutShort = Deadlines.hasPassed(time, deadline) && !limits.isShortWait();
            if (!cutShort || (failure == null && !wasBusy())) {
                failure = e;
                hints.recordFailure(number);
            }
            return null;
        }
    }

    /** A call that still has time does not race its client's release, which would let it overtake every waiter. */
    private boolean isHeldHere(String name) {
        boolean includingRelease = !Deadlines.hasPassed(time, limits.waitDeadline());
        return context.client().table().isHeld(name, includingRelease)
                || context.client().views().staleHolder(name, false) != null;
    }

    /** Probes a growing number of permits concurrently, if trying them in turn would miss the deadline. */
    private void probeIfLate(long deadline) throws InterruptedException {
        BitSet remaining = remaining();
        long needed = (remaining.cardinality() + TRIES_BEFORE_PROBING) * hints.requestNanos();
        if (passFailed
                || hasTimeToQueue()
                || Math.min(tried.cardinality(), remaining.cardinality()) < TRIES_BEFORE_PROBING
                || !Deadlines.hasPassed(time, deadline - needed)) {
            return;
        }
        CompletableFuture<?>[] probes = remaining.stream()
                .filter(number -> !context.client()
                        .table()
                        .hasLocalConflict(requests.permitLock(number).name(), false))
                .limit(3L * (request.permits() - remaining.cardinality()))
                .mapToObj(number -> CompletableFuture.runAsync(
                        () -> probe(number, deadline), context.client().pools().threads))
                .toArray(CompletableFuture<?>[]::new);
        time.await(CompletableFuture.allOf(probes), deadline);
    }

    private void probe(int number, long deadline) {
        long tick = hints.tick();
        try {
            switch (requests.probe(requests.permitLock(number), deadline)) {
                case FREE -> hints.recordFree(number);
                case BUSY -> hints.recordBusy(number, tick);
                case FAILED -> {}
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    private LockUnavailableException notTriedInTime() {
        return new LockUnavailableException(
                "Cannot acquire lock " + Names.quoted(request.name()) + ": only "
                        + (request.permits() - remaining().cardinality()) + " of " + request.permits()
                        + " permits could be tried in time; wait longer or raise the operation timeout",
                null,
                Map.of());
    }

    void recordWaitersAhead() {
        contended = true;
    }

    boolean wasBusy() {
        return contended && failure == null && hints.isContended();
    }

    @Nullable
    LockException failure() {
        return failure;
    }
}
