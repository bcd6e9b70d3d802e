package dev.holdfast.lock.redis.client.topology;

import dev.holdfast.lock.redis.client.HashSlots;
import dev.holdfast.lock.redis.client.NodeConnector;
import dev.holdfast.lock.redis.client.RedisConnector;
import dev.holdfast.lock.redis.client.RedisScript;
import dev.holdfast.lock.redis.client.RedisTopology;
import dev.holdfast.lock.redis.client.ServerInfo;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.ReleaseSignals.Subscription;
import dev.holdfast.lock.spi.TimeSource;
import java.net.InetSocketAddress;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Routes requests and subscriptions to the current primaries, over one {@link NodeConnector} for each. The first
 * request discovers the primaries, and throws a {@code LockConfigurationException} if the servers are of another kind.
 * Addresses are unresolved, and timeouts are in nanoseconds.
 *
 * <p>The topology support of the client libraries is not used, because it retries and discovers without a deadline,
 * and hides which server a subscription is on. Lettuce also misses a planned Sentinel switch on a plain connection.
 */
public final class RoutedConnector implements RedisConnector {
    private final RedisTopology topology;
    private final TimeSource time;
    private final Router router;
    private final ScriptRouter scripts;
    private final RoutedSubscriptions subscriptions;
    private volatile Runnable connectionListener = () -> {};
    private volatile Runnable primaryListener = () -> {};

    private RoutedConnector(
            RedisTopology topology,
            Discovery discovery,
            NodeConnector.Factory nodes,
            TimeSource time,
            long operationTimeout) {
        this.topology = topology;
        this.time = time;
        router = new Router(discovery, address -> connect(nodes, address, discovery), time, new Changes());
        scripts = new ScriptRouter(router, new NodeScripts(new ReplicaWait(0, this, time), time), time);
        subscriptions = new RoutedSubscriptions(router, time, operationTimeout);
    }

    /**
     * Returns a connector to the Cluster that most of the seeds belong to.
     *
     * @param remembered further addresses that may be outdated, and decide only if no seed responds
     * @param configured returns the addresses that the configuration means now; is called in the background while no
     *     known member responds, and may block
     */
    public static RoutedConnector cluster(
            List<InetSocketAddress> seeds,
            List<InetSocketAddress> remembered,
            Supplier<List<InetSocketAddress>> configured,
            NodeConnector.Factory nodes,
            TimeSource time,
            long operationTimeout) {
        Discovery discovery = new ClusterDiscovery(seeds, remembered, configured, nodes, time, operationTimeout);
        return new RoutedConnector(RedisTopology.CLUSTER, discovery, nodes, time, operationTimeout);
    }

    /**
     * Returns a connector to the primary that the Sentinels monitor under a name.
     *
     * @param configured the Sentinels in the configuration
     * @param discovered further Sentinels that a client library has learned
     */
    public static RoutedConnector sentinel(
            List<InetSocketAddress> configured,
            List<InetSocketAddress> discovered,
            String masterName,
            NodeConnector.Factory forSentinels,
            NodeConnector.Factory forPrimaries,
            TimeSource time,
            long operationTimeout) {
        Discovery discovery =
                new SentinelDiscovery(configured, discovered, masterName, forSentinels, time, operationTimeout);
        return new RoutedConnector(RedisTopology.SENTINEL, discovery, forPrimaries, time, operationTimeout);
    }

    /**
     * Returns a connector to the primary that a client library has learned from its Sentinels.
     *
     * @param currentPrimary is called around each request and once a second; must not block
     */
    public static RoutedConnector following(
            Supplier<InetSocketAddress> currentPrimary,
            NodeConnector.Factory nodes,
            TimeSource time,
            long operationTimeout) {
        return new RoutedConnector(
                RedisTopology.SENTINEL, new SuppliedPrimary(currentPrimary), nodes, time, operationTimeout);
    }

    private NodeConnector connect(NodeConnector.Factory nodes, InetSocketAddress address, Discovery discovery) {
        NodeConnector node = discovery instanceof ClusterDiscovery cluster
                ? new ClusterMember(nodes.create(address), address, cluster, router::latest, time)
                : nodes.create(address);
        node.onConnectionChange(() -> connectionListener.run());
        return node;
    }

    private final class Changes implements Router.Listener {
        @Override
        public void routesChanged(boolean primaryReplaced) {
            time.execute(() -> {
                subscriptions.moveInBackground();
                if (primaryReplaced) {
                    connectionListener.run();
                    primaryListener.run();
                }
            });
        }

        @Override
        public void polled() {
            subscriptions.moveInBackground();
        }
    }

    Router router() {
        return router;
    }

    @Override
    public RedisTopology topology() {
        return topology;
    }

    @Override
    public List<NodeConnector> primaries(long deadline) throws BackendException, InterruptedException {
        List<NodeConnector> primaries = new ArrayList<>();
        for (InetSocketAddress primary : router.routes(deadline).primaries()) {
            primaries.add(router.nodes().get(primary));
        }
        return primaries;
    }

    @Override
    public @Nullable InetSocketAddress knownPrimaryOf(String key) {
        return router.latest().ownerOf(HashSlots.slot(key));
    }

    @Override
    public NodeConnector primaryOf(int slot, long deadline) throws BackendException, InterruptedException {
        return router.nodes().get(router.ownerOf(slot, deadline));
    }

    @Override
    public Reply run(RedisScript script, long deadline, byte[]... keysAndArguments)
            throws BackendException, InterruptedException {
        return scripts.run(script, deadline, keysAndArguments);
    }

    @Override
    public List<Outcome> runEach(RedisScript script, List<byte[][]> calls, long deadline) throws InterruptedException {
        return scripts.runEach(script, calls, deadline);
    }

    @Override
    public ServerInfo readServerInfo(List<String> parameters, long deadline)
            throws BackendException, InterruptedException {
        return primaries(deadline).get(0).readServerInfo(parameters, deadline);
    }

    @Override
    public void publish(String channel, long deadline) throws BackendException, InterruptedException {
        router.nodes().get(router.ownerOf(HashSlots.slot(channel), deadline)).publish(channel, deadline);
    }

    @Override
    public Subscription subscribe(String channel, Runnable signal, long deadline)
            throws BackendException, InterruptedException {
        return subscriptions.subscribe(channel, signal, deadline);
    }

    @Override
    public boolean isSubscribed(String channel) {
        return subscriptions.isSubscribed(channel);
    }

    @Override
    public void onConnectionChange(Runnable listener) {
        connectionListener = listener;
    }

    @Override
    public void onPrimaryChange(Runnable listener) {
        primaryListener = listener;
    }

    @Override
    public void reconnect() {
        router.nodes().inUse().forEach(RedisConnector::reconnect);
    }

    @Override
    public void close() {
        router.close();
    }
}
