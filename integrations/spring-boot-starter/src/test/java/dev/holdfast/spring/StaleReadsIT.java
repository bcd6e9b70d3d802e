package dev.holdfast.spring;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.tck.nodes.Node;
import dev.holdfast.lock.testing.Background;
import dev.holdfast.lock.testing.LoggedWarnings;
import dev.holdfast.lock.testing.SqlServers;
import dev.holdfast.spring.shop.Item;
import dev.holdfast.spring.shop.Shop;
import jakarta.persistence.EntityManager;
import jakarta.persistence.EntityManagerFactory;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.IntConsumer;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.orm.jpa.EntityManagerHolder;
import org.springframework.transaction.annotation.Isolation;
import org.springframework.transaction.annotation.Transactional;
import org.springframework.transaction.support.TransactionSynchronizationManager;
import org.springframework.transaction.support.TransactionTemplate;

/**
 * Sells from eight threads. Each order makes a query and then calls a locked method. The tests count the lost updates
 * with and without each remedy that a warning names.
 */
@Tag("full")
@Timeout(300)
class StaleReadsIT {
    private static final int THREADS = 8;
    private static final int ORDERS_PER_THREAD = 75;
    private static final int STOCK = 1000;
    private static final Map<String, String> WARNINGS = Map.of(
            "snapshot", "joins a transaction at REPEATABLE READ",
            "session", "without auto-commit",
            "entities", "the persistence context has entities",
            "cache", "has used MyBatis");

    @AutoClose
    private static Node mysql;

    @AutoClose
    private static Node postgres;

    enum Access {
        /** The order's query loads no entity. */
        JPA,
        /** The order's query loads the entity that the sale changes. */
        JPA_LOADED,
        /** As before, and the sale refreshes the entity. */
        JPA_REFRESHED,
        JDBC,
        ATOMIC_UPDATE,
        MYBATIS,
        MYBATIS_NO_CACHE
    }

    /** How the order method is annotated. */
    enum Order {
        DEFAULT,
        READ_COMMITTED,
        LOCKED
    }

    public static class Orders {
        @Transactional
        public void atDefaultLevel(Runnable work) {
            work.run();
        }

        @Transactional(isolation = Isolation.READ_COMMITTED)
        public void readCommitted(Runnable work) {
            work.run();
        }

        @Transactional
        @DistributedLock(name = "item", waitUpTo = "2m")
        public void locked(Runnable work) {
            work.run();
        }
    }

    public static class Sales {
        @Transactional
        @DistributedLock(name = "item", waitUpTo = "2m")
        public void sell(Runnable work) {
            work.run();
        }
    }

    @BeforeAll
    static void startServers() {
        mysql = SqlServers.mysql("test", "shop");
        postgres = SqlServers.postgres("test");
    }

    @ParameterizedTest
    @CsvSource({
        "mysql,      JPA,              DEFAULT,        true,  snapshot",
        "mysql,      JDBC,             DEFAULT,        true,  snapshot",
        "mysql,      MYBATIS,          DEFAULT,        true,  snapshot cache",
        "mysql,      MYBATIS_NO_CACHE, DEFAULT,        true,  snapshot",
        "mysql,      JPA_REFRESHED,    DEFAULT,        true,  snapshot entities",
        "mysql,      ATOMIC_UPDATE,    DEFAULT,        false, snapshot",
        "mysql,      JPA,              READ_COMMITTED, false,",
        "mysql,      JDBC,             READ_COMMITTED, false,",
        "mysql,      MYBATIS,          READ_COMMITTED, true,  cache",
        "mysql,      MYBATIS_NO_CACHE, READ_COMMITTED, false,",
        "mysql,      JPA_LOADED,       READ_COMMITTED, true,  entities",
        "mysql,      JPA_REFRESHED,    READ_COMMITTED, false, entities",
        "mysql,      JPA_LOADED,       LOCKED,         false,",
        "mysql,      JDBC,             LOCKED,         false,",
        "mysql,      MYBATIS,          LOCKED,         false,",
        "postgresql, JPA,              DEFAULT,        false,",
        "postgresql, JDBC,             DEFAULT,        false,",
        "postgresql, MYBATIS,          DEFAULT,        true,  cache",
        "postgresql, MYBATIS_NO_CACHE, DEFAULT,        false,",
        "postgresql, JPA_LOADED,       DEFAULT,        true,  entities",
        "postgresql, JPA_REFRESHED,    DEFAULT,        false, entities",
        "postgresql, JPA_LOADED,       LOCKED,         false,",
        "postgresql, JDBC,             LOCKED,         false,",
        "postgresql, MYBATIS,          LOCKED,         false,"
    })
    void noUpdateIsLostWithoutAWarning(
            String server, Access access, Order order, boolean loses, @Nullable String expectedWarnings) {
        try (Application app = new Application(server, access, STOCK)) {
            app.onAllThreads(order, () -> {});

            int lost = app.lostUpdates();
            System.out.printf("%s, %s, %s: %d of %d updates lost%n", server, access, order, lost, app.sold.get());
            assertThat(app.sold).hasValue(THREADS * ORDERS_PER_THREAD);
            assertThat(lost > 0).as("%d updates were lost", lost).isEqualTo(loses);
            app.assertWarnings(expectedWarnings == null ? new String[0] : expectedWarnings.split(" ", -1));
        }
    }

    @Test
    void couponsAreOversoldWithAWarning() {
        try (Application app = new Application("mysql", Access.JPA, 20)) {
            app.onAllThreads(Order.DEFAULT, () -> {});

            System.out.println("mysql, JPA: " + app.sold + " coupons from a stock of 20");
            assertThat(app.sold).hasValueGreaterThan(20);
            app.assertWarnings("snapshot");
        }
    }

    /** The controller's query precedes the outermost transaction, so the remedy must include open-in-view. */
    @ParameterizedTest
    @CsvSource({"mysql, true", "mysql, false", "postgresql, true", "postgresql, false"})
    void aControllerHasLoadedTheEntity(String server, boolean openInView) {
        try (Application app = new Application(server, Access.JPA, STOCK)) {
            app.openInView = openInView;
            app.onAllThreads(Order.LOCKED, () -> app.entities.find(Item.class, 1L));

            int lost = app.lostUpdates();
            System.out.printf("%s, open-in-view=%s: %d of %d updates lost%n", server, openInView, lost, app.sold.get());
            assertThat(lost > 0).as("%d updates were lost", lost).isEqualTo(openInView);
            app.assertWarnings(openInView ? new String[] {"entities"} : new String[0]);
        }
    }

    @ParameterizedTest
    @CsvSource({"true, false, true", "true, true, false", "false, false, false"})
    void aControllersQueryFixesTheSnapshotWithoutAutoCommit(boolean openInView, boolean autoCommit, boolean loses) {
        try (Application app =
                new Application("mysql", Access.JPA, STOCK, "spring.datasource.hikari.auto-commit=" + autoCommit)) {
            app.openInView = openInView;
            app.onAllThreads(Order.LOCKED, app::query);

            assertThat(app.lostUpdates() > 0).isEqualTo(loses);
            app.assertWarnings(loses ? new String[] {"session"} : new String[0]);
        }
    }

    private static String url(String server) {
        return server.equals("mysql")
                ? "jdbc:mysql://" + LockOptions.show(mysql.published())
                        + "/shop?user=root&password=test&allowPublicKeyRetrieval=true"
                : "jdbc:postgresql://" + LockOptions.show(postgres.published())
                        + "/postgres?user=postgres&password=test";
    }

    private static final class Application implements AutoCloseable {
        final AtomicInteger sold = new AtomicInteger();
        final EntityManager entities;
        boolean openInView;

        private final Access access;
        private final int initialStock;
        private final ConfigurableApplicationContext shop;
        private final JdbcTemplate jdbc;
        private final MyBatisTest.Stocks mapper;
        private final LoggedWarnings warnings;
        private final CountDownLatch firstQueries = new CountDownLatch(THREADS);

        /** Gives each thread only one connection, so that a check which borrowed a second one would fail. */
        Application(String server, Access access, int stock, String... properties) {
            this.access = access;
            initialStock = stock;
            shop = Shop.withoutServers(Orders.class, Sales.class)
                    .properties(
                            "spring.datasource.url=" + url(server),
                            "spring.datasource.hikari.maximum-pool-size=" + THREADS,
                            "spring.flyway.enabled=false",
                            "mybatis.configuration.local-cache-scope="
                                    + (access == Access.MYBATIS_NO_CACHE ? "statement" : "session"))
                    .properties(properties)
                    .run();
            entities = shop.getBean(EntityManager.class);
            mapper = MyBatisTest.Stocks.of(shop);
            jdbc = shop.getBean(JdbcTemplate.class);
            jdbc.execute("CREATE TABLE IF NOT EXISTS item (id BIGINT PRIMARY KEY, stock INT, last_token BIGINT)");
            shop.getBean(TransactionTemplate.class).executeWithoutResult(status -> {
                jdbc.update("DELETE FROM item");
                jdbc.update("INSERT INTO item VALUES (1, ?, 0)", stock);
            });
            warnings = new LoggedWarnings(DistributedLock.class);
        }

        void onAllThreads(Order order, Runnable controller) {
            List<CompletableFuture<Object>> threads = IntStream.range(0, THREADS)
                    .mapToObj(thread -> Background.start(Executors.callable(() -> {
                        for (int i = 0; i < ORDERS_PER_THREAD; i++) {
                            inRequest(() -> {
                                controller.run();
                                place(order);
                            });
                        }
                    })))
                    .toList();
            threads.forEach(CompletableFuture::join);
        }

        /** Binds a persistence context to the request, as Spring's open-in-view interceptor does. */
        private void inRequest(Runnable request) {
            if (!openInView) {
                request.run();
                return;
            }
            EntityManagerFactory factory = shop.getBean(EntityManagerFactory.class);
            try (EntityManager context = factory.createEntityManager()) {
                TransactionSynchronizationManager.bindResource(factory, new EntityManagerHolder(context));
                request.run();
            } finally {
                TransactionSynchronizationManager.unbindResource(factory);
            }
        }

        private void place(Order order) {
            Orders orders = shop.getBean(Orders.class);
            Runnable work = () -> {
                query();
                awaitFirstQueries();
                shop.getBean(Sales.class).sell(this::sell);
            };
            switch (order) {
                case DEFAULT -> orders.atDefaultLevel(work);
                case READ_COMMITTED -> orders.readCommitted(work);
                case LOCKED -> {
                    awaitFirstQueries();
                    orders.locked(work);
                }
            }
        }

        /** Makes the first orders of all threads overlap, so that a possible loss is certain. */
        private void awaitFirstQueries() {
            firstQueries.countDown();
            try {
                assertThat(firstQueries.await(2, TimeUnit.MINUTES)).isTrue();
            } catch (InterruptedException e) {
                throw new IllegalStateException(e);
            }
        }

        private void query() {
            switch (access) {
                case JPA -> entities.createQuery("SELECT COUNT(i) FROM Item i").getSingleResult();
                case JPA_LOADED, JPA_REFRESHED -> entities.find(Item.class, 1L);
                case JDBC, ATOMIC_UPDATE -> jdbc.execute("SELECT COUNT(*) FROM item");
                case MYBATIS, MYBATIS_NO_CACHE -> mapper.read();
            }
        }

        private void sell() {
            switch (access) {
                case JPA, JPA_LOADED, JPA_REFRESHED -> {
                    Item item = entities.find(Item.class, 1L);
                    if (access == Access.JPA_REFRESHED) {
                        entities.refresh(item);
                    }
                    sellFrom(item.stock(), rest -> item.sell(1));
                }
                case JDBC -> sellFrom(stock(), rest -> jdbc.update("UPDATE item SET stock = ?", rest));
                case ATOMIC_UPDATE -> sold.addAndGet(jdbc.update("UPDATE item SET stock = stock - 1 WHERE stock > 0"));
                case MYBATIS, MYBATIS_NO_CACHE -> sellFrom(mapper.read(), mapper::write);
            }
        }

        private void sellFrom(int stock, IntConsumer write) {
            if (stock > 0) {
                write.accept(stock - 1);
                sold.incrementAndGet();
            }
        }

        private int stock() {
            return jdbc.queryForObject("SELECT stock FROM item", Integer.class);
        }

        int lostUpdates() {
            return sold.get() - (initialStock - stock());
        }

        void assertWarnings(String... kinds) {
            List<String> messages = warnings.messages();
            assertThat(messages).hasSameSizeAs(kinds);
            for (String kind : kinds) {
                assertThat(messages).anyMatch(message -> message.contains(WARNINGS.get(kind)));
            }
            // The cause takes two sentences, and the first remedy follows.
            assertThat(messages)
                    .allSatisfy(
                            message -> assertThat(message.split("\\. ", -1)[2])
                                    .matches(
                                            "(Name this lock on the outermost transactional method|Set spring.jpa.open-in-view=false).*"));
        }

        @Override
        public void close() {
            warnings.close();
            shop.close();
        }
    }
}
