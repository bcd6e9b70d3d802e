package dev.holdfast.lock.bench;

import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;

/** Starts the benchmark's caller threads. */
final class Threads {
    private Threads() {}

    /** The code that a thread runs. */
    interface Body {
        void run() throws Exception;
    }

    /** Runs the body in a new daemon thread. */
    static CompletableFuture<Void> start(Body body) {
        CompletableFuture<Void> done = new CompletableFuture<>();
        Runnable task = () -> {
            try {
                body.run();
                done.complete(null);
            } catch (Throwable e) {
                done.completeExceptionally(e);
            }
        };
        Thread thread = new Thread(task, "bench-caller");
        thread.setDaemon(true);
        thread.start();
        return done;
    }

    /** Sleeps until a value of {@link System#nanoTime}, even if a lock library has left an unpark pending. */
    static void sleepUntil(long nanos) {
        for (long left; (left = nanos - System.nanoTime()) > 0; ) {
            LockSupport.parkNanos(left);
        }
    }

    static void sleep(int millis) {
        sleepUntil(System.nanoTime() + TimeUnit.MILLISECONDS.toNanos(millis));
    }

    /** Waits for all threads and rethrows the first failure. */
    static void join(List<CompletableFuture<Void>> threads) throws Exception {
        for (CompletableFuture<Void> thread : threads) {
            thread.get(2, TimeUnit.MINUTES);
        }
    }
}
