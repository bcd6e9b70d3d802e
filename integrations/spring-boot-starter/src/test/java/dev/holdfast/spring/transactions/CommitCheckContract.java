package dev.holdfast.spring.transactions;

import static dev.holdfast.spring.transactions.Instance.ITEM;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LeaseLostException;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.transaction.support.TransactionSynchronization;
import org.springframework.transaction.support.TransactionSynchronizationManager;

/** The lock server confirms the leases before a commit, and nothing throws after it. */
abstract class CommitCheckContract extends TwoInstances {
    /** Makes the server lose the lock, without the holder's knowledge. */
    private void revoke() throws InterruptedException {
        String holder =
                rival.locks.inspect("item").orElseThrow().holder().orElseThrow().id();
        assertThat(rival.locks.revoke("item", holder)).isTrue();
    }

    private void sellWhileOvertaken() throws Exception {
        int stock = app.stock();
        revoke();
        rivalSells();
        rivalSells();
        app.store(stock - 1);
    }

    private static void assertLost(boolean rolledBack, Work work) {
        assertThatThrownBy(work::run)
                .isInstanceOfSatisfying(
                        LeaseLostException.class,
                        loss -> assertThat(loss.isRolledBack()).isEqualTo(rolledBack));
    }

    @Test
    void aRevokedMethodRollsBack() throws Exception {
        assertLost(true, () -> app.calls.locked(this::sellWhileOvertaken));
        assertSold(2);
    }

    @Test
    void aRevokedLockThatTheCallerKeepsRollsBack() throws Exception {
        assertLost(true, () -> app.calls.write(() -> app.calls.locked(this::sellWhileOvertaken)));
        assertSold(2);
    }

    @Test
    void aRevokedLockFromTheClientRollsBack() throws Exception {
        assertLost(true, () -> app.calls.write(() -> app.run(this::sellWhileOvertaken)));
        assertSold(2);
    }

    @Test
    void aTransactionInsideABodyRollsBack() throws Exception {
        assertLost(
                false,
                () -> app.run(() -> {
                    app.calls.write(app::sell);
                    app.calls.write(this::sellWhileOvertaken);
                }));
        assertSold(3);
        app.calls.write(app::sell);
        assertSold(4);
    }

    @Test
    void aLeaseThatMayServeAnotherThreadFailsNoTransaction() throws Exception {
        try (Lease lease = app.locks.acquire(ITEM)) {
            lease.reportLoss("a test");
            app.calls.write(app::sell);
        }
        assertThat(rival.stock()).isEqualTo(9);
    }

    @Test
    void anEarlierCommitInTheCallersTransactionForbidsARetry() throws Exception {
        assertLost(
                false,
                () -> app.calls.write(() -> {
                    app.calls.lockedSeparately(app::sell);
                    app.calls.locked(this::sellWhileOvertaken);
                }));
        assertSold(3);
    }

    @Test
    void aSecondTransactionRollsBackButTheCallIsNotSafeToRetry() throws Exception {
        assertLost(
                false,
                () -> app.calls.locked(() -> {
                    app.calls.separately(app::sell);
                    sellWhileOvertaken();
                }));
        assertSold(3);
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void aLossAfterTheCommitThrowsNothing(boolean inCallersTransaction) throws Exception {
        Work sale = () -> app.calls.locked(() -> {
            app.sell();
            TransactionSynchronizationManager.registerSynchronization(new TransactionSynchronization() {
                @Override
                public void afterCommit() {
                    Work.unchecked(CommitCheckContract.this::revoke);
                }
            });
        });
        if (inCallersTransaction) {
            app.calls.write(sale);
        } else {
            sale.run();
        }
        assertSold(1);
    }
}
