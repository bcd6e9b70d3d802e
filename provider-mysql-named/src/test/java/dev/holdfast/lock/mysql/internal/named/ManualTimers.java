package dev.holdfast.lock.mysql.internal.named;

import dev.holdfast.lock.spi.TimeSource;
import dev.holdfast.lock.testing.Wait;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicInteger;

/**
 * A real clock on which timers never fire, and a wait times out only when the test says so. Queued requests then form
 * the same batch however slow the machine is, and no background statement gets between them.
 */
final class ManualTimers implements TimeSource {
    private static final Duration LIMIT = Duration.ofSeconds(30);

    private final Map<Long, CompletableFuture<Void>> expired = new ConcurrentHashMap<>();
    private final AtomicInteger tasks = new AtomicInteger();

    /** Makes every wait of the thread time out from now on. */
    void expire(Thread thread) {
        signalOf(thread).complete(null);
    }

    private CompletableFuture<Void> signalOf(Thread thread) {
        return expired.computeIfAbsent(thread.getId(), id -> new CompletableFuture<>());
    }

    int tasksStarted() {
        return tasks.get();
    }

    @Override
    public long nanoTime() {
        return Wait.TIME.nanoTime();
    }

    @Override
    public Timer schedule(Runnable task, long atNanos) {
        return () -> {};
    }

    @Override
    public void execute(Runnable task) {
        tasks.incrementAndGet();
        Wait.TIME.execute(task);
    }

    @Override
    public boolean await(CompletableFuture<?> signal, long deadlineNanos) throws InterruptedException {
        Wait.TIME.awaitAny(Wait.in(LIMIT), signal, signalOf(Thread.currentThread()));
        return signal.isDone();
    }
}
