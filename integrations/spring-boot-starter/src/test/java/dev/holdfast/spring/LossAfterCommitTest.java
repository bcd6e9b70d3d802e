package dev.holdfast.spring;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.lock.LeaseLostException;
import java.util.List;
import java.util.UUID;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.springframework.jdbc.datasource.DataSourceTransactionManager;
import org.springframework.jdbc.datasource.DriverManagerDataSource;
import org.springframework.transaction.PlatformTransactionManager;
import org.springframework.transaction.support.TransactionTemplate;

/** Tests which losses {@code holdfast.fence.loss-after-commit=log} keeps from the caller. */
class LossAfterCommitTest {
    private static final List<String> ITEM = List.of("item");

    private final FencedInstance shop = new FencedInstance(
            "jdbc:h2:mem:" + UUID.randomUUID() + ";DB_CLOSE_DELAY=-1",
            false,
            pool -> {},
            "holdfast.fence.loss-after-commit=log");

    @BeforeEach
    void fillStock() {
        shop.jdbc.execute("CREATE TABLE item (id BIGINT, stock INT); INSERT INTO item VALUES (1, 100)");
    }

    @AfterEach
    void close() {
        shop.close();
    }

    /** Makes the server lose the lock. Only the release finds that loss. */
    private void revoke() {
        try {
            assertThat(shop.locks.revoke("item", CurrentLock.lease("item").id()))
                    .isTrue();
        } catch (InterruptedException e) {
            throw new AssertionError(e);
        }
    }

    private static void loseVisibly() {
        CurrentLock.lease("item").reportLoss("a test");
    }

    private static void assertLost(boolean committed, Runnable call) {
        assertThatThrownBy(call::run)
                .isInstanceOfSatisfying(
                        LeaseLostException.class,
                        loss -> assertThat(loss.isRolledBack()).isEqualTo(!committed));
    }

    @Test
    void aCallersTransactionCommits() {
        shop.transaction(() -> {
            shop.calls.fenced(shop::sell);
            shop.calls.fenced(shop::sell);
            revoke();
        });
        assertThat(shop.stock(1)).isEqualTo(98);
    }

    @Test
    void aMethodCanReadAfterItsLastCommit() {
        TransactionTemplate reading = shop.template();
        reading.setReadOnly(true);
        shop.calls.around(ITEM, () -> {
            shop.transaction(shop::sell);
            shop.transaction(shop::sell);
            loseVisibly();
            reading.executeWithoutResult(status -> assertThat(shop.stock(1)).isEqualTo(98));
        });
    }

    @Test
    void aLossBeforeACommitStillRollsBack() {
        assertLost(false, () -> shop.calls.fenced(() -> shop.sell(1, LossAfterCommitTest::loseVisibly)));
        assertThat(shop.stock(1)).isEqualTo(100);
    }

    @Test
    void aRejectedSecondTransactionFailsTheCallEvenIfTheMethodIgnoresIt() {
        assertLost(
                true,
                () -> shop.calls.around(ITEM, () -> {
                    shop.transaction(shop::sell);
                    shop.jdbc.update("UPDATE holdfast_fence SET claim_id = 'another holder'");
                    assertLost(true, () -> shop.transaction(shop::sell));
                }));
        assertThat(shop.stock(1)).isEqualTo(99);
    }

    @Test
    void aCallWithoutAVerifiedTransactionThrows() {
        assertLost(true, () -> shop.calls.around(ITEM, () -> shop.sell(1, this::revoke)));
        assertLost(true, () -> shop.calls.unfenced(() -> shop.sell(1, this::revoke)));
    }

    @Test
    void aCallThatAlsoWroteToAnotherDatabaseThrows() {
        Object manager = shop.context
                .getBeanFactory()
                .initializeBean(new DataSourceTransactionManager(new DriverManagerDataSource("jdbc:h2:mem:")), "other");
        TransactionTemplate other = new TransactionTemplate((PlatformTransactionManager) manager);
        assertLost(
                true,
                () -> shop.calls.around(ITEM, () -> {
                    shop.transaction(shop::sell);
                    other.executeWithoutResult(status -> revoke());
                }));
    }
}
