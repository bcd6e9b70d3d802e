package dev.holdfast.lock.redis;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.lock.LockStatus;
import dev.holdfast.lock.ReleaseOutcome;
import dev.holdfast.lock.spi.AcquireResult;
import dev.holdfast.lock.spi.HandOver;
import dev.holdfast.lock.spi.Hold;
import dev.holdfast.lock.spi.Inspection;
import dev.holdfast.lock.spi.LockBackend;
import dev.holdfast.lock.spi.ReleaseSignals;
import dev.holdfast.lock.testing.TestAttempt;
import dev.holdfast.lock.testing.Wait;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import redis.clients.jedis.Connection;
import redis.clients.jedis.Jedis;
import redis.clients.jedis.Protocol.Command;
import redis.clients.jedis.params.SetParams;
import redis.clients.jedis.util.SafeEncoder;

/** Pins the released keys, values and channels with literals. Clients of different versions depend on all of them. */
class RedisStoredLayoutIT {
    private static final String STORED_OWNER = "q3Zx-0Lk_7TbV1mYc9HsAg.7";
    /** Above any clock reading, so that the next tokens are known. */
    private static final String COUNTER = "9000000000000000";

    private final TestServer server = TestServer.shared();
    private final Jedis admin = server.admin();
    private final List<LockBackend> backends = new ArrayList<>();

    @AfterEach
    void close() throws Exception {
        backends.forEach(LockBackend::close);
        admin.close();
        server.awaitNoClients();
    }

    private LockBackend open(String query) throws Exception {
        LockBackend backend = new RedisLockProvider().open(server.options(query), Wait.TIME);
        backends.add(backend);
        return backend;
    }

    private static long deadline() {
        return Wait.inMillis(5000);
    }

    private static TestAttempt attempt(String name, String id) {
        return new TestAttempt(name, id, Duration.ofMinutes(1));
    }

    private static Hold acquire(LockBackend backend, String name, String id) throws Exception {
        return ((AcquireResult.Granted) backend.acquire(attempt(name, id), deadline())).hold();
    }

    private static Connection subscribe(Jedis jedis, String channel) {
        jedis.sendCommand(Command.SUBSCRIBE, channel);
        return jedis.getConnection();
    }

    private static Object nextMessage(Connection subscribed) {
        return SafeEncoder.encodeObject(subscribed.getUnflushedObject());
    }

    @Test
    void storesOwnerIdAndTokenInAStringWithATtl() throws Exception {
        admin.set("holdfast:token", COUNTER);
        LockBackend backend = open("");
        Hold hold = acquire(backend, "sku:42", "client.1");
        assertThat(admin.keys("*")).containsExactlyInAnyOrder("holdfast:token", "holdfast:lock:sku:42");
        assertThat(admin.get("holdfast:lock:sku:42")).isEqualTo("client.1:9000000000000001");
        assertThat(admin.pttl("holdfast:lock:sku:42")).isBetween(1L, 60_000L);
        assertThat(admin.get("holdfast:token")).isEqualTo("9000000000000001");
        assertThat(admin.ttl("holdfast:token")).isEqualTo(-1);

        admin.append("holdfast:lock:sku:42", ",waiter");
        ((HandOver) backend).handOver(hold, attempt("sku:42", "client.2"), deadline());
        assertThat(admin.get("holdfast:lock:sku:42")).isEqualTo("client.2:9000000000000002,waiter");
    }

    @Test
    void hashesNamesLongerThan200Bytes() throws Exception {
        LockBackend backend = open("?namespace=app");
        acquire(backend, "a".repeat(200), "client.1");
        acquire(backend, "a".repeat(201), "client.2");
        acquire(backend, "\u00e9".repeat(101), "client.3");
        assertThat(admin.keys("*"))
                .containsExactlyInAnyOrder(
                        "app:token",
                        "app:lock:" + "a".repeat(200),
                        "app:hash:a92efd82109373e58f9a2056dee01e807e216ce6075f7051207c0a9f7d666e50",
                        "app:hash:96cbf977549895b3277e0ab79c97a946e15d971c737e0e6b175090601c0d94b1");
    }

    @Test
    void readsAStoredLockAndQueuesBehindIt() throws Exception {
        admin.set("holdfast:lock:x", STORED_OWNER + ":41", SetParams.setParams().px(60_000));
        LockBackend backend = open("");
        AtomicInteger signals = new AtomicInteger();
        ((ReleaseSignals) backend).subscribe("x", signals::incrementAndGet, deadline());
        assertThat(backend.acquire(attempt("x", "client.1"), deadline())).isInstanceOf(AcquireResult.Busy.class);
        assertThat(admin.get("holdfast:lock:x")).matches("\\Q" + STORED_OWNER + "\\E:41,[\\w-]{12}");
        String client = admin.get("holdfast:lock:x").substring((STORED_OWNER + ":41,").length());

        LockStatus status = ((Inspection) backend).inspect("x", deadline());
        assertThat(status.holder().orElseThrow().id()).isEqualTo(STORED_OWNER);
        assertThat(status.holder().orElseThrow().token()).hasValue(41);
        assertThat(status.waiters()).contains(List.of(client));

        admin.set(
                "holdfast:lock:x", "," + client + ",next", SetParams.setParams().px(60_000));
        assertThat(admin.publish("holdfast:lock:x:" + client, "0")).isEqualTo(1);
        Wait.until("the waiter is notified", () -> signals.get() == 1);
        admin.set("holdfast:token", COUNTER);
        acquire(backend, "x", "client.1");
        assertThat(admin.get("holdfast:lock:x")).isEqualTo("client.1:9000000000000001,next");
    }

    @Test
    void releasePublishesOnTheChannelOfTheFirstWaiter() throws Exception {
        Hold hold = acquire(open(""), "x", "client.1");
        admin.append("holdfast:lock:x", ",waiter,+60000");
        try (Jedis waiter = server.admin()) {
            Connection subscribed = subscribe(waiter, "holdfast:lock:x:waiter");
            assertThat(hold.release(deadline())).isEqualTo(ReleaseOutcome.RELEASED);
            assertThat(admin.get("holdfast:lock:x")).isEqualTo(",waiter,+60000");
            assertThat(nextMessage(subscribed)).isEqualTo(List.of("message", "holdfast:lock:x:waiter", "0"));
        }
    }

    /** A stored queue can have notes behind "!" that mean nothing to these scripts. */
    @Test
    void aWaiterWithAStoredRequestKeepsItsPositionAndIsWoken() throws Exception {
        LockBackend backend = open("");
        Hold hold = acquire(backend, "x", STORED_OWNER);
        String now = admin.time().get(0) + "000";
        String queue = ",old,+60000,!7;" + now + ";0123abcd;time;;old.1;30000";
        admin.append("holdfast:lock:x", ",gone,!3;" + now + ";;;;gone.1;30000" + queue);
        LockBackend next = open("");
        ((ReleaseSignals) next).subscribe("x", () -> {}, deadline());
        String client = admin.pubsubChannels("holdfast:lock:x:*").get(0).substring("holdfast:lock:x:".length());
        assertThat(next.acquire(attempt("x", "next.1"), deadline())).isInstanceOf(AcquireResult.Busy.class);

        try (Jedis waiter = server.admin()) {
            Connection subscribed = subscribe(waiter, "holdfast:lock:x:old");
            assertThat(((Inspection) backend).inspect("x", deadline()).waiters())
                    .contains(List.of("old", client));
            assertThat(hold.release(deadline())).isEqualTo(ReleaseOutcome.RELEASED);
            assertThat(nextMessage(subscribed)).isEqualTo(List.of("message", "holdfast:lock:x:old", "0"));
            assertThat(admin.get("holdfast:lock:x")).startsWith(queue + "," + client);
            assertThat(next.acquire(attempt("x", "next.1"), deadline())).isInstanceOf(AcquireResult.Busy.class);
        }

        Wait.until("the first waiter has left", () -> server.channels() == 1);
        acquire(next, "x", "next.1");
        assertThat(admin.get("holdfast:lock:x")).matches("next\\.1:\\d+");
    }

    @ParameterizedTest
    @ValueSource(strings = {"0", "1", "7 1800000000000000"})
    void everyMessageWakesTheWaiterAndGrantsNothing(String message) throws Exception {
        admin.set("holdfast:lock:x", STORED_OWNER + ":41", SetParams.setParams().px(60_000));
        LockBackend backend = open("");
        AtomicInteger signals = new AtomicInteger();
        ((ReleaseSignals) backend).subscribe("x", signals::incrementAndGet, deadline());
        admin.publish(admin.pubsubChannels("holdfast:lock:x:*").get(0), message);
        Wait.until("the waiter is notified", () -> signals.get() == 1);
        assertThat(backend.acquire(attempt("x", "client.1"), deadline())).isInstanceOf(AcquireResult.Busy.class);
    }

    @Test
    void redissonLayoutStoresAHashUnderTheLockName() throws Exception {
        admin.set("holdfast:token", COUNTER);
        LockBackend backend = open("?layout=redisson");
        String longName = "a".repeat(201);
        Hold hold = acquire(backend, "x", "client.1");
        acquire(backend, longName, "client.2");
        assertThat(admin.keys("*")).containsExactlyInAnyOrder("holdfast:token", "x", longName);
        assertThat(admin.hgetAll("x")).isEqualTo(Map.of("client.1:9000000000000001", "1"));
        assertThat(admin.pttl("x")).isBetween(1L, 60_000L);
        ((HandOver) backend).handOver(hold, attempt("x", "client.3"), deadline());
        assertThat(admin.hgetAll("x")).isEqualTo(Map.of("client.3:9000000000000003", "1"));
    }

    @Test
    void redissonLayoutPublishesOnRedissonsChannel() throws Exception {
        LockBackend backend = open("?layout=redisson");
        Map<String, String> channels =
                Map.of("x", "redisson_lock__channel:{x}", "order:{42}", "redisson_lock__channel:order:{42}");
        for (Map.Entry<String, String> lock : channels.entrySet()) {
            try (Jedis waiter = server.admin()) {
                Connection subscribed = subscribe(waiter, lock.getValue());
                acquire(backend, lock.getKey(), "client.1").release(deadline());
                assertThat(nextMessage(subscribed)).isEqualTo(List.of("message", lock.getValue(), "0"));
                assertThat(admin.exists(lock.getKey())).isFalse();
            }
        }
    }
}
