package dev.holdfast.lock.tck.internal.runner;

import dev.holdfast.lock.tck.internal.catalog.Check;
import dev.holdfast.lock.tck.internal.catalog.Exclusive;
import java.lang.reflect.Method;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.parallel.ResourceAccessMode;
import org.junit.jupiter.api.parallel.ResourceLocksProvider;

/**
 * Keeps {@link Exclusive} checks from running in parallel with checks that share servers.
 *
 * <p>Exclusive checks may run in parallel with each other, because {@link HarnessPool} gives each its own servers.
 * JUnit has no lock that admits many tests of either one kind or the other. Each exclusive check therefore has its own
 * write lock, and every sharing check takes all of these as read locks.
 */
public final class CheckResourceLocks implements ResourceLocksProvider {
    private static final String PREFIX = CheckResourceLocks.class.getName() + ".";
    /** The common lock of checks that need all servers, which would only wait for each other in the pool. */
    private static final String ALL = PREFIX + "all";

    private static final Set<Lock> READERS = Stream.concat(
                    Stream.of(ALL),
                    Catalog.checks().stream().filter(Check::isExclusive).map(CheckResourceLocks::key))
            .distinct()
            .map(key -> new Lock(key, ResourceAccessMode.READ))
            .collect(Collectors.toUnmodifiableSet());

    @Override
    public Set<Lock> provideForMethod(List<Class<?>> enclosing, Class<?> testClass, Method method) {
        Check check = Catalog.check(method);
        return check != null && !check.isExclusive()
                ? READERS
                : Set.of(new Lock(key(check), ResourceAccessMode.READ_WRITE));
    }

    private static String key(@Nullable Check check) {
        return check == null || check.isExclusiveInProcess() ? ALL : PREFIX + check.name();
    }
}
