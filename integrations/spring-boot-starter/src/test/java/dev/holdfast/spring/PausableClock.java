package dev.holdfast.spring;

import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.internal.memory.MemoryLockProvider;
import dev.holdfast.lock.spi.TimeSource;
import dev.holdfast.lock.testing.Wait;
import java.time.Duration;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicLong;

/** A real clock that can jump past every lease, like a paused process, and that counts one thread's readings. */
public final class PausableClock implements TimeSource {
    private final AtomicLong offset = new AtomicLong();
    private final ThreadLocal<AtomicLong> readings = ThreadLocal.withInitial(AtomicLong::new);

    /** Opens a client on a new memory backend with this clock. */
    public LockClient openClient() {
        return LockClient.open(new MemoryLockProvider(), LockOptions.parse("memory://" + UUID.randomUUID()), this);
    }

    /** Lets ten minutes pass, which expires the ordinary leases of the clients on this clock. */
    public void pause() {
        offset.addAndGet(Duration.ofMinutes(10).toNanos());
    }

    /** Returns how often the current thread has read the clock. Each check of a lease reads it. */
    long readings() {
        return readings.get().get();
    }

    @Override
    public long nanoTime() {
        readings.get().incrementAndGet();
        return Wait.TIME.nanoTime() + offset.get();
    }

    @Override
    public Timer schedule(Runnable task, long atNanos) {
        return Wait.TIME.schedule(task, atNanos - offset.get());
    }

    @Override
    public void execute(Runnable task) {
        Wait.TIME.execute(task);
    }

    @Override
    public boolean await(CompletableFuture<?> signal, long deadlineNanos) throws InterruptedException {
        return Wait.TIME.await(signal, deadlineNanos - offset.get());
    }
}
