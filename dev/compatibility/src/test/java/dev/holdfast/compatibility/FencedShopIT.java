package dev.holdfast.compatibility;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.testing.Wait;
import dev.holdfast.lock.testing.redis.RedisProcess;
import dev.holdfast.lock.testing.redis.RedisSentinels;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.DriverManagerDataSource;

/** Lets two processes of a JPA application sell from one stock while their lock fails, with and without a fence. */
@Tag("full")
class FencedShopIT {
    private static final int STOCK = 100;

    @ParameterizedTest
    @ValueSource(strings = {"boot-3.2", "boot-4"})
    void onlyUnfencedSalesAreLost(String platform) throws Exception {
        assertThat(Consumer.root()).isDirectory();
        try (Servers postgres = Servers.start("postgresql");
                RedisSentinels redis = RedisSentinels.start()) {
            String url = "jdbc:postgresql://"
                    + LockOptions.show(postgres.nodes().get(0).address()) + "/postgres?user=postgres&password=test";
            List<String> properties = List.of("--spring.datasource.url=" + url, "--holdfast.uri=" + redis.uri());
            try (ShopInstance first = new ShopInstance(platform, properties)) {
                // Liquibase cannot create its own tables from two processes at once.
                first.awaitStart();
                try (ShopInstance second = new ShopInstance(platform, properties)) {
                    second.awaitStart();
                    JdbcTemplate jdbc = new JdbcTemplate(new DriverManagerDataSource(url));
                    jdbc.execute("CREATE TABLE item (id BIGINT PRIMARY KEY, stock INT)");
                    jdbc.update("INSERT INTO item VALUES (1, ?)", STOCK);

                    new Trial("unfenced", first, second, redis, jdbc).assertEachLateFaultLoses(1);
                    new Trial("fenced", first, second, redis, jdbc).assertEachLateFaultLoses(0);
                    assertThat(jdbc.queryForList("SELECT * FROM holdfast_fence"))
                            .isEmpty();
                }
            }
        }
    }

    /** Each fault makes two sales overlap, and returns how many committed sales the stock does not show. */
    private record Trial(
            String method, ShopInstance first, ShopInstance second, RedisSentinels redis, JdbcTemplate jdbc) {
        /** The check before the commit finds an earlier fault even without a fence. */
        void assertEachLateFaultLoses(int sales) throws Exception {
            assertThat(emptiedRedis()).as("%s, emptied Redis", method).isZero();
            assertThat(stopBeforeCheck())
                    .as("%s, stop before the check", method)
                    .isZero();
            assertThat(stopAfterCheck()).as("%s, stop after the check", method).isEqualTo(sales);
            assertThat(failover()).as("%s, failover", method).isEqualTo(sales);
        }

        private int emptiedRedis() throws Exception {
            first.sellUntil(method, "after-read");
            redis.primary().call("FLUSHALL");
            overtake();
            return finish();
        }

        /** Empties Redis too, because the holder's own clock would reveal a lease that has merely expired. */
        private int stopBeforeCheck() throws Exception {
            first.sellUntil(method, "after-read");
            first.signal("STOP");
            redis.primary().call("FLUSHALL");
            overtake();
            first.signal("CONT");
            return finish();
        }

        private int stopAfterCheck() throws Exception {
            first.sellUntil(method + "WithShortLease", "after-check");
            first.signal("STOP");
            sellUntilBlocked();
            first.signal("CONT");
            return finish();
        }

        /** Pauses after the check, because a client that learns of a failover in time reports the loss itself. */
        private int failover() throws Exception {
            RedisProcess primary = redis.primary();
            redis.awaitReplication(primary);
            redis.partnerOf(primary).stopReplicating();
            first.sellUntil(method, "after-check");
            redis.killPrimary(primary);
            sellUntilBlocked();
            int lost = finish();
            redis.heal();
            return lost;
        }

        private void sellUntilBlocked() throws Exception {
            second.sell(method);
            Wait.until(
                    "the second sale waits for a row",
                    () -> !jdbc.queryForList("SELECT 1 FROM pg_locks WHERE NOT granted")
                            .isEmpty());
        }

        private void overtake() throws Exception {
            second.sell(method);
            assertThat(second.committed()).isTrue();
        }

        private int finish() throws Exception {
            first.proceed();
            int committed = first.committed() ? 2 : 1;
            assertThat(second.committed()).isTrue();
            int sold = STOCK - jdbc.queryForObject("SELECT stock FROM item", Integer.class);
            jdbc.update("UPDATE item SET stock = ?", STOCK);
            return committed - sold;
        }
    }
}
