package dev.holdfast.micronaut.internal;

import io.micronaut.context.annotation.Requires;
import io.micronaut.test.context.TestContext;
import io.micronaut.test.context.TestExecutionListener;
import io.micronaut.transaction.TransactionOperations;
import jakarta.inject.Singleton;

/** Allows locks inside the transactions of {@code @MicronautTest}, which names them after the test or its fixture. */
@Singleton
@Requires(classes = {TestExecutionListener.class, TransactionOperations.class})
final class TestTransactions implements TestExecutionListener {
    private final Transactions transactions;

    TestTransactions(Transactions transactions) {
        this.transactions = transactions;
    }

    @Override
    public void beforeSetupTest(TestContext test) {
        transactions.ignore(test.getTestName());
    }

    @Override
    public void beforeTestExecution(TestContext test) {
        transactions.ignore(test.getTestName());
    }

    @Override
    public void beforeCleanupTest(TestContext test) {
        transactions.ignore(test.getTestName());
    }
}
