package dev.holdfast.lock.mysql.internal.server;

import java.sql.ResultSet;
import java.sql.SQLException;
import org.jspecify.annotations.Nullable;

/**
 * The variables that a lock session sets, and that a borrowed connection gets back. Timeouts are in seconds.
 *
 * @param idleTimeout {@code wait_timeout}
 * @param rowWait how long a statement waits for a row
 * @param tableWait how long a statement waits for a table
 * @param autoCommit set explicitly, because a JDBC driver may assume the server's default without reading it
 * @param isolation the isolation level, as the server spells it
 */
public record SessionVariables(long idleTimeout, long rowWait, long tableWait, int autoCommit, String isolation) {
    /**
     * Returns the variables of a lock session.
     *
     * <p>A backup or another transaction may lock the counter for a long time. The server gives up after half of the
     * operation timeout, which keeps the session usable and leaves time for renewals.
     *
     * <p>With SERIALIZABLE, MariaDB's snapshot isolation fails an increment that waited for another one. With READ
     * COMMITTED, a server with {@code binlog_format=STATEMENT} rejects every increment.
     */
    public static SessionVariables forLocks(int idleTimeout, int operationTimeoutMillis) {
        long wait = lockWaitSeconds(operationTimeoutMillis);
        return new SessionVariables(idleTimeout, wait, wait, 1, "REPEATABLE-READ");
    }

    public static long lockWaitSeconds(int operationTimeoutMillis) {
        return Math.max(1, operationTimeoutMillis / 2000);
    }

    /** Returns the columns that {@link #read} expects. */
    public static String columns(String isolationVariable) {
        return "@@session.wait_timeout,@@session.innodb_lock_wait_timeout,@@session.lock_wait_timeout,"
                + "@@session.autocommit,@@session." + isolationVariable;
    }

    public static SessionVariables read(ResultSet row, int first) throws SQLException {
        return new SessionVariables(
                row.getLong(first),
                row.getLong(first + 1),
                row.getLong(first + 2),
                row.getInt(first + 3),
                row.getString(first + 4));
    }

    /** Returns the statement that sets these variables and the session's identity, and clears its lock names. */
    public String setStatement(String isolationVariable, @Nullable Long identity) {
        return "SET SESSION wait_timeout=" + idleTimeout + ",innodb_lock_wait_timeout=" + rowWait
                + ",lock_wait_timeout=" + tableWait + ",autocommit=" + autoCommit + "," + isolationVariable + "='"
                + isolation + "'," + MySqlDialect.SESSION_VARIABLE + "=" + identity + ",@"
                + MySqlDialect.NAMES_VARIABLE + "=NULL";
    }
}
