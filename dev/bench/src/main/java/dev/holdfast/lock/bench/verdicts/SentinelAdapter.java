package dev.holdfast.lock.bench.verdicts;

import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.tck.LockAdapter;
import dev.holdfast.lock.testing.redis.RedisSentinels;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.concurrent.TimeUnit;
import org.redisson.Redisson;
import org.redisson.api.RedissonClient;
import org.redisson.config.Config;

/** Connects each library in its Sentinel mode, in which it discovers the primary and the replica. */
final class SentinelAdapter {
    private SentinelAdapter() {}

    static LockAdapter connect(String library, InetSocketAddress sentinel) {
        String holdfast = "redis-sentinel://" + LockOptions.show(sentinel) + "?master=" + RedisSentinels.MASTER;
        return switch (library) {
            case "redisson" -> redisson(sentinel);
            case "shedlock" -> new ShedLockAdapter(SpringRedis.connectToSentinel(sentinel), true);
            case "spring" -> new SpringIntegrationAdapter(SpringRedis.connectToSentinel(sentinel));
            case "holdfast" -> new HoldfastAdapter(holdfast);
            default -> throw new IllegalArgumentException("Unknown library " + library);
        };
    }

    private static LockAdapter redisson(InetSocketAddress sentinel) {
        Config config = new Config().setNettyThreads(2);
        config.useSentinelServers()
                .setMasterName(RedisSentinels.MASTER)
                .addSentinelAddress("redis://" + LockOptions.show(sentinel));
        RedissonClient redisson = Redisson.create(config);
        return new LockAdapter() {
            @Override
            public boolean tryLock(String name, String owner, Duration lease) throws InterruptedException {
                return redisson.getLock(name).tryLock(0, lease.toMillis(), TimeUnit.MILLISECONDS);
            }

            @Override
            public void unlock(String name, String owner) {
                redisson.getLock(name).unlock();
            }

            @Override
            public void close() {
                redisson.shutdown(0, 2, TimeUnit.SECONDS);
            }
        };
    }
}
