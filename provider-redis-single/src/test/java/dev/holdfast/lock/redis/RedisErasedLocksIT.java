package dev.holdfast.lock.redis;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.lock.Fault;
import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.LockUnavailableException;
import dev.holdfast.lock.redis.client.RedisNames;
import dev.holdfast.lock.testing.Background;
import dev.holdfast.lock.testing.Wait;
import dev.holdfast.lock.testing.redis.RedisCluster;
import dev.holdfast.lock.testing.redis.RedisProcess;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import redis.clients.jedis.Jedis;
import redis.clients.jedis.params.SetParams;

/** Tests clients with default options on servers that erase held locks by a restart or an eviction. */
class RedisErasedLocksIT {
    /** Is never renewed, so only the client's own checks can find its loss. */
    private static final LockRequest JOB = LockRequest.of("job").fixedLease(Duration.ofHours(1));

    private static final LockRequest FREE = LockRequest.of("free");

    private final Clients clients = new Clients();

    @AfterEach
    void closeClients() {
        clients.close();
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void theHolderLearnsOfARestartBeforeItsRivalGetsTheLock(boolean fromOlderSnapshot) throws Exception {
        try (TestServer server = TestServer.with("--save", "")) {
            LockClient holder = clients.open(server.uri());
            LockClient rival = clients.open(server.uri());
            Lease saved = holder.acquire(LockRequest.of("saved").fixedLease(Duration.ofHours(1)));
            if (fromOlderSnapshot) {
                try (Jedis admin = server.admin()) {
                    admin.save();
                }
            }
            Lease held = holder.acquire(JOB);
            CompletableFuture<Boolean> overlap =
                    Background.start(() -> rival.call(JOB.waitUpTo(Duration.ofMinutes(1)), lease -> held.isHeld()));

            server.kill();
            server.start();

            assertThat(clients.open(server.uri()).tryRun(FREE, lease -> {}))
                    .as("a new client grants at once")
                    .isTrue();
            assertThat(Clients.soon(overlap)).as("two holders").isFalse();
            assertThat(saved.isHeld()).isEqualTo(fromOlderSnapshot);
        }
    }

    @Test
    void aDurableServerGetsNoChecksAndNoPause() throws Exception {
        try (TestServer server = TestServer.with("--appendonly", "yes", "--appendfsync", "always")) {
            LockClient client = clients.open(server.uri());
            Lease held = client.acquire(JOB);
            long scripts = server.lockScriptCalls();
            Wait.pass(Duration.ofMillis(1500));
            assertThat(server.lockScriptCalls()).isEqualTo(scripts);

            server.kill();
            server.start();
            Clients.awaitHolder(client, "job");

            assertThat(client.tryRun(FREE, lease -> {})).isTrue();
            assertThat(held.isHeld()).isTrue();
        }
    }

    private static TestServer cache() {
        return TestServer.with("--maxmemory", "4mb", "--maxmemory-policy", "volatile-ttl");
    }

    /** Writes entries that outlive the locks, until the server has evicted a further key. */
    private static void overfill(TestServer cache) {
        String before = cache.info("stats").get("evicted_keys");
        try (Jedis admin = cache.admin()) {
            for (int i = 0; cache.info("stats").get("evicted_keys").equals(before); i++) {
                admin.set("entry" + i, "v".repeat(20_000), SetParams.setParams().ex(100_000));
            }
        }
    }

    private static void delete(TestServer cache, int entries) {
        try (Jedis admin = cache.admin()) {
            admin.keys("entry*").stream().limit(entries).forEach(admin::del);
        }
    }

    @Test
    void anEvictionPausesGrantsAndTellsTheHolders() throws Exception {
        try (TestServer cache = cache();
                Jedis admin = cache.admin()) {
            LockClient holder = clients.open(cache.uri());
            LockClient rival = clients.open(cache.uri());
            Lease held = holder.acquire(JOB);
            while (admin.exists("holdfast:lock:job")) {
                overfill(cache);
            }
            delete(cache, 10);
            LockClient newcomer = clients.open(cache.uri());
            delete(cache, 1000);

            assertThatThrownBy(() -> rival.tryAcquire(JOB))
                    .isInstanceOf(LockUnavailableException.class)
                    .hasMessageContainingAll("evicts keys", "noeviction", "another server");
            assertThatThrownBy(() -> newcomer.tryAcquire(JOB)).hasMessageContaining("over 90% full");
            Wait.until("the holder is told", () -> !held.isHeld());

            LockClient accepting = clients.open(cache.uri() + "?assume=noeviction");
            overfill(cache);
            delete(cache, 1000);
            assertThat(accepting.tryAcquire(JOB)).isPresent();
            assertThat(accepting.guarantees().exclusion()).doesNotContain(Fault.MEMORY_PRESSURE);
            assertThat(rival.tryAcquire(JOB))
                    .as("a held lock is busy during a pause")
                    .isEmpty();
        }
    }

    @Test
    @Tag("full")
    void thePauseDoesNotDependOnTheLease() throws Exception {
        try (TestServer cache = cache()) {
            LockClient client = clients.open(cache.uri());
            assertThat(client.tryRun(FREE, lease -> {}))
                    .as("a cache that is not full works")
                    .isTrue();
            overfill(cache);
            delete(cache, 1000);
            long start = Wait.TIME.nanoTime();

            client.run(FREE.holdAtLeast(Duration.ofHours(23)).waitUpTo(Duration.ofMinutes(1)), lease -> {});

            assertThat(Wait.since(start)).isGreaterThan(Duration.ofSeconds(29));
        }
    }

    @Test
    @Tag("full")
    void anEvictionPausesOnlyItsOwnPrimaryOfACluster() throws Exception {
        try (RedisCluster cluster = RedisCluster.start();
                LockClient holder = clients.open(cluster.uri())) {
            RedisKeys keys = new RedisKeys(RedisLayout.HOLDFAST, new RedisNames("holdfast"), true);
            RedisProcess full = cluster.primaryOf(keys.lock("job"));
            String elsewhere = IntStream.range(0, 100)
                    .mapToObj(i -> "n" + i)
                    .filter(name -> !cluster.primaryOf(keys.lock(name)).equals(full))
                    .findFirst()
                    .orElseThrow();
            full.call("CONFIG", "SET", "maxmemory", "1gb", "maxmemory-policy", "volatile-lru");
            LockClient informed = clients.open(cluster.uri());
            Lease held = holder.acquire(JOB);

            full.call("CONFIG", "SET", "maxmemory", "1");
            Wait.until("the lock is evicted", () -> !full.info("evicted_keys").equals("0"));
            full.call("CONFIG", "SET", "maxmemory", "1gb");

            assertThatThrownBy(() -> informed.tryAcquire(JOB)).hasMessageContaining("evicts keys");
            assertThat(informed.tryRun(LockRequest.of(elsewhere), lease -> {})).isTrue();
            Wait.until("the holder is told", () -> !held.isHeld());
        }
    }
}
