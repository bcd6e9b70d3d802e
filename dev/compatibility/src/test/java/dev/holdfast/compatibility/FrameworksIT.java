package dev.holdfast.compatibility;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.LockProviders;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.jdbc.TransactionFence;
import dev.holdfast.lock.testing.Jvm;
import dev.holdfast.lock.testing.Wait;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.sql.Connection;
import java.sql.DriverManager;
import java.sql.Statement;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.UUID;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.DriverManagerDataSource;

/** Runs the applications that {@code frameworks/build} makes from the manual's Quarkus, Micronaut and Kotlin samples. */
@Tag("full")
class FrameworksIT {
    private static final int FIRST_ORDER = 1000;
    private static final int BACKLOG = 20_000;

    private static Consumer.Run broker;
    private static String brokerAddress;

    private final String topic = "orders-" + UUID.randomUUID();
    private Servers postgres;
    private String lockServer;
    private String url;
    private JdbcTemplate jdbc;

    @BeforeAll
    static void startBroker() throws Exception {
        Consumer kafka = Consumer.of("kafka", "shop");
        Path data = Files.createTempDirectory(kafka.directory(), "broker-");
        broker = kafka.start("shop.Broker", List.of(data.toString()));
        brokerAddress = broker.awaitLog("listening on (.*)\\R").group(1);
    }

    @AfterAll
    static void stopBroker() {
        if (broker != null) {
            broker.close();
        }
    }

    @BeforeEach
    void createTopicsAndDatabase() throws Exception {
        kafka("create", topic, "");
        kafka("create", topic + "-dead", "");
        postgres = Servers.start("postgresql");
        String address = LockOptions.show(postgres.nodes().get(0).address());
        lockServer = "postgres:test@" + address + "/postgres";
        url = "jdbc:postgresql://" + address + "/postgres?user=postgres&password=test";
        DriverManagerDataSource source = new DriverManagerDataSource(url);
        TransactionFence.createTable(source);
        jdbc = new JdbcTemplate(source);
        jdbc.execute("CREATE TABLE sale (sku INT); CREATE TABLE report (id SERIAL)");
    }

    @AfterEach
    void stopDatabase() throws IOException {
        if (postgres != null) {
            postgres.close();
        }
    }

    private Consumer.Run start(String framework, String... jvmOptions) throws IOException {
        return Consumer.of(framework, "shop").start(command(framework, jvmOptions));
    }

    private Jvm command(String framework, String... jvmOptions) {
        Consumer shop = Consumer.of(framework, "shop");
        Path quarkus = shop.directory().resolve("target/quarkus-app/quarkus-run.jar");
        return Jvm.java(jvmOptions)
                .with(List.of(
                        "-Ddatabase=" + url,
                        "-Dlock-server=" + lockServer,
                        "-Dbroker=" + brokerAddress,
                        "-Dtopic=" + topic))
                .with(
                        framework.startsWith("quarkus")
                                ? List.of("-jar", quarkus.toString())
                                : List.of("-cp", shop.classPath(), "shop.Main"));
    }

    /** Runs a framework's minimal application with a further properties file, and returns its output. */
    private String runMinimal(String framework, String properties, Map<String, String> environment) throws Exception {
        Consumer shop = Consumer.of(framework + "-minimal", "shop");
        Path file = Files.writeString(Files.createTempFile(shop.directory(), "more", ".properties"), properties);
        ProcessBuilder builder = command(
                        framework + "-minimal",
                        "-Dquarkus.config.locations=" + file.toUri(),
                        "-Dmicronaut.config.files=" + file)
                .builder();
        builder.environment().putAll(environment);
        try (Consumer.Run run = shop.start(builder)) {
            assertThat(run.process().onExit()).succeedsWithin(Duration.ofMinutes(1));
            return run.output();
        }
    }

    @ParameterizedTest
    @ValueSource(strings = {"quarkus", "micronaut"})
    void environmentVariablesSetOptionsAndOthersOnlyWarn(String framework) throws Exception {
        Map<String, String> environment = Map.of(
                "HOLDFAST_OPTIONS_NAMESPACE", "variable",
                "HOLDFAST_OPTIONS_CLOSE_TIMEOUT", "3s",
                "HOLDFAST_SERVICE_HOST", "10.0.0.1",
                "HOLDFAST_TOKEN", "1");
        assertThat(runMinimal(framework, "holdfast.options.password=", environment))
                .contains("locked in variable")
                .containsPattern("Ignoring .*HOLDFAST_SERVICE_HOST")
                .doesNotContain("HOLDFAST_OPTIONS", "HOLDFAST_TOKEN");
    }

    @ParameterizedTest
    @ValueSource(strings = {"quarkus", "micronaut"})
    void startupFailsForABadProperty(String framework) throws Exception {
        assertThat(runMinimal(framework, "holdfast.pasword=secret", Map.of()))
                .contains("holdfast.pasword is unknown")
                .doesNotContain("secret", "locked in");
        assertThat(runMinimal(framework, "holdfast.options.label=${NOT_SET}", Map.of()))
                .contains("NOT_SET")
                .doesNotContain("locked in");
        assertThat(runMinimal(framework, "holdfast.require=reentrant,survives:exclusion:server-restart", Map.of()))
                .contains("does not meet the required guarantees")
                .doesNotContain("locked in");
    }

    @Test
    void quarkusClosesTheClientAfterAFailedStartup() throws Exception {
        assertThat(runMinimal("quarkus", "", Map.of("FAIL_STARTUP", "true"))).contains("startup fails", "held false");
    }

    /** Sends a command to the broker, and returns its result. */
    private static int kafka(String command, String topic, String arguments) throws Exception {
        broker.send(command + " " + topic + " " + arguments);
        return Integer.parseInt(outcome(broker, command + " " + topic));
    }

    @ParameterizedTest
    @CsvSource({
        "quarkus, read committed",
        "quarkus, repeatable read",
        "micronaut, read committed",
        "micronaut, repeatable read"
    })
    void overtakenSaleIsALossAndCommitsNothing(String framework, String isolation) throws Exception {
        jdbc.execute("ALTER DATABASE postgres SET default_transaction_isolation = '" + isolation + "'");
        try (Consumer.Run shop = start(framework)) {
            shop.awaitLog("(?m)^ready");

            assertThat(overtake(shop, "sell 1")).startsWith("dev.holdfast.lock.LeaseLostException");
            shop.awaitLog("sku:1.* was lost: the database rejected");
            assertThat(overtake(shop, "sell-and-catch 2")).isEqualTo("returned");
            assertThat(shop.output()).contains("caught the loss");

            shop.send("sell 3");
            assertThat(outcome(shop, "sell 3")).isEqualTo("returned");
            assertThat(sales()).containsExactly(3);
        }
    }

    /** Replaces the command's claim while its sale waits for the table, and returns its outcome. */
    private String overtake(Consumer.Run shop, String command) throws Exception {
        try (Connection stall = DriverManager.getConnection(url);
                Statement statement = stall.createStatement()) {
            stall.setAutoCommit(false);
            statement.execute("LOCK TABLE sale");
            shop.send(command);
            Wait.until(
                    "the sale waits for its table",
                    () -> !jdbc.queryForList("SELECT 1 FROM pg_locks WHERE relation = 'sale'::regclass AND NOT granted")
                            .isEmpty());
            jdbc.update("UPDATE holdfast_fence SET claim_id = 'rival'");
        }
        return outcome(shop, command);
    }

    private static String outcome(Consumer.Run shop, String command) throws Exception {
        return shop.awaitLog("(?m)^" + command + ": (.*)\\R").group(1);
    }

    private List<Integer> sales() {
        return jdbc.queryForList("SELECT sku FROM sale", Integer.class);
    }

    /** The caller writes the sale -4, sells 4, and fails. */
    @ParameterizedTest
    @ValueSource(strings = {"quarkus", "quarkus-own-client"})
    void claimDoesNotCommitTheCallersWrites(String framework) throws Exception {
        try (Consumer.Run shop = start(framework)) {
            shop.send("sell-in-failing-caller 4");
            assertThat(outcome(shop, "sell-in-failing-caller 4")).endsWith("the caller fails");
            assertThat(sales()).containsExactly(4);
        }
    }

    @ParameterizedTest
    @ValueSource(strings = {"quarkus", "micronaut", "quarkus-own-client", "micronaut-own-client"})
    void lockInsideATransactionIsRefusedAndOneOutsideIsMeasured(String framework) throws Exception {
        try (Consumer.Run shop = start(framework)) {
            shop.send("lock-in-transaction 5");
            assertThat(outcome(shop, "lock-in-transaction 5")).endsWith("Take the lock before the transaction begins");
            assertThat(shop.output()).doesNotContain("the work ran");

            shop.send("sell 5");
            assertThat(outcome(shop, "sell 5")).isEqualTo("returned");
            assertThat(sales()).containsExactly(5);
            shop.send("metrics 0");
            assertThat(outcome(shop, "metrics 0")).isEqualTo("returned");
        }
    }

    @ParameterizedTest
    @ValueSource(strings = {"quarkus", "micronaut"})
    void saleThatFailsBeforeTheCheckCommitsNothing(String framework) throws Exception {
        try (Consumer.Run shop = start(framework)) {
            shop.send("sell 98");
            assertThat(outcome(shop, "sell 98")).contains("SQLException: the sale fails");
            shop.send("sell 99");
            assertThat(outcome(shop, "sell 99")).contains("StackOverflowError: the sale fails");
            assertThat(sales()).isEmpty();
        }
    }

    @Test
    void providerOpensOnMicronautsUnwrappedDataSource() throws Exception {
        try (Consumer.Run shop = start("micronaut")) {
            shop.awaitLog("(?m)^ready");
            assertThat(shop.output()).contains("locked through the pool");
        }
    }

    @ParameterizedTest
    @ValueSource(strings = {"quarkus", "micronaut", "quarkus-own-client", "micronaut-own-client"})
    void jobKeepsItsLeaseAndItsDatabaseAfterSigterm(String framework) throws Exception {
        try (Consumer.Run shop = start(framework)) {
            shop.awaitLog("(?m)^ready");
            shop.awaitLog("report started");
            shop.process().toHandle().destroy();

            assertThat(shop.process().onExit()).succeedsWithin(Duration.ofMinutes(1));
            assertThat(shop.output()).containsOnlyOnce("report started").doesNotContain("was lost", "LeaseLost");
            assertThat(jdbc.queryForList("SELECT * FROM report"))
                    .as(shop.output())
                    .hasSize(1);
        }
    }

    /**
     * At the signal, one order waits for its lock. In Quarkus and Micronaut, a job also runs, so that the process lives
     * on while the client closes.
     */
    @ParameterizedTest
    @ValueSource(strings = {"quarkus", "micronaut", "quarkus-own-client", "micronaut-own-client", "spring"})
    void sigtermWithABacklogSkipsNoOrder(String framework) throws Exception {
        int soldBeforeSignal = 10;
        try (LockClient rival = LockProviders.open("postgresql://" + lockServer);
                Lease busy = rival.acquire(LockRequest.of("sku:" + (FIRST_ORDER + soldBeforeSignal)));
                Consumer.Run shop = start(framework)) {
            shop.awaitLog("(?m)^ready");
            if (!framework.equals("spring")) {
                shop.awaitLog("report started");
            }
            assertThat(kafka("fill", topic, FIRST_ORDER + " " + BACKLOG)).isEqualTo(BACKLOG);
            Wait.until("the first orders are sold", () -> sales().size() >= soldBeforeSignal);
            shop.process().toHandle().destroy();
            shop.awaitLog("shutting down");
            busy.release();
            assertThat(shop.process().onExit()).succeedsWithin(Duration.ofMinutes(2));

            int committed = kafka("committed", topic, "");
            Set<Integer> sold = Set.copyOf(sales());
            assertThat(kafka("size", topic + "-dead", "")).as("dead letters").isZero();
            assertThat(IntStream.range(FIRST_ORDER, FIRST_ORDER + committed)
                            .filter(order -> !sold.contains(order))
                            .count())
                    .as("orders that were committed but not sold")
                    .isZero();
            assertThat(committed).as("committed orders").isBetween(soldBeforeSignal, BACKLOG - 1);
        }
    }

    /** Closing the client fails that order's call. The running job keeps the process alive afterwards. */
    @Test
    void quarkusLeavesAnOrderThatWaitsForItsLockToTheNextConsumer() throws Exception {
        // The consumer waits this long for the order, whose own wait of 10 s must not end first.
        String commitInterval = "-Dmp.messaging.incoming.orders.auto.commit.interval.ms=1000";
        try (LockClient rival = LockProviders.open("postgresql://" + lockServer);
                Lease busy = rival.acquire(LockRequest.of("sku:" + (FIRST_ORDER + 1)));
                Consumer.Run shop = start("quarkus", commitInterval)) {
            shop.awaitLog("report started");
            assertThat(kafka("fill", topic, FIRST_ORDER + " 3")).isEqualTo(3);
            Wait.until(
                    "the second order waits",
                    () -> !jdbc.queryForList("SELECT 1 FROM holdfast_locks WHERE cardinality(waiters) > 0")
                            .isEmpty());
            shop.process().toHandle().destroy();
            assertThat(shop.process().onExit()).succeedsWithin(Duration.ofMinutes(1));

            assertThat(busy.isHeld()).isTrue();
            assertThat(kafka("size", topic + "-dead", "")).as("dead letters").isZero();
            assertThat(kafka("committed", topic, "")).as("committed orders").isEqualTo(1);
        }
    }

    /** A sequence counts the attempts, because a rollback does not reset it. */
    @Test
    void micronautRetriesAFailedOrderAndSkipsNoOther() throws Exception {
        jdbc.execute("CREATE SEQUENCE attempt; ALTER TABLE sale ADD CHECK (CASE sku WHEN " + (FIRST_ORDER + 10)
                + " THEN nextval('attempt') > 3 ELSE true END)");
        assertThat(kafka("fill", topic, FIRST_ORDER + " 30")).isEqualTo(30);
        try (Consumer.Run shop = start("micronaut")) {
            shop.awaitLog("(?m)^ready");
            Wait.until("the last order is sold", () -> sales().contains(FIRST_ORDER + 29));
            assertThat(sales()).hasSize(30).doesNotHaveDuplicates();
        }
    }

    /** With one processor, Micronaut's scheduler has two threads by default. */
    @Test
    void slowJobsDoNotDelayMicronautsJob() throws Exception {
        try (LockClient rival = LockProviders.open("postgresql://" + lockServer);
                Lease busy = rival.acquire(LockRequest.of("hourly-report"));
                Consumer.Run shop = start("micronaut", "-XX:ActiveProcessorCount=1", "-Dslow-jobs=true")) {
            shop.awaitLog("first slow job started");
            shop.awaitLog("second slow job started");
            busy.release();

            Wait.until(
                    "the job starts beside the slow jobs", () -> shop.output().contains("report started"));
        }
    }

    @Test
    void coroutinesOnOneThreadExcludeEachOther() throws Exception {
        try (Consumer.Run main = Consumer.of("kotlin", "shop").start("shop.MainKt", List.of())) {
            main.awaitLog("free after cancellation");
            assertThat(main.output())
                    .contains("sold 20", "reentered true", "held after a failure 0 times", "held during cleanup true");
        }
    }
}
