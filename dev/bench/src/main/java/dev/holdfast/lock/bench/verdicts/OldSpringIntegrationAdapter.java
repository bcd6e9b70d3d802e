package dev.holdfast.lock.bench.verdicts;

import dev.holdfast.lock.tck.LockAdapter;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.locks.Lock;
import org.springframework.beans.factory.DisposableBean;
import org.springframework.data.redis.connection.RedisConnectionFactory;
import org.springframework.integration.redis.util.RedisLockRegistry;
import org.springframework.integration.support.locks.LockRegistry;

/** The {@code RedisLockRegistry} of Spring Integration 5 and 6.2, which has one lease length per registry and no renewal. */
final class OldSpringIntegrationAdapter implements LockAdapter {
    private final RedisConnectionFactory redis;
    private final Map<Duration, RedisLockRegistry> registries = new ConcurrentHashMap<>();
    private final Map<String, Lock> locks = new ConcurrentHashMap<>();

    OldSpringIntegrationAdapter(InetSocketAddress server, String driver) {
        redis = driver.equals("jedis") ? SpringRedis.connectWithJedis(server) : SpringRedis.connect(server);
    }

    private RedisLockRegistry registry(Duration lease) {
        return new RedisLockRegistry(redis, "spring", lease.toMillis());
    }

    @Override
    public boolean tryLock(String name, String owner, Duration lease) {
        // Only the interface's obtain has the same signature in the version that compiles this class.
        LockRegistry<?> registry = registries.computeIfAbsent(lease, this::registry);
        Lock lock = registry.obtain(name);
        return lock.tryLock() && locks.put(owner, lock) == null;
    }

    @Override
    public void unlock(String name, String owner) {
        Objects.requireNonNull(locks.remove(owner)).unlock();
    }

    @Override
    public void close() throws Exception {
        registries.values().forEach(RedisLockRegistry::destroy);
        ((DisposableBean) redis).destroy();
    }
}
