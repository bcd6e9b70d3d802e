package dev.holdfast.lock.internal.engine.task;

import dev.holdfast.lock.internal.engine.task.AcquireLimiter.Request;
import dev.holdfast.lock.internal.engine.task.ShardLimit.Slot;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.LockBackend;
import dev.holdfast.lock.spi.TimeSource;
import dev.holdfast.lock.spi.support.Deadlines;
import dev.holdfast.lock.spi.support.Mutex;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;

/**
 * Reduces the limit on requests in flight while a server is overloaded (rule X9). This class is thread-safe.
 *
 * <p>A server works through its backlog even after the callers have gone, and each of those requests must be undone. A
 * client that kept sending would therefore keep the server overloaded long after the cause has ended.
 *
 * <p>Each shard with a recent timeout has a {@link ShardLimit}. Requests to any other shard pass without a lock.
 */
public final class AdaptiveLimit {
    private final TimeSource time;
    private final LockBackend backend;
    private final long timeout;
    private final @Nullable AdaptiveLimit cleanups;
    private final Mutex mutex = new Mutex();
    /** The shards with a recent timeout. Changed only under the mutex, which also guards their limits. */
    private final Map<Object, ShardLimit> shards = new ConcurrentHashMap<>();

    private volatile long respondedAt;
    private volatile long latestResponseTime;
    private volatile boolean closed;

    /**
     * Creates a limit that is not reduced.
     *
     * @param timeout the operation timeout, in nanoseconds
     * @param cleanups the limit of the requests that undo these, which learns of their timeouts before it sends any
     */
    public AdaptiveLimit(TimeSource time, LockBackend backend, long timeout, @Nullable AdaptiveLimit cleanups) {
        this.cleanups = cleanups;
        this.time = time;
        this.backend = backend;
        this.timeout = timeout;
        this.respondedAt = time.nanoTime();
    }

    /**
     * Sends a request for a lock as soon as the limit allows it. A caller waits for at most one operation timeout. Its
     * retry is the newest caller again, so it cannot starve.
     *
     * @throws BackendException from the request, or with kind UNAVAILABLE if it could not be sent in time
     */
    public <T> T send(String name, long deadline, Request<T> request) throws BackendException, InterruptedException {
        Object key = backend.shardOf(name);
        ShardLimit shard = shards.get(key);
        if (shard == null || closed) {
            return measure(key, name, request);
        }
        long now = time.nanoTime();
        Slot slot = new Slot(name, deadline - timeout / 4, deadline);
        try {
            mutex.run(() -> shard.enter(slot));
            if (!awaitSlot(shard, slot, Deadlines.earlier(deadline, now + timeout))) {
                BackendException cause = shard.failure();
                throw new BackendException(
                        BackendException.Kind.UNAVAILABLE,
                        "the request was not sent, so that the servers can recover from this failure: "
                                + cause.getMessage(),
                        cause.getCause());
            }
            return measure(key, name, request);
        } finally {
            leave(shard, slot);
        }
    }

    private boolean awaitSlot(ShardLimit shard, Slot slot, long until) throws InterruptedException {
        if (slot.urgentAt - until < 0 && !time.await(slot.granted, slot.urgentAt)) {
            mutex.run(shard::admit);
        }
        return time.await(slot.granted, until);
    }

    private <T> T measure(Object key, String name, Request<T> request) throws BackendException, InterruptedException {
        long sentAt = time.nanoTime();
        T response;
        try {
            response = request.send();
        } catch (BackendException e) {
            // A quick failure is no timeout, or one of the short requests at the end of a wait.
            if (e.isOutage() && time.nanoTime() - sentAt >= timeout / 10) {
                recordTimeout(key, name, sentAt, e);
            }
            throw e;
        }
        recordResponse(key, name, sentAt);
        return response;
    }

    private void recordTimeout(Object key, String name, long sentAt, BackendException failure) {
        mutex.run(() -> {
            shards.values().removeIf(ShardLimit::isForgotten);
            shards.computeIfAbsent(key, unknown -> new ShardLimit(time, timeout, latestResponseTime, failure))
                    .recordTimeout(name, Deadlines.later(sentAt, respondedAt), failure);
        });
        if (cleanups != null) {
            cleanups.recordTimeout(key, name, sentAt, failure);
        }
    }

    private void recordResponse(Object key, String name, long sentAt) {
        long now = time.nanoTime();
        respondedAt = now;
        latestResponseTime = now - sentAt;
        ShardLimit shard = shards.get(key);
        if (shard == null) {
            return;
        }
        mutex.lock();
        try {
            shard.recordResponse(name, now - sentAt);
            if (!shard.isReduced()) {
                shards.remove(key, shard);
            }
            shard.admit();
        } catch (OutOfMemoryError e) {
            // The caller must still get its response.
        } finally {
            mutex.unlock();
        }
    }

    private void leave(ShardLimit shard, Slot slot) {
        mutex.lock();
        try {
            shard.leave(slot);
        } catch (OutOfMemoryError e) {
            // The caller must still get its response. The next request admits the callers that wait.
        } finally {
            mutex.unlock();
        }
    }

    /** Returns how many nanoseconds the latest request with a response took. */
    long latestResponseTime() {
        return latestResponseTime;
    }

    /** Lifts all limits and wakes the waiting callers, because the client is closing. */
    public void close() {
        closed = true;
        mutex.run(() -> shards.values().forEach(ShardLimit::lift));
    }
}
