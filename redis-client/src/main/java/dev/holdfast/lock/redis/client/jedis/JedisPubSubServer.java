package dev.holdfast.lock.redis.client.jedis;

import dev.holdfast.lock.redis.client.async.PubSubServer;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.TimeSource;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.BiConsumer;
import org.jspecify.annotations.Nullable;
import redis.clients.jedis.Protocol.Command;
import redis.clients.jedis.exceptions.JedisException;

/**
 * Opens subscriber connections with Jedis. {@code JedisPubSub} is unsuitable: it is not thread-safe, and it does not
 * tell which of two subscriptions to the same channel the server has confirmed. This class is thread-safe.
 */
public final class JedisPubSubServer implements PubSubServer {
    /** An idle connection blocks in a read. The subscriber has its own response timeout. */
    private static final long NO_TIMEOUT = Duration.ofHours(1).toNanos();

    private final ConnectionSource source;
    private final TimeSource time;
    private final long connectTimeout;

    /**
     * Creates a server that does not close the source.
     *
     * @param connectTimeout in nanoseconds
     */
    public JedisPubSubServer(ConnectionSource source, TimeSource time, long connectTimeout) {
        this.source = source;
        this.time = time;
        this.connectTimeout = connectTimeout;
    }

    @Override
    public String name() {
        return source.server();
    }

    @Override
    public CompletableFuture<Channels> connectSubscriber(BiConsumer<String, String> onMessage, Runnable onDisconnect) {
        JedisConnection connection;
        try {
            connection = source.dedicate(time.nanoTime() + connectTimeout);
        } catch (BackendException e) {
            return CompletableFuture.failedFuture(e);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            return CompletableFuture.failedFuture(e);
        }
        try {
            JedisChannels channels = new JedisChannels(connection);
            time.execute(() -> channels.read(onMessage, onDisconnect));
            return CompletableFuture.completedFuture(channels);
        } catch (RuntimeException | Error e) {
            source.discard(connection, false);
            throw e;
        }
    }

    /** Returns null, because the futures fail with exceptions that are translated already. */
    @Override
    public @Nullable String errorResponse(Throwable failure) {
        return null;
    }

    private final class JedisChannels implements Channels {
        private final JedisConnection connection;
        private final long connectedAt = time.nanoTime();
        private final PipelineQueue queue = new PipelineQueue(source.server(), source.window(), NO_TIMEOUT, time);

        JedisChannels(JedisConnection connection) {
            this.connection = connection;
            connection.setReadTimeout(NO_TIMEOUT);
            queue.attach(connection);
        }

        void read(BiConsumer<String, String> onMessage, Runnable onDisconnect) {
            try {
                ResponseReader reader = new ResponseReader(queue, (channel, message) -> {
                    source.confirmUptimeSince(connectedAt);
                    onMessage.accept(channel, message);
                });
                ResponseReader.Received received;
                do {
                    received = reader.read(connection);
                } while (received != ResponseReader.Received.UNEXPECTED && queue.isAttached());
            } catch (JedisException e) {
                // The subscriber replaces the connection, whatever has ended it.
            } catch (LinkageError e) {
                queue.recordConflict(e);
                queue.detach(null);
            } finally {
                onDisconnect.run();
            }
        }

        @Override
        public CompletableFuture<?> subscribe(String channel) {
            return send(Command.SUBSCRIBE, channel.getBytes(StandardCharsets.UTF_8));
        }

        @Override
        public CompletableFuture<?> unsubscribe(String channel) {
            return send(Command.UNSUBSCRIBE, channel.getBytes(StandardCharsets.UTF_8));
        }

        @Override
        public CompletableFuture<?> ping() {
            return send(Command.PING);
        }

        private CompletableFuture<?> send(Command command, byte[]... arguments) {
            CompletableFuture<@Nullable Object> result = new CompletableFuture<>();
            PipelinedRequest request = PipelinedRequest.command(command, arguments, (response, failure) -> {
                if (failure == null) {
                    result.complete(response);
                } else {
                    result.completeExceptionally(failure);
                }
            });
            queue.add(List.of(request), false);
            return result;
        }

        @Override
        public void close() {
            source.retire(connection);
            queue.close();
        }

        @Override
        public void closeAfterFailure() {
            source.discard(connection, true);
            queue.close();
        }
    }
}
