package dev.holdfast.lock.postgresql;

import dev.holdfast.lock.LockConfigurationException;
import dev.holdfast.lock.LockStatus;
import dev.holdfast.lock.spi.AcquireAttempt;
import dev.holdfast.lock.spi.AcquireResult;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.HandOver;
import dev.holdfast.lock.spi.Hold;
import dev.holdfast.lock.spi.HoldState;
import dev.holdfast.lock.spi.Inspection;
import dev.holdfast.lock.spi.LockBackend;
import dev.holdfast.lock.spi.ReleaseSignals;
import dev.holdfast.lock.spi.RenewTogether;
import dev.holdfast.lock.spi.TimeSource;
import dev.holdfast.lock.spi.TokenCounter;
import dev.holdfast.lock.spi.support.Backends;
import dev.holdfast.lock.spi.support.Deadlines;
import java.lang.invoke.MethodHandles;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;
import org.jspecify.annotations.Nullable;
import org.postgresql.util.GT;
import org.postgresql.util.PSQLState;

/** Implements the SPI for one PostgreSQL database by delegating to the other classes of this package. */
final class PostgresBackend implements LockBackend, ReleaseSignals, RenewTogether, HandOver, Inspection, TokenCounter {
    private static final long MIN_LEASE_MILLIS = 100;
    private static final long MAX_TOKEN_FLOOR = 1L << 62;

    private final JdbcWorkerPool workers;
    private final PostgresMonitor monitor;
    private final PostgresLockTable table;
    private final PostgresWaiters waiters;
    private final PostgresSettings settings;
    private final TimeSource time;
    private final boolean onSharedPool;

    private PostgresBackend(ConnectionSource source, JdbcWorkerPool workers, PostgresSettings settings, TimeSource time)
            throws BackendException, InterruptedException {
        this.workers = workers;
        this.settings = settings;
        this.time = time;
        onSharedPool = source instanceof ApplicationSource;
        monitor = new PostgresMonitor(workers, settings, source.server(), time);
        table = new PostgresLockTable(workers, monitor, settings, time);
        waiters = new PostgresWaiters(source, table, monitor, settings.operationTimeout(), time);
    }

    /** Probes the server and returns the backend. Closes the source if that fails. */
    static PostgresBackend open(ConnectionSource source, PostgresSettings settings, TimeSource time)
            throws BackendException {
        initializeLateClasses();
        JdbcWorkerPool workers = new JdbcWorkerPool(source, settings, time);
        try {
            return Backends.open(
                    source.server(), workers::close, () -> new PostgresBackend(source, workers, settings, time));
        } catch (BackendException e) {
            if (PostgresErrors.isUnsuitable(e)) {
                throw new LockConfigurationException(
                        "Cannot use PostgreSQL for locks", List.of(String.valueOf(e.getMessage())));
            }
            throw e;
        }
    }

    /** A class whose initializer first runs while the heap is full stays unusable for the life of the process. */
    private static void initializeLateClasses() {
        try {
            for (Class<?> type : List.of(
                    PostgresErrors.class,
                    PostgresMaintenance.class,
                    LockFunction.Result.class,
                    SingleStatement.class,
                    BackendException.Kind.class,
                    PSQLState.class,
                    GT.class)) {
                MethodHandles.lookup().ensureInitialized(type);
            }
        } catch (IllegalAccessException e) {
            throw new IllegalStateException(e);
        }
    }

    @Override
    public boolean shortensLeases() {
        return true;
    }

    @Override
    public boolean renewsOnSharedPool() {
        return onSharedPool;
    }

    @Override
    public Observed observed() {
        return monitor.observed();
    }

    @Override
    public Duration effectiveLease(Duration requested, boolean renewed) {
        return Duration.ofMillis(Math.max(Deadlines.ceilMillis(requested), MIN_LEASE_MILLIS));
    }

    @Override
    public AcquireResult acquire(AcquireAttempt attempt, long deadline) throws BackendException, InterruptedException {
        long sentAt = time.nanoTime();
        // A waiter joins the queue only once it has subscribed, because ending the subscription is what removes it.
        QueueEntry entry = attempt.mayQueue() ? waiters.find(attempt.name(), attempt.shared()) : null;
        LockFunction.Result result = entry == null
                ? table.apply(grant(attempt.mayQueue() ? "acquire" : "try", attempt, null), deadline, sent -> {})
                : table.apply(grant("acquire", attempt, entry.argumentFor(attempt)), deadline, entry::joining);
        if (entry != null) {
            entry.record(attempt, result);
        }
        return result.value() > 0
                ? granted(attempt, result.value(), result.lockToken(), sentAt)
                : new AcquireResult.Busy(Duration.ofMillis(
                        Math.min(-result.value(), waiters.watch().toMillis())));
    }

    @Override
    public Optional<AcquireResult.Granted> handOver(Hold from, AcquireAttempt to, long deadline)
            throws BackendException, InterruptedException {
        long sentAt = time.nanoTime();
        long token = table.apply(grant("hand-over", to, ((PostgresHold) from).owner()), deadline);
        return token > 0 ? Optional.of(granted(to, token, 0, sentAt)) : Optional.empty();
    }

    private static LockFunction.Operation grant(String type, AcquireAttempt attempt, @Nullable String argument) {
        return new LockFunction.Operation(
                attempt.shared(), type, attempt.name(), attempt.id(), attempt.lease(), argument);
    }

    private AcquireResult.Granted granted(AcquireAttempt attempt, long token, long group, long sentAt) {
        return new AcquireResult.Granted(
                new PostgresHold(table, time, attempt.name(), attempt.id(), attempt.lease(), token, group), sentAt);
    }

    @Override
    public boolean abandon(AcquireAttempt attempt, long deadline) throws BackendException, InterruptedException {
        release(attempt.shared(), attempt.name(), attempt.id(), deadline);
        // The acquire request may still be in flight.
        return false;
    }

    @Override
    public List<HoldState> renew(List<Renewal> renewals, long deadline) throws InterruptedException {
        List<LockFunction.Operation> operations = renewals.stream()
                .map(each -> ((PostgresHold) each.hold()).operation(LockFunction.RENEW, each.lease()))
                .toList();
        return table.renew(operations, deadline);
    }

    @Override
    public Subscription subscribe(String name, Runnable mayBeFree, long deadline) {
        return waiters.subscribe(name, mayBeFree);
    }

    @Override
    public LockStatus inspect(String name, long deadline) throws BackendException, InterruptedException {
        return table.inspect(name, deadline);
    }

    @Override
    public Optional<List<LockStatus>> heldLocks(long deadline) throws BackendException, InterruptedException {
        return Optional.of(table.heldLocks(deadline));
    }

    @Override
    public List<LockStatus.Holder> sharedHolders(String name, long deadline)
            throws BackendException, InterruptedException {
        return table.sharedHolders(name, deadline);
    }

    @Override
    public boolean revoke(String name, String holder, long deadline) throws BackendException, InterruptedException {
        boolean shared = new LockStatus.Holder(holder, OptionalLong.empty(), Optional.empty()).isShared();
        // No owner ID contains NUL, and the server would reject the whole batch. Without readers, their function may
        // not exist.
        return !holder.contains("\0")
                && (!shared || !sharedHolders(name, deadline).isEmpty())
                && release(shared, name, holder, deadline);
    }

    private boolean release(boolean shared, String name, String owner, long deadline)
            throws BackendException, InterruptedException {
        return table.apply(new LockFunction.Operation(shared, "release", name, owner, Duration.ZERO, null), deadline)
                > 0;
    }

    @Override
    public void raiseTokensAbove(long floor, long deadline) throws BackendException, InterruptedException {
        if (floor > MAX_TOKEN_FLOOR) {
            throw new IllegalArgumentException("The token floor must be at most " + MAX_TOKEN_FLOOR
                    + ", because all namespaces share one 64-bit sequence, which must not run out");
        }
        if (!monitor.snapshot().inUse()) {
            monitor.refresh(deadline);
        }
        workers.call(
                session -> {
                    PostgresMaintenance.raiseTokens(session, monitor.snapshot().schema(), floor, settings);
                    return true;
                },
                deadline);
    }

    /** Leaves held locks to expire, because the engine may have left a lock to its running holder. */
    @Override
    public void close() {
        monitor.close();
        waiters.close();
        workers.close();
    }
}
