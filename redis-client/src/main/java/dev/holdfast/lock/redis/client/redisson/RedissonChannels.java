package dev.holdfast.lock.redis.client.redisson;

import dev.holdfast.lock.redis.client.async.PubSubServer;
import java.lang.reflect.Method;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.BiConsumer;
import java.util.function.BooleanSupplier;
import org.redisson.client.BaseRedisPubSubListener;
import org.redisson.client.ChannelName;
import org.redisson.client.RedisPubSubConnection;
import org.redisson.client.RedisPubSubListener;
import org.redisson.client.codec.StringCodec;
import org.redisson.client.protocol.CommandData;
import org.redisson.client.protocol.RedisCommands;
import org.redisson.client.protocol.pubsub.PubSubType;

/** A Redisson subscriber connection. It takes one command per channel at a time. */
final class RedissonChannels implements PubSubServer.Channels {
    private final RedisPubSubConnection connection;
    private final BiConsumer<String, String> onMessage;
    private final BooleanSupplier obsolete;
    private final Map<String, ChannelListener> listeners = new ConcurrentHashMap<>();

    RedissonChannels(RedisPubSubConnection connection, BiConsumer<String, String> onMessage, BooleanSupplier obsolete) {
        this.connection = connection;
        this.onMessage = onMessage;
        this.obsolete = obsolete;
    }

    @Override
    public CompletableFuture<?> subscribe(String channel) {
        ChannelListener listener = listeners.computeIfAbsent(channel, this::listen);
        CompletableFuture<Void> confirmed = listener.expect(PubSubType.SUBSCRIBE);
        // Redisson completes the future only if the server rejects the command.
        var unused = connection.subscribe(confirmed, StringCodec.INSTANCE, listener.name);
        return confirmed;
    }

    @Override
    public CompletableFuture<?> unsubscribe(String channel) {
        ChannelListener listener = listeners.computeIfAbsent(channel, this::listen);
        CompletableFuture<Void> confirmed = listener.expect(PubSubType.UNSUBSCRIBE);
        var unused = connection.unsubscribe(PubSubType.UNSUBSCRIBE, listener.name);
        return confirmed.thenRun(() -> {
            listeners.remove(channel);
            connection.removeDisconnectListener(listener.name);
            invoke("removeListener", listener);
        });
    }

    private ChannelListener listen(String channel) {
        ChannelListener listener = new ChannelListener(channel);
        invoke("addListener", listener);
        return listener;
    }

    /** Adds or removes a listener. Older versions of Redisson 3 register listeners per connection, not per channel. */
    private void invoke(String method, ChannelListener listener) {
        try {
            try {
                Method perChannel =
                        RedisPubSubConnection.class.getMethod(method, ChannelName.class, RedisPubSubListener.class);
                perChannel.invoke(connection, listener.name, listener);
            } catch (NoSuchMethodException e) {
                RedisPubSubConnection.class
                        .getMethod(method, RedisPubSubListener.class)
                        .invoke(connection, listener);
            }
        } catch (ReflectiveOperationException e) {
            throw new LinkageError("Cannot call RedisPubSubConnection." + method, e);
        }
    }

    @Override
    public CompletableFuture<?> ping() {
        CompletableFuture<String> response = new CompletableFuture<>();
        var unused =
                connection.send(new CommandData<>(response, StringCodec.INSTANCE, RedisCommands.PING, new Object[0]));
        return response;
    }

    @Override
    public boolean isObsolete() {
        return obsolete.getAsBoolean();
    }

    @Override
    public void close() {
        var unused = connection.closeAsync();
    }

    private record Expected(PubSubType type, CompletableFuture<Void> confirmed) {}

    private final class ChannelListener extends BaseRedisPubSubListener {
        final ChannelName name;
        private final String channel;
        private volatile Expected expected = new Expected(PubSubType.SUBSCRIBE, new CompletableFuture<>());

        ChannelListener(String channel) {
            this.channel = channel;
            name = new ChannelName(channel);
        }

        CompletableFuture<Void> expect(PubSubType type) {
            Expected next = new Expected(type, new CompletableFuture<>());
            expected = next;
            return next.confirmed();
        }

        @Override
        public void onStatus(PubSubType type, CharSequence from) {
            Expected current = expected;
            if (type == current.type() && channel.equals(from.toString())) {
                current.confirmed().complete(null);
            }
        }

        @Override
        public void onMessage(CharSequence from, Object message) {
            if (channel.equals(from.toString())) {
                onMessage.accept(channel, String.valueOf(message));
            }
        }
    }
}
