package dev.holdfast.examples;

import static dev.holdfast.examples.Recipes.CLASS_PATH;
import static dev.holdfast.examples.Recipes.sample;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatCode;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockProviders;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.LockStatus;
import dev.holdfast.lock.jdbc.TransactionFence;
import dev.holdfast.lock.testing.Jvm;
import java.io.File;
import java.io.IOException;
import java.lang.reflect.Method;
import java.net.URLClassLoader;
import java.nio.file.Path;
import java.sql.SQLException;
import java.sql.SQLRecoverableException;
import java.util.List;
import java.util.UUID;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Stream;
import javax.sql.DataSource;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.dao.DuplicateKeyException;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.DriverManagerDataSource;

/** Runs the guides' recipes from the text of their pages, on the memory backend. */
class RecipesTest {
    private final String uri = "memory://" + UUID.randomUUID();
    private final LockClient first = LockProviders.open(uri);
    private final LockClient second = LockProviders.open(uri);

    @TempDir
    private Path folder;

    private Recipes recipes;

    @BeforeEach
    void open() {
        recipes = new Recipes(folder);
    }

    @AfterEach
    void close() {
        first.close();
        second.close();
    }

    @Test
    void firstProgramPrintsTheDocumentedOutput() throws Exception {
        recipes.compile("FirstLock", sample("getting-started.md", "class FirstLock"))
                .close();
        String out = Jvm.java("-cp", folder + File.pathSeparator + CLASS_PATH, "example.FirstLock")
                .with(List.of("memory:"))
                .run();
        assertThat(out.replace("\r", "")).contains(sample("getting-started.md", "Holding nightly-report"));
    }

    @ParameterizedTest
    @ValueSource(strings = {"busy", "leaseLost"})
    void applicationTestPasses(String method) throws Exception {
        try (URLClassLoader loader = recipes.compile("ImportTest", sample("testing.md", "class ImportTest"))) {
            Class<?> type = loader.loadClass("example.ImportTest");
            Object test = type.getConstructor().newInstance();
            try {
                type.getMethod(method).invoke(test); // The assertions are on the page.
            } finally {
                type.getMethod("close").invoke(test);
            }
        }
    }

    @Test
    void lateInstanceSkipsTheTick() throws Exception {
        AtomicInteger runs = new AtomicInteger();
        recipes.run(scheduledJob(), runs::incrementAndGet, first, second);
        assertThat(runs).hasValue(1);
    }

    @Test
    void hungJobLosesTheLockAndThrowsNothingAtTheScheduler() throws Exception {
        String job = scheduledJob().replaceAll("ofSeconds\\(|ofMinutes\\(", "ofMillis(40 * ");
        AtomicBoolean overtaken = new AtomicBoolean();
        Callable<Boolean> hang = () -> {
            try (Lease next = second.acquire(LockRequest.of("hourly-report"))) {
                return overtaken.getAndSet(next.isHeld());
            }
        };
        recipes.run(job, hang, first);
        assertThat(overtaken).isTrue();
    }

    @Test
    void lockLastsFromOneRequestToTheNext() throws Exception {
        LockRequest document = LockRequest.of("document:7");
        String sample = sample("concepts.md", "document:7").replace("// In a later request", "report(); //");
        AtomicBoolean busy = new AtomicBoolean();
        recipes.run(sample, () -> busy.getAndSet(!second.tryRun(document, lease -> {})), first);
        assertThat(busy).as("busy between the requests").isTrue();
        assertThat(second.tryRun(document, lease -> {})).as("free afterwards").isTrue();
    }

    @Test
    void stuckLockIsFreed() throws Exception {
        LockRequest nightly = LockRequest.of("nightly");
        try (Lease stuck = first.acquire(nightly)) {
            assertThat(second.tryAcquire(nightly)).isEmpty();
            recipes.run(sample("operations.md", "locks.inspect"), () -> 0, second);
            try (Lease next = second.tryAcquire(nightly).orElseThrow()) {
                assertThat(next.token()).isGreaterThan(stuck.token());
            }
        }
    }

    @Test
    void lossDuringTheWorkIsNotRetried() throws Exception {
        AtomicInteger runs = new AtomicInteger();
        Callable<Boolean> loseTheLock = () -> {
            LockStatus held = second.heldLocks().orElseThrow().get(0);
            runs.incrementAndGet();
            return second.revoke(held.name(), held.holder().orElseThrow().id());
        };
        assertThat(recipes.run(sample("operations.md", "retryLater"), loseTheLock, first))
                .isZero();
        assertThat(runs).hasValue(1);
    }

    @Test
    void busyLockIsRetried() throws Exception {
        AtomicInteger runs = new AtomicInteger();
        try (Lease busy = second.acquire(LockRequest.of("nightly-report"))) {
            assertThat(recipes.run(sample("operations.md", "retryLater"), runs::incrementAndGet, first))
                    .isOne();
        }
        assertThat(runs).hasValue(0);
    }

    @Test
    void finishedWorkIsNotRepeated() throws Exception {
        AtomicInteger runs = new AtomicInteger();
        recipes.run(workOnce(), runs::incrementAndGet, first, second, first);
        assertThat(runs).hasValue(1);
    }

    @Test
    void failedWorkIsLeftToTheNextCaller() throws Exception {
        String once = workOnce();
        Callable<?> fail = () -> {
            throw new IOException("the work fails");
        };
        assertThatThrownBy(() -> recipes.run(once, fail, first)).hasRootCauseMessage("the work fails");

        AtomicInteger runs = new AtomicInteger();
        recipes.run(once, runs::incrementAndGet, second);
        assertThat(runs).hasValue(1);
    }

    @Test
    void onlyOneCallerCommitsTheWorkAfterALostLease() throws Exception {
        String once = workOnce();
        AtomicInteger runs = new AtomicInteger();
        Callable<?> overtake = () -> {
            LockStatus held = second.heldLocks().orElseThrow().get(0);
            second.revoke(held.name(), held.holder().orElseThrow().id());
            CompletableFuture.runAsync(() -> assertThatCode(() -> recipes.run(once, runs::incrementAndGet, second))
                            .doesNotThrowAnyException())
                    .join();
            return null;
        };
        assertThatThrownBy(() -> recipes.run(once, overtake, first)).hasCauseInstanceOf(DuplicateKeyException.class);

        recipes.run(once, runs::incrementAndGet, first, second);
        assertThat(runs).as("the runs other than the one that rolled back").hasValue(1);
    }

    static Stream<Arguments> fencedSales() {
        return Stream.concat(Markdown.blocks(), Javadoc.examples())
                .filter(block -> block.text().contains("fence.inTransaction("))
                .flatMap(block -> Stream.of(
                                new SQLException("the sale fails"),
                                new SQLRecoverableException("the connection breaks"),
                                new StackOverflowError("the sale fails"))
                        .map(failure -> Arguments.of(block, failure)));
    }

    /** Tomcat JDBC lends a returned connection as it is, with its mode and its open transaction. */
    @ParameterizedTest
    @MethodSource("fencedSales")
    void fencedSaleLeavesNothingOnItsConnection(Markdown.Block sample, Throwable failure) throws Exception {
        String source = """
                import dev.holdfast.lock.*;
                import dev.holdfast.lock.jdbc.*;
                import java.sql.*;
                import java.time.Duration;
                import static java.time.Duration.*;
                public class Sale {
                    static Throwable failure;
                    static void sell(Connection connection, int sku) throws SQLException {
                        connection.createStatement().execute("INSERT INTO log VALUES ('" + (failure == null ? "sale" : "failed sale") + "')");
                        if (failure instanceof SQLRecoverableException) connection.unwrap(Connection.class).close();
                        if (failure instanceof SQLException e) throw e;
                        if (failure instanceof Error e) throw e;
                    }
                    public static void run(LockClient locks, javax.sql.DataSource dataSource, Throwable thrown)
                            throws InterruptedException, SQLException {
                        failure = thrown;
                        %s
                    }
                }
                """.formatted(sample.text());
        var pool = new org.apache.tomcat.jdbc.pool.DataSource();
        pool.setDriverClassName("org.h2.Driver");
        pool.setUrl("jdbc:h2:mem:" + UUID.randomUUID());
        try (URLClassLoader loader = recipes.compile("Sale", source)) {
            Method sell =
                    loader.loadClass("Sale").getMethod("run", LockClient.class, DataSource.class, Throwable.class);
            JdbcTemplate pooled = new JdbcTemplate(pool);
            JdbcTemplate observer = new JdbcTemplate(new DriverManagerDataSource(pool.getUrl()));
            pooled.execute("CREATE TABLE log (entry VARCHAR(20))");
            TransactionFence.createTable(pool);

            assertThatThrownBy(() -> sell.invoke(null, first, pool, failure))
                    .cause()
                    .isSameAs(failure);
            sell.invoke(null, first, pool, null);
            pooled.update("INSERT INTO log VALUES ('auto-commit write')");

            assertThat(observer.queryForList("SELECT entry FROM log", String.class))
                    .containsExactlyInAnyOrder("sale", "auto-commit write");
        } finally {
            pool.close();
        }
    }

    /** Returns the recipe, and one tick of a scheduler, which accepts no checked exception. */
    private static String scheduledJob() {
        return sample("jobs.md", "Runnable job") + "((Runnable) job).run();";
    }

    /** Creates a database with the recipe's table, and returns the recipe with the variables that it uses. */
    private static String workOnce() {
        String url = "jdbc:h2:mem:" + UUID.randomUUID() + ";DB_CLOSE_DELAY=-1";
        new JdbcTemplate(new DriverManagerDataSource(url)).execute(sample("jobs.md", "CREATE TABLE finished_work"));
        return """
                var database = new org.springframework.jdbc.datasource.DriverManagerDataSource("%s");
                var jdbc = new org.springframework.jdbc.core.JdbcTemplate(database);
                var transactions = new org.springframework.transaction.support.TransactionTemplate(
                        new org.springframework.jdbc.support.JdbcTransactionManager(database));
                """.formatted(url) + sample("jobs.md", "INSERT INTO finished_work");
    }
}
