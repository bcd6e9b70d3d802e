package dev.holdfast.quarkus.internal;

import io.quarkus.narayana.jta.runtime.test.TestTransactionCallback;
import jakarta.enterprise.inject.spi.CDI;
import jakarta.transaction.TransactionSynchronizationRegistry;

/** Marks each transaction that {@code @TestTransaction} begins. Quarkus finds this class with the service loader. */
public final class TestTransactionMarker implements TestTransactionCallback {
    @Override
    public void postBegin() {
        CDI.current()
                .select(TransactionSynchronizationRegistry.class)
                .get()
                .putResource(Transactions.BEGUN_BY_TEST, true);
    }

    @Override
    public void preRollback() {}
}
