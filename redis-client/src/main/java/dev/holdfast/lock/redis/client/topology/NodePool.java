package dev.holdfast.lock.redis.client.topology;

import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.redis.client.Alarm;
import dev.holdfast.lock.redis.client.NodeConnector;
import dev.holdfast.lock.redis.client.RedisErrors;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.TimeSource;
import dev.holdfast.lock.spi.support.Deadlines;
import dev.holdfast.lock.spi.support.Mutex;
import java.net.InetSocketAddress;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Predicate;

/** Keeps one connector for each server that is in use. This class is thread-safe. */
final class NodePool {
    private final NodeConnector.Factory factory;
    private final TimeSource time;
    private final Mutex mutex = new Mutex();
    private final long grace;
    private final Alarm closeAlarm;

    // Changed under the mutex.
    private final Map<InetSocketAddress, NodeConnector> inUse = new ConcurrentHashMap<>();
    /** The connectors that are no longer used, and when to close each. */
    private final Map<NodeConnector, Long> retired = new HashMap<>();

    private boolean closed;

    /**
     * Creates an empty pool.
     *
     * @param grace how long the requests in flight on a connector that is no longer used may take, in nanoseconds
     */
    NodePool(NodeConnector.Factory factory, TimeSource time, long grace) {
        this.factory = factory;
        this.time = time;
        this.grace = grace;
        closeAlarm = new Alarm(time, () -> time.execute(this::closeRetired));
    }

    NodeConnector get(InetSocketAddress server) throws BackendException {
        NodeConnector existing = inUse.get(server);
        return existing != null
                ? existing
                : mutex.get(() -> create(server)).orElseThrow(() -> RedisErrors.closed(LockOptions.show(server)));
    }

    private Optional<NodeConnector> create(InetSocketAddress server) {
        if (closed) {
            return Optional.empty();
        }
        return Optional.of(inUse.computeIfAbsent(server, factory::create));
    }

    boolean isInUse(InetSocketAddress server, NodeConnector connector) {
        return connector.equals(inUse.get(server));
    }

    List<NodeConnector> inUse() {
        return List.copyOf(inUse.values());
    }

    /** Stops using the connectors of all other servers, and closes them in the background after the grace period. */
    void retainOnly(Predicate<InetSocketAddress> needed) {
        mutex.run(() -> {
            inUse.forEach((server, connector) -> {
                if (!needed.test(server)) {
                    retired.put(connector, time.nanoTime() + grace);
                    inUse.remove(server);
                }
            });
            setCloseAlarm();
        });
    }

    private void setCloseAlarm() {
        retired.values().forEach(closeAlarm::setAt);
    }

    private void closeRetired() {
        List<NodeConnector> due = mutex.get(() -> retired.entrySet().stream()
                .filter(entry -> closed || Deadlines.hasPassed(time, entry.getValue()))
                .map(Map.Entry::getKey)
                .toList());
        for (NodeConnector connector : due) {
            if (mutex.get(() -> retired.remove(connector) != null)) {
                connector.close();
            }
        }
        mutex.run(this::setCloseAlarm);
    }

    void close() {
        closeAlarm.close();
        mutex.run(() -> closed = true);
        retainOnly(server -> false);
        closeRetired();
    }
}
