package dev.holdfast.spring;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.lock.LeaseLostException;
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
import org.junit.jupiter.params.provider.EnumSource;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.resilience.annotation.EnableResilientMethods;
import org.springframework.resilience.annotation.Retryable;
import org.springframework.transaction.annotation.Transactional;
import redis.clients.jedis.Jedis;

/** Spring's retry repeats no committed sale in an application whose Redis loses the lock during each one. */
class LossAfterCommitIT {
    enum Form {
        /** The fence admits the commit, because no rival has claimed it. */
        FENCED,
        /** The check before the commit rolls the first attempt back. */
        UNFENCED,
        /** The call fails, because no check covers its write. */
        WITHOUT_TRANSACTION
    }

    @EnableResilientMethods
    public static class Sales {
        @Autowired
        JdbcTemplate jdbc;

        @Retryable(delay = 1)
        @Transactional
        @DistributedLock(name = "item", fenced = true)
        public void sellFenced(Runnable meanwhile) {
            sell(meanwhile);
        }

        private void sell(Runnable meanwhile) {
            meanwhile.run();
            jdbc.update("UPDATE item SET stock = stock - 1");
        }

        @Retryable(delay = 1)
        @Transactional
        @DistributedLock(name = "item")
        public void sellUnfenced(Runnable meanwhile) {
            sell(meanwhile);
        }

        @Retryable(delay = 1)
        @DistributedLock(name = "item")
        public void sellWithoutTransaction(Runnable meanwhile) {
            sell(meanwhile);
        }
    }

    @ParameterizedTest
    @EnumSource
    void fiveRetryableCallsSellFiveUnits(Form form) throws Exception {
        try (Node redis = Node.of("redis", "redis:8.0", 6379, Ready.answering("PING\r\n", "+PONG"), container -> {})
                        .start();
                Jedis admin = new Jedis(
                        redis.published().getHostString(), redis.published().getPort());
                var shop = Shop.withoutServers(Sales.class)
                        .run("--holdfast.uri=redis://" + LockOptions.show(redis.published()));
                LoggedWarnings warnings = new LoggedWarnings(LockClient.class)) {
            JdbcTemplate jdbc = shop.getBean(JdbcTemplate.class);
            jdbc.update("INSERT INTO item (id, stock) VALUES (1, 100)");
            for (int call = 0; call < 5; call++) {
                AtomicInteger attempts = new AtomicInteger();
                Runnable loseOnce = () -> {
                    if (attempts.getAndIncrement() == 0) {
                        admin.flushAll();
                    }
                };
                Sales sales = shop.getBean(Sales.class);
                switch (form) {
                    case FENCED -> sales.sellFenced(loseOnce);
                    case UNFENCED -> sales.sellUnfenced(loseOnce);
                    case WITHOUT_TRANSACTION ->
                        assertThatThrownBy(() -> sales.sellWithoutTransaction(loseOnce))
                                .isInstanceOf(LeaseLostException.class);
                }
            }
            assertThat(jdbc.queryForObject("SELECT 100 - stock FROM item", Integer.class))
                    .isEqualTo(5);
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
