package dev.holdfast.lock.internal.engine.state;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LeaseLostException;
import dev.holdfast.lock.LeaseState;
import dev.holdfast.lock.internal.BoundedExecutor;
import dev.holdfast.lock.internal.Names;
import dev.holdfast.lock.internal.engine.request.EngineErrors;
import dev.holdfast.lock.internal.engine.task.BackgroundLog;
import dev.holdfast.lock.internal.engine.task.MaintenanceLoop;
import dev.holdfast.lock.spi.TimeSource;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The threads that are between {@code lock()} and {@code unlock()} of a client's {@code Lock} views, by lock name.
 *
 * <p>Such a thread cannot see its lease, so it keeps the client's conflicting threads out until it unlocks or dies,
 * even if the lease is lost (rule E2). This class is thread-safe.
 */
public final class ViewHolds implements MaintenanceLoop.Job {
    private static final long LIVENESS_CHECK_INTERVAL = Duration.ofMillis(250).toNanos();
    private static final int RELEASE_THREADS = 4;

    /** One thread's holds of the read and write views of a lock. They all rest on the lease of the first. */
    public static final class Holder {
        final Thread thread = Thread.currentThread();
        public final CompletableFuture<Void> left = new CompletableFuture<>();
        final Lease lease;
        final LeaseHandle handle;
        final AtomicBoolean reported = new AtomicBoolean();
        // Used only by the holding thread.
        int reads;
        int writes;

        Holder(Lease lease, LeaseHandle handle) {
            this.lease = lease;
            this.handle = handle;
        }

        /** Explains why a holder whose lease has ended keeps other callers out. */
        public String explain() {
            return "Thread " + Names.quoted(thread.getName()) + " has not unlocked its view of lock "
                    + Names.quoted(handle.name()) + ", whose lease has ended (" + handle.lossDetail("it was released")
                    + "). This client cannot grant the lock until that thread calls unlock(); call it in a finally"
                    + " block, also after a loss";
        }

        void add(boolean shared, int holds) {
            if (shared) {
                reads += holds;
            } else {
                writes += holds;
            }
        }
    }

    private final TimeSource time;
    private final MaintenanceLoop loop;
    private final BackgroundLog log;
    private final BoundedExecutor releases;
    /** The lists are immutable and not empty. Only readers share one. */
    private final Map<String, List<Holder>> holders = new ConcurrentHashMap<>();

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
     * Reenters the lock if the current thread holds one of its views, and returns whether it did.
     *
     * @throws LeaseLostException if that thread's lease is lost
     * @throws IllegalStateException if a reader asks to write
     */
    public boolean reenter(String name, boolean shared) {
        Holder holder = find(name, other -> other.thread == Thread.currentThread());
        if (holder == null) {
            return false;
        }
        if (!shared && holder.handle.isShared()) {
            throw EngineErrors.upgrade(name);
        }
        if (!holder.lease.isHeld()) {
            throw new LeaseLostException(holder.explain());
        }
        holder.add(shared, 1);
        return true;
    }

    /** Returns the lease of a thread that holds a view of the lock, or null if none does. */
    public @Nullable Lease lease(String name) {
        Holder holder = find(name, any -> true);
        return holder == null ? null : holder.lease;
    }

    /** Ends one hold of the current thread. Returns the lease to release if that was its last hold, and else null. */
    public @Nullable Lease exit(String name, boolean shared) {
        Holder holder = find(name, other -> other.thread == Thread.currentThread());
        if (holder == null || (shared ? holder.reads : holder.writes) == 0) {
            throw new IllegalMonitorStateException("The current thread does not hold "
                    + (shared ? "the read view of lock " : "lock ") + Names.quoted(name));
        }
        holder.add(shared, -1);
        if (holder.reads > 0 || holder.writes > 0) {
            return null;
        }
        remove(holder);
        return holder.lease;
    }

    /** Returns another thread that holds a view in conflict with this mode although its lease has ended, or null. */
    public @Nullable Holder staleHolder(String name, boolean shared) {
        return find(name, other -> conflicts(other, shared) && other.handle.state() != LeaseState.HELD);
    }

    /** Warns once about a holder that keeps a caller out although its lease has ended. */
    public void reportIfStale(Holder holder) {
        if (holder.handle.state() == LeaseState.LOST && !holder.reported.getAndSet(true)) {
            log.log(System.Logger.Level.WARNING, holder.explain());
        }
    }

    /** Returns another thread that holds a conflicting view under an earlier grant than this lease's, or null. */
    public @Nullable Holder earlierHolder(LeaseHandle granted) {
        return find(
                granted.name(),
                other -> conflicts(other, granted.isShared())
                        && !other.handle.id().equals(granted.id()));
    }

    private static boolean conflicts(Holder holder, boolean shared) {
        return holder.thread != Thread.currentThread() && !(shared && holder.handle.isShared());
    }

    private @Nullable Holder find(String name, Predicate<Holder> condition) {
        return first(holders.get(name), condition);
    }

    private static @Nullable Holder first(@Nullable List<Holder> holders, Predicate<Holder> condition) {
        return holders == null
                ? null
                : holders.stream().filter(condition).findFirst().orElse(null);
    }

    /** Makes the current thread a holder of the view and returns null, or returns a thread that still keeps it out. */
    public @Nullable Holder enter(Lease lease, LeaseHandle handle, boolean shared) {
        Holder entering = new Holder(lease, handle);
        entering.add(shared, 1);
        Predicate<Holder> inTheWay = other -> conflicts(other, handle.isShared());
        try {
            List<Holder> inside = holders.merge(
                    handle.name(),
                    List.of(entering),
                    (present, added) -> first(present, inTheWay) != null
                            ? present
                            : Stream.concat(present.stream(), added.stream()).toList());
            loop.runBy(time.nanoTime() + LIVENESS_CHECK_INTERVAL);
            return first(inside, inTheWay);
        } catch (Throwable e) {
            remove(entering);
            throw e;
        }
    }

    /** Removes the holder of this lease, if there is one. */
    public void remove(LeaseHandle handle) {
        Holder holder = find(handle.name(), other -> other.handle.equals(handle));
        if (holder != null) {
            remove(holder);
        }
    }

    private void remove(Holder holder) {
        holders.computeIfPresent(holder.handle.name(), (name, present) -> {
            List<Holder> rest =
                    present.stream().filter(other -> other != holder).toList();
            return rest.isEmpty() ? null : rest;
        });
        holder.left.complete(null);
    }

    /** Releases the locks of threads that have died. */
    @Override
    public long run(long now) {
        if (now - nextCheckAt >= 0) {
            for (Holder holder : holders.values().stream().flatMap(List::stream).toList()) {
                // The thread may have unlocked since the list was copied. Once it has ended, it can no longer unlock.
                if (!holder.thread.isAlive() && !holder.left.isDone()) {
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
