package dev.holdfast.lock.mysql.internal.lease;

import dev.holdfast.lock.mysql.internal.server.MySqlErrors;
import dev.holdfast.lock.mysql.internal.server.SqlSession;
import dev.holdfast.lock.spi.TimeSource;
import dev.holdfast.lock.spi.support.Deadlines;
import java.sql.SQLException;
import java.time.Duration;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;

/**
 * Keeps the lease table's clients from filling a stalled server with sessions.
 *
 * <p>No lock timeout ends a commit that waits for a replica, or a statement that waits for a Galera node to catch up.
 * The server keeps such a session after the client has timed out, so every retry would leave another. The server's own
 * count tells this state from a lost connection or a failover, where a retry must not wait.
 */
final class StalledStatements {
    private static final long POLL_INTERVAL = Duration.ofMillis(250).toNanos();

    private final TimeSource time;
    private final int limit;
    private final String query;
    private volatile boolean suspected;

    StalledStatements(TimeSource time, long operationTimeout, int limit) {
        this.time = time;
        this.limit = limit;
        // A user sees its own sessions without any privilege.
        this.query = "SELECT COUNT(*) FROM information_schema.PROCESSLIST WHERE DB=DATABASE() AND ID<>CONNECTION_ID()"
                + " AND INFO LIKE '%holdfast_lease%' AND TIME>="
                + Math.max(1, TimeUnit.NANOSECONDS.toSeconds(operationTimeout));
    }

    void requestTimedOut() {
        suspected = true;
    }

    /** Waits until a new session's server has fewer stalled statements than the limit. Returns false at the deadline. */
    boolean awaitRoom(SqlSession session, long deadline) throws SQLException, InterruptedException {
        while (suspected && count(session) >= limit) {
            time.await(new CompletableFuture<>(), Deadlines.earlier(deadline, time.nanoTime() + POLL_INTERVAL));
            if (Deadlines.hasPassed(time, deadline)) {
                return false;
            }
        }
        return true;
    }

    private long count(SqlSession session) throws SQLException {
        long stalled = 0;
        try {
            stalled = Objects.requireNonNull(
                    SqlSession.firstLong(session.statement().executeQuery(query)));
        } catch (SQLException e) {
            MySqlErrors.rethrowIfTemporary(e);
        }
        suspected = stalled > 0;
        return stalled;
    }
}
