package dev.holdfast.lock.testing;

import dev.holdfast.lock.spi.TimeSource;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicInteger;

/** A real clock that can suspend a thread in its waits, drop timers, and refuse tasks as if the heap were full. */
public final class TroubledTime implements TimeSource {
    /** The threads that are inside {@link #await}. */
    public final Set<Thread> waiting = ConcurrentHashMap.newKeySet();
    /** The threads that do not return from {@link #await} until {@link #recover()}. */
    public final Set<Thread> suspended = ConcurrentHashMap.newKeySet();
    /** How many more tasks and timers are accepted. A negative value shows that one was refused. */
    public final AtomicInteger accepted = new AtomicInteger(Integer.MAX_VALUE);

    public final AtomicInteger refusedTasks = new AtomicInteger();

    public volatile boolean refusesTasks;
    public volatile boolean dropsTimers;
    public volatile Runnable lastTimerTask = () -> {};
    private final CompletableFuture<Void> resumed = new CompletableFuture<>();

    public void recover() {
        accepted.set(Integer.MAX_VALUE);
        resumed.complete(null);
    }

    private void acceptOrRefuse() {
        if (accepted.decrementAndGet() < 0) {
            throw new InternalError("refused by the test");
        }
    }

    @Override
    public long nanoTime() {
        return Wait.TIME.nanoTime();
    }

    @Override
    public Timer schedule(Runnable task, long atNanos) {
        acceptOrRefuse();
        lastTimerTask = task;
        return dropsTimers ? () -> {} : Wait.TIME.schedule(task, atNanos);
    }

    @Override
    public void execute(Runnable task) {
        if (refusesTasks) {
            throw new InternalError("task " + refusedTasks.incrementAndGet() + " was refused by the test");
        }
        acceptOrRefuse();
        Wait.TIME.execute(task);
    }

    @Override
    public boolean await(CompletableFuture<?> signal, long deadlineNanos) throws InterruptedException {
        waiting.add(Thread.currentThread());
        try {
            if (suspended.contains(Thread.currentThread())) {
                resumed.join();
            }
            return Wait.TIME.await(signal, deadlineNanos);
        } finally {
            waiting.remove(Thread.currentThread());
        }
    }
}
