package dev.holdfast.lock.redis.client.lettuce;

import dev.holdfast.lock.redis.client.async.AsyncServer;
import dev.holdfast.lock.redis.client.async.LibraryConnection;
import io.lettuce.core.ClientOptions;
import io.lettuce.core.RedisChannelHandler;
import io.lettuce.core.RedisClient;
import io.lettuce.core.RedisCommandExecutionException;
import io.lettuce.core.RedisConnectionStateListener;
import io.lettuce.core.RedisURI;
import io.lettuce.core.TimeoutOptions;
import io.lettuce.core.api.StatefulConnection;
import io.lettuce.core.api.StatefulRedisConnection;
import io.lettuce.core.codec.ByteArrayCodec;
import io.lettuce.core.codec.StringCodec;
import io.lettuce.core.protocol.AsyncCommand;
import io.lettuce.core.protocol.Command;
import io.lettuce.core.protocol.CommandArgs;
import io.lettuce.core.protocol.CommandType;
import io.lettuce.core.pubsub.RedisPubSubAdapter;
import io.lettuce.core.pubsub.StatefulRedisPubSubConnection;
import io.lettuce.core.resource.ClientResources;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.BiConsumer;
import org.jspecify.annotations.Nullable;

/**
 * Connects to one server with the threads and settings of an application's Lettuce client. The connections belong to a
 * second client on the same resources, because Lettuce can turn off reconnecting and resending only per client.
 */
final class LettuceServer implements AsyncServer {
    private static final long SHUTDOWN_SECONDS = 2;

    private final RedisClient client;
    private final RedisURI uri;
    private final String name;
    private final Map<Object, LettuceConnection<?>> connections = new ConcurrentHashMap<>();

    LettuceServer(ClientResources resources, ClientOptions options, RedisURI uri, String name) {
        this.uri = uri;
        this.name = name;
        client = RedisClient.create(resources);
        client.setOptions(options.mutate()
                .autoReconnect(false)
                .disconnectedBehavior(ClientOptions.DisconnectedBehavior.REJECT_COMMANDS)
                .timeoutOptions(TimeoutOptions.builder().timeoutCommands(false).build())
                .requestQueueSize(Integer.MAX_VALUE)
                .build());
        client.addListener(new RedisConnectionStateListener() {
            @Override
            public void onRedisDisconnected(RedisChannelHandler<?, ?> handler) {
                LettuceConnection<?> connection = connections.get(handler);
                if (connection != null) {
                    connection.onDisconnect.run();
                }
            }

            /** Abstract in early versions of Lettuce 6. A failure that matters is followed by a disconnect. */
            @Override
            public void onRedisExceptionCaught(RedisChannelHandler<?, ?> handler, Throwable cause) {}
        });
    }

    @Override
    public String name() {
        return name;
    }

    @Override
    public CompletableFuture<Commands> connect(Runnable onDisconnect) {
        return client.connectAsync(ByteArrayCodec.INSTANCE, uri)
                .toCompletableFuture()
                .thenApply(connection -> watch(new LettuceCommands(connection, onDisconnect)));
    }

    @Override
    public CompletableFuture<Channels> connectSubscriber(BiConsumer<String, String> onMessage, Runnable onDisconnect) {
        return client.connectPubSubAsync(StringCodec.UTF8, uri)
                .toCompletableFuture()
                .thenApply(connection -> {
                    connection.addListener(new RedisPubSubAdapter<>() {
                        @Override
                        public void message(String channel, String message) {
                            onMessage.accept(channel, message);
                        }
                    });
                    return watch(new LettuceChannels(connection, onDisconnect));
                });
    }

    private <C extends LettuceConnection<?>> C watch(C opened) {
        connections.put(opened.connection, opened);
        if (!opened.connection.isOpen()) {
            opened.onDisconnect.run();
        }
        return opened;
    }

    @Override
    public @Nullable String errorResponse(Throwable failure) {
        return failure instanceof RedisCommandExecutionException ? String.valueOf(failure.getMessage()) : null;
    }

    /** Shuts down the second client. Lettuce counts the users of shared threads, so the application keeps them. */
    @Override
    public void close() {
        // Lettuce logs a warning if the shutdown meets a connection that is still closing.
        var unused = CompletableFuture.allOf(connections.values().stream()
                        .map(connection -> connection.closed)
                        .toArray(CompletableFuture<?>[]::new))
                .thenCompose(closed -> client.shutdownAsync(0, SHUTDOWN_SECONDS, TimeUnit.SECONDS));
    }

    private abstract class LettuceConnection<C extends StatefulConnection<?, ?>> implements LibraryConnection {
        final C connection;
        final Runnable onDisconnect;
        final CompletableFuture<@Nullable Void> closed = new CompletableFuture<>();
        private final AtomicBoolean closing = new AtomicBoolean();

        LettuceConnection(C connection, Runnable onDisconnect) {
            this.connection = connection;
            this.onDisconnect = onDisconnect;
        }

        @Override
        public void close() {
            if (closing.compareAndSet(false, true)) {
                var unused = connection.closeAsync().whenComplete((ignored, failure) -> {
                    connections.remove(connection);
                    closed.complete(null);
                });
            }
        }
    }

    private final class LettuceCommands extends LettuceConnection<StatefulRedisConnection<byte[], byte[]>>
            implements Commands {
        LettuceCommands(StatefulRedisConnection<byte[], byte[]> connection, Runnable onDisconnect) {
            super(connection, onDisconnect);
        }

        @Override
        public CompletableFuture<@Nullable Object> send(String command, byte[]... arguments) {
            CommandArgs<byte[], byte[]> args = new CommandArgs<>(ByteArrayCodec.INSTANCE);
            for (byte[] argument : arguments) {
                args.add(argument);
            }
            AsyncCommand<byte[], byte[], @Nullable Object> request =
                    new AsyncCommand<>(new Command<>(CommandType.valueOf(command), new ResponseOutput(), args));
            connection.dispatch(request);
            return request;
        }
    }

    private final class LettuceChannels extends LettuceConnection<StatefulRedisPubSubConnection<String, String>>
            implements Channels {
        LettuceChannels(StatefulRedisPubSubConnection<String, String> connection, Runnable onDisconnect) {
            super(connection, onDisconnect);
        }

        @Override
        public CompletableFuture<?> subscribe(String channel) {
            return connection.async().subscribe(channel).toCompletableFuture();
        }

        @Override
        public CompletableFuture<?> unsubscribe(String channel) {
            return connection.async().unsubscribe(channel).toCompletableFuture();
        }

        @Override
        public CompletableFuture<?> ping() {
            return connection.async().ping().toCompletableFuture();
        }
    }
}
