package dev.holdfast.lock.redis;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.lock.Fencing;
import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockRefusedException;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.spi.AcquireResult;
import dev.holdfast.lock.spi.HandOver;
import dev.holdfast.lock.spi.Hold;
import dev.holdfast.lock.spi.LockBackend;
import dev.holdfast.lock.testing.TestAttempt;
import dev.holdfast.lock.testing.Wait;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.redisson.api.RFencedLock;
import org.redisson.api.RedissonClient;
import redis.clients.jedis.Jedis;

/** Fencing tokens keep rising when the server loses data, and an operator can raise them. */
class RedisTokensIT {
    private static final LockRequest X = LockRequest.of("x").waitUpTo(Duration.ofSeconds(20));

    /** An ACL without the optional command TIME. */
    private static final String ACL_WITHOUT_TIME = "on >secret ~holdfast:* &holdfast:* +evalsha +eval +get +set +append"
            + " +incr +incrby +pttl +pexpire +del +publish +subscribe +unsubscribe +ping +client|setname +select"
            + " +pubsub|numsub +info +config|get";

    private final Clients clients = new Clients();

    /** The {@code last_token} column of a row that is updated with {@code WHERE last_token <= ?}. */
    private long lastToken;

    @AfterEach
    void close() {
        clients.close();
    }

    private static long nextToken(LockClient client) throws InterruptedException {
        try (Lease lease = client.acquire(X)) {
            return lease.token();
        }
    }

    private void write(LockClient client, int times) throws InterruptedException {
        for (int i = 0; i < times; i++) {
            long token = nextToken(client);
            assertThat(token).as("token of a rightful holder").isGreaterThan(lastToken);
            lastToken = token;
        }
    }

    private static long serverMicros(Jedis admin) {
        List<String> time = admin.time();
        return Long.parseLong(time.get(0)) * 1_000_000 + Long.parseLong(time.get(1));
    }

    private static void crash(TestServer server) throws Exception {
        server.kill();
        server.start();
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    @Tag("full")
    void aFencedRowAcceptsWritesAfterADefaultServerIsKilled(boolean snapshot) throws Exception {
        try (TestServer server = TestServer.with()) {
            LockClient stayedOpen = clients.open(server.uri());
            write(stayedOpen, 10);
            if (snapshot) {
                try (Jedis admin = server.admin()) {
                    admin.save();
                }
            }
            write(stayedOpen, 50);
            crash(server);
            try (Jedis admin = server.admin()) {
                assertThat(admin.exists("holdfast:token")).isEqualTo(snapshot);
            }
            write(stayedOpen, 50);
            crash(server);
            write(clients.open(server.uri()), 1);
        }
    }

    @Test
    void tokensRiseWhenTheServerComesBackEmptyOrStaleAndLooksDurable() throws Exception {
        try (TestServer server = TestServer.with("--appendonly", "yes", "--appendfsync", "always")) {
            for (boolean empty : new boolean[] {true, false}) {
                // Writes after this point never reach the disk.
                try (Jedis admin = server.admin()) {
                    admin.configSet("appendonly", "no");
                }
                write(clients.open(server.uri()), 10);
                crash(server);
                try (Jedis admin = server.admin()) {
                    assertThat(admin.exists("holdfast:token")).isEqualTo(!empty);
                }
                LockClient client = clients.open(server.uri());
                assertThat(client.guarantees().fencing()).isEqualTo(Fencing.DURABLE);
                write(client, 1);
            }
            try (Jedis admin = server.admin()) {
                admin.set("existing:token", "41");
            }
            assertThat(nextToken(clients.open(server.uri() + "?namespace=existing")))
                    .as("a small counter on a durable server stays small")
                    .isEqualTo(42);
        }
    }

    @Test
    void tokensFollowTheClockWithoutTime() throws Exception {
        TestServer server = TestServer.shared();
        try (Jedis admin = server.admin()) {
            admin.aclSetUser("timeless", ACL_WITHOUT_TIME.split(" ", -1));
            LockClient client = clients.open("redis://timeless:secret@127.0.0.1:" + server.port());
            long before = serverMicros(admin);
            long token = nextToken(client);
            // INFO reports the time that the server cached when the command started.
            assertThat(token).isBetween(before - 1_000_000, serverMicros(admin));

            admin.aclSetUser("timeless", "-info");
            admin.set("holdfast:token", "41");
            LockClient withoutClock = clients.open("redis://timeless:secret@127.0.0.1:" + server.port());
            assertThat(nextToken(withoutClock)).isEqualTo(42);
            assertThat(withoutClock.observations()).anyMatch(line -> line.contains("allow TIME"));
            clients.close();
            admin.aclDelUser("released");
        }
    }

    @ParameterizedTest
    @ValueSource(strings = {"holdfast", "redisson"})
    void aHandoffMintsExactlyOneToken(String layout) throws Exception {
        TestServer server = TestServer.shared();
        LockBackend backend = new RedisLockProvider().open(server.options("?layout=" + layout), Wait.TIME);
        try (Jedis admin = server.admin()) {
            Hold first = ((AcquireResult.Granted) backend.acquire(TestAttempt.of("x"), Wait.inMillis(5000))).hold();
            long before = serverMicros(admin);
            Hold next = ((HandOver) backend)
                    .handOver(first, TestAttempt.of("x"), Wait.inMillis(5000))
                    .orElseThrow()
                    .hold();
            long token = next.token().orElseThrow();
            assertThat(token).isBetween(before, serverMicros(admin));
            assertThat(admin.get("holdfast:token")).isEqualTo(Long.toString(token));
        } finally {
            backend.close();
        }
    }

    /** A clock that jumped back leaves the counter ahead of it. */
    @Test
    void aCounterAheadOfTheClockKeepsCounting() throws Exception {
        TestServer server = TestServer.shared();
        LockClient client = clients.open(server.uri());
        try (Jedis admin = server.admin()) {
            nextToken(client);
            long anHourAhead = admin.incrBy("holdfast:token", 3_600_000_000L);
            assertThat(nextToken(client)).isEqualTo(anHourAhead + 1);
            assertThat(nextToken(client)).isEqualTo(anHourAhead + 2);
        }
    }

    @Test
    void redissonsFencedLockContinuesFromAClockToken() throws Exception {
        TestServer server = TestServer.shared();
        long token = nextToken(clients.open(server.uri()));
        RedissonClient redisson = ApplicationClient.OnRedisson.client(
                new InetSocketAddress(InetAddress.getLoopbackAddress(), server.port()));
        try (Jedis admin = server.admin()) {
            admin.set("redisson_lock_token:{fenced}", admin.get("holdfast:token"));
            RFencedLock fenced = redisson.getFencedLock("fenced");
            assertThat(fenced.lockAndGetToken()).isEqualTo(token + 1);
            fenced.unlock();
        } finally {
            redisson.shutdown();
        }
    }

    @Test
    void theCounterOptionKeepsTokensSmall() throws Exception {
        LockClient client = clients.open(TestServer.shared().uri() + "?tokens=counter&namespace=small");
        assertThat(List.of(nextToken(client), nextToken(client))).containsExactly(1L, 2L);
    }

    @Test
    void raisingTheCounterIsExactAndNeverLowersIt() throws Exception {
        TestServer server = TestServer.shared();
        LockClient client = clients.open(server.uri() + "?tokens=counter&namespace=raised");
        for (long floor : new long[] {9, 100, (1L << 53) + 1, (1L << 53) + 3, Long.MAX_VALUE - 1}) {
            client.raiseTokensAbove(floor);
            client.raiseTokensAbove(floor - 1);
            client.raiseTokensAbove(2);
            assertThat(nextToken(client)).isEqualTo(floor + 1);
        }
        assertThatThrownBy(() -> client.raiseTokensAbove(Long.MAX_VALUE))
                .isInstanceOf(IllegalArgumentException.class)
                .hasMessageContaining(Long.toString(Long.MAX_VALUE - 1));
        try (Jedis admin = server.admin()) {
            admin.set("raised:token", "text");
            assertThatThrownBy(() -> client.raiseTokensAbove(100_000)).isInstanceOf(LockRefusedException.class);
            assertThat(admin.get("raised:token")).isEqualTo("text");
        }
    }
}
