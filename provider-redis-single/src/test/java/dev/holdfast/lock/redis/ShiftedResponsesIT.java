package dev.holdfast.lock.redis;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.LockUnavailableException;
import dev.holdfast.lock.redis.client.RedisTopology;
import dev.holdfast.lock.spi.AcquireResult;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.Hold;
import dev.holdfast.lock.spi.HoldState;
import dev.holdfast.lock.spi.LockBackend;
import dev.holdfast.lock.spi.LockProvider;
import dev.holdfast.lock.testing.TestAttempt;
import dev.holdfast.lock.testing.Wait;
import dev.holdfast.lock.testing.redis.ResponseProxy;
import java.net.InetSocketAddress;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import redis.clients.jedis.Jedis;

/** An error on a library's I/O thread can pass each response to the wrong request. No such response counts. */
class ShiftedResponsesIT {
    private static final LockRequest HELD = LockRequest.of("held");

    private final Clients clients = new Clients();
    private ResponseProxy proxy;
    private ApplicationClient application;
    private LockProvider provider = new RedisLockProvider();
    private LockOptions options;

    private void connect(TestServer server, String type, String query) throws Exception {
        proxy = new ResponseProxy(InetSocketAddress.createUnresolved("127.0.0.1", server.port()));
        String address = "//" + LockOptions.show(proxy.address());
        if (!type.equals("own")) {
            application = ApplicationClient.create(type, RedisTopology.SINGLE, List.of(proxy.address()));
            provider = application.provider();
            address = "";
        }
        options = LockOptions.parse("redis:" + address + "?operation-timeout=10s&" + query);
    }

    @AfterEach
    void close() throws Exception {
        clients.close();
        if (application != null) {
            application.close();
        }
        proxy.close();
    }

    @ParameterizedTest
    @CsvSource({
        "Lettuce,     fair=false,      false",
        "Lettuce,     fair=false,      true",
        "Lettuce,     fair=true,       false",
        "Redisson,    fair=false,      false",
        "Redisson,    layout=redisson, false",
        "RedisClient, fair=false,      false",
        "own,         fair=false,      false"
    })
    void anotherLocksGrantDoesNotGrantABusyLock(String type, String query, boolean shared) throws Exception {
        TestServer server = TestServer.shared();
        connect(server, type, query);
        assertStaysBusy(clients.open(server.uri() + "?" + query), shared ? HELD.shared() : HELD, 1);
    }

    /** The script and its WAIT are sent as plain commands, so their responses take another path. */
    @Tag("full")
    @ParameterizedTest
    @ValueSource(ints = {1, 2})
    void anotherLocksGrantDoesNotCountBeforeAWait(int places) throws Exception {
        try (TestServer primary = TestServer.with("--repl-diskless-sync-delay", "0");
                TestServer replica = TestServer.with("--replicaof", primary.bridgeAddress(), "6379")) {
            Wait.until(
                    "the replica is connected",
                    () -> "up".equals(replica.info("replication").get("master_link_status")));
            connect(primary, "Lettuce", "wait-replicas=1");
            assertStaysBusy(clients.open(primary.uri() + "?wait-replicas=1"), HELD, places);
        }
    }

    private void assertStaysBusy(LockClient rival, LockRequest request, int places) throws Exception {
        try (LockClient locks = LockClient.open(provider, options);
                Lease held = rival.acquire(HELD);
                Lease free = locks.acquire(LockRequest.of("free"))) {
            proxy.shiftOpenConnections(places);
            Wait.until("a new connection finds the lock busy", () -> {
                try {
                    assertThat(locks.tryAcquire(request)).isEmpty();
                    return true;
                } catch (LockUnavailableException outcomeUnknown) {
                    return false;
                }
            });
            assertThat(locks.call(LockRequest.of("next"), Lease::token)).isGreaterThan(free.token());
            assertThat(held.isHeld()).isTrue();
        }
    }

    @ParameterizedTest
    @ValueSource(strings = {"Lettuce", "Redisson", "own"})
    void anEarlierRenewalsResponseDoesNotExtendALease(String type) throws Exception {
        TestServer server = TestServer.shared();
        connect(server, type, "fair=false");
        TestAttempt attempt = TestAttempt.of("x");
        LockBackend backend = provider.open(options, Wait.TIME);
        try (Jedis admin = server.admin()) {
            Hold hold = ((AcquireResult.Granted) backend.acquire(attempt, Wait.inMillis(10_000))).hold();
            assertThat(hold.renew(attempt.lease(), Wait.inMillis(10_000))).isInstanceOf(HoldState.Held.class);
            admin.del("holdfast:lock:x");
            proxy.shiftOpenConnections(1);
            Wait.until("a new connection finds the lock lost", () -> {
                try {
                    assertThat(hold.renew(attempt.lease(), Wait.inMillis(10_000)))
                            .isInstanceOf(HoldState.Lost.class);
                    return true;
                } catch (BackendException e) {
                    assertThat(e.kind()).isEqualTo(BackendException.Kind.UNCLEAR);
                    return false;
                }
            });
        } finally {
            backend.close();
        }
    }
}
