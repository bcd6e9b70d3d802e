package dev.holdfast.spring;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.zaxxer.hikari.HikariDataSource;
import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LeaseLostException;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.LockTimeoutException;
import dev.holdfast.lock.StaleTokenException;
import dev.holdfast.lock.testing.Background;
import dev.holdfast.lock.testing.LoggedWarnings;
import dev.holdfast.lock.testing.Wait;
import dev.holdfast.spring.shop.Item;
import dev.holdfast.spring.shop.Items;
import dev.holdfast.spring.shop.Postgres;
import dev.holdfast.spring.shop.Shop;
import jakarta.persistence.EntityManager;
import java.io.IOException;
import java.net.HttpURLConnection;
import java.net.URI;
import java.sql.Connection;
import java.sql.Statement;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import org.hibernate.FlushMode;
import org.hibernate.Session;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.dao.DataIntegrityViolationException;
import org.springframework.http.HttpStatus;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.orm.ObjectOptimisticLockingFailureException;
import org.springframework.orm.jpa.JpaTransactionManager;
import org.springframework.transaction.TransactionSystemException;
import org.springframework.transaction.UnexpectedRollbackException;
import org.springframework.transaction.annotation.Propagation;
import org.springframework.transaction.annotation.Transactional;
import org.springframework.transaction.event.TransactionPhase;
import org.springframework.transaction.event.TransactionalEventListener;
import org.springframework.transaction.support.TransactionTemplate;
import org.springframework.web.bind.annotation.ExceptionHandler;
import org.springframework.web.bind.annotation.PostMapping;
import org.springframework.web.bind.annotation.ResponseStatus;
import org.springframework.web.bind.annotation.RestController;
import org.springframework.web.bind.annotation.RestControllerAdvice;

/** Tests the annotation in a web application with Hibernate on PostgreSQL. */
class JpaIT {
    private static final PausableClock CLOCK = new PausableClock();

    private static Postgres server;
    private static ConfigurableApplicationContext shop;

    private final Sales sales = shop.getBean(Sales.class);
    private final Items items = shop.getBean(Items.class);
    private final LockClient client = shop.getBean(LockClient.class);
    private final TransactionTemplate transaction = shop.getBean(TransactionTemplate.class);
    private final JdbcTemplate observer = new JdbcTemplate(server.dataSource("shop"));

    record BeforeCommit(Runnable action) {}

    record AfterCommit(Runnable action) {}

    static class Beans {
        @Bean
        LockClient client() {
            return CLOCK.openClient();
        }

        @TransactionalEventListener(phase = TransactionPhase.BEFORE_COMMIT)
        public void on(BeforeCommit event) {
            event.action().run();
        }

        @TransactionalEventListener
        public void on(AfterCommit event) {
            event.action().run();
        }
    }

    public static class Sales {
        private final Items items;
        private final EntityManager entityManager;

        public Sales(Items items, EntityManager entityManager) {
            this.items = items;
            this.entityManager = entityManager;
        }

        @Transactional
        @DistributedLock(name = "item", waitUpTo = "1m")
        public void change(Consumer<Item> change) {
            change.accept(items.findById(1L).orElseThrow());
        }

        @Transactional(readOnly = true)
        @DistributedLock(name = "item")
        public void read(Consumer<Item> change) {
            change.accept(items.findById(1L).orElseThrow());
        }

        @Transactional(propagation = Propagation.REQUIRES_NEW)
        @DistributedLock(name = "item")
        public void sellInOwnTransaction() {
            items.findById(1L).orElseThrow().sell(1);
        }

        @Transactional
        @DistributedLock(name = "item", waitUpTo = "0")
        public void sell(boolean refresh) {
            if (refresh) {
                entityManager.refresh(entityManager.getReference(Item.class, 1L));
            }
            items.findById(1L).orElseThrow().sell(1);
        }

        @Transactional
        @DistributedLock(name = "item")
        public void sellAgain() {
            items.findById(1L).orElseThrow().sell(1);
        }

        /** The recipe of docs/fencing.md, with a hook before the claim. */
        @Transactional
        @DistributedLock(name = "'item:' + #id")
        public void sellFenced(long id, Runnable beforeClaim) {
            beforeClaim.run();
            long token = CurrentLock.lease().token();
            boolean claimed = items.claim(id, token) == 1;
            Item item = items.findById(id).orElseThrow();
            if (!claimed) {
                throw new StaleTokenException("item " + id, token, item.lastToken());
            }
            item.sell(1);
        }
    }

    @RestController
    static class Checkout {
        private final Items items;
        private final Sales sales;

        Checkout(Items items, Sales sales) {
            this.items = items;
            this.sales = sales;
        }

        @PostMapping("/sell")
        void sell(boolean loadFirst, boolean refresh) {
            if (loadFirst) {
                assertThat(items.findById(1L)).isPresent();
                new JdbcTemplate(server.dataSource("shop")).update("UPDATE item SET stock = stock - 10");
            }
            sales.sell(refresh);
        }
    }

    @RestControllerAdvice
    static class LockErrors {
        @ExceptionHandler(LockTimeoutException.class)
        @ResponseStatus(HttpStatus.CONFLICT)
        void busy() {}

        @ExceptionHandler(ObjectOptimisticLockingFailureException.class)
        @ResponseStatus(HttpStatus.PRECONDITION_FAILED)
        void stale() {}
    }

    @BeforeAll
    static void start() throws Exception {
        server = Postgres.start();
        shop = Shop.with(Beans.class, Sales.class, Checkout.class, LockErrors.class)
                .properties(server.createDatabase("shop"))
                .run();
    }

    @AfterAll
    static void stop() {
        try (Postgres stopping = server) {
            shop.close();
        }
    }

    @BeforeEach
    void restock() throws Exception {
        Wait.until(
                "lost leases are freed", () -> client.heldLocks().orElseThrow().isEmpty());
        observer.execute("DELETE FROM item; INSERT INTO item (id, stock) VALUES (1, 100)");
    }

    private int stock() {
        return observer.queryForObject("SELECT stock FROM item WHERE id = 1", Integer.class);
    }

    private void awaitBlockedStatements(int count) throws Exception {
        String blocked = "SELECT COUNT(*) FROM pg_locks WHERE NOT granted";
        Wait.until(count + " statements are blocked", () -> observer.queryForObject(blocked, Integer.class) == count);
    }

    /** Expires the lease. Checking it makes the client free the lock now, instead of at its next renewal. */
    private static void lose(Lease lease) {
        CLOCK.pause();
        assertThat(lease.isHeld()).isFalse();
    }

    private static CompletableFuture<Boolean> inBackground(Runnable call) {
        return Background.start(() -> {
            call.run();
            return true;
        });
    }

    private void change(boolean inCallersTransaction, Consumer<Item> change) {
        if (inCallersTransaction) {
            transaction.executeWithoutResult(status -> sales.change(change));
        } else {
            sales.change(change);
        }
    }

    private static int post(String query) throws IOException {
        String port = shop.getEnvironment().getProperty("local.server.port");
        HttpURLConnection request = (HttpURLConnection) URI.create("http://127.0.0.1:" + port + "/sell?" + query)
                .toURL()
                .openConnection();
        try {
            request.setRequestMethod("POST");
            return request.getResponseCode();
        } finally {
            request.disconnect();
        }
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void aLossWhileTheFlushWaitsForARowRollsBack(boolean inCallersTransaction) throws Exception {
        try (Connection other = server.dataSource("shop").getConnection();
                Statement statement = other.createStatement()) {
            other.setAutoCommit(false);
            statement.execute("UPDATE item SET stock = stock - 10");
            CompletableFuture<Boolean> sale = inBackground(() -> change(inCallersTransaction, item -> item.sell(1)));
            awaitBlockedStatements(1);
            CLOCK.pause();
            other.commit();
            assertThatThrownBy(sale::join)
                    .cause()
                    .isInstanceOfSatisfying(
                            LeaseLostException.class,
                            loss -> assertThat(loss.isRolledBack()).isTrue());
        }
        assertThat(stock()).isEqualTo(90);
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void aLossInABeforeCommitListenerRollsBack(boolean inCallersTransaction) {
        assertThatThrownBy(() -> change(inCallersTransaction, item -> {
                    item.sell(1);
                    shop.publishEvent(new BeforeCommit(() -> {
                        lose(CurrentLock.lease("item"));
                        inBackground(() -> sales.change(next -> next.sell(10))).join();
                    }));
                }))
                .isInstanceOf(LeaseLostException.class);
        assertThat(stock()).isEqualTo(90);
    }

    @Test
    void aLossInAnAfterCommitListenerThrowsNothing() {
        sales.change(item -> {
            item.sell(1);
            shop.publishEvent(new AfterCommit(CLOCK::pause));
        });
        assertThat(stock()).isEqualTo(99);
    }

    @Test
    void writesNothingThatACommitWouldNotWrite() {
        EntityManager entityManager = shop.getBean(EntityManager.class);
        sales.read(item -> item.sell(1));
        sales.change(item -> {
            entityManager.unwrap(Session.class).setHibernateFlushMode(FlushMode.MANUAL);
            item.sell(1);
        });
        assertThatThrownBy(() -> sales.change(item -> {
                    item.sell(1);
                    transaction.executeWithoutResult(status -> status.setRollbackOnly());
                }))
                .isInstanceOf(UnexpectedRollbackException.class);
        assertThat(stock()).isEqualTo(100);
    }

    @Test
    void aFailedFlushThrowsWhatAFailedCommitThrows() throws Exception {
        EntityManager entityManager = shop.getBean(EntityManager.class);
        observer.execute("INSERT INTO item (id, stock) VALUES (2, 0)");
        Runnable duplicate = () -> entityManager.persist(new Item(2, 0));
        Runnable invalid = () -> items.findById(2L).orElseThrow().sell(1);
        assertThatThrownBy(() -> transaction.executeWithoutResult(status -> duplicate.run()))
                .isInstanceOf(DataIntegrityViolationException.class);
        assertThatThrownBy(() -> sales.change(item -> duplicate.run()))
                .isInstanceOf(DataIntegrityViolationException.class);
        assertThatThrownBy(() -> transaction.executeWithoutResult(status -> invalid.run()))
                .isInstanceOf(TransactionSystemException.class)
                .hasRootCauseInstanceOf(ArithmeticException.class);
        assertThatThrownBy(() -> sales.change(item -> {
                    item.sell(1);
                    items.flush();
                    invalid.run();
                }))
                .isInstanceOf(TransactionSystemException.class)
                .hasRootCauseInstanceOf(ArithmeticException.class);
        assertThat(stock()).isEqualTo(100);
        assertThat(client.heldLocks().orElseThrow()).isEmpty();
    }

    @Test
    void aFailedFlushReleasesTheLockIfTheManagerDoesNotSynchronize() throws Exception {
        JpaTransactionManager manager = shop.getBean(JpaTransactionManager.class);
        manager.setTransactionSynchronization(JpaTransactionManager.SYNCHRONIZATION_NEVER);
        try {
            assertThatThrownBy(() -> sales.change(item -> item.sell(101)))
                    .isInstanceOf(TransactionSystemException.class);
        } finally {
            manager.setTransactionSynchronization(JpaTransactionManager.SYNCHRONIZATION_ALWAYS);
        }
        assertThat(client.heldLocks().orElseThrow()).isEmpty();
    }

    @Test
    void openInViewCannotCommitAnEntityFromBeforeTheLock() throws Exception {
        assertThat(post("loadFirst=true")).isEqualTo(412);
        assertThat(stock()).as("the sale of 10 is kept").isEqualTo(90);
        assertThat(post("loadFirst=true&refresh=true")).isEqualTo(200);
        assertThat(stock()).as("a refresh allows both sales").isEqualTo(79);
    }

    @Test
    void doesNotWarnAboutASuspendedContextOrAReenteredLock() {
        try (LoggedWarnings warnings = new LoggedWarnings(DistributedLock.class)) {
            transaction.executeWithoutResult(status -> {
                assertThat(items.findById(1L)).isPresent();
                sales.sellInOwnTransaction();
            });
            sales.change(item -> sales.sellAgain());
            assertThat(warnings.messages()).isEmpty();
        }
        assertThat(stock()).isEqualTo(98);
    }

    @Test
    void anExceptionHandlerMapsATimeoutToAStatus() throws Exception {
        try (Lease busy = client.acquire(LockRequest.of("item"))) {
            assertThat(post("loadFirst=false")).isEqualTo(409);
        }
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void onlyAWaitInsideATransactionHoldsAConnection(boolean inCallersTransaction) throws Exception {
        CompletableFuture<Boolean> sale;
        try (Lease busy = client.acquire(LockRequest.of("item"))) {
            CompletableFuture<Thread> caller = new CompletableFuture<>();
            Runnable call = () -> {
                caller.complete(Thread.currentThread());
                sales.change(item -> item.sell(1));
            };
            sale = inBackground(inCallersTransaction ? () -> transaction.executeWithoutResult(s -> call.run()) : call);
            Wait.until("the call waits", () -> caller.join().getState() == Thread.State.TIMED_WAITING);
            assertThat(shop.getBean(HikariDataSource.class)
                            .getHikariPoolMXBean()
                            .getActiveConnections())
                    .isEqualTo(inCallersTransaction ? 1 : 0);
        }
        sale.join();
        assertThat(stock()).isEqualTo(99);
    }

    @Test
    void theFencingRecipeRejectsAHolderThatWasPausedBeforeItsClaim() {
        Runnable overtaken = () -> {
            lose(CurrentLock.lease());
            inBackground(() -> sales.sellFenced(1, () -> {})).join();
        };
        assertThatThrownBy(() -> sales.sellFenced(1, overtaken)).isInstanceOf(StaleTokenException.class);
        assertThat(stock()).isEqualTo(99);
    }

    /** The first holder is paused after the starter's last check, so only the claim can keep both sales. */
    @Test
    void theFencingRecipeKeepsTheSaleOfAHolderThatWasPausedInItsCommit() throws Exception {
        observer.execute("CREATE FUNCTION stall() RETURNS trigger LANGUAGE plpgsql"
                + " AS 'BEGIN PERFORM pg_advisory_xact_lock(1); RETURN NULL; END';"
                + "CREATE CONSTRAINT TRIGGER stall AFTER UPDATE ON item INITIALLY DEFERRED"
                + " FOR EACH ROW EXECUTE FUNCTION stall()");
        CompletableFuture<Boolean> first;
        CompletableFuture<Boolean> next;
        try (Connection gate = server.dataSource("shop").getConnection();
                Statement statement = gate.createStatement()) {
            statement.execute("SELECT pg_advisory_lock(1)");
            CompletableFuture<Lease> lease = new CompletableFuture<>();
            first = inBackground(() -> sales.sellFenced(1, () -> lease.complete(CurrentLock.lease())));
            awaitBlockedStatements(1);
            lose(lease.join());
            next = inBackground(() -> sales.sellFenced(1, () -> {}));
            awaitBlockedStatements(2);
        }
        next.join();
        observer.execute("DROP FUNCTION stall CASCADE");
        first.join();
        assertThat(stock()).isEqualTo(98);
    }
}
