package dev.holdfast.lock.redis.client.async;

import java.util.concurrent.CompletableFuture;
import java.util.function.BiConsumer;
import org.jspecify.annotations.Nullable;

/**
 * Opens subscriber connections to one server. Implementations are thread-safe.
 *
 * <p>A connection is one socket, and never reconnects. After a disconnect the futures of its commands need not
 * complete. Callbacks run on the library's threads and must not block.
 */
public interface PubSubServer {
    /** A connection for subscriptions. Each future completes when the server has responded. */
    interface Channels extends LibraryConnection {
        /** Subscribes to a channel. */
        CompletableFuture<?> subscribe(String channel);

        /** Unsubscribes from a channel. */
        CompletableFuture<?> unsubscribe(String channel);

        /** Sends PING. */
        CompletableFuture<?> ping();

        /** Closes a connection whose fault other connections to the server may share. */
        default void closeAfterFailure() {
            close();
        }
    }

    /** Returns the server's name in messages. */
    String name();

    /**
     * Starts to open a subscriber connection. May block.
     *
     * @param onMessage receives the channel and the text of each message
     */
    CompletableFuture<Channels> connectSubscriber(BiConsumer<String, String> onMessage, Runnable onDisconnect);

    /** Returns the server's error response that this exception stands for, or null if it is another failure. */
    @Nullable
    String errorResponse(Throwable failure);
}
