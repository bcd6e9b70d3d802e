package dev.holdfast.lock.mysql.internal.named;

import dev.holdfast.lock.mysql.internal.server.MySqlErrors;
import dev.holdfast.lock.spi.AcquireAttempt;
import dev.holdfast.lock.spi.AcquireResult;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.TimeSource;
import dev.holdfast.lock.spi.support.Deadlines;
import java.sql.SQLException;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicReference;
import org.jspecify.annotations.Nullable;

/**
 * Waits at the server for one lock, in a dedicated session. If the waiting thread gives up, the next thread of the same
 * client continues in that session. After a grant, the session belongs to the hold.
 *
 * <p>{@code GET_LOCK} runs on the waiting thread, which saves four thread switches per handoff. A thread that is blocked in
 * JDBC does not notice interrupts, so {@link InterruptPoller} watches for them.
 */
final class MySqlQueueEntry implements AcquireResult.Place {
    private static final String OPERATION = "a wait";
    /** Each statement waits for one lease, but at least this long. */
    private static final long MIN_STATEMENT_WAIT = Duration.ofSeconds(1).toNanos();
    /** Neither side notices a dropped connection during a statement, and the server may grant it the lock. */
    private static final long MAX_STATEMENT_WAIT = Duration.ofSeconds(5).toNanos();
    /** If {@code KILL QUERY} takes longer than this, the session is closed instead. */
    private static final long CANCEL_TIMEOUT = Duration.ofMillis(150).toNanos();
    /** If the wait outlasts a successful {@code KILL QUERY} by this much, the session is closed as well. */
    private static final long KILL_GRACE = Duration.ofMillis(100).toNanos();

    private final MySqlContext context;
    private final TimeSource time;
    private final long operationTimeout;
    private final UnresolvedRequests unresolved;
    private final MySqlGranter granter;
    private final InterruptPoller interrupts;
    private final MySqlGranter.Claim claim;
    private final AcquireAttempt attempt;
    private final MySqlSession session;
    private final AtomicReference<@Nullable CompletableFuture<Void>> pendingKill = new AtomicReference<>();

    private volatile @Nullable Thread waitingThread;
    private volatile boolean cancelled;
    private volatile long lastResponseAt;

    MySqlQueueEntry(
            MySqlContext context,
            UnresolvedRequests unresolved,
            MySqlGranter granter,
            InterruptPoller interrupts,
            MySqlGranter.Claim claim,
            MySqlSession session) {
        this.context = context;
        this.time = context.time();
        this.operationTimeout = context.settings().operationTimeout();
        this.unresolved = unresolved;
        this.interrupts = interrupts;
        this.granter = granter;
        this.claim = claim;
        this.attempt = claim.attempt();
        this.session = session;
        this.lastResponseAt = time.nanoTime();
        attempt.onCancel(this::cancel);
    }

    @Override
    public AcquireResult await(long deadline) throws BackendException, InterruptedException {
        if (cancelled || Deadlines.hasPassed(time, deadline)) {
            return new AcquireResult.Queued(this);
        }
        Optional<MySqlHold> hold;
        try {
            hold = waitOnce(deadline);
        } catch (BackendException e) {
            if (session.hasFailed()) {
                unresolved.addFailed(attempt, session);
            }
            if (Thread.interrupted()) {
                throw new InterruptedException();
            }
            if (Deadlines.waitEndsAsBusy(time, e, deadline, lastResponseAt, operationTimeout)) {
                return new AcquireResult.Queued(this);
            }
            if (!session.hasFailed()) {
                context.pool().checkIn(session);
            }
            throw e;
        }
        lastResponseAt = time.nanoTime();
        if (Thread.interrupted()) {
            granter.undo(session, List.of(hold));
            throw new InterruptedException();
        }
        if (hold.isEmpty()) {
            // Returning before the deadline tells the engine that the server is responding.
            return new AcquireResult.Queued(this);
        }
        context.pool().checkIn(session);
        return hold.get().deliver();
    }

    /** Runs one {@code GET_LOCK}. An interrupt cancels the statement and leaves the thread's flag set. */
    private Optional<MySqlHold> waitOnce(long deadline) throws BackendException {
        waitingThread = Thread.currentThread();
        TimeSource.Timer overdue = null;
        Optional<MySqlHold> hold = Optional.empty();
        try {
            interrupts.add(this);
            if (cancelled) {
                killStatement();
            }
            long now = time.nanoTime();
            long wait = statementWait(deadline - now);
            long responseBy = Deadlines.forQueueRequest(time, deadline, wait + operationTimeout);
            // The driver's timeout applies to each read, so it starts again between the results of two statements.
            overdue = time.schedule(this::closeSession, responseBy);
            hold = context.runner().run(session, OPERATION, responseBy - now, same -> lock(now + wait));
            return hold;
        } catch (RuntimeException | Error e) {
            // The outcome is unknown, and the session must not stay checked out.
            context.pool().failAfterError(session);
            throw e;
        } finally {
            if (overdue != null) {
                overdue.cancel();
            }
            interrupts.remove(this);
            waitingThread = null;
            awaitPendingKill(hold.isPresent(), deadline);
        }
    }

    /** Waits for a running {@code KILL QUERY}, which could otherwise hit the session's next statement. */
    private void awaitPendingKill(boolean granted, long deadline) {
        CompletableFuture<Void> kill = pendingKill.get();
        if (kill == null) {
            return;
        }
        boolean interrupted = Thread.interrupted();
        long limit = 2 * CANCEL_TIMEOUT;
        long until = granted ? time.nanoTime() + limit : Deadlines.forQueueRequest(time, deadline, limit);
        while (pendingKill.get() == kill) {
            try {
                if (!time.await(kill, until) && !granted) {
                    context.pool().fail(session, MySqlErrors.noResponse(context.server(), "cancelling a wait"));
                }
                pendingKill.compareAndSet(kill, null);
            } catch (InterruptedException e) {
                // A second interrupt must not drop a grant that has already arrived.
                interrupted = true;
            }
        }
        if (interrupted) {
            Thread.currentThread().interrupt();
        }
    }

    /** Returns how long the next statement waits at the server, in nanoseconds. */
    private long statementWait(long left) {
        long lease = attempt.lease().toNanos();
        long wait = Math.min(Math.min(left, MAX_STATEMENT_WAIT), Math.max(MIN_STATEMENT_WAIT, lease));
        // On a slow network the last response may be too late. An earlier one shows that the server is reachable.
        return left >= operationTimeout && context.runner().roundTripNanos() > Deadlines.QUEUE_GRACE_NANOS / 2
                ? Math.min(wait, left - operationTimeout / 2)
                : wait;
    }

    private Optional<MySqlHold> lock(long waitUntil) throws SQLException {
        try {
            return granter.await(session, claim, waitUntil);
        } catch (SQLException e) {
            if (e.getErrorCode() == MySqlErrors.EXECUTION_TIME_EXCEEDED
                    || (e.getErrorCode() == MySqlErrors.QUERY_KILLED && pendingKill.get() != null)) {
                return Optional.empty();
            }
            // An administrator's KILL QUERY is intended, so it is reported as a refusal.
            throw e;
        }
    }

    private void cancel() {
        cancelled = true;
        killStatement();
    }

    /** Ends the wait if the waiting thread has been interrupted, or if an earlier cancellation found no thread. */
    void cancelIfInterrupted() {
        Thread thread = waitingThread;
        if (thread != null && (cancelled || thread.isInterrupted())) {
            killStatement();
        }
    }

    /** Sends {@code KILL QUERY} from another session or, if that fails, closes this session. */
    private void killStatement() {
        CompletableFuture<Void> done = new CompletableFuture<>();
        if (!pendingKill.compareAndSet(null, done)) {
            return;
        }
        boolean started = false;
        try {
            // The waiting thread clears this field before it looks for a kill. So either it waits for this kill, or no
            // kill starts, and the session's next user is never hit.
            if (waitingThread != null) {
                time.execute(() -> kill(done));
                started = true;
            }
        } catch (RuntimeException | Error noThread) {
            // The interrupt poller tries again.
        }
        if (!started) {
            pendingKill.compareAndSet(done, null);
            done.complete(null);
        }
    }

    private void kill(CompletableFuture<Void> done) {
        try {
            context.terminator().cancelStatement(session, time.nanoTime() + CANCEL_TIMEOUT);
            time.schedule(() -> closeIfStillWaiting(done), time.nanoTime() + KILL_GRACE);
        } catch (BackendException e) {
            context.pool().fail(session, e);
        } catch (InterruptedException | RuntimeException | Error e) {
            context.pool().failAfterError(session);
        } finally {
            done.complete(null);
        }
    }

    /** The server ignores a {@code KILL QUERY} that arrives before the statement or between two statements. */
    private void closeIfStillWaiting(CompletableFuture<Void> kill) {
        if (pendingKill.get() == kill && waitingThread != null) {
            closeSession();
        }
    }

    private void closeSession() {
        context.pool().fail(session, MySqlErrors.noResponse(context.server(), OPERATION));
    }

    @Override
    public void leave(long deadline) throws BackendException {
        if (session.hasFailed()) {
            // The server may still run the wait. Throwing makes the engine abandon the attempt, which kills the
            // session.
            unresolved.addFailed(attempt, session);
            throw MySqlErrors.noResponse(context.server(), OPERATION);
        }
        context.pool().checkIn(session);
    }

    @Override
    public String toString() {
        return "MySqlQueueEntry[" + attempt.name() + "]";
    }
}
