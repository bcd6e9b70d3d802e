package dev.holdfast.lock.mysql;

import java.sql.SQLException;
import java.sql.Statement;

/** A server session that can be probed and closed, for named locks or for the lease table. */
interface SqlSession {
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
}
