package dev.holdfast.lock.bench;

import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.tck.nodes.Node;
import dev.holdfast.lock.tck.nodes.Ready;
import java.net.InetSocketAddress;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.function.BiFunction;
import org.redisson.Redisson;
import org.redisson.api.RLock;
import org.redisson.api.RPermitExpirableSemaphore;
import org.redisson.api.RedissonClient;
import org.redisson.config.Config;
import org.springframework.data.redis.connection.RedisStandaloneConfiguration;
import org.springframework.data.redis.connection.lettuce.LettuceConnectionFactory;
import org.springframework.integration.redis.util.RedisLockRegistry;
import org.springframework.integration.redis.util.RedisLockRegistry.RedisLockType;

/** Compares Holdfast with Redisson, Spring Integration and ShedLock on one Redis server. */
final class RedisSuite implements Suite {
    private static final Peer HOLDFAST = Peer.holdfast("Holdfast", Map.of());
    private static final Peer HOLDFAST_FAIR = Peer.holdfast("Holdfast, `fair=true`", Map.of("fair", "true"));
    private static final Peer REDISSON = redisson("Redisson `RLock`", RedissonClient::getLock);
    private static final Peer REDISSON_FAIR = redisson("Redisson fair lock", RedissonClient::getFairLock);

    private static final Peer REDISSON_SEMAPHORE = new Peer("Redisson `RPermitExpirableSemaphore`", servers -> {
        RedissonClient redisson = redisson(servers);
        Set<String> initialized = ConcurrentHashMap.newKeySet();
        return new Peer.Client(
                name -> {
                    RPermitExpirableSemaphore semaphore = redisson.getPermitExpirableSemaphore(name);
                    if (initialized.add(name)) {
                        semaphore.trySetPermits(Workload.PERMITS.permits());
                    }
                    String permit = semaphore.acquire(Peer.LEASE.toMillis(), TimeUnit.MILLISECONDS);
                    return () -> semaphore.release(permit);
                },
                redisson::shutdown);
    });

    private static final Peer REDISSON_READ_WRITE = new Peer("Redisson `RReadWriteLock`", servers -> {
        RedissonClient redisson = redisson(servers);
        return Peer.Client.readWrite(
                name -> Peer.acquire(redisson.getReadWriteLock(name).readLock()),
                name -> Peer.acquire(redisson.getReadWriteLock(name).writeLock()),
                redisson::shutdown);
    });

    private static final Peer REDISSON_MULTI = redisson(
            "Redisson multi-lock",
            (redisson, group) -> redisson.getMultiLock(
                    Peer.members(group).map(redisson::getLock).toArray(RLock[]::new)));

    /** Locks fields of one hash in a single script. They do not exclude an {@code RLock} of the same name. */
    private static final Peer REDISSON_HASH_MULTI = redisson(
            "Redisson multi-lock in one hash",
            (redisson, group) ->
                    redisson.getMultiLock(group, List.of(Peer.members(group).toArray())));

    private static final Peer SPRING = new Peer("Spring Integration, pub/sub", servers -> {
        LettuceConnectionFactory connections = lettuce(servers);
        RedisLockRegistry registry = new RedisLockRegistry(connections, "spring", Peer.LEASE);
        registry.setRedisLockType(RedisLockType.PUB_SUB_LOCK);
        return new Peer.Client(name -> Peer.acquire(registry.obtain(name)), () -> {
            registry.destroy();
            connections.destroy();
        });
    });

    private static final Peer SHEDLOCK = new Peer("ShedLock", servers -> {
        LettuceConnectionFactory connections = lettuce(servers);
        return Peer.shedLock(
                new net.javacrumbs.shedlock.provider.redis.spring.RedisLockProvider(connections), connections::destroy);
    });

    @Override
    public String name() {
        return "redis";
    }

    @Override
    public Peer holdfast() {
        return HOLDFAST;
    }

    @Override
    public List<Peer> others(Workload workload) {
        return workload == Workload.PODS ? List.of(HOLDFAST_FAIR, REDISSON_FAIR) : List.of();
    }

    @Override
    public List<Peer> semaphores() {
        return List.of(REDISSON_SEMAPHORE);
    }

    @Override
    public List<Peer> groupLocks() {
        return List.of(REDISSON_MULTI, REDISSON_HASH_MULTI);
    }

    @Override
    public List<Peer> readWriteLocks() {
        return List.of(REDISSON_READ_WRITE);
    }

    @Override
    public List<Library> libraries() {
        return List.of(
                new Library("Redis", "Redisson", "redisson", REDISSON, holdfast()),
                new Library("Redis", "ShedLock", "shedlock-provider-redis-spring", SHEDLOCK, holdfast()),
                new Library("Redis", "Spring Integration", "spring-integration-redis", SPRING, holdfast()));
    }

    @Override
    public List<Node> nodes() {
        return List.of(node());
    }

    /** Returns a Redis server without persistence. */
    static Node node() {
        return Node.of(
                "redis",
                "redis:8.0",
                6379,
                Ready.answering("PING\r\n", "+PONG"),
                container -> container.withCommand("redis-server", "--save", ""));
    }

    @Override
    public ServerStats prepare(LockOptions servers) {
        return new RedisStats(servers);
    }

    private static Peer redisson(String title, BiFunction<RedissonClient, String, RLock> locks) {
        return new Peer(title, servers -> {
            RedissonClient redisson = redisson(servers);
            return new Peer.Client(name -> Peer.acquire(locks.apply(redisson, name)), redisson::shutdown);
        });
    }

    private static RedissonClient redisson(LockOptions servers) {
        Config config = new Config();
        config.setLockWatchdogTimeout(Peer.LEASE.toMillis());
        config.useSingleServer()
                .setAddress("redis://" + LockOptions.show(servers.hosts(6379).get(0)));
        return Redisson.create(config);
    }

    private static LettuceConnectionFactory lettuce(LockOptions servers) {
        InetSocketAddress at = servers.hosts(6379).get(0);
        LettuceConnectionFactory connections =
                new LettuceConnectionFactory(new RedisStandaloneConfiguration(at.getHostString(), at.getPort()));
        connections.afterPropertiesSet();
        connections.start();
        return connections;
    }
}
