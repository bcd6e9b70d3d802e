package shop;

import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockRequest;
import io.quarkus.test.TestTransaction;
import io.quarkus.test.junit.QuarkusTest;
import jakarta.inject.Inject;
import jakarta.transaction.Transactional;
import org.junit.jupiter.api.Test;

@QuarkusTest
class TestTransactionTest {
    private static final LockRequest LOCK = LockRequest.of("lock");

    @Inject
    LockClient locks;

    @Test
    @TestTransaction
    void onlyTheTestsOwnTransactionAllowsALock() throws InterruptedException {
        assertTrue(locks.tryRun(LOCK, lease -> {}));
        assertThrows(IllegalStateException.class, this::lockInANewTransaction);
    }

    @Transactional(Transactional.TxType.REQUIRES_NEW)
    void lockInANewTransaction() throws InterruptedException {
        locks.run(LOCK, lease -> {});
    }
}
