package dev.holdfast.lock.postgresql;

import dev.holdfast.lock.postgresql.LockFunction.Operation;
import dev.holdfast.lock.spi.support.Deadlines;
import java.sql.SQLException;
import java.time.Duration;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * Acquires or releases one exclusive lock with one statement, which needs much less server time than a batch of one.
 *
 * <p>The statement inserts the row of a free lock, or deletes a row without waiters, and otherwise calls the function.
 * It takes the function's advisory locks before it reads the clock or draws a token. Its snapshot is older than those
 * locks, but never decides alone: the primary key checks an insert, and a delete checks a changed row again.
 *
 * <p>A grant waits for the WAL flush, which also covers all earlier commits. A refusal and a holder's release of a
 * short lease do not. A crash can thus only drop a waiter, who joins again, or keep a lock until that lease ends.
 */
final class SingleStatement {
    /** A crash must not keep a released lock taken for longer than the declared bound for a dead holder. */
    private static final Duration MAX_UNFLUSHED_LEASE = PostgresGuarantees.DECLARED.orphanBound();

    // In all statements, $1 is the namespace, $2 the name and $3 the owner ID.

    private static final String TRY_LOCK_NAME = """
            CASE WHEN pg_try_advisory_xact_lock_shared(1752132708, 1)
                THEN pg_try_advisory_xact_lock(hashtextextended($1 || '/' || encode($2, 'hex'), 0)) END""";

    /**
     * The value of {@code declined} is true for another server, other session settings or a stale queue. Otherwise it
     * is null if the lock has no row. No guarantee therefore depends on the session, and polls draw no tokens.
     */
    private static final String ACQUIRE = """
            WITH declined AS MATERIALIZED (
                SELECT %s <> $7::bigint OR current_database() <> $8::text
                    OR current_setting('search_path') <> quote_ident($9::text)
                    OR current_setting('transaction_isolation') <> 'read committed'
                    OR (SELECT %s FROM holdfast_locks WHERE namespace = $1::text AND name = $2::bytea)),
            granted AS (
                INSERT INTO holdfast_locks (namespace, name, owner, token, expires_at, waiters, overtaken)
                SELECT $1, $2, $3::text, nextval('holdfast_tokens'), clock_timestamp() + $4::bigint * interval '1 ms', '{}', 0
                WHERE CASE WHEN (TABLE declined) IS NULL THEN %s END
                ON CONFLICT (namespace, name) DO NOTHING RETURNING token)
            SELECT result, set_config('synchronous_commit', CASE WHEN result > 0 THEN %s ELSE 'off' END, true)
            FROM (SELECT coalesce((TABLE granted), CASE WHEN (TABLE declined) IS NOT TRUE
                THEN holdfast_apply_v1($5::text, $1, $2, $3, $4, nullif($6::text, '')) END)) applied (result)""".formatted(
                    PostgresProbe.STARTED_AT, LockFunction.STALE_QUEUE, TRY_LOCK_NAME, PostgresSession.DURABLE_COMMIT);

    /** Returns null if the owner holds no lock. A batch then verifies that this server is the probed one. */
    private static final String RELEASE = """
            WITH released AS (
                DELETE FROM holdfast_locks
                WHERE namespace = $1::text AND name = $2::bytea AND owner = $3::text AND waiters = '{}'
                    AND CASE WHEN %s THEN expires_at > clock_timestamp() END
                RETURNING token)
            SELECT coalesce((TABLE released), nullif(holdfast_apply_v1('release', $1, $2, $3, 0, NULL), 0)),
                set_config('synchronous_commit', CASE WHEN $4::boolean THEN %s ELSE 'off' END, true)""".formatted(TRY_LOCK_NAME, PostgresSession.DURABLE_COMMIT);

    private SingleStatement() {}

    /** Returns the result that the function defines, or null if the operation must run as a batch. */
    static @Nullable Long apply(
            PostgresSession session, Operation operation, String namespace, PostgresMonitor.Snapshot probed)
            throws SQLException {
        if (operation.shared()) {
            return null;
        }
        return switch (operation.type()) {
            case "try", "acquire" ->
                session.queryAlone(
                        probed.schema(),
                        ACQUIRE,
                        namespace,
                        operation.nameBytes(),
                        operation.owner(),
                        Deadlines.ceilMillis(operation.lease()),
                        operation.type(),
                        Objects.requireNonNullElse(operation.argument(), ""),
                        probed.grantingProcess(),
                        probed.probe().database().name(),
                        probed.schema());
            // Revocations and abandoned attempts have no lease. They run as a batch, which always flushes.
            case "release" ->
                operation.lease().isZero()
                        ? null
                        : session.queryAlone(
                                probed.schema(),
                                RELEASE,
                                namespace,
                                operation.nameBytes(),
                                operation.owner(),
                                operation.lease().compareTo(MAX_UNFLUSHED_LEASE) > 0);
            default -> null;
        };
    }
}
