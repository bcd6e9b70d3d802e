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
 * <p>The pauses keep their full length while the client waits for many locks. This class is thread-safe.
 */
public final class QuickPolls {
    /** A refusal moves the bound by this part of its distance from the full pause. Small steps keep clients alike. */
    private static final double STEP = 0.01;
    /** Without a wait, the bound falls from the full pause to zero in this time. */
    private static final int INTERVALS_OF_RECOVERY = 10;
    /** A later refusal begins a new wait. The time allows for a slow response. */
    private static final long MAX_GAP = Duration.ofSeconds(2).toNanos();
    /** Bounds both the memory and the additional requests. */
    private static final int MAX_NAMES = 32;

    /**
     * The client's refusals for one name since its last grant. They can span several calls with short waits.
     *
     * @param recovery the nanoseconds that the bound would need to fall to zero
     */
    private record Wait(long startedAt, long forgetAt, long recovery) {}

    private final Mutex mutex = new Mutex();
    private final Map<String, Wait> waits = new HashMap<>();
    /** When the bound reaches zero, for the names that the client no longer waits for. */
    private final Map<String, Long> recoveredAt = new HashMap<>();

    /** Records a refusal, and returns the part of the backend's delay that the waiter should pause, in nanoseconds. */
    public long pause(String name, long delay, Duration interval, long now) {
        return (long) (delay * mutex.get(() -> share(name, Durations.nanos(interval), now)));
    }

    /** Returns the share of the delay, from 0.1 to 1. */
    private double share(String name, long interval, long now) {
        waits.values().removeIf(wait -> now - wait.forgetAt() >= 0);
        recoveredAt.values().removeIf(at -> now - at >= 0);
        Wait earlier = waits.get(name);
        if (earlier == null && isFull()) {
            return 1;
        }
        long startedAt = earlier == null ? now : earlier.startedAt();
        long recovery = earlier == null ? recoveredAt.getOrDefault(name, now) - now : earlier.recovery();
        double fullRecovery = (double) INTERVALS_OF_RECOVERY * interval;
        long raised = recovery + (long) (STEP * (fullRecovery - recovery));
        waits.put(name, new Wait(startedAt, now + interval + MAX_GAP, raised));

        double bound = Math.max(0.1, recovery / fullRecovery);
        double intervals = (double) (now - startedAt) / interval;
        return isFull() ? 1 : Math.min(1, Math.max(bound, intervals / 4));
    }

    private boolean isFull() {
        return waits.size() >= MAX_NAMES;
    }

    public void recordGrant(String name, long now) {
        mutex.run(() -> {
            Wait ended = waits.remove(name);
            if (ended != null && ended.recovery() > 0) {
                recoveredAt.put(name, now + ended.recovery());
            }
        });
    }

    /** Treats the next wait as long from its start, because the holders keep this lock for long, as in an election. */
    public void expectLongWait(String name, long now) {
        mutex.run(() -> {
            if (!isFull()) {
                waits.put(name, new Wait(now - RequestSpec.UNLIMITED, now + MAX_GAP, 0));
            }
        });
    }
}
