package dev.holdfast.lock.testing;

import dev.holdfast.lock.spi.TimeSource;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;

/** Real time that refuses tasks or timers on demand, as a time source does while the heap is full. */
public final class RefusingTime implements TimeSource {
    private final AtomicInteger refusals = new AtomicInteger();
    private volatile boolean refusesTasks;
    private volatile boolean refusesTimers;

    /** Makes {@link #execute} throw an {@link InternalError}. JUnit would not survive an {@link OutOfMemoryError}. */
    public void refuseTasks() {
        refusesTasks = true;
    }

    /** Makes {@link #schedule} throw an {@link InternalError}. */
    public void refuseTimers() {
        refusesTimers = true;
    }

    /** Waits until something has been refused, and then accepts everything again. */
    public void recoverAfterARefusal() throws Exception {
        Wait.until("a task or timer is refused", () -> refusals.get() > 0);
        refusesTasks = false;
        refusesTimers = false;
        refusals.set(0);
    }

    @Override
    public long nanoTime() {
        return Wait.TIME.nanoTime();
    }

    @Override
    public Timer schedule(Runnable task, long atNanos) {
        refuseIf(refusesTimers);
        return Wait.TIME.schedule(task, atNanos);
    }

    @Override
    public void execute(Runnable task) {
        refuseIf(refusesTasks);
        Wait.TIME.execute(task);
    }

    @Override
    public boolean await(CompletableFuture<?> signal, long deadlineNanos) throws InterruptedException {
        return Wait.TIME.await(signal, deadlineNanos);
    }

    private void refuseIf(boolean refuse) {
        if (refuse) {
            refusals.incrementAndGet();
            throw new InternalError("refused by the test");
        }
    }
}
