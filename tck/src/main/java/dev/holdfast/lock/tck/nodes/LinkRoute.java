package dev.holdfast.lock.tck.nodes;

import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.spi.LockProvider;
import dev.holdfast.lock.tck.MissingHook;
import dev.holdfast.lock.tck.Route;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.List;
import java.util.function.Function;
import java.util.function.Supplier;

/** A {@link Route} over TCP with its own {@link Link} to each node. Most faults apply to all links at once. */
public final class LinkRoute implements Route {
    private final LockProvider provider;
    private final List<Link> links;
    private boolean everywhere;
    private volatile RequestGate gate = new RequestGate(0, false);
    private final Supplier<LockOptions.Builder> options;

    private LinkRoute(LockProvider provider, List<Link> links, Supplier<LockOptions.Builder> options) {
        this.provider = provider;
        this.links = List.copyOf(links);
        this.options = options;
    }

    /**
     * Creates a route to one node.
     *
     * @param options builds the client options for the proxy's address
     */
    public static LinkRoute to(
            LockProvider provider, Node node, Function<InetSocketAddress, LockOptions.Builder> options) {
        Link link = Link.to(node::address);
        return new LinkRoute(provider, List.of(link), () -> options.apply(link.address()));
    }

    /**
     * Creates a route to a server whose address can change, such as a primary. The supplier is called for each
     * connection.
     *
     * @param options builds the client options for the proxy's address
     */
    public static LinkRoute to(
            LockProvider provider,
            Supplier<InetSocketAddress> server,
            Function<InetSocketAddress, LockOptions.Builder> options) {
        Link link = Link.to(server);
        return new LinkRoute(provider, List.of(link), () -> options.apply(link.address()));
    }

    /** Creates a route to several nodes. */
    public static LinkRoute to(
            LockProvider provider, List<Node> nodes, Function<List<InetSocketAddress>, LockOptions.Builder> options) {
        List<Link> links = nodes.stream().map(node -> Link.to(node::address)).toList();
        return new LinkRoute(
                provider,
                links,
                () -> options.apply(links.stream().map(Link::address).toList()));
    }

    /** Creates a route to several servers with fixed addresses. */
    public static LinkRoute toServers(
            LockProvider provider,
            List<InetSocketAddress> servers,
            Function<List<InetSocketAddress>, LockOptions.Builder> options) {
        List<Link> links = servers.stream().map(server -> Link.to(() -> server)).toList();
        return new LinkRoute(
                provider,
                links,
                () -> options.apply(links.stream().map(Link::address).toList()));
    }

    /** Returns the links, one per node. */
    public List<Link> links() {
        return links;
    }

    @Override
    public LockProvider provider() {
        return provider;
    }

    @Override
    public LockOptions.Builder options() {
        return options.get();
    }

    @Override
    public void hold() {
        links.forEach(Link::hold);
    }

    @Override
    public void cut() {
        links.forEach(Link::cut);
    }

    @Override
    public void mend() {
        links.forEach(Link::mend);
    }

    @Override
    public void delay(Duration each) {
        links.forEach(link -> link.delay(each));
    }

    @Override
    public void delayNode(int index, Duration each) {
        link(index, "Route.delayNode").delay(each);
    }

    /** The links share the rate, which therefore counts the copies of a request that several nodes get. */
    @Override
    public void limitRequests(int perSecond, Duration pause) {
        RequestRate rate = new RequestRate(perSecond, pause);
        links.forEach(link -> link.limitRequests(rate));
    }

    @Override
    public void cutNode(int index) {
        link(index, "Route.cutNode").cut();
    }

    private Link link(int index, String hook) {
        if (index >= links.size()) {
            throw new MissingHook(hook, "the route has no separate link to each node");
        }
        return links.get(index);
    }

    @Override
    public void dropConnections() {
        links.forEach(Link::dropConnections);
    }

    @Override
    public void holdRequestsAfter(int count, boolean partial) {
        gate = new RequestGate(count, partial);
        links.forEach(link -> link.holdRequestsAt(gate));
    }

    @Override
    public void delayRequestAfter(int count) {
        if (count == 0) {
            // This also delays the copies of the request that a client sends to several nodes.
            Route.super.delayRequestAfter(0);
            return;
        }
        gate = RequestGate.holdingOnly(count);
        links.forEach(link -> link.holdRequestsAt(gate));
    }

    @Override
    public int requestsSeen() {
        return gate.seen();
    }

    @Override
    public List<String> heldRequests() {
        // The servers of a quorum get the same request.
        return links.stream()
                .flatMap(link -> link.heldRequests().stream())
                .distinct()
                .toList();
    }

    @Override
    public void dropNextReply() {
        linksToFault().forEach(Link::dropNextReply);
    }

    @Override
    public void delayNextRequest() {
        linksToFault().forEach(Link::delayNextRequest);
    }

    @Override
    public void delayNextRequestInUse() {
        links.stream().filter(link -> link.connections() > 0).forEach(Link::delayNextRequest);
    }

    /**
     * Applies lost responses and delayed requests to the links of all nodes, for clients that fail over to another
     * node.
     */
    public LinkRoute everywhere() {
        everywhere = true;
        return this;
    }

    /** Returns the connected links, so that a client with one connection is not hit again after failing over. */
    private List<Link> linksToFault() {
        List<Link> connected =
                links.stream().filter(link -> link.connections() > 0).toList();
        return everywhere || connected.isEmpty() ? links : connected;
    }

    @Override
    public void deliver() {
        links.forEach(Link::deliver);
    }

    @Override
    public int connections() {
        return links.stream().mapToInt(Link::connections).sum();
    }

    @Override
    public void close() {
        links.forEach(Link::close);
    }
}
