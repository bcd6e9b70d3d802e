package dev.holdfast.lock.mysql.internal.server;

import dev.holdfast.lock.spi.support.PooledConnections;
import java.sql.Connection;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.sql.Statement;
import org.jspecify.annotations.Nullable;

/** A server session that can be probed and closed, for named locks or for the lease table. */
public interface SqlSession {
    /** Returns the session's statement, limited by the request's timeout. Call it for each execution. */
    Statement statement() throws SQLException;

    MySqlDialect dialect();

    /** Returns the session's schema, or an empty string. */
    String schema();

    /** Returns the JDBC URL. It may contain a password, so it must not appear in messages. */
    String url() throws SQLException;

    /** Closes an idle session cleanly. Resetting a borrowed connection takes a few round trips. */
    void close(long timeoutNanos);

    /** Closes the session immediately, even during a request. */
    void abort();

    /** Closes a connection immediately, even during a request. */
    static void abort(Connection connection) {
        try {
            // c3p0 and Agroal never take back a connection whose wrapper was aborted.
            Connection driver = DriverObjects.unwrap(connection);
            // Druid unwraps a closed wrapper too, although another borrower may have the connection by then.
            if (!connection.isClosed()) {
                driver.abort(Runnable::run);
            }
            // HikariCP evicts a connection only after a connection error. MariaDB's driver throws one here, but reports
            // a syntax error when the pool resets the network timeout in close().
            connection.prepareStatement("SELECT 1").close();
        } catch (SQLException | RuntimeException e) {
            // The connection is closed. Druid throws a NullPointerException if it was closed before.
        } finally {
            closeAborted(connection);
        }
    }

    private static void closeAborted(Connection connection) {
        try {
            PooledConnections.discardIfClosed(connection);
            connection.close();
        } catch (SQLException e) {
            // A pool may reject an aborted connection.
        }
    }

    /** Returns the first column of the first row, and closes the result. */
    static @Nullable Long firstLong(ResultSet result) throws SQLException {
        try (ResultSet row = result) {
            row.next();
            long number = row.getLong(1);
            return row.wasNull() ? null : number;
        }
    }
}
