package dev.holdfast.lock.bench;

import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.tck.nodes.Node;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.Stream;

/** Measures Holdfast on five Redis servers. */
final class RedlockSuite implements Suite {
    private static final int NODES = 5;

    private static final Peer HOLDFAST = Peer.holdfast("Holdfast", Map.of("max-lease", Peer.LEASE.toSeconds() + "s"));

    @Override
    public String name() {
        return "redlock";
    }

    @Override
    public Peer holdfast() {
        return HOLDFAST;
    }

    @Override
    public List<Node> nodes() {
        return Stream.generate(RedisSuite::node).limit(NODES).toList();
    }

    /** Waits for the nodes, which do not vote until the longest lease has passed since their start. */
    @Override
    public ServerStats prepare(LockOptions servers) {
        RedisStats stats = new RedisStats(servers);
        while (stats.minUptimeSeconds() <= Peer.LEASE.toSeconds()) {
            LockSupport.parkNanos(Duration.ofMillis(100).toNanos());
        }
        return stats;
    }
}
