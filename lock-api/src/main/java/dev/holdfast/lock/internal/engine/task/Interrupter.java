package dev.holdfast.lock.internal.engine.task;

import dev.holdfast.lock.spi.TimeSource;
import dev.holdfast.lock.spi.support.Mutex;
import org.jspecify.annotations.Nullable;

/** Interrupts one piece of work, and never what its thread does before or after it. This class is thread-safe. */
public final class Interrupter {
    private final TimeSource time;
    private final Mutex mutex = new Mutex();
    private @Nullable Thread thread;
    private boolean requested;

    public Interrupter(TimeSource time) {
        this.time = time;
    }

    /** Marks the start of the work on the current thread, and delivers an interrupt that came earlier. */
    public void begin() {
        mutex.run(() -> {
            thread = Thread.currentThread();
            if (requested) {
                thread.interrupt();
            }
        });
    }

    /** Marks the end of the work, and clears the current thread's interrupt flag. */
    public void end() {
        mutex.lock();
        thread = null;
        mutex.unlock();
        Thread.interrupted();
    }

    /** Interrupts the work now, or when it begins. */
    public void interrupt() {
        mutex.run(() -> {
            if (thread != null) {
                time.interrupt(thread);
            }
            requested = true;
        });
    }

    public boolean wasInterrupted() {
        return mutex.get(() -> requested);
    }
}
