package dev.holdfast.lock.internal;

import dev.holdfast.lock.spi.TimeSource;
import java.util.Queue;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ForkJoinWorkerThread;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.SynchronousQueue;
import java.util.concurrent.ThreadFactory;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicInteger;

/** The system's monotonic clock. Its daemon threads start on demand and end when they are idle or it is closed. */
public final class SystemTime implements TimeSource, AutoCloseable {
    private final ThreadFactory threads;
    private final ThreadPoolExecutor workers;
    /** The tasks for which no thread could be started. The timer retries them, so no renewal or release is dropped. */
    private final Queue<Runnable> unstarted = new ConcurrentLinkedQueue<>();

    private final TimerThread timer =
            new TimerThread(System::nanoTime, daemons("holdfast-timer"), this::startUnstarted);

    /** Creates a time source with its own thread pools. The pools have no threads yet. */
    public SystemTime() {
        this(daemons("holdfast-worker"));
    }

    SystemTime(ThreadFactory threads) {
        TaskQueueWarmUp.runOnce();
        this.threads = threads;
        workers = new ThreadPoolExecutor(0, Integer.MAX_VALUE, 5, TimeUnit.SECONDS, new SynchronousQueue<>(), threads);
    }

    /** Returns the milliseconds since 1970, for display only. The wall clock can jump, so no decision may depend on it. */
    public static long wallClockMillis() {
        return System.currentTimeMillis();
    }

    /**
     * Creates threads that inherit no thread-locals from the request that happens to start them. Their context class
     * loader is that of the thread that opened the client.
     */
    private static ThreadFactory daemons(String name) {
        AtomicInteger number = new AtomicInteger();
        ClassLoader loader = Thread.currentThread().getContextClassLoader();
        return task -> {
            Thread thread = new Thread(null, task, name + "-" + number.incrementAndGet(), 0, false);
            thread.setContextClassLoader(loader);
            thread.setDaemon(true);
            return thread;
        };
    }

    @Override
    public long nanoTime() {
        return System.nanoTime();
    }

    @Override
    public Timer schedule(Runnable task, long atNanos) {
        return timer.schedule(task, atNanos);
    }

    @Override
    public void execute(Runnable task) {
        try {
            workers.execute(task);
        } catch (RejectedExecutionException closed) {
            // The client is closed, so the remaining background work is dropped.
        } catch (OutOfMemoryError noThread) {
            // The timer's thread must exist before the task is queued, so that a call that throws has queued nothing.
            timer.start();
            unstarted.add(task);
            timer.wakeUp();
        }
    }

    /** Like {@link #execute}, but runs the task after {@link #close()} too. Throws if no thread can be started. */
    public void executeEvenIfClosed(Runnable task) {
        try {
            workers.execute(task);
        } catch (RejectedExecutionException closed) {
            threads.newThread(task).start();
        }
    }

    /** Like {@link #executeEvenIfClosed}, but retries like {@link #execute} if no thread can be started. */
    public void executeAlways(Runnable task) {
        try {
            executeEvenIfClosed(task);
        } catch (OutOfMemoryError noThread) {
            execute(task);
        }
    }

    /** Returns whether tasks are left. */
    private boolean startUnstarted() {
        try {
            while (!unstarted.isEmpty()) {
                workers.execute(unstarted.peek());
                unstarted.poll();
            }
            return false;
        } catch (RejectedExecutionException | OutOfMemoryError noThread) {
            return true;
        }
    }

    @Override
    public boolean await(CompletableFuture<?> signal, long deadlineNanos) throws InterruptedException {
        if (Thread.currentThread() instanceof ForkJoinWorkerThread) {
            return awaitInPool(signal, deadlineNanos);
        }
        try {
            signal.get(Math.max(0, deadlineNanos - System.nanoTime()), TimeUnit.NANOSECONDS);
            return true;
        } catch (TimeoutException e) {
            return false;
        } catch (ExecutionException | CompletionException | CancellationException e) {
            return true;
        }
    }

    private static boolean awaitInPool(CompletableFuture<?> signal, long deadlineNanos) throws InterruptedException {
        CountDownLatch done = new CountDownLatch(1);
        CompletableFuture<?> waitEnded = new CompletableFuture<>();
        var unused = CompletableFuture.anyOf(signal, waitEnded).whenComplete((value, failure) -> done.countDown());
        try {
            Blocking.await(done, deadlineNanos - System.nanoTime());
            return signal.isDone();
        } finally {
            // The signal references this wait until one of the two futures completes.
            waitEnded.complete(null);
        }
    }

    /** Stops the timer at once, and lets running background tasks finish. */
    @Override
    public void close() {
        timer.close();
        workers.shutdown();
    }
}
