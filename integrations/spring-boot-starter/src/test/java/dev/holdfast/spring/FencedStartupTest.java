package dev.holdfast.spring;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockConfigurationException;
import dev.holdfast.lock.LockProviders;
import dev.holdfast.lock.jdbc.TransactionFence;
import java.nio.file.Path;
import java.util.List;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import javax.sql.DataSource;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.DataSourceTransactionManager;
import org.springframework.jdbc.datasource.DriverManagerDataSource;
import org.springframework.scheduling.annotation.Async;
import org.springframework.transaction.PlatformTransactionManager;
import org.springframework.transaction.TransactionManager;
import org.springframework.transaction.annotation.Transactional;
import org.springframework.transaction.support.TransactionTemplate;
import reactor.core.publisher.Mono;

/** Tests the refusals of {@code fenced = true}, and the creation of its table. */
class FencedStartupTest {
    private final DataSource database = embedded();
    private final ApplicationContextRunner application = new ApplicationContextRunner()
            .withBean(LockClient.class, () -> LockProviders.open("memory:"))
            .withUserConfiguration(FencedInstance.Transactions.class, LockAnnotationConfiguration.class);

    static class Plain {
        @Transactional
        @DistributedLock(name = "a", fenced = true)
        public void run() {}
    }

    static class Qualified {
        @Transactional("orders")
        @DistributedLock(name = "a", fenced = true)
        public void run(Runnable work) {
            work.run();
        }
    }

    static class Reactive {
        @DistributedLock(name = "a", fenced = true)
        public Mono<String> run() {
            return Mono.empty();
        }
    }

    static class Deferred {
        @DistributedLock(name = "a", fenced = true)
        public CompletionStage<String> run() {
            return new CompletableFuture<>();
        }
    }

    static class Asynchronous {
        @Async
        @DistributedLock(name = "a", fenced = true)
        public void run() {}
    }

    static class Shared {
        @DistributedLock(name = "a", fenced = true, shared = true)
        public void run() {}
    }

    static class Permits {
        @DistributedLock(name = "a", fenced = true, permits = 2)
        public void run() {}
    }

    static class Mixed {
        @DistributedLock(name = "a", fenced = true)
        @DistributedLock(name = "b")
        public void run() {}
    }

    private static DataSource embedded() {
        return new DriverManagerDataSource("jdbc:h2:mem:" + UUID.randomUUID() + ";DB_CLOSE_DELAY=-1");
    }

    private ApplicationContextRunner on(DataSource source) {
        return application.withBean(
                "orders", DataSourceTransactionManager.class, () -> new DataSourceTransactionManager(source));
    }

    private static void assertRefused(ApplicationContextRunner runner, String problem) {
        runner.run(context -> assertThat(context).getFailure().hasStackTraceContaining(problem));
    }

    @Test
    void refusesMethodsThatItCannotProtect() {
        assertRefused(on(database).withBean(Reactive.class), "reactive or asynchronous");
        assertRefused(on(database).withBean(Deferred.class), "reactive or asynchronous");
        assertRefused(on(database).withBean(Asynchronous.class), "reactive or asynchronous");
        assertRefused(on(database).withBean(Shared.class), "one holder at a time");
        assertRefused(on(database).withBean(Permits.class), "one holder at a time");
        assertRefused(on(database).withBean(Mixed.class), "differ in fenced");
    }

    @Test
    void refusesManagersThatItCannotUse() {
        ApplicationContextRunner plain = application.withBean(Plain.class);
        assertRefused(plain, "needs one transaction manager");
        assertRefused(
                plain.withBean(TransactionManager.class, () -> new TransactionManager() {}),
                "needs the JDBC connection");
        assertRefused(
                plain.withInitializer(context -> context.getBeanFactory()
                        .registerSingleton("unobserved", new DataSourceTransactionManager(database))),
                "cannot observe the commits");
    }

    @Test
    void severalManagersNeedAQualifier() {
        ApplicationContextRunner two = on(database)
                .withBean(
                        "audit",
                        DataSourceTransactionManager.class,
                        () -> new DataSourceTransactionManager(embedded()));
        assertRefused(two.withBean(Plain.class), "needs one transaction manager");
        two.withBean(Qualified.class).run(context -> {
            var audit = new TransactionTemplate(context.getBean("audit", PlatformTransactionManager.class));
            audit.executeWithoutResult(status -> context.getBean(Qualified.class)
                    .run(() -> assertThat(new JdbcTemplate(database).queryForList("SELECT * FROM holdfast_fence"))
                            .hasSize(1)));
        });
    }

    @Test
    void createsTheTableInAPersistentDatabaseOnlyOnRequest(@TempDir Path directory) {
        ApplicationContextRunner persistent = on(new DriverManagerDataSource("jdbc:h2:" + directory.resolve("shop")))
                .withBean(Plain.class);
        assertRefused(persistent, "CREATE TABLE IF NOT EXISTS holdfast_fence");
        assertRefused(
                persistent.withPropertyValues("holdfast.fence.initialize-schema=yes"), "use embedded, always or never");
        persistent
                .withPropertyValues("holdfast.fence.initialize-schema=ALWAYS")
                .run(context -> assertThat(context).hasNotFailed());
        persistent.run(context -> context.getBean(Plain.class).run());
    }

    @Test
    void missingTableFailsTheCallAndFreesTheLock() {
        on(database)
                .withBean(Plain.class)
                .withPropertyValues("holdfast.fence.initialize-schema=never")
                .run(context -> {
                    assertThatThrownBy(context.getBean(Plain.class)::run)
                            .isInstanceOf(LockConfigurationException.class)
                            .hasMessageContaining("CREATE TABLE");
                    assertThat(context.getBean(LockClient.class).heldLocks()).contains(List.of());
                });
    }

    @Test
    void createsNoTableUntilAFencedBeanExists() {
        on(database)
                .withBean(Plain.class, Plain::new, definition -> definition.setLazyInit(true))
                .run(context -> {
                    assertThatThrownBy(() -> TransactionFence.requireTable(database))
                            .hasMessageContaining("no table");
                    context.getBean(Plain.class);
                    TransactionFence.requireTable(database);
                });
    }
}
