package dev.holdfast.lock.tck.kill;

import dev.holdfast.lock.spi.AcquireAttempt;
import dev.holdfast.lock.spi.AcquireResult;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.HoldState;
import java.time.Duration;
import java.util.List;
import java.util.OptionalLong;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicLong;

/**
 * Simulates a cluster whose leader loses its quorum, but keeps its clients until it steps down. The other members elect
 * a leader only later. Until it steps down, the leader confirms one kind of operation alone.
 */
final class StaleLeaderCluster extends QuorumCluster {
    /** The operation that a leader confirms without its quorum. */
    enum Unreplicated {
        NOTHING,
        GRANT,
        SHARED_GRANT,
        RENEWAL,
        SHARED_RENEWAL,
        /** The client waits through the election without an error, and its next renewal repairs the lease. */
        RENEWAL_WITH_FAILOVER,
        /** The leader also answers checks after it has stepped down. */
        CHECK,
        /** Locks are replicated and stay available, but the counter's increments are lost in the election. */
        COUNTER
    }

    private final Unreplicated defect;
    private final long stepDown;
    private final AtomicLong lastToken = new AtomicLong();
    private final AtomicLong replicatedToken = new AtomicLong(-1);
    private volatile List<Client> stranded = List.of();
    private volatile long cutAt;

    StaleLeaderCluster(Unreplicated defect, Duration stepDown) {
        super(3);
        this.defect = defect;
        this.stepDown = stepDown.toNanos();
    }

    /** The first member regains the leadership after each fault. */
    @Override
    Member leader() {
        return members.get(0);
    }

    @Override
    void changed(Member member) {
        if (!leader().answers() || (!leader().isIsolated() && votes() >= quorum())) {
            stranded = List.of();
        } else if (stranded.isEmpty()) {
            cutAt = clients.get(0).time.nanoTime();
            replicatedToken.set(lastToken.get());
            stranded = List.copyOf(clients);
        }
    }

    private boolean confirmsAlone(Client client, Unreplicated operation) throws BackendException {
        if (stranded.isEmpty()) {
            return false;
        }
        long elapsed = client.time.nanoTime() - cutAt;
        if (elapsed < stepDown && (defect == operation || defect == Unreplicated.COUNTER)) {
            return defect == operation;
        }
        if (elapsed < stepDown + stepDown / 2) {
            throw new BackendException(BackendException.Kind.UNAVAILABLE, "no leader", null);
        }
        long token = replicatedToken.getAndSet(-1);
        if (defect == Unreplicated.COUNTER && token >= 0) {
            server().setLastToken(client.namespace, token);
        }
        return false;
    }

    @Override
    AcquireResult acquire(Client client, AcquireAttempt attempt, long deadline)
            throws BackendException, InterruptedException {
        if (!confirmsAlone(client, attempt.shared() ? Unreplicated.SHARED_GRANT : Unreplicated.GRANT)) {
            return super.acquire(client, attempt, deadline);
        }
        if (current.containsKey(client.namespace + "/" + attempt.name())) {
            return new AcquireResult.Busy(Duration.ofMillis(100));
        }
        AcquireResult result = client.memory.acquire(attempt, deadline);
        if (result instanceof AcquireResult.Granted granted) {
            // The other members never learn of the grant.
            granted.hold().release(deadline);
        }
        return result;
    }

    @Override
    OptionalLong token(Held held) {
        lastToken.accumulateAndGet(super.token(held).orElseThrow(), Math::max);
        return super.token(held);
    }

    @Override
    HoldState renew(Held held, Duration lease, long deadline) throws BackendException, InterruptedException {
        if (defect == Unreplicated.RENEWAL_WITH_FAILOVER && !stranded.isEmpty()) {
            if (held.client.time.nanoTime() - cutAt < stepDown) {
                return new HoldState.Held(held.client.time.nanoTime());
            }
            held.client.time.await(new CompletableFuture<>(), cutAt + stepDown + stepDown / 2);
        }
        return confirmsAlone(held.client, held.attempt.shared() ? Unreplicated.SHARED_RENEWAL : Unreplicated.RENEWAL)
                ? new HoldState.Held(held.client.time.nanoTime())
                : super.renew(held, lease, deadline);
    }

    @Override
    HoldState check(Held held, long deadline) throws BackendException, InterruptedException {
        return defect == Unreplicated.CHECK && stranded.contains(held.client)
                ? new HoldState.Held(held.client.time.nanoTime())
                : super.check(held, deadline);
    }
}
