package dev.holdfast.lock.redlock;

import dev.holdfast.lock.Fairness;
import dev.holdfast.lock.Fault;
import dev.holdfast.lock.Fencing;
import dev.holdfast.lock.HoldModel;
import dev.holdfast.lock.LockConfigurationException;
import dev.holdfast.lock.LockGuarantees;
import dev.holdfast.lock.Property;
import dev.holdfast.lock.Reentrancy;
import dev.holdfast.lock.Scope;
import dev.holdfast.lock.Waiting;
import dev.holdfast.lock.spi.LockBackend.Observed;
import dev.holdfast.lock.spi.support.Mutex;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Keeps the latest INFO response of each node, rejects servers that cannot be nodes, and derives the effective
 * guarantees. This class is thread-safe.
 */
final class RedlockProbe {
    private static final Duration DEFAULT_LEASE = Duration.ofSeconds(30);

    /** The guarantees on suitably configured nodes. */
    static final LockGuarantees DECLARED = LockGuarantees.builder()
            .scope(Scope.CLUSTER)
            .exclusion(
                    Fault.CLIENT_CRASH,
                    Fault.CLIENT_PAUSE,
                    Fault.CLIENT_PARTITION,
                    Fault.CONNECTION_RESET,
                    Fault.REPLY_LOST,
                    Fault.LATE_REQUEST,
                    Fault.NODE_LOSS,
                    Fault.NODE_PARTITION,
                    Fault.MEMORY_PRESSURE)
            .tokenOrder()
            .progress(Fault.SERVER_RESTART, Fault.NODE_LOSS, Fault.NODE_PARTITION)
            .impossible(Fault.FAILOVER)
            .fencing(Fencing.NONE)
            .hold(HoldModel.LEASE)
            .orphanBound(DEFAULT_LEASE)
            .reentrancy(Reentrancy.PER_OWNER)
            .fairness(Fairness.NONE)
            .waiting(Waiting.NOTIFIED)
            .toleratedNodeLosses("a minority")
            .needs(
                    "the same nodes and the same max-lease on every client",
                    "maxmemory-policy noeviction, or maxmemory 0, on every node",
                    "no node with a replica that could be promoted")
            .build();

    /**
     * The latest evidence about one node.
     *
     * @param info null until the node has responded
     * @param problems the reasons why the node must not vote
     * @param replicated whether any probe found replication. This is never reset, because a restart erases the server's
     *     record of a replica that may still return
     */
    private record Evidence(@Nullable NodeInfo info, List<String> problems, boolean replicated) {}

    private final List<String> servers;
    private final Duration maxLease;
    private final Runnable onChange;
    private final Mutex mutex = new Mutex();
    /** Replaced under the mutex. */
    private volatile List<Evidence> evidence;

    private boolean unreported;

    /** @param onChange runs when an update changes the result of {@link #observed()}; must not block */
    RedlockProbe(List<String> servers, Duration maxLease, Runnable onChange) {
        this.onChange = onChange;
        this.servers = servers;
        this.maxLease = maxLease;
        this.evidence = Collections.nCopies(servers.size(), new Evidence(null, List.of(), false));
    }

    /** Records a node's INFO response, and returns the reasons why the node must not vote. */
    List<String> update(int node, NodeInfo info) {
        mutex.lock();
        try {
            List<Evidence> all = new ArrayList<>(evidence);
            List<String> problems = new ArrayList<>(info.problems());
            for (int other = 0; other < all.size(); other++) {
                if (other != node && votesAs(all.get(other), info.runId())) {
                    problems.add("this is the same server as " + servers.get(other) + "; each node has one vote");
                }
            }
            boolean replicated = all.get(node).replicated() || (!info.fields().isEmpty() && info.mayReplicate());
            all.set(node, new Evidence(info, problems, replicated));
            Observed before = observed();
            evidence = all;
            // The flag outlasts an error in the next steps, so that the next update reports the change.
            boolean wasUnreported = unreported;
            unreported = true;
            if (wasUnreported || !observed().equals(before)) {
                onChange.run();
            }
            unreported = false;
            return problems;
        } finally {
            mutex.unlock();
        }
    }

    private static boolean votesAs(Evidence node, String runId) {
        NodeInfo info = node.info();
        return info != null && node.problems().isEmpty() && !runId.isEmpty() && runId.equals(info.runId());
    }

    /** Throws a {@link LockConfigurationException} that lists every server that cannot be a node. */
    void requireUsable() {
        List<String> problems = new ArrayList<>();
        for (int node = 0; node < servers.size(); node++) {
            for (String problem : evidence.get(node).problems()) {
                problems.add(servers.get(node) + ": " + problem);
            }
        }
        if (!problems.isEmpty()) {
            throw new LockConfigurationException("These Redlock nodes cannot be used", problems);
        }
    }

    /** Returns the effective guarantees, with their reasons. */
    Observed observed() {
        LockGuarantees.Builder claims = DECLARED.toBuilder()
                .needs()
                .toleratedNodeLosses(Tally.tolerated(servers.size()) + " of " + servers.size())
                .orphanBound(maxLease.compareTo(DEFAULT_LEASE) < 0 ? maxLease : DEFAULT_LEASE);
        List<String> reasons = lower(claims);
        reasons.add("A node does not vote for max-lease (" + maxLease.toMillis()
                + " ms) after a restart or promotion, because it may have lost votes");
        return new Observed(claims.build(), reasons);
    }

    /** Returns the reasons why the effective guarantees are lower than the declared ones. */
    List<String> warnings() {
        return lower(DECLARED.toBuilder());
    }

    /** Withdraws the claims that the evidence does not support, and returns the reasons. */
    private List<String> lower(LockGuarantees.Builder claims) {
        List<String> reasons = new ArrayList<>();
        List<Evidence> all = evidence;
        for (int node = 0; node < all.size(); node++) {
            String server = servers.get(node);
            NodeInfo info = all.get(node).info();
            if (info == null || info.fields().isEmpty()) {
                claims.without(Property.EXCLUSION, Fault.MEMORY_PRESSURE).impossible();
                reasons.add(server + " has not been probed yet: it may evict locks or have a replica");
                continue;
            }
            if (info.mayEvict()) {
                claims.without(Property.EXCLUSION, Fault.MEMORY_PRESSURE);
                String policy = info.evictionPolicy().isEmpty() ? "(not reported)" : info.evictionPolicy();
                reasons.add(
                        server + " has maxmemory-policy " + policy
                                + ": locks may be evicted when memory is short, which stops the node's votes for max-lease; set maxmemory-policy noeviction");
            }
            if (all.get(node).replicated()) {
                claims.impossible();
                reasons.add(server + " takes or took part in replication, or does not report it: a promoted replica"
                        + " may lack the latest votes; use nodes without replicas, and then reopen the client");
            }
        }
        return reasons;
    }
}
