package dev.holdfast.lock.redis.client;

import dev.holdfast.lock.spi.TimeSource;
import dev.holdfast.lock.spi.support.Deadlines;
import dev.holdfast.lock.spi.support.Mutex;
import java.time.Duration;
import org.jspecify.annotations.Nullable;

/**
 * A timer for one short task that survives errors, such as a full heap. A plain "is scheduled" flag would stay set for
 * good if scheduling failed or the task were lost; this class forgets a timer that is overdue. It is thread-safe.
 */
public final class Alarm {
    /** A timer that has not fired this long after its time counts as lost. Also the delay after a failed task. */
    private static final long OVERDUE = Duration.ofMillis(500).toNanos();

    private final TimeSource time;
    private final Runnable task;
    private final Mutex mutex = new Mutex();

    // Changed under the mutex.
    private volatile @Nullable Setting pending;
    private boolean closed;

    /** Creates an alarm that is not set. The task must not block, and must tolerate a needless run. */
    public Alarm(TimeSource time, Runnable task) {
        this.time = time;
        this.task = task;
    }

    /** Runs the task after this many nanoseconds, unless it is set to run earlier. */
    public void setIn(long delay) {
        setAt(time.nanoTime() + delay);
    }

    /** Runs the task at this instant, unless it is set to run earlier. */
    public void setAt(long at) {
        if (!firesBy(at)) {
            mutex.run(() -> {
                if (!closed && !firesBy(at)) {
                    Setting next = new Setting(Deadlines.later(at, time.nanoTime()));
                    next.timer = time.schedule(next, at);
                    replace(next);
                }
            });
        }
    }

    private boolean firesBy(long at) {
        Setting current = pending;
        if (current == null) {
            return false;
        }
        long now = time.nanoTime();
        return current.at - Deadlines.later(at, now) <= 0 && now - current.at < OVERDUE;
    }

    private void replace(@Nullable Setting next) {
        Setting previous = pending;
        pending = next;
        if (previous != null && previous.timer != null) {
            previous.timer.cancel();
        }
    }

    /** Cancels the timer, and ignores later settings. */
    public void close() {
        mutex.run(() -> {
            closed = true;
            replace(null);
        });
    }

    private final class Setting implements Runnable {
        private final long at;
        private TimeSource.@Nullable Timer timer;

        Setting(long at) {
            this.at = at;
        }

        @Override
        public void run() {
            mutex.lock();
            try {
                if (pending != this) {
                    return;
                }
                pending = null;
            } finally {
                mutex.unlock();
            }
            boolean completed = false;
            try {
                task.run();
                completed = true;
            } finally {
                if (!completed) {
                    setIn(OVERDUE);
                }
            }
        }
    }
}
