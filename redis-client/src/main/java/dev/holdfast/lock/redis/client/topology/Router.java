package dev.holdfast.lock.redis.client.topology;

import dev.holdfast.lock.redis.client.Alarm;
import dev.holdfast.lock.redis.client.NodeConnector;
import dev.holdfast.lock.redis.client.RedisErrors;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.TimeSource;
import dev.holdfast.lock.spi.support.Deadlines;
import dev.holdfast.lock.spi.support.Mutex;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.locks.ReentrantLock;
import org.jspecify.annotations.Nullable;

/** Keeps the routes current, and a connector to each primary. This class is thread-safe. */
final class Router {
    private static final long POLL_INTERVAL = Duration.ofSeconds(1).toNanos();

    /** The time between two queries while requests fail. */
    private static final long FREQUENT_INTERVAL = Duration.ofMillis(75).toNanos();

    /** Outlasts the engine's longest pause after a failure, so that its next request finds current routes. */
    private static final long FREQUENT_PERIOD = Duration.ofMillis(500).toNanos();

    /** How long a failed request waits for a query, to learn whether it should go to another server. */
    private static final long QUERY_WAIT = Duration.ofMillis(100).toNanos();

    /** Lets a former primary redirect the requests that it had received, which tells that they had no effect. */
    private static final long CLOSE_DELAY = Duration.ofMillis(100).toNanos();

    private static final Routes UNKNOWN = new Routes(List.of());

    /** Is told of changes. Its methods do not block. */
    interface Listener {
        /** Runs when a slot has another owner. */
        void routesChanged(boolean primaryReplaced);

        /** Runs once a second. */
        void polled();
    }

    private final Discovery discovery;
    private final NodePool nodes;
    private final TimeSource time;
    private final Mutex mutex = new Mutex();
    private final Listener listener;
    private final Alarm pollAlarm;
    private final Alarm frequentAlarm;
    /** Blocks only until the first discovery has succeeded, which precedes every renewal. */
    private final ReentrantLock opening = new ReentrantLock();

    private volatile Routes routes = UNKNOWN;
    private volatile boolean opened;

    // Guarded by the mutex. The discovery is never called under it, because it calls update under its own.
    private CompletableFuture<Void> nextUpdate = new CompletableFuture<>();
    private long frequentUntil;
    private long nextFrequentAt;
    private boolean closed;

    Router(Discovery discovery, NodeConnector.Factory factory, TimeSource time, Listener listener) {
        this.discovery = discovery;
        this.nodes = new NodePool(factory, time, CLOSE_DELAY);
        this.time = time;
        this.listener = listener;
        pollAlarm = new Alarm(time, this::poll);
        frequentAlarm = new Alarm(time, this::refresh);
        nextFrequentAt = time.nanoTime();
    }

    /** Returns the routes for a request. The first call discovers them. */
    Routes routes(long deadline) throws BackendException, InterruptedException {
        if (!opened) {
            open(deadline);
        }
        // Starts the polling, and restores it if an error has cost its timer.
        pollAlarm.setIn(POLL_INTERVAL);
        discovery.beforeRequest();
        return routes;
    }

    private void open(long deadline) throws BackendException, InterruptedException {
        opening.lockInterruptibly();
        try {
            if (!opened) {
                discovery.open(this::update, deadline);
                opened = true;
            }
        } finally {
            opening.unlock();
        }
    }

    /** Returns the latest routes without blocking. */
    Routes latest() {
        return routes;
    }

    InetSocketAddress ownerOf(int slot, long deadline) throws BackendException, InterruptedException {
        InetSocketAddress owner = routes(deadline).ownerOf(slot);
        if (owner == null) {
            refreshSoon();
            throw RedisErrors.notSent("The Cluster", "no primary serves slot " + slot, null);
        }
        return owner;
    }

    NodePool nodes() {
        return nodes;
    }

    /** Returns whether a server is still a primary, according to everything that is known now. */
    boolean isPrimary(InetSocketAddress server) {
        discovery.beforeRequest();
        return routes.isPrimary(server);
    }

    /** Returns whether a connector leads to a primary that is {@linkplain Discovery#isConfirmed confirmed}. */
    boolean isConfirmed(NodeConnector node, long deadline) throws InterruptedException {
        InetSocketAddress primary = primaryAt(node);
        return primary != null && discovery.isConfirmed(primary, deadline);
    }

    /** Returns whether {@link #isConfirmed} can succeed. Does not block. */
    boolean hasVoters() {
        return discovery.hasVoters();
    }

    /** Returns whether a connector leads to a primary whose failover has begun or ended. */
    boolean isBeingReplaced(NodeConnector node, long deadline) throws InterruptedException {
        InetSocketAddress primary = primaryAt(node);
        return primary == null || discovery.isBeingReplaced(primary, deadline);
    }

    private @Nullable InetSocketAddress primaryAt(NodeConnector node) {
        return routes.primaries().stream()
                .filter(primary -> nodes.isInUse(primary, node))
                .findAny()
                .orElse(null);
    }

    private void update(Routes found) {
        mutex.run(() -> {
            setRoutes(found);
            nextUpdate.complete(null);
            nextUpdate = new CompletableFuture<>();
        });
    }

    private void setRoutes(Routes found) {
        Routes previous = routes;
        if (closed || found.equals(previous)) {
            return;
        }
        routes = found;
        nodes.retainOnly(server -> found.keeps(server, previous));
        if (!previous.equals(UNKNOWN)) {
            listener.routesChanged(!previous.primaries().stream().allMatch(server -> found.keeps(server, previous)));
        }
    }

    /** Applies a MOVED response, and starts a query, because other slots have probably moved too. */
    void moved(Redirect redirect) {
        mutex.run(() -> {
            if (!redirect.target().equals(routes.ownerOf(redirect.slot()))) {
                setRoutes(routes.with(redirect.slot(), redirect.target()));
                refreshSoon();
            }
        });
    }

    /** Starts a query after a request has failed, and waits briefly for the result. */
    void refreshAndWait(long deadline) throws InterruptedException {
        CompletableFuture<Void> update = mutex.get(() -> nextUpdate);
        refreshSoon();
        time.await(update, Deadlines.earlier(deadline, time.nanoTime() + QUERY_WAIT));
    }

    /** Queries frequently for a while, because a request has failed. Concurrent failures share the queries. */
    void refreshSoon() {
        mutex.run(() -> {
            frequentUntil = time.nanoTime() + FREQUENT_PERIOD;
            frequentAlarm.setAt(nextFrequentAt);
        });
    }

    private void refresh() {
        boolean needed = mutex.get(() -> {
            if (closed || Deadlines.hasPassed(time, frequentUntil)) {
                return false;
            }
            nextFrequentAt = time.nanoTime() + FREQUENT_INTERVAL;
            frequentAlarm.setAt(nextFrequentAt);
            return true;
        });
        if (needed) {
            discovery.refresh(true);
        }
    }

    private void poll() {
        pollAlarm.setIn(POLL_INTERVAL);
        discovery.refresh(false);
        // Also closes the connector to a server that only an ASK redirect has named.
        nodes.retainOnly(server -> routes.isPrimary(server));
        listener.polled();
    }

    void close() {
        mutex.run(() -> closed = true);
        pollAlarm.close();
        frequentAlarm.close();
        nodes.close();
        discovery.close();
    }
}
