package dev.holdfast.lock.redis.client.async;

import dev.holdfast.lock.redis.client.Alarm;
import dev.holdfast.lock.redis.client.Classes;
import dev.holdfast.lock.redis.client.RedisErrors;
import dev.holdfast.lock.redis.client.SerialTask;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.ReleaseSignals.Subscription;
import dev.holdfast.lock.spi.TimeSource;
import dev.holdfast.lock.spi.support.Backoff;
import dev.holdfast.lock.spi.support.Deadlines;
import java.lang.invoke.MethodHandles;
import java.time.Duration;
import java.util.Iterator;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Keeps a client's subscriptions to one server on a connection that is open only while there are any, and repeats them
 * on a new connection after a failure. A channel has one subscription at a time. This class is thread-safe.
 *
 * <p>Callers only record which subscriptions they want. One background task brings the connection into that state, so
 * a suspended caller holds up nothing, and the task can start over after any error.
 */
public final class Subscriber {
    /** How often the task checks the timeouts of its connection. */
    private static final long CHECK_INTERVAL = Duration.ofSeconds(1).toNanos();

    /** A connection without subscriptions is closed after this time. */
    private static final long LINGER = Duration.ofSeconds(1).toNanos();

    private static final Backoff RECONNECT = new Backoff(Duration.ofMillis(10), Duration.ofMillis(500));

    static {
        // Every connector has a subscriber.
        Classes.initialize(
                MethodHandles.lookup(), SubscriberSession.class, RedisErrors.class, BackendException.Kind.class);
    }

    private final PubSubServer server;
    private final TimeSource time;
    private final long connectTimeout;
    private final SerialTask updater;
    private final Alarm alarm;
    private final Map<String, Entry> entries = new ConcurrentHashMap<>();
    /** The channels whose state on the connection may differ from their entry. */
    private final Set<String> changed = ConcurrentHashMap.newKeySet();

    private volatile @Nullable SubscriberSession session;
    /** The failure of the last connection attempt, until another one succeeds or the subscriber is idle. */
    private volatile @Nullable BackendException connectFailure;

    private volatile long lastUsedAt;
    private volatile boolean closed;

    // Only the background task uses these.
    private int failures;
    private long connectAt;

    /**
     * Creates a subscriber that connects at the first subscription.
     *
     * @param connectTimeout in nanoseconds
     */
    public Subscriber(PubSubServer server, TimeSource time, long connectTimeout) {
        this.server = server;
        this.time = time;
        this.connectTimeout = connectTimeout;
        updater = new SerialTask(time, this::update);
        alarm = new Alarm(time, updater::request);
        connectAt = time.nanoTime();
    }

    /** A subscription that the server may not have confirmed yet. */
    public interface Pending extends Subscription {
        /** Returns a future of the first attempt's failure, which completes with null if the server confirms. */
        CompletableFuture<@Nullable BackendException> confirmed();
    }

    /** Subscribes like {@link #subscribeAsync}, and waits for the server's confirmation. */
    public Subscription subscribe(String channel, Consumer<String> listener, long deadline)
            throws BackendException, InterruptedException {
        Pending pending = subscribeAsync(channel, listener);
        try {
            if (!time.await(pending.confirmed(), deadline)) {
                throw RedisErrors.notSent(server.name(), "a subscription was not confirmed in time", null);
            }
            BackendException failure = pending.confirmed().join();
            if (failure != null) {
                throw failure;
            }
            return pending;
        } catch (BackendException | InterruptedException | RuntimeException | Error e) {
            pending.close();
            throw e;
        }
    }

    /**
     * Subscribes without waiting. The subscription is repeated on every new connection, even if the first attempt
     * failed.
     *
     * @param listener receives each message, and an empty string if messages may have been missed; must not block
     */
    public Pending subscribeAsync(String channel, Consumer<String> listener) {
        Entry entry = new Entry(channel, listener);
        try {
            entries.put(channel, entry);
            markChanged(channel);
        } catch (RuntimeException | Error e) {
            entries.remove(channel, entry);
            throw e;
        }
        BackendException failure = closed ? RedisErrors.closed(server.name()) : connectFailure;
        if (failure != null) {
            // The caller should poll instead of waiting for the next connection attempt.
            entry.confirmed.complete(failure);
        }
        return entry;
    }

    /** Returns whether the server has confirmed the channel's subscription on the current connection. */
    public boolean isSubscribed(String channel) {
        Entry entry = entries.get(channel);
        if (entry == null) {
            return false;
        }
        // Waiters ask regularly, which restores a timer that an error has cost.
        alarm.setIn(CHECK_INTERVAL);
        SubscriberSession current = session;
        return current != null && entry.activeOn == current && !current.hasFailed();
    }

    /** Replaces the connection. Does not block. */
    public void reconnect() {
        SubscriberSession current = session;
        if (current != null) {
            current.fail();
        }
    }

    /** Ends all subscriptions and closes the connection. Does not block. */
    public void close() {
        closed = true;
        alarm.close();
        entries.values().forEach(entry -> entry.confirmed.complete(RedisErrors.closed(server.name())));
        entries.clear();
        SubscriberSession current = session;
        if (current != null) {
            current.close();
        }
    }

    private void markChanged(String channel) {
        lastUsedAt = time.nanoTime();
        changed.add(channel);
        updater.request();
    }

    private void update() {
        if (closed) {
            return;
        }
        boolean idle = entries.isEmpty() && time.nanoTime() - lastUsedAt >= LINGER;
        if (!idle || session != null) {
            alarm.setIn(CHECK_INTERVAL);
        }
        SubscriberSession current = session;
        if (current != null && (idle || !current.isHealthy())) {
            end(current);
        }
        if (idle) {
            connectFailure = null;
            failures = 0;
        }
        try {
            connectIfDue();
            sendChanges();
        } catch (RuntimeException | Error e) {
            // A change may have been lost. The next connection repeats all subscriptions.
            current = session;
            if (current != null) {
                current.markFailed();
            }
            throw e;
        }
    }

    private void end(SubscriberSession ended) {
        BackendException failure = ended.connectFailure();
        ended.close();
        connectFailure = failure;
        failures = ended.hasResponded() ? 1 : failures + 1;
        connectAt = time.nanoTime() + RECONNECT.jitteredNanos(failures);
        session = null;
        for (Entry entry : entries.values()) {
            if (failure != null) {
                entry.confirmed.complete(failure);
            } else if (entry.activeOn == ended) {
                entry.deliver("");
            }
        }
    }

    private void connectIfDue() {
        if (session != null) {
            return;
        }
        // The next connection starts with all entries.
        changed.clear();
        if (entries.isEmpty() && connectFailure == null) {
            return;
        }
        if (!Deadlines.hasPassed(time, connectAt)) {
            alarm.setAt(connectAt);
            return;
        }
        SubscriberSession next = new SubscriberSession(server, time, connectTimeout, updater::request);
        session = next;
        changed.addAll(entries.keySet());
        if (closed) {
            next.close();
        } else {
            next.open(this::received);
        }
    }

    private void received(String channel, String message) {
        Entry entry = entries.get(channel);
        if (entry != null) {
            entry.deliver(message);
        }
    }

    private void sendChanges() {
        SubscriberSession current = session;
        if (current == null || !current.isOpen()) {
            return;
        }
        connectFailure = null;
        current.pingIfDue();
        for (Iterator<String> channels = changed.iterator(); channels.hasNext(); ) {
            String channel = channels.next();
            // Libraries mix up the confirmations of overlapping commands. The response starts another update.
            if (!current.awaitsResponse(channel)) {
                channels.remove();
                Entry entry = entries.get(channel);
                if (entry == null) {
                    current.unsubscribe(channel);
                } else if (entry.activeOn != current) {
                    current.subscribe(channel, refusal -> entry.responded(current, refusal));
                }
            }
        }
    }

    /** One subscription. */
    private final class Entry implements Pending {
        private final String channel;
        private final Consumer<String> listener;
        private final CompletableFuture<@Nullable BackendException> confirmed = new CompletableFuture<>();
        private volatile @Nullable SubscriberSession activeOn;

        Entry(String channel, Consumer<String> listener) {
            this.channel = channel;
            this.listener = listener;
        }

        void responded(SubscriberSession on, @Nullable BackendException refusal) {
            if (refusal == null) {
                activeOn = on;
            }
            if (!confirmed.complete(refusal) && refusal == null) {
                // Messages may have been missed since the previous connection.
                deliver("");
            }
        }

        void deliver(String message) {
            try {
                listener.accept(message);
            } catch (RuntimeException e) {
                // A failing listener must not end the thread that serves all subscriptions.
                Thread thread = Thread.currentThread();
                thread.getUncaughtExceptionHandler().uncaughtException(thread, e);
            }
        }

        @Override
        public CompletableFuture<@Nullable BackendException> confirmed() {
            return confirmed;
        }

        @Override
        public void close() {
            if (entries.remove(channel, this)) {
                markChanged(channel);
            }
        }
    }
}
