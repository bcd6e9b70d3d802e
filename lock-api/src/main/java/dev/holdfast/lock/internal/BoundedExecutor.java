package dev.holdfast.lock.internal;

import dev.holdfast.lock.spi.TimeSource;
import dev.holdfast.lock.spi.support.Mutex;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.Nullable;

/** Runs background tasks in order of submission, on a bounded number of the time source's threads. Thread-safe. */
public final class BoundedExecutor {
    private final TimeSource time;
    private final int maxThreads;
    private final Mutex lock = new Mutex();
    /** Linked, because an {@code ArrayDeque} loses all its elements if it cannot grow. */
    private final Queue<Runnable> queue = new ConcurrentLinkedQueue<>();

    private int running;
    private final AtomicInteger backlog = new AtomicInteger();

    /** Creates an executor that runs at most {@code maxThreads} tasks at a time. */
    public BoundedExecutor(TimeSource time, int maxThreads) {
        this.time = time;
        this.maxThreads = maxThreads;
    }

    /** Queues a task, which may block. If this method throws, the task may still run together with a later one. */
    public void execute(Runnable task) {
        lock.lock();
        try {
            queue.add(task);
            backlog.incrementAndGet();
            if (running == maxThreads) {
                return;
            }
            running++;
        } finally {
            lock.unlock();
        }
        try {
            time.execute(this::work);
        } catch (Throwable noThread) {
            lock.lock();
            running--;
            lock.unlock();
            throw noThread;
        }
    }

    /** Returns the number of tasks that have not started. */
    public int backlog() {
        return backlog.get();
    }

    private void work() {
        for (Runnable task; (task = next()) != null; ) {
            Log.runAndLogFailure(task);
            // An interrupt of this task must not reach the next one.
            Thread.interrupted();
        }
    }

    private @Nullable Runnable next() {
        lock.lock();
        try {
            Runnable task = queue.poll();
            if (task == null) {
                running--;
            } else {
                backlog.decrementAndGet();
            }
            return task;
        } finally {
            lock.unlock();
        }
    }
}
