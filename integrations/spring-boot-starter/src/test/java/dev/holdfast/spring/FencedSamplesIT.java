package dev.holdfast.spring;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.lock.LeaseLostException;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockStatus;
import dev.holdfast.lock.StaleTokenException;
import dev.holdfast.lock.testing.Background;
import dev.holdfast.lock.testing.Wait;
import dev.holdfast.spring.shop.Postgres;
import dev.holdfast.spring.shop.SampleBean;
import dev.holdfast.spring.shop.Shop;
import io.r2dbc.spi.ConnectionFactory;
import java.io.IOException;
import java.lang.reflect.InvocationTargetException;
import java.net.URL;
import java.net.URLClassLoader;
import java.nio.file.Files;
import java.nio.file.Path;
import java.sql.Connection;
import java.sql.Statement;
import java.util.List;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import javax.tools.ToolProvider;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;
import org.springframework.beans.BeanUtils;
import org.springframework.boot.Banner;
import org.springframework.boot.WebApplicationType;
import org.springframework.boot.builder.SpringApplicationBuilder;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.support.GenericApplicationContext;
import org.springframework.core.io.DefaultResourceLoader;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.r2dbc.connection.R2dbcTransactionManager;
import reactor.core.publisher.Mono;

/**
 * Runs the documentation's fenced sales from their text, as two applications on one PostgreSQL table. The first seller
 * loses its lock between its read and its write.
 */
@Timeout(300)
class FencedSamplesIT {
    private static final List<String> SOURCES = List.of(
            "README.md",
            "docs/fencing.md",
            "docs/spring-boot.md",
            "integrations/spring-boot-starter/src/main/java/dev/holdfast/spring/DistributedLock.java",
            "integrations/jdbc/src/main/java/dev/holdfast/lock/jdbc/JdbcTokenGuard.java",
            "integrations/jdbc/src/main/java/dev/holdfast/lock/jdbc/TransactionFence.java");

    private static final Pattern CODE = Pattern.compile("(?s)(?:```java|<pre>\\{@code)\n(.*?)(?:```|}</pre>)");
    private static final Pattern SELLS = Pattern.compile("sell\\(|stock");
    private static final Pattern LOOKS_FENCED =
            Pattern.compile("token\\(\\)|fenced = true|TokenGuard|TransactionFence");

    /** The nth write of the stock waits for advisory lock n before it touches the row. Each sale leaves a receipt. */
    private static final String SCHEMA = """
            CREATE TABLE inventory (sku INT PRIMARY KEY, stock INT, last_token BIGINT DEFAULT 0, last_lease TEXT);
            CREATE VIEW item AS SELECT sku AS id, stock, last_token FROM inventory;
            CREATE TABLE receipt (sku INT);
            CREATE SEQUENCE writes;
            CREATE FUNCTION pause() RETURNS trigger LANGUAGE plpgsql
                AS 'BEGIN PERFORM pg_advisory_xact_lock(nextval(''writes'')); RETURN NULL; END';
            CREATE FUNCTION record_sale() RETURNS trigger LANGUAGE plpgsql
                AS 'BEGIN INSERT INTO receipt VALUES (NEW.sku); RETURN NULL; END';
            CREATE TRIGGER pause BEFORE UPDATE OF stock ON inventory EXECUTE FUNCTION pause();
            CREATE TRIGGER sale AFTER UPDATE OF stock ON inventory FOR EACH ROW EXECUTE FUNCTION record_sale();
            CREATE TABLE holdfast_fence (lock_key VARCHAR(64) NOT NULL PRIMARY KEY, claim_id VARCHAR(100) NOT NULL)""";

    private static final String PROGRAM = """
            package sample;
            import static java.time.Duration.*;
            import dev.holdfast.lock.*;
            import dev.holdfast.lock.jdbc.*;
            import dev.holdfast.spring.*;
            import jakarta.persistence.*;
            import java.sql.*;
            import java.time.Duration;
            import org.springframework.beans.factory.annotation.Autowired;
            import org.springframework.data.jpa.repository.*;
            import org.springframework.data.jpa.repository.Query;
            import org.springframework.jdbc.core.JdbcTemplate;
            import org.springframework.transaction.annotation.Transactional;
            import reactor.core.publisher.Mono;
            TYPES
            @org.springframework.boot.autoconfigure.EnableAutoConfiguration(
                    exclude = org.springframework.boot.data.redis.autoconfigure.DataRedisAutoConfiguration.class)
            public class Sample extends dev.holdfast.spring.shop.SampleBean {
            MEMBERS
            }
            """;

    private static Postgres server;
    private static String[] databaseProperties;
    private static JdbcTemplate sql;

    @TempDir
    private Path folder;

    record Sample(String source, String text) {}

    @BeforeAll
    static void startServer() throws Exception {
        server = Postgres.start();
        databaseProperties = server.createDatabase("shop");
        sql = new JdbcTemplate(server.dataSource("shop"));
        sql.execute(SCHEMA);
    }

    @AfterAll
    static void stopServer() {
        server.close();
    }

    static Stream<Sample> samples() throws IOException {
        Stream.Builder<Sample> samples = Stream.builder();
        for (String source : SOURCES) {
            String text = Files.readString(Path.of("../..", source)).replaceAll("(?m)^ +\\* ?", "");
            List<String> sales = CODE.matcher(text)
                    .results()
                    .map(block -> block.group(1))
                    .filter(SELLS.asPredicate().and(LOOKS_FENCED.asPredicate()))
                    .toList();
            assertThat(sales).as("the fenced sales in " + source).isNotEmpty();
            sales.forEach(sale -> samples.add(new Sample(source, sale)));
        }
        return samples.build();
    }

    @ParameterizedTest
    @MethodSource("samples")
    void aLostLockLosesNoSale(Sample sample) throws Exception {
        assertThat(lostSales(sample.text())).as("%s", sample).isZero();
    }

    @Test
    void aTokenWithoutAClaimLosesASale() throws Exception {
        assertThat(lostSales("""
                @Transactional
                @DistributedLock(name = "'sku:' + #sku")
                public void sell(int sku) {
                    long token = CurrentLock.lease().token();
                    jdbc.update("UPDATE inventory SET stock = ?, last_token = ? WHERE sku = ? AND last_token <= ?",
                            stock(sku) - 1, token, sku, token);
                }
                """)).isEqualTo(1);
    }

    /** Returns how many committed sales the stock does not reflect, with each seller writing first once. */
    private int lostSales(String sample) throws Exception {
        sql.execute("TRUNCATE inventory, receipt; INSERT INTO inventory VALUES (42, 10)");
        boolean reactive = sample.contains("Mono<");
        try (URLClassLoader loader = compile(sample);
                ConfigurableApplicationContext former = start(loader, reactive);
                ConfigurableApplicationContext next = start(loader, reactive)) {
            sellConcurrently(former, next, 1);
            sellConcurrently(former, next, 2);
        }
        return sql.queryForObject("SELECT stock + (SELECT count(*) FROM receipt) - 10 FROM inventory", Integer.class);
    }

    /** Each seller has a lock server of its own, so that the check before the commit cannot find the loss. */
    private static void sellConcurrently(
            ConfigurableApplicationContext former, ConfigurableApplicationContext next, int firstWriter)
            throws Exception {
        try (Connection connection = server.dataSource("shop").getConnection();
                Statement gate = connection.createStatement()) {
            gate.execute("ALTER SEQUENCE writes RESTART; SELECT pg_advisory_lock(1), pg_advisory_lock(2)");
            LockClient formerLocks = former.getBean(LockClient.class);
            formerLocks.raiseTokensAbove(sql.queryForObject("SELECT last_token + 1 FROM inventory", Long.class));
            CompletableFuture<Boolean> stale = Background.start(() -> sell(former));
            Wait.until("the first seller has read", () -> stale.getNow(false) || waitingFor("advisory") == 1);
            LockStatus held = formerLocks.heldLocks().orElseThrow().get(0);
            next.getBean(LockClient.class)
                    .raiseTokensAbove(held.holder().orElseThrow().token().orElseThrow());
            CompletableFuture<Boolean> current = Background.start(() -> sell(next));
            Wait.until("the second seller has read, or waits for the row", () -> waitingFor("%") == 2);

            gate.execute("SELECT pg_advisory_unlock(" + firstWriter + ")");
            CompletableFuture<Boolean> first = firstWriter == 1 ? stale : current;
            Wait.until(
                    "a seller has ended, or waits for the row",
                    () -> first.isDone() || waitingFor("transactionid") > 0);
            gate.execute("SELECT pg_advisory_unlock_all()");
            stale.get();
            assertThat(current.get()).as("the current holder sells").isTrue();
        }
    }

    private static int waitingFor(String lockType) {
        return sql.queryForObject(
                "SELECT count(*) FROM pg_locks WHERE NOT granted AND locktype LIKE ?", Integer.class, lockType);
    }

    /** Returns false if the seller is told that it has lost the lock. */
    private static boolean sell(ConfigurableApplicationContext application) throws Exception {
        SampleBean bean = application.getBean(SampleBean.class);
        try {
            if (BeanUtils.findMethodWithMinimalParameters(bean.getClass(), "sell")
                            .invoke(bean, 42)
                    instanceof Mono<?> sale) {
                sale.block();
            }
            return true;
        } catch (InvocationTargetException e) {
            assertThat(e.getCause()).isInstanceOfAny(LeaseLostException.class, StaleTokenException.class);
            return false;
        } catch (LeaseLostException e) {
            return false;
        }
    }

    /** Takes statements, or members of a bean that may follow the types that they use. */
    private URLClassLoader compile(String sample) throws IOException {
        String code = sample.startsWith("@") ? sample : "public void sell(int sku) throws Exception {\n" + sample + "}";
        int members = Math.max(0, code.indexOf("@Autowired"));
        Path file = Files.writeString(
                folder.resolve("Sample.java"),
                PROGRAM.replace("TYPES", code.substring(0, members)).replace("MEMBERS", code.substring(members)));
        int exit = ToolProvider.getSystemJavaCompiler()
                .run(null, null, null, "-proc:none", "-parameters", "-d", folder.toString(), file.toString());
        assertThat(exit).as("javac's exit code for%n%s", sample).isZero();
        return new URLClassLoader(
                new URL[] {folder.toUri().toURL()}, Shop.hiding().getClassLoader());
    }

    private ConfigurableApplicationContext start(ClassLoader loader, boolean reactive) throws ClassNotFoundException {
        ConnectionFactory connections = server.connectionFactory("shop");
        return new SpringApplicationBuilder(new DefaultResourceLoader(loader), loader.loadClass("sample.Sample"))
                .web(WebApplicationType.NONE)
                .bannerMode(Banner.Mode.OFF)
                .registerShutdownHook(false)
                .properties(databaseProperties)
                .properties("holdfast.uri=memory://" + UUID.randomUUID(), "spring.flyway.enabled=false")
                .initializers((GenericApplicationContext context) -> {
                    context.registerBean(SampleBean.Stocks.class, () -> new SampleBean.Stocks(connections));
                    if (reactive) {
                        context.registerBean(
                                R2dbcTransactionManager.class, () -> new R2dbcTransactionManager(connections));
                    }
                })
                .run();
    }
}
