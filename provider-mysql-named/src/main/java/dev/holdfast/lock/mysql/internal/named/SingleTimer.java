package dev.holdfast.lock.mysql.internal.named;

import dev.holdfast.lock.spi.TimeSource;
import java.util.concurrent.atomic.AtomicBoolean;

/** Schedules a task unless it is already scheduled. This class is thread-safe. */
final class SingleTimer {
    private final TimeSource time;
    private final Runnable fire;
    private final AtomicBoolean scheduled = new AtomicBoolean();

    SingleTimer(TimeSource time, Runnable task) {
        this.time = time;
        this.fire = () -> {
            scheduled.set(false);
            task.run();
        };
    }

    /** Never throws. If the time source refuses the timer, as it may while the heap is full, the next call retries. */
    void scheduleIn(long delayNanos) {
        if (scheduled.compareAndSet(false, true)) {
            try {
                time.schedule(fire, time.nanoTime() + delayNanos);
            } catch (RuntimeException | Error noTimer) {
                scheduled.set(false);
            }
        }
    }
}
