package dev.holdfast.lock.postgresql;

import dev.holdfast.lock.LeaseLoss;
import dev.holdfast.lock.ReleaseOutcome;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.Hold;
import dev.holdfast.lock.spi.HoldState;
import dev.holdfast.lock.spi.TimeSource;
import java.time.Duration;
import java.util.OptionalLong;

/**
 * A granted lock: an unexpired row with this owner ID and token.
 *
 * @param group the token that identifies a reader's group, or 0 for an exclusive lock
 */
record PostgresHold(
        PostgresLockTable table,
        TimeSource time,
        String name,
        String owner,
        Duration grantedLease,
        long fencingToken,
        long group)
        implements Hold {

    @Override
    public OptionalLong token() {
        return OptionalLong.of(fencingToken);
    }

    @Override
    public HoldState renew(Duration lease, long deadline) throws BackendException, InterruptedException {
        long sentAt = time.nanoTime();
        return state(table.apply(operation(LockFunction.RENEW, lease), deadline), sentAt);
    }

    @Override
    public HoldState check(long deadline) throws BackendException, InterruptedException {
        long sentAt = time.nanoTime();
        return state(table.apply(operation("check", Duration.ZERO), deadline), sentAt);
    }

    @Override
    public ReleaseOutcome release(long deadline) throws BackendException, InterruptedException {
        // The group lets the server find a reader's row even after the lock was revoked.
        return table.apply(operation("release", grantedLease, group), deadline) > 0
                ? ReleaseOutcome.RELEASED
                : ReleaseOutcome.NOT_HELD;
    }

    @Override
    public boolean expireAfter(Duration remaining, long deadline) throws BackendException, InterruptedException {
        table.apply(operation("expire", remaining), deadline);
        return true;
    }

    LockFunction.Operation operation(String type, Duration lease) {
        return operation(type, lease, fencingToken);
    }

    private LockFunction.Operation operation(String type, Duration lease, long argument) {
        return new LockFunction.Operation(group != 0, type, name, owner, lease, Long.toString(argument));
    }

    /** Converts the result of a renewal or a check. */
    static HoldState state(long result, long sentAt) {
        return result > 0
                ? new HoldState.Held(sentAt)
                : new HoldState.Lost(LeaseLoss.Cause.REVOKED, "the lock's row has expired, or was deleted or replaced");
    }

    @Override
    public String toString() {
        return "PostgresHold[token " + fencingToken + "]";
    }
}
