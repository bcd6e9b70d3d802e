package dev.holdfast.lock.internal.engine.upkeep;

import dev.holdfast.lock.HoldModel;
import dev.holdfast.lock.internal.BoundedExecutor;
import dev.holdfast.lock.internal.Durations;
import dev.holdfast.lock.internal.Log;
import dev.holdfast.lock.internal.engine.request.EngineConfig;
import dev.holdfast.lock.internal.engine.request.EngineErrors;
import dev.holdfast.lock.internal.engine.request.RequestSpec;
import dev.holdfast.lock.internal.engine.state.HeldLock;
import dev.holdfast.lock.internal.engine.task.MaintenanceLoop;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.HoldState;
import dev.holdfast.lock.spi.TimeSource;
import dev.holdfast.lock.spi.support.Deadlines;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Consumer;

/**
 * Keeps locks taken whose holds ended before their minimum hold time.
 *
 * <p>A server that expires leases keeps such a lock by itself, even if this process exits, because the lease covers the
 * minimum hold time. The client only checks occasionally whether the lock was revoked. Where a session or a connection
 * holds the lock, the client keeps renewing it.
 */
final class DeferredReleases {
    private static final int THREADS = 4;
    private static final long CHECK_INTERVAL = Duration.ofSeconds(10).toNanos();

    private final EngineConfig config;
    private final TimeSource time;
    private final boolean keptByServer;
    private final Consumer<HeldLock> free;
    private final MaintenanceLoop loop;
    private final BoundedExecutor executor;
    /** The thread that removes a lock from this set becomes responsible for it. */
    private final Set<HeldLock> deferred = ConcurrentHashMap.newKeySet();

    private final AtomicBoolean warnedAtClose = new AtomicBoolean();
    private volatile boolean closed;

    /** @param free frees a lock on the server and locally; may block */
    DeferredReleases(EngineConfig config, HoldModel holdModel, MaintenanceLoop loop, Consumer<HeldLock> free) {
        this.config = config;
        this.time = config.time();
        this.keptByServer = holdModel == HoldModel.LEASE;
        this.loop = loop;
        this.free = free;
        this.executor = new BoundedExecutor(time, THREADS);
    }

    /** Returns the requested lease, extended to the minimum hold time where the lease is what keeps the lock. */
    Duration leaseToRequest(RequestSpec request) {
        return keptByServer && request.minimumHoldNanos() > request.lease().toNanos()
                ? Duration.ofNanos(request.minimumHoldNanos())
                : request.lease();
    }

    /**
     * Keeps the lock of an ended hold taken until its minimum hold time has passed.
     *
     * @return false if the caller must free the lock: no minimum hold time is left, the lease never reached its caller,
     *     or the client is closed
     */
    boolean defer(HeldLock lock) {
        if (!lock.claimMinimumHold() || closed) {
            return false;
        }
        lock.markDeferred();
        deferred.add(lock);
        if (closed) {
            // close() may have missed the lock.
            return !deferred.remove(lock);
        }
        try {
            scheduleStep(lock);
        } catch (Throwable e) {
            if (deferred.remove(lock)) {
                throw e;
            }
        }
        return true;
    }

    /** Returns whether the lease alone keeps this lock for its running body or its minimum hold time. */
    boolean isKeptByLease(HeldLock lock) {
        return keptByServer && (lock.isLeftToExpire() || lock.claimMinimumHold());
    }

    /**
     * Asks the server to keep a lock for the rest of its minimum hold time, or of the lease of a body that still runs,
     * because the client is closing.
     *
     * @return false if the caller must free the lock
     */
    boolean leaveToServer(HeldLock lock, long deadline) {
        boolean hasMinimum = lock.claimMinimumHold();
        boolean hasBody = lock.isLeftToExpire();
        if (!hasMinimum && !hasBody) {
            return false;
        }
        long until = hasBody
                ? Deadlines.later(lock.minimumHoldUntil(), lock.validity().validUntil())
                : lock.minimumHoldUntil();
        Duration remaining = Duration.ofNanos(Math.max(1, until - time.nanoTime()));
        boolean keptForBody = false;
        String reason = "the backend cannot set its expiry";
        try {
            if (lock.hold().expireAfter(remaining, deadline)) {
                return true;
            }
            // A session that cannot last for the minimum hold time may still last for the body's lease.
            keptForBody = hasBody
                    && hasMinimum
                    && lock.hold().expireAfter(lock.remaining().plusNanos(1), deadline);
        } catch (BackendException | RuntimeException e) {
            reason = EngineErrors.describe(e);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            reason = "the thread was interrupted";
        }
        if (hasMinimum) {
            warnAboutMinimumHold(lock, reason);
        }
        return keptByServer || keptForBody;
    }

    /** Only the first lock gets a warning, because the others have the same cause and remedy. */
    private void warnAboutMinimumHold(HeldLock lock, String reason) {
        Duration remaining = Duration.ofNanos(Math.max(1, lock.minimumHoldUntil() - time.nanoTime()));
        Log.LOGGER.log(
                warnedAtClose.getAndSet(true) ? System.Logger.Level.DEBUG : System.Logger.Level.WARNING,
                "The client is closing with " + Durations.show(remaining)
                        + " left of the minimum hold time (holdAtLeast) of lock "
                        + lock + ", but " + reason + ". "
                        + (keptByServer ? "The lock stays taken until its lease expires" : "The lock is released early")
                        + ". The same applies to other such locks; keep the client open for that time to avoid this");
    }

    private void scheduleStep(HeldLock lock) {
        long nextCheck = time.nanoTime()
                + (keptByServer ? CHECK_INTERVAL : lock.validity().renewalPeriod());
        time.schedule(() -> submitStep(lock), Deadlines.earlier(nextCheck, lock.minimumHoldUntil()));
    }

    private void submitStep(HeldLock lock) {
        try {
            executor.execute(() -> step(lock));
        } catch (Throwable e) {
            if (deferred.remove(lock)) {
                loop.repair(lock);
            }
        }
    }

    private void step(HeldLock lock) {
        // Removing the lock keeps close() from releasing it meanwhile: a renewal must never follow a release.
        if (!deferred.remove(lock)) {
            return;
        }
        try {
            if (isLost(lock) || !defer(lock)) {
                free.accept(lock);
            }
        } catch (Throwable e) {
            loop.repair(lock);
        }
    }

    /** Checks or renews the lock on the server. */
    private boolean isLost(HeldLock lock) {
        long deadline = config.operationDeadline();
        try {
            HoldState state = keptByServer
                    ? lock.hold().check(deadline)
                    : lock.hold().renew(lock.attempt().lease(), deadline);
            return state instanceof HoldState.Lost;
        } catch (Throwable e) {
            Log.LOGGER.log(
                    System.Logger.Level.DEBUG,
                    () -> "Cannot confirm lock " + lock + " during its minimum hold time",
                    e);
            return false;
        }
    }

    /** Stops deferring, and returns the locks that were deferred. */
    List<HeldLock> close() {
        closed = true;
        return List.copyOf(deferred).stream().filter(deferred::remove).toList();
    }
}
