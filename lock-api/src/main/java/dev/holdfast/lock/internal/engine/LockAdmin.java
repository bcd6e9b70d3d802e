package dev.holdfast.lock.internal.engine;

import dev.holdfast.lock.LockStatus;
import dev.holdfast.lock.internal.Names;
import dev.holdfast.lock.internal.engine.request.EngineConfig;
import dev.holdfast.lock.internal.engine.request.EngineErrors;
import dev.holdfast.lock.internal.engine.request.RetryPolicy;
import dev.holdfast.lock.internal.engine.state.LockTable;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.Inspection;
import dev.holdfast.lock.spi.LockBackend;
import dev.holdfast.lock.spi.TokenCounter;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;

/** Operator commands, which go straight to the backend: inspecting and revoking locks, and raising tokens. */
public final class LockAdmin {
    private final EngineConfig config;
    private final String scheme;
    private final Connector connector;
    private final LockTable table;

    LockAdmin(EngineConfig config, String scheme, Connector connector, LockTable table) {
        this.config = config;
        this.scheme = scheme;
        this.connector = connector;
        this.table = table;
    }

    /** Returns the holder and waiters of a lock, or empty if the backend cannot list them. */
    public Optional<LockStatus> inspect(String name) throws InterruptedException {
        Names.check(name);
        return backend() instanceof Inspection inspection
                ? Optional.of(send(
                        "Cannot inspect lock " + Names.quoted(name), deadline -> inspection.inspect(name, deadline)))
                : Optional.empty();
    }

    /** Returns the readers of a lock in the order of their tokens. */
    public List<LockStatus.Holder> sharedHolders(String name) throws InterruptedException {
        Names.check(name);
        if (!(backend() instanceof Inspection inspection)) {
            return List.of();
        }
        return send("Cannot inspect lock " + Names.quoted(name), deadline -> inspection.sharedHolders(name, deadline))
                .stream()
                .sorted(Comparator.comparingLong(holder -> holder.token().orElse(0)))
                .toList();
    }

    /** Returns the held locks of the namespace by name, or empty if the backend cannot list them. */
    public Optional<List<LockStatus>> heldLocks() throws InterruptedException {
        Optional<List<LockStatus>> held = backend() instanceof Inspection inspection
                ? send("Cannot list the held locks", inspection::heldLocks)
                : Optional.empty();
        return held.map(locks ->
                locks.stream().sorted(Comparator.comparing(LockStatus::name)).toList());
    }

    /** Frees a lock if this owner ID holds it, and returns whether it did. */
    public boolean revoke(String name, String holder) throws InterruptedException {
        Names.check(name);
        if (!(backend() instanceof Inspection inspection)) {
            throw new UnsupportedOperationException("Provider " + scheme + " does not support revoking locks");
        }
        return send(
                "Cannot revoke lock " + Names.quoted(name) + " from " + Names.quoted(holder),
                deadline -> inspection.revoke(name, holder, deadline));
    }

    /** Lists the other locks that {@link #revoke} would free. */
    public List<String> locksRevokedWith(String name, String holder) throws InterruptedException {
        Names.check(name);
        return backend() instanceof Inspection inspection
                ? send(
                        "Cannot list the locks of " + Names.quoted(holder),
                        deadline -> inspection.locksRevokedWith(name, holder, deadline))
                : List.of();
    }

    /** Makes all later fencing tokens greater than the floor. */
    public void raiseTokensAbove(long floor) throws InterruptedException {
        if (floor <= 0) {
            throw new IllegalArgumentException("The token floor must be positive, but is " + floor);
        }
        if (!(backend() instanceof TokenCounter counter)) {
            throw new UnsupportedOperationException("Provider " + scheme
                    + " has no token counter that a client can raise; see docs/operations.md for its recovery steps");
        }
        send("Cannot raise tokens above " + floor, deadline -> {
            counter.raiseTokensAbove(floor, deadline);
            return true;
        });
    }

    private interface Request<T> {
        T send(long deadline) throws BackendException, InterruptedException;
    }

    private <T> T send(String failedOperation, Request<T> request) throws InterruptedException {
        try {
            return request.send(config.operationDeadline());
        } catch (BackendException e) {
            throw EngineErrors.translate(failedOperation, e, config.password());
        } catch (RuntimeException | LinkageError e) {
            EngineErrors.throwIfVersionConflict(failedOperation, e);
            throw e;
        }
    }

    private LockBackend backend() throws InterruptedException {
        if (table.isClosed()) {
            throw EngineErrors.clientClosed(config);
        }
        long now = config.time().nanoTime();
        return connector
                .await(() -> new RetryPolicy(config.time(), config.operationTimeout(), now, 0))
                .backend();
    }
}
