package dev.holdfast.lock.internal.engine.task;

import dev.holdfast.lock.internal.engine.task.AcquireLimiter.Request;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.LockBackend;
import dev.holdfast.lock.spi.TimeSource;
import dev.holdfast.lock.spi.support.Deadlines;
import dev.holdfast.lock.spi.support.Mutex;
import java.util.Deque;
import java.util.HashSet;
import java.util.Iterator;
import java.util.LinkedList;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;

/**
 * Reduces the limit on requests in flight while a server is overloaded (rule X9). This class is thread-safe.
 *
 * <p>A server works through its backlog even after the callers have gone, and each of those requests must be undone. A
 * client that kept sending would therefore keep the server overloaded long after the cause has ended.
 *
 * <p>When a server has fallen silent, its limit drops to one. Each quick response then raises the limit by one, each
 * response that waited in the server's queue lowers it by one, and each timeout halves it. Meanwhile the newest caller goes first, because it has
 * the most time left. Requests to a server that responds pass without a lock, and each shard has its own limit.
 */
public final class AdaptiveLimit {
    /** Timeouts on fewer names may come from blocked rows, which must not hold up other locks (rule N7). */
    private static final int SILENT_NAMES = 3;

    /** How many operation timeouts a shard is remembered after its last sign of overload. */
    private static final int MEMORY_IN_TIMEOUTS = 5;

    private final TimeSource time;
    private final LockBackend backend;
    private final long timeout;
    private final @Nullable AdaptiveLimit cleanups;
    private final Mutex mutex = new Mutex();
    /** The shards with a recent timeout. Changed only under the mutex, which also guards their fields. */
    private final Map<Object, Shard> shards = new ConcurrentHashMap<>();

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
        Shard shard = shards.get(key);
        if (shard == null) {
            return measure(key, name, request);
        }
        Slot slot = new Slot(deadline, new CompletableFuture<>());
        try {
            mutex.run(() -> shard.enter(slot));
            if (!time.await(slot.granted, Deadlines.earlier(deadline, time.nanoTime() + timeout))) {
                BackendException cause = shard.failure;
                throw new BackendException(
                        BackendException.Kind.UNAVAILABLE,
                        "the request was not sent, because the servers are overloaded or silent; an earlier one failed"
                                + " with: " + cause.getMessage(),
                        cause.getCause());
            }
            return measure(key, name, request);
        } finally {
            leave(shard, slot);
        }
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
        recordResponse(key, sentAt);
        return response;
    }

    private void recordTimeout(Object key, String name, long sentAt, BackendException failure) {
        mutex.run(() -> {
            shards.values().removeIf(Shard::isForgotten);
            shards.computeIfAbsent(key, unknown -> new Shard(failure)).recordTimeout(name, sentAt, failure);
        });
        if (cleanups != null) {
            cleanups.recordTimeout(key, name, sentAt, failure);
        }
    }

    private void recordResponse(Object key, long sentAt) {
        long now = time.nanoTime();
        respondedAt = now;
        latestResponseTime = now - sentAt;
        Shard shard = shards.get(key);
        if (shard == null) {
            return;
        }
        mutex.lock();
        try {
            shard.recordResponse(now - sentAt);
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

    private void leave(Shard shard, Slot slot) {
        mutex.lock();
        try {
            shard.leave(slot);
        } catch (OutOfMemoryError e) {
            // The caller must still get its response. The next request admits the callers that wait.
        } finally {
            mutex.unlock();
        }
    }

    /** Lifts all limits and wakes the waiting callers, because the client is closing. */
    public void close() {
        closed = true;
        mutex.run(() -> shards.values().forEach(Shard::admit));
    }

    private record Slot(long deadline, CompletableFuture<@Nullable Void> granted) {}

    private final class Shard {
        /** The names whose requests have timed out since the latest response. */
        private final Set<String> silentNames = new HashSet<>();

        /** The newest caller is the first. */
        @SuppressWarnings("JdkObsolete") // an ArrayDeque loses all its elements if it cannot grow
        private final Deque<Slot> waiting = new LinkedList<>();

        private volatile BackendException failure;
        private long silentSince;
        private long timedOutAt;
        private long rememberedUntil;
        private int limit = AcquireLimiter.LIMIT;
        private int inFlight;
        /** The estimate of a response time without a queue, so that a slow network does not count as overload. */
        private long usualResponseTime = latestResponseTime;

        Shard(BackendException failure) {
            this.failure = failure;
        }

        void recordTimeout(String name, long sentAt, BackendException latest) {
            failure = latest;
            timedOutAt = time.nanoTime();
            remember();
            if (silentNames.isEmpty()) {
                silentSince = Deadlines.later(sentAt, respondedAt);
            }
            if (silentNames.size() < SILENT_NAMES) {
                silentNames.add(name);
            }
            if (silentNames.size() == SILENT_NAMES && Deadlines.hasPassed(time, silentSince + timeout / 2)) {
                limit = 1;
            } else if (isReduced()) {
                limit = Math.max(1, limit / 2);
            }
        }

        void recordResponse(long responseTime) {
            silentNames.clear();
            if (!isReduced()) {
                return;
            }
            usualResponseTime = Math.min(usualResponseTime, responseTime);
            // The tolerance grows, so that a server that has become slower for good does not keep a low limit.
            long tolerance = timeout / 8 + (time.nanoTime() - timedOutAt) / 32;
            if (responseTime - usualResponseTime < tolerance) {
                limit++;
            } else {
                limit = Math.max(1, limit - 1);
                remember();
            }
        }

        void enter(Slot slot) {
            waiting.addFirst(slot);
            admit();
        }

        void leave(Slot slot) {
            if (slot.granted.isDone()) {
                inFlight--;
            } else {
                waiting.removeLastOccurrence(slot);
            }
            admit();
        }

        /** Skips a caller whose request would time out, unless that request is the only way to measure the server. */
        void admit() {
            boolean reduced = isReduced();
            long responseAt = time.nanoTime() + latestResponseTime;
            for (Iterator<Slot> slots = waiting.iterator(); slots.hasNext() && (!reduced || inFlight < limit); ) {
                Slot slot = slots.next();
                if (!reduced || inFlight == 0 || slot.deadline - responseAt > 0) {
                    slots.remove();
                    inFlight++;
                    slot.granted.complete(null);
                }
            }
            if (!waiting.isEmpty()) {
                remember();
            }
        }

        boolean isReduced() {
            return limit < AcquireLimiter.LIMIT && !closed && !isForgotten();
        }

        boolean isForgotten() {
            return Deadlines.hasPassed(time, rememberedUntil);
        }

        private void remember() {
            rememberedUntil = time.nanoTime() + MEMORY_IN_TIMEOUTS * timeout;
        }
    }
}
