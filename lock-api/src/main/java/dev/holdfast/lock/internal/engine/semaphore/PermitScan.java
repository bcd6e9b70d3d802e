package dev.holdfast.lock.internal.engine.semaphore;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockException;
import dev.holdfast.lock.LockStatus;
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
import java.util.ArrayList;
import java.util.BitSet;
import java.util.List;
import java.util.Map;
import java.util.OptionalInt;
import java.util.concurrent.CompletableFuture;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/**
 * One call's search for a free permit, in passes. A pass skips the permits that another call of the client has found
 * busy meanwhile, so concurrent calls share the work. One thread at a time uses a scan.
 */
final class PermitScan {
    /** The tick for a pass that skips no permit. */
    static final long ALL = Long.MAX_VALUE;

    /** Inspections save time only if most permits are busy. */
    private static final int TRIES_BEFORE_INSPECTING = 4;

    private static final int TRIES_PER_PASS = 8;

    private static final long TIME_TO_QUEUE = Duration.ofMillis(500).toNanos();

    private final AcquireOperation.Context context;
    private final TimeSource time;
    private final PermitHints hints;
    private final PermitRequests requests;
    private final RetryPolicy limits;
    private final RequestSpec request;
    /** Whether the call has no earlier call of its client to defer to. */
    private final BooleanSupplier isFirstCall;

    private final long firstTick;

    private final BitSet tried = new BitSet();
    private final BitSet inspected = new BitSet();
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
            RequestSpec request,
            BooleanSupplier isFirstCall) {
        this.context = context;
        this.time = context.config().time();
        this.hints = hints;
        this.requests = requests;
        this.limits = limits;
        this.request = request;
        this.isFirstCall = isFirstCall;
        firstTick = hints.tick();
        sinceTick = firstTick;
    }

    /** Begins a pass over the permits that were not busy after the tick. */
    void beginPass(long tick) {
        tried.clear();
        sinceTick = tick;
        passFailed = false;
        busyResponses = 0;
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

    /** Continues the pass until it has a grant or has tried enough. A grant continues the time slice, if there is one. */
    @Nullable
    Lease continuePass(@Nullable Slice slice) throws InterruptedException {
        while (!tryEndPass()) {
            if (hasTriedEnough()) {
                failure = passFailed ? failure : null;
                return null;
            }
            if (Deadlines.hasPassed(time, deadline())) {
                if (failure == null && (hasOperationTimeout() || !wasBusy())) {
                    failure = notTriedInTime();
                }
                return null;
            }
            inspectIfLate();
            OptionalInt next = pickNext();
            Lease lease = next.isPresent() ? tryPermit(next.getAsInt(), slice) : null;
            if (lease != null) {
                return lease;
            }
        }
        return null;
    }

    /** If every call scanned a large, full semaphore to the end, the requests would overload the servers. */
    private boolean hasTriedEnough() {
        if (!isFirstCall.getAsBoolean()) {
            boolean firstPass = sinceTick == firstTick;
            return firstPass ? busyResponses >= TRIES_PER_PASS : contended && hints.hasJustMetHolder();
        }
        return busyResponses >= TRIES_PER_PASS && (hasTimeToQueue() || unseen().isEmpty());
    }

    /** Returns the permits that a call without a wait might have got, because the client has not found them busy since. */
    private BitSet unseen() {
        return hints.notBusySince(firstTick);
    }

    /** Returns whether the scan still counts as the first request of a short wait (rule W1). */
    private boolean hasOperationTimeout() {
        return limits.isShortWait() && !unseen().isEmpty();
    }

    private long deadline() {
        long afterWait = limits.waitDeadline() + Deadlines.QUEUE_GRACE_NANOS;
        return hasOperationTimeout() ? Deadlines.later(afterWait, limits.firstResponseDeadline()) : afterWait;
    }

    private boolean hasTimeToQueue() {
        return !Deadlines.hasPassed(time, limits.waitDeadline() - TIME_TO_QUEUE);
    }

    /** Picks the next permit of the pass, if one is left. */
    OptionalInt pickNext() {
        BitSet remaining = remaining();
        return remaining.isEmpty() ? OptionalInt.empty() : OptionalInt.of(hints.pick(remaining::get));
    }

    void skip(int number) {
        tried.set(number);
    }

    @Nullable
    Lease tryPermit(int number, @Nullable Slice slice) throws InterruptedException {
        long deadline = deadline();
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
                hints.recordBusyResponse();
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
            boolean cutShort = Deadlines.hasPassed(time, deadline) && !hasOperationTimeout();
            if (!cutShort || (failure == null && !wasBusy())) {
                failure = e;
            }
            if (!cutShort) {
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

    /** Inspects a growing number of permits concurrently, if trying them in turn would miss the deadline. */
    private void inspectIfLate() throws InterruptedException {
        if (passFailed || busyResponses < TRIES_BEFORE_INSPECTING || hasTimeToQueue() || !isFirstCall.getAsBoolean()) {
            return;
        }
        long deadline = deadline();
        BitSet candidates = unseen();
        candidates.andNot(inspected);
        long needed = (candidates.cardinality() + TRIES_BEFORE_INSPECTING) * hints.requestNanos();
        if (Deadlines.hasPassed(time, deadline - needed)) {
            List<CompletableFuture<?>> inspections = new ArrayList<>();
            candidates.stream()
                    .limit(3L * (request.permits() - candidates.cardinality()))
                    .forEach(number -> {
                        inspected.set(number);
                        inspections.add(CompletableFuture.runAsync(
                                () -> inspect(number, deadline),
                                context.client().pools().inspections));
                    });
            time.await(CompletableFuture.allOf(inspections.toArray(CompletableFuture<?>[]::new)), deadline);
        }
    }

    private void inspect(int number, long deadline) {
        if (Deadlines.hasPassed(time, deadline) || !unseen().get(number)) {
            return;
        }
        long tick = hints.tick();
        try {
            LockStatus status = requests.inspect(requests.permitLock(number), deadline);
            if (status != null && status.holder().isPresent()) {
                hints.recordBusy(number, tick);
            } else if (status != null) {
                hints.recordFree(number);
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
