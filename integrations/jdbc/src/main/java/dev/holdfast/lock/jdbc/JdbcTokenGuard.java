package dev.holdfast.lock.jdbc;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockStatus;
import dev.holdfast.lock.StaleTokenException;
import java.math.BigDecimal;
import java.sql.Connection;
import java.sql.DatabaseMetaData;
import java.sql.PreparedStatement;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.sql.Statement;
import java.sql.Types;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.Objects;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Set;
import java.util.regex.Pattern;
import javax.sql.DataSource;
import org.jspecify.annotations.Nullable;
import org.springframework.dao.DataAccessException;
import org.springframework.jdbc.core.ArgumentPreparedStatementSetter;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.SingleConnectionDataSource;
import org.springframework.jdbc.support.JdbcUtils;

/**
 * Protects the rows of a table in any JDBC database with fencing tokens.
 *
 * <pre>{@code
 * JdbcTokenGuard inventory = JdbcTokenGuard.on(dataSource, "inventory", "sku");
 *
 * try (Lease lease = locks.acquire(LockRequest.of("sku:42"))) {
 *     inventory.claim(lease, 42);                            // the row now rejects earlier holders
 *     int stock = stock(42);
 *     inventory.update(lease, 42, "stock = ?", stock - 1);   // throws StaleTokenException if overtaken
 * }
 * }</pre>
 *
 * <p>The table needs two more columns:
 *
 * <pre>
 * ALTER TABLE inventory ADD last_token BIGINT;
 * ALTER TABLE inventory ADD last_lease VARCHAR(64);
 * </pre>
 *
 * <p>A row accepts a write only with a token higher than its last one, or with the same token from the same
 * acquisition. The check is part of the update's {@code WHERE} clause, so it is atomic with the change and belongs to
 * the same transaction.
 *
 * <ul>
 *   <li><b>If a write depends on a read, {@linkplain #claim claim} the row first.</b> Earlier holders are rejected from
 *       then on, so none of them can write between the read and the write.
 *   <li><b>Guard every write to a row, always under the same lock.</b> Tokens of different locks are not comparable.
 *   <li><b>The backend needs {@linkplain Lease#token() rising tokens}.</b> Redlock has none, so use a
 *       {@link TransactionFence} there. If tokens fall, as after a restore, rows reject every holder until you
 *       {@linkplain dev.holdfast.lock.LockClient#raiseTokensAbove raise the tokens}.
 * </ul>
 *
 * <p>The guard does not notice a trigger that changes the new values. On MariaDB, it also misses an update that a trigger
 * skips with SQLSTATE {@code 02TRG}, if the row already has the lease's token.
 *
 * <p>Table and column names are written without quotes, and may be reserved words. Instances are thread-safe, unless
 * they were created for a single connection. Calls block as long as the database does.
 */
public final class JdbcTokenGuard {
    private static final Pattern IDENTIFIER = Pattern.compile("[A-Za-z0-9_$]{1,64}(\\.[A-Za-z0-9_$]{1,64})?");
    /** An update is repeated if its row has just appeared, which is unlikely to happen twice. */
    private static final int MAX_ATTEMPTS = 3;

    private static final Set<Integer> STRING_TYPES = Set.of(
            Types.CHAR,
            Types.VARCHAR,
            Types.LONGVARCHAR,
            Types.NCHAR,
            Types.NVARCHAR,
            Types.LONGNVARCHAR,
            Types.BINARY,
            Types.VARBINARY,
            Types.LONGVARBINARY);

    /** The table and its columns, quoted for SQL. */
    private record Names(String table, String key, String token, String lease) {}

    private final DataSource source;
    private final JdbcTemplate jdbc;
    private final String table;
    private final String key;
    private final String tokenColumn;
    private final String leaseColumn;
    /** Read on first use with a numeric key. */
    private volatile @Nullable Boolean keyIsString;

    private JdbcTokenGuard(DataSource source, String table, String key, String tokenColumn, String leaseColumn) {
        this.source = source;
        this.jdbc = new JdbcTemplate(source);
        this.table = requireIdentifier(table);
        this.key = requireIdentifier(key);
        this.tokenColumn = requireIdentifier(tokenColumn);
        this.leaseColumn = requireIdentifier(leaseColumn);
    }

    /**
     * Creates a guard that joins the caller's Spring-managed transaction on this data source. Outside such a
     * transaction, the data source's connections must be in auto-commit mode.
     *
     * @param table a table with the columns {@code last_token BIGINT} and {@code last_lease VARCHAR(64)}
     * @param key the column that identifies a row
     */
    public static JdbcTokenGuard on(DataSource source, String table, String key) {
        return new JdbcTokenGuard(source, table, key, "last_token", "last_lease");
    }

    /** Creates a guard that uses one connection and its current transaction. The caller commits and closes. */
    public static JdbcTokenGuard on(Connection connection, String table, String key) {
        return on(new SingleConnectionDataSource(connection, true), table, key);
    }

    /** Returns a guard that uses these columns in place of {@code last_token} and {@code last_lease}. */
    public JdbcTokenGuard withColumns(String token, String lease) {
        return new JdbcTokenGuard(source, table, key, token, lease);
    }

    /**
     * Stores the lease's token in a row without changing anything else, so that the row rejects earlier holders. Call
     * it before reading values on which a write depends. Throws the same exceptions as {@link #update(Lease, Object,
     * String, Object...)}.
     */
    public void claim(Lease lease, Object row) {
        requireExclusive(lease.isShared());
        claim(lease.token(), lease.id(), row);
    }

    /** Claims a row with a token and a {@link Lease#id()} that were received from another process. */
    public void claim(long token, String acquisition, Object row) {
        write(token, acquisition, row, "");
    }

    /**
     * Updates one row if it accepts the lease's token.
     *
     * @param row the value of the key column; a number matches only its own text in a character column
     * @param assignments the SQL after {@code SET}, such as {@code "stock = ?, checked = ?"}; never user input
     * @param values the parameters of the assignments
     * @throws StaleTokenException if the row has a higher token, or this token from another acquisition; nothing was
     *     changed
     * @throws IllegalArgumentException if the lease is {@linkplain Lease#isShared() shared}
     * @throws IllegalStateException if the row does not exist, the lease has no token, nothing would commit the
     *     write, or the database ignores it
     * @throws DataAccessException if the database fails
     */
    public void update(Lease lease, Object row, String assignments, Object... values) {
        requireExclusive(lease.isShared());
        update(lease.token(), lease.id(), row, assignments, values);
    }

    /** Updates a row with a token and a {@link Lease#id()} that were received from another process. */
    public void update(long token, String acquisition, Object row, String assignments, Object... values) {
        write(token, acquisition, row, assignments + ", ", values);
    }

    private void requireExclusive(boolean shared) {
        if (shared) {
            throw new IllegalArgumentException("Cannot claim or update a row of " + table + " with a shared lease:"
                    + " readers hold the lock together, so one reader's token would fence out the others. Acquire the"
                    + " lock exclusively to write, or use the SQL for readers in docs/fencing.md#readers");
        }
    }

    private void write(long token, String acquisition, Object row, String assignments, Object... values) {
        if (token <= 0) {
            throw new IllegalArgumentException("Fencing tokens are positive, but got " + token);
        }
        Objects.requireNonNull(acquisition, "acquisition");
        Objects.requireNonNull(row, "row");
        // An owner ID from another process shows the mode of its lease.
        requireExclusive(new LockStatus.Holder(acquisition, OptionalLong.empty(), Optional.empty()).isShared());
        int changed;
        int attempts = 0;
        do {
            if (++attempts > MAX_ATTEMPTS) {
                throw new IllegalStateException("The row of " + table + " with " + key + " " + row + " accepts the"
                        + " token, but the database ignores the update; check triggers and row-level security");
            }
            changed = jdbc.update(connection -> {
                CommitCheck.requireCommit(source, connection, table);
                Names sql = quoteNames(connection);
                List<Object> arguments = new ArrayList<>(Arrays.asList(values));
                arguments.addAll(
                        List.of(token, acquisition, keyValue(connection, sql, row), token, token, acquisition));
                return prepare(
                        connection,
                        "UPDATE " + sql.table() + " SET " + assignments + sql.token() + " = ?, " + sql.lease()
                                + " = ? WHERE " + sql.key() + " = ? AND (COALESCE(" + sql.token() + ", 0) < ? OR ("
                                + sql.token() + " = ? AND " + sql.lease() + " = ?))",
                        arguments.toArray());
            });
        } while (changed == 0 && shouldRetry(token, acquisition, row, assignments.isEmpty()));
    }

    /**
     * Finds out why an update changed no row. Throws if the row is missing or rejects the token. Returns false if the
     * row already had all the values, and true if it has appeared since or the database ignored the update.
     */
    private boolean shouldRetry(long token, String acquisition, Object row, boolean onlyToken) {
        record Stored(long token, @Nullable String acquisition) {}
        List<Stored> found = jdbc.query(
                connection -> {
                    Names sql = quoteNames(connection);
                    // A locking read sees the latest row, also where a plain read sees the transaction's snapshot.
                    String locking = connection.getMetaData().supportsSelectForUpdate() ? " FOR UPDATE" : "";
                    return prepare(
                            connection,
                            "SELECT " + sql.token() + ", " + sql.lease() + " FROM " + sql.table() + " WHERE "
                                    + sql.key() + " = ?" + locking,
                            keyValue(connection, sql, row));
                },
                (result, index) -> new Stored(result.getLong(1), result.getString(2)));
        if (found.isEmpty()) {
            throw new IllegalStateException(table + " has no row with " + key + " " + row);
        }
        Stored stored = found.get(0);
        if (stored.token() < token) {
            return true;
        }
        if (stored.token() > token || !acquisition.equals(stored.acquisition())) {
            throw new StaleTokenException(table + " " + row, token, stored.token());
        }
        return !onlyToken && !mayOmitUnchangedRows();
    }

    /** With {@code useAffectedRows}, MySQL and MariaDB count only changed rows. */
    private boolean mayOmitUnchangedRows() {
        String product =
                jdbc.execute((Connection connection) -> connection.getMetaData().getDatabaseProductName());
        return "MySQL".equals(product) || "MariaDB".equals(product);
    }

    private static PreparedStatement prepare(Connection connection, String sql, Object... arguments)
            throws SQLException {
        PreparedStatement statement = connection.prepareStatement(sql);
        try {
            new ArgumentPreparedStatementSetter(arguments).setValues(statement);
            return statement;
        } catch (SQLException | RuntimeException e) {
            JdbcUtils.closeStatement(statement);
            throw e;
        }
    }

    /** MySQL compares a string column with a number numerically, so 42 would match 042; PostgreSQL refuses it. */
    private Object keyValue(Connection connection, Names sql, Object row) throws SQLException {
        if (!(row instanceof Number)) {
            return row;
        }
        Boolean isString = keyIsString;
        if (isString == null) {
            try (Statement statement = connection.createStatement();
                    ResultSet empty =
                            statement.executeQuery("SELECT " + sql.key() + " FROM " + sql.table() + " WHERE 1 = 0")) {
                isString = STRING_TYPES.contains(empty.getMetaData().getColumnType(1));
            }
            keyIsString = isString;
        }
        if (!isString) {
            return row;
        }
        return row instanceof BigDecimal decimal ? decimal.toPlainString() : row.toString();
    }

    private Names quoteNames(Connection connection) throws SQLException {
        DatabaseMetaData database = connection.getMetaData();
        return new Names(
                quote(database, table),
                quote(database, key),
                quote(database, tokenColumn),
                quote(database, leaseColumn));
    }

    /** Quotes a name so that it means the same as without quotes, which in some databases changes its case. */
    private static String quote(DatabaseMetaData database, String name) throws SQLException {
        // A database without quoting reports a space.
        String quote = database.getIdentifierQuoteString().strip();
        String stored = name;
        if (database.storesUpperCaseIdentifiers()) {
            stored = name.toUpperCase(Locale.ROOT);
        } else if (database.storesLowerCaseIdentifiers()) {
            stored = name.toLowerCase(Locale.ROOT);
        }
        return quote + stored.replace(".", quote + "." + quote) + quote;
    }

    private static String requireIdentifier(String name) {
        if (!IDENTIFIER.matcher(name).matches()) {
            throw new IllegalArgumentException(
                    "\"" + name + "\" is not a valid table or column name; use only letters, digits, _ and $");
        }
        return name;
    }

    @Override
    public String toString() {
        return "JdbcTokenGuard[" + table + "." + key + "]";
    }
}
