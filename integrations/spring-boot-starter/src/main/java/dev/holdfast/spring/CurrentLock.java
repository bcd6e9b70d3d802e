package dev.holdfast.spring;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockClient;
import java.util.Collection;
import java.util.List;
import java.util.Optional;
import java.util.function.BiPredicate;
import java.util.function.Function;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Gives a {@link DistributedLock} method access to its lease, on the thread that runs the method. A method that returns
 * a {@code Mono} or {@code Flux} reads the lease in its body, not in an operator. A suspending function can read it
 * anywhere in its coroutine.
 */
public final class CurrentLock {
    private static final ThreadLocal<@Nullable Binding> REACTIVE = new ThreadLocal<>();

    /** The leases of a reactive call, and the number of blocking calls that enclose it on its thread. */
    record Binding(
            Collection<String> names,
            Function<String, @Nullable Lease> leases,
            BiPredicate<LockClient, String> holdsShared,
            int depth) {
        Binding(
                Collection<String> names,
                Function<String, @Nullable Lease> leases,
                BiPredicate<LockClient, String> holdsShared) {
            this(names, leases, holdsShared, ThreadScopes.current().running().size());
        }

        Binding onThisThread() {
            return new Binding(names, leases, holdsShared);
        }
    }

    private CurrentLock() {}

    /**
     * Returns the lease of the innermost annotated call. The starter releases it; do not close it.
     *
     * @throws IllegalStateException if no annotated call is running on this thread, or if that call holds several locks
     */
    public static Lease lease() {
        List<LockScope> running = ThreadScopes.current().running();
        Binding reactive = REACTIVE.get();
        if (running.isEmpty() && reactive == null) {
            throw new IllegalStateException("No @DistributedLock method is running on this thread."
                    + " Call it through its Spring bean, and read the lease before changing threads");
        }
        Collection<String> names = reactive != null && reactive.depth() == running.size()
                ? reactive.names()
                : running.get(0).names();
        if (names.size() != 1) {
            throw new IllegalStateException("The current call holds " + names.size() + " locks; use lease(name)");
        }
        return lease(names.iterator().next());
    }

    /**
     * Returns the lease of the named lock, which this or an enclosing annotated call holds.
     *
     * @throws IllegalStateException if this thread does not hold that lock through an annotation
     */
    public static Lease lease(String name) {
        ThreadScopes thread = ThreadScopes.current();
        Binding reactive = REACTIVE.get();
        Lease outer = reactive == null ? null : reactive.leases().apply(name);
        if (reactive != null
                && outer != null
                && reactive.depth() == thread.running().size()) {
            return outer;
        }
        return thread.holding(name)
                .map(scope -> scope.lease(name))
                .or(() -> Optional.ofNullable(outer))
                .orElseThrow(() -> new IllegalStateException("No @DistributedLock call on this thread holds " + name));
    }

    /** Returns whether a blocking or reactive call on this thread, or its transaction, holds the lock shared. */
    static boolean holdsShared(LockClient client, String name) {
        Binding reactive = REACTIVE.get();
        return (reactive != null && reactive.holdsShared().test(client, name))
                || ThreadScopes.current()
                        .holding(client, name)
                        .filter(scope -> scope.lease(name).isShared())
                        .isPresent();
    }

    /** Returns whether the reactive call that runs on this thread has the lease. */
    static boolean isInReactiveCall(Lease lease) {
        Binding reactive = REACTIVE.get();
        return reactive != null && lease.equals(reactive.leases().apply(lease.name()));
    }

    /** Sets the reactive call that runs on this thread, and returns the previous one. */
    static @Nullable Binding bind(@Nullable Binding binding) {
        Binding previous = REACTIVE.get();
        REACTIVE.set(binding);
        return previous;
    }

    static <T> T with(Binding binding, Supplier<T> action) {
        Binding previous = bind(binding);
        try {
            return action.get();
        } finally {
            bind(previous);
        }
    }
}
