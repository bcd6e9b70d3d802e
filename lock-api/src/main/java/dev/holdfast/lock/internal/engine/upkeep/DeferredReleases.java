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
import dev.holdfast.lock.spi.LockBackend;
import dev.holdfast.lock.spi.TimeSource;
import dev.holdfast.lock.spi.support.Deadlines;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Consumer;

/**
 * Keeps locks taken whose holds ended before their minimum hold time.
 *
 * <p>A server that expires leases keeps such a lock by itself, even if this process exits, because the lease covers the
 * minimum hold time. The client shortens a longer lease, which would block the next tick of a job if this process died,
 * and then only checks occasionally whether the lock was revoked. Where a session or a connection holds the lock, the
 * client keeps renewing it. It also renews a {@code Mark} that must last longer than the backend's longest lease.
 */
final class DeferredReleases {
    private static final int THREADS = 4;
    private static final long CHECK_INTERVAL = Duration.ofSeconds(10).toNanos();
    /** How long a shortened lease outlasts the minimum hold time, so that the release, which wakes waiters, comes first. */
    private static final long MIN_MARGIN = Duration.ofMillis(500).toNanos();
    /** The least shortening that is worth a request. */
    private static final long MIN_SHORTENING = Duration.ofSeconds(1).toNanos();

    private final EngineConfig config;
    private final TimeSource time;
    private final LockBackend backend;
    private final HoldModel holdModel;
    private final boolean keptByServer;
    private final boolean shortensLeases;
    private final Consumer<HeldLock> free;
    private final MaintenanceLoop loop;
    private final BoundedExecutor executor;
    /** The thread that removes a lock from this set becomes responsible for it. */
    private final Set<HeldLock> deferred = ConcurrentHashMap.newKeySet();

    /** The deferred locks that a closing client waits for, including those whose step is running. */
    private final Set<HeldLock> keptByClient = ConcurrentHashMap.newKeySet();

    private final AtomicBoolean warnedAtClose = new AtomicBoolean();
    private volatile boolean closed;

    /** @param free frees a lock on the server and locally; may block */
    DeferredReleases(
            EngineConfig config,
            LockBackend backend,
            HoldModel holdModel,
            MaintenanceLoop loop,
            Consumer<HeldLock> free) {
        this.config = config;
        this.time = config.time();
        this.backend = backend;
        this.holdModel = holdModel;
        this.keptByServer = holdModel == HoldModel.LEASE;
        this.shortensLeases = keptByServer && backend.shortensLeases();
        this.loop = loop;
        this.free = free;
        this.executor = new BoundedExecutor(time, THREADS);
    }

    /** Returns the requested lease, extended to the minimum hold time where the lease is what keeps the lock. */
    Duration leaseToRequest(RequestSpec request) {
        return keptByServer && request.minimumHoldNanos() > request.lease().toNanos()
                ? leaseCovering(request.minimumHoldNanos(), request)
                : request.lease();
    }

    /** The backend refuses a lease that is too long, unless this method shortens it for a mark. */
    private Duration leaseCovering(long nanos, RequestSpec request) {
        return Duration.ofNanos(
                request.mark() == null ? nanos : Math.min(nanos, Durations.nanos(backend.longestLease())));
    }

    private boolean needsRenewals(HeldLock lock) {
        return !keptByServer || lock.attempt().lease().compareTo(lock.attempt().minimumHold()) < 0;
    }

    /**
     * Keeps the lock of an ended hold taken until its minimum hold time has passed.
     *
     * @return false if the caller must free the lock: no minimum hold time is left, the lease never reached its caller,
     *     or the client is closed
     */
    boolean defer(HeldLock lock) {
        return defer(lock, true);
    }

    private boolean defer(HeldLock lock, boolean justEnded) {
        if (!lock.claimMinimumHold() || closed) {
            return false;
        }
        lock.markDeferred();
        if (needsOpenClient(lock)) {
            keptByClient.add(lock);
        }
        deferred.add(lock);
        if (closed) {
            // close() may have missed the lock.
            return !deferred.remove(lock);
        }
        try {
            if (justEnded && needsShortening(lock)) {
                submitStep(lock);
            } else {
                scheduleStep(lock);
            }
        } catch (Throwable e) {
            if (deferred.remove(lock)) {
                keptByClient.remove(lock);
                throw e;
            }
        }
        return true;
    }

    /** Returns whether the lock's minimum hold time would end with the client. A mark never delays closing. */
    boolean needsOpenClient(HeldLock lock) {
        return !keptByServer && lock.attempt().caller().request().mark() == null;
    }

    /**
     * Returns whether a client that must close by the deadline should still wait. A connection takes its locks with it,
     * so every moment counts. A session can be left to expire, which needs no wait.
     */
    boolean delaysClosing(long deadline) {
        return keptByClient.stream()
                .anyMatch(lock -> holdModel == HoldModel.CONNECTION || lock.minimumHoldUntil() - deadline < 0);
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
        RequestSpec request = lock.attempt().caller().request();
        boolean isMark = request.mark() != null;
        // A mark ends with its session, however short that is.
        long nanos = isMark && !keptByServer ? 1 : Math.max(1, until - time.nanoTime());
        Duration remaining = leaseCovering(nanos, request);
        boolean keptInPart = false;
        String reason = "the backend cannot set its expiry";
        try {
            if (lock.hold().expireAfter(remaining, deadline)) {
                return true;
            }
            // A session that cannot last for the minimum hold time may still last for the body's lease.
            keptInPart = hasMinimum
                    && ((hasBody && lock.hold().expireAfter(lock.remaining().plusNanos(1), deadline))
                            || leaveWithoutRetryTime(lock, deadline));
        } catch (BackendException | RuntimeException e) {
            reason = EngineErrors.describe(e);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            reason = "the thread was interrupted";
        }
        if (hasMinimum && !isMark) {
            warnAboutMinimumHold(lock, reason, keptInPart);
        }
        return keptByServer || keptInPart;
    }

    /** Leaves the lock to a session that covers holdAtLeast minus retryFor, which still keeps late instances out. */
    private boolean leaveWithoutRetryTime(HeldLock lock, long deadline) throws BackendException, InterruptedException {
        long retryNanos = lock.attempt().caller().request().retryNanos();
        long rest = Math.max(1, lock.minimumHoldUntil() - time.nanoTime() - retryNanos);
        return !keptByServer && retryNanos > 0 && lock.hold().expireAfter(Duration.ofNanos(rest), deadline);
    }

    /** Only the first lock gets a warning, because the others have the same cause and remedy. */
    private void warnAboutMinimumHold(HeldLock lock, String reason, boolean keptInPart) {
        String sessionOutcome = keptInPart ? "The lock ends with its session" : "The lock is released early";
        Duration remaining = Duration.ofNanos(Math.max(1, lock.minimumHoldUntil() - time.nanoTime()));
        Log.LOGGER.log(
                warnedAtClose.getAndSet(true) ? System.Logger.Level.DEBUG : System.Logger.Level.WARNING,
                "The client is closing with " + Durations.show(remaining)
                        + " left of the minimum hold time (holdAtLeast) of lock "
                        + lock + ", but " + reason + ". "
                        + (keptByServer ? "The lock stays taken until its lease expires" : sessionOutcome)
                        + ". The same applies to other such locks; keep the client open for that time to avoid this");
    }

    private void scheduleStep(HeldLock lock) {
        long nextCheck =
                time.nanoTime() + (needsRenewals(lock) ? lock.validity().renewalPeriod() : CHECK_INTERVAL);
        time.schedule(() -> submitStep(lock), Deadlines.earlier(nextCheck, lock.minimumHoldUntil()));
    }

    private void submitStep(HeldLock lock) {
        try {
            executor.execute(() -> step(lock));
        } catch (Throwable e) {
            if (deferred.remove(lock)) {
                keptByClient.remove(lock);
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
            boolean lost = !tryShorten(lock) && needsConfirmation(lock) && isLost(lock);
            if (lost || !defer(lock, false)) {
                free.accept(lock);
                keptByClient.remove(lock);
            }
        } catch (Throwable e) {
            keptByClient.remove(lock);
            loop.repair(lock);
        }
    }

    private boolean needsShortening(HeldLock lock) {
        return shortensLeases
                && lock.wasReleased()
                && lock.claimMinimumHold()
                && (lock.renewalInFlight() != null
                        || lock.validity().validUntil() - shortenedExpiry(lock) > MIN_SHORTENING);
    }

    /** Allows 1% for the drift of the server's clock, as {@code LeaseValidity} does. */
    private static long shortenedExpiry(HeldLock lock) {
        return lock.minimumHoldUntil()
                + Math.max(MIN_MARGIN, lock.attempt().minimumHold().toNanos() / 100);
    }

    /** Shortens the lease if it is too long, and returns whether it did. After a failure, the next step tries again. */
    private boolean tryShorten(HeldLock lock) {
        if (!needsShortening(lock)) {
            return false;
        }
        try {
            // A renewal that arrived later would restore the long lease.
            CompletableFuture<Void> renewal = lock.renewalInFlight();
            if (renewal != null && !time.await(renewal, config.operationDeadline())) {
                return false;
            }
            long expiry = shortenedExpiry(lock);
            Duration remaining = Duration.ofNanos(Math.max(1, expiry - time.nanoTime()));
            boolean shortened = lock.hold().expireAfter(remaining, config.operationDeadline());
            if (shortened) {
                lock.validity().shortenTo(expiry - MIN_MARGIN / 2);
            }
            return shortened;
        } catch (Throwable e) {
            Log.LOGGER.log(System.Logger.Level.DEBUG, () -> "Cannot shorten the lease of released lock " + lock, e);
            return false;
        }
    }

    /** Returns false if a released lease is about to be freed, because that request detects a loss too. */
    private boolean needsConfirmation(HeldLock lock) {
        return !shortensLeases || !lock.wasReleased() || lock.claimMinimumHold();
    }

    /** Checks or renews the lock on the server. */
    private boolean isLost(HeldLock lock) {
        long deadline = config.operationDeadline();
        try {
            HoldState state = needsRenewals(lock)
                    ? lock.hold().renew(lock.attempt().lease(), deadline)
                    : lock.hold().check(deadline);
            return state instanceof HoldState.Lost;
        } catch (Throwable e) {
            Log.LOGGER.log(
                    System.Logger.Level.DEBUG,
                    () -> "Cannot confirm lock " + lock + " during its minimum hold time",
                    e);
            return false;
        }
    }

    /** Stops deferring if the server keeps the locks by itself, and then returns the locks that were deferred. */
    List<HeldLock> closeIfKeptByServer() {
        return keptByServer ? close() : List.of();
    }

    /** Stops deferring, and returns the locks that were deferred. */
    List<HeldLock> close() {
        closed = true;
        return List.copyOf(deferred).stream().filter(deferred::remove).toList();
    }
}
