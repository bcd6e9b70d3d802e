package dev.holdfast.compatibility;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockProviders;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.testing.Background;
import dev.holdfast.lock.testing.Wait;
import dev.holdfast.lock.testing.redis.RedisCluster;
import dev.holdfast.lock.testing.redis.RedisProcess;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import redis.clients.jedis.Jedis;
import redis.clients.jedis.Protocol.Command;
import redis.clients.jedis.params.SetParams;

/**
 * Pins the Cluster keys, queues and markers of stored format 2 on Redis and Redlock, and the readers, labels and hash
 * tags of format 3. The names of permits are the same on every backend. The providers' own layout tests pin the keys
 * of format 1.
 */
@Timeout(120)
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@Execution(ExecutionMode.SAME_THREAD)
class RedisLayoutIT {
    private static final LockRequest X = LockRequest.of("x").waitUpTo(Duration.ofMinutes(1));
    private static final LockRequest X_IF_FREE = X.waitUpTo(Duration.ZERO);

    /** The first node is also the single server. Each test has its own namespace. */
    @AutoClose
    private final Servers servers;

    RedisLayoutIT() throws Exception {
        servers = Servers.start("redlock");
    }

    private LockClient openSingle(String options) {
        return LockProviders.open(servers.uri().replaceFirst("redlock(://[^,]*).*", "redis$1?") + options);
    }

    /** The nodes vote once they have run for max-lease. */
    private LockClient openRedlock(String options) {
        return LockProviders.open(servers.uri().replaceFirst("\\?.*", "?max-lease=5s&node-timeout=500ms&") + options);
    }

    private Jedis connect(int node) {
        InetSocketAddress address = servers.nodes().get(node).address();
        return new Jedis(address.getHostString(), address.getPort());
    }

    private <T> T on(int node, Function<Jedis, T> command) {
        try (Jedis redis = connect(node)) {
            return command.apply(redis);
        }
    }

    private void setOnEveryNode(String key, String value) {
        for (int node = 0; node < 3; node++) {
            on(node, redis -> redis.set(key, value, SetParams.setParams().px(60_000)));
        }
    }

    /** Waits until the first node has a value of this form. */
    private void awaitValue(String key, String form) throws Exception {
        Wait.until(
                key + " matches " + form,
                () -> on(0, redis -> String.valueOf(redis.get(key)).matches(form)));
    }

    @Test
    void aClusterKeepsLockCounterAndFairQueueInTheSlotOfTheBucket() throws Exception {
        try (RedisCluster cluster = RedisCluster.start();
                LockClient holder = LockProviders.open(cluster.uri());
                LockClient fair = LockProviders.open(cluster.uri() + "?fair=true");
                LockClient redisson = LockProviders.open(cluster.uri() + "?layout=redisson")) {
            RedisProcess primary = cluster.primaryOf("{41671}");
            primary.call("SET", "holdfast:{41671}:token", "9000000000000000");
            LockRequest sku = LockRequest.of("sku:42").waitUpTo(Duration.ofMinutes(1));
            CompletableFuture<Lease> waiter;
            try (Lease held = holder.acquire(sku)) {
                assertThat(primary.call("GET", "holdfast:{41671}:lock:sku:42"))
                        .isEqualTo(held.id() + ":9000000000000001");
                waiter = Background.start(() -> fair.acquire(sku));
                Wait.until(
                        "the fair queue exists",
                        () -> !primary.list("KEYS", "holdfast:{41671}:queue:fair:lock:sku:42")
                                .isEmpty());
            }
            waiter.get().close();

            try (Lease hashed = holder.acquire(LockRequest.of("a".repeat(201)));
                    Lease named = redisson.acquire(X)) {
                assertThat(cluster.primaries().stream().flatMap(server -> server.list("KEYS", "*").stream()))
                        .containsExactlyInAnyOrder(
                                "holdfast:{41671}:token",
                                "holdfast:{68246}:token",
                                "holdfast:{68246}:hash:a92efd82109373e58f9a2056dee01e807e216ce6075f7051207c0a9f7d666e50",
                                "holdfast:{5300}:token",
                                "x");
                assertThat(List.of(hashed, named)).allMatch(Lease::isHeld);
            }
        }
    }

    @Test
    void aFairWaiterQueuesBehindAStoredEntry() throws Exception {
        String queue = "fair:queue:fair:lock:x";
        setOnEveryNode(queue, ",old.1;old;99999999999999");
        try (LockClient client = openSingle("namespace=fair&fair=true")) {
            assertThat(client.tryAcquire(X_IF_FREE)).isEmpty();
            CompletableFuture<Lease> waiter = Background.start(() -> client.acquire(X));
            awaitValue(queue, ",old\\.1;old;99999999999999,[\\w.-]+;[\\w-]{12};\\d{13}");
            // The first waiter leaves.
            on(
                    0,
                    redis -> redis.eval(
                            "redis.call('SET', KEYS[1], string.match(redis.call('GET', KEYS[1]), '^,[^,]*(.*)'), 'KEEPTTL')",
                            1,
                            queue));
            waiter.get().close();
            assertThat(this.<Boolean>on(0, redis -> redis.exists(queue))).isFalse();
        }
    }

    @Test
    void aReleaseSkipsAnExpiredRequestAndReservesTheLockForTheStoredTime() throws Exception {
        try (LockClient client = openSingle("namespace=entries");
                Jedis distant = connect(0)) {
            distant.sendCommand(Command.SUBSCRIBE, "entries:lock:x:distant");
            Lease held = client.acquire(X);
            on(0, redis -> redis.append("entries:lock:x", ",gone,+400,!7;1000;a;b;c;old.2;30000,distant,+60000"));
            held.close();
            awaitValue("entries:lock:x", ",distant,\\+60000");
            assertThat(this.<Long>on(0, redis -> redis.pttl("entries:lock:x"))).isGreaterThan(1000);
        }
    }

    @Test
    void aLabelledReaderJoinsAStoredGroup() throws Exception {
        setOnEveryNode("read:lock:x", "shared.41:41");
        setOnEveryNode("read:queue:readers:lock:x", "shared.41;60000,old.R1.web;41;60000");
        try (LockClient client = openSingle("namespace=read&label=batch")) {
            try (Lease reader = client.acquire(X.shared())) {
                awaitValue(
                        "read:queue:readers:lock:x",
                        "shared\\.41;\\d+,old\\.R1\\.web;41;60000,[\\w-]{22}\\.R[0-9a-z]+\\.batch;" + reader.token()
                                + ";\\d+");
            }
            awaitValue("read:queue:readers:lock:x", "shared\\.41;60000,old\\.R1\\.web;41;60000");
            awaitValue("read:lock:x", "shared\\.41:41");
            assertThat(client.tryAcquire(X_IF_FREE)).isEmpty();
        }
    }

    @Test
    void hashTagsGiveOneAddressTheKeysOfACluster() throws Exception {
        try (LockClient client = openSingle("namespace=tags&hash-tags=true");
                Lease held = client.acquire(LockRequest.of("sku:42"))) {
            assertThat(this.<Set<String>>on(0, redis -> redis.keys("tags:*")))
                    .containsExactlyInAnyOrder("tags:{41671}:token", "tags:{41671}:lock:sku:42");
        }
    }

    @Test
    void permitsAndTheirQueueAreLocksWithASuffix() throws Exception {
        String labelled = "[\\w-]{22}\\.[0-9a-z]+\\.batch:\\d+";
        setOnEveryNode("permits:lock:x", "old.1:41");
        setOnEveryNode("permits:lock:x#permit-1", "old.2:42");
        try (LockClient client = openSingle("namespace=permits&label=batch")) {
            CompletableFuture<Lease> waiter = client.acquireAsync(X.permits(2));
            awaitValue("permits:lock:x#queue", labelled);
            on(0, redis -> redis.del("permits:lock:x#permit-1"));
            try (Lease permit = waiter.get()) {
                awaitValue("permits:lock:x#permit-1", labelled);
            }
        }
    }

    @Test
    void aKindWordInANamespaceIsFollowedByAPlusSign() throws Exception {
        try (LockClient client = openSingle("namespace=team:lock");
                Lease held = client.acquire(X)) {
            awaitValue("team:lock+:lock:x", "\\Q" + held.id() + ":" + held.token() + "\\E");
        }
    }

    @ParameterizedTest
    @ValueSource(strings = {"redlock", "redisson"})
    void aWaiterQueuesBesideTheLockBehindAStoredEntry(String kind) throws Exception {
        String queue = kind + ":queue:lock:x";
        try (LockClient client = kind.equals("redlock")
                ? openRedlock("namespace=redlock")
                : openSingle("namespace=redisson&layout=redisson")) {
            client.acquire(X).close();
            setOnEveryNode(queue, "waiting,1:old:60000");
            CompletableFuture<Lease> waiter = Background.start(() -> client.acquire(X));
            awaitValue(queue, "reserved,1:old:60000,2:[\\w-]{12}:\\d+");
            assertThat(waiter).isNotDone();
            for (int node = 0; node < 3; node++) {
                on(node, redis -> redis.del(queue));
            }
            waiter.get().close();
        }
    }

    @Test
    void redlockMarksARevokedOwner() throws Exception {
        setOnEveryNode("marks:lock:x", "old.3:12");
        try (LockClient client = openRedlock("namespace=marks")) {
            assertThat(client.revoke("x", "old.3")).isTrue();
            awaitValue("marks:revoked:old.3", "1");
            assertThat(this.<Long>on(0, redis -> redis.pttl("marks:revoked:old.3")))
                    .isPositive();
        }
    }

    @Test
    void redlockMarksAPromotedReplica() throws Exception {
        // Nothing listens on port 1. A node that followed itself could receive its own PSYNC after the promotion, and
        // the full synchronization would start a new replication history.
        on(0, redis -> redis.replicaof("127.0.0.1", 1) + redis.replicaofNoOne());
        try (LockClient client = openRedlock("namespace=promotion")) {
            // The other nodes are a majority, and a release withdraws a vote request that has not been sent yet.
            Wait.until("a vote request has reached the node", () -> {
                client.acquire(X).close();
                return on(0, redis -> redis.exists("promotion:promoted"));
            });
            awaitValue("promotion:promoted", "[0-9a-f]{40}:\\d+");
        }
    }
}
