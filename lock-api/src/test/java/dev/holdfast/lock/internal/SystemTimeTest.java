package dev.holdfast.lock.internal;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.ForkJoinPool;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;

class SystemTimeTest {
    private static final long LONG = TimeUnit.SECONDS.toNanos(10);

    /** Waiting for one signal for days, a second at a time, must not fill the heap. */
    @Test
    void aFinishedWaitLeavesNoCallbacksOnItsSignals() throws Exception {
        try (SystemTime time = new SystemTime()) {
            CompletableFuture<Void> signal = new CompletableFuture<>();
            assertThat(time.awaitAny(time.nanoTime(), signal, new CompletableFuture<>()))
                    .isFalse();
            assertThat(signal.getNumberOfDependents()).isZero();
            assertThat(time.awaitAny(time.nanoTime(), signal, CompletableFuture.completedFuture(1)))
                    .isTrue();
            assertThat(signal.getNumberOfDependents()).isZero();
        }
    }

    /** The other task could wait for a lock that the first is granted, which would deadlock. */
    @Test
    void aWaitingPoolThreadRunsNoOtherTask() throws Exception {
        ForkJoinPool pool = new ForkJoinPool(1);
        try (SystemTime time = new SystemTime()) {
            CompletableFuture<Thread> other = new CompletableFuture<>() {
                @Override
                public Executor defaultExecutor() {
                    return pool;
                }
            };
            Callable<Thread> waits = () -> {
                var unused = CompletableFuture.runAsync(() -> other.complete(Thread.currentThread()), pool);
                assertThat(time.await(other, time.nanoTime() + LONG)).isTrue();
                return Thread.currentThread();
            };
            assertThat(pool.submit(waits).get()).isNotSameAs(other.join());
        } finally {
            pool.shutdown();
        }
    }

    @Test
    void waitingWorksInAPoolThatCannotStartThreads() throws Exception {
        ForkJoinPool pool = new ForkJoinPool(
                1, ForkJoinPool.defaultForkJoinWorkerThreadFactory, null, false, 1, 1, 1, null, 1, TimeUnit.SECONDS);
        try (SystemTime time = new SystemTime()) {
            CompletableFuture<Void> signal = new CompletableFuture<>();
            Callable<Boolean> waits = () -> time.await(signal, time.nanoTime() + TimeUnit.MILLISECONDS.toNanos(5));
            assertThat(pool.submit(waits).get()).isFalse();
            assertThat(signal.getNumberOfDependents()).isZero();
        } finally {
            pool.shutdown();
        }
    }

    /** The threads outlive the request that happened to start them. */
    @Test
    void threadsInheritNothingFromTheThreadThatStartsThem() throws Exception {
        InheritableThreadLocal<String> tenant = new InheritableThreadLocal<>();
        tenant.set("A");
        try (SystemTime time = new SystemTime()) {
            CompletableFuture<Boolean> worker = new CompletableFuture<>();
            CompletableFuture<Boolean> timer = new CompletableFuture<>();
            time.execute(() -> worker.complete(tenant.get() == null));
            var unused = time.schedule(() -> timer.complete(tenant.get() == null), time.nanoTime());
            assertThat(worker.get(10, TimeUnit.SECONDS)).isTrue();
            assertThat(timer.get(10, TimeUnit.SECONDS)).isTrue();
        } finally {
            tenant.remove();
        }
    }

    @Test
    void aTaskIsRetriedUntilAThreadCanBeStarted() throws Exception {
        AtomicInteger threads = new AtomicInteger();
        try (SystemTime time = new SystemTime(task -> {
            // The factory fails in place of Thread.start(), which executors bypass from JDK 21 on.
            if (threads.incrementAndGet() <= 3) {
                throw new OutOfMemoryError("unable to create native thread");
            }
            return new Thread(task);
        })) {
            CompletableFuture<Boolean> run = new CompletableFuture<>();
            time.execute(() -> run.complete(true));
            assertThat(run.get(10, TimeUnit.SECONDS)).isTrue();
            assertThat(threads).hasValue(4);
        }
    }
}
