package dev.holdfast.shedlock;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockRequest;
import java.time.Duration;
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

/**
 * Implements ShedLock's {@code LockProvider} with a Holdfast client, which the application closes.
 *
 * <p>The lease is renewed until {@code lockAtMostFor} has passed, so a crashed process frees its lock after one lease.
 * Times count from the grant on the monotonic clock. This class is thread-safe.
 */
public final class HoldfastLockProvider implements ExtensibleLockProvider {
    private static final System.Logger LOG = System.getLogger(HoldfastLockProvider.class.getName());

    private final LockClient client;
    private final ScheduledThreadPoolExecutor timer;

    /** Creates a provider on the given client. */
    public HoldfastLockProvider(LockClient client) {
        this.client = Objects.requireNonNull(client, "client");
        timer = new ScheduledThreadPoolExecutor(1, task -> {
            Thread thread = new Thread(task, "holdfast-shedlock");
            thread.setDaemon(true);
            return thread;
        });
        timer.setRemoveOnCancelPolicy(true);
        timer.setKeepAliveTime(10, TimeUnit.SECONDS);
        timer.allowCoreThreadTimeOut(true);
    }

    @Override
    public Optional<SimpleLock> lock(LockConfiguration configuration) {
        if (!timer.getQueue().isEmpty()) {
            // The timer's thread dies if the heap is full while it waits, and this lock may depend on one of its tasks.
            timer.prestartCoreThread();
        }
        LockRequest request = LockRequest.of(configuration.getName()).awaitOnClose();
        if (!configuration.getLockAtLeastFor().isZero()) {
            request = request.holdAtLeast(configuration.getLockAtLeastFor());
        }
        try {
            return client.tryAcquire(request).map(lease -> new TimedLock(lease, configuration, Duration.ZERO));
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            return Optional.empty();
        }
    }

    /** A lease with ShedLock's limits. A timer applies them, because an extension replaces the limits of the request. */
    private final class TimedLock extends AbstractSimpleLock {
        private final Lease lease;
        private final long startedAt = System.nanoTime();
        private final long maxHoldNanos;
        private final long releaseNotBefore;
        private final AtomicBoolean ended = new AtomicBoolean();
        private final Future<?> expiry;

        TimedLock(Lease lease, LockConfiguration configuration, Duration minimum) {
            super(configuration);
            this.lease = lease;
            this.maxHoldNanos = TimeUnit.NANOSECONDS.convert(configuration.getLockAtMostFor());
            this.releaseNotBefore = startedAt + TimeUnit.NANOSECONDS.convert(minimum);
            this.expiry = timer.schedule(
                    () -> {
                        if (ended.compareAndSet(false, true)) {
                            releaseUnderRunningTask();
                        }
                    },
                    maxHoldNanos,
                    TimeUnit.NANOSECONDS);
        }

        /** Releases first, because a slow log handler must not extend {@code lockAtMostFor}. */
        private void releaseUnderRunningTask() {
            lease.close();
            LOG.log(
                    System.Logger.Level.WARNING,
                    "The task of " + lease + " did not unlock within lockAtMostFor, so another instance may now start"
                            + " it too. Raise lockAtMostFor");
        }

        /** Stops the expiry timer, and returns false if it has fired. */
        private boolean end() {
            expiry.cancel(false);
            return ended.compareAndSet(false, true);
        }

        @Override
        protected void doUnlock() {
            long delay = releaseNotBefore - System.nanoTime();
            if (end() && delay > 0) {
                var unused = timer.schedule(lease::close, delay, TimeUnit.NANOSECONDS);
            } else {
                lease.close();
            }
        }

        @Override
        protected Optional<SimpleLock> doExtend(LockConfiguration extended) {
            if (end() && System.nanoTime() - startedAt < maxHoldNanos && lease.isHeld()) {
                return Optional.of(new TimedLock(lease, extended, extended.getLockAtLeastFor()));
            }
            lease.close();
            return Optional.empty();
        }
    }
}
