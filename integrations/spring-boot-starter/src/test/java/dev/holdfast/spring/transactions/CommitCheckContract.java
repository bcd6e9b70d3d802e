package dev.holdfast.spring.transactions;

import static dev.holdfast.spring.transactions.Instance.ITEM;
import static java.time.Duration.ofHours;
import static java.time.Duration.ofMillis;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.junit.jupiter.api.Assumptions.assumeFalse;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LeaseLostException;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.internal.memory.MemoryLockProvider;
import dev.holdfast.lock.internal.memory.MemoryServer;
import dev.holdfast.lock.mysql.MySqlLockProvider;
import dev.holdfast.lock.postgresql.PostgresLockProvider;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.LockBackend;
import dev.holdfast.lock.spi.LockProvider;
import dev.holdfast.lock.testing.Wait;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.boot.SpringBootVersion;
import org.springframework.transaction.support.TransactionSynchronization;
import org.springframework.transaction.support.TransactionSynchronizationManager;

/** The lock server confirms the leases before a commit, and nothing throws after it. */
abstract class CommitCheckContract extends TwoInstances {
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

    @ParameterizedTest
    @EnumSource
    void aRevokedLockThatTheCallerKeepsRollsBack(Way way) throws Exception {
        assertLost(true, () -> app.calls.write(() -> way.lock(app, this::sellWhileOvertaken)));
        assertSold(2);
    }

    /** The client does not record whether an earlier transaction has committed under its lock. */
    @ParameterizedTest
    @EnumSource
    void onlyTheAnnotationKnowsThatTheFirstTransactionWasLost(Way way) throws Exception {
        assertLost(way == Way.ANNOTATION, () -> way.lock(app, () -> app.calls.write(this::sellWhileOvertaken)));
        assertSold(2);
    }

    @ParameterizedTest
    @EnumSource
    void aTransactionInsideABodyRollsBack(Way way) throws Exception {
        assertLost(
                false,
                () -> way.lock(app, () -> {
                    app.calls.write(app::sell);
                    app.calls.write(this::sellWhileOvertaken);
                }));
        assertSold(3);
        app.calls.write(app::sell);
        assertSold(4);
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void aTransactionUnderAPlainLeaseRollsBack(boolean awaitOnClose) throws Exception {
        try (Lease lease = app.locks.acquire(awaitOnClose ? ITEM.awaitOnClose() : ITEM)) {
            assertLost(false, () -> app.calls.write(this::sellWhileOvertaken));
        }
        assertSold(2);
    }

    @Test
    void onlyTheNewestSixteenPlainLeasesAreConfirmed() throws Exception {
        MemoryServer.Link link = MemoryServer.create().link();
        restart(setup -> setup.client(LockClient.open(MemoryLockProvider.on(link), LockOptions.parse("memory:"))));
        List<Lease> leases = new ArrayList<>();
        for (int i = 0; i < 200; i++) {
            leases.add(app.locks.acquire(LockRequest.of("partition" + i).lease(ofHours(1))));
        }
        link.holdRequestsAfter(Integer.MAX_VALUE);
        app.calls.write(app::sell);
        assertThat(link.requestsSeen()).isEqualTo(16);
        assertLost(false, () -> app.calls.write(() -> leases.get(199).reportLoss("a test")));
        leases.forEach(Lease::close);
    }

    @Test
    void aLeaseThatIsKnownToBeLostFailsNoLaterTransaction() throws Exception {
        try (Lease lease = app.locks.acquire(ITEM)) {
            lease.reportLoss("a test");
            app.calls.write(app::sell);
        }
        assertThat(rival.stock()).isEqualTo(9);
    }

    @ParameterizedTest
    @ValueSource(strings = {"fixed", "listener", "ignored"})
    void aLeaseWhoseEndIsExpectedFailsNoTransaction(String kind) throws Exception {
        LockRequest request = switch (kind) {
            case "fixed" -> ITEM.fixedLease(ofHours(1));
            case "ignored" -> ITEM.ignoreTransactions();
            default -> ITEM;
        };
        try (Lease lease = app.locks.acquire(request)) {
            if (kind.equals("listener")) {
                lease.onLost(loss -> {});
            }
            app.calls.write(() -> {
                revoke();
                app.sell();
            });
        }
        assertSold(1);
    }

    @Test
    void aWorkerCanReleaseALeaseDuringATransactionOfItsAcquirer() throws Exception {
        Lease lease = app.locks.acquire(ITEM);
        app.calls.write(() -> {
            Work.elsewhere(lease::close);
            assertSold(0);
            app.sell();
        });
        assertSold(1);
    }

    @ParameterizedTest
    @EnumSource
    void aDistantLockServerThatHasStalledStillConfirms(Way way) throws Exception {
        MemoryServer server = MemoryServer.create();
        MemoryServer.Link link = server.link();
        restart(setup -> setup.client(LockClient.open(MemoryLockProvider.on(link), LockOptions.parse("memory:"))));
        app.calls.write(() -> {
            way.lock(app, app::sell);
            link.hold();
            Work.afterCommit(link::mend);
        });
        link.delay(ofMillis(60));
        assertLost(
                true,
                () -> app.calls.write(() -> {
                    way.lock(app, app::sell);
                    assertThat(server.revoke("holdfast", "item")).isTrue();
                }));
        assertSold(1);
    }

    @Test
    void onlyABackendOnTheApplicationsPoolAsksForShortWaits() throws Exception {
        boolean mysql = database().isMySql();
        assumeFalse(
                !mysql && SpringBootVersion.getVersion().startsWith("3.2."),
                "The provider refuses a pool with the PostgreSQL driver of Spring Boot 3.2");
        LockProvider onPool = mysql ? MySqlLockProvider.on(app.source) : PostgresLockProvider.on(app.source);
        LockProvider ownConnections = mysql ? new MySqlLockProvider() : new PostgresLockProvider();
        assertThat(renewsOnSharedPool(onPool, mysql ? "mysql:" : "postgresql:")).isTrue();
        assertThat(renewsOnSharedPool(ownConnections, jdbcUrl)).isFalse();
    }

    private static boolean renewsOnSharedPool(LockProvider provider, String uri) throws BackendException {
        LockBackend backend = provider.open(provider.normalize(LockOptions.parse(uri)), Wait.TIME);
        try {
            return backend.renewsOnSharedPool();
        } finally {
            backend.close();
        }
    }

    @ParameterizedTest
    @EnumSource
    void aCallbackCanRecordTheRollbackOfALostLease(Way way) throws Exception {
        assertLost(
                true,
                () -> app.calls.write(() -> {
                    TransactionSynchronizationManager.registerSynchronization(new TransactionSynchronization() {
                        @Override
                        public int getOrder() {
                            return 0;
                        }

                        @Override
                        public void afterCompletion(int status) {
                            Work.unchecked(() -> app.calls.separately(app::sell));
                        }
                    });
                    way.lock(app, this::revoke);
                }));
        assertSold(1);
    }

    @ParameterizedTest
    @EnumSource
    void anEarlierCommitInTheCallersTransactionForbidsARetry(Way way) throws Exception {
        assertLost(
                false,
                () -> app.calls.write(() -> {
                    app.calls.lockedSeparately(app::sell);
                    way.lock(app, this::sellWhileOvertaken);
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

    @Test
    void aLossAfterTheMethodsCommitThrowsNothing() throws Exception {
        app.calls.locked(() -> {
            app.sell();
            Work.afterCommit(this::revoke);
        });
        assertSold(1);
    }

    @ParameterizedTest
    @EnumSource
    void aLossAfterTheCallersCommitThrowsNothing(Way way) throws Exception {
        app.calls.write(() -> way.lock(app, () -> {
            app.sell();
            Work.afterCommit(this::revoke);
        }));
        assertSold(1);
    }
}
