package dev.holdfast.lock.postgresql;

import java.sql.SQLException;
import java.util.regex.Pattern;

/** The statements that change the sequence or the lock table without the function in {@code schema.sql}. */
final class PostgresMaintenance {
    /** The time for which the function reserves a free lock for each waiter. */
    private static final String TURN = Pattern.compile("turn CONSTANT interval := ('[^']+')")
            .matcher(PostgresSchema.script())
            .results()
            .findFirst()
            .orElseThrow()
            .group(1);

    private static final String DELETE_EXPIRED = """
            DELETE FROM holdfast_locks WHERE (namespace, name) IN (
                SELECT namespace, name FROM holdfast_locks
                WHERE expires_at + cardinality(waiters) * interval %s < now() LIMIT 5000 FOR UPDATE SKIP LOCKED)""".formatted(TURN);

    private static final String RAISE_TOKENS = """
            SELECT pg_advisory_xact_lock(1752132708, 1);
            SELECT setval('holdfast_tokens', greatest(nextval('holdfast_tokens'),
                coalesce(nullif(?, 0), (extract(epoch FROM clock_timestamp()) * 1000000)::bigint)))""";

    private PostgresMaintenance() {}

    /** Deletes the rows of crashed holders, once all their waiters have missed their turns. */
    static void deleteExpiredRows(PostgresSession session, String schema) throws SQLException {
        session.update(schema, DELETE_EXPIRED);
    }

    /** Raises the sequence to a floor, or to the server's time in microseconds if the floor is 0. Never lowers it. */
    static void raiseTokens(PostgresSession session, String schema, long floor) throws SQLException {
        session.update(schema, RAISE_TOKENS, floor);
    }
}
