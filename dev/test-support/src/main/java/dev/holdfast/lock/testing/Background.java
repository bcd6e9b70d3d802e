package dev.holdfast.lock.testing;

import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;

/** Runs test code on other threads. */
public final class Background {
    private Background() {}

    /** Runs the task on a new daemon thread, and returns its result or exception as a future. */
    public static <T> CompletableFuture<T> start(Callable<T> task) {
        CompletableFuture<T> result = new CompletableFuture<>();
        Thread thread = new Thread(
                () -> {
                    try {
                        result.complete(task.call());
                    } catch (Throwable e) {
                        result.completeExceptionally(e);
                    }
                },
                "test-task");
        thread.setDaemon(true);
        thread.start();
        return result;
    }
}
