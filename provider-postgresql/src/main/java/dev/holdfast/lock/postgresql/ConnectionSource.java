package dev.holdfast.lock.postgresql;

import java.sql.Connection;
import java.sql.SQLException;
import org.postgresql.core.BaseConnection;
import org.postgresql.util.PSQLState;

/** Lends JDBC connections in auto-commit mode. Implementations are thread-safe. */
interface ConnectionSource {
    /** Returns the server's name in messages. */
    String server();

    /** Returns a connection for the exclusive use of the caller. May block for longer than the operation timeout. */
    Connection borrow() throws SQLException;

    /** Like {@link #borrow}, for long use. Where possible, it leaves requests a connection that is already open. */
    default Connection borrowSpare() throws SQLException {
        return borrow();
    }

    /** Returns whether only this client uses the connections, so that it may change their settings for good. */
    boolean ownsConnections();

    /** Takes a connection back. A broken one has been aborted, unless an error prevented that. */
    void giveBack(Connection connection, boolean broken);

    /** Returns whether a caller has been waiting for a connection that only another borrower can free. */
    boolean isExhausted();

    /** Closes the idle connections that this source opened, and any that are given back later. */
    void close();

    /** Closes a connection's socket, which also ends a call that is blocked on it. */
    static void abort(Connection connection) {
        try {
            // c3p0 never takes back a connection whose wrapper was aborted.
            unwrap(connection).abort(Runnable::run);
        } catch (SQLException | RuntimeException e) {
            PostgresErrors.LOG.log(System.Logger.Level.DEBUG, "Aborting a connection failed", e);
        }
    }

    /**
     * Returns the driver's connection, or the wrapper if that is closed or cannot be unwrapped.
     *
     * @throws SQLException if the driver's connection is closed already, so that nothing is left to abort
     */
    private static Connection unwrap(Connection pooled) throws SQLException {
        try {
            Connection driver = pooled.unwrap(BaseConnection.class);
            // Druid unwraps a closed wrapper too, although another borrower may have the connection by then.
            return pooled.isClosed() ? pooled : driver;
        } catch (SQLException | RuntimeException e) {
            if (e instanceof SQLException failure
                    && PSQLState.CONNECTION_DOES_NOT_EXIST.getState().equals(failure.getSQLState())) {
                throw failure;
            }
            return pooled;
        }
    }

    /** Closes a connection, or returns it to its pool. */
    static void closeQuietly(Connection connection) {
        try {
            connection.close();
        } catch (SQLException | RuntimeException e) {
            PostgresErrors.LOG.log(System.Logger.Level.DEBUG, "Closing a connection failed", e);
        }
    }
}
