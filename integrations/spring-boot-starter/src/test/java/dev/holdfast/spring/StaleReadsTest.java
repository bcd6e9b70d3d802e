package dev.holdfast.spring;

import static org.assertj.core.api.Assertions.assertThat;

import com.zaxxer.hikari.HikariDataSource;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.testing.LoggedWarnings;
import dev.holdfast.spring.shop.Shop;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Proxy;
import java.sql.Connection;
import java.sql.SQLException;
import java.util.List;
import java.util.UUID;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import javax.sql.DataSource;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.boot.logging.LoggingSystem;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.DataSourceTransactionManager;
import org.springframework.jdbc.datasource.DelegatingDataSource;
import org.springframework.jdbc.datasource.LazyConnectionDataSourceProxy;
import org.springframework.transaction.annotation.Isolation;
import org.springframework.transaction.annotation.Propagation;
import org.springframework.transaction.annotation.Transactional;
import org.springframework.transaction.support.TransactionTemplate;

/** Tests which calls get the warning about a caller's snapshot. {@link StaleReadsIT} counts the lost updates. */
class StaleReadsTest {
    private static final String REPEATABLE_READ = "TRANSACTION_REPEATABLE_READ";

    @AutoClose
    private final LoggedWarnings warnings = new LoggedWarnings(DistributedLock.class);

    private final AtomicInteger isolationQueries = new AtomicInteger();
    private boolean isolationQueryFails;

    public static class Stock {
        @Transactional
        @DistributedLock(name = "item")
        public void sellOne() {}

        @Transactional
        @DistributedLock(name = "item")
        public void restock() {}
    }

    /** With one connection, a check that borrowed a second one would fail. */
    private static FencedInstance instance(boolean jpa, String isolation, int connections) {
        return new FencedInstance("jdbc:h2:mem:" + UUID.randomUUID(), jpa, pool -> {
            pool.setTransactionIsolation(isolation);
            pool.setMaximumPoolSize(connections);
        });
    }

    private void assertWarnedOnce() {
        assertThat(warnings.messages())
                .singleElement()
                .asString()
                .contains("Calls.unfenced", "REPEATABLE READ", "outermost transactional method");
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void warnsOnceWithoutASecondConnection(boolean jpa) {
        try (FencedInstance app = instance(jpa, REPEATABLE_READ, 1)) {
            app.transaction(() -> app.calls.unfenced(() -> {}));
            app.transaction(() -> app.calls.unfenced(() -> {}));
            assertWarnedOnce();
        }
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void doesNotWarnIfTheLockPrecedesTheTransaction(boolean jpa) throws Exception {
        try (FencedInstance app = instance(jpa, REPEATABLE_READ, 2)) {
            app.calls.unfenced(() -> app.calls.unfenced(() -> {}));
            app.transaction(() -> app.calls.inNewTransaction(() -> {}));
            app.locks.run(
                    LockRequest.of("item").reentrant(), lease -> app.transaction(() -> app.calls.unfenced(() -> {})));
            assertThat(warnings.messages()).isEmpty();

            app.calls.around(List.of("another lock"), () -> app.transaction(() -> app.calls.unfenced(() -> {})));
            assertWarnedOnce();
        }
    }

    @ParameterizedTest
    @ValueSource(strings = {REPEATABLE_READ, "TRANSACTION_READ_COMMITTED"})
    void aSafeCallerDoesNotHideALaterOne(String defaultLevel) {
        boolean safeByDefault = !defaultLevel.equals(REPEATABLE_READ);
        try (FencedInstance app = instance(false, defaultLevel, 1)) {
            callAt(app, safeByDefault ? Isolation.DEFAULT : Isolation.READ_COMMITTED);
            callAt(app, Isolation.SERIALIZABLE);
            assertThat(warnings.messages()).isEmpty();

            callAt(app, safeByDefault ? Isolation.REPEATABLE_READ : Isolation.DEFAULT);
            assertWarnedOnce();
        }
    }

    private static void callAt(FencedInstance app, Isolation isolation) {
        TransactionTemplate caller = app.template();
        caller.setIsolationLevel(isolation.value());
        caller.executeWithoutResult(status -> app.calls.unfenced(() -> {}));
    }

    @Test
    void aSavepointKeepsTheCallersSnapshot() {
        try (FencedInstance app = instance(false, REPEATABLE_READ, 1)) {
            app.transaction(() -> app.transaction(Propagation.NESTED, () -> app.calls.unfenced(() -> {})));
            assertWarnedOnce();
        }
    }

    @Test
    void asksForTheDefaultLevelUntilItGetsOneResponse() {
        try (FencedInstance app = instance(false, "TRANSACTION_READ_COMMITTED", 1)) {
            app.context.getBean(DataSourceTransactionManager.class).setDataSource(countingQueries(app.pool));
            AtomicInteger runs = new AtomicInteger();
            for (int call = 0; call < 4; call++) {
                isolationQueryFails = call == 0;
                app.transaction(() -> app.calls.unfenced(runs::incrementAndGet));
            }
            assertThat(runs).hasValue(4);
            assertThat(isolationQueries).hasValue(2);
        }
    }

    private DataSource countingQueries(HikariDataSource pool) {
        return new DelegatingDataSource(pool) {
            @Override
            public Connection getConnection() throws SQLException {
                Connection connection = pool.getConnection();
                return (Connection) Proxy.newProxyInstance(
                        getClass().getClassLoader(), new Class<?>[] {Connection.class}, (self, method, arguments) -> {
                            if (method.getName().equals("getTransactionIsolation")) {
                                isolationQueries.incrementAndGet();
                                if (isolationQueryFails) {
                                    throw new SQLException("current transaction is aborted");
                                }
                            }
                            try {
                                return method.invoke(connection, arguments);
                            } catch (InvocationTargetException e) {
                                throw e.getCause();
                            }
                        });
            }
        };
    }

    /** A routing data source behind the proxy must not be asked before the method has chosen the route. */
    @Test
    void leavesALazyConnectionUnopened() {
        try (FencedInstance app = instance(false, REPEATABLE_READ, 1)) {
            DataSource lazy = new LazyConnectionDataSourceProxy(app.pool);
            app.context.getBean(DataSourceTransactionManager.class).setDataSource(lazy);
            app.transaction(() -> app.calls.unfenced(
                    () -> assertThat(app.pool.getHikariPoolMXBean().getActiveConnections())
                            .isZero()));
            assertWarnedOnce();
        }
    }

    @Test
    void thePropertyInTheWarningSilencesOnlyItsMethod() {
        Matcher property = Pattern.compile("logging\\.level\\.(\\S+)=error")
                .matcher(String.join("\n", warningsOfShop("unused=true")));
        assertThat(property.find()).as("the warning names a property").isTrue();
        assertThat(property.group(1))
                .isEqualTo("dev.holdfast.spring.stale-reads.dev.holdfast.spring.StaleReadsTest.Stock.sellOne");
        try {
            assertThat(warningsOfShop(property.group()))
                    .singleElement()
                    .asString()
                    .contains("Stock.restock");
        } finally {
            LoggingSystem.get(getClass().getClassLoader()).setLogLevel(property.group(1), null);
        }
    }

    private static List<String> warningsOfShop(String property) {
        try (ConfigurableApplicationContext shop = Shop.withoutServers(Stock.class)
                        .properties("spring.datasource.hikari.transaction-isolation=" + REPEATABLE_READ, property)
                        .run();
                LoggedWarnings logged = new LoggedWarnings(DistributedLock.class)) {
            Stock stock = shop.getBean(Stock.class);
            for (Runnable call : List.<Runnable>of(stock::sellOne, stock::restock)) {
                shop.getBean(TransactionTemplate.class).executeWithoutResult(status -> {
                    shop.getBean(JdbcTemplate.class).execute("SELECT COUNT(*) FROM item");
                    call.run();
                });
            }
            return logged.messages();
        }
    }
}
