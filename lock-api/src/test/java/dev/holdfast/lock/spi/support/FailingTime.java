package dev.holdfast.lock.spi.support;

import dev.holdfast.lock.spi.TimeSource;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.FutureTask;

/** A time source that refuses tasks or timers on demand, as one does while the heap is full. */
final class FailingTime implements TimeSource {
    private final TimeSource time;
    volatile boolean refusesTasks;
    volatile boolean refusesTimers;
    volatile boolean swallowsFailures;

    FailingTime(TimeSource time) {
        this.time = time;
    }

    @Override
    public long nanoTime() {
        return time.nanoTime();
    }

    @Override
    public Timer schedule(Runnable task, long atNanos) {
        if (refusesTimers) {
            throw new InternalError("no timer");
        }
        return time.schedule(task, atNanos);
    }

    @Override
    public void execute(Runnable task) {
        if (refusesTasks) {
            throw new InternalError("no thread");
        }
        time.execute(swallowsFailures ? new FutureTask<>(task, true) : task);
    }

    @Override
    public boolean await(CompletableFuture<?> signal, long deadlineNanos) throws InterruptedException {
        return time.await(signal, deadlineNanos);
    }
}
