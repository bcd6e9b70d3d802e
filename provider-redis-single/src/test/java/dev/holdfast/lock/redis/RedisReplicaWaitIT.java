package dev.holdfast.lock.redis;

import static dev.holdfast.lock.redis.Clients.soon;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.LockRefusedException;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.LockUnavailableException;
import dev.holdfast.lock.ReleaseOutcome;
import dev.holdfast.lock.redis.client.RedisTopology;
import dev.holdfast.lock.spi.AcquireAttempt;
import dev.holdfast.lock.spi.AcquireResult;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.Hold;
import dev.holdfast.lock.spi.LockBackend;
import dev.holdfast.lock.testing.Background;
import dev.holdfast.lock.testing.TestAttempt;
import dev.holdfast.lock.testing.Wait;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import redis.clients.jedis.Jedis;
import redis.clients.jedis.RedisClient;

/** Tests {@code wait-replicas=auto} while the replicas of one primary come, hang and go. */
class RedisReplicaWaitIT {
    private static final String AUTO = "?wait-replicas=auto";
    private static final LockRequest X = LockRequest.of("x").waitUpTo(Duration.ZERO);
    private static final LockRequest HURRIED = X.waitUpTo(Duration.ofMillis(800));

    private static TestServer primary;
    private static TestServer replica;

    private final Clients clients = new Clients();

    @BeforeAll
    static void start() {
        primary = TestServer.with("--repl-diskless-sync-delay", "0", "--rdbcompression", "no");
        replica = TestServer.with("--loading-process-events-interval-bytes", "1024");
    }

    @BeforeEach
    void attachReplica() throws Exception {
        attach(replica, 1);
    }

    @AfterEach
    void closeClients() {
        clients.close();
        try (Jedis admin = primary.admin()) {
            admin.flushAll();
        }
    }

    @AfterAll
    static void stop() {
        primary.close();
        replica.close();
    }

    private static void attach(TestServer server, int replicas) throws Exception {
        try (Jedis admin = server.admin()) {
            admin.replicaof(primary.bridgeAddress(), 6379);
        }
        try (Jedis admin = primary.admin()) {
            Wait.until("the replicas are online", () -> admin.waitReplicas(replicas, 100) == replicas);
            // A write before the first replica connects has offset 0, at which a client takes a replica for loading.
            admin.set("written", "");
            Wait.until("the replicas have the write", () -> admin.waitReplicas(replicas, 100) == replicas);
        }
    }

    private static void detach() throws Exception {
        try (Jedis admin = replica.admin()) {
            admin.replicaofNoOne();
        }
        Wait.until(
                "the replica has disconnected",
                () -> primary.info("replication").get("connected_slaves").equals("0"));
    }

    private static boolean replicaLoads() {
        return replica.info("persistence").get("loading").equals("1");
    }

    private static long lockCount() {
        try (Jedis admin = primary.admin()) {
            return admin.keys("holdfast:lock:*").size();
        }
    }

    @ParameterizedTest
    @ValueSource(strings = {"URI", "Lettuce", "Redisson", "JedisPool"})
    void aSilentReplicaStopsOnlyGrantsUntilItRespondsByDefault(String type) throws Exception {
        List<InetSocketAddress> server = List.of(InetSocketAddress.createUnresolved("127.0.0.1", primary.port()));
        try (ApplicationClient application = type.equals("URI")
                        ? new ApplicationClient(new RedisLockProvider(), () -> "", () -> {})
                        : ApplicationClient.create(type, RedisTopology.SINGLE, server);
                LockClient client = LockClient.open(
                        application.provider(),
                        LockOptions.parse(
                                (type.equals("URI") ? primary.uri() : "redis://") + "?operation-timeout=3s"))) {
            Lease held = client.acquire(LockRequest.of("held"));
            List<CompletableFuture<Lease>> patient;
            replica.pause();
            try {
                assertThatThrownBy(() -> client.tryAcquire(X))
                        .isInstanceOf(LockUnavailableException.class)
                        .hasMessageContainingAll("Only 0 of 1", "the replica at " + replica.bridgeAddress() + ":6379");
                Wait.until("the grant is undone", () -> lockCount() == 1);

                patient = IntStream.range(0, 40)
                        .mapToObj(i -> LockRequest.of("n" + i).waitUpTo(Duration.ofMinutes(1)))
                        .map(request -> Background.start(() -> client.acquire(request)))
                        .toList();
                Wait.until("several callers wait for the replica", () -> lockCount() > 2);
                assertThat(held.release()).isEqualTo(ReleaseOutcome.RELEASED);
                application.use().call();
                assertThat(Integer.parseInt(primary.info("clients").get("blocked_clients")))
                        .isLessThanOrEqualTo(type.equals("JedisPool") ? 2 : 16);
                assertThat(patient).noneMatch(CompletableFuture::isDone);
            } finally {
                replica.unpause();
            }
            for (CompletableFuture<Lease> call : patient) {
                assertThat(soon(call).release()).isEqualTo(ReleaseOutcome.RELEASED);
            }
        }
    }

    /** After a failover, the client also learns the size of a pool only when it has borrowed from it. */
    @Test
    void theCallsThatWaitFollowTheSizeOfTheApplicationsPool() throws Exception {
        try (RedisClient application = RedisClient.create("127.0.0.1", primary.port());
                LockClient client =
                        LockClient.open(JedisLockProvider.on(application), LockOptions.parse("redis://" + AUTO))) {
            application.getPool().setMaxTotal(32);
            client.acquire(X).close();
            replica.pause();
            try {
                for (int i = 0; i < 20; i++) {
                    LockRequest request = LockRequest.of("n" + i).waitUpTo(Duration.ofMinutes(1));
                    var unused = Background.start(() -> client.acquire(request));
                }
                Wait.until(
                        "a quarter of the pool waits",
                        () -> primary.info("clients").get("blocked_clients").equals("8"));
            } finally {
                replica.unpause();
            }
        }
    }

    @Test
    void aReplicaThatLeavesFailsNoCallAndIsAwaitedAgainWhenItReturns() throws Exception {
        LockClient client = clients.open(primary.uri() + AUTO + "&operation-timeout=4s");
        client.acquire(X).close();
        try (LoggedWarnings warnings = new LoggedWarnings()) {
            detach();
            for (int i = 0; i < 20; i++) {
                assertThat(client.tryRun(X, lease -> {})).isTrue();
            }
            Wait.until("the change is logged", () -> !warnings.lines().isEmpty());

            attach(replica, 1);
            // The reading without replicas must age.
            Wait.pass(Duration.ofSeconds(1));
            replica.pause();
            try {
                assertThatThrownBy(() -> client.tryAcquire(X)).hasMessageContaining("Only 0 of 1");
            } finally {
                replica.unpause();
            }
            assertThat(warnings.lines()).singleElement().asString().contains("has no online replica");
        }
    }

    @Test
    void aReplicaThatStillLoadsIsNotAwaited() throws Exception {
        detach();
        try (Jedis admin = primary.admin();
                Jedis loading = replica.admin()) {
            IntStream.range(0, 600).forEach(i -> admin.set("filler" + i, "x".repeat(1024)));
            loading.configSet("key-load-delay", "100000");
            try {
                loading.replicaof(primary.bridgeAddress(), 6379);
                Wait.until(
                        "the replica is listed as online",
                        () -> primary.info("replication")
                                .getOrDefault("slave0", "")
                                .contains("state=online"));
                Wait.until("the replica loads", RedisReplicaWaitIT::replicaLoads);

                assertThat(clients.open(primary.uri() + AUTO).tryAcquire(X)).isPresent();
                assertThat(replicaLoads()).isTrue();
            } finally {
                loading.configSet("key-load-delay", "0");
                // A server that loads would refuse the next test's REPLICAOF.
                Wait.until("the replica has loaded", () -> !replicaLoads());
            }
        }
    }

    @Test
    void aGrantWaitsForTheSlowerReplicaButDoesNotNeedIt() throws Exception {
        try (TestServer second = TestServer.with()) {
            attach(second, 2);
            LockClient client = clients.open(primary.uri() + AUTO + "&operation-timeout=10s");
            second.pause();
            long start = Wait.TIME.nanoTime();
            assertThat(client.tryRun(X, lease -> {})).isTrue();
            assertThat(Wait.since(start)).isGreaterThan(Duration.ofSeconds(1));
            // These calls would take minutes if each waited for the silent replica.
            soon(Background.start(() -> {
                for (int i = 0; i < 200; i++) {
                    client.acquire(X).close();
                }
                return true;
            }));
            second.unpause();
            second.kill();
            assertThat(client.tryRun(X, lease -> {})).isTrue();
        }
    }

    @Test
    void aShortWaitDoesNotGiveUpOnASlowReplica() throws Exception {
        try (Socket slow = new Socket(InetAddress.getLoopbackAddress(), primary.port())) {
            attachLaggingReplica(slow);
            // A new client cannot know yet for how long the replica has been behind.
            Wait.untilFailureContains(
                    "Only 1 of 2", () -> clients.open(primary.uri() + AUTO).run(HURRIED, lease -> {}));
        }
    }

    @Test
    void aReplicaThatStaysBehindStopsFailingShortWaits() throws Exception {
        try (Socket behind = new Socket(InetAddress.getLoopbackAddress(), primary.port())) {
            attachLaggingReplica(behind);
            LockClient client = clients.open(primary.uri() + AUTO);
            Wait.until("a call does without the replica", () -> {
                try {
                    return client.tryRun(HURRIED, lease -> {});
                } catch (LockUnavailableException stillAwaited) {
                    return false;
                }
            });
            assertThat(primary.info("replication")).containsEntry("connected_slaves", "2");
        }
    }

    private static void attachLaggingReplica(Socket connection) throws Exception {
        LaggingReplica.attach(connection, () -> false);
        try (Jedis admin = primary.admin()) {
            admin.set("written", "");
        }
        Wait.until(
                "both replicas have reported",
                () -> primary.info("replication").values().stream()
                                .filter(line -> line.matches(".*online,offset=[1-9].*"))
                                .count()
                        == 2);
    }

    @Test
    void aLockNeedsNoRequestForTheReplicas() throws Exception {
        // With hash tags, the scripts call no INFO themselves.
        LockClient client = clients.open(primary.uri() + AUTO + "&hash-tags=true");
        long infos = primary.calls("info");
        long waits = primary.calls("wait");

        for (int i = 0; i < 200; i++) {
            client.acquire(X).close();
        }

        assertThat(primary.calls("wait") - waits).isEqualTo(200);
        assertThat(primary.calls("info") - infos).isLessThan(100);
    }

    /** An unacknowledged renewal may have extended the lock already, and WAIT covers only its own connection's writes. */
    @ParameterizedTest
    @CsvSource({"holdfast, true", "holdfast, false", "redisson, true", "shared, true", "shared, false"})
    void aConfirmationThatChangesNothingStillNeedsTheReplica(String kind, boolean renewal) throws Exception {
        String layout = kind.equals("redisson") ? "&layout=redisson" : "";
        LockBackend backend = new RedisLockProvider().open(primary.options(AUTO + layout), Wait.TIME);
        try {
            AcquireAttempt attempt =
                    kind.equals("shared") ? new TestReader(Duration.ofSeconds(30)) : TestAttempt.of("x");
            Hold hold = ((AcquireResult.Granted) backend.acquire(attempt, Wait.inMillis(5000))).hold();
            hold.renew(Duration.ofMinutes(10), Wait.inMillis(5000));
            ThrowingCallable confirm = renewal
                    ? () -> hold.renew(Duration.ofMinutes(5), Wait.inMillis(500))
                    : () -> backend.acquire(attempt, Wait.inMillis(500));
            replica.pause();
            try {
                assertThatThrownBy(confirm).isInstanceOf(BackendException.class);
            } finally {
                replica.unpause();
            }
        } finally {
            backend.close();
        }
    }

    @ParameterizedTest
    @ValueSource(strings = {"wait", "info"})
    void openingFailsWithoutAPermission(String command) {
        String uri = userWithout(command);

        assertThatThrownBy(() -> clients.open(uri + AUTO))
                .isInstanceOf(LockRefusedException.class)
                .hasMessageContainingAll("'" + command + "'", "+wait +info", "wait-replicas=0")
                .hasMessageNotContaining("hush");
    }

    @Test
    void openingFailsOnAServerWithoutWait() {
        try (TestServer server = TestServer.with("--rename-command", "WAIT", "HIDDEN")) {
            assertThatThrownBy(() -> clients.open(server.uri() + AUTO))
                    .isInstanceOf(LockRefusedException.class)
                    .hasMessageContainingAll("unknown command", "wait-replicas=0");
        }
    }

    @Test
    void aGrantWhoseWaitIsRefusedIsUndone() throws Exception {
        LockClient client = clients.open(userWithout("wait") + "?wait-replicas=1");

        assertThatThrownBy(() -> client.tryAcquire(X.lease(Duration.ofMinutes(10))))
                .hasMessageContaining("NOPERM");

        Wait.until("the grant is undone", () -> lockCount() == 0);
    }

    private static String userWithout(String command) {
        try (Jedis admin = primary.admin()) {
            admin.aclSetUser("limited", "reset", "on", ">hush", "~*", "&*", "+@all", "-" + command);
        }
        return primary.uri().replace("://", "://limited:hush@");
    }
}
