package dev.holdfast.compatibility;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.mongodb.client.MongoClient;
import com.mongodb.client.MongoClients;
import com.mongodb.client.MongoCollection;
import com.mongodb.client.MongoDatabase;
import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockProviders;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.LockStatus;
import dev.holdfast.lock.ReleaseOutcome;
import dev.holdfast.lock.testing.Jvm;
import dev.holdfast.lock.testing.Wait;
import dev.holdfast.shedlock.HoldfastLockProvider;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import net.javacrumbs.shedlock.core.LockConfiguration;
import org.bson.Document;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.DriverManagerDataSource;
import redis.clients.jedis.Jedis;
import redis.clients.jedis.args.ClientType;

/**
 * The released CLI and the current one exclude, show and wake each other on every backend, with rising tokens.
 * The current one has a label, and takes one of its turns as permit 0 of a semaphore.
 */
@Execution(ExecutionMode.CONCURRENT)
class RollingUpgradeIT {
    private static final String LOCK = "orders/42 %a";
    private static final String NAMED_LOCKS = "?lease-table=false";
    private static final int BUSY = 121;
    private static final int LEASE_SECONDS = 20;

    /** A renewed lease has at least two thirds left, so a grant in this time follows from the release. */
    private static final Duration WAKE_UP = Duration.ofSeconds(LEASE_SECONDS / 3);

    /** How long a waiter is observed to see that it is not granted the lock. */
    private static final Duration REACTION = Duration.ofMillis(1500);

    /** Writes the token to the file $1 and the owner ID to $1.id, then runs until $1 is deleted. */
    private static final String HOLD =
            "echo \"$HOLDFAST_LEASE\" >\"$1.id\"; echo \"${HOLDFAST_TOKEN:-}\" >\"$1.new\"; mv \"$1.new\" \"$1\";"
                    + " while [ -e \"$1\" ]; do sleep 0.02; done";

    /** Has the greatest length, and looks like the end of a ZooKeeper contender. */
    private static final String LABEL = "host.4711.jobs-lock-0000000001";

    private static final List<String> CURRENT_CLI =
            List.of("-cp", System.getProperty("java.class.path"), "dev.holdfast.lock.cli.Holdfast");
    private static final Client LABELLED = new Client(CURRENT_CLI, List.of("--label", LABEL));
    private static final Client PERMIT = new Client(CURRENT_CLI, List.of("--label", LABEL, "--permits", "2"));

    /** The test holds permit 1, so that only permit 0 is left for the semaphore. */
    private static final LockRequest OTHER_PERMIT =
            LockRequest.of(LOCK + "#permit-1").waitUpTo(Duration.ofMinutes(1));

    private static final LockRequest READ = LockRequest.of(LOCK)
            .shared()
            .label(LABEL)
            .lease(Duration.ofSeconds(LEASE_SECONDS))
            .waitUpTo(Duration.ofMinutes(1));

    /** The JVM arguments that select a version of the CLI, and further options for its {@code run} command. */
    private record Client(List<String> cli, List<String> options) {
        Client with(String... runOptions) {
            return new Client(cli, List.of(runOptions));
        }
    }

    private final List<Process> processes = new ArrayList<>();

    @TempDir
    private Path directory;

    @AfterEach
    void stopProcesses() {
        processes.forEach(Process::destroy);
    }

    /** The gate runs only this test, one backend at a time, so that a slow machine starts each JVM in time. */
    @Execution(ExecutionMode.SAME_THREAD)
    @ParameterizedTest
    @ValueSource(
            strings = {
                "redis",
                "redis-cluster",
                "redlock",
                "zookeeper",
                "etcd",
                "mysql",
                "mysql-named",
                "postgresql",
                "mongodb"
            })
    void theReleaseAndThisVersionTakeTurns(String scheme) throws Exception {
        Client released = released();
        try (Servers servers = Servers.start(scheme);
                LockClient observer = LockProviders.open(servers.uri())) {
            takeTurns(servers, observer, List.of(LABELLED, released, LABELLED));
        }
    }

    @Tag("full")
    @ParameterizedTest
    @CsvSource({"redis, ?fair=true", "redis, ?layout=redisson", "redis-sentinel, ''", "redis-cluster, ?fair=true"})
    void oldAndNewClientsTakeTurns(String scheme, String options) throws Exception {
        List<Client> turns = List.of(LABELLED, released(), PERMIT, released(), LABELLED);
        try (Servers servers = Servers.start(scheme).with(options);
                LockClient observer = LockProviders.open(servers.uri());
                Lease otherPermit = observer.acquire(OTHER_PERMIT)) {
            takeTurns(servers, observer, turns);
            otherPermit.ensureHeld();
        }
    }

    @Tag("full")
    @ParameterizedTest
    @ValueSource(strings = {"redis", "redis-sentinel", "redis-cluster", "zookeeper", "etcd", "postgresql"})
    void oldWritersAndNewReadersTakeTurns(String scheme) throws Exception {
        Client released = released();
        try (Servers servers = Servers.start(scheme);
                LockClient first = LockProviders.open(servers.uri());
                LockClient second = LockProviders.open(servers.uri());
                LockClient observer = LockProviders.open(servers.uri())) {
            List<LockClient> clients = List.of(first, second);
            Writer writer = startWriter(released, servers);
            writer.assertGrantedAfter(List.of(), Duration.ofMinutes(1));
            for (int leavesFirst = 0; leavesFirst < 2; leavesFirst++) {
                List<Lease> readers = readAfter(writer, clients, observer);
                writer = writeAfter(readers, leavesFirst, released, servers, observer);
            }
            writer = revokeAndWrite(readAfter(writer, clients, observer), released, servers, observer);
            readAfter(writer, clients, observer).forEach(Lease::close);
        }
    }

    @Tag("full")
    @ParameterizedTest
    @ValueSource(strings = {"redis", "redis-cluster", "zookeeper", "etcd", "postgresql"})
    void oldAndNewReadersShareALock(String scheme) throws Exception {
        try (Servers servers = Servers.start(scheme);
                LockClient client = LockProviders.open(servers.uri())) {
            Client released = released();
            Path held = directory.resolve("reader-" + processes.size());
            Process reader;
            try (Lease earlier = client.acquire(READ)) {
                reader = run(released.with("--shared", "--label", "old"), servers, "60s", held);
                assertThat(isGranted(held, Duration.ofMinutes(1)))
                        .as("the old reader joins")
                        .isTrue();
            }
            LockStatus.Holder old =
                    client.inspect(LOCK).flatMap(LockStatus::holder).orElseThrow();
            assertThat(old.isShared()).isTrue();
            assertThat(old.label()).hasValue("old");
            assertThat(client.acquire(READ).release()).isEqualTo(ReleaseOutcome.RELEASED);

            CompletableFuture<Lease> writer =
                    client.acquireAsync(LockRequest.of(LOCK).waitForever());
            Wait.until("the writer is queued", () -> !waiters(client).isEmpty());
            assertThat(writer).isNotDone();
            Files.delete(held);
            assertThat(exitCode(reader)).isZero();
            try (Lease written = writer.get(WAKE_UP.toSeconds(), TimeUnit.SECONDS)) {
                assertThat(written.token()).isGreaterThan(old.token().orElseThrow());
                assertThat(exitCode(run(released.with("--shared"), servers, "0ms", held)))
                        .isEqualTo(BUSY);
            }
        }
    }

    @Tag("full")
    @ParameterizedTest
    @ValueSource(strings = {"redis", "redlock", "zookeeper", "etcd", "mysql", "mysql-named", "postgresql", "mongodb"})
    void oldAndNewClientsShareThePermitsOfASemaphore(String scheme) throws Exception {
        LockRequest permit = LockRequest.of(LOCK).permits(2).waitUpTo(Duration.ofMinutes(1));
        try (Servers servers = Servers.start(scheme);
                LockClient client = LockProviders.open(servers.uri());
                Lease permitZero = client.acquire(LockRequest.of(LOCK).waitUpTo(Duration.ofMinutes(1)))) {
            Client released = released();
            Path held = directory.resolve("permit-" + processes.size());
            Process old;
            try (Lease permitOne = client.acquire(permit)) {
                old = run(released.with("--permits", "2"), servers, "60s", held);
                awaitPermitWaiter(client);
                assertThat(held).as("a third holder").doesNotExist();
            }
            assertThat(isGranted(held, WAKE_UP))
                    .as("the old client gets the free permit")
                    .isTrue();
            assertThat(client.tryAcquire(permit.waitUpTo(Duration.ZERO))).isEmpty();
            Files.delete(held);
            assertThat(exitCode(old)).isZero();
        }
    }

    @Tag("full")
    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void noNewClientIgnoresAnOldHolderOfANamedLock(boolean migrating) throws Exception {
        try (Servers servers = Servers.start("mysql")) {
            String uri = servers.uri();
            Path held = directory.resolve("named");
            Process old = run(released(), servers.with(NAMED_LOCKS), "60s", held);
            assertThat(isGranted(held, Duration.ofMinutes(1))).isTrue();
            try (LockClient named = LockProviders.open(uri + NAMED_LOCKS)) {
                assertThat(named.tryAcquire(LockRequest.of(LOCK).waitUpTo(Duration.ZERO)))
                        .isEmpty();
            }
            if (migrating) {
                new JdbcTemplate(new DriverManagerDataSource("jdbc:" + uri + "?allowMultiQueries=true"))
                        .execute(Files.readString(Path.of("released/ca11a95/lease-tables.sql")));
            } else {
                assertThatThrownBy(() -> LockProviders.open(uri + "?lease-table=true"))
                        .hasMessageContaining("set lease-table=false");
            }
            for (String options :
                    List.of("", "?create-table=lazy", "?create-table=false", "?fencing=none", "?sessions=2")) {
                assertThatThrownBy(() -> LockProviders.open(uri + options))
                        .hasMessageContaining("set lease-table=false");
            }
            assertThat(exitCode(start(LABELLED, List.of("list", uri)))).isNotZero();
            Files.delete(held);
            assertThat(exitCode(old)).isZero();
        }
    }

    @Tag("full")
    @Test
    void anOldClientOnNamedLocksRefusesTheSchemaOfANewClient() throws Exception {
        try (Servers servers = Servers.start("mysql");
                LockClient client = LockProviders.open(servers.uri());
                Lease lease = client.acquire(LockRequest.of(LOCK))) {
            Path held = directory.resolve("named");
            assertThat(exitCode(run(released(), servers.with(NAMED_LOCKS), "0ms", held)))
                    .isNotZero()
                    .isNotEqualTo(BUSY);
            assertThat(held).doesNotExist();
        }
    }

    /** The released CLI stands in for the ShedLock adapter of its release, which the CLI's jar does not contain. */
    @Tag("full")
    @ParameterizedTest
    @ValueSource(strings = {"job:extension-1", "job:extension-2"})
    void anOldExtensionLockKeepsANewTaskFromStarting(String name) throws Exception {
        LockConfiguration job = new LockConfiguration(Instant.now(), "job", Duration.ofHours(1), Duration.ZERO);
        try (Servers servers = Servers.start("redis");
                LockClient client = LockProviders.open(servers.uri())) {
            HoldfastLockProvider tasks = new HoldfastLockProvider(client);
            Client released = released();
            Path held = directory.resolve("extension-" + processes.size());
            Process old = run(released, name, servers, "60s", held);
            assertThat(isGranted(held, Duration.ofMinutes(1))).isTrue();
            assertThat(tasks.lock(job)).isEmpty();
            Files.delete(held);
            assertThat(exitCode(old)).isZero();
            tasks.lock(job).orElseThrow().unlock();
        }
    }

    /** A {@code run} command of a released CLI. */
    private record Writer(Process process, Path tokenFile) {
        long token() throws IOException {
            return Long.parseLong(Files.readString(tokenFile).strip());
        }

        void assertKeepsWaiting() throws InterruptedException {
            assertThat(isGranted(tokenFile, REACTION))
                    .as("a writer beside a reader")
                    .isFalse();
        }

        void assertGrantedAfter(List<Lease> readers, Duration limit) throws Exception {
            assertThat(isGranted(tokenFile, limit)).as("the writer is granted").isTrue();
            for (Lease reader : readers) {
                assertThat(token()).isGreaterThan(reader.token());
            }
        }
    }

    private Writer startWriter(Client released, Servers servers) throws IOException {
        Path tokenFile = directory.resolve("writer-" + processes.size());
        return new Writer(run(released, servers, "60s", tokenFile), tokenFile);
    }

    /** Queues one reader of each client behind the writer, ends the writer, and returns the readers by token. */
    private static List<Lease> readAfter(Writer writer, List<LockClient> clients, LockClient observer)
            throws Exception {
        assertThat(observer.tryAcquire(READ.waitUpTo(Duration.ZERO))).isEmpty();
        List<CompletableFuture<Lease>> waiting = new ArrayList<>();
        for (LockClient client : clients) {
            waiting.add(client.acquireAsync(READ));
            Wait.until("the reader is queued", () -> waiters(observer).size() == waiting.size());
        }
        assertThat(waiting).as("readers beside the writer").noneMatch(CompletableFuture::isDone);

        long writerToken = writer.token();
        Files.delete(writer.tokenFile());
        assertThat(exitCode(writer.process())).isZero();
        assertThat(CompletableFuture.allOf(waiting.toArray(CompletableFuture<?>[]::new)))
                .as("the release wakes all readers")
                .succeedsWithin(WAKE_UP);
        List<Lease> readers = waiting.stream()
                .map(CompletableFuture::join)
                .sorted(Comparator.comparingLong(Lease::token))
                .toList();
        assertThat(readers.get(0).token()).isGreaterThan(writerToken);
        return readers;
    }

    /** Queues a writer behind two readers, releases them in turn, and returns the writer once it holds the lock. */
    private Writer writeAfter(
            List<Lease> readers, int leavesFirst, Client released, Servers servers, LockClient observer)
            throws Exception {
        Writer writer = startWriter(released, servers);
        Wait.until("the writer is queued", () -> !waiters(observer).isEmpty());
        assertThat(observer.tryAcquire(READ.waitUpTo(Duration.ZERO)))
                .as("a reader that overtakes the writer")
                .isEmpty();
        // Meanwhile the new JVM sets its watches, without which no notification could grant it the lock too early.
        assertThat(observer.tryAcquire(READ.waitUpTo(REACTION)))
                .as("a waiting reader that overtakes the writer")
                .isEmpty();

        assertThat(readers.get(leavesFirst).release()).isEqualTo(ReleaseOutcome.RELEASED);
        writer.assertKeepsWaiting();

        assertThat(readers.get(1 - leavesFirst).release()).isEqualTo(ReleaseOutcome.RELEASED);
        writer.assertGrantedAfter(readers, WAKE_UP);
        return writer;
    }

    /** Revokes the lock once with a released tool, and returns a writer of that release once it holds the lock. */
    private Writer revokeAndWrite(List<Lease> readers, Client released, Servers servers, LockClient observer)
            throws Exception {
        assertThat(exitCode(run(released, servers, "0ms", directory.resolve("refused"))))
                .isEqualTo(BUSY);
        Writer writer = startWriter(released, servers);
        Wait.until("the writer is queued", () -> !waiters(observer).isEmpty());
        assertThat(exitCode(start(released, List.of("release", "--yes", "--name", LOCK, uri(released, servers)))))
                .isZero();

        writer.assertGrantedAfter(readers, WAKE_UP);
        for (Lease reader : readers) {
            Wait.until("the revoked reader has noticed", () -> !reader.isHeld());
            assertThat(reader.release()).isNotEqualTo(ReleaseOutcome.RELEASED);
        }
        return writer;
    }

    private static Client released() {
        return new Client(List.of("-jar", Release.jar()), List.of());
    }

    /** Passes the lock from each version to the next, and checks that their tokens rise. */
    private void takeTurns(Servers servers, LockClient observer, List<Client> versions) throws Exception {
        Path held = directory.resolve("first");
        Process holder = run(versions.get(0), servers, "60s", held);
        assertThat(isGranted(held, Duration.ofMinutes(1))).as("first grant").isTrue();
        List<String> tokens = new ArrayList<>(List.of(Files.readString(held).strip()));

        for (Client version : versions.subList(1, versions.size())) {
            Path next = directory.resolve("turn-" + tokens.size());
            assertSeesHolder(version, servers, observer, held);
            Process waiter = runUntilItWaits(version, servers, observer, next);
            assertThat(next).as("a second holder").doesNotExist();

            Files.delete(held);
            assertThat(exitCode(holder)).isZero();
            assertThat(isGranted(next, WAKE_UP))
                    .as("the release wakes the waiter")
                    .isTrue();
            tokens.add(Files.readString(next).strip());
            assertThat(Files.readString(Path.of(next + ".id")).contains(LABEL))
                    .isEqualTo(version.options().contains(LABEL));
            holder = waiter;
            held = next;
        }
        Files.delete(held);
        assertThat(exitCode(holder)).isZero();
        if (!servers.uri().startsWith("redlock")) {
            assertThat(tokens.stream().map(Long::valueOf).toList()).isSorted().doesNotHaveDuplicates();
        }
    }

    /** The version must show the holder and be refused the lock. The observer saves the current version two JVMs. */
    private void assertSeesHolder(Client version, Servers servers, LockClient observer, Path tokenFile)
            throws Exception {
        String shown;
        if (version.equals(LABELLED)) {
            shown = observer.inspect(LOCK)
                    .flatMap(LockStatus::holder)
                    .orElseThrow()
                    .id();
            assertThat(observer.tryAcquire(LockRequest.of(LOCK).waitUpTo(Duration.ZERO)))
                    .isEmpty();
        } else {
            Process list = start(version, List.of("list", "--name", LOCK, uri(version, servers)));
            shown = new String(list.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
            assertThat(exitCode(list)).isZero();
            assertThat(exitCode(run(version, servers, "0ms", directory.resolve("refused"))))
                    .isEqualTo(BUSY);
        }
        String ownerId = Files.readString(Path.of(tokenFile + ".id")).strip();
        boolean namedLocks = servers.uri().endsWith(NAMED_LOCKS);
        assertThat(shown).contains(namedLocks ? "connection " : ownerId);
    }

    private Process run(Client version, Servers servers, String wait, Path tokenFile) throws IOException {
        return run(version, LOCK, servers, wait, tokenFile);
    }

    private Process run(Client version, String name, Servers servers, String wait, Path tokenFile) throws IOException {
        List<String> arguments =
                new ArrayList<>(List.of("run", "--name", name, "--wait", wait, "--lease", LEASE_SECONDS + "s"));
        arguments.addAll(version.options());
        arguments.addAll(List.of(uri(version, servers), "--", "sh", "-c", HOLD, "sh", tokenFile.toString()));
        return start(version, arguments);
    }

    private Process start(Client version, List<String> arguments) throws IOException {
        Process process = Jvm.java()
                .with(version.cli())
                .with(arguments)
                .builder()
                .redirectError(ProcessBuilder.Redirect.INHERIT)
                .start();
        processes.add(process);
        return process;
    }

    private Process runUntilItWaits(Client version, Servers servers, LockClient observer, Path tokenFile)
            throws Exception {
        if (!version.equals(PERMIT)
                && (servers.uri().startsWith("redlock") || servers.uri().endsWith("redisson"))) {
            return runUntilItSubscribes(version, servers, tokenFile);
        }
        if (!version.equals(PERMIT) && servers.uri().startsWith("mongodb")) {
            return runUntilItPolls(version, servers, tokenFile);
        }
        if (!version.equals(PERMIT) && usesLeaseTable(servers)) {
            return runUntilItPollsTheTable(version, servers, tokenFile);
        }
        Process waiter = run(version, servers, "60s", tokenFile);
        if (version.equals(PERMIT)) {
            awaitPermitWaiter(observer);
        } else {
            Wait.until("the waiter is queued", () -> !waiters(observer).isEmpty());
        }
        return waiter;
    }

    private static void awaitPermitWaiter(LockClient observer) throws Exception {
        Wait.until(
                "the waiter has the queue lock",
                () -> observer.inspect(LOCK + "#queue")
                        .flatMap(LockStatus::holder)
                        .isPresent());
    }

    /** A waiter shows here as a new subscriber. */
    private Process runUntilItSubscribes(Client version, Servers servers, Path tokenFile) throws Exception {
        InetSocketAddress node = servers.nodes().get(0).address();
        try (Jedis redis = new Jedis(node.getHostString(), node.getPort())) {
            long newest = redis.clientId();
            Process waiter = run(version, servers, "60s", tokenFile);
            Wait.until(
                    "the waiter has subscribed",
                    () -> redis.clientList(ClientType.PUBSUB)
                            .lines()
                            .anyMatch(client -> Long.parseLong(client.split("[= ]", 3)[1]) > newest));
            return waiter;
        }
    }

    /** MongoDB has no queue, so a waiter shows only in the profiler, as an acquire that changed nothing. */
    private Process runUntilItPolls(Client version, Servers servers, Path tokenFile) throws Exception {
        try (MongoClient mongo = MongoClients.create(servers.uri())) {
            MongoDatabase database = mongo.getDatabase("holdfast");
            MongoCollection<Document> profile = database.getCollection("system.profile");
            profile.drop();
            database.runCommand(new Document("profile", 2));
            Process waiter = run(version, servers, "60s", tokenFile);
            Document refused = Document.parse("{'command.upsert': true, nMatched: 1, nModified: 0}");
            Wait.until("the waiter has polled", () -> profile.countDocuments(refused) > 0);
            database.runCommand(new Document("profile", 0));
            return waiter;
        }
    }

    /** The lease table has no queue, so a waiter shows only in the query log, as a repeated acquire. */
    private Process runUntilItPollsTheTable(Client version, Servers servers, Path tokenFile) throws Exception {
        JdbcTemplate mysql = new JdbcTemplate(new DriverManagerDataSource("jdbc:" + servers.uri()));
        mysql.execute("TRUNCATE mysql.general_log");
        mysql.execute("SET GLOBAL log_output = 'TABLE', general_log = ON");
        Process waiter = run(version, servers, "60s", tokenFile);
        String acquires = "SELECT 1 FROM mysql.general_log WHERE argument LIKE CONCAT('INSERT%', SHA2(?, 256), '%')";
        Wait.until(
                "the waiter has polled",
                () -> mysql.queryForList(acquires, "holdfast/" + LOCK).size() > 1);
        mysql.execute("SET GLOBAL general_log = OFF");
        return waiter;
    }

    private static boolean usesLeaseTable(Servers servers) {
        return servers.uri().startsWith("mysql") && !servers.uri().endsWith(NAMED_LOCKS);
    }

    /** A released CLI opens only once, which a cold JVM on a busy machine may not finish within the default timeout. */
    private static String uri(Client version, Servers servers) {
        if (version.cli().equals(CURRENT_CLI)) {
            return servers.uri();
        }
        // Named locks are the release's default.
        String uri = servers.uri().replace(NAMED_LOCKS, "") + (usesLeaseTable(servers) ? "?lease-table=true" : "");
        return uri + (uri.contains("?") ? "&" : "?") + "operation-timeout=5s";
    }

    private static List<String> waiters(LockClient observer) throws InterruptedException {
        return observer.inspect(LOCK).flatMap(LockStatus::waiters).orElseThrow();
    }

    private static boolean isGranted(Path tokenFile, Duration limit) throws InterruptedException {
        long deadline = Wait.in(limit);
        while (!Files.exists(tokenFile) && Wait.TIME.nanoTime() - deadline < 0) {
            Wait.pass(Duration.ofMillis(20));
        }
        return Files.exists(tokenFile);
    }

    private static int exitCode(Process process) throws InterruptedException {
        assertThat(process.waitFor(1, TimeUnit.MINUTES)).as("the CLI exits").isTrue();
        return process.exitValue();
    }
}
