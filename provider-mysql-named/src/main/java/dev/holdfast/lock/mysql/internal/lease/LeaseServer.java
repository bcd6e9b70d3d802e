package dev.holdfast.lock.mysql.internal.lease;

import dev.holdfast.lock.Credentials;
import dev.holdfast.lock.mysql.internal.server.ConnectionSource;
import dev.holdfast.lock.mysql.internal.server.JdbcSettings;
import dev.holdfast.lock.mysql.internal.server.MySqlErrors;
import dev.holdfast.lock.mysql.internal.server.MySqlSettings;
import dev.holdfast.lock.mysql.internal.server.SessionCloser;
import dev.holdfast.lock.mysql.internal.server.SqlSession;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.LockBackend.Observed;
import dev.holdfast.lock.spi.TimeSource;
import dev.holdfast.lock.spi.support.Deadlines;
import java.sql.Connection;
import java.sql.SQLException;
import java.sql.Statement;

/** Runs the lease table's requests in pooled sessions, and translates their failures. Thread-safe. */
final class LeaseServer {
    private static final System.Logger LOG = System.getLogger("dev.holdfast.lock.mysql");

    /**
     * Statements that each commit by themselves. A request is repeated after a deadlock or a write conflict.
     *
     * @param <T> the type of the result
     */
    interface Request<T> {
        /** Executes the statements. */
        T run(Statement statement) throws SQLException;
    }

    private interface SessionRequest<T> {
        T run(LeaseSession session) throws SQLException;
    }

    private final ConnectionSource source;
    private final MySqlSettings settings;
    private final TimeSource time;
    private final LeasePool pool;
    private final LeaseMonitor monitor;
    private final StalledStatements stalled;

    LeaseServer(ConnectionSource source, MySqlSettings settings, int connections, TimeSource time) {
        this.source = source;
        this.settings = settings;
        this.time = time;
        this.stalled = new StalledStatements(time, settings.operationTimeout(), connections);
        this.pool = new LeasePool(this::openSession, source.isBorrowed(), settings, connections, time);
        this.monitor = new LeaseMonitor(settings, time, this::probeInBackground, pool::retireAll);
    }

    /** Probes the server for the first time, and refuses an unsuitable one. Blocks as {@link #run} does. */
    void connect(long deadline) throws BackendException, InterruptedException {
        pool.checkIn(pool.checkOut(deadline), false);
        monitor.start();
    }

    private LeaseSession openSession(long deadline) throws BackendException, InterruptedException {
        long timeout = responseTimeout(deadline);
        try {
            Credentials login = settings.credentials().current();
            Connection connection = source.connect(JdbcSettings.millis(timeout));
            try {
                LeaseSession session =
                        new LeaseSession(connection, source.isBorrowed(), login, settings.operationTimeout(), timeout);
                if (!stalled.awaitRoom(session, deadline)) {
                    SessionCloser.close(session);
                    throw MySqlErrors.unavailable(
                            settings.server(),
                            "earlier statements have stalled; check replication, the disk and backups",
                            null);
                }
                session.configure();
                monitor.admit(session);
                return session;
            } catch (SQLException | InterruptedException | RuntimeException | Error e) {
                SqlSession.abort(connection);
                throw e;
            }
        } catch (SQLException e) {
            throw MySqlErrors.connectFailed(source, settings, e);
        }
    }

    /** Allows at least the operation timeout, because the driver closes a connection whose request has timed out. */
    private long responseTimeout(long deadline) {
        return Math.max(settings.operationTimeout(), deadline - time.nanoTime());
    }

    /**
     * Runs a request on the calling thread. The request does not start after the deadline, but can end after it.
     *
     * @param operation names the request in messages
     */
    <T> T run(String operation, long deadline, Request<T> request) throws BackendException, InterruptedException {
        return runInSession(operation, deadline, session -> {
            SQLException conflict = null;
            do {
                try {
                    return request.run(session.statement());
                } catch (SQLException e) {
                    if (!MySqlErrors.isConflict(e)) {
                        // A Galera node that leaves the majority can report a conflict for a commit that took effect.
                        throw conflict == null || MySqlErrors.endsSession(e) ? e : conflict;
                    }
                    conflict = e;
                }
            } while (!Deadlines.hasPassed(time, deadline));
            throw conflict;
        });
    }

    private <T> T runInSession(String operation, long deadline, SessionRequest<T> request)
            throws BackendException, InterruptedException {
        LeaseSession session = pool.checkOut(deadline);
        if (Deadlines.hasPassed(time, deadline)) {
            pool.checkIn(session, false);
            throw MySqlErrors.unavailable(settings.server(), source.timeoutMessage(), null);
        }
        boolean broken = true;
        try {
            session.setTimeout(responseTimeout(deadline));
            T result = request.run(session);
            broken = false;
            return result;
        } catch (SQLException e) {
            // The sessions of a dropped user stay open, but lose their privileges on tables.
            boolean outdated =
                    MySqlErrors.isAccessDenied(e) && settings.credentials().mayBeOutdated(session.login());
            broken = outdated || MySqlErrors.endsSession(e) || MySqlErrors.isNotPrimary(e) || session.mayLackQuorum(e);
            if (MySqlErrors.isTimeout(e)) {
                stalled.requestTimedOut();
            }
            if (broken) {
                // A restart, a switchover or a firewall usually affects the other sessions too.
                monitor.probeNextSession();
                pool.retireAll();
            }
            throw MySqlErrors.writeFailed(settings.server(), operation, outdated ? MySqlErrors.outdatedLogin(e) : e);
        } finally {
            pool.checkIn(session, broken);
        }
    }

    private void probeInBackground() throws BackendException, InterruptedException {
        pool.trim();
        long deadline = time.nanoTime() + settings.connectTimeout();
        runInSession("a probe", deadline, monitor::probe);
        if (!source.isBorrowed()) {
            // Only a new connection shows that the address now leads other clients to another server.
            try {
                SessionCloser.close(openSession(deadline));
            } catch (BackendException e) {
                LOG.log(System.Logger.Level.DEBUG, "Checking the address failed; retrying with the next probe", e);
            }
        }
    }

    /** Returns whether a request that failed with this cause may succeed at once on a new connection. */
    boolean needsNewConnection(Throwable cause) {
        return cause instanceof SQLException e
                && (MySqlErrors.isNotPrimary(e) || (MySqlErrors.endsSession(e) && !MySqlErrors.isTimeout(e)));
    }

    /** Returns the likely cause of a timeout, without blocking. */
    String explainTimeout() {
        return source.isBorrowed()
                ? "the server is slow, or the data source has no free connection; give the locks a pool of their own"
                : settings.server() + " did not respond in time; check the server, the network and operation-timeout";
    }

    /** Returns the guarantees of the latest probe, without blocking. */
    Observed observed() {
        return monitor.observed();
    }

    /** Closes the connections. */
    void close() {
        monitor.close();
        pool.close();
        source.close();
    }
}
