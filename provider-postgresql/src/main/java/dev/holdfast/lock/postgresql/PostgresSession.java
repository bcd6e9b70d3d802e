package dev.holdfast.lock.postgresql;

import dev.holdfast.lock.spi.TimeSource;
import java.sql.Connection;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.sql.Statement;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.locks.ReentrantLock;
import org.jspecify.annotations.Nullable;
import org.postgresql.core.BaseConnection;
import org.postgresql.core.BaseStatement;
import org.postgresql.core.CachedQuery;
import org.postgresql.core.NativeQuery;
import org.postgresql.core.Query;
import org.postgresql.core.QueryExecutor;
import org.postgresql.core.SqlCommand;
import org.postgresql.core.TransactionState;

/** One use of a borrowed connection. Another thread may abort it; all other methods are for the borrower. */
final class PostgresSession implements AutoCloseable {
    /**
     * The settings that all requests need. The parameter of the format says whether they end with the transaction.
     *
     * <ul>
     *   <li>A warning is the only sign of a cancelled commit, so warnings must be sent.
     *   <li>The lock function would cache a sequential scan while the table is small, and keep it when the table grows.
     *       Disabling such scans inflates the cost of queries that need one, which would trigger JIT compilation.
     *   <li>The server would plan a prepared statement again for each small batch.
     * </ul>
     */
    private static final String COMMON_SETTINGS = """
            set_config('client_min_messages', 'warning', %1$b),
            set_config('enable_seqscan', 'off', %1$b),
            set_config('jit', 'off', %1$b),
            set_config('plan_cache_mode', 'force_generic_plan', %1$b),
            set_config('lock_timeout', '250ms', %1$b)""";

    /** The connection's own search path, which {@link #SESSION_SETTINGS} saves for later probes. */
    private static final String ORIGINAL_PATH =
            "coalesce(nullif(current_setting('holdfast.search_path', true), ''), current_setting('search_path'))";

    /** The level at which a commit survives a crash, also for a role or pool with {@code synchronous_commit=off}. */
    static final String DURABLE_COMMIT = "replace(current_setting('synchronous_commit'), 'off', 'local')";

    /** Changes settings until the end of the transaction, so they work behind a pooler and never leak into a pool. */
    private static final String TRANSACTION_SETTINGS =
            """
            SELECT concat(
                set_config('search_path', coalesce(quote_ident(nullif(?::text, '')), %s), true),
                set_config('synchronous_commit', %s, true),
                %s) IS NULL""".formatted(ORIGINAL_PATH, DURABLE_COMMIT, COMMON_SETTINGS.formatted(true));

    /** Has a transaction of its own, because the isolation level applies only to later ones. */
    private static final String SESSION_SETTINGS = """
            BEGIN ISOLATION LEVEL READ COMMITTED;
            SELECT set_config('holdfast.search_path', %s, false);
            SELECT set_config('search_path', quote_ident(?::text), false),
                set_config('default_transaction_isolation', 'read committed', false),
                %s;
            COMMIT;
            """.formatted(ORIGINAL_PATH, COMMON_SETTINGS.formatted(false));

    /** How long a cancel request may delay the closing of the socket. */
    private static final long CANCEL_WAIT = Duration.ofMillis(500).toNanos();

    /** How long the response to a cancelled statement may take. It shows whether a commit was waiting for a standby. */
    private static final long RESPONSE_WAIT = Duration.ofMillis(50).toNanos();

    /** How long after its deadline a connection is aborted if the timer has failed to do so. */
    private static final long TIMER_GRACE = Duration.ofMillis(500).toNanos();

    /** Converts the current row of a result. */
    interface RowReader<T> {
        T read(ResultSet row) throws SQLException;
    }

    /** Writes the statements of a transaction, using the connection's prepared statements for the frequent ones. */
    interface Statements {
        String sql(PreparedStatements prepared) throws SQLException;
    }

    private final ConnectionSource source;
    private final TimeSource time;
    private final Connection connection;
    private final BaseConnection driver;
    private final PreparedStatements prepared;
    private final CompletableFuture<Boolean> closed = new CompletableFuture<>();
    /** Keeps a late abort away from a connection that the next borrower is using. */
    private final ReentrantLock lock = new ReentrantLock();

    private volatile TimeSource.@Nullable Timer timer;
    private volatile long deadline;
    private volatile boolean broken;

    private PostgresSession(ConnectionSource source, Connection connection, TimeSource time) throws SQLException {
        this.source = source;
        this.time = time;
        this.connection = connection;
        this.driver = connection.unwrap(BaseConnection.class);
        this.prepared = PreparedStatements.of(driver);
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
     * Runs statements as one transaction, and returns the rows of the last statement that has a result.
     *
     * <p>The transaction is a single message, which the server reads completely before it starts. With one message per
     * statement, a link that fell silent before the commit would leave the transaction open with its locks.
     *
     * @param schema the search path, or empty for that of the connection
     */
    <T> List<T> query(String schema, Statements statements, RowReader<T> reader) throws SQLException {
        try {
            return send(
                    "BEGIN ISOLATION LEVEL READ COMMITTED;\n" + prepared.question()
                            + prepared.bind(TRANSACTION_SETTINGS, schema) + ";\n" + statements.sql(prepared)
                            + ";\nCOMMIT",
                    reader);
        } catch (SQLException e) {
            rethrowUnlessRepeatable(e);
            return query(schema, statements, reader);
        }
    }

    /**
     * Runs one prepared statement without a transaction block, under settings that last for the session. Sends nothing
     * if the application or a pooler could pass that session on.
     *
     * @return the statement's first value, or null if the statement has not run
     */
    @Nullable
    Long queryAlone(String schema, String sql, Object... parameters) throws SQLException {
        if (!source.ownsConnections() || !prepared.hasOwnSession()) {
            return null;
        }
        try {
            String setUp = prepared.switchSchema(schema) ? SqlLiterals.bind(SESSION_SETTINGS, schema) : "";
            return send(setUp + prepared.bind(sql, parameters), row -> row.getObject(1, Long.class))
                    .get(0);
        } catch (SQLException e) {
            rethrowUnlessRepeatable(e);
            return null;
        }
    }

    private void rethrowUnlessRepeatable(SQLException failure) throws SQLException {
        boolean repeatable = prepared.failed(failure);
        recover(failure);
        if (!repeatable || broken) {
            throw failure;
        }
    }

    /** Runs statements that are not worth preparing. */
    <T> List<T> query(String schema, String sql, RowReader<T> reader, Object... parameters) throws SQLException {
        return query(schema, unused -> SqlLiterals.bind(sql, parameters), reader);
    }

    private <T> List<T> send(String text, RowReader<T> reader) throws SQLException {
        Query message = driver.getQueryExecutor().wrap(List.of(new NativeQuery(text, SqlCommand.BLANK)));
        try (Statement statement = driver.createStatement()) {
            // The driver has read all results, including that of the commit, when this call returns.
            statement
                    .unwrap(BaseStatement.class)
                    .executeWithFlags(new CachedQuery(text, message, false), QueryExecutor.QUERY_EXECUTE_AS_SIMPLE);
            PostgresErrors.requireCompleteCommit(statement.getWarnings());
            ResultSet last = statement.getResultSet();
            while (statement.getMoreResults(Statement.KEEP_CURRENT_RESULT) || statement.getUpdateCount() >= 0) {
                ResultSet result = statement.getResultSet();
                if (result != null && last == null && !prepared.question().isEmpty()) {
                    prepared.learn(result);
                }
                last = result != null ? result : last;
            }
            List<T> rows = new ArrayList<>();
            while (last != null && last.next()) {
                rows.add(reader.read(last));
            }
            return rows;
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
        try {
            if (broken || PostgresErrors.needsNewConnection(failure)) {
                abort();
            } else if (driver.getTransactionState() != TransactionState.IDLE) {
                execute("ROLLBACK");
            }
        } catch (SQLException e) {
            failure.addSuppressed(e);
            abort();
        }
    }

    /** Aborts the connection at the deadline unless the session is closed by then. Replaces an earlier deadline. */
    void abortAt(long deadline) {
        cancelTimer();
        this.deadline = deadline;
        timer = time.schedule(() -> time.execute(this::cancel), deadline);
    }

    /** Stands in for a timer task that has failed, because a silent server would otherwise block the borrower forever. */
    void abortIfOverdue() {
        if (timer != null && time.nanoTime() - deadline > TIMER_GRACE) {
            time.execute(this::cancel);
        }
    }

    /**
     * Cancels the running statement, and then aborts the connection. May block.
     *
     * <p>A server process that waits for a synchronous standby does not notice a closed socket, so such processes would
     * use up all connection slots. A pooler forwards a cancel request only while the client is still connected.
     */
    void cancel() {
        try {
            if (markBroken()) {
                var unused = time.schedule(() -> time.execute(this::abort), time.nanoTime() + CANCEL_WAIT);
                driver.getQueryExecutor().sendQueryCancel();
                time.await(closed, time.nanoTime() + RESPONSE_WAIT);
            }
        } catch (SQLException e) {
            PostgresErrors.LOG.log(System.Logger.Level.DEBUG, "Cancelling a statement failed", e);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        } finally {
            abort();
        }
    }

    /** Keeps the connection from being used again. Returns false if it is already broken or has been given back. */
    private boolean markBroken() {
        lock.lock();
        try {
            boolean first = !closed.isDone() && !broken;
            broken |= first;
            return first;
        } finally {
            lock.unlock();
        }
    }

    /** Closes the socket, which ends a blocked call. */
    void abort() {
        lock.lock();
        try {
            if (!closed.isDone()) {
                broken = true;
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
            closed.complete(true);
        } finally {
            lock.unlock();
        }
        try {
            cancelTimer();
        } finally {
            source.giveBack(connection, broken);
        }
    }
}
