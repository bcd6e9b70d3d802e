package dev.holdfast.lock.bench;

import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.LockProviders;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.testing.redis.RedisCluster;
import dev.holdfast.lock.testing.redis.RedisDeployment;
import dev.holdfast.lock.testing.redis.RedisProcess;
import dev.holdfast.lock.testing.redis.RedisSentinels;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BiConsumer;
import org.redisson.Redisson;
import org.redisson.api.RedissonClient;
import org.redisson.config.Config;

/**
 * Measures the time from the promotion of a Redis replica to the next grant. After the primary is killed, one caller of
 * each library asks for a free lock of that primary, and asks again after any exception. All see the same failover.
 */
final class FailoverRecovery {
    /** Selects this benchmark on the command line. */
    static final String NAME = "failover";

    private static final int ROUNDS = 5;
    private static final Duration GIVE_UP = Duration.ofSeconds(60);
    private static final long RETRY_DELAY = TimeUnit.MILLISECONDS.toNanos(10);

    /** The promotion is detected by polling, so a grant can appear to precede it. */
    private static final double MIN_SECONDS = 0.01;

    /** A topology, and the libraries that are compared on it. */
    record Setup(String name, Callable<RedisDeployment> servers, Peer holdfast, Peer redisson) {
        List<Peer> peers() {
            return List.of(holdfast, redisson);
        }
    }

    static final Setup SENTINEL = setup(
            "redis-sentinel",
            RedisSentinels::start,
            (config, seeds) -> config.useSentinelServers()
                    .setMasterName(RedisSentinels.MASTER)
                    .addSentinelAddress(seeds));

    static final List<Setup> SETUPS = List.of(
            SENTINEL,
            setup(
                    "redis-cluster",
                    RedisCluster::start,
                    (config, seeds) -> config.useClusterServers().addNodeAddress(seeds)));

    private FailoverRecovery() {}

    private static Setup setup(String name, Callable<RedisDeployment> servers, BiConsumer<Config, String[]> topology) {
        // Results are kept by peer, so each topology needs its own.
        Peer holdfast = new Peer("Holdfast, " + name + "://", uri -> {
            LockClient locks = LockProviders.open(uri);
            return new Peer.Client(
                    lock -> locks.acquire(LockRequest.of(lock).lease(Peer.LEASE).waitUpTo(GIVE_UP)), locks);
        });
        Peer redisson = new Peer("Redisson `RLock`", uri -> {
            Config config = new Config();
            config.setLockWatchdogTimeout(Peer.LEASE.toMillis());
            topology.accept(
                    config,
                    uri.hosts(0).stream()
                            .map(host -> "redis://" + LockOptions.show(host))
                            .toArray(String[]::new));
            RedissonClient client = Redisson.create(config);
            return new Peer.Client(
                    lock -> Peer.acquire(client.getLock(lock)), () -> client.shutdown(0, 1, TimeUnit.SECONDS));
        });
        return new Setup(name, servers, holdfast, redisson);
    }

    /** Measures the topologies concurrently, because they mostly wait. */
    static void measure(Results results) throws Exception {
        List<CompletableFuture<Void>> threads = new ArrayList<>();
        for (Setup setup : SETUPS) {
            threads.add(Threads.start(() -> {
                try (RedisDeployment servers = setup.servers.call()) {
                    for (int round = 0; round < ROUNDS; round++) {
                        servers.heal();
                        measureRound(setup, servers, results);
                    }
                }
            }));
        }
        Threads.join(threads);
    }

    private record Caller(Peer peer, Peer.Client client, String lock, AtomicLong grantedAt) {}

    private static void measureRound(Setup setup, RedisDeployment servers, Results results) throws Exception {
        RedisProcess primary = servers.primaries().get(0);
        List<Peer.Client> clients = new ArrayList<>();
        try {
            List<Caller> callers = new ArrayList<>();
            for (Peer peer : setup.peers()) {
                Peer.Client client = peer.opener().open(LockOptions.parse(servers.uri()));
                clients.add(client);
                callers.add(new Caller(peer, client, findLockOn(primary, client), new AtomicLong()));
            }
            servers.awaitReplication(primary);
            primary.kill();
            List<CompletableFuture<Void>> threads = new ArrayList<>();
            for (Caller caller : callers) {
                threads.add(Threads.start(() -> acquireOnce(caller)));
            }
            servers.awaitPromotion(servers.partnerOf(primary));
            long promotedAt = System.nanoTime();
            Threads.join(threads);
            synchronized (results) {
                for (Caller caller : callers) {
                    double seconds = Math.max(MIN_SECONDS, (caller.grantedAt.get() - promotedAt) / 1e9);
                    results.add(caller.peer, null, Map.of(Metric.FAILOVER, seconds));
                }
            }
        } finally {
            for (Peer.Client client : clients) {
                client.close();
            }
        }
    }

    /** Returns a lock that the library stores on the primary. The search also opens the library's connections. */
    private static String findLockOn(RedisProcess primary, Peer.Client client) throws Exception {
        while (true) {
            String name = "failover-" + System.nanoTime();
            try (AutoCloseable lock = client.lock(name)) {
                if (!primary.list("KEYS", "*" + name).isEmpty()) {
                    return name;
                }
            }
        }
    }

    /** Records the time of the first grant. The lock stays held until its client closes. */
    private static void acquireOnce(Caller caller) throws Exception {
        long start = System.nanoTime();
        while (true) {
            try {
                AutoCloseable unused = caller.client.lock(caller.lock);
                caller.grantedAt.set(System.nanoTime());
                return;
            } catch (RuntimeException e) {
                if (System.nanoTime() - start > GIVE_UP.toNanos()) {
                    throw e;
                }
                LockSupport.parkNanos(RETRY_DELAY);
            }
        }
    }
}
