package dev.holdfast.lock.redis.client.async;

import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.TimeSource;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * One connection of a {@link Subscriber}, from the attempt to open it until it is closed. This class is thread-safe, but
 * one thread at a time may send commands.
 */
final class SubscriberSession {
    /** Together with the response timeout, detects a connection that has died silently within 7 seconds. */
    private static final long PING_INTERVAL = Duration.ofSeconds(2).toNanos();

    private static final long RESPONSE_TIMEOUT = Duration.ofSeconds(4).toNanos();

    /** Stands for PING among the channel names, none of which is empty. */
    private static final String PING = "";

    private final PubSubServer server;
    private final TimeSource time;
    private final long connectTimeout;
    private final Runnable onEvent;
    private final long startedAt;
    private final CompletableFuture<PubSubServer.Channels> opened = new CompletableFuture<>();
    /** When the command that awaits a response was sent, by channel. */
    private final Map<String, Long> sentAt = new ConcurrentHashMap<>();

    private long lastPingAt;
    private volatile boolean responded;
    private volatile boolean failed;

    /** @param onEvent runs when the connection opens, fails or gets a response; must not block */
    SubscriberSession(PubSubServer server, TimeSource time, long connectTimeout, Runnable onEvent) {
        this.server = server;
        this.time = time;
        this.connectTimeout = connectTimeout;
        this.onEvent = onEvent;
        startedAt = time.nanoTime();
        lastPingAt = startedAt;
    }

    void open(BiConsumer<String, String> onMessage) {
        var unused = opened.whenComplete((connection, failure) -> onEvent.run());
        Connecting.start(() -> server.connectSubscriber(onMessage, this::fail), opened, time, connectTimeout);
    }

    boolean isOpen() {
        return opened.isDone() && !opened.isCompletedExceptionally();
    }

    /** Returns why the connection could not be opened, or null if it was opened or may still be. */
    @Nullable
    BackendException connectFailure() {
        return opened.handle((connection, e) -> e == null ? null : LibraryErrors.notConnected(server, e))
                .getNow(null);
    }

    boolean hasResponded() {
        return responded;
    }

    boolean hasFailed() {
        return failed;
    }

    /** Checks the timeouts, and returns false if the connection must be replaced. */
    boolean isHealthy() {
        long now = time.nanoTime();
        boolean broken = isOpen()
                ? opened.join().isObsolete() || sentAt.values().stream().anyMatch(at -> now - at >= RESPONSE_TIMEOUT)
                : opened.isDone() || now - startedAt >= 2 * connectTimeout;
        if (broken) {
            markFailed();
        }
        return !failed;
    }

    void markFailed() {
        failed = true;
    }

    /** Has the subscriber replace this connection. */
    void fail() {
        markFailed();
        onEvent.run();
    }

    boolean awaitsResponse(String channel) {
        return sentAt.containsKey(channel);
    }

    /** @param onResponse receives the server's refusal, or null; does not run if the connection fails first */
    void subscribe(String channel, Consumer<@Nullable BackendException> onResponse) {
        send(channel, "SUBSCRIBE", connection -> connection.subscribe(channel), onResponse);
    }

    void unsubscribe(String channel) {
        send(channel, "UNSUBSCRIBE", connection -> connection.unsubscribe(channel), refusal -> {});
    }

    void pingIfDue() {
        if (time.nanoTime() - lastPingAt >= PING_INTERVAL && !awaitsResponse(PING)) {
            lastPingAt = time.nanoTime();
            send(PING, "PING", PubSubServer.Channels::ping, refusal -> {});
        }
    }

    private void send(
            String channel,
            String operation,
            Function<PubSubServer.Channels, CompletableFuture<?>> command,
            Consumer<@Nullable BackendException> onResponse) {
        sentAt.put(channel, time.nanoTime());
        var unused = opened.thenCompose(command::apply).whenComplete((response, e) -> {
            BackendException failure = e == null ? null : LibraryErrors.failed(server, operation, e);
            if (failure != null && failure.kind() == BackendException.Kind.UNCLEAR) {
                fail();
            } else if (!failed) {
                if (failure == null) {
                    responded = true;
                }
                onResponse.accept(failure);
                sentAt.remove(channel);
                onEvent.run();
            }
        });
    }

    /** Closes the connection, or ends the attempt to open it. Idempotent. */
    void close() {
        if (failed && isOpen()) {
            opened.join().closeAfterFailure();
        } else {
            Connecting.close(opened);
        }
    }
}
