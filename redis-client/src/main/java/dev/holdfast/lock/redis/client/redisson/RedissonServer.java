package dev.holdfast.lock.redis.client.redisson;

import dev.holdfast.lock.redis.client.async.AsyncServer;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.BiConsumer;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import org.redisson.client.RedisAskException;
import org.redisson.client.RedisClient;
import org.redisson.client.RedisConnection;
import org.redisson.client.RedisException;
import org.redisson.client.RedisMovedException;
import org.redisson.client.RedisOutOfMemoryException;
import org.redisson.client.RedisRedirectException;
import org.redisson.client.codec.ByteArrayCodec;
import org.redisson.client.protocol.CommandData;
import org.redisson.client.protocol.RedisCommand;
import org.redisson.misc.RedisURI;

/**
 * Connects to one server with the threads and settings of an application's Redisson client. The connections are outside
 * Redisson's pools, because its command executor resends commands, even after their caller has given up.
 */
final class RedissonServer implements AsyncServer {
    /** Redisson appends the connection and the command with its arguments to an error response. */
    private static final Pattern ERROR_RESPONSE =
            Pattern.compile("(.*?)\\. channel: \\[.*\\] (data|command): .*", Pattern.DOTALL);

    private final Supplier<RedisClient> template;
    private final String name;

    /**
     * Creates a server.
     *
     * @param template returns the object whose address and settings new connections copy; a different object means that
     *     the address has changed
     */
    RedissonServer(Supplier<RedisClient> template, String name) {
        this.template = template;
        this.name = name;
    }

    @Override
    public String name() {
        return name;
    }

    @Override
    public CompletableFuture<Commands> connect(Runnable onDisconnect) {
        RedisClient source = template.get();
        return copy(source).connectAsync().toCompletableFuture().thenApply(connection -> {
            closeOnDisconnect(connection, onDisconnect);
            return new RedissonCommands(connection, () -> template.get() != source);
        });
    }

    @Override
    public CompletableFuture<Channels> connectSubscriber(BiConsumer<String, String> onMessage, Runnable onDisconnect) {
        RedisClient source = template.get();
        return copy(source).connectPubSubAsync().toCompletableFuture().thenApply(connection -> {
            closeOnDisconnect(connection, onDisconnect);
            return new RedissonChannels(connection, onMessage, () -> template.get() != source);
        });
    }

    /** Returns a connection factory that resolves the host name anew and reports no event to the application. */
    private static RedisClient copy(RedisClient source) {
        RedisClient copy = RedisClient.create(source.getConfig());
        copy.getConfig().setConnectedListener(null).setDisconnectedListener(null);
        copy.getConfig().setNettyHook(new HandshakeWatcher(source.getConfig().getNettyHook()));
        return copy;
    }

    /** Redisson reopens every connection that has not been closed explicitly. */
    private static void closeOnDisconnect(RedisConnection connection, Runnable onDisconnect) {
        var unusedListener = connection.getChannel().closeFuture().addListener(closed -> {
            var unused = connection.closeAsync();
            onDisconnect.run();
        });
    }

    @Override
    public @Nullable String errorResponse(Throwable failure) {
        return parseError(failure);
    }

    static @Nullable String parseError(Throwable failure) {
        if (failure instanceof RedisRedirectException redirect) {
            String target = host(redirect.getUrl()) + ":" + redirect.getUrl().getPort();
            if (failure instanceof RedisAskException || failure instanceof RedisMovedException) {
                return (failure instanceof RedisAskException ? "ASK " : "MOVED ") + slot(redirect) + " " + target;
            }
            // A Valkey replica redirects the clients that ask for it, instead of refusing their writes.
            return "READONLY the primary is " + target;
        }
        Matcher error = ERROR_RESPONSE.matcher(String.valueOf(failure.getMessage()));
        if (!(failure instanceof RedisException) || !error.matches()) {
            return null;
        }
        return (failure instanceof RedisOutOfMemoryException ? "OOM " : "") + error.group(1);
    }

    /** Uses reflection, because the method's return type differs between Redisson 3 and 4. */
    private static Object slot(RedisRedirectException redirect) {
        try {
            return RedisRedirectException.class.getMethod("getSlot").invoke(redirect);
        } catch (ReflectiveOperationException e) {
            throw new LinkageError("Cannot call RedisRedirectException.getSlot", e);
        }
    }

    /** Returns the host without the brackets of an IPv6 address. */
    static String host(RedisURI uri) {
        return uri.getHost().replace("[", "").replace("]", "");
    }

    @Override
    public void close() {
        // The threads belong to the application's client.
    }

    private record RedissonCommands(RedisConnection connection, BooleanSupplier obsolete) implements Commands {
        @Override
        public CompletableFuture<@Nullable Object> send(String command, byte[]... arguments) {
            CompletableFuture<Object> response = new CompletableFuture<>();
            var unused = connection
                    .send(new CommandData<>(response, ByteArrayCodec.INSTANCE, new RedisCommand<>(command), arguments))
                    .addListener(written -> {
                        if (!written.isSuccess()) {
                            response.completeExceptionally(written.cause());
                        }
                    });
            return response.thenApply(RedissonCommands::normalize);
        }

        /** Redisson decodes a status response as a string. */
        private static @Nullable Object normalize(@Nullable Object value) {
            if (value instanceof List<?> list) {
                List<@Nullable Object> elements = new ArrayList<>();
                list.forEach(element -> elements.add(normalize(element)));
                return elements;
            }
            return value instanceof String status ? status.getBytes(StandardCharsets.UTF_8) : value;
        }

        @Override
        public boolean isObsolete() {
            return obsolete.getAsBoolean();
        }

        @Override
        public void close() {
            var unused = connection.closeAsync();
        }
    }
}
