package dev.holdfast.lock.testing;

import dev.holdfast.lock.spi.TimeSource;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicInteger;

/** Real time that can fail like a JVM with a full heap, and can suspend callers like a scheduler without a carrier. */
public final class FaultyTime implements TimeSource {
    /** JUnit would not survive an {@link OutOfMemoryError}. */
    private static final class InjectedError extends InternalError {
        private static final long serialVersionUID = 1L;
    }

    /** For each thread that is to be suspended, the calls of execute and await that it may still make. */
    private final Map<Thread, AtomicInteger> callsLeft = new ConcurrentHashMap<>();

    private final Set<Thread> suspended = ConcurrentHashMap.newKeySet();
    private final Set<Thread> suspendedInWait = ConcurrentHashMap.newKeySet();
    private final Set<Thread> waiting = ConcurrentHashMap.newKeySet();
    private final CompletableFuture<Boolean> resumed = new CompletableFuture<>();
    private final AtomicInteger clockReads = new AtomicInteger();
    private final AtomicInteger injected = new AtomicInteger();
    private final AtomicInteger acceptsLeft = new AtomicInteger(Integer.MAX_VALUE);
    private volatile boolean refusesTasks;
    private volatile boolean refusesTimers;
    private volatile boolean dropsTimers;
    private volatile Runnable lastTimerTask = () -> {};
    private volatile int failingReadInterval;

    /** Makes {@link #execute} and {@link #schedule} throw after this many more calls. */
    public void refuseAfter(int calls) {
        acceptsLeft.set(calls);
    }

    /** Makes {@link #execute} throw. */
    public void refuseTasks() {
        refusesTasks = true;
    }

    /** Makes {@link #schedule} throw. */
    public void refuseTimers() {
        refusesTimers = true;
    }

    /** Makes {@link #schedule} accept tasks and never run them. */
    public void dropTimers() {
        dropsTimers = true;
    }

    public Runnable lastTimerTask() {
        return lastTimerTask;
    }

    /** Makes every n-th reading of the clock throw, which ends tasks and threads at arbitrary points. */
    public void failEveryClockRead(int n) {
        failingReadInterval = n;
    }

    /** Ends the errors, resumes suspended threads for good, and returns the number of errors. */
    public int recover() {
        acceptsLeft.set(Integer.MAX_VALUE);
        refusesTasks = false;
        refusesTimers = false;
        failingReadInterval = 0;
        resumed.complete(true);
        return injected.getAndSet(0);
    }

    public boolean hasRefused() {
        return injected.get() > 0;
    }

    /** Waits for an error, and then ends the errors. */
    public void recoverAfterARefusal() throws Exception {
        Wait.until("a task or timer is refused", this::hasRefused);
        recover();
    }

    /** Suspends the current thread inside its next {@link #await}, until {@link #recover}. */
    public void suspendInNextWait() {
        suspendedInWait.add(Thread.currentThread());
    }

    /** Suspends the current thread at its n-th call of {@link #execute} or {@link #await}, until {@link #recover}. */
    public void suspendAtCall(int n) {
        callsLeft.put(Thread.currentThread(), new AtomicInteger(n));
    }

    public int suspendedThreads() {
        return suspended.size();
    }

    public int waitingThreads() {
        return waiting.size();
    }

    public boolean isWaiting(Thread thread) {
        return waiting.contains(thread);
    }

    @Override
    public long nanoTime() {
        int interval = failingReadInterval;
        failIf(interval > 0 && clockReads.incrementAndGet() % interval == 0);
        return Wait.TIME.nanoTime();
    }

    @Override
    public Timer schedule(Runnable task, long atNanos) {
        failIf(refusesTimers || acceptsLeft.decrementAndGet() < 0);
        lastTimerTask = task;
        return dropsTimers ? () -> {} : Wait.TIME.schedule(quiet(task), atNanos);
    }

    @Override
    public void execute(Runnable task) {
        suspendIfDue();
        failIf(refusesTasks || acceptsLeft.decrementAndGet() < 0);
        Wait.TIME.execute(quiet(task));
    }

    @Override
    public boolean await(CompletableFuture<?> signal, long deadlineNanos) throws InterruptedException {
        suspendIfDue();
        if (!signal.isDone()) {
            waiting.add(Thread.currentThread());
        }
        try {
            if (suspendedInWait.contains(Thread.currentThread())) {
                suspend();
            }
            return Wait.TIME.await(signal, deadlineNanos);
        } finally {
            waiting.remove(Thread.currentThread());
        }
    }

    private void suspendIfDue() {
        AtomicInteger left = callsLeft.get(Thread.currentThread());
        if (left != null && left.decrementAndGet() == 0) {
            suspend();
        }
    }

    private void suspend() {
        suspended.add(Thread.currentThread());
        resumed.join();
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
