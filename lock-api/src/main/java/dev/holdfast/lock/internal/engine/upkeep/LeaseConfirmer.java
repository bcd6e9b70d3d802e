package dev.holdfast.lock.internal.engine.upkeep;

import dev.holdfast.lock.internal.BoundedExecutor;
import dev.holdfast.lock.internal.engine.request.EngineConfig;
import dev.holdfast.lock.internal.engine.state.HeldLock;
import dev.holdfast.lock.internal.engine.task.Waits;
import dev.holdfast.lock.spi.TimeSource;
import dev.holdfast.lock.spi.support.Deadlines;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;

/**
 * Renews locks ahead of their schedule, for a caller that must know of a loss before it commits.
 *
 * <p>The requests have the deadlines of ordinary renewals, because a shorter one would make some backends drop a
 * connection that holds locks. Only the caller's wait is short, so a silent server never costs a valid lease. The
 * requests have their own threads, so that they neither delay the scheduled renewals nor wait for them.
 */
public final class LeaseConfirmer {
    private static final int THREADS = 64;
    private static final long MAX_WAIT = Duration.ofSeconds(1).toNanos();

    // A backend on the application's pool gets no connection while the waiting transactions hold them all. After one
    // long wait in vain, its waits are therefore short for a while.
    private static final long SHORT_WAIT = Duration.ofMillis(50).toNanos();
    private static final long SHORT_WAITS_FOR = Duration.ofSeconds(30).toNanos();

    private final TimeSource time;
    private final LeaseRenewer renewer;
    private final BoundedExecutor executor;
    private final boolean onSharedPool;

    private volatile long shortWaitsUntil;

    public LeaseConfirmer(EngineConfig config, LeaseRenewer renewer, boolean onSharedPool) {
        this.time = config.time();
        this.renewer = renewer;
        this.onSharedPool = onSharedPool;
        this.shortWaitsUntil = time.nanoTime();
        this.executor = new BoundedExecutor(time, THREADS);
    }

    /** Returns when all responses have been applied, or after at most a quarter of the shortest remaining validity. */
    public void confirm(List<HeldLock> locks) {
        if (locks.isEmpty() || renewer.isServerSilent()) {
            return;
        }
        long startedAt = time.nanoTime();
        long limit = Deadlines.hasPassed(time, shortWaitsUntil) ? MAX_WAIT : SHORT_WAIT;
        long deadline = startedAt
                + locks.stream()
                        .mapToLong(lock -> lock.remaining().toNanos() / 4)
                        .reduce(limit, Math::min);
        CompletableFuture<Void> answered = CompletableFuture.allOf(renewer.requests(locks).stream()
                .map(request -> CompletableFuture.runAsync(
                        () -> renewer.renew(request, lock -> begin(lock, deadline)), executor))
                .toArray(CompletableFuture<?>[]::new));
        if (Waits.awaitUninterruptibly(time, answered, deadline)) {
            Thread.currentThread().interrupt();
        }
        if (!answered.isDone()) {
            renewer.recordUnanswered(startedAt);
            if (onSharedPool && deadline - startedAt == MAX_WAIT) {
                shortWaitsUntil = deadline + SHORT_WAITS_FOR;
            }
        }
    }

    /** Waits for a renewal in flight, which proves nothing because it may have reached the server before a loss. */
    private boolean begin(HeldLock lock, long deadline) {
        while (lock.isOpen() && !Deadlines.hasPassed(time, deadline)) {
            if (lock.beginRenewal()) {
                return true;
            }
            CompletableFuture<Void> earlier = lock.renewalInFlight();
            if (earlier != null && Waits.awaitUninterruptibly(time, earlier, deadline)) {
                Thread.currentThread().interrupt();
                return false;
            }
        }
        return false;
    }
}
