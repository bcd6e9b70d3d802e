package dev.holdfast.lock.mysql.internal.named;

import dev.holdfast.lock.mysql.internal.server.DriverObjects;
import dev.holdfast.lock.mysql.internal.server.MySqlDialect;
import dev.holdfast.lock.mysql.internal.server.MySqlErrors;
import dev.holdfast.lock.mysql.internal.server.SqlSession;
import java.sql.PreparedStatement;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Takes, releases and checks named locks in one session. Only the thread that uses the session may call it. */
final class NamedLocks {
    /** The number of lock attempts after which preparing statements is worth two extra round trips. */
    private static final int PREPARE_THRESHOLD = 16;

    private final MySqlSession session;
    private int lockAttempts;
    private @Nullable PreparedStatement preparedLock;
    private @Nullable PreparedStatement preparedUnlock;

    NamedLocks(MySqlSession session) {
        this.session = session;
    }

    /** Counts a lock attempt, and prepares the frequent statements of a busy session, one per attempt. */
    void prepareIfBusy() throws SQLException {
        lockAttempts++;
        if (lockAttempts == PREPARE_THRESHOLD) {
            preparedLock = session.prepare(session.dialect().getLock(session.key(), "?", 0));
        } else if (lockAttempts == PREPARE_THRESHOLD + 1) {
            preparedUnlock = session.prepare(session.dialect().releaseLock(session.key(), "?"));
        }
    }

    /**
     * Tries to take a named lock, and returns whether it succeeded.
     *
     * @param waitMillis how long the server waits for the holder; the wait may end up to a second earlier
     */
    boolean lock(String namedLock, long waitMillis) throws SQLException {
        PreparedStatement prepared = preparedLock;
        return wasGranted(
                waitMillis == 0 && prepared != null
                        ? query(prepared, namedLock)
                        : session.statement().executeQuery(lockQuery(namedLock, waitMillis)));
    }

    /** Returns the query that {@link #lock} runs, and whose result {@link #wasGranted} reads. */
    String lockQuery(String namedLock, long waitMillis) {
        return session.dialect().getLock(session.key(), "'" + namedLock + "'", waitMillis);
    }

    static boolean wasGranted(ResultSet result) throws SQLException {
        Long granted = SqlSession.firstLong(result);
        if (granted == null) {
            throw lockFailed();
        }
        MySqlDialect.checkGuard(granted);
        return granted == 1;
    }

    private static SQLException lockFailed() {
        return new SQLException(
                "GET_LOCK returned NULL: the statement failed or was killed", "HY000", MySqlErrors.QUERY_KILLED);
    }

    /** Tries to take distinct named locks in one statement, without waiting, and returns which ones it took. */
    List<Boolean> lockAll(List<String> namedLocks) throws SQLException {
        if (namedLocks.size() == 1) {
            return List.of(lock(namedLocks.get(0), 0));
        }
        String results = queryEach(session.dialect().getLocks(session.key(), namedLocks));
        if (results.indexOf(MySqlDialect.NULL_RESULT) >= 0) {
            throw lockFailed();
        }
        return successes(results);
    }

    /** Releases a named lock, and returns whether this session held it. */
    boolean unlock(String namedLock) throws SQLException {
        PreparedStatement prepared = preparedUnlock;
        Long result = prepared != null
                ? SqlSession.firstLong(query(prepared, namedLock))
                : session.queryLong(session.dialect().releaseLock(session.key(), "'" + namedLock + "'"));
        if (result == null) {
            return false;
        }
        MySqlDialect.checkGuard(result);
        return result == 1;
    }

    /** Releases named locks in at most one statement, and returns which ones this session held. */
    List<Boolean> unlockAll(List<String> namedLocks) throws SQLException {
        return switch (namedLocks.size()) {
            case 0 -> List.of();
            case 1 -> List.of(unlock(namedLocks.get(0)));
            default -> successes(queryEach(session.dialect().releaseLocks(session.key(), namedLocks)));
        };
    }

    /** Returns, for each named lock, whether this session holds it. */
    List<Boolean> checkOwnership(List<String> namedLocks) throws SQLException {
        try (ResultSet row =
                session.statement().executeQuery(session.dialect().checkOwnership(session.key(), namedLocks))) {
            row.next();
            MySqlDialect.checkGuard(row.getLong(1));
            List<Boolean> held = new ArrayList<>(namedLocks.size());
            for (int i = 0; i < namedLocks.size(); i++) {
                held.add(row.getInt(i + 2) == 1);
            }
            return held;
        }
    }

    /** Returns, for each named lock, whether any session holds it. */
    List<Boolean> areTaken(List<String> namedLocks) throws SQLException {
        return namedLocks.isEmpty() ? List.of() : successes(queryEach(MySqlDialect.selectTaken(namedLocks)));
    }

    private ResultSet query(PreparedStatement prepared, String namedLock) throws SQLException {
        session.applyDeadline();
        prepared.setString(1, namedLock);
        return DriverObjects.unwrap(prepared, PreparedStatement.class).executeQuery();
    }

    /** Runs a query, possibly guarded, that returns one character per named lock. */
    private String queryEach(String query) throws SQLException {
        try (ResultSet row = session.statement().executeQuery(query)) {
            row.next();
            String results = row.getString(1);
            if (results.startsWith("-")) {
                MySqlDialect.checkGuard(Long.parseLong(results));
            }
            return results;
        }
    }

    private static List<Boolean> successes(String results) {
        return results.chars().mapToObj(result -> result == '1').toList();
    }

    /** Closes the prepared statements. */
    void close() throws SQLException {
        for (PreparedStatement prepared : new PreparedStatement[] {preparedLock, preparedUnlock}) {
            if (prepared != null) {
                prepared.close();
            }
        }
    }
}
