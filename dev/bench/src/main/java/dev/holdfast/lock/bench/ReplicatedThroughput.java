package dev.holdfast.lock.bench;

import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.LockProviders;
import dev.holdfast.lock.redis.JedisLockProvider;
import dev.holdfast.lock.redis.LettuceLockProvider;
import dev.holdfast.lock.spi.LockProvider;
import dev.holdfast.lock.testing.redis.RedisSentinels;
import io.lettuce.core.RedisClient;
import io.lettuce.core.RedisURI;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Collectors;
import redis.clients.jedis.HostAndPort;
import redis.clients.jedis.RedisSentinelClient;

/** Measures free locks on a healthy Sentinel deployment, where each grant waits for the replica. */
final class ReplicatedThroughput {
    static final List<Workload> WORKLOADS = List.of(Workload.REPLICA, Workload.REPLICATED);

    static final List<Peer> PEERS = List.of(
            new Peer("Holdfast", sentinels -> {
                LockClient locks = LockProviders.open(sentinels);
                return new Peer.Client(name -> locks.acquire(Peer.request(name)), locks);
            }),
            new Peer("Holdfast on Lettuce", sentinels -> {
                RedisURI.Builder uri = RedisURI.builder().withSentinelMasterId(RedisSentinels.MASTER);
                sentinels.hosts(0).forEach(host -> uri.withSentinel(host.getHostString(), host.getPort()));
                RedisClient lettuce = RedisClient.create();
                return onClient(LettuceLockProvider.on(lettuce, uri.build()), lettuce);
            }),
            new Peer("Holdfast on a Jedis pool of 8", sentinels -> {
                RedisSentinelClient jedis = RedisSentinelClient.builder()
                        .masterName(RedisSentinels.MASTER)
                        .sentinels(sentinels.hosts(0).stream()
                                .map(host -> new HostAndPort(host.getHostString(), host.getPort()))
                                .collect(Collectors.toSet()))
                        .build();
                return onClient(JedisLockProvider.on(jedis), jedis);
            }),
            FailoverRecovery.SENTINEL.redisson());

    private ReplicatedThroughput() {}

    private static Peer.Client onClient(LockProvider provider, AutoCloseable library) {
        LockClient locks = LockClient.open(provider, LockOptions.parse("redis:"));
        return new Peer.Client(name -> locks.acquire(Peer.request(name)), () -> {
            locks.close();
            library.close();
        });
    }

    static void measure(List<Workload> workloads, Duration duration, Results results) throws Exception {
        List<Peer.Client> clients = new ArrayList<>();
        try (RedisSentinels servers = RedisSentinels.start()) {
            RedisStats stats = new RedisStats(
                    LockOptions.parse("redis://" + servers.primary().hostAndPort()));
            try {
                for (Peer peer : PEERS) {
                    clients.add(peer.opener().open(LockOptions.parse(servers.uri())));
                }
                for (Workload each : workloads) {
                    Rounds.measure(
                            each,
                            PEERS,
                            duration,
                            results,
                            (workload, peer, seed, length) -> new LoadRun(workload, seed)
                                    .measure(List.of(clients.get(PEERS.indexOf(peer))), stats, length));
                }
            } finally {
                stats.close();
                for (Peer.Client client : clients) {
                    client.close();
                }
            }
        }
    }
}
