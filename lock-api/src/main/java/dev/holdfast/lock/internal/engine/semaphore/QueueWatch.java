package dev.holdfast.lock.internal.engine.semaphore;

import dev.holdfast.lock.LockStatus;
import dev.holdfast.lock.spi.TimeSource;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * Tells a client whether other clients wait for a semaphore, and whether their queue has stalled. It has stalled if one
 * permit stays free while the queue lock keeps its holder, who has then died or counts fewer permits.
 *
 * <p>Concurrent calls may overwrite each other's results, which only delays the detection.
 */
final class QueueWatch {
    private static final long INTERVAL = Duration.ofSeconds(1).toNanos();
    private static final int SIGHTINGS_OF_A_STALL = 3;

    /** A holder of the queue lock that has left a permit free at consecutive inspections. */
    private record Suspect(String holder, int permit, int sightings) {
        boolean hasStalled() {
            return sightings >= SIGHTINGS_OF_A_STALL;
        }
    }

    private final TimeSource time;
    private final PermitHints hints;
    private volatile @Nullable Suspect suspect;
    private volatile long dueAt;

    QueueWatch(TimeSource time, PermitHints hints) {
        this.time = time;
        this.hints = hints;
        this.dueAt = time.nanoTime();
    }

    /** Returns whether a client waits in a queue that has not stalled. */
    boolean someoneWaits(PermitRequests requests, long deadline) throws InterruptedException {
        LockStatus queue = requests.inspect(requests.queueLock(), deadline);
        if (queue == null) {
            return requests.probe(requests.queueLock(), deadline) == PermitRequests.Probe.BUSY;
        }
        forgetUnlessHolder(queue);
        return !hasStalled()
                && (queue.holder().isPresent()
                        || !queue.waiters().orElse(List.of()).isEmpty());
    }

    boolean hasStalled() {
        Suspect current = suspect;
        return current != null && current.hasStalled();
    }

    /** Returns when a waiting client should call {@link #check} next. */
    long dueAt() {
        return dueAt;
    }

    /** Inspects only one permit, so a stall is found the sooner, the more permits it wastes. */
    void check(PermitRequests requests, long deadline) throws InterruptedException {
        dueAt = time.nanoTime() + INTERVAL;
        Suspect earlier = suspect;
        int permit = earlier != null ? earlier.permit() : hints.pick(any -> true);
        LockStatus queue = hasStalled() || isFree(requests.inspect(requests.permitLock(permit), deadline))
                ? requests.inspect(requests.queueLock(), deadline)
                : null;
        if (queue == null || isFree(queue)) {
            suspect = null;
            return;
        }
        String holder = queue.holder().orElseThrow().id();
        int sightings = earlier != null && earlier.holder().equals(holder) ? earlier.sightings() + 1 : 1;
        suspect = new Suspect(holder, permit, sightings);
        dueAt = time.nanoTime() + hints.pollNanos();
    }

    private void forgetUnlessHolder(LockStatus queue) {
        Suspect current = suspect;
        if (current != null && !queue.holder().map(LockStatus.Holder::id).equals(Optional.of(current.holder()))) {
            suspect = null;
        }
    }

    private static boolean isFree(@Nullable LockStatus status) {
        return status != null && status.holder().isEmpty();
    }
}
