package dev.holdfast.lock.redis;

import dev.holdfast.lock.spi.AcquireAttempt;
import dev.holdfast.lock.spi.AcquireResult;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.ReleaseSignals.Subscription;
import dev.holdfast.lock.spi.TimeSource;
import dev.holdfast.lock.spi.support.Deadlines;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/**
 * Waits for a turn in a fair queue. The entry repeats its request when it is notified, and often enough that it does
 * not expire. One caller uses an entry at a time.
 */
final class RedisQueueEntry implements AcquireResult.Place {

    /** What all entries of a client share. */
    record Context(
            RedisFairQueue queue,
            RedisWaiters waiters,
            RedisFairSubscriptions subscriptions,
            TimeSource time,
            long operationTimeout) {}

    private final Context context;
    private final TimeSource time;
    private final AcquireAttempt attempt;
    private final long maxPollInterval;
    private final CompletableFuture<Void> cancelled = new CompletableFuture<>();
    private @Nullable Subscription subscription;
    /** The failure of a request that the end of a wait cut short. That request may still be granted. */
    private @Nullable BackendException unreported;

    private long lastResponseAt;
    private long pollAt;

    RedisQueueEntry(Context context, AcquireAttempt attempt, AcquireResult.Busy response) {
        this.context = context;
        this.time = context.time();
        this.attempt = attempt;
        maxPollInterval = RedisFairQueue.entryTimeout(attempt).toNanos() / 4;
        schedulePoll(response);
    }

    private void schedulePoll(AcquireResult.Busy response) {
        lastResponseAt = time.nanoTime();
        pollAt = lastResponseAt + Math.min(response.retryAfter().toNanos(), maxPollInterval);
    }

    @Override
    public AcquireResult await(long deadline) throws BackendException, InterruptedException {
        throwUnreported();
        attempt.onCancel(() -> cancelled.complete(null));
        try {
            while (awaitNextRequest(deadline)) {
                // The request consumes the notification. If it is interrupted, the next caller must repeat it at once.
                pollAt = time.nanoTime();
                long requestDeadline = Deadlines.forQueueRequest(time, deadline, context.operationTimeout());
                AcquireResult result = context.queue().acquire(attempt, requestDeadline);
                if (!(result instanceof AcquireResult.Busy busy)) {
                    return result;
                }
                schedulePoll(busy);
            }
            return new AcquireResult.Queued(this);
        } catch (BackendException e) {
            long maxSilence = Math.max(context.operationTimeout(), maxPollInterval + 2 * Deadlines.QUEUE_GRACE_NANOS);
            if (!Deadlines.waitEndsAsBusy(time, e, deadline, lastResponseAt, maxSilence)) {
                throw e;
            }
            unreported = e;
            return new AcquireResult.Queued(this);
        } finally {
            if (subscription != null) {
                context.subscriptions().giveBack(attempt.name(), subscription);
                subscription = null;
            }
        }
    }

    /** Waits for a notification or for the next poll. Returns false if the wait has ended. */
    private boolean awaitNextRequest(long deadline) throws InterruptedException {
        long wakeAt = Deadlines.earlier(pollAt, deadline);
        if (subscription == null) {
            // A subscription that hangs must not delay the requests that keep the entry alive.
            long subscribeDeadline = Deadlines.earlier(lastResponseAt + maxPollInterval, deadline);
            subscription = context.subscriptions().borrow(attempt.name(), subscribeDeadline);
        }
        RedisInbox inbox = context.waiters().inbox(attempt.name());
        if (inbox == null) {
            time.await(cancelled, wakeAt);
        } else {
            time.awaitAny(wakeAt, inbox.notification(), cancelled);
        }
        return !cancelled.isDone() && !Deadlines.hasPassed(time, deadline);
    }

    @Override
    public void leave(long deadline) throws BackendException, InterruptedException {
        throwUnreported();
        context.queue().leave(attempt, deadline);
    }

    /** Makes the engine repeat or abandon the attempt. */
    private void throwUnreported() throws BackendException {
        if (unreported != null) {
            throw unreported;
        }
    }
}
