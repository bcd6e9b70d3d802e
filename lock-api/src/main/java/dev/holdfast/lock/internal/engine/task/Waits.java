package dev.holdfast.lock.internal.engine.task;

import dev.holdfast.lock.spi.TimeSource;
import dev.holdfast.lock.spi.support.Deadlines;
import java.util.concurrent.CompletableFuture;

/** Waiting for steps that an interrupt must not cut short. */
public final class Waits {
    private Waits() {}

    /**
     * Waits until the signal completes or the deadline passes.
     *
     * @return whether the wait was interrupted; the flag is then cleared, and the caller must restore it after its last
     *     blocking step
     */
    public static boolean awaitUninterruptibly(TimeSource time, CompletableFuture<?> signal, long deadline) {
        boolean interrupted = false;
        while (!signal.isDone() && !Deadlines.hasPassed(time, deadline)) {
            try {
                if (!time.await(signal, deadline)) {
                    break;
                }
            } catch (InterruptedException e) {
                interrupted = true;
            }
        }
        return interrupted;
    }
}
