package dev.holdfast.lock.internal.memory;

import dev.holdfast.lock.spi.AcquireResult;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.TimeSource;
import dev.holdfast.lock.spi.support.Deadlines;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/** The client's handle for an entry in a wait queue of a {@link MemoryServer}. */
final class MemoryQueueEntry implements AcquireResult.Place {
    private final MemoryBackend backend;
    private final MemoryLockTable.Waiter waiter;
    private final long operationTimeout;
    /** The failure of a request that the end of a wait cut short. That request may still be granted. */
    private @Nullable BackendException unreported;

    MemoryQueueEntry(MemoryBackend backend, MemoryLockTable.Waiter waiter, long operationTimeout) {
        this.backend = backend;
        this.waiter = waiter;
        this.operationTimeout = operationTimeout;
    }

    @Override
    public AcquireResult await(long deadline) throws BackendException, InterruptedException {
        throwUnreported();
        TimeSource time = backend.time();
        CompletableFuture<Void> cancelled = new CompletableFuture<>();
        waiter.owner.onCancel(() -> cancelled.complete(null));
        waiter.setAwaited(true);
        try {
            if (!time.awaitAny(deadline, waiter.dequeued, cancelled) || !waiter.dequeued.isDone()) {
                return new AcquireResult.Queued(this);
            }
        } finally {
            waiter.setAwaited(false);
        }
        long notifiedAt = time.nanoTime();
        try {
            // Confirm the grant. The wait may have years left, so the operation timeout also limits this request.
            return backend.acquire(waiter.owner, Deadlines.earlier(notifiedAt + operationTimeout, deadline));
        } catch (BackendException e) {
            if (Deadlines.waitEndsAsBusy(time, e, deadline, notifiedAt, operationTimeout)) {
                unreported = e;
                return new AcquireResult.Queued(this);
            }
            throw e;
        }
    }

    @Override
    public void leave(long deadline) throws BackendException, InterruptedException {
        throwUnreported();
        backend.release(waiter.owner, deadline);
    }

    /** Makes the engine repeat or abandon the attempt. */
    private void throwUnreported() throws BackendException {
        if (unreported != null) {
            throw unreported;
        }
    }
}
