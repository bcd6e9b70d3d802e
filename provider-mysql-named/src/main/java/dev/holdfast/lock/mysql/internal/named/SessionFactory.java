package dev.holdfast.lock.mysql.internal.named;

import dev.holdfast.lock.Credentials;
import dev.holdfast.lock.mysql.internal.server.ConnectionSource;
import dev.holdfast.lock.mysql.internal.server.DriverObjects;
import dev.holdfast.lock.mysql.internal.server.JdbcSettings;
import dev.holdfast.lock.mysql.internal.server.MySqlDialect;
import dev.holdfast.lock.mysql.internal.server.MySqlErrors;
import dev.holdfast.lock.mysql.internal.server.MySqlSettings;
import dev.holdfast.lock.mysql.internal.server.SessionCloser;
import dev.holdfast.lock.mysql.internal.server.SessionSchema;
import dev.holdfast.lock.mysql.internal.server.SessionVariables;
import dev.holdfast.lock.mysql.internal.server.SqlSession;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.TimeSource;
import java.sql.Connection;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.sql.Statement;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Semaphore;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** Opens, configures and closes sessions. */
final class SessionFactory {
    private static final System.Logger LOG = System.getLogger("dev.holdfast.lock.mysql");

    /** Is below the interval between probes. */
    private static final long ADDRESS_CHECK_AGE = Duration.ofSeconds(5).toNanos();

    private record FailedOpen(BackendException cause, long at) {}

    private final ConnectionSource source;
    private final MySqlSettings settings;
    private final TimeSource time;
    private final ServerMonitor monitor;
    /** One permit for each dedicated session that may still be opened. */
    private final Semaphore dedicatedPermits;

    /** Set while the latest attempt to open a dedicated session has failed. */
    private volatile @Nullable FailedOpen failedOpen;

    private volatile long lastOpenedAt;

    SessionFactory(ConnectionSource source, MySqlSettings settings, TimeSource time, ServerMonitor monitor) {
        this.source = source;
        this.settings = settings;
        this.time = time;
        this.monitor = monitor;
        this.dedicatedPermits = new Semaphore(settings.waitingSessions());
    }

    /** Opens a session on the calling thread. The session starts checked out. */
    MySqlSession open(boolean shared, Duration lease, long timeoutNanos) throws BackendException {
        try {
            Credentials login = settings.credentials().current();
            Connection connection = source.connect(JdbcSettings.millis(timeoutNanos));
            try {
                return configure(connection, login, shared, lease, Math.min(timeoutNanos, settings.operationTimeout()));
            } catch (SQLException | RuntimeException | Error e) {
                SqlSession.abort(connection);
                throw e;
            }
        } catch (SQLException e) {
            throw MySqlErrors.connectFailed(source, settings, e);
        }
    }

    /**
     * Opens and closes a session, unless one has opened recently. A busy client never connects otherwise, and would not
     * notice that its address now leads other clients to another server. A pool would only lend an old connection.
     */
    void checkAddress() {
        if (source.isBorrowed() || time.nanoTime() - lastOpenedAt < ADDRESS_CHECK_AGE) {
            return;
        }
        try {
            close(open(true, StatementRunner.DEFAULT_LEASE, settings.connectTimeout()));
        } catch (BackendException e) {
            LOG.log(System.Logger.Level.DEBUG, "Checking the address failed; retrying with the next probe", e);
        }
    }

    private MySqlSession configure(
            Connection connection, Credentials login, boolean shared, Duration lease, long timeoutNanos)
            throws SQLException {
        String version = connection.getMetaData().getDatabaseProductVersion();
        MySqlDialect dialect = MySqlDialect.of(version);
        String isolation = dialect.isolationVariable(version);
        int millis = JdbcSettings.millis(timeoutNanos);
        JdbcSettings earlier = JdbcSettings.replace(connection, millis);

        // Unlike an unwrapped connection, an unwrapped statement stops working if the pool takes the connection back.
        Statement pooled = connection.createStatement();
        Statement statement = DriverObjects.unwrap(pooled, Statement.class);
        // With a default fetch size, a driver may use cursors, which allow only one statement per request.
        statement.setFetchSize(0);
        UUID uuid = UUID.randomUUID();
        ServerMonitor.Witness witness = monitor.witness();
        long connectionId;
        boolean seesWitness;
        String schema;
        String restoreSettings;
        try (ResultSet row = statement.executeQuery(MySqlDialect.openSession(
                MySqlNames.marker(uuid),
                witness.marker(),
                SessionSchema.COLUMNS + "," + SessionVariables.columns(isolation)))) {
            row.next();
            if (row.getInt(1) != 1) {
                throw new SQLException("the server did not grant the session's marker lock");
            }
            connectionId = row.getLong(2);
            seesWitness = row.getObject(3) != null;
            schema = SessionSchema.read(row, 4);
            restoreSettings = SessionVariables.read(row, 7).setStatement(isolation, null);
        }
        int idleTimeout = IdleTimeout.secondsFor(lease);
        statement.execute(
                SessionVariables.forLocks(idleTimeout, millis).setStatement(isolation, uuid.getLeastSignificantBits()));

        MySqlSession.Reset reset = () -> {
            if (source.isBorrowed()) {
                statement.execute(MySqlDialect.RELEASE_ALL);
                statement.execute(restoreSettings);
                pooled.close();
                earlier.restore(connection);
            }
        };
        MySqlSession session = new MySqlSession(
                connection,
                statement,
                time,
                new MySqlSession.Identity(
                        uuid, connectionId, dialect, schema, source.allowsMultipleStatements(connection), login),
                idleTimeout,
                shared,
                reset);
        session.startRequest(3 * timeoutNanos);
        if (source.isBorrowed() && !session.test(MySqlDialect.isSession(session.key()))) {
            throw MySqlErrors.wrongSession();
        }
        if (seesWitness) {
            session.setServerUuid(witness.serverUuid());
        } else {
            monitor.probeNewSession(session);
        }
        monitor.requireSameSchema(session);
        lastOpenedAt = time.nanoTime();
        return session;
    }

    /**
     * Opens a dedicated session in the background and waits for it until the deadline.
     *
     * @param onLate receives a session that opens after the caller has stopped waiting
     * @return the session, or null if the time ran out or the client has reached {@code waiting-sessions}
     * @throws BackendException if opening failed, or if the application's pool supplied no connection in time
     */
    @Nullable
    MySqlSession openDedicated(Duration lease, long deadline, Consumer<MySqlSession> onLate)
            throws BackendException, InterruptedException {
        long left = deadline - time.nanoTime();
        if (left <= 0) {
            throwRecentFailure();
            return null;
        }
        CompletableFuture<@Nullable MySqlSession> opened = new CompletableFuture<>();
        Runnable opener = () -> {
            try {
                MySqlSession session = openWithPermit(lease, Math.max(left, settings.operationTimeout()));
                failedOpen = null;
                if (!opened.complete(session)) {
                    onLate.accept(session);
                }
            } catch (BackendException e) {
                failedOpen = new FailedOpen(e, time.nanoTime());
                opened.completeExceptionally(e);
            } catch (RuntimeException | Error e) {
                opened.completeExceptionally(e);
            }
        };
        if (!dedicatedPermits.tryAcquire()) {
            return null;
        }
        try {
            time.execute(opener);
        } catch (RuntimeException | Error noThread) {
            dedicatedPermits.release();
            throw noThread;
        }
        boolean done = false;
        try {
            done = time.await(opened, deadline);
        } finally {
            // The caller and the opener race to complete the future, and the loser disposes of the session.
            if (!done && !opened.complete(null) && !opened.isCompletedExceptionally()) {
                onLate.accept(Objects.requireNonNull(opened.join()));
            }
        }
        if (done) {
            return MySqlErrors.join(opened);
        }
        if (source.isBorrowed()) {
            throw timedOut();
        }
        throwRecentFailure();
        return null;
    }

    private MySqlSession openWithPermit(Duration lease, long timeoutNanos) throws BackendException {
        MySqlSession session = null;
        try {
            session = open(false, lease, timeoutNanos);
            session.whenClosed(dedicatedPermits::release);
            return session;
        } catch (BackendException | RuntimeException | Error e) {
            dedicatedPermits.release();
            if (session != null) {
                session.abort();
            }
            throw e;
        }
    }

    /**
     * A caller that runs out of time has found the lock busy, and normally reports that. If sessions cannot
     * be opened anyway, the caller must report that failure instead.
     */
    private void throwRecentFailure() throws BackendException {
        FailedOpen last = failedOpen;
        if (last != null && time.nanoTime() - last.at() < settings.operationTimeout()) {
            throw last.cause();
        }
    }

    /** Returns the failure for a caller whose deadline passed while a session was being opened. */
    BackendException timedOut() {
        return MySqlErrors.unavailable(settings.server(), source.timeoutMessage(), null);
    }

    /** Closes an idle session on the calling thread. */
    void close(MySqlSession session) {
        SessionCloser.close(session);
    }

    /** Closes the sessions and the source. */
    void shutDown(List<MySqlSession> idle, List<MySqlSession> busy) {
        SessionCloser.closeAll(time, idle, busy);
        source.close();
    }
}
