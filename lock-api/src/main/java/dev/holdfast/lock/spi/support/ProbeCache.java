package dev.holdfast.lock.spi.support;

import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.LockBackend.Observed;
import dev.holdfast.lock.spi.TimeSource;
import java.time.Duration;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * Probes the servers in the background and caches the latest snapshot with its guarantees.
 *
 * <p>A backend calls {@link #probePeriodically()} once it is open, {@link #invalidate()} whenever it may be talking to
 * a different server process, and {@link #awaitProbe} before it reports a grant. One probe runs at a time, and a failed
 * probe is retried until {@link #close()}: after a second, or after up to ten if it was slow.
 *
 * <p>If the time source refuses the retry, as it may while the heap
 * is full, the next call of {@link #observed()}, {@link #invalidate()} or {@link #awaitProbe} resumes probing.
 *
 * <p>This class is thread-safe. Only {@link #awaitProbe} blocks.
 *
 * @param <S> the immutable result of a probe
 */
public final class ProbeCache<S> {
    private static final System.Logger LOG = System.getLogger("dev.holdfast.lock.spi");
    /** Read at open, because a class whose initializer first runs while the heap is full stays unusable. */
    private static final System.Logger.Level LOG_LEVEL = System.Logger.Level.DEBUG;

    private static final long MIN_INTERVAL = Duration.ofSeconds(1).toNanos();
    private static final long MAX_INTERVAL = Duration.ofSeconds(10).toNanos();

    /** A probe of the servers; may block. */
    @FunctionalInterface
    public interface Probe {
        /** Reads the servers and passes the result to {@link ProbeCache#publish}. Is retried after any exception. */
        void run() throws BackendException, InterruptedException;
    }

    private record Entry<S>(S snapshot, Observed observed) {}

    private final TimeSource time;
    private final Function<S, Observed> guarantees;
    private final Probe probe;
    // Created once, because creating a lambda fails while the heap is full.
    private final Runnable probeTask = this::runProbe;
    private final Runnable timerTask = this::start;

    private volatile Entry<S> latest;
    /** Whether the latest guarantees differ from the baseline. */
    private volatile boolean changed;
    /** Whether no probe that started after the last call of {@link #invalidate()} has succeeded. */
    private volatile boolean outdated;
    /** Whether the next probe has no timer, because the time source threw. */
    private volatile boolean stalled;

    // Guards all writes to the fields above, and all access to those below.
    private final Mutex mutex = new Mutex();
    private Observed baseline;
    private @Nullable CompletableFuture<Boolean> awaited;
    private boolean running;
    private boolean requestedAgain;
    private boolean failed;
    /** Whether a caller is waiting for the probe after the running one, which must then start without a delay. */
    private boolean nextIsAwaited;

    private boolean periodic;
    private boolean closed;
    private TimeSource.@Nullable Timer timer;
    private long recheckAt;
    private long recheckInterval = MIN_INTERVAL;

    /**
     * Creates an idle cache.
     *
     * @param first the result of the probe at open, whose guarantees are the baseline
     * @param guarantees returns the guarantees of a snapshot
     */
    public ProbeCache(TimeSource time, S first, Function<S, Observed> guarantees, Probe probe) {
        this.time = Objects.requireNonNull(time, "time");
        this.guarantees = guarantees;
        this.probe = Objects.requireNonNull(probe, "probe");
        this.baseline = guarantees.apply(first);
        this.latest = new Entry<>(first, baseline);
        this.recheckAt = time.nanoTime();
    }

    /** Replaces the snapshot. A backend may also publish the result of a probe that it ran itself. */
    public void publish(S snapshot) {
        Observed observed = guarantees.apply(snapshot);
        mutex.run(() -> {
            // On JDK 17, a record's own equals() pins its class loader, and with it an undeployed application.
            boolean same = observed.effective().equals(latest.observed.effective())
                    && observed.reasons().equals(latest.observed.reasons());
            changed = !observed.effective().equals(baseline.effective());
            // The engine detects a change by object identity.
            latest = new Entry<>(snapshot, same ? latest.observed : observed);
            if (!same) {
                recheckInterval = MIN_INTERVAL;
                recheckAt = time.nanoTime();
            }
        });
    }

    /** Sets the guarantees at open, for a backend that creates this cache before it has connected. */
    public void setBaseline(Observed atOpen) {
        mutex.run(() -> {
            baseline = atOpen;
            changed = !latest.observed.effective().equals(atOpen.effective());
        });
    }

    /** Returns the latest snapshot. */
    public S snapshot() {
        return latest.snapshot;
    }

    /**
     * Returns the latest guarantees, as the same object until they change. While they differ from the baseline, calls
     * also trigger probes, so that a repair is noticed quickly: one second apart at first, and up to 10 seconds apart
     * while nothing changes.
     */
    public Observed observed() {
        if (stalled || (changed && mutex.get(this::takeRecheck))) {
            start();
        }
        return latest.observed;
    }

    private boolean takeRecheck() {
        long now = time.nanoTime();
        if (now - recheckAt < 0) {
            return false;
        }
        recheckAt = now + recheckInterval;
        recheckInterval = Math.min(2 * recheckInterval, MAX_INTERVAL);
        return true;
    }

    /** Probes every 10 seconds from now on, because configuration and replication change without a reconnect. */
    public void probePeriodically() {
        mutex.run(() -> {
            periodic = true;
            if (!running && timer == null) {
                schedule(MAX_INTERVAL);
            }
        });
    }

    /** Marks the snapshot as outdated and requests a probe that starts after this call. */
    public void invalidate() {
        boolean begun;
        mutex.lock();
        try {
            outdated = true;
            requestedAgain = true;
            begun = (!failed || stalled) && begin();
        } finally {
            mutex.unlock();
        }
        if (begun) {
            launch();
        }
    }

    /**
     * Waits until a probe that started after the last call of {@link #invalidate()} has succeeded, so that no lock is
     * granted on the strength of a probe of an earlier server process. Returns at once if the snapshot is current.
     *
     * @param deadline an instant of the time source
     * @return whether the snapshot is current; false at the deadline, or if this cache is closed
     */
    public boolean awaitProbe(long deadline) throws InterruptedException {
        if (!outdated) {
            return true;
        }
        CompletableFuture<Boolean> result;
        boolean begun;
        mutex.lock();
        try {
            if (closed || !outdated) {
                return !closed;
            }
            if (awaited == null) {
                awaited = new CompletableFuture<>();
            }
            result = awaited;
            // A caller is waiting, so skip the delay that follows a failed probe.
            nextIsAwaited = running && requestedAgain;
            begun = begin();
        } finally {
            mutex.unlock();
        }
        if (begun) {
            launch();
        }
        time.await(result, deadline);
        return result.getNow(false);
    }

    /** Stops probing. A probe that is running ends by itself. */
    public void close() {
        mutex.run(() -> {
            closed = true;
            outdated = true;
            stalled = false;
            cancelTimer();
            wakeWaiters(false);
        });
    }

    private void start() {
        boolean begun;
        mutex.lock();
        try {
            begun = begin();
        } finally {
            mutex.unlock();
        }
        if (begun) {
            launch();
        }
    }

    private void launch() {
        try {
            time.execute(probeTask);
        } catch (RuntimeException | Error noThread) {
            mutex.lock();
            try {
                running = false;
                failed = true;
                schedule(MIN_INTERVAL);
            } finally {
                mutex.unlock();
            }
        }
    }

    private void runProbe() {
        mutex.lock();
        try {
            if (closed) {
                return;
            }
            requestedAgain = false;
            nextIsAwaited = false;
        } finally {
            mutex.unlock();
        }
        long startedAt = time.nanoTime();
        boolean succeeded = false;
        try {
            probe.run();
            succeeded = true;
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        } catch (BackendException | RuntimeException | Error e) {
            LOG.log(LOG_LEVEL, "Probing the servers failed; retrying", e);
        } finally {
            if (finish(succeeded, time.nanoTime() - startedAt)) {
                launch();
            }
        }
    }

    /** Ends a probe, and returns whether the caller must launch the next one. */
    private boolean finish(boolean succeeded, long duration) {
        mutex.lock();
        try {
            running = false;
            failed = !succeeded;
            if (closed || (succeeded ? requestedAgain : nextIsAwaited)) {
                return begin();
            }
            if (failed || periodic) {
                // Probes that time out must not keep a slow server overloaded (rule X9).
                long retry = Math.max(MIN_INTERVAL, Math.min(MAX_INTERVAL, 4 * duration));
                schedule(failed ? retry : MAX_INTERVAL);
            }
            if (succeeded) {
                outdated = false;
                wakeWaiters(true);
            }
            return false;
        } finally {
            mutex.unlock();
        }
    }

    // The caller of the following methods holds the mutex.

    /** Returns whether the caller must launch a probe, after it has released the mutex. */
    private boolean begin() {
        if (running || closed) {
            return false;
        }
        running = true;
        stalled = false;
        cancelTimer();
        return true;
    }

    private void schedule(long delay) {
        try {
            timer = closed ? null : time.schedule(timerTask, time.nanoTime() + delay);
        } catch (RuntimeException | Error noTimer) {
            stalled = true;
        }
    }

    private void cancelTimer() {
        TimeSource.Timer pending = timer;
        timer = null;
        try {
            if (pending != null) {
                pending.cancel();
            }
        } catch (RuntimeException | Error notCancelled) {
            // The timer causes at most one extra probe.
        }
    }

    private void wakeWaiters(boolean current) {
        CompletableFuture<Boolean> waiters = awaited;
        awaited = null;
        if (waiters != null) {
            waiters.complete(current);
        }
    }
}
