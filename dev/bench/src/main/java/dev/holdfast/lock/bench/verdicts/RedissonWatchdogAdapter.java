package dev.holdfast.lock.bench.verdicts;

import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.tck.LockAdapter;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import org.redisson.Redisson;
import org.redisson.api.RedissonClient;
import org.redisson.config.Config;

/** Redisson's {@code RFencedLock} without a {@code leaseTime}, so that the watchdog renews it. */
final class RedissonWatchdogAdapter implements LockAdapter {
    static final Duration DEFAULT_LEASE = Duration.ofMillis(new Config().getLockWatchdogTimeout());

    private final RedissonClient redisson;
    private final Map<String, Long> tokens = new ConcurrentHashMap<>();

    RedissonWatchdogAdapter(InetSocketAddress server, String lease) {
        Config config = new Config()
                .setNettyThreads(2)
                .setLockWatchdogTimeout(Duration.parse(lease).toMillis());
        config.useSingleServer()
                .setAddress("redis://" + LockOptions.show(server))
                .setConnectionMinimumIdleSize(1);
        redisson = Redisson.create(config);
    }

    @Override
    public boolean tryLock(String name, String owner, Duration lease) {
        // Without a wait time, this method waits for a busy lock.
        Long token = redisson.getFencedLock(name).tryLockAndGetToken(0, TimeUnit.MILLISECONDS);
        if (token != null) {
            tokens.put(owner, token);
        }
        return token != null;
    }

    @Override
    public long token(String name, String owner) {
        return Objects.requireNonNull(tokens.get(owner));
    }

    @Override
    public void unlock(String name, String owner) {
        tokens.remove(owner);
        redisson.getFencedLock(name).unlock();
    }

    @Override
    public void close() {
        redisson.shutdown(0, 2, TimeUnit.SECONDS);
    }
}
