package dev.holdfast.lock.tck.internal.runner;

import dev.holdfast.lock.tck.internal.catalog.Check;
import dev.holdfast.lock.tck.internal.catalog.Exclusive;
import java.util.Comparator;
import java.util.Optional;
import org.junit.jupiter.api.MethodDescriptor;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.MethodOrdererContext;
import org.junit.jupiter.api.parallel.ExecutionMode;

/**
 * Orders {@link Exclusive} checks last, so that parallel checks do not repeatedly wait for them. Otherwise keeps
 * JUnit's default order, which may be random.
 */
public final class ExclusiveLastOrderer implements MethodOrderer {
    @Override
    public void orderMethods(MethodOrdererContext context) {
        if (context.getConfigurationParameter(DEFAULT_ORDER_PROPERTY_NAME)
                .filter(Random.class.getName()::equals)
                .isPresent()) {
            new Random().orderMethods(context);
        }
        context.getMethodDescriptors().sort(Comparator.comparing((MethodDescriptor method) -> {
            Check check = Catalog.check(method.getMethod());
            return check == null || check.isExclusive();
        }));
    }

    /** Leaves the execution mode to the test classes. */
    @Override
    public Optional<ExecutionMode> getDefaultExecutionMode() {
        return Optional.empty();
    }
}
