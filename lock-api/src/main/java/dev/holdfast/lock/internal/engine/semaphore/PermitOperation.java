package dev.holdfast.lock.internal.engine.semaphore;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockException;
import dev.holdfast.lock.internal.engine.acquire.AcquireOperation;
import dev.holdfast.lock.internal.engine.acquire.Operation;
import dev.holdfast.lock.internal.engine.request.Caller;
import dev.holdfast.lock.internal.engine.request.EngineConfig;
import dev.holdfast.lock.internal.engine.request.EngineErrors;
import dev.holdfast.lock.internal.engine.request.RetryPolicy;
import dev.holdfast.lock.internal.engine.semaphore.PermitHints.Slice;
import dev.holdfast.lock.spi.TimeSource;
import dev.holdfast.lock.spi.support.Deadlines;
import java.time.Duration;
import java.util.Objects;
import java.util.OptionalInt;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/** Acquires one of several permits, as a state machine. The package's description has the algorithm. */
public final class PermitOperation implements Operation {
    private static final long MIN_PAUSE = Duration.ofMillis(5).toNanos();
    private static final long MAX_PAUSE = Duration.ofMillis(100).toNanos();

    private enum State {
        /** Looks for a free permit before the call queues. */
        FIRST_SCAN,
        /** Chooses a waiting call's next request, or pauses. */
        WAIT,
        /** Requests a permit that the client has released within its time slice. */
        REUSE,
        /** Requests the next permit, because the client has its turn or the queue has stalled. */
        POLL,
        /** Checks whether the queue has stalled. */
        WATCH,
        /** Tries the permits once more when the wait is over, so that a wait is not worse than none. */
        LAST_SCAN,
        DONE
    }

    private final EngineConfig config;
    private final TimeSource time;
    private final Semaphores semaphores;
    private final Semaphores.Shared shared;
    private final PermitHints hints;
    private final PermitWaiters waiters;
    private final PermitWaiters.Member member = new PermitWaiters.Member();
    private final Caller caller;
    private final RetryPolicy limits;
    private final PermitRequests requests;
    private final PermitScan scan;

    private State state = State.FIRST_SCAN;
    private @Nullable Slice reusable;
    private boolean hasTurn;
    private boolean polling;
    private long firstPollAt;
    private long nextPollAt;
    private @Nullable Lease lease;

    /** Begins the operation, or throws {@link IllegalArgumentException} if the backend cannot grant the lease. */
    public PermitOperation(AcquireOperation.Context context, Semaphores semaphores, Caller caller, RetryPolicy limits) {
        var unused = context.effectiveLease(caller.request());
        this.config = context.config();
        this.time = config.time();
        this.semaphores = semaphores;
        this.caller = caller;
        this.limits = limits;
        shared = semaphores.enter(caller.request());
        hints = shared.hints();
        waiters = shared.waiters();
        requests = new PermitRequests(context, semaphores, hints, caller);
        scan = new PermitScan(
                context, hints, requests, limits, caller.request(), () -> !limits.mayWait() || waiters.isFirst(member));
        if (limits.mayWait() && !waiters.add(member)) {
            scan.recordWaitersAhead();
            state = State.WAIT;
        }
    }

    @Override
    public @Nullable Step next() {
        return switch (state) {
            case WAIT -> Step.LOCAL;
            case DONE -> null;
            default -> Step.REQUEST;
        };
    }

    @Override
    public @Nullable Pause step() throws InterruptedException {
        if (state == State.WAIT) {
            return chooseOrPause();
        }
        state = switch (state) {
            case FIRST_SCAN -> firstScan();
            case REUSE -> reuse(Objects.requireNonNull(reusable));
            case POLL -> poll();
            case WATCH -> watch();
            default -> endWith(scan.continuePass(null));
        };
        return null;
    }

    private State firstScan() throws InterruptedException {
        Slice slice = hints.pickReusable(permit -> true);
        if (slice != null) {
            lease = scan.tryPermit(slice.permit(), slice);
        } else if (limits.mayWait()
                && hints.hasJustReleased()
                && shared.watch().someoneWaits(requests, limits.waitDeadline() + RetryPolicy.GRACE)) {
            scan.recordWaitersAhead();
            return State.WAIT;
        }
        if (lease == null) {
            lease = scan.continuePass(slice);
        }
        return lease != null || Deadlines.hasPassed(time, limits.waitDeadline()) ? endWith(lease) : State.WAIT;
    }

    private @Nullable Pause chooseOrPause() {
        CompletableFuture<Void> signal = waiters.beginWait(member);
        if (semaphores.engine().isClosed()) {
            throw EngineErrors.clientClosed(config);
        }
        if (scan.failure() == null) {
            caller.events().contended();
        }
        if (Deadlines.hasPassed(time, limits.waitDeadline())) {
            // Earlier responses show neither a recent release nor an outage (rule X1).
            scan.beginPass(hints.tick());
            state = State.LAST_SCAN;
            return null;
        }
        long until = waiters.isFirst(member) ? chooseAsFirst() : limits.waitDeadline();
        return state == State.WAIT ? new Pause(signal, Deadlines.earlier(until, limits.waitDeadline())) : null;
    }

    /** Moves to the state of the next request, or else returns when one is due. */
    private long chooseAsFirst() {
        long now = time.nanoTime();
        hasTurn = waiters.requestTurn(requests.queueLock());
        reusable = hints.pickReusable(this::mayRequest);
        if (reusable != null) {
            waiters.beginReuse(member, reusable.permit());
            state = State.REUSE;
        } else if (!hasTurn && Deadlines.hasPassed(time, shared.watch().dueAt())) {
            state = State.WATCH;
        } else if (!hasTurn && !shared.watch().hasStalled()) {
            return shared.watch().dueAt();
        } else if (!polling) {
            polling = true;
            firstPollAt = now;
            nextPollAt = now;
            scan.beginPass(PermitScan.ALL);
            state = State.POLL;
        } else if (Deadlines.hasPassed(time, nextPollAt) || hints.hasFree()) {
            state = State.POLL;
        }
        return nextPollAt;
    }

    private boolean mayRequest(int permit) {
        return waiters.mayRequest(member, permit);
    }

    private State reuse(Slice slice) throws InterruptedException {
        lease = scan.tryPermit(slice.permit(), slice);
        return lease != null ? State.DONE : State.WAIT;
    }

    /** Sends only one request, so that a permit which the client releases meanwhile is not left idle. */
    private State poll() throws InterruptedException {
        OptionalInt next = scan.pickNext();
        lease = next.isPresent() ? requestOrSkip(next.getAsInt()) : null;
        if (lease != null) {
            if (hasTurn) {
                waiters.endTurn();
            }
            return State.DONE;
        }
        if (scan.tryEndPass()) {
            // A free permit idles for a small part of the wait, and a long wait sends few requests.
            long now = time.nanoTime();
            long pause = Math.max(MIN_PAUSE, (now - firstPollAt) / 8);
            nextPollAt = now + (scan.failure() == null ? Math.min(pause, MAX_PAUSE) : MAX_PAUSE);
            scan.beginPass(PermitScan.ALL);
        }
        return State.WAIT;
    }

    private @Nullable Lease requestOrSkip(int permit) throws InterruptedException {
        if (mayRequest(permit)) {
            return scan.tryPermit(permit, null);
        }
        scan.skip(permit);
        if (hasTurn) {
            // An earlier call is taking the permit. Keeping the turn too would hold up clients that have no permit.
            waiters.endTurn();
        }
        return null;
    }

    private State watch() throws InterruptedException {
        shared.watch().check(requests, limits.waitDeadline() + RetryPolicy.GRACE);
        return State.WAIT;
    }

    private State endWith(@Nullable Lease granted) {
        lease = granted;
        LockException failure = scan.failure();
        if (granted == null && failure != null) {
            throw failure;
        }
        return State.DONE;
    }

    @Override
    public @Nullable Lease lease() {
        return lease;
    }

    @Override
    public boolean wasBusy() {
        return scan.wasBusy();
    }

    @Override
    public boolean leaveLocally() {
        return true;
    }

    @Override
    public void end() {
        waiters.remove(member);
        semaphores.leave(caller.request(), shared);
    }
}
