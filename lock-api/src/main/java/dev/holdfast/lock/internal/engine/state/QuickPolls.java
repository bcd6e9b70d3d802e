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
 * <p>On a crowded lock, quick polls would add load and let new waiters overtake old ones. Each refusal therefore raises a
 * lower bound on the client's pauses for that lock, and the bound falls again while the client does not wait. Each poll
 * has about the same chance, so winners and losers get about as many refusals per grant, and tend to similar bounds. The
 * bound must not follow the time spent waiting: that would slow the losers first, and keep them losing.
 *
 * <p>That bound is gone when a client returns from other work or from a long turn. After a long wait, the lock therefore
 * counts as crowded for a while, and the time since the client's last wait sets a second bound. A loser that must wait
 * again at once is spared, for the reason above.
 *
 * <p>The pauses keep their full length while the client waits for many locks. This class is thread-safe.
 */
public final class QuickPolls {
    /** A refusal moves the bound by this part of its distance from the full pause. Small steps keep clients alike. */
    private static final double STEP = 0.01;
    /** Without a wait, the bound falls from the full pause to zero in this time. */
    private static final int INTERVALS_OF_RECOVERY = 10;

    private static final int INTERVALS_OF_A_LONG_WAIT = 5;
    /** With a shorter time, the clients that have not waited long keep overtaking the one that has. */
    private static final int INTERVALS_OF_CROWDING = 100;
    /**
     * A client that has not waited for a crowded lock for this time returns with full pauses. With a longer time, busy
     * clients share the lock more evenly, but overtake occasional callers, which then time out more often.
     */
    private static final double INTERVALS_OF_ABSENCE = 0.45;
    /** A later refusal begins a new wait. The time allows for a slow response. */
    private static final long MAX_GAP = Duration.ofSeconds(2).toNanos();
    /** Bounds the number of tracked waits, and so the additional requests. */
    private static final int MAX_NAMES = 32;

    /**
     * The client's refusals for one name since its last grant. They can span several calls with short waits.
     *
     * @param recovery the nanoseconds that the bound would need to fall to zero
     * @param crowdedBound the second bound, which applies while the lock is crowded
     */
    private record Wait(long startedAt, long forgetAt, long recovery, double crowdedBound) {}

    private record EndedWait(long endedAt, long recovery) {}

    private final Mutex mutex = new Mutex();
    private final Map<String, Wait> waits = new HashMap<>();
    private final Map<String, EndedWait> endedWaits = new HashMap<>();
    private final Map<String, Long> crowdedUntil = new HashMap<>();

    /** Records a refusal, and returns the part of the backend's delay that the waiter should pause, in nanoseconds. */
    public long pause(String name, long delay, Duration interval, long now) {
        return (long) (delay * mutex.get(() -> share(name, Durations.nanos(interval), now)));
    }

    /** Returns the share of the delay, from 0.1 to 1. */
    private double share(String name, long interval, long now) {
        waits.values().removeIf(wait -> now - wait.forgetAt() >= 0);
        crowdedUntil.values().removeIf(until -> now - until >= 0);
        Wait earlier = waits.get(name);
        if (earlier == null && isFull()) {
            return 1;
        }
        Wait wait = earlier == null ? beginWait(name, interval, now) : earlier;
        double fullRecovery = (double) INTERVALS_OF_RECOVERY * interval;
        long raised = wait.recovery() + (long) (STEP * (fullRecovery - wait.recovery()));
        waits.put(name, new Wait(wait.startedAt(), now + interval + MAX_GAP, raised, wait.crowdedBound()));

        double intervals = (double) (now - wait.startedAt()) / interval;
        if (intervals > INTERVALS_OF_A_LONG_WAIT) {
            crowdedUntil.put(name, now + INTERVALS_OF_CROWDING * interval);
        }
        double bound = Math.max(0.1, wait.recovery() / fullRecovery);
        if (crowdedUntil.containsKey(name)) {
            bound = Math.max(bound, wait.crowdedBound());
        }
        return isFull() ? 1 : Math.min(1, Math.max(bound, intervals / 4));
    }

    private Wait beginWait(String name, long interval, long now) {
        long fullAbsence = (long) (INTERVALS_OF_ABSENCE * interval);
        endedWaits.values().removeIf(ended -> now - ended.endedAt() >= Math.max(ended.recovery(), fullAbsence));
        EndedWait previous = endedWaits.remove(name);
        if (previous == null) {
            return new Wait(now, now, 0, 1);
        }
        long absence = now - previous.endedAt();
        return new Wait(now, now, Math.max(0, previous.recovery() - absence), (double) absence / fullAbsence);
    }

    private boolean isFull() {
        return waits.size() >= MAX_NAMES;
    }

    public void recordGrant(String name, long now) {
        mutex.run(() -> {
            Wait ended = waits.remove(name);
            if (ended != null && ended.recovery() > 0) {
                endedWaits.put(name, new EndedWait(now, ended.recovery()));
            }
        });
    }

    /** Treats the next wait as long from its start, because the holders keep this lock for long, as in an election. */
    public void expectLongWait(String name, long now) {
        mutex.run(() -> {
            if (!isFull()) {
                waits.put(name, new Wait(now - RequestSpec.UNLIMITED, now + MAX_GAP, 0, 1));
            }
        });
    }
}
