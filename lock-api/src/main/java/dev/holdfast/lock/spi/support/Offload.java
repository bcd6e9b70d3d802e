package dev.holdfast.lock.spi.support;

import dev.holdfast.lock.spi.TimeSource;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.Supplier;

/**
 * Keeps virtual threads out of a client library's locks, which renewals also need. A virtual thread that blocks on such
 * a lock may get no carrier for longer than a lease, and every thread behind it waits too (see {@link Mutex}).
 *
 * <p>A virtual thread runs the action on a background thread and waits for it. Any other thread runs the action itself.
 * The action must be short, such as starting an asynchronous request, and the caller must not hold a {@link Mutex}.
 */
public final class Offload {
    /** The caller runs the action itself after this time, because a closed time source drops its tasks. */
    private static final long MAX_START_DELAY_MILLIS = 100;

    private Offload() {}

    /** Runs the action once, and throws what it throws. An interrupt does not end the wait. */
    public static void run(TimeSource time, Runnable action) {
        get(time, () -> {
            action.run();
            return true;
        });
    }

    /** Like {@link #run}, and returns the action's result. */
    public static <T> T get(TimeSource time, Supplier<T> action) {
        return isVirtualThread() ? getInBackground(time, action) : action.get();
    }

    static boolean isVirtualThread() {
        return Thread.currentThread().getClass().getName().equals("java.lang.VirtualThread");
    }

    static <T> T getInBackground(TimeSource time, Supplier<T> action) {
        // A FutureTask runs only once, on the first thread that starts it.
        FutureTask<T> task = new FutureTask<>(action::get);
        try {
            time.execute(task);
        } catch (RuntimeException | Error noThread) {
            task.run();
        }
        boolean interrupted = false;
        try {
            while (true) {
                try {
                    return task.get(MAX_START_DELAY_MILLIS, TimeUnit.MILLISECONDS);
                } catch (TimeoutException e) {
                    task.run();
                } catch (InterruptedException e) {
                    interrupted = true;
                }
            }
        } catch (ExecutionException e) {
            if (e.getCause() instanceof Error error) {
                throw error;
            }
            throw e.getCause() instanceof RuntimeException failure ? failure : new IllegalStateException(e);
        } finally {
            if (interrupted) {
                Thread.currentThread().interrupt();
            }
        }
    }
}
