package dev.holdfast.lock.redis;

import dev.holdfast.lock.redis.client.Alarm;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.ReleaseSignals.Subscription;
import dev.holdfast.lock.spi.TimeSource;
import dev.holdfast.lock.spi.support.Deadlines;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;

/**
 * Lends subscriptions to the waiters of a client with {@code fair=true}. A subscription stays open briefly after a
 * wait, so that the next waiter for a busy lock needs no new one. Thread-safe.
 */
final class RedisFairSubscriptions {
    private static final System.Logger LOG = System.getLogger(RedisFairSubscriptions.class.getPackageName());
    private static final long LINGER = Duration.ofMillis(200).toNanos();

    private record Idle(Subscription subscription, long closeAt) {}

    private final RedisWaiters waiters;
    private final TimeSource time;
    private final Map<String, Idle> idle = new ConcurrentHashMap<>();
    private final Alarm closeAlarm;

    RedisFairSubscriptions(RedisWaiters waiters, TimeSource time) {
        this.waiters = waiters;
        this.time = time;
        closeAlarm = new Alarm(time, this::closeExpired);
    }

    /** Returns a subscription to a lock's notifications, or null if subscribing failed. */
    @Nullable
    Subscription borrow(String name, long deadline) throws InterruptedException {
        Idle open = idle.remove(name);
        if (open != null) {
            return open.subscription;
        }
        try {
            return waiters.subscribe(name, () -> {}, deadline);
        } catch (BackendException e) {
            LOG.log(System.Logger.Level.DEBUG, "Cannot subscribe to the releases of a lock; polling instead", e);
            return null;
        }
    }

    void giveBack(String name, Subscription subscription) {
        Idle unused = new Idle(subscription, time.nanoTime() + LINGER);
        Idle replaced = idle.put(name, unused);
        if (replaced != null) {
            replaced.subscription.close();
        }
        closeAlarm.setAt(unused.closeAt);
    }

    private void closeExpired() {
        idle.forEach((name, unused) -> {
            if (!Deadlines.hasPassed(time, unused.closeAt)) {
                closeAlarm.setAt(unused.closeAt);
            } else if (idle.remove(name, unused)) {
                unused.subscription.close();
            }
        });
    }
}
