package dev.holdfast.lock.redis.client.redisson;

import io.netty.bootstrap.Bootstrap;
import io.netty.channel.Channel;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import java.io.EOFException;
import org.redisson.client.NettyHook;
import org.redisson.client.RedisConnection;

/**
 * Fails a connection attempt as soon as its channel closes. Redisson would wait for the handshake's response until its
 * command timeout, and a renewal would lose that time.
 */
record HandshakeWatcher(NettyHook applicationHook) implements NettyHook {
    @Override
    public void afterBoostrapInitialization(Bootstrap bootstrap) {
        applicationHook.afterBoostrapInitialization(bootstrap);
    }

    @Override
    public void afterChannelInitialization(Channel channel) {
        applicationHook.afterChannelInitialization(channel);
        // This event comes later than the channel's close future, so Redisson can first report a rejected login.
        channel.pipeline().addLast(new ChannelInboundHandlerAdapter() {
            @Override
            public void channelInactive(ChannelHandlerContext context) {
                RedisConnection.getFrom(channel)
                        .getConnectionPromise()
                        .completeExceptionally(new EOFException("the connection closed during the handshake"));
                context.fireChannelInactive();
            }
        });
    }
}
