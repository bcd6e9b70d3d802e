package dev.holdfast.lock.internal.engine.state;

import dev.holdfast.lock.internal.engine.task.MaintenanceLoop;
import dev.holdfast.lock.spi.support.Mutex;
import java.util.Arrays;
import java.util.List;

/**
 * Orders held locks by their next renewal or expiry, and wakes the {@link MaintenanceLoop} for the earliest.
 *
 * <p>It is a binary heap in which each lock stores its own index, so rescheduling a lock needs no memory. Removing the
 * last lock leaves the loop scheduled, because one idle run costs less than a wake-up at every release. This class is
 * thread-safe.
 */
public final class RenewalSchedule {
    static final int NOT_SCHEDULED = -1;

    private final MaintenanceLoop loop;
    private final Mutex mutex = new Mutex();
    private HeldLock[] heap = new HeldLock[16];
    private int size;

    public RenewalSchedule(MaintenanceLoop loop) {
        this.loop = loop;
    }

    /** Adds a lock, or changes its due time. */
    public void put(HeldLock lock, long due) {
        put(lock, due, true);
    }

    /** Adds a lock again after {@link #takeDue}, unless another thread has rescheduled it since. */
    public void putIfAbsent(HeldLock lock, long due) {
        put(lock, due, false);
    }

    private void put(HeldLock lock, long due, boolean replace) {
        mutex.lock();
        try {
            if (!replace && lock.scheduleIndex != NOT_SCHEDULED) {
                return;
            }
            lock.dueAt = due;
            if (lock.scheduleIndex == NOT_SCHEDULED) {
                if (size == heap.length) {
                    heap = Arrays.copyOf(heap, size * 2);
                }
                siftUp(size++, lock);
            } else {
                siftUp(lock.scheduleIndex, lock);
                siftDown(lock.scheduleIndex, lock);
            }
        } finally {
            mutex.unlock();
        }
        loop.runBy(due);
    }

    public void remove(HeldLock lock) {
        mutex.lock();
        try {
            if (lock.scheduleIndex != NOT_SCHEDULED) {
                removeAt(lock.scheduleIndex);
            }
        } finally {
            mutex.unlock();
        }
    }

    /** Moves the locks that are due now or within a tenth of their renewal period to the list, so that batches form. */
    public void takeDue(long now, List<HeldLock> due) {
        mutex.lock();
        try {
            while (size > 0 && heap[0].dueAt - now <= heap[0].validity().renewalPeriod() / 10) {
                due.add(heap[0]);
                removeAt(0);
            }
        } finally {
            mutex.unlock();
        }
    }

    /** Returns the nanoseconds until the first lock is due, or {@link MaintenanceLoop#NEVER}. */
    public long nextDelay(long now) {
        return mutex.get(() -> size == 0 ? MaintenanceLoop.NEVER : heap[0].dueAt - now);
    }

    private void removeAt(int index) {
        HeldLock taken = heap[index];
        HeldLock last = heap[--size];
        clear(size);
        if (index < size) {
            siftUp(index, last);
            siftDown(last.scheduleIndex, last);
        }
        taken.scheduleIndex = NOT_SCHEDULED;
    }

    @SuppressWarnings("NullAway") // slots from size onward are empty
    private void clear(int index) {
        heap[index] = null;
    }

    private void siftUp(int index, HeldLock lock) {
        int at = index;
        while (at > 0) {
            int parent = (at - 1) >>> 1;
            if (heap[parent].dueAt - lock.dueAt <= 0) {
                break;
            }
            set(at, heap[parent]);
            at = parent;
        }
        set(at, lock);
    }

    private void siftDown(int index, HeldLock lock) {
        int at = index;
        for (int child; (child = 2 * at + 1) < size; ) {
            if (child + 1 < size && heap[child + 1].dueAt - heap[child].dueAt < 0) {
                child++;
            }
            if (lock.dueAt - heap[child].dueAt <= 0) {
                break;
            }
            set(at, heap[child]);
            at = child;
        }
        set(at, lock);
    }

    private void set(int index, HeldLock lock) {
        heap[index] = lock;
        lock.scheduleIndex = index;
    }
}
