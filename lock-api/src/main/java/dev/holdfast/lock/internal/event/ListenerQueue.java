package dev.holdfast.lock.internal.event;

import dev.holdfast.lock.LockListener;
import dev.holdfast.lock.internal.BoundedExecutor;
import dev.holdfast.lock.internal.Log;
import dev.holdfast.lock.spi.TimeSource;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Queues the events for one listener and delivers them on at most one background thread, so that a slow listener
 * delays neither locks nor other listeners.
 */
final class ListenerQueue {
    private final LockListener listener;
    private final TimeSource time;
    private final BoundedExecutor executor;
    private volatile boolean overloaded;
    private volatile boolean closed;
    private volatile @Nullable Thread deliveringThread;

    ListenerQueue(LockListener listener, TimeSource time) {
        this.listener = listener;
        this.time = time;
        this.executor = new BoundedExecutor(time, 1);
    }

    /**
     * Queues an event behind all earlier ones.
     *
     * @param droppable whether the event is skipped while the listener is overloaded
     */
    void enqueue(Consumer<LockListener> event, boolean droppable) {
        if (closed || (droppable && isOverloaded())) {
            return;
        }
        executor.execute(() -> deliver(event));
        if (executor.backlog() >= LockListener.MOST_BEHIND && !overloaded) {
            overloaded = true;
            // Renewals publish events too, and must not wait for a log handler.
            time.execute(() -> Log.LOGGER.log(
                    System.Logger.Level.WARNING,
                    "A listener is " + LockListener.MOST_BEHIND
                            + " events behind and will miss new calls until it catches up: "
                            + listener.getClass().getName()));
        }
    }

    private void deliver(Consumer<LockListener> event) {
        if (closed) {
            return;
        }
        deliveringThread = Thread.currentThread();
        try {
            event.accept(listener);
        } catch (Throwable e) {
            Log.LOGGER.log(
                    System.Logger.Level.WARNING,
                    "A listener threw an exception: " + listener.getClass().getName(),
                    e);
        } finally {
            deliveringThread = null;
        }
    }

    /** Returns whether the backlog has reached its limit and has not been cleared since. */
    boolean isOverloaded() {
        if (overloaded && executor.backlog() == 0) {
            overloaded = false;
        }
        return overloaded;
    }

    boolean isDeliveringOnCurrentThread() {
        return deliveringThread == Thread.currentThread();
    }

    /** Returns a future that completes when the events queued so far have been delivered. */
    CompletableFuture<Void> whenDrained() {
        CompletableFuture<Void> drained = new CompletableFuture<>();
        executor.execute(() -> drained.complete(null));
        return drained;
    }

    /** Discards queued and future events. */
    void close() {
        closed = true;
    }
}
