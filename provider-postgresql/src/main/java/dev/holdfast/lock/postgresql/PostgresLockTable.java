package dev.holdfast.lock.postgresql;

import dev.holdfast.lock.LockStatus;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.support.Deadlines;
import java.nio.charset.StandardCharsets;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * Reads the lock table, and changes it through the function in {@code schema.sql}. This class is thread-safe.
 *
 * <p>Locks are rows with a lease, because a session's advisory locks would end with their connection. One function
 * locks the name, reads the clock and draws the token, in that order and in one round trip; a single upsert would draw
 * its token before it waits for the row. Clients of different releases share the function, so a change of its behaviour
 * needs a new version in its name.
 */
final class PostgresLockTable {
    static final String RENEW = "renew";

    /** Returns NULL in place of a grant if the server is not the process that was probed. */
    private static final String APPLY = """
            SELECT CASE WHEN operation NOT IN ('try', 'acquire', 'hand-over') OR %s = ?
                    OR current_setting('transaction_read_only')::boolean
                THEN holdfast_apply_v1(operation, ?, name, owner, millis, argument) END
            FROM unnest(?::text[], ?::bytea[], ?::text[], ?::bigint[], ?::text[])
                AS request (operation, name, owner, millis, argument)""".formatted(PostgresProbe.STARTED_AT);

    private static final String SELECT = """
            SELECT name, owner, token, waiters, ceil(1000 * extract(epoch FROM expires_at - clock_timestamp())) AS millis
            FROM holdfast_locks WHERE namespace = ? AND\s""";

    /** The arguments of one call of the function, which documents them. */
    record Operation(
            String type,
            String name,
            String owner,
            Duration lease,
            @Nullable String argument) {}

    private final JdbcWorkerPool workers;
    private final PostgresMonitor monitor;
    private final String namespace;
    /** Requests are batched if they share this instance. */
    private final JdbcWorkerPool.Command<Operation, OptionalLong> apply = this::applyAll;

    PostgresLockTable(JdbcWorkerPool workers, PostgresMonitor monitor, String namespace) {
        this.workers = workers;
        this.monitor = monitor;
        this.namespace = namespace;
    }

    /** Applies an operation and returns the function's result. */
    long apply(Operation operation, long deadline) throws BackendException, InterruptedException {
        return apply(operation, deadline, sent -> {});
    }

    /**
     * Applies an operation, after a new probe if the server has changed.
     *
     * @param onSubmit receives the future result of each request, which may complete after this method has thrown
     */
    long apply(Operation operation, long deadline, Consumer<CompletableFuture<?>> onSubmit)
            throws BackendException, InterruptedException {
        for (boolean probed = false; ; probed = true) {
            JdbcWorkerPool.Request<Operation, OptionalLong> request = submit(operation, deadline);
            onSubmit.accept(request.result);
            try {
                OptionalLong result = workers.await(request);
                if (result.isPresent()) {
                    return result.getAsLong();
                }
            } catch (BackendException e) {
                if (probed || !PostgresErrors.isMissingObject(e)) {
                    throw e;
                }
            }
            monitor.refresh(deadline);
        }
    }

    /** Queues an operation without blocking. A renewal goes ahead of other operations. */
    JdbcWorkerPool.Request<Operation, OptionalLong> submit(Operation operation, long deadline) {
        return workers.submitAll(apply, List.of(operation), operation.type().equals(RENEW), deadline)
                .get(0);
    }

    List<JdbcWorkerPool.Request<Operation, OptionalLong>> submitRenewals(List<Operation> renewals, long deadline) {
        return workers.submitAll(apply, renewals, true, deadline);
    }

    private List<OptionalLong> applyAll(PostgresSession session, List<Operation> operations) throws SQLException {
        // All clients lock names in the same order, so their batches cannot deadlock.
        List<Integer> order = IntStream.range(0, operations.size())
                .boxed()
                .sorted(Comparator.comparing(i -> operations.get(i).name()))
                .toList();
        List<Operation> sorted = order.stream().map(operations::get).toList();
        PostgresMonitor.Snapshot probed = monitor.snapshot();
        List<OptionalLong> rows = session.query(
                probed.schema(),
                APPLY,
                row -> row.getObject(1) == null ? OptionalLong.empty() : OptionalLong.of(row.getLong(1)),
                probed.grantingProcess(),
                namespace,
                sorted.stream().map(Operation::type).toArray(String[]::new),
                sorted.stream().map(each -> bytes(each.name())).toArray(byte[][]::new),
                sorted.stream().map(Operation::owner).toArray(String[]::new),
                sorted.stream()
                        .mapToLong(each -> Deadlines.ceilMillis(each.lease()))
                        .toArray(),
                sorted.stream().map(Operation::argument).toArray(String[]::new));
        List<OptionalLong> results = new ArrayList<>(rows);
        for (int i = 0; i < order.size(); i++) {
            results.set(order.get(i), rows.get(i));
        }
        return results;
    }

    LockStatus inspect(String name, long deadline) throws BackendException, InterruptedException {
        return select("name = ?", deadline, namespace, bytes(name)).stream()
                .findFirst()
                .orElseGet(() -> new LockStatus(name, Optional.empty(), Optional.of(List.of())));
    }

    List<LockStatus> heldLocks(long deadline) throws BackendException, InterruptedException {
        return select("owner IS NOT NULL", deadline, namespace).stream()
                .filter(status -> status.holder().isPresent())
                .toList();
    }

    private List<LockStatus> select(String condition, long deadline, Object... parameters)
            throws BackendException, InterruptedException {
        return workers.call(
                session -> session.query(
                        monitor.snapshot().schema(), SELECT + condition, PostgresLockTable::status, parameters),
                deadline);
    }

    private static LockStatus status(ResultSet row) throws SQLException {
        String owner = row.getString("owner");
        long millis = row.getLong("millis");
        return new LockStatus(
                new String(row.getBytes("name"), StandardCharsets.UTF_8),
                owner == null || millis <= 0
                        ? Optional.empty()
                        : Optional.of(new LockStatus.Holder(
                                owner, OptionalLong.of(row.getLong("token")), Optional.of(Duration.ofMillis(millis)))),
                Optional.of(List.of((String[]) row.getArray("waiters").getArray())));
    }

    private static byte[] bytes(String name) {
        return name.getBytes(StandardCharsets.UTF_8);
    }
}
