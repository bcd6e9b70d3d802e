package dev.holdfast.micronaut.internal;

import io.micronaut.context.BeanContext;
import io.micronaut.context.annotation.Requires;
import io.micronaut.core.propagation.PropagatedContext;
import io.micronaut.transaction.TransactionOperations;
import io.micronaut.transaction.TransactionStatus;
import jakarta.inject.Singleton;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Stream;

/** The transactions of Micronaut Data. */
@Singleton
@Requires(classes = TransactionOperations.class)
final class Transactions {
    private final BeanContext beans;
    private final Set<String> testNames = ConcurrentHashMap.newKeySet();

    Transactions(BeanContext beans) {
        this.beans = beans;
    }

    /** Ignores the transactions of this name from now on. */
    void ignore(String testName) {
        testNames.add(testName);
    }

    /** Returns whether the thread has an active transaction that no test has begun. Creates no transaction manager. */
    @SuppressWarnings("rawtypes") // a class literal has no type arguments
    boolean isActive() {
        return beans.getActiveBeanRegistrations(TransactionOperations.class).stream()
                .anyMatch(manager -> isActive(manager.getBean()));
    }

    /**
     * The current status does not tell whether it has joined a transaction or suspended it. A suspension takes another
     * connection, so this method looks for the status that has begun a transaction on the current one.
     *
     * <p>An executor's task inherits the statuses. A completed one counts too: the task's statements would still use
     * its connection, and a refusal must not depend on which thread is faster.
     */
    private boolean isActive(TransactionOperations<?> manager) {
        Optional<? extends TransactionStatus<?>> current = manager.findTransactionStatus();
        return current.isPresent()
                && allStatuses(manager)
                        .filter(status -> status.isNewTransaction() && !isTest(status))
                        .anyMatch(status ->
                                status.getConnection() == current.get().getConnection());
    }

    private static Stream<TransactionStatus<?>> allStatuses(TransactionOperations<?> manager) {
        return PropagatedContext.getOrEmpty().getAllElements().stream()
                .flatMap(element ->
                        PropagatedContext.empty().plus(element).propagate(manager::findTransactionStatus).stream());
    }

    private boolean isTest(TransactionStatus<?> status) {
        String name = status.getTransactionDefinition().getName();
        return name != null && testNames.contains(name);
    }
}
