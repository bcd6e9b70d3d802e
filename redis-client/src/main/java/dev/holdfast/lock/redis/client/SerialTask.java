package dev.holdfast.lock.redis.client;

import dev.holdfast.lock.spi.TimeSource;
import java.time.Duration;
import java.util.concurrent.atomic.AtomicBoolean;
import org.jspecify.annotations.Nullable;

/**
 * Runs a task in the background on request, on one thread at a time. Requests that arrive during a run share the next
 * one. Only a running task can hold up later runs: a task that throws or never starts cannot, nor can a suspended
 * requester. This class is thread-safe.
 */
public final class SerialTask {
    /** A submitted run that has not started within this time counts as lost. */
    private static final long START_TIMEOUT = Duration.ofMillis(100).toNanos();

    private final TimeSource time;
    private final Runnable task;
    private final AtomicBoolean running = new AtomicBoolean();
    private volatile boolean requested;
    private volatile @Nullable Run submitted;

    /** Creates an idle instance. The task may block. */
    public SerialTask(TimeSource time, Runnable task) {
        this.time = time;
        this.task = task;
    }

    /** Requests a run that starts after this call. Does not block. */
    public void request() {
        requested = true;
        Run latest = submitted;
        if (running.get() || (latest != null && latest.isAboutToStart())) {
            return;
        }
        Run run = new Run();
        time.execute(run);
        submitted = run;
    }

    private final class Run implements Runnable {
        private final long submittedAt = time.nanoTime();
        private volatile boolean started;

        boolean isAboutToStart() {
            return !started && time.nanoTime() - submittedAt < START_TIMEOUT;
        }

        @Override
        public void run() {
            started = true;
            while (requested && running.compareAndSet(false, true)) {
                try {
                    requested = false;
                    task.run();
                } finally {
                    running.set(false);
                }
            }
        }
    }
}
