package dev.holdfast.spring;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.catchThrowable;
import static org.assertj.core.api.Assertions.fail;

import com.zaxxer.hikari.HikariDataSource;
import dev.holdfast.lock.LeaseLostException;
import dev.holdfast.lock.LockTimeoutException;
import dev.holdfast.lock.testing.Background;
import dev.holdfast.lock.testing.Wait;
import jakarta.persistence.EntityManager;
import jakarta.persistence.PersistenceException;
import java.sql.Connection;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;
import java.util.stream.IntStream;
import javax.sql.DataSource;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.aop.MethodBeforeAdvice;
import org.springframework.aop.framework.ProxyFactory;
import org.springframework.aop.target.SingletonTargetSource;
import org.springframework.dao.ConcurrencyFailureException;
import org.springframework.dao.DataAccessException;
import org.springframework.jdbc.datasource.DriverManagerDataSource;
import org.springframework.orm.jpa.EntityManagerHolder;
import org.springframework.transaction.TransactionSystemException;
import org.springframework.transaction.UnexpectedRollbackException;
import org.springframework.transaction.annotation.Isolation;
import org.springframework.transaction.annotation.Propagation;
import org.springframework.transaction.support.TransactionSynchronization;
import org.springframework.transaction.support.TransactionSynchronizationManager;
import org.springframework.transaction.support.TransactionTemplate;

/** Tests {@code fenced = true} with two instances whose locks do not exclude each other at all. */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
abstract class FencedContract {
    private static final List<String> ITEM = List.of("item");
    private static final int STOCK = 1000;

    private final boolean jpa;
    final String url;
    FencedInstance first;
    FencedInstance second;

    FencedContract(boolean jpa, String url) {
        this.url = url;
        this.jpa = jpa;
    }

    @BeforeAll
    void startInstances() {
        first = new FencedInstance(url, jpa, pool -> {});
        second = new FencedInstance(url, jpa, pool -> pool.setAutoCommit(false));
        first.jdbc.execute("CREATE TABLE IF NOT EXISTS item (id BIGINT PRIMARY KEY, stock INT, lastToken BIGINT)");
    }

    @AfterAll
    void stopInstances() {
        first.close();
        second.close();
    }

    @BeforeEach
    void fillStock() {
        first.jdbc.update("DELETE FROM holdfast_fence");
        first.jdbc.update("DELETE FROM item");
        first.jdbc.update("INSERT INTO item VALUES (1, ?, 0), (2, ?, 0)", STOCK, STOCK);
    }

    @AfterEach
    void leavesNoRowAndNoLock() throws Exception {
        assertThat(claims()).isEmpty();
        for (FencedInstance instance : List.of(first, second)) {
            Wait.until(
                    "all locks are free",
                    () -> instance.locks.heldLocks().orElseThrow().isEmpty());
        }
    }

    private List<String> claims() {
        return first.jdbc.queryForList("SELECT claim_id FROM holdfast_fence", String.class);
    }

    int sold(long id) {
        return STOCK - first.stock(id);
    }

    private static CompletableFuture<?> start(Runnable work) {
        return Background.start(Executors.callable(work));
    }

    private static void onAnotherThread(Runnable work) {
        start(work).orTimeout(1, TimeUnit.MINUTES).join();
    }

    private void overtake() {
        onAnotherThread(() -> second.calls.fenced(second::sell));
    }

    private static void assertRejected(boolean committed, Runnable call) {
        assertThatThrownBy(call::run)
                .hasMessageContaining("another holder has claimed")
                .isInstanceOfSatisfying(
                        LeaseLostException.class,
                        loss -> assertThat(loss.isRolledBack()).isEqualTo(!committed));
    }

    @Test
    void withoutTheAttributeASaleIsLost() {
        first.calls.unfenced(() -> first.sell(1, this::overtake));
        assertThat(sold(1)).isEqualTo(1);
    }

    /** The calls write different rows, so that the database sees no conflict of its own. */
    @ParameterizedTest
    @EnumSource(Isolation.class)
    void overtakenCallRollsBack(Isolation isolation) {
        TransactionTemplate transaction = first.template();
        transaction.setIsolationLevel(isolation.value());
        assertRejected(
                false,
                () -> first.calls.around(
                        ITEM, () -> transaction.executeWithoutResult(status -> first.sell(2, this::overtake))));
        assertThat(sold(1)).isEqualTo(1);
        assertThat(sold(2)).isZero();

        first.calls.around(ITEM, () -> transaction.executeWithoutResult(status -> first.sell()));
        assertThat(sold(1)).isEqualTo(2);
    }

    /** PostgreSQL takes a transaction's snapshot before its claim waits for the previous holder. */
    private boolean refusesClaimsAt(Isolation isolation) {
        return url.startsWith("jdbc:postgresql:") && isolation.value() > Isolation.READ_COMMITTED.value();
    }

    @ParameterizedTest
    @EnumSource(Isolation.class)
    void claimCanBeACallersFirstStatementUnlessItTakesTheSnapshot(Isolation isolation) {
        TransactionTemplate transaction = first.template();
        transaction.setIsolationLevel(isolation.value());
        if (refusesClaimsAt(isolation)) {
            assertThatThrownBy(() -> transaction.executeWithoutResult(status -> {
                        assertThatThrownBy(() -> first.calls.fenced(() -> fail("The method ran")))
                                .isInstanceOf(IllegalStateException.class)
                                .hasMessageContaining("READ COMMITTED");
                        first.sell();
                    }))
                    .hasMessageContaining("its claim has failed");
            assertThat(sold(1)).isZero();
        } else {
            transaction.executeWithoutResult(status -> first.calls.fenced(first::sell));
            assertThat(sold(1)).isOne();
        }
    }

    @Test
    void callWithoutAReadWriteTransactionFails() {
        Runnable autoCommitSale = () -> {
            int stock = first.stock(1);
            overtake();
            first.jdbc.update("UPDATE item SET stock = ? WHERE id = 1", stock - 1);
        };
        TransactionTemplate reading = first.template();
        reading.setReadOnly(true);
        for (Runnable work : List.of(autoCommitSale, () -> reading.executeWithoutResult(status -> sold(1)))) {
            assertThatThrownBy(() -> first.calls.around(ITEM, work))
                    .isInstanceOf(IllegalStateException.class)
                    .hasMessageContainingAll("around", "no read-write transaction", "@Transactional");
        }
    }

    @Test
    void overtakenCallIsRejectedWhileItsSuccessorRuns() {
        CompletableFuture<Void> started = new CompletableFuture<>();
        CompletableFuture<Void> proceed = new CompletableFuture<>();
        List<CompletableFuture<?>> successor = new ArrayList<>();
        Runnable pause = () -> {
            started.complete(null);
            proceed.join();
        };
        try {
            assertRejected(
                    false,
                    () -> first.calls.fenced(() -> first.sell(1, () -> {
                        successor.add(start(() -> second.calls.fenced(() -> second.sell(1, pause))));
                        CompletableFuture.anyOf(started, successor.get(0)).join();
                    })));
        } finally {
            proceed.complete(null);
        }
        successor.get(0).join();
        assertThat(sold(1)).isEqualTo(1);
    }

    @Test
    void claimBehindAStalledCommitEndsAtTheWaitLimit() {
        first.beforeNextCommit(() -> onAnotherThread(() -> {
            assertThatThrownBy(() -> second.calls.withoutWaiting(() -> fail("The method ran")))
                    .isInstanceOf(LockTimeoutException.class)
                    .hasMessageContaining("holdfast_fence");
            second.calls.unlessBusy(() -> fail("The method ran"));
        }));
        first.calls.fenced(first::sell);
        assertThat(sold(1)).isEqualTo(1);
    }

    /** A Hibernate callback can begin such a transaction after the fence's check. */
    @Test
    void transactionInsideACommitKeepsOtherClaimsOut() {
        first.beforeNextCommit(() -> {
            first.transaction(Propagation.REQUIRES_NEW, () -> first.sell(2, () -> {}));
            onAnotherThread(() -> second.calls.unlessBusy(() -> fail("The method ran")));
        });
        first.calls.fenced(first::sell);
        assertThat(sold(1)).isEqualTo(1);
        assertThat(sold(2)).isEqualTo(1);
    }

    @Test
    void callerCannotCommitAfterAFailedClaim() {
        try (FencedInstance later = atReadCommitted()) {
            first.transaction(() -> {
                first.calls.fenced(first::sell);
                onAnotherThread(() -> assertThatThrownBy(() -> later.transaction(() -> {
                            later.jdbc.update("UPDATE item SET stock = 0 WHERE id = 2");
                            assertThatThrownBy(() -> later.calls.unlessBusy(later::sell))
                                    .isInstanceOf(LockTimeoutException.class);
                        }))
                        .hasMessageContaining("its claim has failed"));
            });
        }
        assertThat(sold(1)).isEqualTo(1);
        assertThat(sold(2)).isZero();
    }

    @Test
    void eachTransactionOfAMethodIsChecked() {
        assertRejected(
                true,
                () -> first.calls.around(ITEM, () -> {
                    first.transaction(first::sell);
                    first.transaction(first::sell);
                    overtake();
                    first.transaction(first::sell);
                }));
        assertThat(sold(1)).isEqualTo(3);
    }

    @Test
    void transactionOfAnAfterCommitCallbackIsChecked() {
        assertRejected(
                true,
                () -> first.calls.fenced(() ->
                        TransactionSynchronizationManager.registerSynchronization(new TransactionSynchronization() {
                            @Override
                            public void afterCommit() {
                                first.transaction(Propagation.REQUIRES_NEW, first::sell);
                                overtake();
                                first.transaction(Propagation.REQUIRES_NEW, first::sell);
                            }
                        })));
        assertThat(sold(1)).isEqualTo(2);
    }

    /** Spring runs AFTER_COMMIT listeners in this callback. */
    @Test
    void methodCannotJoinAFinishedTransaction() {
        List<Throwable> refusals = new ArrayList<>();
        first.transaction(() ->
                TransactionSynchronizationManager.registerSynchronization(new TransactionSynchronization() {
                    @Override
                    public void afterCompletion(int status) {
                        refusals.add(catchThrowable(() -> first.calls.fenced(first::sell)));
                        first.calls.inNewTransaction(first::sell);
                    }
                }));
        assertThat(refusals.get(0)).isInstanceOf(IllegalStateException.class).hasMessageContaining("REQUIRES_NEW");
        assertThat(sold(1)).isEqualTo(1);
    }

    @Test
    void nestedCallsShareOneClaim() {
        try (FencedInstance app = atReadCommitted()) {
            app.calls.fenced(() -> {
                app.calls.inNewTransaction(app::sell);
                app.calls.unfenced(() -> app.calls.fenced(app::sell));
                app.calls.around(List.of("item", "other"), app::sell);
            });
        }
        assertThat(sold(1)).isEqualTo(3);
    }

    @Test
    void neitherReentryNorARetryReinstatesAnOvertakenCall() {
        assertRejected(
                false,
                () -> first.calls.around(ITEM, () -> {
                    overtake();
                    assertRejected(false, () -> first.calls.fenced(first::sell));
                    first.calls.fenced(() -> fail("The retry ran"));
                }));
        assertThat(sold(1)).isEqualTo(1);
    }

    @Test
    void eachNameIsChecked() {
        assertRejected(
                false,
                () -> first.calls.around(
                        List.of("a", "item", "z"), () -> first.transaction(() -> first.sell(2, this::overtake))));
        assertThat(sold(2)).isZero();
    }

    @Test
    void statementsDoNotDependOnTheNumberOfNames() {
        AtomicInteger statements = new AtomicInteger();
        try (FencedInstance app = new FencedInstance(url, jpa, pool -> pool.setDataSource(counting(statements)))) {
            Consumer<List<String>> alone = names -> app.calls.around(names, () -> app.transaction(() -> {}));
            Consumer<List<String>> joining = names -> app.transaction(() -> app.calls.around(names, () -> {}));
            // On H2, the rows of a committed claim are deleted one by one.
            for (Consumer<List<String>> call :
                    url.startsWith("jdbc:h2:") ? List.of(joining) : List.of(alone, joining)) {
                List<Integer> counts = new ArrayList<>();
                for (int size : List.of(1, 2, 5, 20)) {
                    statements.set(0);
                    call.accept(
                            IntStream.range(0, size).mapToObj(i -> "item:" + i).toList());
                    counts.add(statements.get());
                }
                assertThat(counts.get(0)).isBetween(2, 5);
                assertThat(counts).containsOnly(counts.get(0));
            }
        }
    }

    private DataSource counting(AtomicInteger statements) {
        return new DriverManagerDataSource(url) {
            @Override
            public Connection getConnection() throws SQLException {
                ProxyFactory proxy =
                        new ProxyFactory(Connection.class, new SingletonTargetSource(super.getConnection()));
                proxy.addAdvice((MethodBeforeAdvice) (method, arguments, target) -> {
                    if (method.getName().endsWith("Statement")) {
                        statements.incrementAndGet();
                    }
                });
                return (Connection) proxy.getProxy();
            }
        };
    }

    @Test
    void repeatedNameIsClaimedOnce() {
        first.calls.around(List.of("item", "other", "item"), () -> {
            assertThat(claims()).hasSize(2);
            first.transaction(first::sell);
        });
        assertThat(sold(1)).isOne();
    }

    @ParameterizedTest
    @ValueSource(strings = {"outer", "both", "inner"})
    void nestedCallsWithOverlappingNamesNameTheOvertakenLock(String name) {
        Runnable rival =
                () -> onAnotherThread(() -> second.calls.around(List.of(name), () -> second.transaction(second::sell)));
        assertThatThrownBy(() -> first.calls.around(
                        List.of("outer", "both"),
                        () -> first.calls.around(
                                List.of("both", "inner"), () -> first.transaction(() -> first.sell(2, rival)))))
                .isInstanceOf(LeaseLostException.class)
                .hasMessageContainingAll(name, "another holder has claimed");
        assertThat(sold(2)).isZero();
    }

    @Test
    void similarNamesHaveSeparateClaims() {
        List<String> names =
                List.of("item", "ITEM", "item ", "ítem", "'; --", "🔒", "x".repeat(500) + 1, "x".repeat(500) + 2);
        first.calls.around(names, () -> {
            assertThat(claims()).hasSameSizeAs(names);
            first.transaction(first::sell);
        });
        assertThat(sold(1)).isEqualTo(1);
    }

    @Test
    void claimInACallersTransactionRejectsTheEarlierCall() {
        assertRejected(
                false,
                () -> first.calls.fenced(() -> first.sell(
                        2,
                        () -> onAnotherThread(() -> second.transaction(() -> {
                            second.calls.fenced(second::sell);
                            second.calls.fenced(second::sell);
                        })))));
        assertThat(sold(1)).isEqualTo(2);
        assertThat(sold(2)).isZero();
    }

    @Test
    void claimThatRollsBackLetsOnlyTheEarlierCallCommit() {
        Runnable sellSeparately = () -> second.transaction(Propagation.REQUIRES_NEW, second::sell);
        first.calls.fenced(() -> first.sell(
                2,
                () -> onAnotherThread(
                        () -> assertThatThrownBy(() -> second.transaction(() -> second.calls.fenced(sellSeparately)))
                                .isInstanceOf(IllegalStateException.class)
                                .hasMessageContaining("cannot protect another one"))));
        assertThat(sold(1)).isZero();
        assertThat(sold(2)).isEqualTo(1);
    }

    @Test
    void methodThatSuspendsTheCallersTransactionClaimsOutsideIt() {
        first.template().executeWithoutResult(status -> {
            first.jdbc.update("UPDATE item SET stock = 0 WHERE id = 2");
            first.calls.inNewTransaction(first::sell);
            assertRejected(false, () -> first.calls.inNewTransaction(() -> first.sell(1, this::overtake)));
            status.setRollbackOnly();
        });
        assertThat(sold(1)).isEqualTo(2);
        assertThat(sold(2)).isZero();
    }

    @Test
    void readOnlyTransactionsRunButCannotClaim() {
        TransactionTemplate reading = first.template();
        reading.setReadOnly(true);
        first.calls.around(ITEM, () -> {
            reading.executeWithoutResult(status -> assertThat(sold(1)).isZero());
            first.transaction(first::sell);
        });
        assertThatThrownBy(() -> reading.executeWithoutResult(status -> first.calls.fenced(first::sell)))
                .isInstanceOf(IllegalStateException.class)
                .hasMessageContaining("is read-only");
    }

    @Test
    void failedTransactionKeepsItsOwnException() {
        assertThatThrownBy(() -> first.calls.fenced(() -> assertThatThrownBy(
                                () -> first.transaction(() -> first.jdbc.execute("SELECT * FROM absent")))
                        .isInstanceOf(DataAccessException.class)))
                .isInstanceOf(UnexpectedRollbackException.class);
    }

    @Test
    void oneConnectionIsEnough() {
        try (FencedInstance small = new FencedInstance(url, jpa, pool -> pool.setMaximumPoolSize(1))) {
            small.calls.fenced(small::sell);
            small.transaction(() -> small.calls.fenced(small::sell));
            if (jpa) {
                openInView(small, () -> {
                    // A session that kept the claim's connection would ignore a later choice of a routing data source.
                    small.calls.around(ITEM, () -> {
                        assertThat(small.pool.getHikariPoolMXBean().getActiveConnections())
                                .isZero();
                        small.transaction(() -> small.stock(1));
                    });
                    small.calls.fenced(small::sell);
                });
            } else {
                small.transaction(Propagation.SUPPORTS, () -> {
                    small.stock(1);
                    small.calls.fenced(small::sell);
                });
            }
        }
        assertThat(sold(1)).isEqualTo(3);
    }

    private static void openInView(FencedInstance instance, Runnable request) {
        try (EntityManager session = instance.entityManagers().createEntityManager()) {
            TransactionSynchronizationManager.bindResource(instance.entityManagers(), new EntityManagerHolder(session));
            request.run();
        } finally {
            TransactionSynchronizationManager.unbindResource(instance.entityManagers());
        }
    }

    /** Of these databases, only MySQL and MariaDB default to REPEATABLE READ. */
    @Test
    void aCallersSnapshotIsRefusedAtTheServersDefaultLevel() {
        try (FencedInstance fresh = new FencedInstance(url, jpa, pool -> pool.setMaximumPoolSize(1))) {
            Runnable order = () -> fresh.transaction(() -> {
                fresh.stock(1);
                fresh.calls.unfenced(fresh::sell);
            });
            if (url.matches("jdbc:(mysql|mariadb):.*")) {
                assertThatThrownBy(order::run).hasMessageContaining("REPEATABLE READ");
            } else {
                order.run();
                assertThat(sold(1)).isOne();
            }
        }
    }

    /** Starts an instance whose transactions can take a lock after their first statement. */
    private FencedInstance atReadCommitted() {
        return new FencedInstance(url, jpa, pool -> pool.setTransactionIsolation("TRANSACTION_READ_COMMITTED"));
    }

    @Tag("full")
    @ParameterizedTest
    @ValueSource(strings = {"READ_COMMITTED", "REPEATABLE_READ", "SERIALIZABLE"})
    void racingInstancesLoseNoSale(String isolation) {
        AtomicInteger sales = new AtomicInteger();
        boolean joins = !refusesClaimsAt(Isolation.valueOf(isolation));
        Consumer<HikariDataSource> settings = pool -> pool.setTransactionIsolation("TRANSACTION_" + isolation);
        try (FencedInstance one = new FencedInstance(url, jpa, settings);
                FencedInstance other = new FencedInstance(url, jpa, settings)) {
            CompletableFuture.allOf(
                            start(() -> sellRepeatedly(one, joins, sales)),
                            start(() -> sellRepeatedly(other, joins, sales)))
                    .join();
        }
        assertThat(sold(1)).isPositive().isEqualTo(sales.get());
    }

    private static void sellRepeatedly(FencedInstance instance, boolean joins, AtomicInteger sales) {
        for (int i = 0; i < 100; i++) {
            try {
                if (joins && i % 20 == 0) {
                    instance.transaction(() -> instance.calls.fenced(instance::sell));
                } else {
                    instance.calls.fenced(instance::sell);
                }
                sales.incrementAndGet();
            } catch (LeaseLostException loss) {
                assertThat(loss.isRolledBack()).isTrue();
            } catch (ConcurrencyFailureException | PersistenceException | TransactionSystemException conflict) {
                // The database has found the overlap itself, and rolled back.
            }
        }
    }

    /** Gap locks or predicate locks on the table would make these calls fail. */
    @Tag("full")
    @ParameterizedTest
    @EnumSource(
            value = Isolation.class,
            names = {"REPEATABLE_READ", "SERIALIZABLE"})
    void callsForDifferentLocksDoNotConflict(Isolation isolation) {
        TransactionTemplate transaction = first.template();
        transaction.setIsolationLevel(isolation.value());
        IntStream.range(1, 7)
                .mapToObj(thread -> start(() -> {
                    for (int i = 0; i < 50; i++) {
                        int id = thread * 100 + i;
                        Runnable insert = () -> transaction.executeWithoutResult(
                                status -> first.jdbc.update("INSERT INTO item VALUES (?, 0, 0)", id));
                        List<String> name = IntStream.rangeClosed(0, i % 3)
                                .mapToObj(n -> "thread:" + thread + ":" + n)
                                .toList();
                        if (i % 2 == 0 || refusesClaimsAt(isolation)) {
                            first.calls.around(name, insert);
                        } else {
                            transaction.executeWithoutResult(status -> first.calls.around(name, insert));
                        }
                    }
                }))
                .toList()
                .forEach(CompletableFuture::join);
        assertThat(first.jdbc.queryForList("SELECT id FROM item WHERE stock = 0"))
                .hasSize(300);
    }
}
