package dev.holdfast.lock.spi.support;

import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * A reentrant lock for short critical sections that callers share with renewals. Code must not block while it holds
 * this lock, except on another {@code Mutex}.
 *
 * <p>A {@link ReentrantLock} or a monitor wakes only its first waiter. If that is a virtual thread that gets no carrier,
 * all threads behind it wait although the lock is free. A virtual thread therefore never joins this lock's queue. It
 * spins instead, so it also keeps its carrier while it holds an outer {@code Mutex}.
 *
 * <p>{@link #lock()} does not fail when the heap is full.
 */
public final class Mutex {
    /** Lasts for tens of milliseconds, which outlasts a holder that the operating system has preempted. */
    private static final int MAX_SPINS = 1 << 20;

    private static final long POLL_INTERVAL = TimeUnit.MILLISECONDS.toNanos(1);
    /** The superclass of virtual threads, or null on a JDK without them. */
    private static final @Nullable Class<?> VIRTUAL_THREAD = virtualThreadClass();

    private final ReentrantLock lock = new ReentrantLock();

    /** Creates an unlocked mutex. */
    public Mutex() {}

    private static @Nullable Class<?> virtualThreadClass() {
        try {
            return Class.forName("java.lang.BaseVirtualThread", false, null);
        } catch (ClassNotFoundException e) {
            return null;
        }
    }

    /** Acquires the mutex. An interrupt does not end the wait. */
    @SuppressWarnings("LockNotBeforeTry") // the caller unlocks
    public void lock() {
        if (VIRTUAL_THREAD != null && VIRTUAL_THREAD.isInstance(Thread.currentThread())) {
            poll();
            return;
        }
        try {
            lock.lock();
        } catch (OutOfMemoryError noQueueNode) {
            poll();
        }
    }

    private void poll() {
        for (long tries = 0; !lock.tryLock(); tries++) {
            if (tries < MAX_SPINS) {
                Thread.onSpinWait();
            } else {
                LockSupport.parkNanos(POLL_INTERVAL);
            }
        }
    }

    /** Releases the mutex, which the current thread must hold. */
    public void unlock() {
        lock.unlock();
    }

    /** Runs the action with the mutex held. */
    public void run(Runnable action) {
        lock();
        try {
            action.run();
        } finally {
            unlock();
        }
    }

    /** Runs the action with the mutex held, and returns its result. */
    public <T extends @Nullable Object> T get(Supplier<T> action) {
        lock();
        try {
            return action.get();
        } finally {
            unlock();
        }
    }
}
