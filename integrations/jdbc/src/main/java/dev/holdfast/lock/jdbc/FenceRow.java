package dev.holdfast.lock.jdbc;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockTimeoutException;
import dev.holdfast.lock.spi.support.NameHashing;
import java.sql.Connection;
import java.sql.PreparedStatement;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.sql.SQLTimeoutException;
import java.time.Duration;
import java.util.Set;

/**
 * The statements on the row of one claim.
 *
 * <p>The key is a hash, so that neither a collation, a character set nor a length limit can merge two locks.
 */
final class FenceRow {
    private static final String OWN_ROW = " FROM holdfast_fence WHERE lock_key = ? AND claim_id = ?";

    /** Some drivers convert the timeout to milliseconds in an int. */
    private static final Duration LONGEST_WAIT = Duration.ofDays(20);

    private static final Set<String> POSTGRESQL_TIMEOUTS = Set.of("57014", "55P03");
    private static final int MYSQL_LOCK_WAIT_TIMEOUT = 1205;

    private final Lease lease;
    private final String key;

    private ServerSetup server = ServerSetup.PLAIN;

    FenceRow(String namespace, Lease lease) {
        this.lease = lease;
        // No namespace contains a slash.
        key = NameHashing.sha256Hex(namespace + "/" + lease.name());
    }

    /** Writes this claim over any other. */
    void write(Connection connection, Duration wait) throws SQLException {
        server = ServerSetup.of(connection);
        // A holder that has lost its lease, perhaps while it waited for the connection, must not displace the next one.
        lease.ensureHeld();
        try {
            update(connection, FenceTable.upsert(connection), wait);
        } catch (SQLException e) {
            if (e instanceof SQLTimeoutException
                    || e.getErrorCode() == MYSQL_LOCK_WAIT_TIMEOUT
                    || POSTGRESQL_TIMEOUTS.contains(String.valueOf(e.getSQLState()))) {
                LockTimeoutException timeout = new LockTimeoutException("Timed out claiming the fence of " + lease
                        + ": an earlier holder's transaction still locks its row in holdfast_fence, or the database"
                        + " is slow. Retry later, or end that transaction in the database");
                timeout.addSuppressed(e);
                throw timeout;
            }
            throw e;
        }
    }

    /**
     * Locks the row against other claims if it has this one. A locking read sees the latest row or fails, whatever the
     * snapshot.
     */
    boolean lock(Connection connection, Duration wait) throws SQLException {
        server.requireCurrentReads(connection);
        if (!server.needsWrite(connection)) {
            return finds(connection, FenceTable.lockingClause(connection));
        }
        // The server would skip an update that changes nothing.
        return delete(connection, wait) && update(connection, FenceTable.upsert(connection), wait) > 0;
    }

    /** Returns whether the row still has this claim after a transaction has failed and rolled back. */
    boolean existsAfter(SQLException failure, Connection connection) throws SQLException {
        // Galera aborts a transaction before it has applied the conflicting claim, so the read waits for that claim.
        boolean waits = server.galeraNode() != null && FenceTable.isRollback(failure);
        return finds(connection, waits ? FenceTable.lockingClause(connection) : "");
    }

    /** Deletes the row if it has this claim, and returns whether it had. */
    boolean delete(Connection connection, Duration wait) throws SQLException {
        return update(connection, "DELETE" + OWN_ROW, wait) > 0;
    }

    private boolean finds(Connection connection, String lockingClause) throws SQLException {
        try (PreparedStatement statement = connection.prepareStatement("SELECT 1" + OWN_ROW + lockingClause)) {
            bind(statement);
            try (ResultSet rows = statement.executeQuery()) {
                return rows.next();
            }
        }
    }

    private int update(Connection connection, String sql, Duration wait) throws SQLException {
        try (PreparedStatement statement = connection.prepareStatement(sql)) {
            bind(statement);
            int original = statement.getQueryTimeout();
            statement.setQueryTimeout(timeoutSeconds(wait));
            try {
                return statement.executeUpdate();
            } finally {
                // H2 keeps the timeout for the whole connection. A pool may have closed the connection after a failure.
                if (!connection.isClosed()) {
                    statement.setQueryTimeout(original);
                }
            }
        }
    }

    private void bind(PreparedStatement statement) throws SQLException {
        statement.setString(1, key);
        statement.setString(2, lease.id());
    }

    private static int timeoutSeconds(Duration wait) {
        Duration limited = wait.compareTo(LONGEST_WAIT) < 0 ? wait : LONGEST_WAIT;
        return (int) Math.max(1, limited.plusMillis(999).toSeconds());
    }
}
