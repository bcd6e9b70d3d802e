package dev.holdfast.quarkus.internal;

import jakarta.transaction.Status;
import jakarta.transaction.TransactionSynchronizationRegistry;

/** The JTA transaction of the current thread. */
public final class Transactions {
    static final Object BEGUN_BY_TEST = new Object();

    private Transactions() {}

    /** Returns whether the thread has a transaction that can still commit, and that no test has begun. */
    public static boolean isActive(TransactionSynchronizationRegistry registry) {
        return registry.getTransactionStatus() == Status.STATUS_ACTIVE && registry.getResource(BEGUN_BY_TEST) == null;
    }
}
