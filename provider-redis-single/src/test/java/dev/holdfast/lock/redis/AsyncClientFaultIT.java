package dev.holdfast.lock.redis;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.LockRefusedException;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.redis.client.RedisTopology;
import dev.holdfast.lock.spi.AcquireResult;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.BackendException.Kind;
import dev.holdfast.lock.spi.LockBackend;
import dev.holdfast.lock.spi.ReleaseSignals;
import dev.holdfast.lock.testing.Background;
import dev.holdfast.lock.testing.TestAttempt;
import dev.holdfast.lock.testing.Wait;
import dev.holdfast.lock.testing.redis.TimeLimits;
import io.lettuce.core.RedisURI;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import redis.clients.jedis.Jedis;

/** Tests that the timeouts, buffers and retries of Lettuce and Redisson, at their defaults, do not reach a lock. */
class AsyncClientFaultIT {
    private static final LockOptions OPTIONS = LockOptions.builder("redis").build();

    private final TestServer server = TestServer.shared();
    private final TestLink link = new TestLink(server.port());
    private ApplicationClient application;
    private LockBackend backend;

    private ApplicationClient connect(String type) throws Exception {
        ApplicationClient client = ApplicationClient.create(
                type, RedisTopology.SINGLE, List.of(InetSocketAddress.createUnresolved("127.0.0.1", link.port())));
        client.use().call();
        return client;
    }

    private void open(String type) throws Exception {
        application = connect(type);
        backend = application.provider().open(OPTIONS, Wait.TIME);
    }

    @AfterEach
    void close() throws Exception {
        link.mend();
        if (backend != null) {
            backend.close();
            application.close();
        }
        link.close();
    }

    private boolean grants(String name) throws InterruptedException {
        try {
            return backend.acquire(TestAttempt.of(name), Wait.inMillis(2000)) instanceof AcquireResult.Granted;
        } catch (BackendException e) {
            return false;
        }
    }

    private boolean isLocked(String name) {
        try (Jedis admin = server.admin()) {
            return admin.exists("holdfast:lock:" + name);
        }
    }

    @ParameterizedTest
    @ValueSource(strings = {"Lettuce", "Redisson"})
    void aRequestWhileDisconnectedIsNotSentLater(String type) throws Exception {
        open(type);
        link.cut();
        assertThatThrownBy(() -> backend.acquire(TestAttempt.of("x"), Wait.inMillis(300)))
                .isInstanceOf(BackendException.class);
        link.mend();
        Wait.until("the client has reconnected", () -> grants("y"));
        assertThat(isLocked("x")).isFalse();
    }

    @ParameterizedTest
    @ValueSource(strings = {"Lettuce", "Redisson"})
    void aRequestWhoseConnectionBreaksIsNotSentAgain(String type) throws Exception {
        open(type);
        link.holdResponses();
        CompletableFuture<AcquireResult> result =
                Background.start(() -> backend.acquire(TestAttempt.of("x"), Wait.inMillis(60_000)));
        Wait.until("the server has granted the lock", () -> isLocked("x"));
        try (Jedis admin = server.admin()) {
            admin.del("holdfast:lock:x");
        }
        link.reset();
        link.mend();
        assertThatThrownBy(() -> result.get(20, TimeUnit.SECONDS))
                .cause()
                .isInstanceOfSatisfying(
                        BackendException.class, e -> assertThat(e.kind()).isEqualTo(Kind.UNCLEAR));
        Wait.until("the client has reconnected", () -> grants("y"));
        assertThat(isLocked("x")).isFalse();
    }

    @Test
    void redissonReportsAResetDuringTheHandshakeWithoutATimeout() throws Exception {
        try (ApplicationClient client = connect("Redisson")) {
            link.dropNextResponse();
            assertThatThrownBy(() -> client.provider().open(OPTIONS, Wait.TIME))
                    .isInstanceOf(BackendException.class)
                    .hasMessageContaining("closed during the handshake");
        }
    }

    @ParameterizedTest
    @ValueSource(strings = {"Lettuce", "Redisson"})
    void aSilentConnectionEndsTheCallAtItsDeadlineAndIsReplaced(String type) throws Exception {
        open(type);
        link.silenceOpenConnections();
        long from = Wait.TIME.nanoTime();
        assertThatThrownBy(() -> backend.acquire(TestAttempt.of("x"), Wait.inMillis(1200)))
                .hasMessageContaining("did not respond");
        assertThat(Wait.since(from)).isLessThan(TimeLimits.since(from, Duration.ofMillis(1700)));
        assertThat(grants("y")).isTrue();
    }

    @ParameterizedTest
    @ValueSource(strings = {"Lettuce", "Redisson"})
    void closingLeavesNoConnection(String type) throws Exception {
        open(type);
        var unused = ((ReleaseSignals) backend).subscribe("x", () -> {}, Wait.inMillis(2000));
        assertThat(grants("y")).isTrue();
        assertThat(lockConnections()).isEqualTo(2);
        backend.close();
        Wait.until("no connection is left", () -> lockConnections() == 0);
        assertThat(application.use().call()).isIn(false, 0L);
    }

    /** Counts the connections whose last command came from a lock client. */
    private long lockConnections() {
        try (Jedis admin = server.admin()) {
            return admin.clientList()
                    .lines()
                    .filter(client -> client.matches(".* cmd=(eval|evalsha|subscribe|config\\|get) .*"))
                    .count();
        }
    }

    /** Slow: only a PING without a response reveals the failure. */
    @Tag("full")
    @ParameterizedTest
    @ValueSource(strings = {"Lettuce", "Redisson"})
    void aSubscriberConnectionIsKeptUntilItFallsSilent(String type) throws Exception {
        open(type);
        CompletableFuture<Void> signalled = new CompletableFuture<>();
        var subscription =
                ((ReleaseSignals) backend).subscribe("x", () -> signalled.complete(null), Wait.inMillis(2000));
        Wait.pass(Duration.ofSeconds(8));
        assertThat(signalled).isNotDone();
        int connections = link.accepted();
        link.silenceOpenConnections();
        signalled.get(20, TimeUnit.SECONDS);
        Wait.until("the subscriber has reconnected", () -> link.accepted() > connections);
        subscription.close();
    }

    @Test
    void lettuceUsesTheCredentialsAndDatabaseOfTheUri() throws Exception {
        try (Jedis admin = server.admin()) {
            admin.aclSetUser("lettuce", "on", ">secret", "~*", "&*", "+@all");
            String address = "@127.0.0.1:" + server.port() + "/3";
            LockOptions options =
                    OPTIONS.toBuilder().option("operation-timeout", "10s").build();
            try (ApplicationClient right =
                            ApplicationClient.OnLettuce.of(RedisURI.create("redis://lettuce:secret" + address));
                    ApplicationClient wrong =
                            ApplicationClient.OnLettuce.of(RedisURI.create("redis://lettuce:mistaken" + address));
                    LockClient locks = LockClient.open(right.provider(), options);
                    var lease = locks.acquire(LockRequest.of("x"))) {
                admin.select(3);
                assertThat(admin.exists("holdfast:lock:x")).isTrue();
                assertThat(admin.clientList()).contains("user=lettuce");
                assertThatThrownBy(() -> LockClient.open(wrong.provider(), options))
                        .isInstanceOf(LockRefusedException.class)
                        .hasMessageContaining("WRONGPASS")
                        .hasMessageNotContaining("mistaken");
            } finally {
                admin.aclDelUser("lettuce");
            }
        }
    }
}
