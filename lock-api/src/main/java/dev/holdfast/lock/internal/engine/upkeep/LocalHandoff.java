package dev.holdfast.lock.internal.engine.upkeep;

import dev.holdfast.lock.Fairness;
import dev.holdfast.lock.ReleaseOutcome;
import dev.holdfast.lock.internal.engine.state.HeldLock;
import dev.holdfast.lock.internal.engine.state.LockTable;
import dev.holdfast.lock.internal.engine.state.QueuePosition;
import dev.holdfast.lock.internal.engine.state.Waiter;
import dev.holdfast.lock.spi.AcquireAttempt;
import dev.holdfast.lock.spi.AcquireResult;
import dev.holdfast.lock.spi.AcquireResult.Place;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.HandOver;
import dev.holdfast.lock.spi.Hold;
import dev.holdfast.lock.spi.LockBackend;
import dev.holdfast.lock.spi.QueueNext;
import dev.holdfast.lock.spi.support.Deadlines;
import java.time.Duration;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * Releases a lock and, in the same request, grants it to the next waiter of this client ({@link HandOver}) or queues
 * that waiter on the server ({@link QueueNext}).
 *
 * <p>The waiter receives every outcome as a position in the server's queue, even a grant or an unknown outcome. Its
 * {@code AcquireOperation} therefore validates, retries or cancels a handoff exactly like a request of its own.
 */
public final class LocalHandoff {
    /** The time that a waiter must have left, because its deadline also limits the holder's release request. */
    private static final long MIN_TIME_LEFT = Duration.ofMillis(250).toNanos();

    /** The backend's atomic operation. An empty result means that the hold had already ended. */
    private interface Operation {
        Optional<? extends AcquireResult> send(Hold from, AcquireAttempt to, long deadline)
                throws BackendException, InterruptedException;
    }

    private final Operation operation;
    private final HeldLock holder;
    private final Waiter next;
    private final long tokenFloor;
    private @Nullable AcquireResult result;
    private boolean outcomeUnknown;

    private LocalHandoff(Operation operation, HeldLock holder, Waiter next, long tokenFloor) {
        this.operation = operation;
        this.holder = holder;
        this.next = next;
        this.tokenFloor = tokenFloor;
    }

    /**
     * Reserves the next waiter for a handoff. Returns null if the lock has to be released on its own. Otherwise the
     * caller must call {@link #wakeWaiter()}, whatever happens.
     */
    static @Nullable LocalHandoff prepare(
            HeldLock holder, LockBackend backend, LockTable table, TokenValidator tokens, long now) {
        Operation operation = operationFor(holder, backend);
        if (operation == null) {
            return null;
        }
        long tokenFloor = tokens.highestSeen(holder.attempt().name());
        Waiter next = table.takeHandoffTarget(holder, now + MIN_TIME_LEFT);
        return next == null ? null : new LocalHandoff(operation, holder, next, tokenFloor);
    }

    private static @Nullable Operation operationFor(HeldLock holder, LockBackend backend) {
        if (backend instanceof QueueNext queueing) {
            return (from, to, deadline) -> Optional.of(queueing.releaseAndQueue(from, to, deadline));
        }
        // A direct handoff would overtake the waiters of other clients, so it is ruled out where the server is fair.
        if (backend instanceof HandOver handing
                && backend.observed().effective().fairness() == Fairness.NONE
                && holder.attempt().handoffBudget().allowsHandoff()) {
            return handing::handOver;
        }
        return null;
    }

    /** Sends the request, or a plain release if the backend rejects it. May be repeated after an interrupt. */
    ReleaseOutcome release(long releaseDeadline, long now) throws BackendException, InterruptedException {
        // The waiter is woken only afterwards, so no request may outlast its wait.
        long deadline = Deadlines.earlier(next.deadline(), releaseDeadline);
        next.attempt().recordRequest(now);
        boolean outcomeKnown = false;
        try {
            result = operation.send(holder.hold(), next.attempt(), deadline).orElse(null);
            outcomeKnown = true;
        } catch (BackendException e) {
            if (e.kind() == BackendException.Kind.UNCLEAR) {
                throw e;
            }
            outcomeKnown = true;
            return holder.hold().release(deadline);
        } finally {
            outcomeUnknown |= !outcomeKnown;
        }
        if (result == null) {
            return ReleaseOutcome.NOT_HELD;
        }
        next.attempt().recordHandoffFrom(holder.attempt());
        return ReleaseOutcome.RELEASED;
    }

    /** Gives the waiter its turn, together with the outcome. An earlier wake-up would take CPU time from the handoff. */
    void wakeWaiter() {
        Place place = waiterPlace();
        next.giveTurn(place == null ? null : new QueuePosition(next.attempt(), place, tokenFloor));
    }

    /** Returns where the waiter continues, or null if nothing of its attempt is on the server. */
    private @Nullable Place waiterPlace() {
        if (result instanceof AcquireResult.Queued queued) {
            return queued.place();
        }
        if (result instanceof AcquireResult.Granted granted) {
            return new GrantedPlace(granted);
        }
        return result == null && outcomeUnknown ? new UnknownPlace() : null;
    }

    /** A position whose grant has already arrived. Leaving it releases the lock. */
    public record GrantedPlace(AcquireResult.Granted grant) implements Place {
        @Override
        public AcquireResult await(long deadline) {
            return grant;
        }

        @Override
        public void leave(long deadline) throws BackendException, InterruptedException {
            if (grant.hold().release(deadline) == ReleaseOutcome.UNKNOWN) {
                throw new BackendException(BackendException.Kind.UNCLEAR, "the release was not confirmed", null);
            }
        }
    }

    /** Reports an unknown outcome to the waiter, which then retries or abandons its attempt. */
    private static final class UnknownPlace implements Place {
        @Override
        public AcquireResult await(long deadline) throws BackendException {
            throw unknownOutcome();
        }

        @Override
        public void leave(long deadline) throws BackendException {
            throw unknownOutcome();
        }

        private static BackendException unknownOutcome() {
            return new BackendException(
                    BackendException.Kind.UNCLEAR, "the handoff from the previous holder was not confirmed", null);
        }
    }
}
