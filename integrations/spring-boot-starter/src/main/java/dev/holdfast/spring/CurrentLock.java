package dev.holdfast.spring;

import dev.holdfast.lock.Lease;
import dev.holdfast.spring.internal.scope.LockScope;
import dev.holdfast.spring.internal.scope.ReactiveBinding;
import dev.holdfast.spring.internal.scope.ThreadScopes;
import java.util.Collection;
import java.util.List;
import java.util.Optional;

/**
 * Gives a {@link DistributedLock} method access to its lease, on the thread that runs the method. A method that returns
 * a {@code Mono} or {@code Flux} reads the lease in its body, not in an operator. A suspending function can read it
 * anywhere in its coroutine.
 */
public final class CurrentLock {
    private CurrentLock() {}

    /**
     * Returns the lease of the innermost annotated call. The starter releases it; do not close it.
     *
     * @throws IllegalStateException if no annotated call is running on this thread, or if that call holds several locks
     */
    public static Lease lease() {
        List<LockScope> running = ThreadScopes.current().running();
        ReactiveBinding reactive = ReactiveBinding.current();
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
        ReactiveBinding reactive = ReactiveBinding.current();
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
}
