package dev.holdfast.spring;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.tck.nodes.Node;
import dev.holdfast.lock.testing.Background;
import dev.holdfast.lock.testing.LoggedWarnings;
import dev.holdfast.lock.testing.SqlServers;
import dev.holdfast.spring.shop.Shop;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CyclicBarrier;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.transaction.annotation.Transactional;

/** Delivers each webhook to four threads, which find or create its row. Counts the rows with and without each remedy. */
@Tag("full")
@Timeout(300)
class EarlyReleaseIT {
    private static final int WEBHOOKS = 100;
    private static final int DELIVERIES = 4;

    @AutoClose
    private static Node mysql;

    @AutoClose
    private static Node postgres;

    enum Form {
        LOCK_INSIDE,
        LOCK_OUTSIDE,
        ANNOTATION
    }

    public static class Webhooks {
        private final LockClient locks;
        private final JdbcTemplate jdbc;

        Webhooks(LockClient locks, JdbcTemplate jdbc) {
            this.locks = locks;
            this.jdbc = jdbc;
        }

        /** The barrier delays the commits until all threads have had the lock, so that the duplicates are certain. */
        @Transactional
        public void lockInside(int id, CyclicBarrier beforeCommit) throws Exception {
            locks.run(lock(id), lease -> findOrCreate(id));
            beforeCommit.await(1, TimeUnit.MINUTES);
        }

        @Transactional
        @DistributedLock(name = "'webhook:' + #p0", waitUpTo = "1m")
        public void annotated(int id) {
            findOrCreate(id);
        }

        @Transactional
        public void findOrCreate(int id) {
            if (jdbc.queryForList("SELECT id FROM webhook WHERE id = ?", id).isEmpty()) {
                jdbc.update("INSERT INTO webhook VALUES (?)", id);
            }
        }
    }

    private static LockRequest lock(int id) {
        return LockRequest.of("webhook:" + id).waitUpTo(Duration.ofMinutes(1));
    }

    @BeforeAll
    static void startServers() {
        mysql = SqlServers.mysql("test", "shop");
        postgres = SqlServers.postgres("test");
    }

    @ParameterizedTest
    @CsvSource({
        "mysql,      LOCK_INSIDE,  400, 1",
        "mysql,      LOCK_OUTSIDE, 100, 0",
        "mysql,      ANNOTATION,   100, 0",
        "postgresql, LOCK_INSIDE,  400, 1",
        "postgresql, LOCK_OUTSIDE, 100, 0",
        "postgresql, ANNOTATION,   100, 0"
    })
    void warnsExactlyIfRowsAreDuplicated(String server, Form form, int rows, int warned) {
        try (ConfigurableApplicationContext shop = Shop.withoutServers(Webhooks.class)
                        .properties("spring.datasource.url=" + url(server), "spring.flyway.enabled=false")
                        .run();
                LoggedWarnings warnings = new LoggedWarnings(DistributedLock.class)) {
            JdbcTemplate jdbc = shop.getBean(JdbcTemplate.class);
            jdbc.execute("DROP TABLE IF EXISTS webhook");
            jdbc.execute("CREATE TABLE webhook (id INT)");
            CyclicBarrier together = new CyclicBarrier(DELIVERIES);
            List<CompletableFuture<Boolean>> threads = IntStream.range(0, DELIVERIES)
                    .mapToObj(thread -> Background.start(() -> receiveAll(shop, form, together)))
                    .toList();
            threads.forEach(CompletableFuture::join);

            assertThat(jdbc.queryForObject("SELECT COUNT(*) FROM webhook", Integer.class))
                    .isEqualTo(rows);
            assertThat(warnings.messages()).hasSize(warned).allMatch(text -> text.contains("Webhooks.lockInside"));
        }
    }

    private static boolean receiveAll(ConfigurableApplicationContext shop, Form form, CyclicBarrier together)
            throws Exception {
        Webhooks webhooks = shop.getBean(Webhooks.class);
        for (int next = 0; next < WEBHOOKS; next++) {
            int id = next;
            together.await(1, TimeUnit.MINUTES);
            switch (form) {
                case LOCK_INSIDE -> webhooks.lockInside(id, together);
                case LOCK_OUTSIDE -> shop.getBean(LockClient.class).run(lock(id), lease -> webhooks.findOrCreate(id));
                case ANNOTATION -> webhooks.annotated(id);
            }
        }
        return true;
    }

    private static String url(String server) {
        return server.equals("mysql")
                ? "jdbc:mysql://" + LockOptions.show(mysql.published())
                        + "/shop?user=root&password=test&allowPublicKeyRetrieval=true"
                : "jdbc:postgresql://" + LockOptions.show(postgres.published())
                        + "/postgres?user=postgres&password=test";
    }
}
