package dev.holdfast.lock.redis.client.async;

import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/**
 * Opens connections to one server with an asynchronous client library. Implementations are thread-safe.
 *
 * <p>A connection is one socket. It never reconnects, buffers a command for later, resends one or follows a redirect,
 * so a command runs at most once, and only on the server process that the connection was opened to.
 * The libraries' own reconnects could run an acquire long after its caller has given up, and cancelling their futures
 * does not recall a command that is being retried.
 */
public interface AsyncServer extends PubSubServer {
    /** A connection for requests, which it pipelines in the order of the calls. */
    interface Commands extends LibraryConnection {
        /** Sends a command. The response is a {@code Long}, a {@code byte[]}, null or a list of those. */
        CompletableFuture<@Nullable Object> send(String command, byte[]... arguments);
    }

    /** Starts to connect. May block to resolve the address or the credentials. */
    CompletableFuture<Commands> connect(Runnable onDisconnect);

    /** Releases the library's resources after the connections have been closed. Does not block. */
    void close();
}
