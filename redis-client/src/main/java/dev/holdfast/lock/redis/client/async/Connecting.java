package dev.holdfast.lock.redis.client.async;

import dev.holdfast.lock.spi.TimeSource;
import java.nio.channels.ClosedChannelException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeoutException;
import java.util.function.Supplier;

/** Runs connection attempts in the background, with a timeout of their own. */
final class Connecting {
    private Connecting() {}

    /**
     * Completes {@code result} with a new connection, or exceptionally after the timeout. A connection that is
     * established when {@code result} is already complete is closed.
     *
     * @param timeout in nanoseconds
     */
    static <C extends LibraryConnection> void start(
            Supplier<CompletableFuture<C>> connect, CompletableFuture<C> result, TimeSource time, long timeout) {
        expire(result, time, timeout);
        time.execute(() -> {
            try {
                var unused = connect.get().whenComplete((connection, failure) -> {
                    if (failure != null) {
                        result.completeExceptionally(failure);
                    } else if (!result.complete(connection)) {
                        connection.close();
                    }
                });
            } catch (RuntimeException | Error e) {
                result.completeExceptionally(e);
            }
        });
    }

    /** Closes the connection, or makes the attempt fail if it is still under way. */
    static void close(CompletableFuture<? extends LibraryConnection> attempt) {
        attempt.completeExceptionally(new ClosedChannelException());
        if (!attempt.isCompletedExceptionally()) {
            attempt.join().close();
        }
    }

    /** Fails the future with a {@link TimeoutException} unless it completes within this many nanoseconds. */
    private static void expire(CompletableFuture<?> future, TimeSource time, long timeout) {
        TimeSource.Timer timer =
                time.schedule(() -> future.completeExceptionally(new TimeoutException()), time.nanoTime() + timeout);
        var unused = future.whenComplete((value, failure) -> timer.cancel());
    }
}
