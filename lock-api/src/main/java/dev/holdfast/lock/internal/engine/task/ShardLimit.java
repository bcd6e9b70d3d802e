package dev.holdfast.lock.internal.engine.task;

import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.TimeSource;
import dev.holdfast.lock.spi.support.Deadlines;
import java.util.Deque;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Iterator;
import java.util.LinkedList;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/**
 * The limit on requests to one shard after a timeout. The mutex of its {@link AdaptiveLimit} guards it.
 *
 * <p>When the shard has fallen silent, the limit drops to one. Each quick response then raises it by one, each response
 * that waited in the server's queue lowers it by one, and each timeout halves it. Meanwhile the newest caller goes
 * first, because it has the most time left.
 *
 * <p>The limit should fail no call that the server could serve. While responses are quick, a caller therefore goes ahead
 * when its time is running out, and a client that has been idle starts without a limit. Names that time out while
 * others get responses may be blocked rows (rule N7), so they neither lower the limit nor take the last slot.
 */
final class ShardLimit {
    /** Timeouts on fewer names do not show that a shard is silent. */
    private static final int SILENT_NAMES = 3;

    /** How many operation timeouts a shard is remembered after its last sign of overload. */
    private static final int MEMORY_IN_TIMEOUTS = 5;

    /** A caller's claim to send one request. */
    static final class Slot {
        final CompletableFuture<@Nullable Void> granted = new CompletableFuture<>();
        final long urgentAt;
        private final String name;
        private final long deadline;
        /** Whether no recent request for the name has timed out. */
        private boolean fresh;

        Slot(String name, long urgentAt, long deadline) {
            this.name = name;
            this.urgentAt = urgentAt;
            this.deadline = deadline;
        }
    }

    private final TimeSource time;
    private final long timeout;

    /** The newest caller is the first. */
    @SuppressWarnings("JdkObsolete") // an ArrayDeque loses all its elements if it cannot grow
    private final Deque<Slot> waiting = new LinkedList<>();

    /** The names whose requests have timed out since the latest response. */
    private final Set<String> silentNames = new HashSet<>();
    /** For each name whose latest request has timed out, the number of responses before its first timeout. */
    private final Map<String, Long> responsesBeforeTimeout = new HashMap<>();

    private volatile BackendException failure;
    private long responses;
    private long silentSince;
    private long timedOutAt;
    private long activeAt;
    private long rememberedUntil;
    private boolean respondsQuickly;
    private long latestResponseTime;
    /** The estimate of a response time without a queue, so that a slow network does not count as overload. */
    private long usualResponseTime;

    private int limit = AcquireLimiter.LIMIT;
    private int inFlight;
    private int freshInFlight;

    /** Creates a limit that is not reduced yet. The durations are in nanoseconds. */
    ShardLimit(TimeSource time, long operationTimeout, long latestResponseTime, BackendException failure) {
        this.time = time;
        this.timeout = operationTimeout;
        this.usualResponseTime = latestResponseTime;
        this.failure = failure;
    }

    /** Records a request that has timed out, while no response has arrived since the given instant. */
    void recordTimeout(String name, long unansweredSince, BackendException latest) {
        if (responsesBeforeTimeout.getOrDefault(name, responses) < responses) {
            return;
        }
        if (responsesBeforeTimeout.size() < AcquireLimiter.LIMIT) {
            responsesBeforeTimeout.put(name, responses);
        }
        failure = latest;
        timedOutAt = time.nanoTime();
        activeAt = timedOutAt;
        respondsQuickly = false;
        remember();
        if (silentNames.isEmpty()) {
            silentSince = unansweredSince;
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

    void recordResponse(String name, long responseTime) {
        responses++;
        responsesBeforeTimeout.remove(name);
        silentNames.clear();
        if (!isReduced()) {
            return;
        }
        latestResponseTime = responseTime;
        usualResponseTime = Math.min(usualResponseTime, responseTime);
        // The tolerance grows, so that a server that has become slower for good does not keep a low limit.
        long tolerance = timeout / 8 + (time.nanoTime() - timedOutAt) / 32;
        respondsQuickly = responseTime - usualResponseTime < tolerance;
        if (respondsQuickly) {
            limit++;
        } else {
            limit = Math.max(1, limit - 1);
            remember();
        }
    }

    void enter(Slot slot) {
        if (inFlight == 0 && Deadlines.hasPassed(time, activeAt + timeout / 2)) {
            lift();
        }
        slot.fresh = !responsesBeforeTimeout.containsKey(slot.name);
        waiting.addFirst(slot);
        admit();
    }

    void leave(Slot slot) {
        if (slot.granted.isDone()) {
            count(slot, -1);
        } else {
            waiting.removeLastOccurrence(slot);
        }
        admit();
    }

    /** Grants the slots of all callers that may send now. */
    void admit() {
        boolean reduced = isReduced();
        long now = time.nanoTime();
        for (Iterator<Slot> slots = waiting.iterator(); slots.hasNext(); ) {
            Slot slot = slots.next();
            if (!reduced || maySend(slot, now)) {
                slots.remove();
                count(slot, 1);
                slot.granted.complete(null);
            }
        }
        if (!waiting.isEmpty()) {
            remember();
        }
    }

    /** Refuses a request that would time out, unless it is the only way to measure the server. */
    private boolean maySend(Slot slot, long now) {
        if (inFlight == 0 || (slot.fresh && freshInFlight == 0)) {
            return true;
        }
        boolean hasTime = slot.deadline - now > latestResponseTime;
        return hasTime && (inFlight < limit || (respondsQuickly && now - slot.urgentAt >= 0));
    }

    private void count(Slot slot, int change) {
        activeAt = time.nanoTime();
        inFlight += change;
        freshInFlight += slot.fresh ? change : 0;
    }

    /** Ends the reduction. */
    void lift() {
        limit = AcquireLimiter.LIMIT;
        admit();
    }

    /** Returns the latest timeout. Needs no mutex. */
    BackendException failure() {
        return failure;
    }

    boolean isReduced() {
        return limit < AcquireLimiter.LIMIT && !isForgotten();
    }

    boolean isForgotten() {
        return Deadlines.hasPassed(time, rememberedUntil);
    }

    private void remember() {
        rememberedUntil = time.nanoTime() + MEMORY_IN_TIMEOUTS * timeout;
    }
}
