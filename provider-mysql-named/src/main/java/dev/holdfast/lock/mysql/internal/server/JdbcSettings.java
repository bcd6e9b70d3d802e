package dev.holdfast.lock.mysql.internal.server;

import java.sql.Connection;
import java.sql.SQLException;

/** The JDBC settings that a session changes, and that a borrowed connection gets back. */
public record JdbcSettings(int networkTimeout, boolean autoCommit, boolean readOnly) {
    /** Makes a connection writable and auto-committing, and returns its earlier settings. */
    public static JdbcSettings replace(Connection connection, int timeoutMillis) throws SQLException {
        int networkTimeout = connection.getNetworkTimeout();
        connection.setNetworkTimeout(Runnable::run, timeoutMillis);
        JdbcSettings earlier = new JdbcSettings(networkTimeout, connection.getAutoCommit(), connection.isReadOnly());
        if (!earlier.autoCommit) {
            connection.setAutoCommit(true);
        }
        if (earlier.readOnly) {
            connection.setReadOnly(false);
        }
        return earlier;
    }

    /** Converts a timeout to JDBC's unit. The result is never 0, which would mean no limit. */
    public static int millis(long nanos) {
        return (int) Math.min(Integer.MAX_VALUE, nanos / 1_000_000 + 1);
    }

    public void restore(Connection connection) throws SQLException {
        connection.setAutoCommit(autoCommit);
        connection.setReadOnly(readOnly);
        connection.setNetworkTimeout(Runnable::run, networkTimeout);
    }
}
