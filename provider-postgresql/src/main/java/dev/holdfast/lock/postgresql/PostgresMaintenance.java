package dev.holdfast.lock.postgresql;

import java.sql.SQLException;
import java.util.regex.Pattern;

/** The statements that change the sequence or the lock table without the functions in {@code schema.sql}. */
final class PostgresMaintenance {
    /** The time for which the function reserves a free lock for each waiter, as an SQL literal. */
    static final String TURN = Pattern.compile("turn CONSTANT interval := ('[^']+')")
            .matcher(PostgresSchema.script())
            .results()
            .findFirst()
            .orElseThrow()
            .group(1);

    /** Keeps housekeeping from waiting for a standby. The commit of the next grant also covers the earlier WAL. */
    static final String COMMIT_LOCALLY = "SELECT set_config('synchronous_commit', 'local', true);\n";

    /** Has no join, which would scan the table once per row if the table was empty when it was last analyzed. */
    private static final String DELETE_EXPIRED = """
            DELETE FROM holdfast_locks WHERE ctid = ANY (ARRAY(
                SELECT ctid FROM holdfast_locks
                WHERE expires_at + least(cardinality(waiters), 1) * interval %s < now()
                LIMIT 5000 FOR UPDATE SKIP LOCKED))""".formatted(TURN);

    private static final String RAISE_TOKENS = """
            SELECT pg_advisory_xact_lock(1752132708, 1);
            SELECT setval('holdfast_tokens', greatest(nextval('holdfast_tokens'), %s))""";

    private static final String CLOCK = "(extract(epoch FROM clock_timestamp()) * 1000000)::bigint";

    /**
     * Draws a token, because the documented privileges do not allow reading the sequence. The first lock keeps a second
     * client from drawing 2 and granting before the sequence is set. The second excludes other raises, but no grants.
     * A large sequence can be near the clock, so it is set only if no grant runs, which would show it to be current.
     */
    private static final String START_TOKENS = """
            SELECT pg_advisory_xact_lock(1752132708, 3), pg_advisory_xact_lock_shared(1752132708, 1);
            SELECT setval('holdfast_tokens', greatest(nextval('holdfast_tokens'), %s))
            FROM nextval('holdfast_tokens') AS drawn
            WHERE CASE WHEN drawn < 1e15 THEN drawn = 1 ELSE pg_try_advisory_xact_lock(1752132708, 1) END""".formatted(CLOCK);

    private PostgresMaintenance() {}

    /**
     * Deletes the rows of crashed holders, once the first waiter has missed its turn. Throws only if the connection is
     * unusable, because locks work without this cleanup.
     */
    static void deleteExpiredRows(PostgresSession session, String schema) throws SQLException {
        try {
            session.update(schema, COMMIT_LOCALLY + DELETE_EXPIRED);
        } catch (SQLException e) {
            if (PostgresErrors.needsNewConnection(e)) {
                throw e;
            }
            PostgresErrors.LOG.log(System.Logger.Level.DEBUG, "Deleting expired rows failed", e);
        }
    }

    /** Raises the sequence to a floor. Never lowers it. */
    static void raiseTokens(PostgresSession session, String schema, long floor, PostgresSettings settings)
            throws SQLException {
        session.update(schema, settings.commitSetting() + RAISE_TOKENS.formatted("?::bigint"), floor);
    }

    /** Returns the number of the sequence's file, which changes when the sequence is restarted or created again. */
    static long sequenceFile(PostgresSession session, String schema) throws SQLException {
        return session.query(schema, "SELECT pg_relation_filenode('holdfast_tokens')", row -> row.getLong(1))
                .get(0);
    }

    /**
     * Raises a sequence to the server's time if it is unused or has started there, because it may replace one whose
     * tokens are stored.
     */
    static void startTokensAtClock(PostgresSession session, String schema) throws SQLException {
        session.update(schema, COMMIT_LOCALLY + START_TOKENS);
    }

    /** Raises the sequence to the server's time in microseconds. Never lowers it. */
    static void raiseTokensToClock(PostgresSession session, String schema) throws SQLException {
        session.update(schema, COMMIT_LOCALLY + RAISE_TOKENS.formatted(CLOCK));
    }
}
