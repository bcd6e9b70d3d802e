package dev.holdfast.spring.internal.scope;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockClient;
import java.util.Collection;
import java.util.function.BiPredicate;
import java.util.function.Function;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** The leases of a reactive call that runs on a thread, and the number of blocking calls that enclose it there. */
public record ReactiveBinding(
        Collection<String> names,
        Function<String, @Nullable Lease> leases,
        BiPredicate<LockClient, String> holdsShared,
        int depth) {
    private static final ThreadLocal<@Nullable ReactiveBinding> CURRENT = new ThreadLocal<>();

    public ReactiveBinding(
            Collection<String> names,
            Function<String, @Nullable Lease> leases,
            BiPredicate<LockClient, String> holdsShared) {
        this(names, leases, holdsShared, ThreadScopes.current().running().size());
    }

    public ReactiveBinding onThisThread() {
        return new ReactiveBinding(names, leases, holdsShared);
    }

    /** Returns the reactive call that runs on this thread. */
    public static @Nullable ReactiveBinding current() {
        return CURRENT.get();
    }

    /** Returns whether a blocking or reactive call on this thread, or its transaction, holds the lock shared. */
    public static boolean threadHoldsShared(LockClient client, String name) {
        ReactiveBinding reactive = CURRENT.get();
        return (reactive != null && reactive.holdsShared().test(client, name))
                || ThreadScopes.current()
                        .holding(client, name)
                        .filter(scope -> scope.lease(name).isShared())
                        .isPresent();
    }

    /** Returns whether the reactive call that runs on this thread has the lease. */
    public static boolean isInReactiveCall(Lease lease) {
        ReactiveBinding reactive = CURRENT.get();
        return reactive != null && lease.equals(reactive.leases().apply(lease.name()));
    }

    /** Sets the reactive call that runs on this thread, and returns the previous one. */
    public static @Nullable ReactiveBinding bind(@Nullable ReactiveBinding binding) {
        ReactiveBinding previous = CURRENT.get();
        CURRENT.set(binding);
        return previous;
    }

    public static <T> T with(ReactiveBinding binding, Supplier<T> action) {
        ReactiveBinding previous = bind(binding);
        try {
            return action.get();
        } finally {
            bind(previous);
        }
    }
}
