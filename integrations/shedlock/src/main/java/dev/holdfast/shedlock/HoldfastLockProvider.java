package dev.holdfast.shedlock;

import dev.holdfast.lock.HoldModel;
import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockRequest;
import java.time.Duration;
import java.util.Locale;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.Future;
import java.util.concurrent.ScheduledThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import net.javacrumbs.shedlock.core.AbstractSimpleLock;
import net.javacrumbs.shedlock.core.ExtensibleLockProvider;
import net.javacrumbs.shedlock.core.LockConfiguration;
import net.javacrumbs.shedlock.core.SimpleLock;
import org.jspecify.annotations.Nullable;

/**
 * Implements ShedLock's {@code LockProvider} with a Holdfast client, which the application closes.
 *
 * <p>A task's lease is renewed until the task unlocks or {@code lockAtMostFor} has passed. An extension moves that
 * limit. If the lease does not last until the new limit, the extension takes a further lock, and throws a
 * {@link dev.holdfast.lock.LockException} if the server does not respond. The client logs every lost lock. Times
 * count from the grant on the monotonic clock. This class is thread-safe.
 *
 * <p>A Spring transaction that keeps the lock can still commit after {@code lockAtMostFor}, but not after a loss.
 *
 * <p>During an outage, {@link #lock} retries for half of {@code lockAtMostFor}, and for at most 15 s. Of the instances that
 * an outage has delayed by over 1 s, only the first starts the task, even without {@code lockAtLeastFor}. Neither applies
 * if a restart of the servers erases their locks, or on Redis Sentinel or a Cluster. A delayed start takes the lock
 * {@code NAME:delayed} for up to 3 s. Instances that arrive further apart, as with a longer {@code operation-timeout},
 * can repeat a task that has no {@code lockAtLeastFor}.
 *
 * <p>An extension's further lock is {@code NAME:extension-1} or {@code NAME:extension-2}. To free a crashed task's lock,
 * revoke those too.
 */
public final class HoldfastLockProvider implements ExtensibleLockProvider {
    static final System.Logger LOG = System.getLogger(HoldfastLockProvider.class.getName());

    private final LockClient client;
    private final ScheduledThreadPoolExecutor timer = newTimer();
    /** The lease that the application chose, or null if leases follow {@code lockAtMostFor}. */
    private final @Nullable Duration chosenLease;

    private final AtomicBoolean warnedAboutBackend = new AtomicBoolean();
    private final AtomicBoolean warnedAboutExtension = new AtomicBoolean();

    /**
     * Creates a provider whose leases cover {@code lockAtMostFor}, so that a task keeps its lock through an outage. Logs
     * a warning if the backend cannot grant such leases.
     */
    public HoldfastLockProvider(LockClient client) {
        this.client = Objects.requireNonNull(client, "client");
        this.chosenLease = null;
        checkBackend();
    }

    /**
     * Creates a provider with the same lease for all tasks. A crashed task frees its lock after this lease, but a longer
     * outage lets another instance start a task that is still running.
     *
     * @throws IllegalArgumentException if the lease is not positive or exceeds {@link LockRequest#MAX_LEASE}
     */
    public HoldfastLockProvider(LockClient client, Duration lease) {
        this.client = Objects.requireNonNull(client, "client");
        this.chosenLease = LockRequest.of("validation").lease(lease).lease();
    }

    private static ScheduledThreadPoolExecutor newTimer() {
        ScheduledThreadPoolExecutor timer = new ScheduledThreadPoolExecutor(1, task -> {
            Thread thread = new Thread(task, "holdfast-shedlock");
            thread.setDaemon(true);
            return thread;
        });
        timer.setRemoveOnCancelPolicy(true);
        timer.setKeepAliveTime(10, TimeUnit.SECONDS);
        timer.allowCoreThreadTimeOut(true);
        return timer;
    }

    @Override
    public Optional<SimpleLock> lock(LockConfiguration configuration) {
        if (!timer.getQueue().isEmpty()) {
            // The timer's thread dies if the heap is full while it waits, and this lock may depend on one of its tasks.
            timer.prestartCoreThread();
        }
        StartRetries retries = new StartRetries(client, configuration.getLockAtMostFor());
        LockRequest request =
                LockRequest.of(configuration.getName()).awaitOnClose().retryFor(retries.remaining());
        Duration minimum = configuration.getLockAtLeastFor();
        if (!minimum.isZero()) {
            request = request.holdAtLeast(minimum);
        }
        try {
            Optional<Lease> lease = acquire(request, configuration.getLockAtMostFor());
            return lease.isEmpty()
                    ? Optional.empty()
                    : TaskLease.start(client, lease.get(), minimum, retries)
                            .map(task -> new TimedLock(task, configuration, Duration.ZERO));
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            return Optional.empty();
        }
    }

    private Optional<Lease> acquire(LockRequest request, Duration lockAtMostFor) throws InterruptedException {
        if (chosenLease != null) {
            return client.tryAcquire(request.lease(chosenLease));
        }
        if (client.declared().hold() != HoldModel.LEASE) {
            return client.tryAcquire(request);
        }
        // A lazy client may have learned the backend's limit since the constructor's check.
        checkBackend();
        try {
            return client.tryAcquire(TaskLease.covering(client, request, lockAtMostFor));
        } catch (IllegalArgumentException rejected) {
            // A lazy client does not know the limit before it connects, and a provider need not declare one.
            Optional<Lease> lease = client.tryAcquire(request);
            warnAboutBackend("it rejected the lease: " + rejected.getMessage());
            return lease;
        }
    }

    private void checkBackend() {
        HoldModel model = client.declared().hold();
        if (model != HoldModel.LEASE) {
            warnAboutBackend("a lock ends with the client's " + model.name().toLowerCase(Locale.ROOT));
        } else if (client.longestLease().compareTo(LockRequest.MAX_LEASE) < 0) {
            warnAboutBackend("its longest lease is " + client.longestLease().toSeconds() + " s");
        }
    }

    private void warnAboutBackend(String reason) {
        if (!warnedAboutBackend.getAndSet(true)) {
            String remedy = client.declared().hold() == HoldModel.CONNECTION
                    ? "On MySQL, move to the lease table as docs/migration.md describes. Otherwise use"
                    : "Use";
            LOG.log(
                    System.Logger.Level.WARNING,
                    "The backend of " + client + " cannot keep every lock for lockAtMostFor, because " + reason
                            + ". After an outage, another instance may start a task that is still running. " + remedy
                            + " a backend with long leases, such as PostgreSQL, etcd or Redis, or accept the risk by"
                            + " passing a lease to HoldfastLockProvider");
        }
    }

    private void coverExtension(TaskLease task, Duration lockAtMostFor) {
        if (chosenLease == null
                && !task.cover(lockAtMostFor)
                && !warnedAboutBackend.get()
                && !warnedAboutExtension.getAndSet(true)) {
            LOG.log(
                    System.Logger.Level.WARNING,
                    task + " was extended by " + lockAtMostFor.toSeconds() + " s, but no lock was available to store"
                            + " the extension, so an outage may end it early. Raise the task's initial lockAtMostFor");
        }
    }

    /** A lease with ShedLock's limits. A timer applies them, because an extension replaces the limits of the request. */
    private final class TimedLock extends AbstractSimpleLock {
        private final TaskLease task;
        private final long startedAt = System.nanoTime();
        private final long maxHoldNanos;
        private final long releaseNotBefore;
        private final AtomicBoolean ended = new AtomicBoolean();
        private final Future<?> expiry;

        TimedLock(TaskLease task, LockConfiguration configuration, Duration minimum) {
            super(configuration);
            this.task = task;
            this.maxHoldNanos = TimeUnit.NANOSECONDS.convert(configuration.getLockAtMostFor());
            this.releaseNotBefore = startedAt + TimeUnit.NANOSECONDS.convert(minimum);
            task.endAt(startedAt + maxHoldNanos);
            this.expiry = timer.schedule(
                    () -> {
                        if (ended.compareAndSet(false, true)) {
                            task.releaseAfterOverrun();
                        }
                    },
                    maxHoldNanos,
                    TimeUnit.NANOSECONDS);
        }

        /** Stops the expiry timer, and returns false if it has fired. */
        private boolean end() {
            expiry.cancel(false);
            return ended.compareAndSet(false, true);
        }

        @Override
        protected void doUnlock() {
            long delay = releaseNotBefore - System.nanoTime();
            if (!end() || delay <= 0) {
                task.release();
            } else if (!task.tryReleaseWithMinimum(Duration.ofNanos(delay))) {
                var unused = timer.schedule(task::release, releaseNotBefore - System.nanoTime(), TimeUnit.NANOSECONDS);
            }
        }

        @Override
        protected Optional<SimpleLock> doExtend(LockConfiguration extended) {
            boolean expired = System.nanoTime() - startedAt >= maxHoldNanos;
            boolean held = !expired && task.isStillHeld();
            if (held) {
                // The timer still runs, so that the old limit applies if this call throws.
                coverExtension(task, extended.getLockAtMostFor());
            }
            boolean running = end();
            if (running && expired) {
                task.releaseAfterOverrun();
            } else if (running && held && task.isHeld()) {
                return Optional.of(new TimedLock(task, extended, extended.getLockAtLeastFor()));
            } else {
                task.release();
            }
            return Optional.empty();
        }
    }
}
