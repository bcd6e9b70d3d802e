package dev.holdfast.lock.redis;

import dev.holdfast.lock.tck.Injection;
import dev.holdfast.lock.tck.Route;
import dev.holdfast.lock.testing.redis.RedisCluster;
import dev.holdfast.lock.testing.redis.RedisDeployment;
import dev.holdfast.lock.testing.redis.RedisProcess;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.concurrent.Callable;

/** A TCK injection that gives a held lock another primary. */
abstract class TopologyChange implements Injection {
    final RedisDeployment deployment;
    private final String name;
    private String lockKey = "";
    private int formerPort;

    private TopologyChange(RedisDeployment deployment, String name) {
        this.deployment = deployment;
        this.name = name;
    }

    /** Moves at least the first of the locks that the TCK has just acquired away from its primary. */
    abstract void change(RedisProcess primary, List<String> lockKeys) throws Exception;

    @Override
    public final String name() {
        return name;
    }

    @Override
    public void strike(Callable<?> last) throws Exception {
        List<String> older = lockKeys();
        Object unused = last.call();
        List<String> acquired = lockKeys();
        acquired.removeAll(older);
        // The TCK numbers its locks, and acquires those of the holder before the grants in flight.
        acquired.sort(Comparator.comparing(key -> Long.valueOf(key.replaceAll(".*tck-\\w+-(\\d+).*", "$1"))));
        lockKey = acquired.get(0);
        RedisProcess primary = deployment.primaryOf(lockKey);
        formerPort = primary.port();
        change(primary, acquired);
    }

    private List<String> lockKeys() {
        List<String> keys = new ArrayList<>();
        deployment.primaries().forEach(primary -> keys.addAll(primary.list("KEYS", "*:lock:*")));
        return keys;
    }

    @Override
    public final boolean hasStruck() {
        return !lockKey.isEmpty() && deployment.primaryOf(lockKey).port() != formerPort;
    }

    @Override
    public void heal() throws Exception {
        deployment.heal();
    }

    /** Promotes a replica that has the holder's locks. A Sentinel can still lose the grants in flight. */
    static final class PlannedFailover extends TopologyChange {
        PlannedFailover(RedisDeployment deployment) {
            super(deployment, "an operator promotes a replica that has caught up");
        }

        @Override
        void change(RedisProcess primary, List<String> lockKeys) throws Exception {
            deployment.awaitReplication(primary);
            deployment.awaitAdvertised(deployment.failOver(primary));
        }
    }

    /** Moves the slots of all held locks. */
    static final class SlotMigration extends TopologyChange {
        private final RedisCluster cluster;

        SlotMigration(RedisCluster cluster) {
            super(cluster, "the slots of the locks migrate to other primaries");
            this.cluster = cluster;
        }

        @Override
        void change(RedisProcess primary, List<String> lockKeys) {
            lockKeys.stream().map(cluster::slotOf).distinct().forEach(cluster::migrate);
        }
    }

    /** The counterexample. A holder that can reach the new primary would report the loss within a second. */
    static final class KilledPrimary extends TopologyChange {
        private final ReplicatedRedisHarness harness;
        private final List<Route> holder = new ArrayList<>();

        KilledPrimary(ReplicatedRedisHarness harness) {
            super(harness.deployment(), "the primary is killed, a lagging replica is promoted, and A is partitioned");
            this.harness = harness;
        }

        @Override
        public void prepare() {
            // The TCK opens the holder's client first.
            harness.onNextRoute(holder::add);
            // A client that waits gets no grant until the stopped replica counts as offline.
            harness.setWaitReplicas("0");
        }

        @Override
        public void close() {
            harness.setWaitReplicas("visible");
        }

        @Override
        public void strike(Callable<?> last) throws Exception {
            deployment.primaries().stream().map(deployment::partnerOf).forEach(RedisProcess::stopReplicating);
            super.strike(last);
        }

        @Override
        void change(RedisProcess primary, List<String> lockKeys) throws Exception {
            holder.forEach(Route::hold);
            deployment.awaitAdvertised(deployment.killPrimary(primary));
        }

        @Override
        public void heal() throws Exception {
            holder.forEach(Route::mend);
            super.heal();
        }
    }
}
