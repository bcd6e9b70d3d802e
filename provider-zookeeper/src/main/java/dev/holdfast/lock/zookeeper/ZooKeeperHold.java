package dev.holdfast.lock.zookeeper;

import dev.holdfast.lock.ReleaseOutcome;
import dev.holdfast.lock.spi.AcquireAttempt;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.Hold;
import dev.holdfast.lock.spi.HoldState;
import java.time.Duration;
import java.util.List;
import java.util.OptionalLong;

/** A granted lock: a znode that no conflicting znode precedes in the lock's queue. */
final class ZooKeeperHold implements Hold {
    private final LockContext context;
    private final AcquireAttempt attempt;
    private final LockNode node;
    private final boolean withMarker;
    private final long grantedAt;
    private volatile long confirmedAt;

    ZooKeeperHold(LockContext context, AcquireAttempt attempt, LockNode node, boolean withMarker, long confirmedAt) {
        this.context = context;
        this.attempt = attempt;
        this.node = node;
        this.withMarker = withMarker;
        this.confirmedAt = confirmedAt;
        this.grantedAt = context.time().nanoTime();
    }

    Duration lease() {
        return attempt.lease();
    }

    LockNode node() {
        return node;
    }

    /** Returns the instant of the grant. A renewal that began earlier did not check this hold's znode. */
    long grantedAt() {
        return grantedAt;
    }

    /** Records a new start of the lease, and returns whether it is later than the previous one. */
    boolean extendFrom(long leaseStart) {
        boolean later = leaseStart - confirmedAt > 0;
        confirmedAt = leaseStart;
        return later;
    }

    @Override
    public OptionalLong token() {
        return OptionalLong.of(node.token());
    }

    @Override
    public HoldState renew(Duration lease, long deadline) throws BackendException, InterruptedException {
        return check(deadline);
    }

    @Override
    public HoldState check(long deadline) throws BackendException, InterruptedException {
        return context.renewer().renew(List.of(this), deadline).get(0);
    }

    @Override
    public ReleaseOutcome release(long deadline) throws BackendException, InterruptedException {
        boolean deleted = context.releaser().release(node, withMarker, deadline);
        if (context.unresolved().get(attempt.id()) != null) {
            // A duplicate znode was never granted the lock, so it does not change the outcome.
            context.unresolved().deleteNodes(attempt, deadline);
        }
        return deleted ? ReleaseOutcome.RELEASED : ReleaseOutcome.NOT_HELD;
    }

    /**
     * Leaves an owned session to expire instead of closing it, if the leader is certain to keep it for long enough. A
     * znode has no expiry time of its own, and a shared session would keep it forever.
     */
    @Override
    public boolean expireAfter(Duration remaining, long deadline) {
        if (!context.client().isOwned() || node.session().certainLifetime().compareTo(remaining) < 0) {
            return false;
        }
        context.client().leaveSessionToExpire();
        return true;
    }

    @Override
    public String toString() {
        return "ZooKeeperHold[" + node.path() + ", token " + node.token() + "]";
    }
}
