package dev.holdfast.lock.internal.engine.task;

import dev.holdfast.lock.internal.Log;
import dev.holdfast.lock.internal.engine.request.RequestSpec;
import dev.holdfast.lock.spi.TimeSource;
import dev.holdfast.lock.spi.support.Deadlines;
import dev.holdfast.lock.spi.support.Mutex;
import java.time.Duration;
import java.util.Arrays;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Runs a client's recurring jobs, such as starting renewals, on one background thread. This class is thread-safe.
 *
 * <p>A chain of timers breaks for good when one link throws, and while the heap is full no new timer or thread can be
 * created. This loop therefore keeps its thread while the client is in use, and repeats whatever has failed. Only on a
 * test clock that runs its tasks on the calling thread does it use timers instead.
 */
public final class MaintenanceLoop {
    /** The delay that a job returns if it has nothing to do. */
    public static final long NEVER = RequestSpec.UNLIMITED;

    private static final long RETRY_DELAY = Duration.ofMillis(50).toNanos();
    private static final long IDLE_CHECK_INTERVAL = Duration.ofSeconds(10).toNanos();
    private static final long FAILURE_LOG_INTERVAL = Duration.ofSeconds(10).toNanos();

    /** A job. It runs whenever the loop wakes up, must not block, and is repeated shortly if it throws. */
    public interface Job {
        /** Returns the nanoseconds from {@code now} until the job must run again, or {@link #NEVER}. */
        long run(long now);
    }

    private final TimeSource time;
    private final Mutex mutex = new Mutex();
    private final CompletableFuture<Void> closed = new CompletableFuture<>();
    private final AtomicBoolean inTimer = new AtomicBoolean();
    private volatile Job[] jobs = {this::runRepairs};
    private volatile BooleanSupplier inUse = () -> false;

    // Written under the mutex.
    private volatile boolean scheduled;
    private volatile long runAt;
    private boolean hasThread;
    private boolean usesTimers;
    private volatile @Nullable Thread startingThread;
    private @Nullable CompletableFuture<Void> rescheduled;
    private @Nullable Repairable firstToRepair;

    /** Used only by the loop's thread. */
    private long nextFailureLogAt;

    public MaintenanceLoop(TimeSource time) {
        this.time = time;
        this.nextFailureLogAt = time.nanoTime();
    }

    public void add(Job job) {
        mutex.run(() -> {
            Job[] extended = Arrays.copyOf(jobs, jobs.length + 1);
            extended[jobs.length] = job;
            jobs = extended;
        });
    }

    /** Keeps the thread, even while no job is due, for as long as other threads may need a repair. */
    public void keepThreadWhile(BooleanSupplier condition) {
        inUse = condition;
    }

    /** Makes sure that the loop has a thread, before the caller begins work that may need a repair. */
    public void start(long now) {
        runBy(now + IDLE_CHECK_INTERVAL);
    }

    /** Makes the jobs run no later than this instant. Allocates and throws only if the loop has no thread. */
    public void runBy(long instant) {
        if (scheduled && instant - runAt >= 0) {
            return;
        }
        mutex.lock();
        try {
            if (!hasThread && !closed.isDone()) {
                startThread();
            }
            if (!scheduled || instant - runAt < 0) {
                runAt = instant;
                scheduled = true;
                if (usesTimers) {
                    time.schedule(this::onTimer, instant);
                } else if (rescheduled != null) {
                    rescheduled.complete(null);
                }
            }
        } finally {
            mutex.unlock();
        }
    }

    private void startThread() {
        startingThread = Thread.currentThread();
        try {
            time.execute(this::work);
        } finally {
            startingThread = null;
        }
        hasThread = true;
    }

    private void onTimer() {
        if (!scheduled || !Deadlines.hasPassed(time, runAt) || closed.isDone()) {
            return;
        }
        if (inTimer.getAndSet(true)) {
            time.schedule(this::onTimer, time.nanoTime() + RETRY_DELAY);
        } else {
            runJobs();
            inTimer.set(false);
        }
    }

    /** Takes over work whose thread has failed. Never throws. */
    public void repair(Repairable work) {
        push(work);
        try {
            runBy(time.nanoTime() + RETRY_DELAY);
        } catch (Throwable noThread) {
            // The client's next call starts the loop.
        }
    }

    private void push(Repairable work) {
        mutex.lock();
        try {
            if (!work.awaitsRepair) {
                work.awaitsRepair = true;
                work.nextToRepair = firstToRepair;
                firstToRepair = work;
            }
        } finally {
            mutex.unlock();
        }
    }

    private @Nullable Repairable pop() {
        mutex.lock();
        try {
            Repairable work = firstToRepair;
            if (work != null) {
                firstToRepair = work.nextToRepair;
                work.nextToRepair = null;
                work.awaitsRepair = false;
            }
            return work;
        } finally {
            mutex.unlock();
        }
    }

    private long runRepairs(long unusedNow) {
        for (Repairable work; (work = pop()) != null; ) {
            try {
                work.repair();
            } catch (Throwable e) {
                push(work);
                throw e;
            }
        }
        return NEVER;
    }

    private void work() {
        if (startingThread == Thread.currentThread()) {
            usesTimers = true;
            return;
        }
        try {
            repeatJobs();
        } catch (Throwable e) {
            // Even the pause has failed. The client's next call starts a new thread.
            mutex.lock();
            hasThread = false;
            scheduled = false;
            mutex.unlock();
        }
    }

    private void repeatJobs() {
        boolean failed = false;
        while (!closed.isDone()) {
            try {
                if (failed) {
                    time.await(closed, time.nanoTime() + RETRY_DELAY);
                } else if (!awaitNextRun()) {
                    return;
                }
                failed = !closed.isDone() && !runJobs();
            } catch (Throwable e) {
                // Waiting on the time source allocates, and parking does not.
                LockSupport.parkNanos(RETRY_DELAY);
                failed = true;
            }
        }
    }

    /** Waits until the jobs are due. Returns false, and gives up the thread, if none is scheduled. */
    private boolean awaitNextRun() throws InterruptedException {
        while (true) {
            CompletableFuture<Void> signal = new CompletableFuture<>();
            mutex.lock();
            try {
                if (!scheduled || closed.isDone()) {
                    hasThread = false;
                    return false;
                }
                rescheduled = signal;
            } finally {
                mutex.unlock();
            }
            if (Deadlines.hasPassed(time, runAt) || !time.await(signal, runAt)) {
                return true;
            }
        }
    }

    /** Runs each job, even if another one fails. Returns whether all succeeded. */
    private boolean runJobs() {
        mutex.lock();
        // Cleared first: work that arrives from here on either is seen by the jobs or schedules the next run itself.
        scheduled = false;
        mutex.unlock();
        long now = time.nanoTime();
        long delay = NEVER;
        boolean succeeded = true;
        for (Job job : jobs) {
            try {
                delay = Math.min(delay, job.run(now));
            } catch (Throwable e) {
                succeeded = false;
                if (now - nextFailureLogAt >= 0) {
                    nextFailureLogAt = now + FAILURE_LOG_INTERVAL;
                    Log.taskFailed(e);
                }
            }
        }
        if (delay != NEVER) {
            runBy(now + delay);
        } else if (inUse.getAsBoolean()) {
            start(now);
        }
        return succeeded;
    }

    /** Ends the loop for good. */
    public void close() {
        mutex.run(() -> {
            closed.complete(null);
            if (rescheduled != null) {
                rescheduled.complete(null);
            }
        });
    }
}
