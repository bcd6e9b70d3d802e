package dev.holdfast.lock.internal.engine.upkeep;

import dev.holdfast.lock.HoldModel;
import dev.holdfast.lock.ReleaseOutcome;
import dev.holdfast.lock.internal.BoundedExecutor;
import dev.holdfast.lock.internal.Log;
import dev.holdfast.lock.internal.engine.request.EngineConfig;
import dev.holdfast.lock.internal.engine.state.HeldLock;
import dev.holdfast.lock.internal.engine.state.LockAttempt;
import dev.holdfast.lock.internal.engine.task.AcquireLimiter;
import dev.holdfast.lock.internal.engine.task.AdaptiveLimit;
import dev.holdfast.lock.internal.engine.task.MaintenanceLoop;
import dev.holdfast.lock.internal.engine.task.Repairable;
import dev.holdfast.lock.spi.AcquireResult.Place;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.Hold;
import dev.holdfast.lock.spi.LockBackend;
import dev.holdfast.lock.spi.TimeSource;
import dev.holdfast.lock.spi.support.Deadlines;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicReference;
import org.jspecify.annotations.Nullable;

/**
 * Undoes requests with unknown outcomes in the background.
 *
 * <p>A release is retried until the server confirms it. An attempt is abandoned repeatedly until one lease has passed
 * since its last request, because a confirmed release proves nothing while the acquire request may still arrive. The
 * server checks the owner ID at every step, so a retry never affects another holder.
 *
 * <p>The first confirmation is repeated soon, because it may have overtaken the acquire on another connection. After the
 * second, a late arrival grows ever less likely, so the delay grows with the task's age. It stays short while there are
 * few tasks, and the last try comes just before the expiry.
 *
 * <p>The first try of a task usually frees the lock, so as many of them run at once as the client admits acquires (rule
 * X7). A call can still end sooner than its cleanup, so acquires wait while the first tries are {@linkplain #isBehind
 * behind}. Repetitions have their own, smaller pool and never delay a first try. All tries obey an {@link
 * AdaptiveLimit} that is separate from that of the acquires, so that neither can starve the other.
 */
public final class CleanupRetrier {
    private static final int REPETITION_THREADS = 32;
    private static final long FIRST_DELAY = Duration.ofMillis(50).toNanos();
    private static final long USUAL_MAX_DELAY = Duration.ofMillis(500).toNanos();
    private static final long DELAY_PER_TASK = Duration.ofSeconds(1).toNanos();

    /** How long the release of a lost lock waits for its loss listeners, so that the holder is told first. */
    private static final long LISTENER_HEAD_START = Duration.ofMillis(100).toNanos();

    private final EngineConfig config;
    private final TimeSource time;
    private final LockBackend backend;
    private final HoldModel holdModel;
    private final MaintenanceLoop loop;
    private final AdaptiveLimit underOverload;
    private final BoundedExecutor firstTries;
    private final BoundedExecutor repetitions;
    private final Set<Task> tasks = ConcurrentHashMap.newKeySet();
    /** One operation timeout after the latest first try that ended in time. */
    private volatile long respondingUntil;
    /** Two operation timeouts after the latest first try that timed out, which spans the next one. */
    private volatile long silentUntil;

    private volatile boolean retriesEnded;
    private volatile boolean closed;

    public CleanupRetrier(
            EngineConfig config,
            LockBackend backend,
            HoldModel holdModel,
            MaintenanceLoop loop,
            AdaptiveLimit underOverload) {
        this.config = config;
        this.time = config.time();
        this.backend = backend;
        this.holdModel = holdModel;
        this.loop = loop;
        this.underOverload = underOverload;
        this.firstTries = new BoundedExecutor(time, AcquireLimiter.LIMIT);
        this.repetitions = new BoundedExecutor(time, REPETITION_THREADS);
        this.respondingUntil = time.nanoTime();
        this.silentUntil = respondingUntil;
    }

    /** Releases a granted lock, until the server confirms the release or the lease has expired. */
    public void release(LockAttempt attempt, Hold hold) {
        start(new Task(attempt, hold, null));
    }

    /**
     * Undoes an attempt that is not known to have been granted.
     *
     * @param place its position in the server's queue, if the caller had no time to leave it
     */
    public void abandon(LockAttempt attempt, @Nullable Place place) {
        start(new Task(attempt, null, place));
    }

    /** Tries each unfinished task one last time. Returns a future that completes when all have been tried. */
    public CompletableFuture<Void> finish() {
        retriesEnded = true;
        underOverload.close();
        List<CompletableFuture<Void>> tries = new ArrayList<>();
        for (Task task : tasks) {
            CompletableFuture<Void> tried = new CompletableFuture<>();
            tries.add(tried);
            task.executor().execute(() -> {
                try {
                    if (!closed) {
                        tryOnce(task);
                    }
                } finally {
                    tried.complete(null);
                }
            });
        }
        return CompletableFuture.allOf(tries.toArray(CompletableFuture<?>[]::new));
    }

    /** Stops calling the backend. The servers expire whatever is left. */
    public void close() {
        retriesEnded = true;
        closed = true;
        underOverload.close();
    }

    /**
     * Returns whether more tasks wait for their first try than one round can serve, although the servers respond. Tries
     * that hang on one server must not keep callers from the others.
     */
    public boolean isBehind() {
        return firstTries.backlog() > AcquireLimiter.LIMIT
                && !Deadlines.hasPassed(time, respondingUntil)
                && Deadlines.hasPassed(time, silentUntil);
    }

    public boolean hasTasks() {
        return !tasks.isEmpty();
    }

    private void start(Task task) {
        tasks.add(task);
        task.submit();
    }

    private void step(Task task) {
        if (retriesEnded) {
            return;
        }
        // After a long outage many tasks are queued. Those that have expired must not delay those that still block a
        // lock.
        boolean obsolete = !task.runsAfterExpiry && hasExpired(task.attempt);
        if (obsolete || tryOnce(task) || hasExpired(task.attempt)) {
            tasks.remove(task);
            return;
        }
        long now = time.nanoTime();
        long usual = now + task.delay;
        task.delay = Math.min(2 * task.delay, maxDelay(task));
        time.schedule(task::submit, task.confirmations > 1 ? Deadlines.later(usual, backedOff(task, now)) : usual);
    }

    /** Returns the time of the next try for a task that only guards against a late request. */
    private long backedOff(Task task, long now) {
        long delay = Math.min(now - task.startedAt, tasks.size() * DELAY_PER_TASK);
        return Deadlines.earlier(now + delay, task.attempt.expiresOnServerAt() - USUAL_MAX_DELAY);
    }

    /** The delay grows with the task's age, so that a lease of a day does not cost two requests per second. */
    private long maxDelay(Task task) {
        return Math.max(USUAL_MAX_DELAY, (time.nanoTime() - task.startedAt) / 16);
    }

    /** Returns whether the task is complete. */
    private boolean tryOnce(Task task) {
        // A backend may report its timeout slightly before the deadline.
        long timeoutAt = config.operationDeadline() - config.operationTimeout() / 10;
        try {
            return task.hold != null ? tryRelease(task, task.hold) : tryAbandon(task);
        } catch (Throwable e) {
            task.confirmations = 0;
            // Any exception, even one caused by a bug in the backend, leaves the outcome unknown.
            Log.LOGGER.log(
                    System.Logger.Level.DEBUG, () -> "Cleanup of lock " + task.attempt + " was not confirmed", e);
            return false;
        } finally {
            if (task.isFirstTry() && Deadlines.hasPassed(time, timeoutAt)) {
                silentUntil = config.operationDeadline() + config.operationTimeout();
            } else if (task.isFirstTry()) {
                respondingUntil = config.operationDeadline();
            }
        }
    }

    private boolean tryRelease(Task task, Hold hold) throws BackendException, InterruptedException {
        LockAttempt attempt = task.attempt;
        HeldLock lock = attempt.heldLock();
        if (lock != null) {
            time.await(lock.whenListenersReturned(), task.startedAt + LISTENER_HEAD_START);
        }
        CompletableFuture<Void> renewal = lock == null ? null : lock.renewalInFlight();
        // On some backends the renewal could recreate the lock after its release.
        boolean renewalEnded = renewal == null || time.await(renewal, config.operationDeadline());
        send(task, deadline -> {
            if (hold.release(deadline) == ReleaseOutcome.UNKNOWN) {
                throw new BackendException(BackendException.Kind.UNCLEAR, "the release got no response", null);
            }
            return true;
        });
        task.confirmations = renewalEnded ? task.confirmations + 1 : 0;
        return renewalEnded && !attempt.mayStillTakeEffect(time.nanoTime());
    }

    private boolean tryAbandon(Task task) throws BackendException, InterruptedException {
        boolean complete = send(task, deadline -> {
            Place place = task.placeToLeave.getAndSet(null);
            if (place != null) {
                place.leave(deadline);
            }
            return backend.abandon(task.attempt, deadline);
        });
        // In a session, a late grant would not expire, and an incomplete cleanup may still be in flight.
        task.confirmations = holdModel == HoldModel.LEASE ? task.confirmations + 1 : 0;
        return complete;
    }

    private boolean send(Task task, Cleanup cleanup) throws BackendException, InterruptedException {
        // Unlike a caller, a cleanup has its whole timeout after the wait, so it never goes ahead of the limit.
        long noHurry = config.operationDeadline() + config.operationTimeout();
        return underOverload.send(task.attempt.name(), noHurry, () -> {
            if (closed) {
                throw new BackendException(BackendException.Kind.UNAVAILABLE, "the client is closed", null);
            }
            return cleanup.send(config.operationDeadline());
        });
    }

    /** Only a lease expires by itself. A lock that is held by a session or a connection needs an explicit release. */
    private boolean hasExpired(LockAttempt attempt) {
        return holdModel == HoldModel.LEASE && Deadlines.hasPassed(time, attempt.expiresOnServerAt());
    }

    private interface Cleanup {
        boolean send(long deadline) throws BackendException, InterruptedException;
    }

    private final class Task extends Repairable implements Runnable {
        final LockAttempt attempt;
        /** The hold to release, or null if the attempt is to be abandoned. */
        final @Nullable Hold hold;

        final AtomicReference<@Nullable Place> placeToLeave;
        /**
         * Whether one try is made even after the expiry: there is a hold to release (rule L9) or a position to leave, or the
         * attempt had expired at the start.
         */
        final boolean runsAfterExpiry;

        final long startedAt = time.nanoTime();
        volatile long delay = FIRST_DELAY;
        /** How many tries in a row the server has confirmed. */
        volatile int confirmations;

        Task(LockAttempt attempt, @Nullable Hold hold, @Nullable Place place) {
            this.attempt = attempt;
            this.hold = hold;
            this.placeToLeave = new AtomicReference<>(place);
            this.runsAfterExpiry = hold != null || place != null || hasExpired(attempt);
        }

        void submit() {
            try {
                repair();
            } catch (Throwable e) {
                loop.repair(this);
            }
        }

        boolean isFirstTry() {
            return delay == FIRST_DELAY;
        }

        BoundedExecutor executor() {
            return isFirstTry() ? firstTries : repetitions;
        }

        @Override
        protected void repair() {
            executor().execute(this);
        }

        @Override
        public void run() {
            try {
                step(this);
            } catch (Throwable e) {
                loop.repair(this);
            }
        }
    }
}
