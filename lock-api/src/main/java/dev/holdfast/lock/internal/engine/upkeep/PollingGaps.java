package dev.holdfast.lock.internal.engine.upkeep;

import dev.holdfast.lock.Fairness;
import dev.holdfast.lock.LockGuarantees;
import dev.holdfast.lock.Waiting;
import dev.holdfast.lock.internal.Durations;
import dev.holdfast.lock.internal.engine.state.HeldLock;
import dev.holdfast.lock.internal.engine.state.LockAttempt;
import dev.holdfast.lock.spi.LockBackend;
import dev.holdfast.lock.spi.support.Mutex;
import dev.holdfast.lock.spi.support.PollingBackend;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.Map;

/**
 * Keeps a client that takes a lock again and again from starving waiters that only poll (rule W11). The client cannot see
 * those waiters, so after each time slice it leaves the lock free for one poll interval. This class is thread-safe.
 */
public final class PollingGaps {
    private static final long MIN_SLICE = Duration.ofSeconds(1).toNanos();
    /** Limits the gaps to a fifth of the time, if the poll interval is long. */
    private static final int MIN_GAPS_PER_SLICE = 4;
    /** A longer delay in a response is more likely the holder's remaining lease than a poll interval. */
    private static final long MAX_LEARNED_INTERVAL = Duration.ofSeconds(1).toNanos();

    private static final Duration ASSUMED_INTERVAL = Duration.ofMillis(100);
    private static final int MAX_NAMES = 1024;

    /** Consecutive holds, with less than a poll interval between them. */
    private record Run(long startedAt, long releasedAt) {}

    private final boolean onlyPolled;
    private final long statedInterval;
    private volatile long interval;
    private final Mutex mutex = new Mutex();
    /** In the order of the releases. */
    private final Map<String, Run> runs = new LinkedHashMap<>();

    public PollingGaps(LockBackend backend, LockGuarantees effective) {
        this.onlyPolled = effective.waiting() == Waiting.POLLED && effective.fairness() == Fairness.NONE;
        this.statedInterval =
                Durations.nanos(backend instanceof PollingBackend polling ? polling.pollInterval() : ASSUMED_INTERVAL);
        this.interval = statedInterval;
    }

    /** Learns the poll interval of a backend that does not state it. */
    public void recordRetryDelay(long nanos) {
        if (nanos <= MAX_LEARNED_INTERVAL) {
            interval = Math.max(statedInterval, nanos);
        }
    }

    void recordRelease(HeldLock lock, long now) {
        if (!appliesTo(lock.attempt())) {
            return;
        }
        mutex.run(() -> {
            Run earlier = runs.remove(lock.attempt().name());
            long startedAt = earlier != null && lock.grantedAt() - earlier.releasedAt() < interval
                    ? earlier.startedAt()
                    : lock.grantedAt();
            runs.put(lock.attempt().name(), new Run(startedAt, now));
            if (runs.size() > MAX_NAMES) {
                runs.remove(runs.keySet().iterator().next());
            }
        });
    }

    /** Returns how long the attempt should leave its lock to other clients, in nanoseconds. */
    public long remainingGap(LockAttempt attempt, long now) {
        if (!appliesTo(attempt)) {
            return 0;
        }
        long gap = interval;
        Run run = mutex.get(() -> runs.get(attempt.name()));
        return run != null && run.releasedAt() - run.startedAt() >= Math.max(MIN_SLICE, MIN_GAPS_PER_SLICE * gap)
                ? Math.max(0, run.releasedAt() + gap - now)
                : 0;
    }

    private boolean appliesTo(LockAttempt attempt) {
        return onlyPolled && !attempt.shared();
    }
}
