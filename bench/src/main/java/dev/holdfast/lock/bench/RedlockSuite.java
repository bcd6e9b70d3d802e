package dev.holdfast.lock.bench;

import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.tck.nodes.Node;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.Stream;

/** Compares Holdfast with a plain implementation of Redlock on five Redis servers. */
final class RedlockSuite implements Suite {
    private static final int NODES = 5;

    private static final Peer HOLDFAST = Peer.holdfast("Holdfast", Map.of("max-lease", Peer.LEASE.toSeconds() + "s"));

    private static final Peer PLAIN = new Peer("plain Redlock", servers -> {
        PlainRedlock redlock = new PlainRedlock(servers.hosts(6379));
        return new Peer.Client(redlock, redlock);
    });

    @Override
    public String name() {
        return "redlock";
    }

    @Override
    public Peer holdfast() {
        return HOLDFAST;
    }

    @Override
    public Peer baseline() {
        return PLAIN;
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
