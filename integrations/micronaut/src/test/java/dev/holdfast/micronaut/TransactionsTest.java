package dev.holdfast.micronaut;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalStateException;

import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockRequest;
import io.micronaut.context.annotation.Property;
import io.micronaut.core.propagation.PropagatedContext;
import io.micronaut.test.extensions.junit5.annotation.MicronautTest;
import io.micronaut.transaction.TransactionDefinition;
import io.micronaut.transaction.TransactionDefinition.Propagation;
import io.micronaut.transaction.TransactionOperations;
import jakarta.inject.Inject;
import java.sql.Connection;
import java.util.List;
import java.util.concurrent.Callable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Each test runs inside its own transaction. */
@MicronautTest
@Property(name = "holdfast.uri", value = "memory:")
@Property(name = "datasources.default.url", value = "jdbc:h2:mem:transactions")
class TransactionsTest {
    private static final LockRequest LOCK = LockRequest.of("lock").reentrant();

    @Inject
    LockClient locks;

    @Inject
    TransactionOperations<Connection> transactions;

    @BeforeEach
    @AfterEach
    void fixtureTakesTheLock() throws InterruptedException {
        assertThat(take(LOCK)).isTrue();
    }

    @ParameterizedTest
    @ValueSource(
            strings = {"REQUIRES_NEW", "REQUIRES_NEW REQUIRED", "REQUIRES_NEW NESTED", "NOT_SUPPORTED REQUIRES_NEW"})
    void lockInsideATransactionIsRefused(String propagations) {
        assertThatIllegalStateException()
                .isThrownBy(() -> within(propagations, () -> take(LOCK)))
                .withMessageContaining("Take the lock before the transaction begins");
    }

    @ParameterizedTest
    @ValueSource(strings = {"REQUIRED", "REQUIRES_NEW NOT_SUPPORTED", "REQUIRES_NEW NOT_SUPPORTED SUPPORTS"})
    void lockInTheTestsTransactionOrInNoneIsGranted(String propagations) {
        assertThat(within(propagations, () -> take(LOCK))).isTrue();
    }

    @Test
    void reentryAndRequestThatIgnoresTransactionsAreGranted() throws InterruptedException {
        assertThat(locks.<Boolean, RuntimeException>call(LOCK, lease -> within("REQUIRES_NEW", () -> take(LOCK))))
                .isTrue();
        assertThat(within("REQUIRES_NEW", () -> take(LOCK.ignoreTransactions())))
                .isTrue();
    }

    @Test
    void taskThatInheritsATransactionIsRefusedEvenAfterTheCommit() {
        Callable<Boolean> task = transactions.execute(
                TransactionDefinition.of(Propagation.REQUIRES_NEW),
                status -> PropagatedContext.wrapCurrent((Callable<Boolean>) () -> take(LOCK)));
        assertThatIllegalStateException().isThrownBy(task::call).withMessageContaining("inside a transaction");
    }

    private boolean take(LockRequest request) throws InterruptedException {
        return locks.tryRun(request, lease -> {});
    }

    /** Runs the work inside nested calls with these propagations, of which the first is the outermost. */
    private boolean within(String propagations, Callable<Boolean> work) {
        List<String> parts = List.of(propagations.split(" ", 2));
        return transactions.execute(
                TransactionDefinition.of(Propagation.valueOf(parts.get(0))),
                status -> parts.size() == 1 ? work.call() : within(parts.get(1), work));
    }
}
