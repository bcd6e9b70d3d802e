package dev.holdfast.lock.internal.engine;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LeaseState;
import dev.holdfast.lock.internal.BoundedExecutor;
import dev.holdfast.lock.internal.Names;
import dev.holdfast.lock.spi.TimeSource;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;

/**
 * The threads that are between {@code lock()} and {@code unlock()} of a client's {@code Lock} views, by lock name.
 *
 * <p>Such a thread cannot see its lease, so it keeps the client's other threads out until it unlocks or dies, even if
 * the lease is lost (rule E2). This class is thread-safe.
 */
final class ViewHolds implements MaintenanceLoop.Job {
    private static final long LIVENESS_CHECK_INTERVAL = Duration.ofMillis(250).toNanos();
    private static final int RELEASE_THREADS = 4;

    /** One thread's hold of a view. */
    static final class Holder {
        final Thread thread = Thread.currentThread();
        final CompletableFuture<Void> left = new CompletableFuture<>();
        final Lease lease;
        final LeaseHandle handle;
        /** Used only by the holding thread. */
        int count = 1;

        Holder(Lease lease, LeaseHandle handle) {
            this.lease = lease;
            this.handle = handle;
        }
    }

    private final TimeSource time;
    private final MaintenanceLoop loop;
    private final BackgroundLog log;
    private final BoundedExecutor releases;
    private final Map<String, Holder> holders = new ConcurrentHashMap<>();

    /** Used only by the loop's thread. */
    private long nextCheckAt;

    ViewHolds(TimeSource time, MaintenanceLoop loop, BackgroundLog log) {
        this.time = time;
        this.loop = loop;
        this.log = log;
        this.releases = new BoundedExecutor(time, RELEASE_THREADS);
        this.nextCheckAt = time.nanoTime();
    }

    /**
     * Reenters the view if the current thread holds it, and returns whether it did.
     *
     * @throws dev.holdfast.lock.LeaseLostException if that thread's lease is lost
     */
    boolean reenter(String name) {
        Holder holder = holders.get(name);
        if (holder == null || holder.thread != Thread.currentThread()) {
            return false;
        }
        holder.lease.ensureHeld();
        holder.count++;
        return true;
    }

    /** Ends one hold of the current thread. Returns the lease to release if that was its last hold, and else null. */
    @Nullable
    Lease exit(String name) {
        Holder holder = holders.get(name);
        if (holder == null || holder.thread != Thread.currentThread()) {
            throw new IllegalMonitorStateException("The current thread does not hold lock " + Names.quoted(name));
        }
        if (--holder.count > 0) {
            return null;
        }
        remove(holder);
        return holder.lease;
    }

    /** Returns another thread that holds the view although its lease has ended, or null. */
    @Nullable
    Holder staleHolder(String name) {
        Holder holder = holders.get(name);
        return holder != null && holder.thread != Thread.currentThread() && holder.handle.state() != LeaseState.HELD
                ? holder
                : null;
    }

    /** Returns another thread that holds the view under an earlier grant than this lease's, or null. */
    @Nullable
    Holder earlierHolder(LeaseHandle granted) {
        Holder holder = holders.get(granted.name());
        return holder != null
                        && holder.thread != Thread.currentThread()
                        && !holder.handle.id().equals(granted.id())
                ? holder
                : null;
    }

    /** Makes the current thread the view's holder and returns null, or returns the thread that still holds it. */
    @Nullable
    Holder enter(Lease lease, LeaseHandle handle) {
        Holder entering = new Holder(lease, handle);
        try {
            Holder other = holders.putIfAbsent(handle.name(), entering);
            loop.runBy(time.nanoTime() + LIVENESS_CHECK_INTERVAL);
            return other;
        } catch (Throwable e) {
            remove(entering);
            throw e;
        }
    }

    /** Removes the holder of this lease, if there is one. */
    void remove(LeaseHandle handle) {
        Holder holder = holders.get(handle.name());
        if (holder != null && holder.handle.equals(handle)) {
            remove(holder);
        }
    }

    private void remove(Holder holder) {
        holders.remove(holder.handle.name(), holder);
        holder.left.complete(null);
    }

    /** Releases the locks of threads that have died. */
    @Override
    public long run(long now) {
        if (now - nextCheckAt >= 0) {
            for (Holder holder : holders.values()) {
                if (!holder.thread.isAlive()) {
                    log.log(
                            System.Logger.Level.WARNING,
                            "Thread " + Names.quoted(holder.thread.getName()) + " ended without unlocking lock "
                                    + holder.handle + "; releasing it now. Call unlock() in a finally block");
                    releases.execute(holder.handle::release);
                    remove(holder);
                }
            }
            nextCheckAt = now + LIVENESS_CHECK_INTERVAL;
        }
        return holders.isEmpty() ? MaintenanceLoop.NEVER : nextCheckAt - now;
    }
}
