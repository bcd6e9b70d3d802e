package dev.holdfast.lock.internal.engine.task;

import dev.holdfast.lock.internal.BoundedExecutor;
import dev.holdfast.lock.internal.SystemTime;
import dev.holdfast.lock.spi.TimeSource;
import dev.holdfast.lock.spi.support.Deadlines;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;

/**
 * The executors and the incomplete futures of a client's asynchronous calls. Threads start on demand, also after the
 * client is closed, so that no task is dropped. This class is thread-safe.
 */
public final class AsyncPools {
    public static final int REQUEST_THREADS = 128;
    private static final int CALLBACK_THREADS = 2;
    private static final long CHECK_INTERVAL = Duration.ofMillis(10).toNanos();
    private static final long CLOSE_GRACE = Duration.ofMillis(100).toNanos();

    /** Gives each task a thread. */
    public final Executor threads;
    /** Runs tasks that do not block, in order. */
    public final BoundedExecutor dispatcher;
    /** Waits for a lazy client's connection, for one call after the other. */
    public final BoundedExecutor connecting;

    public final BoundedExecutor requests;
    /** Separate, so that hanging acquire requests cannot delay a release. */
    public final BoundedExecutor releases;
    /** Inspects the permits of a semaphore for a scan, which may itself occupy a request thread. */
    public final BoundedExecutor inspections;

    /** The number of calls in {@link #connecting}. Confined to the dispatcher. */
    private int connectingCalls;

    private final TimeSource time;
    private final BoundedExecutor callbacks;
    private final AtomicLong callbacksEnded = new AtomicLong();
    private final AtomicBoolean watching = new AtomicBoolean();
    private final Map<CompletableFuture<?>, Runnable> incomplete = new ConcurrentHashMap<>();

    public AsyncPools(TimeSource time) {
        this.time = time;
        threads = time instanceof SystemTime system ? system::executeAlways : time::execute;
        dispatcher = new BoundedExecutor(threads, 1);
        connecting = new BoundedExecutor(threads, 1);
        requests = new BoundedExecutor(threads, REQUEST_THREADS);
        releases = new BoundedExecutor(threads, REQUEST_THREADS);
        inspections = new BoundedExecutor(threads, REQUEST_THREADS);
        callbacks = new BoundedExecutor(threads, CALLBACK_THREADS);
    }

    public boolean hasConnectingCalls() {
        return connectingCalls > 0;
    }

    public void addConnectingCall() {
        connectingCalls++;
    }

    public void removeConnectingCall() {
        connectingCalls--;
    }

    /**
     * Runs application code, which may block. A thread per callback would start thousands when many calls end at once,
     * and a fixed pool could deadlock, so a thread is added whenever no callback has ended for a check interval.
     */
    public void callback(Runnable task) {
        callbacks.execute(() -> {
            task.run();
            callbacksEnded.incrementAndGet();
        });
        if (callbacks.isSaturated() && watching.compareAndSet(false, true)) {
            threads.execute(this::watchCallbacks);
        }
    }

    private void watchCallbacks() {
        do {
            long before = callbacksEnded.get();
            boolean hadBacklog = callbacks.backlog() > 0;
            pause(CHECK_INTERVAL);
            if (hadBacklog && callbacks.backlog() > 0 && callbacksEnded.get() == before) {
                threads.execute(callbacks::drain);
            }
            watching.set(false);
        } while (callbacks.backlog() > 0 && watching.compareAndSet(false, true));
    }

    /** Makes sure that closing the client completes the future, if necessary by running the action. */
    @SuppressWarnings("CollectionUndefinedEquality")
    public // futures are compared by identity
    void track(CompletableFuture<?> future, Runnable onClose) {
        incomplete.put(future, onClose);
        var unused = future.handle((value, failure) -> incomplete.remove(future));
    }

    /** Replaces the action of a future that is still tracked. */
    public void onClose(CompletableFuture<?> future, Runnable action) {
        incomplete.replace(future, action);
    }

    /**
     * Waits until the futures have completed, and at the deadline completes the rest (rule A2).
     *
     * @return whether the wait was interrupted
     */
    public boolean completeAll(long deadline) {
        boolean interrupted = awaitFutures(deadline);
        incomplete.values().forEach(this::callback);
        return awaitFutures(time.nanoTime() + CLOSE_GRACE) || interrupted;
    }

    /** Polls, because a callback on a future runs after the application's, which may block. */
    private boolean awaitFutures(long deadline) {
        boolean interrupted = false;
        while (!incomplete.keySet().stream().allMatch(CompletableFuture::isDone)
                && !Deadlines.hasPassed(time, deadline)) {
            interrupted |= pause(Math.min(CHECK_INTERVAL, deadline - time.nanoTime()));
        }
        return interrupted;
    }

    private boolean pause(long nanos) {
        return Waits.awaitUninterruptibly(time, new CompletableFuture<>(), time.nanoTime() + nanos);
    }
}
