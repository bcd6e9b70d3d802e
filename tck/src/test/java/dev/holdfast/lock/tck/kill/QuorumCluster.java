package dev.holdfast.lock.tck.kill;

import static dev.holdfast.lock.Fault.NODE_LOSS;
import static dev.holdfast.lock.Fault.NODE_PARTITION;
import static dev.holdfast.lock.Fault.SERVER_RESTART;

import dev.holdfast.lock.Fault;
import dev.holdfast.lock.LockGuarantees;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.ReleaseOutcome;
import dev.holdfast.lock.Scope;
import dev.holdfast.lock.spi.AcquireAttempt;
import dev.holdfast.lock.spi.AcquireResult;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.BackendException.Kind;
import dev.holdfast.lock.spi.HoldState;
import dev.holdfast.lock.spi.LockBackend;
import dev.holdfast.lock.spi.LockProvider;
import dev.holdfast.lock.spi.ReleaseSignals;
import dev.holdfast.lock.spi.TimeSource;
import dev.holdfast.lock.tck.Harness;
import dev.holdfast.lock.tck.MemoryHarness;
import dev.holdfast.lock.tck.ServerNode;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** Simulates a cluster that keeps its data, and works while a quorum of its members is reachable. */
class QuorumCluster extends BackendInterceptor {
    final List<Member> members = new ArrayList<>();
    private @Nullable Member leader;

    QuorumCluster(int size) {
        for (int i = 1; i <= size; i++) {
            members.add(new Member("n" + i));
        }
        leader = members.get(0);
    }

    Member leader() {
        return leader == null ? members.get(0) : leader;
    }

    /** Returns the number of members needed for a quorum. */
    int quorum() {
        return members.size() / 2 + 1;
    }

    /** Returns the number of reachable members. */
    int votes() {
        return (int) members.stream().filter(Member::isReachable).count();
    }

    /** Returns whether the cluster replaces an unreachable leader. */
    boolean elects() {
        return true;
    }

    /** Called after a new leader was elected. */
    void elected() {}

    /** Called after a member's state has changed. */
    void changed(Member member) {}

    final class Member implements ServerNode {
        private final String name;
        private boolean down;
        private boolean paused;
        private boolean isolated;

        Member(String name) {
            this.name = name;
        }

        boolean isReachable() {
            return !down && !paused && !isolated;
        }

        @Override
        public String name() {
            return name;
        }

        @Override
        public boolean answers() {
            return !down && !paused;
        }

        private void set(Runnable change) {
            change.run();
            Member last = leader;
            if (last == null || (!last.isReachable() && elects())) {
                leader =
                        members.stream().filter(Member::isReachable).findFirst().orElse(null);
                if (leader != null) {
                    elected();
                }
            }
            changed(this);
        }

        @Override
        public void kill() {
            set(() -> down = true);
        }

        @Override
        public void restart() {
            set(() -> down = false);
        }

        @Override
        public void restartEmpty() {
            restart();
        }

        @Override
        public void losePower() {
            kill();
        }

        @Override
        public boolean hasLostUnsynced() {
            return true;
        }

        @Override
        public void backUp() {}

        @Override
        public void restoreBackup() {}

        @Override
        public void pause() {
            set(() -> paused = true);
        }

        @Override
        public void resume() {
            set(() -> paused = false);
        }

        @Override
        public void isolate() {
            set(() -> isolated = true);
        }

        @Override
        public void rejoin() {
            set(() -> isolated = false);
        }

        @Override
        public boolean isIsolated() {
            return isolated;
        }
    }

    @Override
    Harness harness(boolean fair, boolean durable) {
        return new MemoryHarness(fair, durable, this::around) {
            @Override
            public List<? extends ServerNode> nodes() {
                return members;
            }

            @Override
            public ServerNode leader() {
                return QuorumCluster.this.leader();
            }
        };
    }

    private void requireQuorum(Kind kind) throws BackendException {
        if (votes() < quorum() || (!elects() && leader != null && !leader.isReachable())) {
            throw new BackendException(kind, "no quorum", null);
        }
    }

    private LockGuarantees clusterGuarantees(LockGuarantees g) {
        return g.toBuilder()
                .scope(Scope.CLUSTER)
                .exclusion(with(g.exclusion(), NODE_LOSS, NODE_PARTITION))
                .tokenOrder(with(g.tokenOrder(), NODE_LOSS, NODE_PARTITION))
                .progress(SERVER_RESTART, NODE_LOSS, NODE_PARTITION)
                .impossible(Fault.FAILOVER, Fault.CLOCK_JUMP, Fault.MEMORY_PRESSURE)
                .toleratedNodeLosses((members.size() - 1) / 2 + " of " + members.size())
                .build();
    }

    static Fault[] with(Set<Fault> faults, Fault... more) {
        Set<Fault> all = EnumSet.noneOf(Fault.class);
        all.addAll(faults);
        all.addAll(List.of(more));
        return all.toArray(Fault[]::new);
    }

    @Override
    LockGuarantees declared(LockProvider provider) {
        return clusterGuarantees(provider.declared());
    }

    @Override
    LockBackend.Observed observed(Client client) {
        LockBackend.Observed observed = client.memory.observed();
        return new LockBackend.Observed(clusterGuarantees(observed.effective()), observed.reasons());
    }

    @Override
    LockBackend open(LockProvider provider, LockOptions options, TimeSource time) throws BackendException {
        LockBackend backend = provider.open(options, time);
        requireQuorum(Kind.UNAVAILABLE);
        return backend;
    }

    @Override
    AcquireResult acquire(Client client, AcquireAttempt attempt, long deadline)
            throws BackendException, InterruptedException {
        requireQuorum(Kind.UNAVAILABLE);
        return client.memory.acquire(attempt, deadline);
    }

    @Override
    AcquireResult await(Client client, AcquireAttempt attempt, AcquireResult.Place place, long deadline)
            throws BackendException, InterruptedException {
        AcquireResult result = place.await(deadline);
        requireQuorum(Kind.UNCLEAR);
        return result;
    }

    @Override
    void leave(Client client, AcquireResult.Place place, long deadline) throws BackendException, InterruptedException {
        requireQuorum(Kind.UNAVAILABLE);
        place.leave(deadline);
    }

    @Override
    boolean abandon(Client client, AcquireAttempt attempt, long deadline)
            throws BackendException, InterruptedException {
        requireQuorum(Kind.UNAVAILABLE);
        return client.memory.abandon(attempt, deadline);
    }

    @Override
    ReleaseSignals.Subscription subscribe(Client client, String name, Runnable mayBeFree, long deadline)
            throws BackendException, InterruptedException {
        requireQuorum(Kind.UNAVAILABLE);
        return super.subscribe(client, name, mayBeFree, deadline);
    }

    @Override
    HoldState renew(Held held, java.time.Duration lease, long deadline) throws BackendException, InterruptedException {
        requireQuorum(Kind.UNAVAILABLE);
        return held.memory.renew(lease, deadline);
    }

    @Override
    HoldState check(Held held, long deadline) throws BackendException, InterruptedException {
        requireQuorum(Kind.UNAVAILABLE);
        return held.memory.check(deadline);
    }

    @Override
    ReleaseOutcome release(Held held, long deadline) throws BackendException, InterruptedException {
        requireQuorum(Kind.UNAVAILABLE);
        return held.memory.release(deadline);
    }
}
