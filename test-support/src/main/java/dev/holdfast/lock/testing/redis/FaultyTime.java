package dev.holdfast.lock.testing.redis;

import dev.holdfast.lock.spi.TimeSource;
import dev.holdfast.lock.testing.Wait;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicInteger;

/** Real time that can fail like a JVM with a full heap, and can suspend callers like a scheduler without a carrier. */
public final class FaultyTime implements TimeSource {
    private static final class InjectedError extends OutOfMemoryError {
        private static final long serialVersionUID = 1L;
    }

    /** For each thread that is to be suspended, the calls of execute and await that it may still make. */
    private final Map<Thread, AtomicInteger> callsLeft = new ConcurrentHashMap<>();

    private final Set<Thread> suspended = ConcurrentHashMap.newKeySet();
    private final Set<Thread> waiting = ConcurrentHashMap.newKeySet();
    private final CompletableFuture<Boolean> resumed = new CompletableFuture<>();
    private final AtomicInteger clockReads = new AtomicInteger();
    private final AtomicInteger injected = new AtomicInteger();
    private volatile boolean refusing;
    private volatile int failingReadInterval;

    /** Makes {@link #execute} and {@link #schedule} throw. */
    public void refuseTasks() {
        refusing = true;
    }

    /** Makes every n-th reading of the clock throw, which ends tasks and threads at arbitrary points. */
    public void failEveryClockRead(int n) {
        failingReadInterval = n;
    }

    /** Ends the errors, and returns how many there were. */
    public int recover() {
        refusing = false;
        failingReadInterval = 0;
        return injected.getAndSet(0);
    }

    /** Suspends the current thread at its n-th call of {@link #execute} or {@link #await}, until {@link #resume}. */
    public void suspendAtCall(int n) {
        callsLeft.put(Thread.currentThread(), new AtomicInteger(n));
    }

    public int suspendedThreads() {
        return suspended.size();
    }

    public boolean isWaiting(Thread thread) {
        return waiting.contains(thread);
    }

    public void resume() {
        resumed.complete(true);
    }

    @Override
    public long nanoTime() {
        int interval = failingReadInterval;
        failIf(interval > 0 && clockReads.incrementAndGet() % interval == 0);
        return Wait.TIME.nanoTime();
    }

    @Override
    public Timer schedule(Runnable task, long atNanos) {
        failIf(refusing);
        return Wait.TIME.schedule(quiet(task), atNanos);
    }

    @Override
    public void execute(Runnable task) {
        suspendIfDue();
        failIf(refusing);
        Wait.TIME.execute(quiet(task));
    }

    @Override
    public boolean await(CompletableFuture<?> signal, long deadlineNanos) throws InterruptedException {
        suspendIfDue();
        if (!signal.isDone()) {
            waiting.add(Thread.currentThread());
        }
        try {
            return Wait.TIME.await(signal, deadlineNanos);
        } finally {
            waiting.remove(Thread.currentThread());
        }
    }

    private void suspendIfDue() {
        AtomicInteger left = callsLeft.get(Thread.currentThread());
        if (left != null && left.decrementAndGet() == 0) {
            suspended.add(Thread.currentThread());
            resumed.join();
        }
    }

    private void failIf(boolean condition) {
        if (condition) {
            injected.incrementAndGet();
            throw new InjectedError();
        }
    }

    private static Runnable quiet(Runnable task) {
        return () -> {
            try {
                task.run();
            } catch (InjectedError e) {
                // The task has ended as it would without this handler, but without a stack trace in the output.
            }
        };
    }
}
