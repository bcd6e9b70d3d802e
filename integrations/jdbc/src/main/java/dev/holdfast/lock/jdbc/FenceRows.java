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
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;
import org.springframework.jdbc.core.ArgumentPreparedStatementSetter;

/**
 * The statements on the rows of one claim, which has a row for each of its locks. They lock the rows in the order of
 * their keys, so that two claims cannot deadlock.
 *
 * <p>The key is a hash, so that neither a collation, a character set nor a length limit can merge two locks.
 */
final class FenceRows {
    /** Stays below the drivers' limits on parameters, and the sizes at which MySQL and MariaDB give up the index. */
    static final int ROWS_PER_STATEMENT = 500;

    /** Some drivers convert the timeout to milliseconds in an int. */
    private static final Duration LONGEST_WAIT = Duration.ofDays(20);

    private static final Set<String> POSTGRESQL_TIMEOUTS = Set.of("57014", "55P03");
    private static final int MYSQL_LOCK_WAIT_TIMEOUT = 1205;
    /** With {@code sql_safe_updates}, MariaDB refuses a delete that joins a subquery. */
    private static final int MARIADB_UNSAFE_UPDATE = 1175;

    private record Row(String key, Lease lease) {}

    private final List<Lease> leases;
    private final List<List<Row>> batches = new ArrayList<>();

    private ServerSetup server = ServerSetup.PLAIN;
    private boolean written;
    private List<Lease> overtaken = List.of();

    FenceRows(String namespace, List<Lease> leases) {
        this.leases = leases;
        List<Row> rows = leases.stream()
                // No namespace contains a slash.
                .map(lease -> new Row(NameHashing.sha256Hex(namespace + "/" + lease.name()), lease))
                .sorted(Comparator.comparing(Row::key))
                .toList();
        for (int from = 0; from < rows.size(); from += ROWS_PER_STATEMENT) {
            batches.add(rows.subList(from, Math.min(rows.size(), from + ROWS_PER_STATEMENT)));
        }
    }

    /** Writes this claim over any other. The statements share the wait equally. */
    void write(Connection connection, Duration wait) throws SQLException {
        server = ServerSetup.of(connection);
        try {
            for (List<Row> batch : batches) {
                // A holder that has lost a lease, perhaps while it waited, sends no claim that could displace the next
                // one.
                leases.forEach(Lease::ensureHeld);
                upsert(connection, batch, wait.dividedBy(batches.size()));
                written = true;
            }
        } catch (SQLException e) {
            if (e instanceof SQLTimeoutException
                    || e.getErrorCode() == MYSQL_LOCK_WAIT_TIMEOUT
                    || POSTGRESQL_TIMEOUTS.contains(String.valueOf(e.getSQLState()))) {
                LockTimeoutException timeout = new LockTimeoutException("Timed out claiming the fence of " + this
                        + ": an earlier holder's transaction still locks its row in holdfast_fence, or the database"
                        + " is slow. Retry later, or end that transaction in the database");
                timeout.addSuppressed(e);
                throw timeout;
            }
            throw e;
        }
    }

    /**
     * Locks the rows against other claims, and returns whether all have this one. A locking read sees the latest row or
     * fails, whatever the snapshot.
     */
    boolean lock(Connection connection, Duration wait) throws SQLException {
        server.requireCurrentReads(connection);
        if (!server.needsWrite(connection)) {
            return findsAll(connection, FenceTable.lockingClause(connection));
        }
        // The count of a delete cannot tell which of several claims is gone.
        if (leases.size() > 1 && !findsAll(connection, " FOR UPDATE")) {
            return false;
        }
        // The server would skip an update that changes nothing.
        if (!delete(connection, wait)) {
            overtaken = leases;
            return false;
        }
        for (List<Row> batch : batches) {
            upsert(connection, batch, wait);
        }
        return true;
    }

    /** Returns whether all rows still have this claim after a transaction has failed and rolled back. */
    boolean existAfter(SQLException failure, Connection connection) throws SQLException {
        // Galera aborts a transaction before it has applied the conflicting claim, so the read waits for that claim.
        boolean waits = server.galeraNode() != null && FenceTable.isRollback(failure);
        return findsAll(connection, waits ? FenceTable.lockingClause(connection) : "");
    }

    /** Returns the leases whose claims the last check has found gone. */
    List<Lease> overtaken() {
        return overtaken;
    }

    boolean mayExist() {
        return written && overtaken.size() < leases.size();
    }

    /** Deletes the rows that have this claim in a transaction, and returns whether all had. */
    boolean delete(Connection transaction, Duration wait) throws SQLException {
        int deleted = 0;
        for (List<Row> batch : batches) {
            deleted += update(transaction, FenceTable.delete(transaction, batch.size()), keysAndClaims(batch), wait);
        }
        return deleted == leases.size();
    }

    /**
     * Deletes the rows that have this claim in auto-commit mode. No statement waits for one row while it locks another,
     * because the locks may be free by now, and the next holder's transaction can claim them one by one in any order.
     */
    void clear(Connection connection, Duration wait) throws SQLException {
        for (List<Row> batch : batches) {
            List<Row> left =
                    batch.size() > 1 && server.skipsLockedRows() ? deleteUnlocked(connection, batch, wait) : batch;
            for (Row row : left) {
                update(connection, FenceTable.delete(connection, 1), keysAndClaims(List.of(row)), wait);
            }
        }
    }

    /** Returns the rows that are left. */
    private static List<Row> deleteUnlocked(Connection connection, List<Row> batch, Duration wait) throws SQLException {
        String sql = FenceTable.deleteUnlocked(connection, batch.size());
        try {
            int deleted = update(connection, sql, keysAndClaims(batch), wait);
            return deleted == batch.size() ? List.of() : find(connection, batch, "");
        } catch (SQLException e) {
            if (e.getErrorCode() == MARIADB_UNSAFE_UPDATE) {
                return batch;
            }
            throw e;
        }
    }

    private boolean findsAll(Connection connection, String lockingClause) throws SQLException {
        Set<Lease> gone = new LinkedHashSet<>(leases);
        for (List<Row> batch : batches) {
            find(connection, batch, lockingClause).forEach(row -> gone.remove(row.lease()));
        }
        overtaken = List.copyOf(gone);
        return gone.isEmpty();
    }

    private static List<Row> find(Connection connection, List<Row> batch, String lockingClause) throws SQLException {
        Set<String> keys = new HashSet<>();
        try (PreparedStatement statement =
                connection.prepareStatement(FenceTable.select(connection, batch.size()) + lockingClause)) {
            new ArgumentPreparedStatementSetter(keysAndClaims(batch)).setValues(statement);
            try (ResultSet found = statement.executeQuery()) {
                while (found.next()) {
                    keys.add(found.getString(1));
                }
            }
        }
        return batch.stream().filter(row -> keys.contains(row.key())).toList();
    }

    private static void upsert(Connection connection, List<Row> batch, Duration wait) throws SQLException {
        Object[] pairs = batch.stream()
                .flatMap(row -> Stream.of(row.key(), row.lease().id()))
                .toArray();
        update(connection, FenceTable.upsert(connection, batch.size()), pairs, wait);
    }

    private static int update(Connection connection, String sql, Object[] parameters, Duration wait)
            throws SQLException {
        try (PreparedStatement statement = connection.prepareStatement(sql)) {
            new ArgumentPreparedStatementSetter(parameters).setValues(statement);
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

    private static Object[] keysAndClaims(List<Row> batch) {
        return Stream.concat(
                        batch.stream().map(Row::key),
                        batch.stream().map(row -> row.lease().id()))
                .toArray();
    }

    private static int timeoutSeconds(Duration wait) {
        Duration limited = wait.compareTo(LONGEST_WAIT) < 0 ? wait : LONGEST_WAIT;
        return (int) Math.max(1, limited.plusMillis(999).toSeconds());
    }

    /** Names the locks in messages. */
    @Override
    public String toString() {
        return leases.get(0) + (leases.size() > 1 ? " and " + (leases.size() - 1) + " more" : "");
    }
}
