package dev.holdfast.lock.mysql.internal.server;

import java.sql.Connection;
import java.sql.SQLException;

/** Supplies JDBC connections. It is called on background threads, which may block and have no transaction. */
public interface ConnectionSource {
    /**
     * Returns a connection for one session.
     *
     * @param timeoutMillis the timeout of each step of connecting, if the source allows one
     */
    Connection connect(int timeoutMillis) throws SQLException;

    /** Returns the error message for a connection that did not arrive in time. */
    String timeoutMessage();

    /** Returns whether connections belong to the application, and must be reset before they are closed. */
    boolean isBorrowed();

    /** Returns whether a connection is known to accept several statements in one request. */
    boolean allowsMultipleStatements(Connection connection) throws SQLException;

    /** Frees the source's own resources. */
    void close();
}
