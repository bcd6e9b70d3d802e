package dev.holdfast.lock.spi.support;

import dev.holdfast.lock.Fencing;
import dev.holdfast.lock.LeaseLoss;
import dev.holdfast.lock.ReleaseOutcome;
import dev.holdfast.lock.internal.BoundedExecutor;
import dev.holdfast.lock.spi.AcquireAttempt;
import dev.holdfast.lock.spi.AcquireResult;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.BackendException.Kind;
import dev.holdfast.lock.spi.Hold;
import dev.holdfast.lock.spi.HoldState;
import dev.holdfast.lock.spi.LockBackend;
import dev.holdfast.lock.spi.TimeSource;
import java.time.Duration;
import java.util.Collections;
import java.util.List;
import java.util.OptionalLong;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;

/**
 * A backend for a store that expires leases, has a blocking driver, and is polled by waiters. A subclass implements
 * {@link #take}, {@link #extend}, {@link #owns} and {@link #free}, each as one atomic and thread-safe operation.
 *
 * <p>Those methods run on background threads, while the caller waits until its deadline. A caller must not enter a
 * driver itself: a socket read ignores interrupts, a DNS lookup ignores timeouts, and a virtual thread that loses its
 * carrier inside the driver's pool would block the renewals. Pass each method's timeout to the driver, so that a silent
 * server does not keep the thread.
 */
public abstract class PollingBackend implements LockBackend {
    /** Exceeds the number of renewals and checks that a client runs at once. */
    private static final int URGENT_THREADS = 64;

    private static final long MIN_LEASE_MILLIS = 100;

    /** One grant. A delayed {@link #take} can bring back an owner ID after a loss, but only with another token. */
    public record Grant(String name, String owner, long token) {}

    /**
     * A blocking call of the driver.
     *
     * @param <T> the type of the result
     */
    @FunctionalInterface
    protected interface Call<T> {
        /** Sends the request. The timeout is a positive number of milliseconds. */
        T run(Duration timeout) throws Exception;
    }

    private interface Request<T> {
        T send() throws BackendException, InterruptedException;
    }

    private final TimeSource time;
    private final Duration pollInterval;
    // With separate queues, polling waiters hold up neither the releases that they wait for, nor renewals (rule N6).
    private final BoundedExecutor acquires;
    private final BoundedExecutor others;
    private final BoundedExecutor urgent;

    /**
     * Creates a backend. The driver's pool needs more connections than twice {@code threads}, or renewals can wait behind
     * acquires.
     *
     * @param pollInterval the longest pause between a client's requests for a busy lock; the first pauses are shorter
     * @param threads the maximum number of concurrent acquires, and also of concurrent releases
     */
    protected PollingBackend(TimeSource time, Duration pollInterval, int threads) {
        if (pollInterval.toNanos() <= 0 || threads <= 0) {
            throw new IllegalArgumentException("The poll interval and the number of threads must be positive, but are "
                    + pollInterval + " and " + threads);
        }
        this.time = time;
        this.pollInterval = pollInterval;
        this.acquires = new BoundedExecutor(time, threads);
        this.others = new BoundedExecutor(time, threads);
        this.urgent = new BoundedExecutor(time, URGENT_THREADS);
    }

    /**
     * Gives a free or expired lock to the owner. If that owner has the lock already, restarts the lease and returns the
     * same token.
     *
     * @param lease a whole number of milliseconds
     * @return the fencing token, which is ignored without a claim of fencing, or empty if another owner has the lock
     */
    protected abstract OptionalLong take(String name, String owner, Duration lease, Duration timeout) throws Exception;

    /** Makes the lock last at least {@code lease} from now, if the grant still has it. Returns whether it has. */
    protected abstract boolean extend(Grant grant, Duration lease, Duration timeout) throws Exception;

    /** Returns whether the grant still has the lock, by a read that cannot be stale. */
    protected abstract boolean owns(Grant grant, Duration timeout) throws Exception;

    /** Frees the lock if the owner has it, and returns whether the owner had it. */
    protected abstract boolean free(String name, String owner, Duration timeout) throws Exception;

    /** Implements {@link Hold#expireAfter}. The default returns false, so the lock stays until its lease ends. */
    protected boolean expireAfter(Grant grant, Duration remaining, Duration timeout) throws Exception {
        return false;
    }

    /**
     * Classifies a failure other than a {@link BackendException}. The default reports an unknown outcome, which is always
     * safe (rule P4). Override it to report refusals, or if the driver's messages can contain secrets.
     */
    protected BackendException translate(Throwable failure) {
        return new BackendException(Kind.UNCLEAR, "The request failed: " + failure, failure);
    }

    /** Returns the likely cause of a timeout, for its message. Must not block. */
    protected String explainTimeout() {
        return "check the servers, the network and operation-timeout";
    }

    /**
     * Returns whether a {@link #take} or {@link #free} that failed with this cause is sent once more, as after a proxy has
     * closed an idle connection. The default returns false.
     */
    protected boolean shouldResend(Throwable failure) {
        return false;
    }

    /** Rounds the lease up to whole milliseconds, and to at least 100. */
    @Override
    public Duration effectiveLease(Duration requested, boolean renewed) {
        return Duration.ofMillis(Math.max(MIN_LEASE_MILLIS, Deadlines.ceilMillis(requested)));
    }

    /** Returns the longest pause between requests for a busy lock. */
    public final Duration pollInterval() {
        return pollInterval;
    }

    @Override
    public final AcquireResult acquire(AcquireAttempt attempt, long deadline)
            throws BackendException, InterruptedException {
        Duration lease = Duration.ofMillis(
                Deadlines.ceilMillis(Collections.max(List.of(attempt.lease(), attempt.minimumHold()))));
        Request<OptionalLong> request = () -> sendTake(attempt.name(), attempt.id(), lease, deadline);
        long sentAt = time.nanoTime(); // before the request (rule P2)
        OptionalLong token;
        try {
            token = request.send();
        } catch (BackendException failure) {
            token = resend(failure, deadline, request);
            attempt.resent();
        }
        if (token.isEmpty()) {
            // The jitter keeps a waiter from always missing the gaps of a holder that has the same rhythm.
            long interval = pollInterval.toNanos();
            return new AcquireResult.Busy(
                    Duration.ofNanos(ThreadLocalRandom.current().nextLong(interval / 2, interval)));
        }
        Grant grant = new Grant(attempt.name(), attempt.id(), token.getAsLong());
        return new AcquireResult.Granted(new PolledHold(grant), sentAt);
    }

    @Override
    public final boolean abandon(AcquireAttempt attempt, long deadline) throws BackendException, InterruptedException {
        sendCleanup(attempt.name(), attempt.id(), deadline);
        return false; // A delayed acquire may still arrive.
    }

    /**
     * Runs {@link #take} in the {@link #acquireQueue}, and waits for it. Override this method to combine concurrent
     * acquires with a {@link Batcher}. It runs on the caller's thread, so it must not enter the driver.
     */
    protected OptionalLong sendTake(String name, String owner, Duration lease, long deadline)
            throws BackendException, InterruptedException {
        return sendOn(acquires, deadline, timeout -> take(name, owner, lease, timeout));
    }

    /** Like {@link #sendTake}, but runs {@link #free} for a release, in the {@link #releaseQueue}. */
    protected boolean sendFree(String name, String owner, long deadline) throws BackendException, InterruptedException {
        return send(deadline, timeout -> free(name, owner, timeout));
    }

    /** Like {@link #sendTake}, but runs {@link #free} to undo an acquire whose outcome is unknown. */
    protected void sendCleanup(String name, String owner, long deadline) throws BackendException, InterruptedException {
        // Cleanups share the queue of the acquires, so that timed-out acquires cannot outpace them (rule X7).
        sendOn(acquires, deadline, timeout -> free(name, owner, timeout));
    }

    /** Returns the executor of the acquires and their cleanups, which keeps batches within the limit on threads. */
    protected final Executor acquireQueue() {
        return acquires;
    }

    /** Returns the executor of the releases. */
    protected final Executor releaseQueue() {
        return others;
    }

    /** Returns the grant of one of this backend's holds, for {@link dev.holdfast.lock.spi.RenewTogether}. */
    protected final Grant grantOf(Hold hold) {
        return ((PolledHold) hold).grant;
    }

    /** Runs a further call, such as an inspection, in the queue of the releases. */
    protected final <T> T send(long deadline, Call<T> call) throws BackendException, InterruptedException {
        return sendOn(others, deadline, call);
    }

    /** Runs a rare call, such as a probe, with the priority of a renewal. */
    protected final <T> T sendNow(long deadline, Call<T> call) throws BackendException, InterruptedException {
        return sendOn(urgent, deadline, call);
    }

    private <T> T resend(BackendException first, long deadline, Request<T> request)
            throws BackendException, InterruptedException {
        Throwable cause = first.getCause();
        if (cause == null || !shouldResend(cause) || Deadlines.hasPassed(time, deadline)) {
            throw first;
        }
        try {
            return request.send();
        } catch (BackendException second) {
            // The second failure must not hide that the first request may have run (rule P4).
            throw second.kind() == Kind.UNCLEAR ? second : first;
        }
    }

    private <T> T sendOn(BoundedExecutor executor, long deadline, Call<T> call)
            throws BackendException, InterruptedException {
        CompletableFuture<T> response = new CompletableFuture<>();
        // Either the worker claims the call and sends it, or the caller claims it and knows that it is never sent.
        AtomicBoolean claimed = new AtomicBoolean();
        Runnable task = () -> {
            try {
                if (claimed.compareAndSet(false, true)) {
                    long millis = TimeUnit.NANOSECONDS.toMillis(Math.max(0, deadline - time.nanoTime()));
                    response.complete(call.run(Duration.ofMillis(millis + 1)));
                }
            } catch (Throwable e) {
                response.completeExceptionally(e);
            }
        };
        boolean sent;
        try {
            executor.execute(task);
            time.await(response, deadline);
        } finally {
            sent = claimed.getAndSet(true);
        }
        if (!sent) {
            executor.remove(task);
            throw new BackendException(
                    Kind.UNAVAILABLE, "The request timed out behind earlier ones: " + explainTimeout(), null);
        }
        if (!response.isDone()) {
            throw new BackendException(Kind.UNCLEAR, "The request timed out: " + explainTimeout(), null);
        }
        Throwable failure = response.handle((result, e) -> e).join();
        if (failure != null) {
            throw failure instanceof BackendException classified ? classified : translate(failure);
        }
        return response.join();
    }

    private final class PolledHold implements Hold {
        private final Grant grant;
        private final boolean hasToken = observed().effective().fencing() != Fencing.NONE;

        PolledHold(Grant grant) {
            this.grant = grant;
        }

        @Override
        public OptionalLong token() {
            return hasToken ? OptionalLong.of(grant.token()) : OptionalLong.empty();
        }

        @Override
        public HoldState renew(Duration lease, long deadline) throws BackendException, InterruptedException {
            return confirm(deadline, timeout -> extend(grant, lease, timeout));
        }

        @Override
        public HoldState check(long deadline) throws BackendException, InterruptedException {
            return confirm(deadline, timeout -> owns(grant, timeout));
        }

        private HoldState confirm(long deadline, Call<Boolean> isHeld) throws BackendException, InterruptedException {
            long sentAt = time.nanoTime(); // before the request (rule P2)
            return sendNow(deadline, isHeld)
                    ? new HoldState.Held(sentAt)
                    : new HoldState.Lost(LeaseLoss.Cause.REVOKED, "the lock has expired or was revoked on the server");
        }

        @Override
        public ReleaseOutcome release(long deadline) throws BackendException, InterruptedException {
            Request<Boolean> request = () -> sendFree(grant.name(), grant.owner(), deadline);
            try {
                return request.send() ? ReleaseOutcome.RELEASED : ReleaseOutcome.NOT_HELD;
            } catch (BackendException failure) {
                // The first request may have freed the lock (rule R2).
                return resend(failure, deadline, request) ? ReleaseOutcome.RELEASED : ReleaseOutcome.UNKNOWN;
            }
        }

        @Override
        public boolean expireAfter(Duration remaining, long deadline) throws BackendException, InterruptedException {
            return send(deadline, timeout -> PollingBackend.this.expireAfter(grant, remaining, timeout));
        }
    }
}
