package dev.holdfast.lock.redis.client.async;

import dev.holdfast.lock.redis.client.RedisErrors;
import dev.holdfast.lock.redis.client.async.AsyncServer.Channels;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.ReleaseSignals.Subscription;
import dev.holdfast.lock.spi.TimeSource;
import dev.holdfast.lock.spi.support.Backoff;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Consumer;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * Keeps the subscriptions to one server on a connection that is open only while there are any, and repeats them on a
 * new connection after a failure. Thread-safe.
 */
final class AsyncSubscriber {
    /** Together with the response timeout, detects a connection that has died silently within 7 seconds. */
    private static final long PING_INTERVAL = Duration.ofSeconds(3).toNanos();

    private static final long RESPONSE_TIMEOUT = Duration.ofSeconds(4).toNanos();
    private static final Backoff RECONNECT = new Backoff(Duration.ofMillis(20), Duration.ofMillis(500));

    private final AsyncServer server;
    private final TimeSource time;
    private final long connectTimeout;
    private final ReentrantLock lock = new ReentrantLock();

    // Changed under the lock, so that commands are sent in the order of the changes.
    private final Map<String, Entry> entries = new ConcurrentHashMap<>();
    private volatile @Nullable Session session;
    private int failures;
    private boolean closed;

    AsyncSubscriber(AsyncServer server, TimeSource time, long connectTimeout) {
        this.server = server;
        this.time = time;
        this.connectTimeout = connectTimeout;
    }

    /** Subscribes and waits for the server's confirmation. */
    Subscription subscribe(String channel, Consumer<String> listener, long deadline)
            throws BackendException, InterruptedException {
        Entry entry = new Entry(channel, listener);
        locked(() -> add(entry));
        try {
            if (!time.await(entry.confirmed, deadline)) {
                throw RedisErrors.notSent(server.name(), "a subscription was not confirmed in time", null);
            }
            BackendException failure = entry.confirmed.join();
            if (failure != null) {
                throw failure;
            }
            return entry;
        } catch (BackendException | InterruptedException e) {
            entry.close();
            throw e;
        }
    }

    private void add(Entry entry) {
        if (closed) {
            entry.confirmed.complete(RedisErrors.closed(server.name()));
            return;
        }
        entries.put(entry.channel, entry);
        Session current = session;
        if (current == null) {
            connect();
        } else {
            current.subscribe(entry);
        }
    }

    private void connect() {
        if (session == null && !entries.isEmpty()) {
            Session next = new Session();
            session = next;
            entries.values().forEach(next::subscribe);
            next.open();
        }
    }

    boolean isSubscribed(String channel) {
        Entry entry = entries.get(channel);
        Session current = session;
        return entry != null && current != null && entry.activeOn == current;
    }

    /** Replaces the connection. Does not block. */
    void reconnect() {
        Session current = session;
        if (current != null) {
            current.end();
        }
    }

    /** Ends all subscriptions and closes the connection. Does not block. */
    void close() {
        locked(() -> {
            closed = true;
            entries.values().forEach(entry -> entry.confirmed.complete(RedisErrors.closed(server.name())));
            entries.clear();
        });
        reconnect();
    }

    private void locked(Runnable action) {
        lock.lock();
        try {
            action.run();
        } finally {
            lock.unlock();
        }
    }

    /** One subscription. */
    private final class Entry implements Subscription {
        final String channel;
        final Consumer<String> listener;
        /** Completes with the first attempt's failure, or with null if the server confirms. */
        final CompletableFuture<@Nullable BackendException> confirmed = new CompletableFuture<>();

        volatile @Nullable Session activeOn;

        Entry(String channel, Consumer<String> listener) {
            this.channel = channel;
            this.listener = listener;
        }

        @Override
        public void close() {
            locked(() -> {
                Session current = session;
                if (entries.remove(channel, this) && current != null) {
                    var unused = current.enqueue(channel, connection -> connection.unsubscribe(channel));
                }
            });
        }
    }

    /** One connection, from the attempt to open it until it is closed. */
    private final class Session {
        private final CompletableFuture<Channels> opened = new CompletableFuture<>();

        /** The last unconfirmed command of each channel. Libraries mix up the confirmations of overlapping ones. */
        private final Map<String, CompletableFuture<?>> lastCommands = new HashMap<>();

        void open() {
            var unused = opened.whenComplete((connection, failure) -> {
                if (failure == null) {
                    schedulePing();
                    return;
                }
                if (session == this) {
                    // Callers should poll instead of waiting for the next attempt.
                    BackendException translated = LibraryErrors.notConnected(server, failure);
                    entries.values().forEach(entry -> entry.confirmed.complete(translated));
                }
                end();
            });
            Connecting.start(() -> server.connectSubscriber(this::received, this::end), opened, time, connectTimeout);
        }

        private void received(String channel, String message) {
            Entry entry = entries.get(channel);
            if (entry != null) {
                entry.listener.accept(message);
            }
        }

        void subscribe(Entry entry) {
            var unused = enqueue(entry.channel, connection -> connection.subscribe(entry.channel))
                    .whenComplete((ignored, failure) -> subscribed(entry, failure));
        }

        private void subscribed(Entry entry, @Nullable Throwable failure) {
            if (session != this || opened.isCompletedExceptionally()) {
                return;
            }
            if (failure != null) {
                entry.confirmed.complete(LibraryErrors.failed(server, "SUBSCRIBE", failure));
                return;
            }
            entry.activeOn = this;
            locked(() -> failures = 0);
            if (!entry.confirmed.complete(null)) {
                // Messages may have been missed since the previous connection.
                entry.listener.accept("");
            }
        }

        /** Sends a command after the channel's previous one has completed. The caller holds the lock. */
        CompletableFuture<?> enqueue(String channel, Function<Channels, CompletableFuture<?>> command) {
            CompletableFuture<?> sent = lastCommands
                    .getOrDefault(channel, opened)
                    .handle((ignored, failure) -> channel)
                    .thenCompose(ignored -> opened)
                    .thenCompose(connection -> send(connection, command));
            lastCommands.put(channel, sent);
            var unused = sent.whenComplete((ignored, failure) -> locked(() -> lastCommands.remove(channel, sent)));
            return sent;
        }

        /** Sends a command, and ends the session unless the server responds in time. */
        private CompletableFuture<?> send(Channels connection, Function<Channels, CompletableFuture<?>> command) {
            CompletableFuture<?> response =
                    CompletableFuture.completedFuture(connection).thenCompose(command::apply);
            Connecting.expire(response, time, RESPONSE_TIMEOUT);
            return response.whenComplete((ignored, failure) -> {
                if (failure != null && LibraryErrors.failed(server, "", failure).kind() == BackendException.Kind.UNCLEAR) {
                    end();
                }
            });
        }

        private void schedulePing() {
            time.schedule(() -> locked(this::ping), time.nanoTime() + PING_INTERVAL);
        }

        private void ping() {
            if (session != this) {
                return;
            }
            if (entries.isEmpty() || opened.join().isObsolete()) {
                end();
            } else {
                var unused = send(opened.join(), Channels::ping);
                schedulePing();
            }
        }

        /** Closes the connection, and opens another one soon if there are subscriptions. */
        void end() {
            List<Entry> affected;
            lock.lock();
            try {
                if (session != this) {
                    return;
                }
                session = null;
                affected = entries.values().stream()
                        .filter(entry -> entry.activeOn == this)
                        .toList();
                if (!entries.isEmpty()) {
                    long at = time.nanoTime() + RECONNECT.jitteredNanos(++failures);
                    time.schedule(() -> locked(AsyncSubscriber.this::connect), at);
                }
            } finally {
                lock.unlock();
            }
            Connecting.close(opened);
            affected.forEach(entry -> entry.listener.accept(""));
        }
    }
}
