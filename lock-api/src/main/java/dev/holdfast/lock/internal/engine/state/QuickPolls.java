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
 * full length after a long wait for that lock, and while the client waits for many locks. This class is thread-safe.
 */
public final class QuickPolls {
    private static final int INTERVALS_OF_A_LONG_WAIT = 5;
    /** With a shorter time, the clients that have not waited long keep overtaking the one that has. */
    private static final int INTERVALS_OF_CROWDING = 100;
    /** A later refusal begins a new wait. The time allows for a slow response. */
    private static final long MAX_GAP = Duration.ofSeconds(2).toNanos();
    /** Bounds both the memory and the additional requests. */
    private static final int MAX_NAMES = 32;

    /** The client's refusals for one name since its last grant. They can span several calls with short waits. */
    private record Wait(long startedAt, long forgetAt) {}

    private final Mutex mutex = new Mutex();
    private final Map<String, Wait> waits = new HashMap<>();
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
        long startedAt = earlier == null ? now : earlier.startedAt();
        waits.put(name, new Wait(startedAt, now + interval + MAX_GAP));
        double intervals = (double) (now - startedAt) / interval;
        if (intervals > INTERVALS_OF_A_LONG_WAIT) {
            crowdedUntil.put(name, now + INTERVALS_OF_CROWDING * interval);
        }
        return crowdedUntil.containsKey(name) || isFull() ? 1 : Math.min(1, Math.max(0.1, intervals / 4));
    }

    private boolean isFull() {
        return Math.max(waits.size(), crowdedUntil.size()) >= MAX_NAMES;
    }

    public void recordGrant(String name) {
        mutex.run(() -> waits.remove(name));
    }

    /** Treats the next wait as long from its start, because the holders keep this lock for long, as in an election. */
    public void expectLongWait(String name, long now) {
        mutex.run(() -> {
            if (!isFull()) {
                waits.put(name, new Wait(now - RequestSpec.UNLIMITED, now + MAX_GAP));
            }
        });
    }
}
