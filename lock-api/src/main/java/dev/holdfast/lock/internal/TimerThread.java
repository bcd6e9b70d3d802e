package dev.holdfast.lock.internal;

import dev.holdfast.lock.spi.TimeSource;
import dev.holdfast.lock.spi.support.Mutex;
import java.util.TreeSet;
import java.util.concurrent.ThreadFactory;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Runs short tasks at their times, on one thread that starts on demand and ends when it is idle. Thread-safe.
 *
 * <p>The JDK's scheduled executor is unsuitable: its thread dies if the heap is full while it waits, and it can wait for
 * its queue's lock behind a suspended virtual thread. This thread waits without allocating.
 */
final class TimerThread {
    private static final long IDLE_TIME = TimeUnit.SECONDS.toNanos(10);
    private static final long BACKLOG_RETRY_DELAY = TimeUnit.MILLISECONDS.toNanos(50);

    private final LongSupplier clock;
    private final ThreadFactory threads;
    private final BooleanSupplier backlog;
    private final Mutex mutex = new Mutex();
    private final TreeSet<Entry> entries = new TreeSet<>();
    private volatile @Nullable Thread thread;
    private long busyAt;
    private long wakeAt;
    private long sequence;
    private boolean woken;
    private boolean closed;

    /** @param backlog runs after each task, and again shortly if it returns true; must not throw */
    TimerThread(LongSupplier clock, ThreadFactory threads, BooleanSupplier backlog) {
        this.clock = clock;
        this.threads = threads;
        this.backlog = backlog;
    }

    /** Schedules a task, unless the timer is closed. */
    TimeSource.Timer schedule(Runnable task, long at) {
        return mutex.get(() -> {
            Entry entry = new Entry(task, at, sequence++);
            if (!closed) {
                start();
                entries.add(entry);
                if (at - wakeAt < 0) {
                    LockSupport.unpark(thread);
                }
            }
            return entry;
        });
    }

    /** Makes sure that the thread runs for at least its idle time, unless the timer is closed. */
    void start() {
        mutex.lock();
        try {
            busyAt = clock.getAsLong();
            if (thread == null && !closed) {
                Thread started = threads.newThread(this::work);
                started.start();
                thread = started;
            }
        } finally {
            mutex.unlock();
        }
    }

    /** Makes the thread look at the backlog. */
    void wakeUp() {
        mutex.lock();
        // The flag covers a thread whose wait for the mutex uses up the permit.
        woken = true;
        LockSupport.unpark(thread);
        mutex.unlock();
    }

    private void work() {
        while (true) {
            boolean retry = backlog.getAsBoolean();
            long now = clock.getAsLong();
            Entry first;
            long delay;
            mutex.lock();
            try {
                retry |= woken;
                woken = false;
                first = entries.isEmpty() ? null : entries.first();
                if (first != null || retry) {
                    busyAt = now;
                }
                if (closed || now - busyAt >= IDLE_TIME) {
                    thread = null;
                    return;
                }
                delay = Math.min(retry ? BACKLOG_RETRY_DELAY : IDLE_TIME, first == null ? IDLE_TIME : first.at - now);
                wakeAt = now + delay;
                if (first != null && delay <= 0) {
                    entries.remove(first);
                }
            } finally {
                mutex.unlock();
            }
            if (first != null && delay <= 0) {
                Log.runAndLogFailure(first.task);
            } else {
                LockSupport.parkNanos(delay);
            }
            // A pending interrupt would end every wait at once.
            Thread.interrupted();
        }
    }

    /** Drops all tasks and ends the thread. */
    void close() {
        mutex.run(() -> {
            closed = true;
            entries.clear();
            wakeUp();
        });
    }

    private final class Entry implements TimeSource.Timer, Comparable<Entry> {
        final Runnable task;
        final long at;
        final long number;

        Entry(Runnable task, long at, long number) {
            this.task = task;
            this.at = at;
            this.number = number;
        }

        @Override
        public int compareTo(Entry other) {
            return at == other.at ? Long.compare(number, other.number) : Long.signum(at - other.at);
        }

        @Override
        public void cancel() {
            mutex.lock();
            try {
                entries.remove(this);
            } finally {
                mutex.unlock();
            }
        }
    }
}
