package dev.holdfast.lock.internal.engine.semaphore;

import dev.holdfast.lock.internal.engine.request.EngineConfig;
import dev.holdfast.lock.internal.engine.request.RetryPolicy;
import dev.holdfast.lock.spi.TimeSource;
import dev.holdfast.lock.spi.support.Deadlines;
import dev.holdfast.lock.spi.support.Mutex;
import java.time.Duration;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.IntPredicate;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * One client's knowledge of the permits of a semaphore, which saves requests and may be outdated. Ticks of a counter
 * order the observations, because clock readings can be equal. This class is thread-safe.
 */
final class PermitHints {
    /** A turn at the queue takes about this many requests while nine of ten permits are busy. */
    private static final int REQUESTS_PER_TURN = 16;

    private static final long MIN_TURN = Duration.ofMillis(10).toNanos();
    private static final long MAX_TURN = Duration.ofMillis(80).toNanos();
    /** With its jitter, a slice then stays below half of the default wait. */
    private static final long MAX_MEAN_SLICE = Duration.ofSeconds(3).toNanos();

    /** Covers the longest pause of a polling client, with a margin. */
    private static final long POLL_TIME = Duration.ofMillis(250).toNanos();

    /** Sorts a permit that is probably free before all others. */
    private static final long FREE = -1;

    /** The right to request a permit again without queueing, until an instant. */
    record Slice(int permit, long endsAt) {}

    private static final class Permit {
        final int number;
        long triedTick;
        long busyTick;

        @Nullable
        Slice slice;

        Permit(int number) {
            this.number = number;
        }
    }

    private final TimeSource time;
    private final long operationTimeout;
    private final AtomicLong ticks = new AtomicLong();
    private final Mutex mutex = new Mutex();
    private final List<Permit> permits;
    /** Keeps clients from trying the permits in the same order. */
    private final List<Permit> shuffled;

    private volatile long requestNanos;
    private volatile long yieldUntil;
    private volatile long contendedUntil;
    private volatile long busyUntil;

    PermitHints(EngineConfig config, int count) {
        time = config.time();
        operationTimeout = config.operationTimeout();
        permits = IntStream.range(0, count).mapToObj(Permit::new).toList();
        shuffled = new ArrayList<>(permits);
        Collections.shuffle(shuffled, ThreadLocalRandom.current());
        yieldUntil = time.nanoTime();
        contendedUntil = yieldUntil;
        busyUntil = yieldUntil;
    }

    int permitCount() {
        return permits.size();
    }

    long tick() {
        return ticks.incrementAndGet();
    }

    /** Returns the permits that no request has found busy since the tick. */
    BitSet notBusySince(long tick) {
        BitSet numbers = new BitSet();
        mutex.run(() -> permits.forEach(permit -> numbers.set(permit.number, permit.busyTick < tick)));
        return numbers;
    }

    /** Picks the candidate that was tried longest ago, so that concurrent callers pick different ones. */
    int pick(IntPredicate isCandidate) {
        return mutex.get(() -> {
            Permit oldest = shuffled.stream()
                    .filter(permit -> isCandidate.test(permit.number))
                    .min(Comparator.comparingLong(permit -> permit.triedTick))
                    .orElseThrow();
            oldest.triedTick = tick();
            return oldest.number;
        });
    }

    /** Returns whether a permit is known to have become free since the client last tried it. */
    boolean hasFree() {
        return mutex.get(() -> permits.stream().anyMatch(permit -> permit.triedTick == FREE));
    }

    /** Picks a candidate that this client has released within its time slice, or returns null. */
    @Nullable
    Slice pickReusable(IntPredicate isCandidate) {
        return mutex.get(() -> {
            for (Permit permit : permits) {
                Slice slice = permit.slice;
                if (permit.triedTick == FREE
                        && slice != null
                        && !Deadlines.hasPassed(time, slice.endsAt())
                        && isCandidate.test(permit.number)) {
                    permit.triedTick = tick();
                    return slice;
                }
            }
            return null;
        });
    }

    /** Records a grant, which continues the given time slice or else begins one. */
    void recordGrant(int number, @Nullable Slice continued) {
        Slice slice = new Slice(number, continued != null ? continued.endsAt() : time.nanoTime() + newSliceNanos());
        mutex.run(() -> permits.get(number).slice = slice);
    }

    /** A slice lasts one turn per permit, so that slices end no faster than the queue moves. Jitter spreads their ends. */
    private long newSliceNanos() {
        long turn = Math.max(MIN_TURN, Math.min(MAX_TURN, REQUESTS_PER_TURN * requestNanos));
        long mean = Math.min(MAX_MEAN_SLICE, permits.size() * turn);
        return mean / 2 + ThreadLocalRandom.current().nextLong(mean);
    }

    void recordBusy(int number, long sentTick) {
        Permit permit = permits.get(number);
        mutex.run(() -> permit.busyTick = Math.max(permit.busyTick, sentTick));
    }

    void recordBusyResponse() {
        busyUntil = time.nanoTime() + RetryPolicy.POLL_INTERVAL + requestNanos;
    }

    /** Returns whether a request has found a permit busy so recently that another try is unlikely to succeed. */
    boolean hasJustMetHolder() {
        return isContended() && !Deadlines.hasPassed(time, busyUntil);
    }

    void recordFailure(int number) {
        mutex.run(() -> permits.get(number).busyTick = 0);
        forgetContention();
    }

    void recordFree(int number) {
        Permit permit = permits.get(number);
        mutex.run(() -> {
            permit.triedTick = FREE;
            permit.busyTick = 0;
        });
    }

    void recordRelease(int number) {
        yieldUntil = time.nanoTime() + pollNanos();
        recordFree(number);
    }

    /** Returns whether a polling client may not have noticed this client's latest release yet. */
    boolean hasJustReleased() {
        return !Deadlines.hasPassed(time, yieldUntil);
    }

    /** Estimates how long a polling client needs to find a free permit. */
    long pollNanos() {
        return POLL_TIME + Math.min(permits.size() * requestNanos, 2 * POLL_TIME);
    }

    void recordRequestTime(long nanos) {
        requestNanos = nanos;
    }

    long requestNanos() {
        return requestNanos;
    }

    void recordContention() {
        contendedUntil = time.nanoTime() + operationTimeout;
    }

    void forgetContention() {
        contendedUntil = time.nanoTime();
    }

    /** Returns whether a response showed contention within the operation timeout, and no request has failed since. */
    boolean isContended() {
        return !Deadlines.hasPassed(time, contendedUntil);
    }
}
