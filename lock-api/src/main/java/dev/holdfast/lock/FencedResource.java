package dev.holdfast.lock;

import dev.holdfast.lock.internal.Labels;
import dev.holdfast.lock.internal.Names;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentMap;
import java.util.concurrent.locks.ReentrantLock;
import org.jspecify.annotations.Nullable;

/**
 * Guards a resource inside one process by rejecting calls with stale fencing tokens. A call is admitted if its token is
 * larger than every token seen before, or if it repeats the largest token from the same acquisition. This check at the
 * resource is what makes a lock safe; see Martin Kleppmann, <i>How to do distributed locking</i> (2016).
 *
 * <p><b>The check and the action are atomic only inside one process</b>, and only among calls on the same instance, which
 * run one at a time. A shared {@link Store} does not change this: a process can pause between the check and the action
 * while a newer holder writes from another process. If several processes use the resource, the resource itself must
 * check the token in the same transaction as the change, as in an SQL update with {@code WHERE last_token <= ?}. If the
 * lock server can lose data, also store and compare {@link Lease#id()}, because two acquisitions may then get the same
 * token.
 *
 * <p>If a write depends on a read, pass the read through {@link #admit} too. Earlier holders are rejected from then on,
 * so none of them can write between the two.
 *
 * <p>This class is thread-safe.
 */
public final class FencedResource {
    private final String name;
    private final Store store;
    private final ReentrantLock mutex = new ReentrantLock();

    /**
     * Creates a guard that keeps its fence in the given store.
     *
     * @param name the key of the resource in the store
     * @param store stores the newest fence; must be as durable as the resource
     */
    public FencedResource(String name, Store store) {
        this.name = Objects.requireNonNull(name, "name");
        this.store = Objects.requireNonNull(store, "store");
    }

    /** Creates a guard that keeps its fence in memory, for in-memory resources and tests. */
    public static FencedResource inMemory(String name) {
        return new FencedResource(name, new MemoryStore());
    }

    /**
     * Runs the action if the lease's token is admitted.
     *
     * @throws StaleTokenException if a larger token was seen, or the same token from another acquisition; the action
     *     does not run
     * @throws IllegalStateException if the lease has no token
     * @throws IllegalArgumentException if the lease is {@linkplain Lease#isShared() shared}
     */
    public <X extends Exception> void admit(Lease lease, Action<X> action) throws X {
        requireExclusive(lease.isShared());
        admit(lease.token(), lease.id(), action);
    }

    /**
     * Like {@link #admit(Lease, Action)}, but for a token received from a remote caller.
     *
     * @param acquisition the {@link Lease#id()} that came with the token
     * @throws IllegalArgumentException if the token is not positive, or the acquisition is shared
     */
    public <X extends Exception> void admit(long token, String acquisition, Action<X> action) throws X {
        if (token <= 0) {
            throw new IllegalArgumentException("token is " + token + "; fencing tokens are positive");
        }
        Fence offered = new Fence(token, acquisition);
        requireExclusive(Labels.isReader(acquisition));
        mutex.lock();
        try {
            advance(offered);
            action.run();
        } finally {
            mutex.unlock();
        }
    }

    private void requireExclusive(boolean shared) {
        if (shared) {
            throw new IllegalArgumentException("Resource " + Names.quoted(name) + " refuses a shared lease, whose token"
                    + " would fence out other valid readers. Take the lock exclusively to change the resource;"
                    + " docs/fencing.md#readers shows how to fence reads");
        }
    }

    private void advance(Fence offered) {
        while (true) {
            Fence newest = store.newest(name).orElse(null);
            if (offered.equals(newest)) {
                return;
            }
            if (newest != null && offered.token() <= newest.token()) {
                throw new StaleTokenException(name, offered.token(), newest.token());
            }
            if (store.replace(name, newest, offered)) {
                return;
            }
        }
    }

    /**
     * An operation on the resource.
     *
     * @param <X> the exception that the operation throws
     */
    @FunctionalInterface
    public interface Action<X extends Exception> {
        /** Performs the operation. */
        void run() throws X;
    }

    /**
     * Identifies the most recently admitted call.
     *
     * @param token the call's fencing token
     * @param acquisition the call's {@link Lease#id()}
     */
    public record Fence(long token, String acquisition) {
        /** Rejects a null acquisition. */
        public Fence {
            Objects.requireNonNull(acquisition, "acquisition");
        }
    }

    /** Stores the newest fence of each resource. Implementations must be thread-safe. */
    public interface Store {
        /** Returns the newest fence of the resource, or empty if it has none. */
        Optional<Fence> newest(String resource);

        /**
         * Atomically and durably replaces the newest fence if it equals {@code expected}. A null {@code expected}
         * matches a resource without a fence.
         *
         * @return whether the fence was replaced
         */
        boolean replace(String resource, @Nullable Fence expected, Fence fence);
    }

    private static final class MemoryStore implements Store {
        private final ConcurrentMap<String, Fence> fences = new ConcurrentHashMap<>();

        @Override
        public Optional<Fence> newest(String resource) {
            return Optional.ofNullable(fences.get(resource));
        }

        @Override
        public boolean replace(String resource, @Nullable Fence expected, Fence fence) {
            return expected == null
                    ? fences.putIfAbsent(resource, fence) == null
                    : fences.replace(resource, expected, fence);
        }
    }
}
