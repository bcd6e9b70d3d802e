package dev.holdfast.lock.redis;

import static dev.holdfast.lock.redis.Clients.soon;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.LockStatus;
import dev.holdfast.lock.LockUnavailableException;
import dev.holdfast.lock.spi.AcquireResult;
import dev.holdfast.lock.spi.Hold;
import dev.holdfast.lock.spi.Inspection;
import dev.holdfast.lock.spi.LockBackend;
import dev.holdfast.lock.spi.support.NameHashing;
import dev.holdfast.lock.testing.Background;
import dev.holdfast.lock.testing.TestAttempt;
import dev.holdfast.lock.testing.Wait;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import redis.clients.jedis.Jedis;

/** Tests listing, shortened leases, namespaces with colons, a read-only server and silently dropped connections. */
class RedisOperationsIT {
    private static final LockRequest X = LockRequest.of("x");

    private final TestServer server = TestServer.shared();
    private final Jedis admin = server.admin();
    private final Clients clients = new Clients();
    private final List<LockBackend> backends = new ArrayList<>();

    @AfterEach
    void close() {
        clients.close();
        backends.forEach(LockBackend::close);
        admin.close();
    }

    private LockBackend backend(String query) throws Exception {
        RedisLockProvider provider = new RedisLockProvider();
        LockBackend backend = provider.open(provider.normalize(server.options(query)), Wait.TIME);
        backends.add(backend);
        return backend;
    }

    private static Hold acquire(LockBackend backend, String name) throws Exception {
        TestAttempt attempt = new TestAttempt(name, "client." + Wait.TIME.nanoTime(), Duration.ofMinutes(1));
        return ((AcquireResult.Granted) backend.acquire(attempt, Wait.inMillis(5000))).hold();
    }

    private static List<LockStatus> heldLocks(LockBackend backend) throws Exception {
        return ((Inspection) backend).heldLocks(Wait.inMillis(10_000)).orElseThrow();
    }

    @Test
    void listsExactlyTheHeldLocksOfTheNamespace() throws Exception {
        LockBackend team = backend("?namespace=team");
        LockBackend nested = backend("?namespace=team:lock");
        List<String> names = List.of("lock:x", "*[a]?\\", "3:\u20ac\0 ,");
        for (String name : names) {
            acquire(team, name);
        }
        acquire(team, "n".repeat(201));
        Hold other = acquire(nested, "x");
        acquire(backend("?namespace=team:app"), "x");
        admin.set("team:lock:reserved", ",waiter");
        admin.hset("team:lock:foreign", "field", "value");
        // Needs several pages.
        admin.eval("for i = 1, 3000 do redis.call('SET', 'other' .. i, '') end");

        assertThat(heldLocks(team))
                .extracting(LockStatus::name)
                .containsOnlyOnceElementsOf(names)
                .contains("sha256:" + NameHashing.sha256Hex("n".repeat(201)))
                .hasSize(4);
        assertThat(heldLocks(nested)).singleElement().satisfies(status -> {
            assertThat(status.name()).isEqualTo("x");
            assertThat(status.holder().orElseThrow().token()).isEqualTo(other.token());
        });
        assertThat(((Inspection) backend("?layout=redisson")).heldLocks(Wait.inMillis(5000)))
                .isEmpty();
    }

    @ParameterizedTest
    @CsvSource({"holdfast,holdfast:lock:x", "redisson,x"})
    void expireAfterChangesOnlyTheOwnLease(String layout, String key) throws Exception {
        LockBackend backend = backend("?layout=" + layout);
        Hold former = acquire(backend, "x");
        former.release(Wait.inMillis(5000));
        Hold hold = acquire(backend, "x");
        former.expireAfter(Duration.ofSeconds(20), Wait.inMillis(5000));
        assertThat(admin.pttl(key)).isGreaterThan(20_000);
        assertThat(hold.expireAfter(Duration.ofSeconds(20), Wait.inMillis(5000)))
                .isTrue();
        assertThat(admin.pttl(key)).isBetween(10_000L, 20_000L);
    }

    @Test
    void aNamespaceWithAColonFitsAKeyPrefixAcl() throws Exception {
        admin.aclSetUser("team", "on", ">hush", "~team:app:*", "&team:app:*", "+@all");
        LockClient client = clients.open("valkey://team:hush@127.0.0.1:" + server.port() + "?namespace=team:app");
        try (Lease lease = client.acquire(X)) {
            assertThat(admin.keys("*")).containsExactlyInAnyOrder("team:app:lock:x", "team:app:token");
        }
    }

    @Test
    void aReadOnlyServerIsRetriedWithinTheWait() throws Exception {
        try (TestServer own = TestServer.with();
                Jedis ownAdmin = own.admin();
                LockClient client = LockClient.open(new RedisLockProvider(), own.options())) {
            ownAdmin.replicaof("127.0.0.1", 1);
            CompletableFuture<Lease> waiting = Background.start(() -> client.acquire(LockRequest.of("y")));
            assertThatThrownBy(() -> client.acquire(X.waitUpTo(Duration.ofSeconds(1))))
                    .isInstanceOf(LockUnavailableException.class)
                    .hasMessageContaining("READONLY");
            ownAdmin.replicaofNoOne();
            assertThat(soon(waiting).isHeld()).isTrue();
        }
    }

    @Test
    void silentlyDroppedConnectionsCostOneTimeoutTogether() throws Exception {
        try (TestLink link = new TestLink(server.port());
                LockClient client = LockClient.open(
                        new RedisLockProvider(), LockOptions.parse(link.uri() + "?operation-timeout=1s"))) {
            link.holdResponses();
            int before = link.accepted();
            var busy = IntStream.range(0, 8)
                    .mapToObj(i -> Background.start(
                            () -> client.acquire(LockRequest.of("n" + i)).release()))
                    .toList();
            Wait.until("each caller has a connection", () -> link.accepted() >= before + 7);
            link.mend();
            for (var call : busy) {
                soon(call);
            }
            link.silenceOpenConnections();
            assertThat(client.acquire(X.waitUpTo(Duration.ofMillis(2900))).isHeld())
                    .isTrue();
        }
    }
}
