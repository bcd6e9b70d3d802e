package dev.holdfast.lock.internal.engine.state;

import dev.holdfast.lock.internal.Durations;
import dev.holdfast.lock.internal.engine.request.RequestSpec;
import dev.holdfast.lock.spi.support.Deadlines;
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
 * never waits long, so its short waits add up too. Their sum drains while the client is idle, which means that it neither
 * waits for the lock nor holds it. This class is thread-safe.
 */
public final class QuickPolls {
    private static final int INTERVALS_OF_A_LONG_WAIT = 5;
    /** With a smaller sum, a run of bad luck would count as crowding. */
    private static final int INTERVALS_OF_REPEATED_WAITS = 15;
    /** This many idle seconds cancel one second of earlier waits. */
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

    /**
     * The client's earlier waits for one name.
     *
     * @param waited the nanoseconds that still counted at {@code idleSince}
     * @param queued the length of the client's queue after the last wait
     */
    private record Carry(long waited, long idleSince, int queued) {
        Carry drainedUntil(long now) {
            return new Carry(Math.max(0, waited - (now - idleSince) / DRAIN_FACTOR), now, queued);
        }
    }

    private final Mutex mutex = new Mutex();
    private final Map<String, Wait> waits = new HashMap<>();
    private final Map<String, Long> crowdedUntil = new HashMap<>();
    /** Short waits drain quickly, so there are few entries. */
    private final Map<String, Carry> carries = new HashMap<>();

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
        Carry carry = carries.get(name);
        Wait wait = earlier == null
                ? new Wait(now, carry == null ? 0 : carry.drainedUntil(now).waited(), now + interval)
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
     * Ends the wait for a name, and carries its time over to the next one. Nothing is carried over if the client's queue
     * has changed its length: those callers are a burst rather than a loop, and need the quick polls to catch up.
     *
     * @param queued how many further callers of this client wait for the lock
     * @param sentAt when the granted request was sent
     */
    public void recordGrant(String name, int queued, Duration interval, long sentAt, long now) {
        mutex.run(() -> {
            Wait wait = waits.remove(name);
            Carry earlier = carries.get(name);
            if (wait != null) {
                // A caller that timed out has not waited until this grant.
                long end = Deadlines.earlier(now, wait.nextPollBy());
                long sum = Math.min(wait.totalAt(end), INTERVALS_OF_REPEATED_WAITS * Durations.nanos(interval));
                boolean burst = earlier != null && earlier.queued() != queued;
                carries.values().removeIf(carry -> carry.drainedUntil(now).waited() == 0);
                carries.put(name, new Carry(burst ? 0 : sum, end, queued).drainedUntil(now));
            } else if (earlier != null) {
                carries.put(name, earlier.drainedUntil(sentAt));
            }
        });
    }

    /** Keeps the time since the grant from counting as idle, or the winner among a few looping clients would stay quick. */
    public void recordRelease(String name, long now) {
        mutex.run(() -> carries.computeIfPresent(name, (key, carry) -> new Carry(carry.waited(), now, carry.queued())));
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
