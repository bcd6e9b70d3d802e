package dev.holdfast.lock.internal.memory;

import dev.holdfast.lock.LockStatus;
import dev.holdfast.lock.ReleaseOutcome;
import dev.holdfast.lock.spi.AcquireAttempt;
import dev.holdfast.lock.spi.AcquireResult;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.HandOver;
import dev.holdfast.lock.spi.Hold;
import dev.holdfast.lock.spi.Inspection;
import dev.holdfast.lock.spi.LockBackend;
import dev.holdfast.lock.spi.ReleaseSignals;
import dev.holdfast.lock.spi.TimeSource;
import dev.holdfast.lock.spi.TokenCounter;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;

/** Implements the SPI by sending requests to a {@link MemoryLockTable} over a {@link SimulatedConnection}. */
final class MemoryBackend implements LockBackend, ReleaseSignals, HandOver, Inspection, TokenCounter {
    private static final Duration MIN_LEASE = Duration.ofMillis(10);
    /** Leaves half of the positive range for later grants, so that the counter cannot overflow. */
    private static final long MAX_TOKEN_FLOOR = Long.MAX_VALUE / 2;

    private final SimulatedConnection connection;
    private final MemoryLockTable locks;
    private final TimeSource time;
    private final MemorySettings settings;
    private final Observed observed;

    MemoryBackend(SimulatedConnection connection, TimeSource time, MemorySettings settings, Observed observed) {
        this.connection = connection;
        this.locks = connection.server().table(settings.namespace());
        this.time = time;
        this.settings = settings;
        this.observed = observed;
        locks.removeExpired();
    }

    @Override
    public boolean shortensLeases() {
        return true;
    }

    @Override
    public Observed observed() {
        return observed;
    }

    @Override
    public Duration effectiveLease(Duration requested, boolean renewed) {
        return requested.compareTo(MIN_LEASE) < 0 ? MIN_LEASE : requested;
    }

    @Override
    public AcquireResult acquire(AcquireAttempt attempt, long deadline) throws BackendException, InterruptedException {
        long sentAt = time.nanoTime();
        long lease = attempt.lease().toNanos();
        MemoryLockTable.Response response = call(
                "acquire",
                attempt.name(),
                deadline,
                table -> table.acquire(attempt, lease, settings.fair(), connection));
        if (response instanceof MemoryLockTable.Granted granted) {
            return new AcquireResult.Granted(new MemoryHold(this, attempt, granted.token()), sentAt);
        }
        if (response instanceof MemoryLockTable.Waiter waiter) {
            return new AcquireResult.Queued(new MemoryQueueEntry(this, waiter, settings.operationTimeout()));
        }
        // The response may have been delayed, so count the holder's remaining time from before the request.
        long remaining = ((MemoryLockTable.Busy) response).remaining() - (time.nanoTime() - sentAt);
        return new AcquireResult.Busy(Duration.ofNanos(Math.max(0, remaining)));
    }

    @Override
    public Optional<AcquireResult.Granted> handOver(Hold from, AcquireAttempt to, long deadline)
            throws BackendException, InterruptedException {
        long sentAt = time.nanoTime();
        long lease = to.lease().toNanos();
        AcquireAttempt holder = ((MemoryHold) from).owner();
        OptionalLong token = call("handOver", to.name(), deadline, table -> table.handOver(holder, to, lease));
        return token.isEmpty()
                ? Optional.empty()
                : Optional.of(new AcquireResult.Granted(new MemoryHold(this, to, token.getAsLong()), sentAt));
    }

    @Override
    public boolean abandon(AcquireAttempt attempt, long deadline) throws BackendException, InterruptedException {
        release(attempt, deadline);
        return false;
    }

    @Override
    public Subscription subscribe(String name, Runnable mayBeFree, long deadline)
            throws BackendException, InterruptedException {
        Runnable subscriber = () -> {
            if (!connection.dropsNotifications()) {
                mayBeFree.run();
            }
        };
        CompletableFuture<Runnable> unsubscribe = new CompletableFuture<>();
        try {
            call("subscribe", name, deadline, table -> unsubscribe.complete(table.subscribe(name, subscriber)));
            return () -> unsubscribe.join().run();
        } catch (BackendException | InterruptedException | RuntimeException | Error e) {
            // The request may have been executed, or may arrive later.
            var unused = unsubscribe.thenAccept(Runnable::run);
            throw e;
        }
    }

    @Override
    public LockStatus inspect(String name, long deadline) throws BackendException, InterruptedException {
        return visible(call("inspect", name, deadline, table -> table.inspect(name)));
    }

    @Override
    public Optional<List<LockStatus>> heldLocks(long deadline) throws BackendException, InterruptedException {
        return Optional.of(call("heldLocks", "", deadline, MemoryLockTable::heldLocks).stream()
                .map(this::visible)
                .toList());
    }

    @Override
    public List<LockStatus.Holder> sharedHolders(String name, long deadline)
            throws BackendException, InterruptedException {
        return call("sharedHolders", name, deadline, table -> table.readers(name));
    }

    /** Lists waiters only in fair mode, because otherwise most waiters do not queue on the server. */
    private LockStatus visible(LockStatus status) {
        return settings.fair() ? status : new LockStatus(status.name(), status.holder(), Optional.empty());
    }

    @Override
    public boolean revoke(String name, String holder, long deadline) throws BackendException, InterruptedException {
        return call(
                "revoke",
                name,
                deadline,
                table -> table.revoke(name, owner -> owner.id().equals(holder)));
    }

    @Override
    public void raiseTokensAbove(long floor, long deadline) throws BackendException, InterruptedException {
        if (floor > MAX_TOKEN_FLOOR) {
            throw new IllegalArgumentException(
                    "Token floor " + floor + " exceeds the memory backend's limit of " + MAX_TOKEN_FLOOR);
        }
        call("raiseTokens", "", deadline, table -> table.raiseLastToken(floor));
    }

    @Override
    public void close() {}

    TimeSource time() {
        return time;
    }

    ReleaseOutcome release(AcquireAttempt owner, long deadline) throws BackendException, InterruptedException {
        return call("release", owner.name(), deadline, table -> table.release(owner));
    }

    <T> T call(String operation, String name, long deadline, Function<MemoryLockTable, T> request)
            throws BackendException, InterruptedException {
        return connection.call(operation, name, time, deadline, () -> request.apply(locks));
    }
}
