package dev.holdfast.lock.internal.engine.acquire;

import dev.holdfast.lock.Fairness;
import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockException;
import dev.holdfast.lock.LockUnavailableException;
import dev.holdfast.lock.internal.Durations;
import dev.holdfast.lock.internal.Names;
import dev.holdfast.lock.internal.engine.request.Caller;
import dev.holdfast.lock.internal.engine.request.EngineConfig;
import dev.holdfast.lock.internal.engine.request.EngineErrors;
import dev.holdfast.lock.internal.engine.request.OwnerIds;
import dev.holdfast.lock.internal.engine.request.RequestSpec;
import dev.holdfast.lock.internal.engine.request.RetryPolicy;
import dev.holdfast.lock.internal.engine.state.Admission;
import dev.holdfast.lock.internal.engine.state.ClientState;
import dev.holdfast.lock.internal.engine.state.LeaseValidity;
import dev.holdfast.lock.internal.engine.state.LockAttempt;
import dev.holdfast.lock.internal.engine.state.LockEntry;
import dev.holdfast.lock.internal.engine.state.LockTable;
import dev.holdfast.lock.internal.engine.state.QueuePosition;
import dev.holdfast.lock.internal.engine.state.ReleaseSubscription;
import dev.holdfast.lock.internal.engine.state.WaitQueue;
import dev.holdfast.lock.internal.engine.state.Waiter;
import dev.holdfast.lock.internal.engine.task.AcquireLimiter;
import dev.holdfast.lock.internal.engine.task.Repairable;
import dev.holdfast.lock.internal.engine.task.Waits;
import dev.holdfast.lock.internal.engine.upkeep.CleanupRetrier;
import dev.holdfast.lock.internal.engine.upkeep.PollingGaps;
import dev.holdfast.lock.internal.engine.upkeep.Releaser;
import dev.holdfast.lock.internal.engine.upkeep.TokenValidator;
import dev.holdfast.lock.spi.AcquireResult;
import dev.holdfast.lock.spi.AcquireResult.Place;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.LockBackend;
import dev.holdfast.lock.spi.ReleaseSignals;
import dev.holdfast.lock.spi.TimeSource;
import dev.holdfast.lock.spi.support.Deadlines;
import dev.holdfast.lock.spi.support.PollingBackend;
import java.time.Duration;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/**
 * Acquires one lock, as a state machine.
 *
 * <p>The operation gets a turn from the {@link LockTable} and then sends requests until the lock is granted or the wait
 * ends. However it ends, the turn either belongs to the new {@code HeldLock} or is given back, and nothing stays queued
 * on the server.
 */
public final class AcquireOperation extends Repairable implements Operation {
    private enum State {
        /** Validates the request and enters the lock table. */
        ENTER,
        /** Waits behind other callers of this client. */
        AWAIT_TURN,
        /** Sends a request, or waits at a position in the server's queue. */
        REQUEST,
        /** Turns a grant into a lease. */
        ACCEPT_GRANT,
        /** Decides whether to go on after a request that brought no lease. */
        EVALUATE,
        /** Waits for a release signal or a retry delay. */
        PAUSE,
        DONE
    }

    /** The engine components that an operation uses. */
    public record Context(
            EngineConfig config,
            LockBackend backend,
            ClientState client,
            OwnerIds ids,
            AcquireLimiter limiter,
            TokenValidator tokens,
            GrantAcceptor grants,
            AttemptCanceller canceller,
            CleanupRetrier cleanup,
            Releaser releaser,
            PollingGaps gaps) {
        /** Returns the lease that the backend grants, or throws {@link IllegalArgumentException} if it cannot. */
        public Duration effectiveLease(RequestSpec request) {
            return backend.effectiveLease(releaser.leaseToRequest(request), request.renewed());
        }
    }

    private final Context context;
    private final TimeSource time;
    private final LockTable table;
    private final Caller caller;
    private final long deadline;
    private final RetryPolicy retries;

    private LockAttempt attempt;
    /** The place in the local queue, until the operation has left it or taken its turn. */
    private @Nullable Waiter waiter;

    /** The entry in which this operation has a turn, or null while it has none. */
    private @Nullable LockEntry turn;
    /** The attempt's position in the server's queue, if it has one. */
    private @Nullable Place place;
    /** The highest token that the client had received before the first request that could lead to the grant. */
    private long tokenFloor;
    /** The number of release signals before the latest request. */
    private int signalsSeen;
    /** The result of the latest request, or null if it failed. */
    private @Nullable AcquireResult result;

    private State state = State.ENTER;
    /** The pause that the current step ends with. */
    private @Nullable Pause pause;
    /** Whether the local wait has passed its limit, because no request for the lock had ended yet. */
    private boolean inGracePeriod;

    private boolean waitedForTurn;
    private @Nullable Lease lease;

    /** Begins the operation, or throws {@link IllegalArgumentException} if the backend cannot grant the lease. */
    public AcquireOperation(Context context, Caller caller, RetryPolicy retries) {
        this.context = context;
        this.time = context.config().time();
        this.table = context.client().table();
        this.caller = caller;
        this.retries = retries;
        this.deadline = retries.waitDeadline();
        this.attempt =
                new LockAttempt(context.ids(), caller, context.effectiveLease(caller.request()), retries.mayWait());
    }

    @Override
    public @Nullable Step next() {
        return switch (state) {
            case ENTER, AWAIT_TURN -> Step.LOCAL;
            case DONE -> null;
            default -> place == null ? Step.REQUEST : Step.SERVER_QUEUE;
        };
    }

    /** A step includes the handling of its response, so the operation never ends between a grant and its lease. */
    @Override
    public @Nullable Pause step() throws InterruptedException {
        pause = null;
        do {
            state = run(state);
        } while (state == State.ACCEPT_GRANT || state == State.EVALUATE || state == State.PAUSE);
        return pause;
    }

    @Override
    public @Nullable Lease lease() {
        return lease;
    }

    @Override
    public boolean wasBusy() {
        return waiter != null || retries.hasRecentResponse();
    }

    @Override
    public boolean leaveLocally() {
        if (waiter != null && table.cancelWait(waiter)) {
            waiter = null;
        }
        return waiter == null && place == null;
    }

    @Override
    public void end() {
        try {
            leaveLocalQueue();
            giveUpTurn();
        } catch (Throwable e) {
            context.client().loop().repair(this);
        }
    }

    /** Takes the operation out of the local queue after an exception. A turn that has just arrived is given back next. */
    private void leaveLocalQueue() {
        Waiter queued = waiter;
        if (queued != null && !table.cancelWait(queued)) {
            receiveTurn(queued);
        }
        waiter = null;
    }

    @Override
    protected void repair() {
        Waiter queued = waiter;
        if (queued != null && !queued.signal().isDone()) {
            // A handoff to this operation is in flight.
            var unused = queued.signal().thenRun(() -> context.client().loop().repair(this));
            return;
        }
        leaveLocalQueue();
        if (turn != null && !attempt.wasGranted()) {
            context.cleanup().abandon(attempt, place);
            table.leave(turn, attempt);
        }
    }

    private State run(State current) throws InterruptedException {
        return switch (current) {
            case ENTER -> enter();
            case AWAIT_TURN -> awaitTurn(Objects.requireNonNull(waiter));
            case REQUEST -> request();
            case ACCEPT_GRANT -> acceptGrant((AcquireResult.Granted) Objects.requireNonNull(result));
            case EVALUATE -> evaluate();
            case PAUSE -> pause();
            case DONE -> State.DONE;
        };
    }

    private State enter() {
        Admission admission = table.enter(attempt, deadline);
        if (admission instanceof Admission.Turn granted) {
            turn = granted.entry();
            return State.REQUEST;
        }
        if (admission instanceof Waiter queued) {
            waiter = queued;
            caller.events().contended();
            return pauseUntil(queued.signal(), deadline, State.AWAIT_TURN);
        }
        if (admission instanceof Admission.Reentered reentered) {
            lease = context.grants().acceptReentry(reentered.handle());
        } else if (admission == Admission.Rejected.CLOSED) {
            throw EngineErrors.clientClosed(context.config());
        }
        return State.DONE;
    }

    private State pauseUntil(CompletableFuture<?> signal, long until, State next) {
        pause = new Pause(signal, until);
        return next;
    }

    private State awaitTurn(Waiter queued) {
        if (!queued.signal().isDone()) {
            if (!table.status(queued.entry()).known() && !Deadlines.hasPassed(time, retries.firstResponseDeadline())) {
                // The first request for this lock is still in flight. Its outcome decides between busy and unavailable.
                inGracePeriod = true;
                long until = Deadlines.earlier(time.nanoTime() + RetryPolicy.GRACE, retries.firstResponseDeadline());
                return pauseUntil(queued.signal(), until, State.AWAIT_TURN);
            }
            boolean onlyReadersAhead = table.waitsOnlyForReaders(queued);
            if (!table.cancelWait(queued)) {
                // A handoff to this operation is in flight.
                return pauseUntil(queued.signal(), context.config().operationDeadline(), State.AWAIT_TURN);
            }
            waiter = null;
            if (onlyReadersAhead) {
                // The lock is not busy for this reader, so it makes one attempt that needs no turn among the waiters.
                attempt = new LockAttempt(context.ids(), caller, attempt.lease(), false);
                return State.ENTER;
            }
            return endWithoutTurn(queued);
        }
        if (!receiveTurn(queued)) {
            throw EngineErrors.clientClosed(context.config());
        }
        waitedForTurn = true;
        if (attempt.shared()) {
            table.admitNext(entry());
            if (table.status(entry()).readerGranted()) {
                return State.REQUEST;
            }
        }
        return inGracePeriod ? endWithoutTurn(queued) : State.REQUEST;
    }

    /**
     * Takes the turn of a waiter that has been removed from the local queue. Its signal may be delayed by a handoff
     * request, which has a deadline of its own.
     *
     * @return false if the client was closed instead
     */
    private boolean receiveTurn(Waiter queued) {
        boolean interrupted = false;
        while (!queued.signal().isDone()) {
            interrupted |= Waits.awaitUninterruptibly(
                    time, queued.signal(), context.config().operationDeadline());
        }
        if (interrupted) {
            Thread.currentThread().interrupt();
        }
        waiter = null;
        if (queued.signal().join() == Waiter.Signal.CLOSED) {
            return false;
        }
        turn = queued.entry();
        QueuePosition inherited = queued.inherited();
        if (inherited != null) {
            attempt = inherited.attempt();
            attempt.transferTo(caller);
            place = inherited.place();
            tokenFloor = inherited.tokenFloor();
        }
        return true;
    }

    private State request() throws InterruptedException {
        if (table.isClosed()) {
            throw EngineErrors.clientClosed(context.config());
        }
        if (place == null && retries.isExhausted()) {
            return endWait(retries.failure());
        }
        // After an unknown outcome, the grant may stem from the earlier request, so the earlier floor stays.
        if (place == null && !attempt.hasUnknownOutcome()) {
            tokenFloor = context.tokens().highestSeen(attempt.name());
        }
        signalsSeen = entry().subscription().signalCount();
        if (place == null && pausesForPollingWaiters()) {
            return State.REQUEST;
        }
        result = null;
        long sentAt = time.nanoTime();
        try {
            result = place != null ? place.await(deadline) : sendAcquire();
            place = result instanceof AcquireResult.Queued queued ? queued.place() : null;
            retries.recordResponse();
            entry().setRespondedAt(time.nanoTime());
        } catch (BackendException e) {
            if (place != null || e.kind() == BackendException.Kind.UNCLEAR) {
                attempt.recordUnknownOutcome(time.nanoTime());
            }
            place = null;
            if (!EngineErrors.isRetryable(e)) {
                throw translate(e);
            }
            recordFailure(e, time.nanoTime() - sentAt);
            if (retries.isUnreportedOutage()) {
                context.client()
                        .log()
                        .log(System.Logger.Level.WARNING, cannotAcquire() + ": " + e.getMessage() + "; still trying");
            }
        } catch (InterruptedException e) {
            // The position stays valid, but the backend may have just requested the grant for it.
            attempt.recordUnknownOutcome(time.nanoTime());
            throw e;
        } catch (Throwable e) {
            attempt.recordUnknownOutcome(time.nanoTime());
            place = null;
            throw e;
        }
        return result instanceof AcquireResult.Granted ? State.ACCEPT_GRANT : State.EVALUATE;
    }

    /**
     * Records a failed request. If a late turn left too little time for a response, the response to the caller ahead
     * decides between busy and unavailable. Waiters with as little time are then passed over, or each caller of a steady
     * stream would get its turn too late, even for a free lock.
     */
    private void recordFailure(BackendException failure, long duration) {
        boolean tooShort = duration <= 2 * (context.limiter().latestResponseTime() + RetryPolicy.GRACE);
        if (waitedForTurn && tooShort && table.status(entry()).failure() == null) {
            entry().respondedAt().ifPresent(retries::inheritResponse);
        }
        retries.recordFailure(failure);
        if (retries.failure() == null
                && context.backend().observed().effective().fairness() != Fairness.FIFO) {
            table.deferWaiters(entry(), time.nanoTime() + 2 * duration);
        }
    }

    /** Pauses after this client's time slice, unless the call needs its time for the request. */
    private boolean pausesForPollingWaiters() {
        long now = time.nanoTime();
        long gap = context.gaps().remainingGap(attempt, now);
        if (gap == 0 || retries.isShortWait() || gap > (deadline - now) / 2) {
            return false;
        }
        // A caller whose wait ends behind this one must report a busy lock, not silent servers.
        table.recordResponse(entry(), attempt, retries.failure());
        pauseUnlessSignalled(now + gap);
        return true;
    }

    private AcquireResult sendAcquire() throws BackendException, InterruptedException {
        long calledAt = time.nanoTime();
        awaitCleanup();
        return context.limiter().sendAcquire(attempt.name(), retries.sendDeadline(), () -> {
            if (table.isClosed()) {
                throw new BackendException(BackendException.Kind.UNAVAILABLE, "the client is closed", null);
            }
            long now = time.nanoTime();
            attempt.recordRequest(now);
            // A call that does not wait has one operation timeout, including the time until its request is sent.
            long requestDeadline =
                    retries.mayWait() ? retries.requestDeadline(true, now) : retries.requestDeadline(false, calledAt);
            return context.backend().acquire(attempt, requestDeadline);
        });
    }

    /** Sends no further request that may need a cleanup while the earlier ones are piling up (rule X7). */
    private void awaitCleanup() throws BackendException, InterruptedException {
        while (context.cleanup().isBehind() && !table.isClosed()) {
            if (Deadlines.hasPassed(time, retries.sendDeadline())) {
                throw new BackendException(
                        BackendException.Kind.UNAVAILABLE,
                        "the request could not be sent in time, because the client is still undoing many calls that"
                                + " timed out; use longer waits or fewer calls",
                        null);
            }
            long next = Deadlines.earlier(time.nanoTime() + RetryPolicy.GRACE, retries.sendDeadline());
            time.await(new CompletableFuture<>(), next);
        }
    }

    private ReleaseSignals limited(ReleaseSignals signals) {
        return (name, mayBeFree, until) -> context.limiter()
                .send(until, () -> signals.subscribe(name, mayBeFree, retries.subscribeDeadline(time.nanoTime())));
    }

    private State acceptGrant(AcquireResult.Granted grant) {
        try {
            return acceptOrReplace(grant);
        } catch (Error e) {
            // The grant may not have reached the component that would release it.
            attempt.recordUnknownOutcome(time.nanoTime());
            throw e;
        }
    }

    private State acceptOrReplace(AcquireResult.Granted grant) {
        attempt.recordRequest(grant.confirmedAt());
        if (context.backend() instanceof PollingBackend) {
            context.client().quickPolls().recordGrant(attempt.name(), time.nanoTime());
        }
        long now = time.nanoTime();
        LeaseValidity validity =
                new LeaseValidity(context.backend(), caller.request(), attempt.lease(), grant.confirmedAt(), now);
        if (validity.isValidAt(now)) {
            lease = context.grants().accept(entry(), attempt, grant, validity, tokenFloor);
            return State.DONE;
        }
        // The retry needs a new owner ID, or the background release could free its lock.
        context.cleanup().release(attempt, grant.hold());
        LockAttempt replacement = new LockAttempt(context.ids(), caller, attempt.lease(), attempt.mayQueue());
        table.replace(entry(), attempt, replacement);
        attempt = replacement;
        retries.recordExpiredGrant(attempt.lease());
        return State.EVALUATE;
    }

    private State evaluate() {
        table.recordResponse(entry(), attempt, retries.failure());
        // Without a wait, only a failed request is repeated. After an expired grant, the call's own lock would seem
        // busy.
        boolean mayRepeat = attempt.mayQueue() || result == null;
        if (!table.isClosed() && (!mayRepeat || Deadlines.hasPassed(time, deadline))) {
            return endWait(retries.failure());
        }
        if (result instanceof AcquireResult.Busy || result instanceof AcquireResult.Queued) {
            caller.events().contended();
        }
        return place == null ? State.PAUSE : State.REQUEST;
    }

    private State pause() throws InterruptedException {
        ReleaseSubscription subscription = entry().subscription();
        long now = time.nanoTime();
        long delay;
        if (result instanceof AcquireResult.Busy busy) {
            delay = Math.min(Durations.nanos(busy.retryAfter()), RetryPolicy.MAX_SIGNAL_WAIT);
            context.gaps().recordRetryDelay(delay);
            if (context.backend() instanceof PollingBackend polling) {
                delay = context.client().quickPolls().pause(attempt.name(), delay, polling.pollInterval(), now);
            }
            if (context.backend() instanceof ReleaseSignals signals
                    && !table.isClosed()
                    && subscription.beginSubscribing()) {
                if (subscription.subscribe(limited(signals), attempt.name(), deadline)) {
                    // The lock may have been released between the response and the subscription.
                    return State.REQUEST;
                }
                delay = Math.min(delay, RetryPolicy.POLL_INTERVAL);
                // The failed subscription signalled all contenders, which is no reason for this one to retry at once.
                signalsSeen = subscription.signalCount();
            }
        } else {
            delay = retries.backoff();
        }
        pauseUnlessSignalled(retries.pauseDeadline(delay, now));
        return State.REQUEST;
    }

    private void pauseUnlessSignalled(long until) {
        CompletableFuture<Void> signal = entry().subscription().nextSignal(signalsSeen);
        // Closing signals each entry once, possibly before signalsSeen was read.
        if (signal != null && !table.isClosed()) {
            pause = new Pause(signal, until);
        }
    }

    private State endWithoutTurn(Waiter queued) {
        WaitQueue.Status status = table.status(queued.entry());
        if (!status.known()) {
            throw new LockUnavailableException(
                    cannotAcquire() + ": no response from " + context.config().options() + " within the wait limit",
                    null,
                    Map.of());
        }
        return endWait(status.failure());
    }

    /** Ends the wait as busy, or as unavailable if there is a failure. The two are never confused (rule X1). */
    private State endWait(@Nullable BackendException failure) {
        if (failure != null) {
            throw translate(failure);
        }
        return State.DONE;
    }

    private LockException translate(BackendException failure) {
        return EngineErrors.translate(
                failure.isOutage()
                        ? cannotAcquire()
                        : "The request for lock " + Names.quoted(attempt.name()) + " was refused",
                failure,
                context.config().password());
    }

    private String cannotAcquire() {
        return "Cannot acquire lock " + Names.quoted(attempt.name());
    }

    /** Gives the turn back, unless there is none or it now belongs to a held lock. */
    private void giveUpTurn() {
        if (turn != null && !attempt.wasGranted()) {
            context.canceller().cancel(turn, attempt, place, tokenFloor, deadline);
        }
        turn = null;
    }

    private LockEntry entry() {
        return Objects.requireNonNull(turn);
    }
}
