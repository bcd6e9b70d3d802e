package dev.holdfast.lock.spi;

import java.util.Arrays;
import java.util.concurrent.CompletableFuture;

/**
 * Provides monotonic time, timers, waiting and background threads. No decision of the library depends on another
 * clock, so tests can run it on virtual time.
 *
 * <p>The monotonic clock may stop while a machine is suspended. A lease can then appear valid after the server has
 * expired it, so no backend guarantees exclusion across a suspend. Only a fenced transaction or a token check
 * protects data then.
 */
public interface TimeSource {
    /**
     * Returns nanoseconds since an arbitrary origin, like {@link System#nanoTime()}. Only differences are meaningful.
     */
    long nanoTime();

    /** Runs a short, non-blocking task once at the given instant of this clock. */
    Timer schedule(Runnable task, long atNanos);

    /**
     * Runs a task on a daemon thread as soon as possible. The task may block, so tasks must run concurrently. Once its
     * client is closed, the default time source drops new tasks, so a backend must not need one to close a connection.
     */
    void execute(Runnable task);

    /**
     * Waits until the signal completes, normally or exceptionally, or until the deadline passes.
     *
     * @return whether the signal has completed
     * @throws InterruptedException if the thread is interrupted before or during the wait; the interrupt flag is
     *     cleared
     */
    boolean await(CompletableFuture<?> signal, long deadlineNanos) throws InterruptedException;

    /**
     * Like {@link #await}, but waits for the first of several signals. Leaves no callback on incomplete signals, so
     * repeated waits do not leak memory.
     */
    default boolean awaitAny(long deadlineNanos, CompletableFuture<?>... signals) throws InterruptedException {
        CompletableFuture<?>[] all = Arrays.copyOf(signals, signals.length + 1);
        CompletableFuture<?> finished = new CompletableFuture<>();
        all[signals.length] = finished;
        try {
            return await(CompletableFuture.anyOf(all), deadlineNanos);
        } finally {
            // Completing one input makes anyOf unregister itself from the others.
            finished.complete(null);
        }
    }

    /** Interrupts a thread that may be waiting on this time source. */
    default void interrupt(Thread thread) {
        thread.interrupt();
    }

    /** A scheduled task. */
    interface Timer {
        /** Cancels the task unless it has started. */
        void cancel();
    }
}
