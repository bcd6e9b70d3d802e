package dev.holdfast.lock.mysql.internal.named;

import dev.holdfast.lock.mysql.internal.server.MySqlDialect;
import dev.holdfast.lock.mysql.internal.server.MySqlErrors;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.TimeSource;
import dev.holdfast.lock.spi.support.Deadlines;
import java.sql.SQLException;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.function.LongFunction;

/** Kills a session, or its running statement, from another session. The target is found by its marker lock. */
final class SessionTerminator {
    private static final long POLL_INTERVAL = Duration.ofMillis(2).toNanos();

    private final SessionPool pool;
    private final StatementRunner runner;
    private final String server;
    private final TimeSource time;

    SessionTerminator(SessionPool pool, StatementRunner runner, String server, TimeSource time) {
        this.pool = pool;
        this.runner = runner;
        this.server = server;
        this.time = time;
    }

    /** Returns once the server has confirmed that a failed session is gone, so that its locks are free. */
    void terminate(MySqlSession target, long deadline) throws BackendException, InterruptedException {
        // Another thread may still be telling the holders, and the server must not free their locks before that.
        pool.closeIfFailed(target);
        while (!target.isTerminated()) {
            if (!killSession(target, deadline)) {
                target.markTerminated();
            } else if (Deadlines.hasPassed(time, deadline)) {
                throw MySqlErrors.unavailable(server, "a killed session has not ended yet", null);
            } else {
                time.await(new CompletableFuture<>(), time.nanoTime() + POLL_INTERVAL);
            }
        }
    }

    private boolean killSession(MySqlSession target, long deadline) throws BackendException, InterruptedException {
        try {
            return killIfPresent(target, "closing a failed session", MySqlDialect::killConnection, deadline);
        } catch (BackendException e) {
            if (e.getCause() instanceof SQLException cause && cause.getErrorCode() == MySqlErrors.KILL_DENIED) {
                // The credentials have changed to another user. The server ends the session at its idle timeout.
                throw MySqlErrors.unavailable(server, "a failed session of the previous user has not ended yet", e);
            }
            throw e;
        }
    }

    /** Terminates a session after a failed request, and rethrows that failure if the termination is not confirmed. */
    void terminateOrRethrow(MySqlSession target, BackendException failure, long deadline)
            throws BackendException, InterruptedException {
        try {
            terminate(target, deadline);
        } catch (BackendException unconfirmed) {
            failure.addSuppressed(unconfirmed);
            throw failure;
        }
    }

    /** Cancels the statement that a session is running, and leaves the session open. */
    void cancelStatement(MySqlSession target, long deadline) throws BackendException, InterruptedException {
        killIfPresent(target, "cancelling a wait", MySqlDialect::killQuery, deadline);
    }

    /** Returns whether the server still had the target. */
    private boolean killIfPresent(MySqlSession target, String operation, LongFunction<String> command, long deadline)
            throws BackendException, InterruptedException {
        return runner.runInAnySession(operation, target.idleTimeout().current(), deadline, session -> {
            Long connectionId = session.queryLong(MySqlDialect.selectOwner(target.marker()));
            if (connectionId != null) {
                kill(session, command.apply(connectionId));
            }
            return connectionId != null;
        });
    }

    /** Runs a {@code KILL} statement, and returns false if its target had already ended. */
    static boolean kill(MySqlSession session, String command) throws SQLException {
        try {
            session.statement().execute(command);
            return true;
        } catch (SQLException e) {
            if (e.getErrorCode() != MySqlErrors.NO_SUCH_THREAD) {
                throw e;
            }
            return false;
        }
    }
}
