package dev.holdfast.lock.mysql.internal.named;

import dev.holdfast.lock.mysql.internal.server.MySqlDialect;
import dev.holdfast.lock.mysql.internal.server.MySqlErrors;
import dev.holdfast.lock.mysql.internal.server.MySqlGuarantees.Assessment;
import dev.holdfast.lock.mysql.internal.server.MySqlSettings;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.sql.Statement;
import java.util.OptionalLong;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * Issues fencing tokens from a table. The table has 64 counters, called slots, so that grants of different locks rarely
 * wait for each other's commit. Tokens are drawn only while the session holds the named lock, and a slot never
 * decreases, so the tokens of each lock rise.
 */
final class MySqlCounter {
    static final String TABLE = "holdfast_token";

    static final String CREATE_TABLE = "CREATE TABLE IF NOT EXISTS " + TABLE
            + " (slot TINYINT UNSIGNED NOT NULL PRIMARY KEY, token BIGINT NOT NULL) ENGINE=InnoDB";

    static final String INSERT_ROWS = "INSERT IGNORE INTO " + TABLE + " (slot, token) VALUES "
            + IntStream.range(0, MySqlNames.SLOTS)
                    .mapToObj(slot -> "(" + slot + ", 0)")
                    .collect(Collectors.joining(", "));

    /** The highest value to which the counters can be raised. It leaves half of BIGINT's range for later grants. */
    static final long MAX_FLOOR = 1L << 62;

    /** Microseconds since the epoch, independent of the session's time zone. */
    private static final String NOW_MICROS = "TIMESTAMPDIFF(MICROSECOND,'1970-01-01',UTC_TIMESTAMP(6))";

    /** A counter this large has followed the clock; the value is a time in 2001. */
    private static final long MIN_CLOCK_TOKEN = 1_000_000_000_000_000L;

    private final MySqlSettings settings;
    private final ServerMonitor monitor;

    /** Whether the table has counted up from 0, so that its unused slots must stay small too. */
    private volatile boolean countsFromZero;

    MySqlCounter(MySqlSettings settings, ServerMonitor monitor) {
        this.settings = settings;
        this.monitor = monitor;
    }

    /** Creates the table if necessary and checks that the user may update it, so that errors surface at open. */
    int prepare(MySqlSession session) throws SQLException {
        return repeatAfterConflict(session, this::prepareOnce);
    }

    /** Creates the table for a client without tokens, because it tells other clients the mode. */
    static boolean markSchema(MySqlSession session) throws SQLException {
        try {
            return queryIfTableExists(session, "SELECT COUNT(*) FROM " + TABLE) == null
                    && session.statement().execute(CREATE_TABLE);
        } catch (SQLException e) {
            // Such a client needs no privilege, and must open during a backup.
            if (MySqlErrors.endsSession(e)) {
                throw e;
            }
            return false;
        }
    }

    /** Clients that create the rows together can deadlock, and on Galera one client's DDL aborts the others' statements. */
    private static <T> T repeatAfterConflict(MySqlSession session, MySqlSession.Request<T> request)
            throws SQLException {
        while (true) {
            try {
                return request.run(session);
            } catch (SQLException e) {
                if (!MySqlErrors.isConflict(e) || session.isPastDeadline()) {
                    throw e;
                }
            }
        }
    }

    private int prepareOnce(MySqlSession session) throws SQLException {
        if (!isComplete(session)) {
            create(session);
        }
        try {
            String anySmall = "SELECT MAX(token) FROM " + TABLE + " WHERE token>0 AND token<" + MIN_CLOCK_TOKEN;
            countsFromZero = queryIfTableExists(session, anySmall) != null;
            return session.statement()
                    .executeUpdate("UPDATE " + TABLE + " SET token=token WHERE slot=" + MySqlNames.SLOTS);
        } catch (SQLException e) {
            // The server checks the privilege before it waits for a table that a backup has locked.
            if (e.getErrorCode() == MySqlErrors.LOCK_WAIT_TIMEOUT) {
                return 0;
            }
            throw e;
        }
    }

    private static boolean isComplete(MySqlSession session) throws SQLException {
        Long rows = queryIfTableExists(session, "SELECT COUNT(*) FROM " + TABLE + " WHERE slot<" + MySqlNames.SLOTS);
        return rows != null && rows == MySqlNames.SLOTS;
    }

    /** Returns the last token of a slot, or null if its row is missing. */
    static @Nullable Long currentValue(MySqlSession session, int slot) throws SQLException {
        return queryIfTableExists(session, "SELECT MAX(token) FROM " + TABLE + " WHERE slot=" + slot);
    }

    private static @Nullable Long queryIfTableExists(MySqlSession session, String query) throws SQLException {
        try {
            return session.queryLong(query);
        } catch (SQLException e) {
            if (e.getErrorCode() == MySqlErrors.NO_SUCH_TABLE) {
                return null;
            }
            throw e;
        }
    }

    private void create(MySqlSession session) throws SQLException {
        if (settings.createTable() == MySqlSettings.CreateTable.FALSE) {
            throw new SQLException(
                    "the table " + TABLE + " does not exist or lacks rows, and create-table is false; as the owner of"
                            + " the schema, run: " + CREATE_TABLE + "; " + INSERT_ROWS,
                    "42S02",
                    MySqlErrors.NO_SUCH_TABLE);
        }
        countsFromZero = false;
        session.statement().execute(CREATE_TABLE);
        // A lazy client first gets here during an acquire.
        repeatAfterConflict(session, same -> same.statement().execute(INSERT_ROWS));
    }

    /**
     * Commits and returns one token for each element of {@code slots}, normally with one statement.
     *
     * @param namedLock one of the locks. The session took them together, so it holds either all of them or none
     */
    long[] nextTokens(MySqlSession session, int[] slots, String namedLock) throws SQLException {
        Assessment before = monitor.assessment();
        long[] tokens = new long[slots.length];
        long highest = slots.length == 1 ? 0 : incrementTogether(session, slots, namedLock);
        int[] issued = new int[MySqlNames.SLOTS];
        for (int i = 0; i < slots.length; i++) {
            tokens[i] = highest > 0 ? highest - issued[slots[i]]++ : nextToken(session, slots[i], namedLock);
        }
        monitor.requireReplicated(session, before);
        return tokens;
    }

    /**
     * Sets the slots to one new value, because an UPDATE can return only one. The value is high enough to leave room
     * for the tokens of each slot above all previous values. Returns 0 unless every slot was updated. Reading the slots
     * afterwards is no alternative: it can see another session's increment before that is durable.
     */
    private long incrementTogether(MySqlSession session, int[] slots, String namedLock) throws SQLException {
        int[] counts = new int[MySqlNames.SLOTS];
        int extra = 0;
        for (int slot : slots) {
            extra = Math.max(extra, counts[slot]++);
        }
        int[] distinct = IntStream.of(slots).distinct().toArray();
        String table = TABLE + " FORCE INDEX (PRIMARY)";
        String inSlots =
                IntStream.of(distinct).mapToObj(Integer::toString).collect(Collectors.joining(",", "slot IN (", ")"));
        // The forced index makes every client lock only these rows, in ascending order, which rules out deadlocks.
        String sql = "UPDATE (SELECT MAX(token) AS highest FROM " + table + " WHERE " + inSlots
                + " FOR UPDATE) AS batch"
                + " STRAIGHT_JOIN " + table + " SET token=LAST_INSERT_ID(" + nextValue("highest") + "+" + extra + ")"
                + " WHERE " + inSlots + " AND token<=highest AND " + MySqlDialect.holds(namedLock);
        return update(session, sql, distinct.length);
    }

    /**
     * Waits for a named lock and commits its token, with two statements in one request. The server starts the second
     * only after the wait, so no table or row is locked meanwhile. {@code GET_LOCK} inside the {@code UPDATE} would
     * keep the table open, so that a backup's global read lock would stall all writers. A stored procedure would need
     * further privileges.
     *
     * @return the token, or empty if the lock is busy
     */
    OptionalLong lockAndGetToken(MySqlSession session, int slot, String namedLock, long waitMillis)
            throws SQLException {
        Assessment before = monitor.assessment();
        boolean locked;
        long token = 0;
        try {
            Statement statement = session.statement();
            statement.execute(
                    session.locks().lockQuery(namedLock, waitMillis) + ";" + increment(slot, namedLock),
                    Statement.RETURN_GENERATED_KEYS);
            locked = NamedLocks.wasGranted(statement.getResultSet());
            if (!statement.getMoreResults() && statement.getUpdateCount() == 1) {
                token = lastInsertId(statement);
            }
        } catch (SQLException e) {
            if (e.getErrorCode() != MySqlErrors.NO_SUCH_TABLE) {
                throw e;
            }
            create(session);
            locked = session.test(MySqlDialect.holds(namedLock));
        }
        if (!locked) {
            return OptionalLong.empty();
        }
        token = token > 0 ? token : nextToken(session, slot, namedLock);
        monitor.requireReplicated(session, before);
        return OptionalLong.of(token);
    }

    /** Commits and returns the next token of a slot. Throws if the session does not hold the named lock. */
    private long nextToken(MySqlSession session, int slot, String namedLock) throws SQLException {
        long token = update(session, increment(slot, namedLock), 1);
        if (token > 0) {
            return token;
        }
        if (!session.test(MySqlDialect.holds(namedLock))) {
            throw MySqlErrors.wrongSession();
        }
        create(session);
        token = update(session, increment(slot, namedLock), 1);
        if (token > 0) {
            return token;
        }
        throw new SQLException(
                "row " + slot + " of " + TABLE + " cannot be incremented", "HY000", MySqlErrors.NO_SUCH_TABLE);
    }

    private String increment(int slot, String namedLock) {
        return "UPDATE " + TABLE + " SET token=LAST_INSERT_ID(" + nextValue("token") + ") WHERE slot=" + slot + " AND "
                + MySqlDialect.holds(namedLock);
    }

    private static long lastInsertId(Statement statement) throws SQLException {
        try (ResultSet keys = statement.getGeneratedKeys()) {
            keys.next();
            return keys.getLong(1);
        }
    }

    /** Returns the new value, or 0 if a row is missing or the session does not hold the named lock. */
    private static long update(MySqlSession session, String sql, int expectedRows) throws SQLException {
        try {
            Statement statement = session.statement();
            return statement.executeUpdate(sql, Statement.RETURN_GENERATED_KEYS) == expectedRows
                    ? lastInsertId(statement)
                    : 0;
        } catch (SQLException e) {
            if (e.getErrorCode() == MySqlErrors.NO_SUCH_TABLE) {
                return 0;
            }
            throw e;
        }
    }

    /** A server that loses commits would repeat tokens, but its clock has passed them by the time it is back. */
    private String nextValue(String last) {
        if (settings.tokens() == MySqlSettings.Tokens.COUNTER) {
            return last + "+1";
        }
        String fromClock = "GREATEST(" + last + "+1," + NOW_MICROS + ")";
        // A promoted replica can seem durable but lack the latest tokens, so a large counter keeps following the clock.
        // An unused table starts there, because it may replace one whose tokens are stored.
        String small = last + " BETWEEN " + (countsFromZero ? 0 : 1) + " AND " + (MIN_CLOCK_TOKEN - 1);
        return monitor.assessment().mayLoseTokens() ? fromClock : "IF(" + small + "," + last + "+1," + fromClock + ")";
    }

    /** Raises every slot to at least the floor in one statement, and returns how many slots were below it. */
    int raiseTo(MySqlSession session, long floor) throws SQLException {
        monitor.requireUsable(session);
        if (!isComplete(session)) {
            create(session);
        }
        return session.statement().executeUpdate("UPDATE " + TABLE + " SET token=" + floor + " WHERE token<" + floor);
    }
}
