package dev.holdfast.lock.internal.memory;

import dev.holdfast.lock.LockStatus;
import dev.holdfast.lock.ReleaseOutcome;
import dev.holdfast.lock.spi.AcquireAttempt;
import dev.holdfast.lock.spi.TimeSource;
import dev.holdfast.lock.spi.support.Deadlines;
import dev.holdfast.lock.spi.support.Mutex;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Predicate;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * The locks, wait queues, subscriptions and token counter of one namespace on a {@link MemoryServer}.
 *
 * <p>Every non-private method is one atomic server operation. Owners are compared by identity, because the client and
 * the server share a process. Durations are in nanoseconds.
 */
final class MemoryLockTable {
    /** The server's response to an acquire request. */
    sealed interface Response {}

    /** The requester holds the lock. */
    record Granted(long token) implements Response {}

    /** Another owner holds the lock, and its lease has this much time left. */
    record Busy(long remaining) implements Response {}

    /** The requester is in the queue. The entry expires one lease after its client has stopped waiting at it. */
    final class Waiter implements Response {
        final AcquireAttempt owner;
        /** Completes when the waiter gets the lock or loses its position. */
        final CompletableFuture<Void> dequeued = new CompletableFuture<>();

        private final long lease;
        private final SimulatedConnection link;
        private volatile boolean awaited;
        private volatile long lastAwaitedAt = time.nanoTime();

        private Waiter(AcquireAttempt owner, long lease, SimulatedConnection link) {
            this.owner = owner;
            this.lease = lease;
            this.link = link;
        }

        /** Stands in for the requests with which a real client keeps its entry alive. */
        void setAwaited(boolean awaited) {
            lastAwaitedAt = time.nanoTime();
            this.awaited = awaited;
        }

        private boolean isPresent() {
            return link.isUp() && (awaited || time.nanoTime() - lastAwaitedAt < lease);
        }
    }

    private final TimeSource time;
    private final Mutex mutex = new Mutex();
    /** Each list has one writer, or readers in the order of their tokens. */
    private final Map<String, List<StoredLock>> locks = new HashMap<>();

    private final Map<String, Deque<Waiter>> queues = new HashMap<>();
    private final Map<String, TimeSource.Timer> queueTimers = new HashMap<>();
    private final Map<String, List<Runnable>> subscribers = new HashMap<>();
    private long lastToken;

    MemoryLockTable(TimeSource time) {
        this.time = time;
    }

    /**
     * Grants the lock if no holder conflicts and nobody is queued. A repeated request by a holder restarts the lease and
     * keeps the token. Without {@code fair}, waiters queue only where readers are involved, so that neither mode starves.
     */
    Response acquire(AcquireAttempt owner, long lease, boolean fair, SimulatedConnection link) {
        String name = owner.name();
        return atomically(() -> {
            // A lease may have just expired, before its timer has served the queue.
            serveQueue(name);
            StoredLock own = heldBy(owner);
            if (own != null) {
                own.extend(lease);
                return new Granted(own.token);
            }
            if (admits(owner) && !queues.containsKey(name)) {
                return new Granted(grant(owner, lease).token);
            }
            return owner.mayQueue() && (fair || owner.shared() || isShared(name) || queues.containsKey(name))
                    ? enqueue(owner, lease, link)
                    : new Busy(remaining(name));
        });
    }

    /** Transfers the lock and returns the new token, or empty if neither owner holds it. Idempotent. */
    OptionalLong handOver(AcquireAttempt from, AcquireAttempt to, long lease) {
        return atomically(() -> {
            StoredLock granted = heldBy(to);
            if (granted != null) {
                granted.extend(lease);
                return OptionalLong.of(granted.token);
            }
            return remove(from.name(), owner -> owner == from)
                    ? OptionalLong.of(grant(to, lease).token)
                    : OptionalLong.empty();
        });
    }

    /** Extends the lease to at least this long from now, and returns whether the owner holds the lock. */
    boolean renew(AcquireAttempt owner, long lease) {
        return atomically(() -> {
            StoredLock held = heldBy(owner);
            if (held != null) {
                held.extend(lease);
            }
            return held != null;
        });
    }

    /** Makes the lease end this long from now, and returns whether the owner holds the lock. */
    boolean expireAfter(AcquireAttempt owner, long remaining) {
        List<Runnable> toNotify = new ArrayList<>();
        boolean owned = atomically(() -> {
            StoredLock held = heldBy(owner);
            if (held == null) {
                return false;
            }
            held.expiresAt = time.nanoTime() + remaining;
            serveQueue(owner.name());
            // Waiters that are not queued sleep until the earlier expiry time.
            toNotify.addAll(subscribers.getOrDefault(owner.name(), List.of()));
            return true;
        });
        toNotify.forEach(Runnable::run);
        return owned;
    }

    /** Removes the owner from the queue, and frees the lock if the owner holds it. */
    ReleaseOutcome release(AcquireAttempt owner) {
        return free(owner.name(), candidate -> candidate == owner, true)
                ? ReleaseOutcome.RELEASED
                : ReleaseOutcome.NOT_HELD;
    }

    /** Frees the lock if its holder matches, and returns whether it did. */
    boolean revoke(String name, Predicate<AcquireAttempt> holder) {
        return free(name, holder, false);
    }

    LockStatus inspect(String name) {
        return atomically(() -> new LockStatus(
                name,
                holders(name).stream().findFirst().map(StoredLock::describe),
                Optional.of(queues.getOrDefault(name, new ArrayDeque<>()).stream()
                        .map(waiter -> waiter.owner.id())
                        .toList())));
    }

    List<LockStatus.Holder> readers(String name) {
        return atomically(() -> holders(name).stream()
                .filter(held -> held.owner.shared())
                .map(StoredLock::describe)
                .toList());
    }

    List<LockStatus> heldLocks() {
        return atomically(() -> List.copyOf(locks.keySet()).stream()
                .map(this::inspect)
                .filter(status -> status.holder().isPresent())
                .toList());
    }

    boolean isHeld(String name) {
        return atomically(() -> !holders(name).isEmpty());
    }

    /** Calls the subscriber after each release of the lock, and returns an action that unsubscribes it. */
    Runnable subscribe(String name, Runnable subscriber) {
        update(() -> subscribers
                .computeIfAbsent(name, n -> new CopyOnWriteArrayList<>())
                .add(subscriber));
        return () -> update(() -> {
            List<Runnable> all = subscribers.get(name);
            if (all != null && all.remove(subscriber) && all.isEmpty()) {
                subscribers.remove(name);
            }
        });
    }

    /** Notifies every subscriber, because notifications may have been lost. */
    void notifyAllSubscribers() {
        atomically(() -> subscribers.values().stream().flatMap(List::stream).toList())
                .forEach(Runnable::run);
    }

    void setLastToken(long token) {
        update(() -> lastToken = token);
    }

    /** Raises the token counter to at least {@code floor}, and returns its value. */
    long raiseLastToken(long floor) {
        return atomically(() -> {
            lastToken = Math.max(lastToken, floor);
            return lastToken;
        });
    }

    /** Drops the queues, which no restart preserves, and optionally the locks and the token counter. */
    void crash(boolean loseData) {
        update(() -> {
            queues.values().forEach(queue -> queue.forEach(waiter -> waiter.dequeued.complete(null)));
            queues.clear();
            queueTimers.values().forEach(TimeSource.Timer::cancel);
            queueTimers.clear();
            if (loseData) {
                locks.clear();
                lastToken = 0;
            }
        });
    }

    /** Removes expired locks that were never released, because each one keeps its client reachable. */
    void removeExpired() {
        update(() -> List.copyOf(locks.keySet()).forEach(this::holders));
    }

    /** Returns the total number of held locks, queues and subscribed lock names. */
    int size() {
        removeExpired();
        return atomically(() -> locks.size() + queues.size() + subscribers.size());
    }

    private boolean free(String name, Predicate<AcquireAttempt> owner, boolean leaveQueue) {
        List<Runnable> toNotify;
        mutex.lock();
        try {
            Deque<Waiter> queue = queues.get(name);
            if (leaveQueue && queue != null && queue.removeIf(w -> owner.test(w.owner)) && queue.isEmpty()) {
                queues.remove(name);
            }
            boolean freed = remove(name, owner);
            serveQueue(name);
            if (!freed) {
                return false;
            }
            toNotify = subscribers.getOrDefault(name, List.of());
        } finally {
            mutex.unlock();
        }
        toNotify.forEach(Runnable::run);
        return true;
    }

    private Waiter enqueue(AcquireAttempt owner, long lease, SimulatedConnection link) {
        Deque<Waiter> queue = queues.computeIfAbsent(owner.name(), n -> new ArrayDeque<>());
        for (Waiter waiter : queue) {
            if (waiter.owner == owner) {
                return waiter;
            }
        }
        Waiter waiter = new Waiter(owner, lease, link);
        queue.add(waiter);
        serveQueue(owner.name());
        return waiter;
    }

    private StoredLock grant(AcquireAttempt owner, long lease) {
        StoredLock granted = new StoredLock(owner, ++lastToken, time.nanoTime() + lease);
        locks.computeIfAbsent(owner.name(), n -> new ArrayList<>(1)).add(granted);
        serveQueueLater(owner.name());
        return granted;
    }

    /** Grants the lock to the first waiters while no holder conflicts with them. */
    private void serveQueue(String name) {
        for (Deque<Waiter> queue; (queue = queues.get(name)) != null; ) {
            Waiter next = queue.element();
            boolean admitted = admits(next.owner);
            // An expired or unreachable waiter is dropped, because it would block the lock or hold readers back.
            if (!admitted && (next.isPresent() || !isShared(name))) {
                break;
            }
            queue.remove();
            if (queue.isEmpty()) {
                queues.remove(name);
            }
            if (admitted && next.isPresent()) {
                grant(next.owner, next.lease);
            }
            next.dequeued.complete(null);
        }
        serveQueueLater(name);
    }

    /** Serves the queue, if there is one, when a holder or a writer that holds readers back can next expire. */
    private void serveQueueLater(String name) {
        TimeSource.Timer previous = queueTimers.remove(name);
        if (previous != null) {
            previous.cancel();
        }
        Deque<Waiter> queue = queues.get(name);
        if (queue != null) {
            long delay = isShared(name) ? Math.min(remaining(name), queue.element().lease / 2) : remaining(name);
            queueTimers.put(name, time.schedule(() -> update(() -> serveQueue(name)), time.nanoTime() + delay));
        }
    }

    private boolean admits(AcquireAttempt owner) {
        return holders(owner.name()).isEmpty() || (owner.shared() && isShared(owner.name()));
    }

    private boolean isShared(String name) {
        List<StoredLock> holders = holders(name);
        return !holders.isEmpty() && holders.get(0).owner.shared();
    }

    /** Returns the time until the last holder's lease ends. */
    private long remaining(String name) {
        return holders(name).stream().mapToLong(StoredLock::remaining).reduce(0, Math::max);
    }

    private @Nullable StoredLock heldBy(AcquireAttempt owner) {
        for (StoredLock held : holders(owner.name())) {
            if (held.owner == owner) {
                return held;
            }
        }
        return null;
    }

    private boolean remove(String name, Predicate<AcquireAttempt> owner) {
        List<StoredLock> holders = holders(name);
        boolean removed = !holders.isEmpty() && holders.removeIf(held -> owner.test(held.owner));
        if (holders.isEmpty()) {
            locks.remove(name);
        }
        return removed;
    }

    /** Returns the holders whose leases have not expired, and forgets the others. */
    private List<StoredLock> holders(String name) {
        List<StoredLock> holders = locks.get(name);
        if (holders == null) {
            return List.of();
        }
        if (holders.removeIf(held -> held.remaining() <= 0) && holders.isEmpty()) {
            locks.remove(name);
        }
        return holders;
    }

    private <T> T atomically(Supplier<T> operation) {
        mutex.lock();
        try {
            return operation.get();
        } finally {
            mutex.unlock();
        }
    }

    private void update(Runnable operation) {
        mutex.lock();
        try {
            operation.run();
        } finally {
            mutex.unlock();
        }
    }

    /** The server's record of a holder, guarded by the table's mutex. */
    private final class StoredLock {
        final AcquireAttempt owner;
        final long token;
        long expiresAt;

        StoredLock(AcquireAttempt owner, long token, long expiresAt) {
            this.owner = owner;
            this.token = token;
            this.expiresAt = expiresAt;
        }

        long remaining() {
            return expiresAt - time.nanoTime();
        }

        /** Never shortens the lease. */
        void extend(long lease) {
            expiresAt = Deadlines.later(expiresAt, time.nanoTime() + lease);
        }

        LockStatus.Holder describe() {
            return new LockStatus.Holder(
                    owner.id(), OptionalLong.of(token), Optional.of(Duration.ofNanos(Math.max(0, remaining()))));
        }
    }
}
