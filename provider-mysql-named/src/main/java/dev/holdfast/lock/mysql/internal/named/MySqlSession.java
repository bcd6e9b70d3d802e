package dev.holdfast.lock.mysql.internal.named;

import dev.holdfast.lock.Credentials;
import dev.holdfast.lock.mysql.internal.server.MySqlDialect;
import dev.holdfast.lock.mysql.internal.server.SqlSession;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.TimeSource;
import dev.holdfast.lock.spi.support.Deadlines;
import java.sql.Connection;
import java.sql.PreparedStatement;
import java.sql.SQLException;
import java.sql.Statement;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicReference;
import org.jspecify.annotations.Nullable;

/**
 * One server session, on a connection that only the lock client uses.
 *
 * <p>Each session has a random identity. Unlike a connection ID, the identity never refers to another session after a
 * server restart, an automatic reconnect or a switch in a proxy. The session checks its identity in a user variable,
 * which is cheapest; other sessions find it through a named lock, the <em>marker</em>.
 *
 * <p>Only the thread that has checked the session out of the {@link SessionPool} may run statements.
 *
 * <p>Sessions use plain JDBC, because {@code JdbcTemplate} would join the calling thread's transaction.
 */
final class MySqlSession implements SqlSession {
    /** One or more statements that share a timeout. */
    interface Request<T> {
        T run(MySqlSession session) throws SQLException;
    }

    /** Restores the settings of a borrowed connection before it returns to its pool. */
    interface Reset {
        void run() throws SQLException;
    }

    /**
     * Identifies a session and its kind of server and connection.
     *
     * @param uuid the random identity
     * @param connectionId the server's number for the connection
     * @param dialect the server's dialect
     * @param schema the session's schema, or an empty string
     * @param multipleStatements whether the connection accepts several statements in one request
     * @param login the client's credentials from just before the session connected
     */
    record Identity(
            UUID uuid,
            long connectionId,
            MySqlDialect dialect,
            String schema,
            boolean multipleStatements,
            Credentials login) {}

    /** The network timeout is left unchanged if it exceeds the remaining time by at most this much. */
    private static final int TIMEOUT_SLACK_MILLIS = 20;

    private final Statement statement;
    private final Connection connection;
    private final TimeSource time;
    private final Identity identity;
    private final boolean shared;
    private final Reset reset;
    private final NamedLocks locks;
    private final IdleTimeout idleTimeout;
    private final AtomicReference<@Nullable BackendException> failure = new AtomicReference<>();
    private final AtomicInteger holds = new AtomicInteger();
    private final AtomicInteger stuckReleases = new AtomicInteger();
    private final CompletableFuture<Void> closed = new CompletableFuture<>();
    private volatile boolean terminated;
    private volatile boolean mayBeStale;
    private volatile long requestStartedAt;
    private volatile boolean inRequest;
    private volatile String serverUuid = "";
    private volatile String awaitedLock = "";
    private int networkTimeoutMillis;
    private long requestDeadline;

    // Guarded by the pool's mutex.
    boolean checkedOut = true;
    volatile boolean discarded;
    final List<CompletableFuture<Void>> waiters = new ArrayList<>(2);
    long idleSince;

    MySqlSession(
            Connection connection,
            Statement statement,
            TimeSource time,
            Identity identity,
            int idleTimeoutSeconds,
            boolean shared,
            Reset reset) {
        this.connection = connection;
        this.statement = statement;
        this.time = time;
        this.identity = identity;
        this.idleTimeout = new IdleTimeout(this, idleTimeoutSeconds);
        this.shared = shared;
        this.reset = reset;
        this.locks = new NamedLocks(this);
    }

    /** Runs a request within a timeout. After a read timeout the session is unusable. */
    <T> T run(Request<T> request, long timeoutNanos) throws SQLException {
        startRequest(timeoutNanos);
        requestStartedAt = time.nanoTime();
        inRequest = true;
        try {
            T result = request.run(this);
            mayBeStale = true;
            return result;
        } finally {
            inRequest = false;
        }
    }

    /** Returns when the running request, or else one that starts now, has taken the operation timeout. */
    long overdueAt(long operationTimeout) {
        return (inRequest ? requestStartedAt : time.nanoTime()) + operationTimeout;
    }

    /** Sets the time that the following statements share. */
    void startRequest(long timeoutNanos) {
        requestDeadline = time.nanoTime() + timeoutNanos;
    }

    boolean isPastDeadline() {
        return Deadlines.hasPassed(time, requestDeadline);
    }

    @Override
    public Statement statement() throws SQLException {
        applyDeadline();
        return statement;
    }

    PreparedStatement prepare(String sql) throws SQLException {
        applyDeadline();
        return connection.prepareStatement(sql);
    }

    /** Limits the next statement to the time left in the request. */
    void applyDeadline() throws SQLException {
        // The pool does not see the statements. This local call keeps it from taking the connection for abandoned.
        var unused = connection.getNetworkTimeout();
        long left = Deadlines.ceilMillis(Duration.ofNanos(requestDeadline - time.nanoTime()));
        int millis = (int) Math.min(Integer.MAX_VALUE, Math.max(1, left));
        if (networkTimeoutMillis < millis || networkTimeoutMillis - millis > TIMEOUT_SLACK_MILLIS) {
            connection.setNetworkTimeout(Runnable::run, millis);
            networkTimeoutMillis = millis;
        }
    }

    /** Runs a query that returns one number, or NULL. */
    @Nullable
    Long queryLong(String query) throws SQLException {
        return SqlSession.firstLong(statement().executeQuery(query));
    }

    /** Returns whether an SQL condition is true; NULL counts as false. */
    boolean test(String condition) throws SQLException {
        return Objects.equals(queryLong("SELECT " + condition), 1L);
    }

    NamedLocks locks() {
        return locks;
    }

    IdleTimeout idleTimeout() {
        return idleTimeout;
    }

    /** Returns the idle timeout in nanoseconds. No lease in this session is longer, so a later response is useless. */
    long longestResponseTime() {
        return idleTimeout.current().toNanos();
    }

    /** Returns the value of the session's user variable. */
    long key() {
        return identity.uuid().getLeastSignificantBits();
    }

    @Override
    public MySqlDialect dialect() {
        return identity.dialect();
    }

    @Override
    public String schema() {
        return identity.schema();
    }

    Credentials login() {
        return identity.login();
    }

    boolean allowsMultipleStatements() {
        return identity.multipleStatements();
    }

    String marker() {
        return MySqlNames.marker(identity.uuid());
    }

    long connectionId() {
        return identity.connectionId();
    }

    @Override
    public String url() throws SQLException {
        return String.valueOf(connection.getMetaData().getURL());
    }

    /** Returns the server ID under which {@link ServerMonitor} accepted the session, or an empty string. */
    String serverUuid() {
        return serverUuid;
    }

    void setServerUuid(String uuid) {
        serverUuid = uuid;
    }

    /** Returns whether the session is shared by many locks, as opposed to dedicated to one contended lock. */
    boolean isShared() {
        return shared;
    }

    /** Returns the named lock for which this dedicated session last waited. */
    String awaitedLock() {
        return awaitedLock;
    }

    void setAwaitedLock(String namedLock) {
        awaitedLock = namedLock;
    }

    void markIdle() {
        idleSince = time.nanoTime();
        mayBeStale = true;
    }

    /** Returns whether the session has been used or idle before, so that it may have ended unnoticed. */
    boolean mayBeStale() {
        return mayBeStale;
    }

    int holds() {
        return holds.get();
    }

    void addHolds(int delta) {
        holds.addAndGet(delta);
    }

    /** Counts the holds whose release is stuck behind a request without a response. */
    void addStuckReleases(int delta) {
        stuckReleases.addAndGet(delta);
    }

    /** Returns whether every remaining hold is waiting to be released, so that closing the session harms no holder. */
    boolean hasOnlyStuckReleases() {
        return stuckReleases.get() >= holds.get();
    }

    /** Returns why the session is unusable, or null if it is usable. */
    @Nullable
    BackendException failure() {
        return failure.get();
    }

    boolean hasFailed() {
        return failure.get() != null;
    }

    /** Marks the session as unusable. The first cause is kept. */
    void fail(BackendException cause) {
        failure.compareAndSet(null, cause);
    }

    /** Returns whether the server has confirmed that the session, and so each of its locks, is gone. */
    boolean isTerminated() {
        return terminated;
    }

    void markTerminated() {
        terminated = true;
    }

    /** Runs an action once, when the connection has been closed or returned to its pool. */
    void whenClosed(Runnable action) {
        var unused = closed.thenRun(action);
    }

    @Override
    public void close(long timeoutNanos) {
        try {
            startRequest(timeoutNanos);
            applyDeadline();
            locks.close();
            reset.run();
            connection.close();
        } catch (SQLException | RuntimeException | Error e) {
            abort();
        } finally {
            closed.complete(null);
        }
    }

    @Override
    public void abort() {
        try {
            SqlSession.abort(connection);
        } finally {
            closed.complete(null);
        }
    }
}
