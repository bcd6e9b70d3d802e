package dev.holdfast.spring;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.tck.nodes.Node;
import dev.holdfast.lock.tck.nodes.Ready;
import dev.holdfast.lock.testing.LoggedWarnings;
import dev.holdfast.lock.testing.Wait;
import dev.holdfast.spring.shop.Shop;
import io.micrometer.core.instrument.Counter;
import io.micrometer.core.instrument.MeterRegistry;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.resilience.annotation.EnableResilientMethods;
import org.springframework.resilience.annotation.Retryable;
import org.springframework.transaction.annotation.Transactional;
import redis.clients.jedis.Jedis;

/** Tests {@code holdfast.fence.loss-after-commit} in an application whose Redis loses the lock during each sale. */
class LossAfterCommitIT {
    @EnableResilientMethods
    public static class Sales {
        @Autowired
        JdbcTemplate jdbc;

        @Retryable(delay = 1)
        @Transactional
        @DistributedLock(name = "item", fenced = true)
        public void sell(Runnable meanwhile) {
            meanwhile.run();
            jdbc.update("UPDATE item SET stock = stock - 1");
        }
    }

    @ParameterizedTest
    @CsvSource({"'', 10", "log, 5"})
    void fiveRetryableCalls(String setting, int expectedSales) throws Exception {
        try (Node redis = Node.of("redis", "redis:8.0", 6379, Ready.answering("PING\r\n", "+PONG"), container -> {})
                        .start();
                Jedis admin = new Jedis(
                        redis.published().getHostString(), redis.published().getPort());
                var shop = Shop.withoutServers(Sales.class)
                        .run(
                                "--holdfast.uri=redis://" + LockOptions.show(redis.published()),
                                "--holdfast.fence.loss-after-commit=" + setting);
                LoggedWarnings warnings = new LoggedWarnings(LockClient.class)) {
            JdbcTemplate jdbc = shop.getBean(JdbcTemplate.class);
            jdbc.update("INSERT INTO item (id, stock) VALUES (1, 100)");
            for (int call = 0; call < 5; call++) {
                AtomicInteger attempts = new AtomicInteger();
                shop.getBean(Sales.class).sell(() -> {
                    if (attempts.getAndIncrement() == 0) {
                        admin.flushAll();
                    }
                });
            }
            assertThat(jdbc.queryForObject("SELECT 100 - stock FROM item", Integer.class))
                    .isEqualTo(expectedSales);
            Wait.until(
                    "a loss is logged",
                    () -> warnings.messages().stream().anyMatch(message -> message.contains("was lost")));
            MeterRegistry meters = shop.getBean(MeterRegistry.class);
            Wait.until(
                    "the losses are counted",
                    () -> meters.get("holdfast.lock.losses").counters().stream()
                                    .mapToDouble(Counter::count)
                                    .sum()
                            == 5);
        }
    }
}
