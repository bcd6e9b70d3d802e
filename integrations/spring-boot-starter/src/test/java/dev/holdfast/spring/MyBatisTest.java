package dev.holdfast.spring;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.testing.Background;
import dev.holdfast.lock.testing.LoggedWarnings;
import dev.holdfast.spring.shop.Shop;
import java.util.concurrent.Executors;
import java.util.concurrent.locks.Lock;
import org.apache.ibatis.annotations.Select;
import org.apache.ibatis.annotations.Update;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.mybatis.spring.SqlSessionTemplate;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.transaction.support.TransactionTemplate;

/** Tests the warning about MyBatis's session cache, with MyBatis's own auto-configuration. */
class MyBatisTest {
    interface Stocks {
        @Select("SELECT stock FROM item WHERE id = 1")
        int read();

        @Update("UPDATE item SET stock = #{stock} WHERE id = 1")
        void write(int stock);

        static Stocks of(ConfigurableApplicationContext shop) {
            SqlSessionTemplate sessions = shop.getBean(SqlSessionTemplate.class);
            sessions.getConfiguration().addMapper(Stocks.class);
            return sessions.getMapper(Stocks.class);
        }
    }

    @ParameterizedTest
    @CsvSource({"session, 99, 1", "statement, 89, 0"})
    void aCallerHasReadTheRow(String cacheScope, int expectedStock, int expectedWarnings) {
        try (var shop = Shop.withoutServers(FencedInstance.Calls.class)
                        .properties("mybatis.configuration.local-cache-scope=" + cacheScope)
                        .run();
                LoggedWarnings warnings = new LoggedWarnings(DistributedLock.class)) {
            Stocks stocks = Stocks.of(shop);
            FencedInstance.Calls calls = shop.getBean(FencedInstance.Calls.class);
            TransactionTemplate transaction = shop.getBean(TransactionTemplate.class);
            shop.getBean(JdbcTemplate.class).update("INSERT INTO item (id, stock) VALUES (1, 103)");
            Runnable sell = () -> stocks.write(stocks.read() - 1);

            calls.fenced(() -> {
                sell.run();
                calls.fenced(() -> {});
            });
            transaction.executeWithoutResult(status -> calls.fenced(sell));
            transaction.executeWithoutResult(status -> {
                stocks.read();
                calls.inNewTransaction(sell);
            });
            assertThat(warnings.messages()).as("no cache was stale").isEmpty();

            transaction.executeWithoutResult(status -> {
                assertThat(stocks.read()).isEqualTo(100);
                Background.start(Executors.callable(() -> calls.fenced(() -> stocks.write(90))))
                        .join();
                calls.fenced(sell);
            });
            assertThat(stocks.read()).isEqualTo(expectedStock);
            assertThat(warnings.messages())
                    .hasSize(expectedWarnings)
                    .allSatisfy(message -> assertThat(message).contains("Calls.fenced", "MyBatis", "outermost"));
        }
    }

    @Test
    void aReentrantRequestTookTheLockAfterTheRead() {
        try (var shop = Shop.withoutServers(FencedInstance.Calls.class).run();
                LoggedWarnings warnings = new LoggedWarnings(DistributedLock.class)) {
            Stocks stocks = Stocks.of(shop);
            shop.getBean(JdbcTemplate.class).update("INSERT INTO item (id, stock) VALUES (1, 100)");
            Lock lock = shop.getBean(LockClient.class).asLock(LockRequest.of("item"));
            shop.getBean(TransactionTemplate.class).executeWithoutResult(status -> {
                stocks.read();
                lock.lock();
                try {
                    shop.getBean(FencedInstance.Calls.class).unfenced(() -> {});
                } finally {
                    lock.unlock();
                }
            });
            assertThat(warnings.messages()).singleElement().asString().contains("has used MyBatis");
        }
    }
}
