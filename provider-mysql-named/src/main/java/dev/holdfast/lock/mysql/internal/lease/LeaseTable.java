package dev.holdfast.lock.mysql.internal.lease;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.holdfast.lock.LockStatus;
import dev.holdfast.lock.spi.support.Deadlines;
import dev.holdfast.lock.spi.support.NameHashing;
import dev.holdfast.lock.spi.support.PollingBackend.Grant;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.sql.Statement;
import java.time.Duration;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;

/**
 * The statements on the leases of one namespace. {@link BatchStatements} applies the same rules to several leases at once.
 *
 * <p><b>Exclusion.</b> Each statement tests and changes a row under InnoDB's row lock. On Galera, only the first of two
 * concurrent changes of a row commits. A statement sees the time at which it started, so a delay can make a free lock
 * seem busy, but never the reverse. The client counts a lease from before its request.
 *
 * <p>Every acquire and renewal moves the expiry by at least a microsecond. Its confirmation is therefore a
 * commit, which a replica or a Galera minority cannot give, and which the driver counts even with {@code
 * useAffectedRows}.
 *
 * <p><b>Tokens.</b> A new token exceeds the row's token and the floor. A row is deleted only after the floor has reached
 * its token. An acquire holds a shared lock on the floor, so it cannot combine an old floor with a deleted row. Neither
 * step depends on the clock, which only keeps tokens rising after a server has lost commits.
 *
 * <p>Text reaches the server as hexadecimal literals, which no character set or SQL mode can change.
 */
final class LeaseTable {
    /** Local time would repeat an hour when summer time ends. */
    static final String NOW = "UTC_TIMESTAMP(6)";

    static final String HELD = "(owner IS NOT NULL AND expires_at > " + NOW + ")";
    private static final String IDLE = "expires_at < " + NOW + " - INTERVAL 1 MINUTE";
    static final String CLOCK_TOKEN = "TIMESTAMPDIFF(MICROSECOND, '1970-01-01', " + NOW + ")";
    static final String ABOVE_FLOOR =
            "COALESCE((SELECT token FROM holdfast_lease_floor WHERE id = 1 LOCK IN SHARE MODE), 0) + 1";

    /**
     * Is true on a writable server, and fails the statement with an overflow on a read-only one. The server itself lets
     * privileged users write, so they could go on locking on a demoted primary. A false condition would look like a
     * busy or lost lock, and SQL has no function that raises an error.
     */
    static final String WRITABLE = "~0 + (CAST(@@global.read_only AS CHAR) NOT IN ('0', 'OFF')) > 0";

    /** Keeps the row, because it has the token. The expiry then tells how long the name has been unused. */
    static final String FREE = "owner = NULL, expires_at = " + NOW;

    static final String INSERT = "INSERT INTO holdfast_lease (id, namespace, name, owner, token, expires_at) VALUES ";

    private static final int NO_SUCH_TABLE = 1146;
    private static final int READ_ONLY = 1290;
    private static final int OUT_OF_RANGE = 1690;

    /** The generated key of an acquire that finds the lock busy. It exceeds every token. */
    private static final long BUSY = 9_000_000_000_000_000_000L;

    /** Reports that a response does not tell which locks the statement has changed. */
    static final class MissingKeyException extends RuntimeException {
        private static final long serialVersionUID = 1L;

        MissingKeyException() {
            super("The server's response has no generated key; remove any trigger on holdfast_lease");
        }
    }

    private final String namespace;
    private final String lowestToken;

    LeaseTable(String namespace, boolean clockTokens) {
        this.namespace = namespace;
        this.lowestToken = clockTokens ? "GREATEST(" + CLOCK_TOKEN + ", " + ABOVE_FLOOR + ")" : ABOVE_FLOOR;
    }

    /**
     * Takes a lock and returns its token, or returns empty if it is busy.
     *
     * <p>The server returns the last argument of {@code LAST_INSERT_ID} as the generated key. The
     * assignments give the same result whether or not each sees those before it, which depends on MariaDB's SQL mode.
     */
    OptionalLong take(Statement statement, String name, String owner, Duration lease) throws SQLException {
        String me = text(owner);
        String granted = "IF(" + HELD + ", IF(owner = " + me + ", token, " + BUSY + "), GREATEST(token + 1, "
                + lowestToken + "))";
        String id = "IF(" + WRITABLE + ", " + id(name) + ", NULL)";
        String sql = INSERT + row(id, name, owner, "LAST_INSERT_ID(" + lowestToken + ")", lease)
                + " ON DUPLICATE KEY UPDATE token = GREATEST(token, LAST_INSERT_ID(" + granted + ") MOD " + BUSY + "),"
                + " owner = IF(" + HELD + ", owner, " + me + "),"
                + " expires_at = IF(" + HELD + " AND owner <> " + me + ", expires_at, " + extended(lease) + ")";
        // With useAffectedRows, a driver reports neither a row nor a key for a busy lock.
        if (writeWithKey(statement, sql) == 0) {
            return OptionalLong.empty();
        }
        long key = generatedKey(statement);
        return key == BUSY ? OptionalLong.empty() : OptionalLong.of(key);
    }

    /** Returns a row for {@link #INSERT}. The ID and the token are SQL expressions. */
    String row(String id, String name, String owner, String token, Duration lease) {
        return "(" + String.join(", ", id, text(namespace), text(name), text(owner), token, after(lease)) + ")";
    }

    static int writeWithKey(Statement statement, String sql) throws SQLException {
        try {
            return statement.executeUpdate(sql, Statement.RETURN_GENERATED_KEYS);
        } catch (SQLException e) {
            throw explained(e);
        }
    }

    static long generatedKey(Statement statement) throws SQLException {
        try (ResultSet keys = statement.getGeneratedKeys()) {
            long key = keys.next() ? keys.getLong(1) : 0;
            if (key <= 0) {
                throw new MissingKeyException();
            }
            return key;
        }
    }

    /** Never shortens the lease, which may include a minimum hold time. */
    boolean extend(Statement statement, Grant grant, Duration lease) throws SQLException {
        return updateLease(statement, "expires_at = " + extended(lease), heldBy(grant));
    }

    /** Commits nothing. A proxy sends a locking read to the primary, and a Galera node first syncs with the majority. */
    boolean owns(Statement statement, Grant grant) throws SQLException {
        try (ResultSet row = statement.executeQuery(
                "SELECT 1 FROM holdfast_lease WHERE " + WRITABLE + " AND " + heldBy(grant) + " FOR UPDATE")) {
            return row.next();
        } catch (SQLException e) {
            throw explained(e);
        }
    }

    boolean expireAfter(Statement statement, Grant grant, Duration remaining) throws SQLException {
        return updateLease(statement, "expires_at = " + after(remaining), heldBy(grant));
    }

    boolean free(Statement statement, String name, String owner) throws SQLException {
        return updateLease(statement, FREE, heldBy(name, owner));
    }

    /** Deletes a row without raising the floor, so the name must never be used again. */
    void delete(Statement statement, String name) throws SQLException {
        write(statement, "DELETE FROM holdfast_lease WHERE id = " + id(name) + " AND " + WRITABLE);
    }

    /** Deletes up to {@code limit} rows of any namespace that have been free for a minute, and returns how many it found. */
    static int deleteIdle(Statement statement, int limit) throws SQLException {
        List<String> ids = new ArrayList<>();
        long highest = 0;
        try (ResultSet rows =
                statement.executeQuery("SELECT id, token FROM holdfast_lease WHERE " + IDLE + " LIMIT " + limit)) {
            while (rows.next()) {
                ids.add("_ascii " + text(rows.getString(1)));
                highest = Math.max(highest, rows.getLong(2));
            }
        }
        if (!ids.isEmpty()) {
            raiseFloor(statement, highest);
            // A table scan would lock the live leases too.
            write(
                    statement,
                    "DELETE holdfast_lease FROM holdfast_lease FORCE INDEX (PRIMARY) WHERE id IN ("
                            + String.join(",", ids) + ") AND token <= " + highest + " AND " + IDLE + " AND "
                            + WRITABLE);
        }
        return ids.size();
    }

    /** Always changes the row, so that the response waits until the floor is durable. */
    static int raiseFloor(Statement statement, long floor) throws SQLException {
        return write(
                statement,
                "INSERT INTO holdfast_lease_floor (id, token) VALUES (IF(" + WRITABLE + ", 1, NULL), " + floor + ")"
                        + " ON DUPLICATE KEY UPDATE token = GREATEST(token + 1, " + floor + ")");
    }

    /** Reads a lock. With {@code onPrimary}, a proxy that sends plain queries to a replica cannot give a stale result. */
    LockStatus inspect(Statement statement, String name, boolean onPrimary) throws SQLException {
        return findHeld(statement, "id = " + id(name) + (onPrimary ? " AND " + WRITABLE + " FOR UPDATE" : "")).stream()
                .findFirst()
                .orElseGet(() -> new LockStatus(name, Optional.empty(), Optional.empty()));
    }

    List<LockStatus> heldLocks(Statement statement) throws SQLException {
        return findHeld(statement, "namespace = " + text(namespace));
    }

    private static List<LockStatus> findHeld(Statement statement, String condition) throws SQLException {
        List<LockStatus> locks = new ArrayList<>();
        try (ResultSet rows = statement.executeQuery("SELECT HEX(name), owner, token, TIMESTAMPDIFF(MICROSECOND, " + NOW
                + ", expires_at) FROM holdfast_lease WHERE " + HELD + " AND " + condition)) {
            while (rows.next()) {
                String name = new String(HexFormat.of().parseHex(rows.getString(1)), UTF_8);
                Duration remaining = Duration.of(rows.getLong(4), ChronoUnit.MICROS);
                LockStatus.Holder holder = new LockStatus.Holder(
                        rows.getString(2), OptionalLong.of(rows.getLong(3)), Optional.of(remaining));
                locks.add(new LockStatus(name, Optional.of(holder), Optional.empty()));
            }
        } catch (SQLException e) {
            // A client that only inspects has not created the table.
            if (e.getErrorCode() != NO_SUCH_TABLE) {
                throw explained(e);
            }
        }
        return locks;
    }

    private static boolean updateLease(Statement statement, String assignments, String condition) throws SQLException {
        String sql = "UPDATE holdfast_lease SET " + assignments + " WHERE " + WRITABLE + " AND " + condition;
        return write(statement, sql) > 0;
    }

    private static int write(Statement statement, String sql) throws SQLException {
        try {
            return statement.executeUpdate(sql);
        } catch (SQLException e) {
            throw explained(e);
        }
    }

    private static SQLException explained(SQLException e) {
        if (e.getErrorCode() == NO_SUCH_TABLE) {
            // An empty table would grant the locks that are still held.
            return new SQLException(
                    e.getMessage()
                            + "; wait until all leases have ended, and then open a new client, which creates the table",
                    e.getSQLState(),
                    NO_SUCH_TABLE);
        }
        // The overflow of WRITABLE becomes the error that other users get from a read-only server.
        return e.getErrorCode() == OUT_OF_RANGE
                        && String.valueOf(e.getMessage()).contains("UNSIGNED")
                ? new SQLException("the server is read-only", "HY000", READ_ONLY)
                : e;
    }

    String heldBy(Grant grant) {
        return heldBy(grant.name(), grant.owner()) + " AND token = " + grant.token();
    }

    String heldBy(String name, String owner) {
        return "id = " + id(name) + " AND owner = " + text(owner) + " AND expires_at > " + NOW;
    }

    /** A namespace contains no slash. */
    String id(String name) {
        return "'" + NameHashing.sha256Hex(namespace + "/" + name) + "'";
    }

    static String extended(Duration lease) {
        return "GREATEST(expires_at + INTERVAL 1 MICROSECOND, " + after(lease) + ")";
    }

    private static String after(Duration duration) {
        return NOW + " + INTERVAL " + 1000 * Deadlines.ceilMillis(duration) + " MICROSECOND";
    }

    private static String text(String text) {
        return "X'" + HexFormat.of().formatHex(text.getBytes(UTF_8)) + "'";
    }
}
