package dev.holdfast.lock.postgresql;

import java.sql.Connection;
import java.sql.SQLException;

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
            connection.abort(Runnable::run);
        } catch (SQLException | RuntimeException e) {
            PostgresErrors.LOG.log(System.Logger.Level.DEBUG, "Aborting a connection failed", e);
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
