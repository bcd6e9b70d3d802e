package dev.holdfast.lock.redis.client.topology;

import dev.holdfast.lock.LockConfigurationException;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.redis.client.NodeConnector;
import dev.holdfast.lock.redis.client.RedisErrors;
import dev.holdfast.lock.redis.client.RedisScript;
import dev.holdfast.lock.redis.client.RedisTopology;
import dev.holdfast.lock.redis.client.ServerInfo;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.BackendException.Kind;
import dev.holdfast.lock.spi.ReleaseSignals.Subscription;
import dev.holdfast.lock.spi.TimeSource;
import java.net.InetSocketAddress;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * A connector to a primary of a Cluster, which verifies after each change of its connections that the address still
 * leads to that Cluster. A request can itself open a connection, so the check also runs before a response is returned.
 */
final class ClusterMember implements NodeConnector {
    private final NodeConnector node;
    private final InetSocketAddress address;
    private final ClusterDiscovery discovery;
    private final Supplier<Routes> routes;
    private final TimeSource time;
    private final AtomicLong changes = new AtomicLong(1);
    /** The number of changes before the latest successful check. */
    private volatile long verifiedChanges;

    private volatile Check latestCheck = new Check(0, new CompletableFuture<>());

    /** A check that began after this number of changes. */
    private record Check(long changes, CompletableFuture<@Nullable Void> ended) {}

    ClusterMember(
            NodeConnector node,
            InetSocketAddress address,
            ClusterDiscovery discovery,
            Supplier<Routes> routes,
            TimeSource time) {
        this.node = node;
        this.address = address;
        this.discovery = discovery;
        this.routes = routes;
        this.time = time;
    }

    /**
     * Checks the membership, unless it was checked after the latest change.
     *
     * @param sent whether the caller's request has been sent, so that a failure leaves its outcome unknown
     */
    private void verify(boolean sent, boolean priority, long deadline) throws BackendException, InterruptedException {
        long seen = changes.get();
        Check running = latestCheck;
        if (seen != verifiedChanges && !priority && running.changes == seen) {
            // One new connection would otherwise cost a query for each request in flight (rule X9).
            time.await(running.ended, deadline);
        }
        if (seen <= verifiedChanges) {
            return;
        }
        Check own = new Check(seen, new CompletableFuture<>());
        latestCheck = own;
        try {
            check(seen, sent, priority, deadline);
        } finally {
            own.ended.complete(null);
        }
    }

    private void check(long seen, boolean sent, boolean priority, long deadline)
            throws BackendException, InterruptedException {
        BackendException failure;
        try {
            if (discovery.isOwn(ClusterView.read(node, address, priority, time.nanoTime(), deadline))) {
                verifiedChanges = seen;
                return;
            }
            // The next connection may lead back.
            node.reconnect();
            failure = ClusterDiscovery.otherCluster(address);
        } catch (BackendException e) {
            failure = e;
        } catch (LockConfigurationException e) {
            failure = RedisErrors.notSent(toString(), "the address no longer leads to a member of a Cluster", e);
        }
        if (!sent && failure.kind() != Kind.UNCLEAR) {
            throw failure;
        }
        throw new BackendException(
                sent ? Kind.UNCLEAR : Kind.UNAVAILABLE, String.valueOf(failure.getMessage()), failure);
    }

    @Override
    public Reply run(RedisScript script, long deadline, byte[]... keysAndArguments)
            throws BackendException, InterruptedException {
        verify(false, script.hasPriority(), deadline);
        Reply reply = node.run(script, deadline, keysAndArguments);
        verify(true, script.hasPriority(), deadline);
        return reply;
    }

    @Override
    public List<Outcome> runEach(RedisScript script, List<byte[][]> calls, long deadline) throws InterruptedException {
        try {
            verify(false, script.hasPriority(), deadline);
            List<Outcome> outcomes = node.runEach(script, calls, deadline);
            if (outcomes.stream().anyMatch(outcome -> outcome.reply() != null)) {
                verify(true, script.hasPriority(), deadline);
            }
            return outcomes;
        } catch (BackendException e) {
            return Collections.nCopies(calls.size(), new Outcome(null, e));
        }
    }

    @Override
    public List<?> exchange(String operation, List<byte[][]> commands, boolean priority, long deadline)
            throws BackendException, InterruptedException {
        verify(false, priority, deadline);
        List<?> responses = node.exchange(operation, commands, priority, deadline);
        verify(true, priority, deadline);
        return responses;
    }

    @Override
    public List<?> exchangeBlocking(String operation, List<byte[][]> commands, boolean priority, long deadline)
            throws BackendException, InterruptedException {
        verify(false, priority, deadline);
        List<?> responses = node.exchangeBlocking(operation, commands, priority, deadline);
        verify(true, priority, deadline);
        return responses;
    }

    @Override
    public int blockingLimit() {
        return node.blockingLimit();
    }

    @Override
    public void onConnectionChange(Runnable listener) {
        node.onConnectionChange(() -> {
            changes.incrementAndGet();
            listener.run();
        });
    }

    @Override
    public RedisTopology topology() {
        return RedisTopology.CLUSTER;
    }

    @Override
    public int anySlot() {
        return routes.get().anySlotOf(address);
    }

    @Override
    public ServerInfo readServerInfo(List<String> parameters, long deadline)
            throws BackendException, InterruptedException {
        return node.readServerInfo(parameters, deadline);
    }

    @Override
    public void publish(String channel, long deadline) throws BackendException, InterruptedException {
        node.publish(channel, deadline);
    }

    @Override
    public Subscription subscribe(String channel, Runnable signal, long deadline)
            throws BackendException, InterruptedException {
        return node.subscribe(channel, signal, deadline);
    }

    @Override
    public boolean isSubscribed(String channel) {
        return node.isSubscribed(channel);
    }

    @Override
    public void reconnect() {
        node.reconnect();
    }

    @Override
    public void close() {
        node.close();
    }

    @Override
    public String toString() {
        return LockOptions.show(address);
    }
}
