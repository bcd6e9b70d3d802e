package dev.holdfast.lock.postgresql;

import dev.holdfast.lock.spi.TimeSource;
import java.sql.Connection;
import java.sql.PreparedStatement;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.sql.Statement;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.locks.ReentrantLock;
import org.jspecify.annotations.Nullable;
import org.postgresql.core.BaseConnection;
import org.postgresql.core.QueryExecutor;

/** One use of a borrowed connection. Another thread may abort it; all other methods are for the borrower. */
final class PostgresSession implements AutoCloseable {
    /**
     * Starts a transaction with settings that end with it, so they work behind a pooler and never leak into a pool.
     * The keepalive settings free the server's locks if the client vanishes in the middle of a request.
     * Overriding {@code synchronous_commit=off} keeps locks across a crash for every role and pool.
     */
    private static final String BEGIN = """
            BEGIN ISOLATION LEVEL READ COMMITTED;
            SELECT concat(
                set_config('search_path', coalesce(quote_ident(nullif(?, '')), current_setting('search_path')), true),
                set_config('synchronous_commit', replace(current_setting('synchronous_commit'), 'off', 'local'), true),
                set_config('lock_timeout', '250ms', true),
                set_config('tcp_keepalives_idle', '5', true),
                set_config('tcp_keepalives_interval', '1', true)) IS NULL;
            """;

    /** How long after its deadline a connection is aborted if the timer has failed to do so. */
    private static final long TIMER_GRACE = Duration.ofMillis(500).toNanos();

    /** Converts the current row of a result. */
    interface RowReader<T> {
        T read(ResultSet row) throws SQLException;
    }

    private final ConnectionSource source;
    private final TimeSource time;
    private final Connection connection;
    private final QueryExecutor executor;
    /** Keeps a late abort away from a connection that the next borrower is using. */
    private final ReentrantLock lock = new ReentrantLock();

    private volatile TimeSource.@Nullable Timer timer;
    private volatile long deadline;
    private boolean closed;
    private volatile boolean aborted;

    private PostgresSession(ConnectionSource source, Connection connection, TimeSource time) throws SQLException {
        this.source = source;
        this.time = time;
        this.connection = connection;
        this.executor = connection.unwrap(BaseConnection.class).getQueryExecutor();
    }

    /** Takes over a connection that was borrowed from the source, and gives it back if that fails. */
    static PostgresSession of(ConnectionSource source, Connection connection, TimeSource time) throws SQLException {
        try {
            return new PostgresSession(source, connection, time);
        } catch (SQLException | RuntimeException | Error e) {
            source.giveBack(connection, false);
            throw e;
        }
    }

    Connection connection() {
        return connection;
    }

    /**
     * Runs statements as one transaction in one round trip, and returns the rows of the last statement.
     *
     * @param schema the search path, or empty for that of the connection
     */
    <T> List<T> query(String schema, String sql, RowReader<T> reader, Object... parameters) throws SQLException {
        try (PreparedStatement statement = connection.prepareStatement(BEGIN + sql + ";\nCOMMIT")) {
            statement.setString(1, schema);
            for (int i = 0; i < parameters.length; i++) {
                statement.setObject(i + 2, parameters[i]);
            }
            // The driver has read all results, including that of the commit, when execute returns.
            statement.execute();
            statement.getMoreResults();
            List<T> rows = new ArrayList<>();
            for (boolean hasRows; (hasRows = statement.getMoreResults()) || statement.getUpdateCount() >= 0; ) {
                if (hasRows) {
                    rows.clear();
                    try (ResultSet result = statement.getResultSet()) {
                        while (result.next()) {
                            rows.add(reader.read(result));
                        }
                    }
                }
            }
            return rows;
        } catch (SQLException e) {
            recover(e);
            throw e;
        }
    }

    /** Runs statements as {@link #query} does, and ignores their results. */
    void update(String schema, String sql, Object... parameters) throws SQLException {
        query(schema, sql, row -> true, parameters);
    }

    /** Runs one statement outside a transaction block. */
    void execute(String sql) throws SQLException {
        try (Statement statement = connection.createStatement()) {
            statement.execute(sql);
        }
    }

    private void recover(SQLException failure) {
        if (PostgresErrors.needsNewConnection(failure)) {
            abort();
            return;
        }
        try {
            execute("ROLLBACK");
        } catch (SQLException e) {
            failure.addSuppressed(e);
            abort();
        }
    }

    /** Aborts the connection at the deadline unless the session is closed by then. Replaces an earlier deadline. */
    void abortAt(long deadline) {
        cancelTimer();
        this.deadline = deadline;
        timer = time.schedule(() -> time.execute(this::timeOut), deadline);
    }

    /** Stands in for a timer task that has failed, because a silent server would otherwise block the borrower forever. */
    void abortIfOverdue() {
        if (timer != null && time.nanoTime() - deadline > TIMER_GRACE) {
            time.execute(this::timeOut);
        }
    }

    /**
     * Aborts the connection and cancels its statement. A server process that waits for a synchronous standby does not
     * notice a closed socket, so without the cancellation such processes would use up all connection slots.
     */
    private void timeOut() {
        abort();
        try {
            if (aborted) {
                executor.sendQueryCancel();
            }
        } catch (SQLException e) {
            PostgresErrors.LOG.log(System.Logger.Level.DEBUG, "Cancelling a statement failed", e);
        }
    }

    /** Closes the socket, which ends a blocked call. */
    void abort() {
        lock.lock();
        try {
            if (!closed) {
                aborted = true;
                ConnectionSource.abort(connection);
            }
        } finally {
            lock.unlock();
        }
    }

    private void cancelTimer() {
        TimeSource.Timer pending = timer;
        if (pending != null) {
            pending.cancel();
        }
    }

    @Override
    public void close() {
        lock.lock();
        try {
            closed = true;
        } finally {
            lock.unlock();
        }
        try {
            cancelTimer();
        } finally {
            source.giveBack(connection, aborted);
        }
    }
}
