package dev.holdfast.lock.redis;

import static dev.holdfast.lock.redis.client.RedisScript.utf8;

import dev.holdfast.lock.redis.client.RedisConnector;
import dev.holdfast.lock.redis.client.RedisConnector.Reply;
import dev.holdfast.lock.redis.client.RedisScript;
import dev.holdfast.lock.spi.AcquireAttempt;
import dev.holdfast.lock.spi.AcquireResult;
import dev.holdfast.lock.spi.BackendException;
import java.time.Duration;
import java.util.Collections;
import java.util.Set;
import java.util.WeakHashMap;

/** Sends the requests of a client with {@code fair=true}; see fair.lua. Thread-safe. */
final class RedisFairQueue {
    private static final System.Logger LOG = System.getLogger(RedisFairQueue.class.getPackageName());
    private static final RedisScript ACQUIRE =
            new RedisScript(RedisFairQueue.class, "fair-acquire", 3, "server", "grant", "waiters", "take", "fair");
    private static final RedisScript LEAVE = new RedisScript(RedisFairQueue.class, "fair-leave", 3, "waiters", "fair");

    // These four constants are also defined in fair-acquire.lua.
    private static final Long ENTRY_LOST = -5L;
    private static final Long QUEUE_FULL = -6L;
    private static final Long NOT_HELD = -7L;
    private static final int MAX_ENTRIES = 1000;

    private static final long MIN_ENTRY_TIMEOUT_MILLIS = 1000;
    private static final long MAX_ENTRY_TIMEOUT_MILLIS = 5000;

    private final RedisConnector connector;
    private final RedisKeys keys;
    private final RedisAcquirer acquirer;

    /** The attempts that the server has queued. They are forgotten when the engine drops them, however they end. */
    private final Set<AcquireAttempt> queued =
            Collections.synchronizedSet(Collections.newSetFromMap(new WeakHashMap<>()));

    RedisFairQueue(RedisConnector connector, RedisKeys keys, RedisAcquirer acquirer) {
        this.connector = connector;
        this.keys = keys;
        this.acquirer = acquirer;
    }

    /** Returns how long a waiter's entry lasts without a request, and so how long a dead waiter delays the queue. */
    static Duration entryTimeout(AcquireAttempt attempt) {
        long lease = attempt.lease().toMillis();
        return Duration.ofMillis(Math.max(MIN_ENTRY_TIMEOUT_MILLIS, Math.min(lease, MAX_ENTRY_TIMEOUT_MILLIS)));
    }

    /** Returns a grant, or busy. After a busy result, an attempt that may wait has an entry with a new timeout. */
    AcquireResult acquire(AcquireAttempt attempt, long deadline) throws BackendException, InterruptedException {
        return acquirer.acquire(attempt, () -> send(attempt, "", deadline), deadline);
    }

    /** Like {@link #acquire}, but releases a hold in the same script. */
    AcquireResult releaseAndAcquire(RedisHold from, AcquireAttempt next, long deadline)
            throws BackendException, InterruptedException {
        return acquirer.result(next, from.store().lossCheck().end(from, () -> send(next, from.ownerId(), deadline)));
    }

    private Reply send(AcquireAttempt attempt, String releasedOwner, long deadline)
            throws BackendException, InterruptedException {
        RedisInbox inbox = acquirer.waiters().inbox(attempt.name());
        if (inbox != null && attempt.mayQueue()) {
            inbox.clear();
        }
        Reply reply = acquirer.runAcquireScript(
                ACQUIRE,
                attempt,
                deadline,
                Long.toString(entryTimeout(attempt).toMillis()),
                queued.contains(attempt) ? "queued" : "",
                releasedOwner);
        if (ENTRY_LOST.equals(reply.value())) {
            LOG.log(
                    System.Logger.Level.WARNING,
                    "The waiter " + attempt + " has lost its position in the fair queue and joins it again at the end:"
                            + " its requests did not reach Redis for "
                            + entryTimeout(attempt).toMillis()
                            + " ms, or Redis lost the queue");
            queued.remove(attempt);
            return send(attempt, releasedOwner, deadline);
        }
        if (QUEUE_FULL.equals(reply.value())) {
            throw new BackendException(
                    BackendException.Kind.REFUSED,
                    "the fair queue of the lock is full (" + MAX_ENTRIES
                            + " clients); retry later, or share one client per process",
                    null);
        }
        if (NOT_HELD.equals(reply.value())) {
            throw new BackendException(BackendException.Kind.UNAVAILABLE, "the previous hold has ended", null);
        }
        if (reply.value() instanceof Long && attempt.mayQueue()) {
            queued.add(attempt);
        }
        return reply;
    }

    /** Removes the attempt's entry, if it has one. */
    void leave(AcquireAttempt attempt, long deadline) throws BackendException, InterruptedException {
        String key = keys.lock(attempt.name());
        connector.run(
                LEAVE,
                deadline,
                utf8(key),
                keys.counter(attempt.name()),
                utf8(keys.queue(attempt.name())),
                utf8(attempt.id()),
                utf8(acquirer.waiters().clientId()),
                utf8(keys.layout().releaseChannel(key)));
    }
}
