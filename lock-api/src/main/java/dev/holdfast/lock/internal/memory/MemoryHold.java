package dev.holdfast.lock.internal.memory;

import dev.holdfast.lock.LeaseLoss;
import dev.holdfast.lock.ReleaseOutcome;
import dev.holdfast.lock.spi.AcquireAttempt;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.Hold;
import dev.holdfast.lock.spi.HoldState;
import java.time.Duration;
import java.util.OptionalLong;

/** The client's handle for a lock held on a {@link MemoryServer}. */
final class MemoryHold implements Hold {
    private final MemoryBackend backend;
    private final AcquireAttempt owner;
    private final long token;

    MemoryHold(MemoryBackend backend, AcquireAttempt owner, long token) {
        this.backend = backend;
        this.owner = owner;
        this.token = token;
    }

    AcquireAttempt owner() {
        return owner;
    }

    @Override
    public OptionalLong token() {
        return OptionalLong.of(token);
    }

    @Override
    public HoldState renew(Duration lease, long deadline) throws BackendException, InterruptedException {
        return extend("renew", lease.toNanos(), deadline);
    }

    @Override
    public HoldState check(long deadline) throws BackendException, InterruptedException {
        return extend("check", 0, deadline);
    }

    @Override
    public ReleaseOutcome release(long deadline) throws BackendException, InterruptedException {
        return backend.release(owner, deadline);
    }

    @Override
    public boolean expireAfter(Duration remaining, long deadline) throws BackendException, InterruptedException {
        return backend.call(
                "expireAfter", owner.name(), deadline, table -> table.expireAfter(owner, remaining.toNanos()));
    }

    private HoldState extend(String operation, long lease, long deadline)
            throws BackendException, InterruptedException {
        long sentAt = backend.time().nanoTime();
        return backend.call(operation, owner.name(), deadline, table -> table.renew(owner, lease))
                ? new HoldState.Held(sentAt)
                : new HoldState.Lost(
                        LeaseLoss.Cause.REVOKED, "this lease no longer owns the lock on the memory server");
    }
}
