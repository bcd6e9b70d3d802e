package dev.holdfast.lock.redis;

import static dev.holdfast.lock.redis.client.RedisScript.utf8;

import dev.holdfast.lock.redis.client.RedisConnector;
import dev.holdfast.lock.redis.client.RedisScript;
import dev.holdfast.lock.spi.AcquireAttempt;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.ReleaseSignals.Subscription;
import dev.holdfast.lock.spi.TimeSource;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;

/** Manages one client's subscriptions to release notifications and its entries in wait queues. Thread-safe. */
final class RedisWaiters {
    private static final System.Logger LOG = System.getLogger(RedisWaiters.class.getPackageName());
    private static final RedisScript LEAVE = new RedisScript(RedisWaiters.class, "leave", 2, "queue");

    private final RedisConnector connector;
    private final RedisSettings settings;
    private final RedisLayout layout;
    private final RedisKeys keys;
    private final String clientId;
    private final TimeSource time;

    /** For a layout with a separate queue: whether this client may be queued, by the name of each subscribed lock. */
    private final Map<String, Boolean> queued = new ConcurrentHashMap<>();

    /** By the name of each subscribed lock. */
    private final Map<String, RedisInbox> inboxes = new ConcurrentHashMap<>();

    RedisWaiters(RedisConnector connector, RedisSettings settings, RedisKeys keys, String clientId, TimeSource time) {
        this.connector = connector;
        this.settings = settings;
        this.layout = settings.layout();
        this.keys = keys;
        this.clientId = clientId;
        this.time = time;
    }

    /**
     * Returns the client ID under which an attempt joins the queue, or an empty string if it must not join. A separate
     * queue needs a subscription, because the end of the subscription is what removes the entry.
     */
    String join(AcquireAttempt attempt) {
        boolean joins = attempt.mayQueue() && (layout.storesWaiters() || queued.replace(attempt.name(), true) != null);
        return joins ? clientId : "";
    }

    /** Records that an attempt which had joined was granted, which removes its entry. */
    void granted(String name) {
        queued.replace(name, false);
    }

    String clientId() {
        return clientId;
    }

    /** Returns the inbox for a lock, or null if this client has no subscription to it. */
    @Nullable
    RedisInbox inbox(String name) {
        return inboxes.get(name);
    }

    Subscription subscribe(String name, Runnable mayBeFree, long deadline)
            throws BackendException, InterruptedException {
        if (layout.storesWaiters()) {
            RedisInbox inbox = new RedisInbox();
            Runnable signal = () -> {
                inbox.markNotified();
                mayBeFree.run();
            };
            Subscription subscription = connector.subscribe(channel(name), signal, deadline);
            inboxes.put(name, inbox);
            return () -> {
                inboxes.remove(name, inbox);
                subscription.close();
            };
        }
        Subscription subscription = connector.subscribe(channel(name), mayBeFree, deadline);
        queued.put(name, false);
        return () -> {
            if (Boolean.TRUE.equals(queued.remove(name))) {
                time.execute(() -> leave(name));
            }
            subscription.close();
        };
    }

    /** Returns whether every release of a lock reaches this client. It does not subscribe to shard channels. */
    boolean isNotified(String name) {
        return !keys.hasShardChannels() && connector.isSubscribed(channel(name));
    }

    private String channel(String name) {
        return layout.waiterChannel(keys.lock(name), clientId);
    }

    private void leave(String name) {
        try {
            connector.run(
                    LEAVE,
                    time.nanoTime() + settings.operationTimeout(),
                    utf8(keys.lock(name)),
                    utf8(keys.queue(name)),
                    utf8(clientId),
                    utf8(channel(name)),
                    // Redisson's unlock message.
                    utf8("0"));
        } catch (BackendException e) {
            LOG.log(System.Logger.Level.DEBUG, "Cannot leave a wait queue; the entry will expire", e);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }
}
