package dev.holdfast.spring.transactions;

import static dev.holdfast.spring.transactions.Instance.ITEM;
import static java.time.Duration.ofMillis;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockTimeoutException;
import dev.holdfast.lock.testing.LoggedWarnings;
import dev.holdfast.lock.testing.Wait;
import dev.holdfast.spring.DistributedLock;
import java.util.List;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.locks.Lock;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.transaction.PlatformTransactionManager;
import org.springframework.transaction.support.TransactionTemplate;

/** A kept lock never stalls other callers silently, and the warning's remedy works. */
abstract class StalledCallersContract extends TwoInstances {
    @AutoClose
    private final LoggedWarnings log = new LoggedWarnings(DistributedLock.class);

    private final String transactionName = "Shop.order-" + UUID.randomUUID();

    private void inNamedTransaction(Work work) {
        TransactionTemplate template = new TransactionTemplate(app.context.getBean(PlatformTransactionManager.class));
        template.setName(transactionName);
        template.executeWithoutResult(status -> Work.unchecked(work));
    }

    private List<String> warnings() {
        return log.messages().stream()
                .filter(message -> message.contains(transactionName))
                .toList();
    }

    @ParameterizedTest
    @EnumSource
    void aLockThatOutlastsItsWorkIsReportedOnce(Way way) throws Exception {
        inNamedTransaction(() -> {
            way.lock(app, () -> app.calls.separately(app::sell));
            Wait.until("the warning is logged", () -> !warnings().isEmpty());
        });
        inNamedTransaction(() -> {
            way.lock(app, () -> {});
            Wait.pass(ofMillis(1300));
        });
        assertThat(warnings()).singleElement().asString().contains("[item]", "NOT_SUPPORTED");
    }

    @ParameterizedTest
    @EnumSource
    void aPromptCommitAndSlowWorkUnderTheLockAreNotReported(Way way) {
        inNamedTransaction(() -> way.lock(app, () -> {}));
        inNamedTransaction(() -> way.lock(app, () -> {
            for (Way nested : Way.values()) {
                nested.lock(app, () -> {});
            }
            Wait.pass(ofMillis(1300));
        }));
        assertThat(warnings()).isEmpty();
    }

    /** The caller has a snapshot, for which MySQL would refuse a kept lock. */
    @ParameterizedTest
    @EnumSource
    void theRemedyFreesTheLockAfterItsWork(Way way) throws Exception {
        Work sale = () -> app.calls.separately(app::sell);
        inNamedTransaction(() -> {
            app.stock();
            rivalSells();
            switch (way) {
                case ANNOTATION -> app.locked.suspending(sale);
                case CLIENT -> app.calls.suspended(() -> app.run(sale));
            }
            rivalSells();
        });
        assertSold(3);
    }

    /** The rival keeps the lock and needs the row, and the application has the row and needs the lock. */
    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void aDeadlockOfALockAndARowEndsWithATimeout(boolean interruptibly) throws Exception {
        CountDownLatch hasLock = new CountDownLatch(1);
        CountDownLatch hasRow = new CountDownLatch(1);
        CompletableFuture<Boolean> keeper = Work.start(() -> rival.calls.write(() -> {
            rival.run(hasLock::countDown);
            hasRow.await();
            rival.store(9);
        }));
        hasLock.await();
        Lock view = app.locks.asLock(ITEM.waitUpTo(ofMillis(200)));
        Work lock = interruptibly ? view::lockInterruptibly : view::lock;
        assertThatThrownBy(() -> Work.elsewhere(() -> app.calls.write(() -> {
                    app.store(5);
                    hasRow.countDown();
                    lock.run();
                })))
                .cause()
                .isInstanceOf(LockTimeoutException.class)
                .hasMessageContaining("before the transaction begins");
        keeper.join();
        assertSold(1);
    }

    @Test
    void aViewThatNoTransactionWouldKeepOutwaitsTheRequestsLimit() throws Exception {
        Work outwait = () -> {
            Lease held = rival.locks.acquireAsync(ITEM).join();
            CompletableFuture<Boolean> release = Work.start(() -> {
                Wait.pass(ofMillis(200));
                held.close();
            });
            Lock view = app.locks.asLock(ITEM.waitUpTo(ofMillis(1)));
            view.lock();
            try {
                assertThat(held.isHeld()).isFalse();
            } finally {
                view.unlock();
            }
            release.join();
        };
        outwait.run();
        app.calls.read(outwait);
        app.calls.write(() -> app.calls.suspended(outwait));
        restart(setup -> setup.properties.put("holdfast.transactions.ignore", "item"));
        app.calls.write(outwait);
    }
}
