package dev.holdfast.spring;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.zaxxer.hikari.HikariDataSource;
import com.zaxxer.hikari.util.Credentials;
import dev.holdfast.lock.LeaseLostException;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.LockProviders;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.postgresql.PostgresLockProvider;
import dev.holdfast.lock.tck.nodes.Node;
import dev.holdfast.lock.testing.SqlServers;
import dev.holdfast.spring.shop.Postgres;
import dev.holdfast.spring.shop.Shop;
import io.r2dbc.spi.ConnectionFactory;
import jakarta.servlet.Filter;
import jakarta.servlet.FilterChain;
import jakarta.servlet.ServletException;
import jakarta.servlet.ServletRequest;
import jakarta.servlet.ServletResponse;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.sql.Connection;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.UUID;
import java.util.concurrent.atomic.AtomicReference;
import javax.sql.DataSource;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.flyway.autoconfigure.FlywayAutoConfiguration;
import org.springframework.boot.flyway.autoconfigure.FlywayMigrationStrategy;
import org.springframework.boot.jdbc.autoconfigure.DataSourceAutoConfiguration;
import org.springframework.boot.jdbc.autoconfigure.DataSourceInitializationAutoConfiguration;
import org.springframework.boot.test.context.FilteredClassLoader;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.context.ApplicationContext;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.DriverManagerDataSource;
import org.springframework.jdbc.datasource.LazyConnectionDataSourceProxy;
import org.springframework.jdbc.datasource.TransactionAwareDataSourceProxy;
import org.springframework.jdbc.datasource.UserCredentialsDataSourceAdapter;
import org.springframework.jdbc.datasource.lookup.AbstractRoutingDataSource;
import org.springframework.jdbc.datasource.lookup.IsolationLevelDataSourceRouter;
import org.springframework.r2dbc.connection.R2dbcTransactionManager;
import org.springframework.r2dbc.core.DatabaseClient;
import org.springframework.transaction.annotation.EnableTransactionManagement;
import org.springframework.transaction.annotation.Transactional;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;
import reactor.core.scheduler.Schedulers;

/** Tests when and how the starter connects with the settings of the application's data source. */
class DataSourceIT {
    private static final String HIKARI = "spring.datasource.hikari.";
    private static final String DRIVER = HIKARI + "data-source-properties.";

    @SuppressWarnings("NullAway.Init")
    private static Postgres server;

    private final String database = "db" + UUID.randomUUID().toString().replace("-", "");
    private final String[] connection = server.createDatabase(database);
    private final JdbcTemplate sql = new JdbcTemplate(server.dataSource(database));
    private final ApplicationContextRunner application =
            application(Shop.MYSQL_PROVIDER).withPropertyValues(connection);
    private final ApplicationContextRunner withFlyway =
            application.withConfiguration(AutoConfigurations.of(FlywayAutoConfiguration.class));

    private static ApplicationContextRunner application(String hiddenProvider) {
        return new ApplicationContextRunner()
                .withClassLoader(new FilteredClassLoader(
                        Shop.BOOT3_ACTUATOR, Shop.REDIS_PROVIDER, Shop.MONGODB_PROVIDER, hiddenProvider))
                .withConfiguration(
                        AutoConfigurations.of(HoldfastAutoConfiguration.class, DataSourceAutoConfiguration.class))
                .withPropertyValues("holdfast.options.operation-timeout=20s");
    }

    @BeforeAll
    static void start() throws Exception {
        server = Postgres.start();
    }

    @AfterAll
    static void stop() {
        server.close();
    }

    private static void assertLocks(ApplicationContext context) throws InterruptedException {
        context.getBean(LockClient.class)
                .run(LockRequest.of("sku"), lease -> assertThat(lease.isHeld()).isTrue());
    }

    @EnableTransactionManagement
    public static class ReactiveStock {
        @Transactional
        @DistributedLock(name = "stock", waitUpTo = "1m")
        public Mono<Void> sell(DatabaseClient sql, Mono<Void> beforeCommit) {
            return sql.sql("SELECT quantity FROM stock")
                    .mapValue(Integer.class)
                    .one()
                    .flatMap(quantity -> sql.sql("UPDATE stock SET quantity = $1")
                            .bind(0, quantity - 1)
                            .then())
                    .then(beforeCommit);
        }
    }

    @Test
    @Tag("smoke")
    void anR2dbcTransactionCommitsOnlyUnderTheLock() {
        sql.execute("CREATE TABLE stock AS SELECT 10 AS quantity");
        ConnectionFactory connections = server.connectionFactory(database);
        DatabaseClient reactiveSql = DatabaseClient.create(connections);
        application
                .withPropertyValues("holdfast.options.close-timeout=100ms")
                .withBean(R2dbcTransactionManager.class, connections)
                .withUserConfiguration(ReactiveStock.class)
                .run(context -> {
                    ReactiveStock stock = context.getBean(ReactiveStock.class);
                    Flux.range(0, 6)
                            .flatMap(i -> stock.sell(reactiveSql, Mono.empty()))
                            .blockLast();
                    Mono<Void> loseTheLease = Mono.<Void>fromRunnable(context.getBean(LockClient.class)::close)
                            .subscribeOn(Schedulers.boundedElastic());
                    assertThatThrownBy(stock.sell(reactiveSql, loseTheLease)::block)
                            .isInstanceOfSatisfying(
                                    LeaseLostException.class,
                                    loss -> assertThat(loss.isRolledBack()).isTrue());
                    // FOR UPDATE waits for the end of the last transaction.
                    assertThat(sql.queryForObject("SELECT quantity FROM stock FOR UPDATE", Integer.class))
                            .isEqualTo(4);
                });
    }

    private static void assertRefused(ApplicationContextRunner runner, String... texts) {
        runner.run(context -> assertThat(Objects.requireNonNull(context.getStartupFailure(), "startup failure")
                        .getMessage())
                .contains(texts));
    }

    private List<String> schemasWith(String table) {
        return sql.queryForList("SELECT schemaname FROM pg_tables WHERE tablename = ?", String.class, table);
    }

    /** A bean of the application, which Spring creates before those of the auto-configurations. */
    record Service(LockClient locks) {}

    /** Tomcat creates its filters even before Spring starts JPA. The actuator's filter needs the client too. */
    record LockingFilter(LockClient locks) implements Filter {
        @Override
        public void doFilter(ServletRequest request, ServletResponse response, FilterChain chain)
                throws IOException, ServletException {
            chain.doFilter(request, response);
        }
    }

    @Test
    void opensAfterFlyway() throws Exception {
        try (ConfigurableApplicationContext context = Shop.with(LockingFilter.class)
                .properties(connection)
                .properties("holdfast.options.operation-timeout=20s")
                .run()) {
            assertLocks(context);
            assertThat(schemasWith("item")).containsExactly("public");
        }
    }

    static class OwnClient {
        @Bean
        LockClient locks(DataSource source) {
            return LockClient.open(
                    PostgresLockProvider.on(source), LockOptions.parse("postgresql:?operation-timeout=20s"));
        }
    }

    @Test
    void clientOfTheApplicationDoesNotMakeFlywaySkipTheFirstMigration() {
        withFlyway
                .withUserConfiguration(OwnClient.class)
                .withPropertyValues("spring.flyway.baseline-on-migrate=true", "holdfast.require=correctness")
                .run(DataSourceIT::assertLocks);
        assertThat(schemasWith("item")).containsExactly("public");
    }

    @Test
    void usesTheTableOfAnInitializationScript() {
        application
                .withConfiguration(AutoConfigurations.of(DataSourceInitializationAutoConfiguration.class))
                .withPropertyValues(
                        "holdfast.options.create-table=false",
                        "spring.sql.init.mode=always",
                        "spring.sql.init.separator=^^^ END OF SCRIPT ^^^",
                        "spring.sql.init.schema-locations=classpath:dev/holdfast/lock/postgresql/schema.sql")
                .run(DataSourceIT::assertLocks);
    }

    static class LockedMigration {
        @Bean
        FlywayMigrationStrategy strategy(LockClient locks) {
            return flyway -> {
                var lock = locks.asLock(LockRequest.of("migration"));
                lock.lock();
                try {
                    flyway.migrate();
                } finally {
                    lock.unlock();
                }
            };
        }
    }

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void opensFirstIfTheMigrationNeedsALock(boolean clientIsRequestedFirst) {
        sql.execute("CREATE SCHEMA locks");
        (clientIsRequestedFirst ? withFlyway.withBean(Service.class) : withFlyway)
                .withUserConfiguration(LockedMigration.class)
                .withPropertyValues("holdfast.options.schema=locks")
                .run(DataSourceIT::assertLocks);
        assertThat(schemasWith("item")).containsExactly("public");
    }

    @Test
    void neverDropsTheDriversSecuritySettings() {
        // The server has no TLS.
        assertRefused(application.withPropertyValues(DRIVER + "sslmode=verify-full"), "tls=true", "SSL");
        assertRefused(
                application.withPropertyValues(DRIVER + "socketFactory=example.Tunnel"),
                "socketFactory",
                "holdfast.uri");
        assertThat(schemasWith("holdfast_locks")).isEmpty();
    }

    @Test
    void ignoresWhatTheDriverIgnores() {
        application
                .withPropertyValues(
                        "spring.datasource.url=" + server.url(database) + "?sslmode=disable",
                        DRIVER + "sslmode=require",
                        DRIVER + "cachePrepStmts=true",
                        DRIVER + "useSSL=true",
                        DRIVER + "namespace=other",
                        DRIVER + "prepareThreshold=0")
                .run(DataSourceIT::assertLocks);
        assertThat(sql.queryForList("SELECT namespace FROM holdfast_locks", String.class))
                .doesNotContain("other");
    }

    @ParameterizedTest
    @ValueSource(
            strings = {"jdbc:h2:mem:shop", "jdbc:p6spy:postgresql://db.invalid/shop", "jdbc:tc:postgresql:17:///a"})
    void namesTheRemedyForUrlsOfOtherDrivers(String url) {
        assertRefused(application.withBean(DataSource.class, () -> new DriverManagerDataSource(url)), "holdfast.uri");
    }

    /** Like Tomcat's pool, this one reveals its password only through its pool properties. */
    public static class TomcatStylePool extends DriverManagerDataSource {
        @Override
        public String getPassword() {
            return "Password not available as DataSource/JMX operation.";
        }

        public Credentials getPoolProperties() {
            return Credentials.of(Postgres.USER, Postgres.PASSWORD);
        }
    }

    @Test
    void readsThePasswordOfTomcatsPool() {
        TomcatStylePool pool = new TomcatStylePool();
        pool.setUrl(server.url(database));
        pool.setUsername(Postgres.USER);
        application.withBean(DataSource.class, () -> pool).run(DataSourceIT::assertLocks);
    }

    @ParameterizedTest
    @ValueSource(
            strings = {HIKARI + "schema=app", DRIVER + "currentSchema=app", DRIVER + "options=-c search_path=app,x"})
    void usesThePoolsSchemaButNeverLeavesATableInUse(String schema) {
        sql.execute("CREATE SCHEMA app");
        ApplicationContextRunner inSchema = application.withPropertyValues(schema);
        inSchema.run(DataSourceIT::assertLocks);
        assertThat(schemasWith("holdfast_locks")).containsExactly("app");

        // This is the table of a release that ignores the setting.
        String uri = server.url(database) + "?schema=public&operation-timeout=20s&user=" + Postgres.USER + "&password="
                + Postgres.PASSWORD;
        try (LockClient released = LockProviders.open(uri)) {
            assertRefused(inSchema, "several lock tables", "set the option schema");
            sql.execute("DROP SCHEMA app CASCADE; CREATE SCHEMA app");
            inSchema.run(context -> released.run(
                    LockRequest.of("sku"),
                    lease -> assertThat(context.getBean(LockClient.class).tryAcquire(LockRequest.of("sku")))
                            .isEmpty()));
        }
    }

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void followsRotatedPasswords(boolean fromProvider) {
        sql.execute("CREATE ROLE %s LOGIN SUPERUSER PASSWORD 'first'".formatted(database));
        AtomicReference<String> password = new AtomicReference<>("first");
        HikariDataSource pool = new HikariDataSource();
        pool.setJdbcUrl(server.url(database));
        if (fromProvider) {
            pool.setCredentialsProvider(() -> Credentials.of(database, password.get()));
        } else {
            pool.setUsername(database);
            pool.setPassword("first");
        }
        application.withBean(DataSource.class, () -> pool).run(context -> {
            assertLocks(context);
            // In the other order, a probe in between would make the client treat the rejection as final.
            password.set("second");
            if (!fromProvider) {
                pool.getHikariConfigMXBean().setPassword("second");
            }
            sql.execute("ALTER ROLE %s PASSWORD 'second'".formatted(database));
            sql.queryForList(
                    "SELECT pg_terminate_backend(pid, 20000) FROM pg_stat_activity WHERE usename = ?", database);
            assertLocks(context);
        });
    }

    @Test
    void holdfastOptionsReplaceThePoolsLogin(@TempDir Path directory) throws Exception {
        ApplicationContextRunner wrong = application.withPropertyValues("spring.datasource.password=wrong");
        wrong.withPropertyValues("holdfast.options.password=" + Postgres.PASSWORD)
                .run(DataSourceIT::assertLocks);
        Path file = Files.writeString(directory.resolve("password"), Postgres.PASSWORD);
        wrong.withPropertyValues("holdfast.options.password-file=" + file).run(DataSourceIT::assertLocks);
    }

    @Test
    void looksThroughWrappersAndLeavesThePoolAlone() {
        HikariDataSource pool = new HikariDataSource();
        pool.setJdbcUrl(server.url(database));
        pool.setUsername(Postgres.USER);
        pool.setPassword(Postgres.PASSWORD);
        pool.setMaximumPoolSize(1);
        try (pool) {
            application
                    .withBean(
                            DataSource.class,
                            () -> new TransactionAwareDataSourceProxy(new LazyConnectionDataSourceProxy(pool)))
                    .run(context -> {
                        try (Connection only = pool.getConnection()) {
                            assertLocks(context);
                            assertThat(only.isClosed()).isFalse();
                        }
                    });
        }
        UserCredentialsDataSourceAdapter login = new UserCredentialsDataSourceAdapter();
        login.setTargetDataSource(new DriverManagerDataSource(server.url(database)));
        login.setUsername(Postgres.USER);
        login.setPassword(Postgres.PASSWORD);
        application.withBean(DataSource.class, () -> login).run(DataSourceIT::assertLocks);
    }

    @Test
    void refusesDataSourcesWithoutOneAddress() {
        AbstractRoutingDataSource router = new IsolationLevelDataSourceRouter();
        router.setTargetDataSources(Map.of());
        router.setDefaultTargetDataSource(server.dataSource(database));
        assertRefused(
                application.withBean(DataSource.class, () -> new LazyConnectionDataSourceProxy(router)),
                "IsolationLevelDataSourceRouter",
                "set holdfast.uri");
        HikariDataSource nested = new HikariDataSource();
        nested.setJdbcUrl(server.url("postgres"));
        nested.setDataSource(server.dataSource(database));
        assertRefused(application.withBean(DataSource.class, () -> nested), "set holdfast.uri");
    }

    @Tag("full")
    @Test
    void mysql() throws Exception {
        try (Node mysql = SqlServers.mysql("first", "shop")) {
            String url = "jdbc:mysql://" + LockOptions.show(mysql.published()) + "/";
            DataSource source = new DriverManagerDataSource(url + "shop", "root", "first");
            JdbcTemplate root = new JdbcTemplate(source);
            root.execute("CREATE USER app IDENTIFIED BY 'first' REQUIRE SSL");
            root.execute("GRANT ALL ON *.* TO app");
            // Unlike PostgreSQL's driver, Connector/J prefers a property to the URL.
            ApplicationContextRunner runner = application(Shop.POSTGRESQL_PROVIDER)
                    .withPropertyValues(
                            "spring.datasource.url=" + url + "shop?sslMode=DISABLED",
                            "spring.datasource.username=app",
                            "spring.datasource.password=first",
                            DRIVER + "sslMode=REQUIRED",
                            DRIVER + "cachePrepStmts=true",
                            HIKARI + "catalog=sys");
            runner.run(context -> {
                assertLocks(context);
                context.getBean(HikariDataSource.class).setPassword("second");
                root.execute("ALTER USER app IDENTIFIED BY 'second'");
                root.queryForList("SELECT id FROM information_schema.processlist WHERE user = 'app'", Long.class)
                        .forEach(id -> root.execute("KILL " + id));
                assertLocks(context);
            });
            assertThat(root.queryForList(
                            "SELECT table_schema FROM information_schema.tables WHERE table_name LIKE 'holdfast%'",
                            String.class))
                    .containsOnly("shop");
            runner.withPropertyValues(
                            "spring.datasource.url=" + url,
                            "spring.datasource.password=second",
                            HIKARI + "catalog=shop")
                    .run(DataSourceIT::assertLocks);
            assertThat(root.queryForList("SELECT name FROM holdfast_lease", String.class))
                    .containsExactly("sku");
            root.execute("DROP TABLE holdfast_lease");
            runner.withPropertyValues("spring.datasource.password=second", "holdfast.options.lease-table=false")
                    .run(DataSourceIT::assertLocks);
            root.execute("DROP TABLE holdfast_token");
            // The pool's password is outdated by now.
            runner.withPropertyValues("holdfast.options.password=second").run(DataSourceIT::assertLocks);
            runner.withPropertyValues(
                            "spring.datasource.password=wrong",
                            "holdfast.options.user=root",
                            "holdfast.options.password=first",
                            "holdfast.options.ssl-mode=required")
                    .run(DataSourceIT::assertLocks);
        }
    }
}
