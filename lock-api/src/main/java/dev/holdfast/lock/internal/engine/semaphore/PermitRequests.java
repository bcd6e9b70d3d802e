package dev.holdfast.lock.internal.engine.semaphore;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockException;
import dev.holdfast.lock.LockStatus;
import dev.holdfast.lock.internal.engine.acquire.AcquireOperation;
import dev.holdfast.lock.internal.engine.acquire.Operation;
import dev.holdfast.lock.internal.engine.request.Caller;
import dev.holdfast.lock.internal.engine.request.RequestSpec;
import dev.holdfast.lock.internal.engine.request.RetryPolicy;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.Inspection;
import dev.holdfast.lock.spi.TimeSource;
import dev.holdfast.lock.spi.support.Deadlines;
import java.time.Duration;
import java.util.Collections;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Sends one call's requests for the locks of a semaphore. None of them waits. This class is thread-safe. */
final class PermitRequests {
    /** A polling client that dies keeps the queue lock for this long, unless a session keeps it longer. */
    private static final Duration QUEUE_LEASE = Duration.ofSeconds(3);

    private final AcquireOperation.Context context;
    private final TimeSource time;
    private final Semaphores semaphores;
    private final PermitHints hints;
    private final Caller caller;

    PermitRequests(AcquireOperation.Context context, Semaphores semaphores, PermitHints hints, Caller caller) {
        this.context = context;
        this.time = context.config().time();
        this.semaphores = semaphores;
        this.hints = hints;
        this.caller = caller;
    }

    RequestSpec queueLock() {
        return caller.request()
                .forQueueLock(
                        Collections.min(List.of(QUEUE_LEASE, context.backend().longestLease())));
    }

    RequestSpec permitLock(int number) {
        return caller.request().forPermit(number);
    }

    /** A request that does not wait publishes nothing but its grant, so all of them can share the caller's events. */
    @Nullable
    Lease acquire(int number, long deadline) throws InterruptedException {
        Runnable afterHold = () -> semaphores.released(caller.request(), number);
        return send(new Caller(permitLock(number), null, caller.thread(), caller.events(), afterHold), deadline);
    }

    /** Requests the queue lock unseen by listeners and releases it at once, for a backend that cannot inspect it. */
    boolean isQueueLockBusy(long deadline) throws InterruptedException {
        Caller silent =
                new Caller(queueLock(), null, null, context.client().listeners().silentCall(), null);
        try {
            Lease lease = send(silent, deadline);
            if (lease != null) {
                semaphores.engine().handleOf(lease).rollBackInBackground();
            }
            return lease == null;
        } catch (LockException e) {
            // The request for a permit reports the cause.
            return false;
        }
    }

    private @Nullable Lease send(Caller sender, long deadline) throws InterruptedException {
        long now = time.nanoTime();
        long timeout = Math.min(context.config().operationTimeout(), deadline - now);
        Operation attempt = new AcquireOperation(context, sender, new RetryPolicy(time, timeout, now, 0));
        try {
            while (attempt.next() != null) {
                // Without a wait there is no pause.
                attempt.step();
            }
            if (attempt.lease() == null) {
                hints.recordContention();
            }
            return attempt.lease();
        } finally {
            attempt.end();
        }
    }

    /** Returns the status of a lock, or null if the backend cannot tell it. */
    @Nullable
    LockStatus inspect(RequestSpec lock, long deadline) throws InterruptedException {
        if (!(context.backend() instanceof Inspection inspection)) {
            return null;
        }
        try {
            LockStatus status = inspection.inspect(
                    lock.name(), Deadlines.earlier(deadline, context.config().operationDeadline()));
            if (status.holder().isPresent()) {
                hints.recordContention();
            }
            return status;
        } catch (BackendException e) {
            if (!Deadlines.hasPassed(time, deadline)) {
                hints.forgetContention();
            }
            return null;
        }
    }
}
