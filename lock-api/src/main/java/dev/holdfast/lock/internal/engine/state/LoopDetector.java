package dev.holdfast.lock.internal.engine.state;

import dev.holdfast.lock.internal.Durations;
import dev.holdfast.lock.spi.support.Mutex;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.Map;

/**
 * Detects that a polling client loops over a contended lock without a pause. Such a client gets no {@link QuickPolls},
 * because it would keep winning, and so never wait long enough to notice that the lock is crowded.
 *
 * <p>The evidence is the time from a release to the next request, which is the same for winners and losers. A rule on
 * the time spent waiting would slow the losers first, and keep them losing. This class is thread-safe.
 */
public final class LoopDetector {
    /** A request is immediate if it follows the release within this part of a poll interval. */
    private static final double MAX_IDLE_SHARE = 0.02;

    private static final int MIN_STEADY_WAITS = 4;
    /** A short batch of calls keeps its quick polls. */
    private static final int MIN_INTERVALS = 10;

    private static final int MAX_NAMES = 32;

    /** The client's use of a name, from a refusal until it is idle for a poll interval. The mutex guards the fields. */
    private static final class Use {
        final long startedAt;
        boolean waiting;
        boolean idle;
        long releasedAt;
        int queuedAfterWait;
        /** The consecutive waits that ended with that queue, and had only immediate requests between them. */
        long steadyWaits;

        Use(long startedAt) {
            this.startedAt = startedAt;
        }
    }

    private final Mutex mutex = new Mutex();
    /** The least recently used name comes first. */
    private final Map<String, Use> uses = new LinkedHashMap<>(MAX_NAMES, 0.75f, true);

    /** Records that a caller is ready to request the lock. */
    public void recordRequest(String name, Duration interval, long now) {
        mutex.run(() -> {
            Use use = uses.get(name);
            if (use == null || !use.idle) {
                return;
            }
            double idleShare = (double) (now - use.releasedAt) / Durations.nanos(interval);
            use.idle = false;
            if (idleShare >= 1) {
                uses.remove(name);
            } else if (idleShare > MAX_IDLE_SHARE) {
                use.steadyWaits = 0;
            }
        });
    }

    /** Records a refusal, and returns whether the client loops over the lock. */
    public boolean recordRefusal(String name, Duration interval, long now) {
        return mutex.get(() -> {
            Use use = uses.computeIfAbsent(name, key -> new Use(now));
            if (uses.size() > MAX_NAMES) {
                uses.remove(uses.keySet().iterator().next());
            }
            use.waiting = true;
            return use.steadyWaits >= MIN_STEADY_WAITS
                    && now - use.startedAt >= MIN_INTERVALS * Durations.nanos(interval);
        });
    }

    /**
     * Records a grant. Looping threads leave the client's queue equally long after each wait. A backlog of independent
     * callers does not, and needs the quick polls to catch up.
     *
     * @param queued how many further callers of this client wait for the lock
     */
    public void recordGrant(String name, int queued) {
        mutex.run(() -> {
            Use use = uses.get(name);
            if (use != null && use.waiting) {
                use.waiting = false;
                use.steadyWaits = queued == use.queuedAfterWait ? use.steadyWaits + 1 : 0;
                use.queuedAfterWait = queued;
            }
        });
    }

    public void recordRelease(String name, long now) {
        mutex.run(() -> {
            Use use = uses.get(name);
            if (use != null) {
                use.idle = true;
                use.releasedAt = now;
            }
        });
    }
}
