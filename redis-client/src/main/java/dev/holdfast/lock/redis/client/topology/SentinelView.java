package dev.holdfast.lock.redis.client.topology;

import java.net.InetSocketAddress;
import java.util.Collections;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * What one Sentinel knows about a master name.
 *
 * @param outgoing the primary that this Sentinel is replacing as the leader of a failover, or null
 * @param id the Sentinel's own ID; empty if it does not tell
 * @param peers the ID of each other Sentinel, by address; empty if it does not tell
 */
record SentinelView(
        InetSocketAddress primary,
        @Nullable InetSocketAddress outgoing,
        long epoch,
        String id,
        Map<InetSocketAddress, String> peers,
        long receivedAt) {
    /** Returns the IDs of all Sentinels. A master name need not be unique, so these identify the deployment. */
    Set<String> ids() {
        Set<String> ids = new HashSet<>(peers.values());
        ids.add(id);
        ids.remove("");
        return ids;
    }

    /** Returns whether the views share a Sentinel or the primary, or whether one of them has no ID to compare. */
    boolean isSameDeployment(SentinelView other) {
        return primary.equals(other.primary)
                || ids().isEmpty()
                || other.ids().isEmpty()
                || !Collections.disjoint(ids(), other.ids());
    }
}
