package dev.holdfast.lock.redis.client.topology;

import dev.holdfast.lock.redis.client.HashSlots;
import dev.holdfast.lock.redis.client.NodeConnector;
import dev.holdfast.lock.redis.client.SerialTask;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.ReleaseSignals.Subscription;
import dev.holdfast.lock.spi.TimeSource;
import java.net.InetSocketAddress;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;

/**
 * Keeps each subscription at the primary that owns its channel's slot. A release counts only that server's subscribers
 * to decide whether a waiter is still there. This class is thread-safe.
 */
final class RoutedSubscriptions {
    private final Router router;
    private final TimeSource time;
    private final long operationTimeout;
    private final Map<String, Entry> entries = new ConcurrentHashMap<>();
    private final SerialTask mover;

    /** A subscription at one server. */
    private record Placement(InetSocketAddress server, NodeConnector node, Subscription subscription) {}

    RoutedSubscriptions(Router router, TimeSource time, long operationTimeout) {
        this.router = router;
        this.time = time;
        this.operationTimeout = operationTimeout;
        mover = new SerialTask(time, () -> Queries.run(this::moveAll));
    }

    Subscription subscribe(String channel, Runnable listener, long deadline)
            throws BackendException, InterruptedException {
        int slot = HashSlots.slot(channel);
        Entry entry =
                new Entry(channel, slot, listener, place(router.ownerOf(slot, deadline), channel, listener, deadline));
        entries.put(channel, entry);
        if (!entry.isAtOwner()) {
            moveInBackground();
        }
        return entry;
    }

    private Placement place(InetSocketAddress server, String channel, Runnable listener, long deadline)
            throws BackendException, InterruptedException {
        NodeConnector node = router.nodes().get(server);
        return new Placement(server, node, node.subscribe(channel, listener, deadline));
    }

    boolean isSubscribed(String channel) {
        Entry entry = entries.get(channel);
        return entry != null && entry.isAtOwner() && entry.placement.node.isSubscribed(channel);
    }

    /** Moves the subscriptions whose slot has another owner now. Does not block. */
    void moveInBackground() {
        if (!entries.values().stream().allMatch(Entry::isAtOwner)) {
            mover.request();
        }
    }

    private void moveAll() throws InterruptedException {
        // The waiters retry at the new owner at once, and poll until their subscriptions have arrived.
        entries.values().stream().filter(entry -> !entry.isAtOwner()).forEach(entry -> entry.listener.run());
        Set<InetSocketAddress> failed = new HashSet<>();
        for (Entry entry : entries.values()) {
            InetSocketAddress owner = router.latest().ownerOf(entry.slot);
            if (owner != null && !failed.contains(owner) && !entry.isAtOwner()) {
                try {
                    entry.replace(place(owner, entry.channel, entry.listener, time.nanoTime() + operationTimeout));
                    // A release may have dropped this waiter from the queue in the meantime.
                    entry.listener.run();
                } catch (BackendException e) {
                    // The router's next poll repeats the attempt.
                    failed.add(owner);
                }
            }
        }
    }

    private final class Entry implements Subscription {
        private final String channel;
        private final int slot;
        private final Runnable listener;
        private volatile Placement placement;
        private volatile boolean displaced;
        private boolean closed;

        Entry(String channel, int slot, Runnable listener, Placement placement) {
            this.channel = channel;
            this.slot = slot;
            this.listener = listener;
            this.placement = placement;
        }

        /** Also compares the connector, because a server that was briefly no primary has a new one. */
        boolean isAtOwner() {
            Placement current = placement;
            return !displaced
                    && current.server.equals(router.latest().ownerOf(slot))
                    && router.nodes().isInUse(current.server, current.node);
        }

        void replace(Placement next) {
            Placement ended = next;
            boolean superseded;
            synchronized (this) {
                superseded = closed;
                if (!closed) {
                    ended = placement;
                    placement = next;
                    displaced = false;
                }
            }
            ended.subscription.close();
            Entry successor = entries.get(channel);
            if (superseded && successor != null) {
                // A connector has one subscription per channel, so the late one may have displaced the successor's.
                successor.displaced = true;
                mover.request();
            }
        }

        @Override
        public void close() {
            synchronized (this) {
                closed = true;
            }
            entries.remove(channel, this);
            placement.subscription.close();
        }
    }
}
