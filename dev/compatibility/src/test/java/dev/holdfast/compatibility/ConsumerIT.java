package dev.holdfast.compatibility;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.compatibility.migrated.MigratedMain;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.LockProviders;
import dev.holdfast.lock.testing.Wait;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.sql.Connection;
import java.sql.DriverManager;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.sql.Statement;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests the applications that {@code build-consumers} has built from deployed artifacts, with Maven and Gradle. */
@Tag("full")
class ConsumerIT {
    private static final List<String> PLATFORMS =
            List.of("maven", "boot-3.2", "boot-3.5", "boot-4", "quarkus", "gradle", "gradle-boot-3.5");
    private static final Pattern NETTY = Pattern.compile("netty-(?!tcnative).*-(\\d[\\d.]*Final).*");
    private static final Pattern VERSION = Pattern.compile("\\d+(\\.\\d+)+");
    private static final String LOCK = "item:1";

    @BeforeEach
    void requireConsumers() {
        assertThat(Consumer.root()).isDirectory();
    }

    @ParameterizedTest
    @CsvSource({
        "redis, redis-single",
        "redlock, redlock",
        "zookeeper, zookeeper",
        "etcd, etcd",
        "mysql, mysql-named",
        "postgresql, postgresql",
        "mongodb, mongodb"
    })
    void providerWorksUnderEveryPlatform(String scheme, String module) throws Exception {
        try (Servers servers = Servers.start(scheme)) {
            List<String> failures = new ArrayList<>();
            for (String platform : PLATFORMS) {
                Consumer application = Consumer.of(platform, "provider-" + module);
                String failure = application.failureOf(ContendedLockMain.class, servers.uri());
                if (scheme.equals("mongodb") && platform.equals("boot-3.2")) {
                    // This platform chooses version 4.11 of the driver.
                    assertThat(failure).contains("driver is too old");
                } else {
                    failures.add(failure);
                }
                if (scheme.equals("etcd") && platform.matches("maven|gradle")) {
                    failures.add(Consumer.of(platform, "provider-etcd-patched")
                            .failureOf(ContendedLockMain.class, servers.uri()));
                }
            }
            assertThat(failures).containsOnly("");
        }
    }

    @ParameterizedTest
    @CsvSource({"maven, zookeeper", "maven, etcd", "gradle, zookeeper", "gradle, etcd"})
    void versionOfNettyWithoutAFrameworkIsTheOneThatHoldfastTests(String platform, String module) throws IOException {
        String tested = Files.readString(Path.of("../../pom.xml")).replaceFirst("(?s).*<netty.version>(.*?)<.*", "$1");
        assertThat(nettyVersions(Consumer.of(platform, "provider-" + module))).containsExactly(tested);
    }

    @ParameterizedTest
    @ValueSource(strings = {"maven", "gradle"})
    void noLibraryIsOlderThanItsSecurityFixes(String platform) throws IOException {
        List<String> jars = new ArrayList<>();
        try (DirectoryStream<Path> applications = Files.newDirectoryStream(Consumer.root(), platform + "_provider-*")) {
            for (Path application : applications) {
                // Only the application provider-etcd-patched chooses Vert.x as the manual says.
                boolean unpatched = application.toString().endsWith("provider-etcd");
                new Consumer(application)
                        .jars().stream()
                                .filter(jar -> !(unpatched && jar.matches("(vertx|jackson)-core-.*")))
                                .forEach(jars::add);
            }
        }
        // This library has version numbers of its own.
        jars.removeIf(jar -> jar.startsWith("netty-tcnative"));
        List<String> rows = Files.readAllLines(Path.of("../../DEPENDENCIES.md")).stream()
                .dropWhile(line -> !line.startsWith("| library | at least |"))
                .skip(2)
                .takeWhile(line -> line.startsWith("|"))
                .toList();
        assertThat(rows).isNotEmpty().allSatisfy(row -> {
            String[] cells = row.replaceAll("[ `]", "").split("\\|", -1);
            assertThat(jars)
                    .filteredOn(jar -> jar.startsWith(cells[1] + "-"))
                    .as(cells[1])
                    .isNotEmpty()
                    .allMatch(jar -> Arrays.compare(version(jar), version(cells[2])) >= 0, "at least " + cells[2]);
        });
    }

    private static int[] version(String text) {
        String numbers =
                VERSION.matcher(text).results().findFirst().orElseThrow().group();
        return Stream.of(numbers.split("\\.", -1)).mapToInt(Integer::parseInt).toArray();
    }

    @Test
    void newerStubsOfJetcdBringTheirOwnVertx() throws IOException {
        assertThat(Consumer.of("maven", "vertx-5").jars()).anyMatch(jar -> jar.startsWith("vertx-core-5."));
    }

    /** The Maven application on Boot 3.5 sets {@code netty.version}. */
    @ParameterizedTest
    @CsvSource({
        "boot-3.5, 3.5.16, 4.1.133.Final, 6.3.0",
        "boot-4, 4.2.0, 4.2.20.Final, 7.10.1",
        "gradle-boot-3.5, 3.5.16, 4.1.135.Final, 6.3.0",
        "gradle-boot-4, 4.2.0, 4.2.20.Final, 7.10.1"
    })
    void versionsOfTheApplicationStay(String platform, String boot, String netty, String shedLock) throws IOException {
        Consumer with = Consumer.of(platform, "with");
        // Gson and Guava each bring their own version of these annotations, which no BOM manages.
        List<String> before = Consumer.of(platform, "without").jars().stream()
                .filter(jar -> !jar.startsWith("error_prone_annotations"))
                .toList();
        assertThat(with.jars())
                .containsAll(before)
                .contains("spring-boot-autoconfigure-" + boot + ".jar", "shedlock-core-" + shedLock + ".jar");
        assertThat(nettyVersions(with)).containsExactly(netty);
    }

    private static Stream<String> nettyVersions(Consumer application) throws IOException {
        return application.jars().stream()
                .map(NETTY::matcher)
                .filter(Matcher::matches)
                .map(jar -> jar.group(1))
                .distinct();
    }

    /** Applications may rely on these libraries without declaring them. With Maven, ShedLock is the exception. */
    @ParameterizedTest
    @CsvSource({
        "maven, spring-boot-autoconfigure-4 spring-integration-core-7 spring-jdbc-7",
        "gradle, spring-boot-autoconfigure-4 spring-integration-core-7 spring-jdbc-7 shedlock-core-6"
    })
    void versionsAreSuppliedIfTheApplicationChoosesNone(String platform, String libraries) throws IOException {
        List<String> jars = Consumer.of(platform, "integrations").jars();
        assertThat(libraries.split(" ", -1))
                .allSatisfy(library -> assertThat(jars).anyMatch(jar -> jar.startsWith(library + "."), library));
    }

    @ParameterizedTest
    @ValueSource(strings = {"boot-3.5", "boot-4", "gradle-boot-3.5", "gradle-boot-4"})
    void adaptersWorkInTheVersionsOfTheApplication(String platform) throws Exception {
        assertThat(Consumer.of(platform, "with").failureOf(IntegrationsMain.class))
                .isEmpty();
    }

    @ParameterizedTest
    @CsvSource({"boot-3.5, spring.data.mongodb", "boot-4, spring.mongodb"})
    void starterUsesTheMongoClientThatSpringBootConfigures(String platform, String prefix) throws Exception {
        try (Servers servers = Servers.start("mongodb")) {
            assertThat(Consumer.of(platform, "data-mongodb")
                            .failureOf(
                                    StarterMain.class,
                                    servers.uri() + "/shop",
                                    "--" + prefix + ".uri=" + servers.uri() + "/overridden",
                                    "--" + prefix + ".database=shop"))
                    .isEmpty();
        }
    }

    @Test
    void migratedApplicationWorksOnTheOldestSupportedBoot() throws Exception {
        try (Servers redis = Servers.start("redis")) {
            assertThat(Consumer.of("boot-3.2", "migrated")
                            .failureOf(
                                    MigratedMain.class,
                                    "--holdfast.uri=" + redis.uri(),
                                    "--holdfast.options.layout=redisson"))
                    .isEmpty();
        }
    }

    @ParameterizedTest
    @ValueSource(strings = {"boot-2.6", "boot-3.1"})
    void unsupportedBootDoesNotStart(String platform) throws Exception {
        assertThat(Consumer.of(platform, "migrated").failureOf(MigratedMain.class, "--holdfast.uri=memory:"))
                .contains("The Holdfast starter does not work with Spring Boot");
    }

    @Test
    void artifactsHaveSourcesJavadocAndSelfContainedPoms() throws IOException {
        try (Stream<Path> files = Files.walk(Consumer.root().resolve("repository"))) {
            List<Path> poms = files.filter(file -> file.toString().endsWith(".pom"))
                    .filter(file -> Files.exists(sibling(file, ".jar")))
                    .toList();
            assertThat(poms).hasSizeGreaterThanOrEqualTo(13).allSatisfy(pom -> {
                assertThat(pom).content().doesNotContain("<parent>", "${", "<scope>test</scope>");
                assertThat(sibling(pom, "-sources.jar")).exists();
                assertThat(sibling(pom, "-javadoc.jar")).exists();
            });
        }
    }

    private static Path sibling(Path pom, String suffix) {
        return Path.of(pom.toString().replaceFirst("\\.pom$", suffix));
    }

    /** The sample has no {@code holdfast.uri}, so the starter reuses the application's Redis or DataSource settings. */
    @ParameterizedTest
    @CsvSource({
        "boot-3.2, postgresql",
        "boot-3.2, redis-single",
        "boot-3.5, postgresql",
        "boot-4, postgresql",
        "gradle-boot-3.5, redis-single",
        "gradle-boot-4, mysql-named"
    })
    void twoSampleInstancesKeepEveryUpdate(String platform, String module) throws Exception {
        Consumer sample = Consumer.of(platform, "sample-" + module);
        boolean mysql = module.equals("mysql-named");
        try (Servers servers = Servers.start(mysql ? "mysql" : "postgresql");
                Servers redis = module.equals("redis-single") ? Servers.start("redis") : null) {
            String address = LockOptions.show(servers.nodes().get(0).address());
            Database database = mysql ? Database.mySql(address) : Database.postgres(address);
            List<String> properties = new ArrayList<>(database.properties());
            if (redis != null) {
                InetSocketAddress cache = redis.nodes().get(0).address();
                properties.add("--spring.data.redis.host=" + cache.getHostString());
                properties.add("--spring.data.redis.port=" + cache.getPort());
            }
            List<String> exposing = new ArrayList<>(properties);
            exposing.add("--management.endpoints.web.exposure.include=health,locks");
            try (SampleInstance a = new SampleInstance(sample, exposing);
                    SampleInstance b = new SampleInstance(sample, properties)) {
                a.awaitStart();
                b.awaitStart();
                assertThat(a.get("/actuator/locks")).contains("\"lastRuns\":[");
                assertThat(a.get("/actuator/locks/a/b")).contains("{\"name\":\"a/b\",\"holder\":null,");
                assertThat(b.get("/actuator/locks")).contains("\"status\":404");
                assertThat(a.get("/actuator/health")).containsPattern("\"holdfast\":\\{[^}]*\"status\":\"UP\"");
                try (LockClient operator = LockProviders.open((redis == null ? servers : redis).uri())) {
                    sellConcurrently(a, b);
                    assertThat(b.get("/items/1/stock")).isEqualTo("840");
                    loseALease(b, database, operator);
                    assertThat(b.get("/items/1/stock")).isEqualTo("840");
                    takeOverALease(a, b, database, operator);
                    assertThat(b.get("/items/1/stock")).isEqualTo("838");
                    terminateTheHolder(a, b, database, operator);
                    assertThat(b.get("/items/1/stock")).isEqualTo("836");
                }
            }
        }
    }

    private static void sellConcurrently(SampleInstance a, SampleInstance b) {
        for (int round = 0; round < 10; round++) {
            assertThat(Stream.generate(() -> Stream.of(a.sell(), b.sell()))
                            .limit(8)
                            .flatMap(sales -> sales)
                            .toList())
                    .extracting(CompletableFuture::join)
                    .containsOnly(200);
        }
    }

    /** The instance loses its lease while its flush waits for the row, and must roll back. */
    private static void loseALease(SampleInstance instance, Database database, LockClient operator) throws Exception {
        CompletableFuture<Integer> stale;
        try (Connection rowLock = database.lockItem()) {
            stale = instance.sell();
            revokeDuringFlush(instance, database, operator);
        }
        assertThat(stale.join()).isEqualTo(503);
    }

    /** B takes over A's lost lease and reads the same stock. Only B's sale counts, and A's retry succeeds. */
    private static void takeOverALease(SampleInstance a, SampleInstance b, Database database, LockClient operator)
            throws Exception {
        CompletableFuture<Integer> stale;
        CompletableFuture<Integer> next;
        try (Connection rowLock = database.lockItem()) {
            stale = a.sell();
            revokeDuringFlush(a, database, operator);
            next = b.sell();
            database.awaitBlockedUpdates(2);
        }
        assertThat(stale.join()).isEqualTo(503);
        assertThat(next.join()).isEqualTo(200);
        assertThat(a.sell().join()).isEqualTo(200);
    }

    private static void revokeDuringFlush(SampleInstance holder, Database database, LockClient operator)
            throws Exception {
        database.awaitBlockedUpdates(1);
        assertThat(operator.revoke(LOCK, holder(operator))).isTrue();
        holder.awaitLog(LOCK + ".* was lost");
    }

    /** A gets SIGTERM in the middle of a sale, and must keep its lock until that sale is committed. */
    private static void terminateTheHolder(SampleInstance a, SampleInstance b, Database database, LockClient operator)
            throws Exception {
        CompletableFuture<Integer> running;
        CompletableFuture<Integer> waiting;
        try (Connection rowLock = database.lockItem()) {
            running = a.sell();
            database.awaitBlockedUpdates(1);
            String holder = holder(operator);
            waiting = b.sell();
            a.process().destroy();
            a.awaitLog("Commencing graceful shutdown");
            // Gives a premature release the time to happen.
            Wait.pass(Duration.ofSeconds(1));
            assertThat(holder(operator)).isEqualTo(holder);
        }
        assertThat(running.join()).isEqualTo(200);
        assertThat(waiting.join()).isEqualTo(200);
        assertThat(a.process().onExit()).succeedsWithin(Duration.ofMinutes(1));
    }

    private static String holder(LockClient operator) throws InterruptedException {
        return operator.inspect(LOCK).orElseThrow().holder().orElseThrow().id();
    }

    /** The sample's database, in which the test stalls Hibernate's flush. */
    private record Database(String url, String user, String blockedUpdates) {
        static Database postgres(String address) {
            return new Database(
                    "jdbc:postgresql://" + address + "/postgres",
                    "postgres",
                    "pg_stat_activity WHERE wait_event_type = 'Lock' AND query LIKE 'update item%'");
        }

        static Database mySql(String address) {
            return new Database(
                    "jdbc:mysql://" + address + "/locks",
                    "root",
                    "performance_schema.processlist WHERE info LIKE 'update item%'");
        }

        List<String> properties() {
            return List.of(
                    "--spring.datasource.url=" + url,
                    "--spring.datasource.username=" + user,
                    "--spring.datasource.password=test");
        }

        /** Blocks updates of the item, but not reads, until the connection is closed. */
        Connection lockItem() throws SQLException {
            Connection connection = DriverManager.getConnection(url, user, "test");
            connection.setAutoCommit(false);
            assertThat(number(connection, "SELECT id FROM item FOR UPDATE")).isOne();
            return connection;
        }

        void awaitBlockedUpdates(int count) throws Exception {
            try (Connection connection = DriverManager.getConnection(url, user, "test")) {
                Wait.until(
                        count + " updates wait for the row",
                        () -> number(connection, "SELECT COUNT(*) FROM " + blockedUpdates) == count);
            }
        }

        private static int number(Connection connection, String query) throws SQLException {
            try (Statement sql = connection.createStatement();
                    ResultSet row = sql.executeQuery(query)) {
                row.next();
                return row.getInt(1);
            }
        }
    }
}
