package dev.holdfast.lock.spi.support;

import dev.holdfast.lock.spi.TimeSource;
import java.util.Arrays;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;

/**
 * Limits how many queued waiters of a client send requests at the same time, so that a renewal never finds thousands of
 * requests ahead of it. The client limits acquires itself, but not {@code Place.await}. Waiters take turns in the order
 * of their arrival. This class is thread-safe.
 */
public final class WaiterLimit {
    /** Is enough for 1,000 requests per second at a round trip of 100 ms. */
    static final int PERMITS = 128;

    private final TimeSource time;
    private final Mutex mutex = new Mutex();
    // Separate, because virtual threads without a carrier do not return their permits.
    private final Permits platformPermits = new Permits();
    private final Permits virtualPermits = new Permits();

    /** Guarded by the mutex. */
    private static final class Permits {
        /** A turn completes with true when it gets a permit, and with false when its waiter gives up. */
        final Queue<CompletableFuture<Boolean>> turns = new ConcurrentLinkedQueue<>();

        int free = PERMITS;
    }

    /** Creates a limit with all permits free. */
    public WaiterLimit(TimeSource time) {
        this.time = time;
    }

    /**
     * Waits for a permit, which the same thread must {@link #release}.
     *
     * @return false if the deadline or one of the signals came first
     */
    public boolean acquire(long deadline, CompletableFuture<?>... stopSignals) throws InterruptedException {
        Permits permits = permits();
        CompletableFuture<Boolean> turn = new CompletableFuture<>();
        mutex.lock();
        try {
            if (permits.free > 0) {
                permits.free--;
                return true;
            }
            permits.turns.add(turn);
        } finally {
            mutex.unlock();
        }
        try {
            CompletableFuture<?>[] signals = Arrays.copyOf(stopSignals, stopSignals.length + 1);
            signals[stopSignals.length] = turn;
            time.awaitAny(deadline, signals);
        } catch (InterruptedException | RuntimeException | Error e) {
            if (!turn.complete(false)) {
                release();
            }
            throw e;
        }
        return !turn.complete(false);
    }

    /** Passes the thread's permit to the next waiter. */
    public void release() {
        Permits permits = permits();
        CompletableFuture<Boolean> next;
        do {
            mutex.lock();
            try {
                next = permits.turns.poll();
                if (next == null) {
                    permits.free++;
                    return;
                }
            } finally {
                mutex.unlock();
            }
        } while (!next.complete(true));
    }

    private Permits permits() {
        return Offload.isVirtualThread() ? virtualPermits : platformPermits;
    }
}
