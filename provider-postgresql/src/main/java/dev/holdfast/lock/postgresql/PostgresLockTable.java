package dev.holdfast.lock.postgresql;

import dev.holdfast.lock.LockStatus;
import dev.holdfast.lock.postgresql.LockFunction.Operation;
import dev.holdfast.lock.postgresql.LockFunction.Result;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.HoldState;
import dev.holdfast.lock.spi.TimeSource;
import dev.holdfast.lock.spi.support.Backoff;
import java.nio.charset.StandardCharsets;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** Reads the lock table, and queues operations on it for {@link LockFunction}. This class is thread-safe. */
final class PostgresLockTable {
    private static final Backoff WHILE_BLOCKED = new Backoff(Duration.ofMillis(5), Duration.ofMillis(100));

    /** Selects the live readers of the lock {@code l}, whose rows {@code schema.sql} describes. */
    private static final String READERS = """
            SELECT r.owner, r.token, r.expires_at
            FROM holdfast_locks r,
                LATERAL (SELECT int8send(l.token) || sha256(convert_to(l.namespace || '/', 'UTF8') || l.name)) p (prefix)
            WHERE l.owner = 'shared.' || l.token AND r.namespace = '~shared' AND r.name > prefix
                AND r.name < prefix || decode('ff', 'hex') AND r.expires_at > clock.at""";

    /** Reads the clock once, or a group would appear free if its first reader expired during the query. */
    private static final String SELECT = """
            WITH clock AS MATERIALIZED (SELECT clock_timestamp() AS at)
            SELECT name, waiters, coalesce(r.owner, l.owner) AS owner, coalesce(r.token, l.token) AS token,
                ceil(1000 * extract(epoch FROM coalesce(r.expires_at, l.expires_at) - clock.at)) AS millis
            FROM clock CROSS JOIN holdfast_locks l %s ON true WHERE namespace = ? AND\s""";

    /** A group whose readers' rows an operator has deleted appears under its own ID, so that it can be revoked. */
    private static final String SELECT_LOCKS =
            SELECT.formatted("LEFT JOIN LATERAL (" + READERS + " ORDER BY r.token LIMIT 1) r");

    private static final String SELECT_READERS = SELECT.formatted("JOIN LATERAL (" + READERS + ") r");

    /** The commands of one function. Requests are batched if they share a command. */
    private record Commands(
            JdbcWorkerPool.Command<Operation, Result> apply, JdbcWorkerPool.Command<Operation, Result> retry) {
        static Commands of(LockFunction function) {
            return new Commands(function::applyAll, function::retryAll);
        }
    }

    private final JdbcWorkerPool workers;
    private final PostgresMonitor monitor;
    private final String namespace;
    private final TimeSource time;
    private final Commands exclusive;
    /** Has batches of its own, so that exclusive locks never fail because this function is missing. */
    private final Commands shared;

    PostgresLockTable(JdbcWorkerPool workers, PostgresMonitor monitor, PostgresSettings settings, TimeSource time) {
        this.workers = workers;
        this.monitor = monitor;
        this.namespace = settings.namespace();
        this.time = time;
        exclusive = Commands.of(new LockFunction("holdfast_apply_v1", monitor, settings));
        shared = Commands.of(new LockFunction("holdfast_shared_v1", monitor, settings));
    }

    /** Applies an operation and returns the function's result. */
    long apply(Operation operation, long deadline) throws BackendException, InterruptedException {
        return apply(operation, deadline, sent -> {}).value();
    }

    /**
     * Applies an operation. Repeats it while another transaction blocks the lock, and after a new probe if the server
     * has changed.
     *
     * @param onSubmit receives the future result of each request, which may complete after this method has thrown
     */
    Result apply(Operation operation, long deadline, Consumer<CompletableFuture<?>> onSubmit)
            throws BackendException, InterruptedException {
        boolean probed = false;
        int blocked = 0;
        while (true) {
            JdbcWorkerPool.Request<Operation, Result> request = send(operation, blocked > 0, deadline);
            Result result;
            try {
                onSubmit.accept(request.result);
                result = workers.await(request);
            } catch (BackendException e) {
                if (probed || !PostgresErrors.isMissingObject(e)) {
                    throw e;
                }
                result = Result.OUTDATED_PROBE;
            }
            if (result.status() == Result.Status.OUTDATED_PROBE) {
                monitor.refresh(deadline);
                probed = true;
            } else if (result.status() != Result.Status.BLOCKED || !pause(++blocked, deadline)) {
                return requireApplied(result);
            }
        }
    }

    private JdbcWorkerPool.Request<Operation, Result> send(Operation operation, boolean wasBlocked, long deadline) {
        Commands commands = commandsFor(operation);
        var command = wasBlocked ? commands.retry() : commands.apply();
        // The server commits one transaction per lock at a time, so a second connection would only lengthen its queue.
        return operation.shared() && !operation.isRenewal()
                ? workers.submitSerially(command, operation, operation.name(), deadline)
                : workers.submitAll(command, List.of(operation), operation.isRenewal(), deadline)
                        .get(0);
    }

    private Commands commandsFor(Operation operation) {
        return operation.shared() ? shared : exclusive;
    }

    /** Waits before the next try, and returns false if there is no time for one. */
    private boolean pause(int failures, long deadline) throws InterruptedException {
        long until = time.nanoTime() + WHILE_BLOCKED.jitteredNanos(failures);
        return until - deadline < 0 && !time.await(new CompletableFuture<>(), until);
    }

    private Result requireApplied(Result result) throws BackendException {
        return switch (result.status()) {
            case APPLIED -> result;
            case BLOCKED -> throw PostgresErrors.notSent(workers.server(), PostgresErrors.BLOCKED);
            case NOT_SYNCHRONOUS -> throw PostgresErrors.notSynchronous(workers.server());
            case OUTDATED_PROBE -> {
                monitor.invalidate();
                throw PostgresErrors.notSent(workers.server(), "the server has changed, and is being probed");
            }
        };
    }

    /** Queues an operation without blocking, and does not repeat it. */
    CompletableFuture<?> submit(Operation operation, long deadline) {
        return workers.submitAll(commandsFor(operation).apply(), List.of(operation), operation.isRenewal(), deadline)
                .get(0)
                .result;
    }

    /** Renews leases ahead of other operations. Repeats none, so that a blocked one cannot delay the other results. */
    List<HoldState> renew(List<Operation> renewals, long deadline) throws InterruptedException {
        long sentAt = time.nanoTime();
        List<HoldState> states = new ArrayList<>();
        Map<Boolean, List<Operation>> byMode = renewals.stream().collect(Collectors.partitioningBy(Operation::shared));
        var writers = workers.submitAll(exclusive.apply(), byMode.getOrDefault(false, List.of()), true, deadline)
                .iterator();
        var readers = workers.submitAll(shared.apply(), byMode.getOrDefault(true, List.of()), true, deadline)
                .iterator();
        for (Operation renewal : renewals) {
            try {
                Result result = workers.await((renewal.shared() ? readers : writers).next());
                states.add(PostgresHold.state(requireApplied(result).value(), sentAt));
            } catch (BackendException e) {
                if (PostgresErrors.isMissingObject(e)) {
                    monitor.invalidate();
                }
                states.add(new HoldState.Unknown(e));
            }
        }
        return states;
    }

    LockStatus inspect(String name, long deadline) throws BackendException, InterruptedException {
        return select(SELECT_LOCKS + "name = ?", deadline, namespace, name.getBytes(StandardCharsets.UTF_8)).stream()
                .findFirst()
                .orElseGet(() -> new LockStatus(name, Optional.empty(), Optional.of(List.of())));
    }

    List<LockStatus> heldLocks(long deadline) throws BackendException, InterruptedException {
        return select(SELECT_LOCKS + "l.owner IS NOT NULL", deadline, namespace).stream()
                .filter(status -> status.holder().isPresent())
                .toList();
    }

    List<LockStatus.Holder> sharedHolders(String name, long deadline) throws BackendException, InterruptedException {
        return select(
                        SELECT_READERS + "name = ? ORDER BY r.token",
                        deadline,
                        namespace,
                        name.getBytes(StandardCharsets.UTF_8))
                .stream()
                .flatMap(status -> status.holder().stream())
                .toList();
    }

    private List<LockStatus> select(String sql, long deadline, Object... parameters)
            throws BackendException, InterruptedException {
        PostgresMonitor.Snapshot probed = monitor.snapshot();
        try {
            return workers.call(
                    session -> session.query(probed.schema(), sql, PostgresLockTable::status, parameters), deadline);
        } catch (BackendException e) {
            if (probed.inUse() || !PostgresErrors.isMissingObject(e)) {
                throw e;
            }
            return List.of();
        }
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
                // During a roll call, a writer's entry is marked and may appear twice.
                Optional.of(Stream.of((String[]) row.getArray("waiters").getArray())
                        .map(waiter -> waiter.replace(":called", ""))
                        .distinct()
                        .toList()));
    }
}
