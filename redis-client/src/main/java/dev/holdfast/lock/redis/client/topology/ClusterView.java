package dev.holdfast.lock.redis.client.topology;

import static dev.holdfast.lock.redis.client.topology.Queries.command;
import static dev.holdfast.lock.redis.client.topology.Queries.integer;
import static dev.holdfast.lock.redis.client.topology.Queries.list;
import static dev.holdfast.lock.redis.client.topology.Queries.text;

import dev.holdfast.lock.LockConfigurationException;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.redis.client.NodeConnector;
import dev.holdfast.lock.redis.client.RedisErrors;
import dev.holdfast.lock.spi.BackendException;
import java.net.InetSocketAddress;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;

/**
 * One member's response to CLUSTER SLOTS.
 *
 * @param respondent the address at which the member was asked
 * @param nodeIds the IDs of the primaries and replicas. A Cluster has no ID of its own, so these identify it
 * @param askedAt the time source's value before the request was sent
 */
record ClusterView(
        InetSocketAddress respondent,
        List<Routes.Range> ranges,
        List<InetSocketAddress> replicas,
        Set<String> nodeIds,
        long askedAt) {
    /**
     * Asks a member.
     *
     * @throws LockConfigurationException if the server is not a member of any Cluster
     */
    static ClusterView read(NodeConnector node, InetSocketAddress member, boolean priority, long now, long deadline)
            throws BackendException, InterruptedException {
        List<Routes.Range> ranges = new ArrayList<>();
        List<InetSocketAddress> replicas = new ArrayList<>();
        Set<String> nodeIds = new HashSet<>();
        // Each entry has the first slot, the last slot, the primary and the replicas.
        for (Object each : readSlots(node, member, priority, deadline)) {
            List<?> entry = list(each);
            for (int i = 2; i < entry.size(); i++) {
                List<?> server = list(entry.get(i));
                InetSocketAddress address = Redirect.address(text(server.get(0)), integer(server.get(1)), member);
                if (i == 2) {
                    ranges.add(new Routes.Range(integer(entry.get(0)), integer(entry.get(1)), address));
                } else {
                    replicas.add(address);
                }
                if (server.size() > 2) {
                    nodeIds.add(text(server.get(2)));
                }
            }
        }
        if (ranges.isEmpty()) {
            throw RedisErrors.notSent(
                    LockOptions.show(member),
                    "no slot is assigned; create the Cluster, or add this server to it",
                    null);
        }
        return new ClusterView(member, ranges, replicas, nodeIds, now);
    }

    private static List<?> readSlots(NodeConnector node, InetSocketAddress member, boolean priority, long deadline)
            throws BackendException, InterruptedException {
        try {
            return list(
                    node.exchange("CLUSTER SLOTS", List.<byte[][]>of(command("CLUSTER", "SLOTS")), priority, deadline)
                            .get(0));
        } catch (BackendException e) {
            String error = RedisErrors.errorResponse(e);
            if (error.contains("cluster support disabled") || error.startsWith("ERR unknown command")) {
                throw new LockConfigurationException(
                        LockOptions.show(member) + " cannot be used",
                        List.of("the server is not a member of a Redis Cluster; use redis:// for a single server, or"
                                + " redis-sentinel:// for Sentinels"));
            }
            throw e;
        }
    }

    /** Returns whether the views share a node. Proxies that report no IDs cannot be told apart. */
    boolean isSameCluster(ClusterView other) {
        return (nodeIds.isEmpty() && other.nodeIds.isEmpty()) || !Collections.disjoint(nodeIds, other.nodeIds);
    }

    List<InetSocketAddress> primaries() {
        return ranges.stream().map(Routes.Range::owner).distinct().toList();
    }

    /** Returns every address of this view. The replicas come first, because they serve no lock requests. */
    List<InetSocketAddress> members() {
        return Stream.of(replicas.stream(), primaries().stream(), Stream.of(respondent))
                .flatMap(addresses -> addresses)
                .distinct()
                .toList();
    }
}
