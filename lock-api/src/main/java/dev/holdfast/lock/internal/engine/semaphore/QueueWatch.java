package dev.holdfast.lock.internal.engine.semaphore;

import dev.holdfast.lock.LockStatus;
import dev.holdfast.lock.spi.TimeSource;
import dev.holdfast.lock.spi.support.Deadlines;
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
    private static final int PERMITS_PER_CHECK = 8;

    /** A holder of the queue lock that has left a permit free at consecutive inspections. */
    private record Suspect(String holder, int permit, int sightings) {
        boolean hasStalled() {
            return sightings >= SIGHTINGS_OF_A_STALL;
        }
    }

    private final TimeSource time;
    private final PermitHints hints;
    private volatile @Nullable Suspect suspect;
    private volatile String lastHolder = "";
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
            return requests.isQueueLockBusy(deadline);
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

    /** Inspects only a few permits, so a stall is found the sooner, the more permits it wastes. */
    void check(PermitRequests requests, long deadline) throws InterruptedException {
        dueAt = time.nanoTime() + INTERVAL;
        LockStatus queue = requests.inspect(requests.queueLock(), deadline);
        if (queue == null || isFree(queue)) {
            suspect = null;
            return;
        }
        String holder = queue.holder().orElseThrow().id();
        forgetUnlessHolder(queue);
        Suspect earlier = suspect;
        if (earlier == null) {
            suspect = findFreePermit(requests, holder, deadline);
        } else if (!earlier.hasStalled()) {
            boolean stillFree = isFree(requests.inspect(requests.permitLock(earlier.permit()), deadline));
            suspect = stillFree ? new Suspect(holder, earlier.permit(), earlier.sightings() + 1) : null;
        }
        lastHolder = holder;
        if (suspect != null) {
            dueAt = time.nanoTime() + hints.pollNanos();
        }
    }

    private @Nullable Suspect findFreePermit(PermitRequests requests, String holder, long deadline)
            throws InterruptedException {
        int count = holder.equals(lastHolder) ? Math.min(hints.permitCount(), PERMITS_PER_CHECK) : 1;
        for (int i = 0; i < count && !Deadlines.hasPassed(time, deadline); i++) {
            int permit = hints.pick(any -> true);
            if (isFree(requests.inspect(requests.permitLock(permit), deadline))) {
                return new Suspect(holder, permit, 1);
            }
        }
        return null;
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
