package dev.holdfast.lock.internal.engine.state;

import dev.holdfast.lock.internal.Durations;
import dev.holdfast.lock.internal.engine.request.RequestSpec;
import dev.holdfast.lock.spi.support.Mutex;
import dev.holdfast.lock.spi.support.PollingBackend;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;

/**
 * Shortens the first pauses of a {@link PollingBackend}'s waiters, because most locks are held briefly. The longest pause
 * is a quarter of the time waited so far, but between a tenth of the poll interval and all of it.
 *
 * <p>On a crowded lock, quick polls would add load and let new waiters overtake old ones. The pauses therefore keep their
 * full length after a long wait for that lock, and while the client waits for many locks. A client that keeps winning
 * never waits long, so a lock also counts as crowded if the client keeps waiting for over a third of the time. This
 * class is thread-safe.
 */
public final class QuickPolls {
    private static final int INTERVALS_OF_A_LONG_WAIT = 5;
    /** With a smaller sum, an ordinary burst of calls would count as crowding. */
    private static final int INTERVALS_OF_REPEATED_WAITS = 15;
    /** This many seconds without waiting cancel one second of earlier waits. */
    private static final int DRAIN_FACTOR = 2;
    /** With a shorter time, the clients that have not waited long keep overtaking the one that has. */
    private static final int INTERVALS_OF_CROWDING = 100;
    /** A later refusal begins a new wait. The time allows for a slow response. */
    private static final long MAX_GAP = Duration.ofSeconds(2).toNanos();
    /** Bounds both the memory and the additional requests. */
    private static final int MAX_NAMES = 32;

    /**
     * The client's refusals for one name since its last grant. They can span several calls with short waits.
     *
     * @param carried the nanoseconds of earlier waits that still counted at the start
     * @param nextPollBy the latest end of the current pause
     */
    private record Wait(long startedAt, long carried, long nextPollBy) {
        long totalAt(long now) {
            return carried + (now - startedAt);
        }
    }

    private final Mutex mutex = new Mutex();
    private final Map<String, Wait> waits = new HashMap<>();
    private final Map<String, Long> crowdedUntil = new HashMap<>();
    /** When a name's earlier waits stop counting. Short waits drain quickly, so there are few entries. */
    private final Map<String, Long> drainedAt = new HashMap<>();

    /** Records a refusal, and returns the part of the backend's delay that the waiter should pause, in nanoseconds. */
    public long pause(String name, long delay, Duration interval, long now) {
        return (long) (delay * mutex.get(() -> share(name, Durations.nanos(interval), now)));
    }

    /** Returns the share of the delay, from 0.1 to 1. */
    private double share(String name, long interval, long now) {
        waits.values().removeIf(wait -> now - wait.nextPollBy() >= MAX_GAP);
        crowdedUntil.values().removeIf(until -> now - until >= 0);
        Wait earlier = waits.get(name);
        if (earlier == null && isFull()) {
            return 1;
        }
        Wait wait = earlier == null
                ? new Wait(now, Math.max(0, drainedAt.getOrDefault(name, now) - now) / DRAIN_FACTOR, now + interval)
                : new Wait(earlier.startedAt(), earlier.carried(), now + interval);
        waits.put(name, wait);
        double intervals = (double) (now - wait.startedAt()) / interval;
        if (intervals > INTERVALS_OF_A_LONG_WAIT || wait.totalAt(now) > INTERVALS_OF_REPEATED_WAITS * interval) {
            crowdedUntil.put(name, now + INTERVALS_OF_CROWDING * interval);
        }
        return crowdedUntil.containsKey(name) || isFull() ? 1 : Math.min(1, Math.max(0.1, intervals / 4));
    }

    private boolean isFull() {
        return Math.max(waits.size(), crowdedUntil.size()) >= MAX_NAMES;
    }

    /**
     * Ends the wait for a name, and carries its time over to the next one.
     *
     * @param backlog whether further callers of this client wait for the lock
     */
    public void recordGrant(String name, boolean backlog, Duration interval, long now) {
        mutex.run(() -> {
            Wait wait = waits.remove(name);
            if (wait != null && backlog && crowdedUntil.containsKey(name)) {
                // The client must regain its quick polls, or its queue of callers would never shrink.
                drainedAt.remove(name);
            } else if (wait != null) {
                // A caller that timed out has not waited until this grant.
                long end = now - Math.max(0, now - wait.nextPollBy());
                long limit = INTERVALS_OF_REPEATED_WAITS * Durations.nanos(interval);
                drainedAt.values().removeIf(at -> now - at >= 0);
                drainedAt.put(name, end + DRAIN_FACTOR * Math.min(wait.totalAt(end), limit));
            }
        });
    }

    /** Treats the next wait as long from its start, because the holders keep this lock for long, as in an election. */
    public void expectLongWait(String name, long now) {
        mutex.run(() -> {
            if (!isFull()) {
                waits.put(name, new Wait(now - RequestSpec.UNLIMITED, 0, now));
            }
        });
    }
}
