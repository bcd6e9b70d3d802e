package dev.holdfast.lock.internal.engine.acquire;

import dev.holdfast.lock.internal.Log;
import dev.holdfast.lock.internal.engine.request.EngineConfig;
import dev.holdfast.lock.internal.engine.request.RetryPolicy;
import dev.holdfast.lock.internal.engine.state.LockAttempt;
import dev.holdfast.lock.internal.engine.state.LockEntry;
import dev.holdfast.lock.internal.engine.state.LockTable;
import dev.holdfast.lock.internal.engine.state.QueuePosition;
import dev.holdfast.lock.internal.engine.upkeep.CleanupRetrier;
import dev.holdfast.lock.internal.engine.upkeep.LocalHandoff;
import dev.holdfast.lock.spi.AcquireResult.Place;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.TimeSource;
import org.jspecify.annotations.Nullable;

/** Withdraws an attempt whose caller has stopped waiting, so that nothing of it stays on the server. */
public final class AttemptCanceller {
    private final TimeSource time;
    private final long operationTimeout;
    private final LockTable table;
    private final CleanupRetrier cleanup;

    public AttemptCanceller(EngineConfig config, LockTable table, CleanupRetrier cleanup) {
        this.time = config.time();
        this.operationTimeout = config.operationTimeout();
        this.table = table;
        this.cleanup = cleanup;
    }

    /**
     * Passes the attempt's queue position to the next local waiter if possible. Otherwise leaves the server's queue and
     * gives the turn back. Work that does not fit into the caller's grace period continues in the background.
     */
    void cancel(LockEntry entry, LockAttempt attempt, @Nullable Place place, long tokenFloor, long waitDeadline) {
        if (place != null && table.passPosition(entry, new QueuePosition(attempt, place, tokenFloor))) {
            return;
        }
        if (place != null) {
            leaveQueue(attempt, place, waitDeadline);
        } else if (attempt.hasUnknownOutcome()) {
            cleanup.abandon(attempt, null);
        }
        table.leave(entry, attempt);
    }

    private void leaveQueue(LockAttempt attempt, Place place, long waitDeadline) {
        long now = time.nanoTime();
        long budget = Math.min(operationTimeout, Math.min(RetryPolicy.GRACE, waitDeadline - now + RetryPolicy.GRACE));
        if (budget > 0 && tryLeave(attempt, place, now + budget)) {
            if (attempt.hasUnknownOutcome()) {
                cleanup.abandon(attempt, null);
            }
        } else if (place instanceof LocalHandoff.GrantedPlace granted) {
            cleanup.release(attempt, granted.grant().hold());
        } else {
            // The backend may have renewed the position until just now, so its lease is counted from here.
            attempt.recordUnknownOutcome(time.nanoTime());
            cleanup.abandon(attempt, budget > 0 ? null : place);
        }
    }

    private static boolean tryLeave(LockAttempt attempt, Place place, long deadline) {
        boolean interrupted = Thread.interrupted();
        try {
            place.leave(deadline);
            return true;
        } catch (BackendException | RuntimeException | Error e) {
            Log.LOGGER.log(
                    System.Logger.Level.DEBUG,
                    () -> "Leaving the queue of lock " + attempt + " failed; retrying in the background",
                    e);
            return false;
        } catch (InterruptedException e) {
            interrupted = true;
            return false;
        } finally {
            if (interrupted) {
                Thread.currentThread().interrupt();
            }
        }
    }
}
