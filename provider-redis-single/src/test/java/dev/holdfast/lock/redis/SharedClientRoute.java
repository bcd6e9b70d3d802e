package dev.holdfast.lock.redis;

import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.spi.LockProvider;
import dev.holdfast.lock.tck.Route;
import dev.holdfast.lock.tck.nodes.LinkRoute;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.List;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Supplier;

/**
 * A TCK route through an application's Redis client. The client exists before a check and is reused after it, so that
 * leak checks do not count its connections and threads.
 */
final class SharedClientRoute implements Route {
    private final LinkRoute link;
    private final ApplicationClient client;

    private final Consumer<SharedClientRoute> recycle;

    /** Creates a route that passes itself to {@code recycle} when it is closed. */
    SharedClientRoute(
            Supplier<InetSocketAddress> server,
            Function<InetSocketAddress, ApplicationClient> connect,
            Consumer<SharedClientRoute> recycle) {
        this.recycle = recycle;
        link = LinkRoute.to(new RedisLockProvider(), server, at -> LockOptions.builder("redis"));
        client = connect.apply(link.links().get(0).address());
    }

    @Override
    public LockProvider provider() {
        return client.provider();
    }

    @Override
    public LockOptions.Builder options() {
        return link.options();
    }

    @Override
    public void hold() {
        link.hold();
    }

    @Override
    public void cut() {
        link.cut();
    }

    @Override
    public List<String> heldRequests() {
        return link.heldRequests();
    }

    @Override
    public void mend() {
        link.mend();
    }

    @Override
    public void delay(Duration each) {
        link.delay(each);
    }

    @Override
    public void limitRequests(int perSecond, Duration pause) {
        link.limitRequests(perSecond, pause);
    }

    @Override
    public void dropNextReply() {
        link.dropNextReply();
    }

    @Override
    public void delayNextRequest() {
        link.delayNextRequest();
    }

    @Override
    public void holdRequestsAfter(int count, boolean partial) {
        link.holdRequestsAfter(count, partial);
    }

    @Override
    public int requestsSeen() {
        return link.requestsSeen();
    }

    @Override
    public void dropConnections() {
        link.dropConnections();
    }

    @Override
    public void deliver() {
        link.deliver();
    }

    @Override
    public void close() {
        mend();
        recycle.accept(this);
    }

    void end() {
        client.close();
        link.close();
    }
}
