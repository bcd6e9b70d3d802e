package dev.holdfast.lock.redlock;

import static dev.holdfast.lock.redlock.QuorumAttempt.bytes;

import dev.holdfast.lock.redis.client.Alarm;
import dev.holdfast.lock.redis.client.RedisNames;
import dev.holdfast.lock.redis.client.Reservations;
import dev.holdfast.lock.redis.client.async.Subscriber;
import dev.holdfast.lock.redis.client.jedis.ConnectionSource;
import dev.holdfast.lock.redis.client.jedis.JedisPubSubServer;
import dev.holdfast.lock.spi.ReleaseSignals.Subscription;
import dev.holdfast.lock.spi.TimeSource;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;

/**
 * Subscribes to release notifications on every node, and keeps the client's position in each lock's wait queue. A
 * client is queued only while it is subscribed, because the end of the subscription is what removes it. This class is
 * thread-safe.
 *
 * <p>Waiters are ordered by the highest ticket that any node has assigned to each. The order of arrival differs between
 * nodes and would split the votes, and client clocks would add a dependency on time. Every node publishes a release,
 * because one node's notification can arrive before the others have released their votes.
 */
final class ReleaseSubscriptions {
    /** A waiter retries at least this often, because notifications can be lost. queue.lua depends on it. */
    private static final long MAX_SLEEP = Duration.ofSeconds(1).toNanos();

    /** A waiter retries this often while it is not subscribed on every node. */
    private static final long POLL_INTERVAL = Duration.ofMillis(100).toNanos();

    /** The shortest pause of a waiter that was notified and then refused. */
    private static final long FIRST_RETRY = Duration.ofMillis(10).toNanos();

    /** A waiter retries this long after another client was notified, in case that client is dead. */
    private static final long BACKUP_DELAY =
            Duration.ofMillis(Reservations.MIN_MILLIS).toNanos();

    /** Separates the lock's channel from the client ID in a client's own channel. Also defined in release.lua. */
    private static final String OWN_CHANNEL = "@";

    private final List<Subscriber> subscribers;
    private final NodeSet nodes;
    private final RedisNames names;
    private final String clientId;
    private final TimeSource time;
    private final Map<String, LockSubscription> byName = new ConcurrentHashMap<>();

    ReleaseSubscriptions(
            List<ConnectionSource> sources,
            NodeSet nodes,
            RedisNames names,
            String clientId,
            TimeSource time,
            long connectTimeout) {
        this.subscribers = sources.stream()
                .map(source ->
                        new Subscriber(new JedisPubSubServer(source, time, connectTimeout), time, connectTimeout))
                .toList();
        this.nodes = nodes;
        this.names = names;
        this.clientId = clientId;
        this.time = time;
    }

    /** Subscribes on all nodes, and returns when all have confirmed or failed, or at the deadline. */
    Subscription subscribe(String name, Runnable signal, long deadline) throws InterruptedException {
        LockSubscription subscription = new LockSubscription(name, signal);
        try {
            byName.put(name, subscription);
            time.await(subscription.start(), deadline);
            return subscription;
        } catch (InterruptedException | RuntimeException | Error e) {
            subscription.close();
            throw e;
        }
    }

    /** Returns the subscription of a lock, or null if there is none. */
    @Nullable
    LockSubscription find(String name) {
        return byName.get(name);
    }

    void close() {
        subscribers.forEach(Subscriber::close);
    }

    /** The subscriptions to one lock's channel on all nodes. */
    final class LockSubscription implements Subscription {
        private final String name;
        private final String channel;
        private final Runnable signal;
        private final List<Subscriber.Pending> parts = new ArrayList<>();
        private final Alarm backupAlarm;
        private final AtomicBoolean mayBeQueued = new AtomicBoolean();
        private final AtomicLong ticket = new AtomicLong();
        private volatile long notifiedAt = time.nanoTime() - MAX_SLEEP;

        private LockSubscription(String name, Runnable signal) {
            this.name = name;
            this.channel = RedisNames.channel(names.key(name));
            this.signal = signal;
            backupAlarm = new Alarm(time, signal);
        }

        /** Subscribes on all nodes, and returns a future that completes when all have confirmed or failed. */
        private CompletableFuture<Void> start() {
            for (Subscriber subscriber : subscribers) {
                // release.lua explains the client's own channel. Only the lock's channel is required.
                parts.add(subscriber.subscribeAsync(channel + OWN_CHANNEL + clientId, this::received));
                parts.add(subscriber.subscribeAsync(channel, this::received));
            }
            return CompletableFuture.allOf(
                    parts.stream().map(Subscriber.Pending::confirmed).toArray(CompletableFuture<?>[]::new));
        }

        /** Handles a message, whose forms release.lua describes. */
        private void received(String message) {
            boolean forThisClient = message.isEmpty()
                    || (message.startsWith("!") ? !message.endsWith(clientId) : message.equals(clientId));
            if (forThisClient) {
                notifiedAt = time.nanoTime();
                signal.run();
            } else {
                backupAlarm.setIn(BACKUP_DELAY);
            }
        }

        /** Returns whether the subscription is active on every node. */
        boolean isComplete() {
            return subscribers.stream().allMatch(subscriber -> subscriber.isSubscribed(channel));
        }

        /**
         * Returns the longest pause before the next attempt. It is short after a notification, because the release may
         * not have reached the other nodes yet, and those may not publish it.
         *
         * @param wasComplete whether the subscription was complete before the refused attempt
         */
        Duration maxSleep(boolean wasComplete) {
            long limit = wasComplete && isComplete() ? MAX_SLEEP : POLL_INTERVAL;
            return Duration.ofNanos(Math.min(limit, Math.max(FIRST_RETRY, 2 * (time.nanoTime() - notifiedAt))));
        }

        /** Returns the ticket for an attempt that may queue the client: 0 until the nodes have assigned one. */
        long ticketForAttempt() {
            mayBeQueued.set(true);
            return ticket.get();
        }

        /** Adopts the highest ticket that a node has assigned. Later attempts give it to all nodes. */
        void queued(long assigned) {
            ticket.compareAndSet(0, assigned);
        }

        /** Leaves the queue on all nodes without waiting. If the request fails, the entry expires. */
        void leaveQueue() {
            ticket.set(0);
            notifiedAt = time.nanoTime() - MAX_SLEEP;
            if (mayBeQueued.getAndSet(false)) {
                nodes.broadcast(
                        RedlockScripts.LEAVE,
                        bytes(names.key(name)),
                        bytes(names.queue(name)),
                        bytes(clientId),
                        bytes(channel),
                        bytes(""));
            }
        }

        @Override
        public void close() {
            byName.remove(name, this);
            try {
                leaveQueue();
            } finally {
                parts.forEach(Subscription::close);
            }
        }
    }
}
