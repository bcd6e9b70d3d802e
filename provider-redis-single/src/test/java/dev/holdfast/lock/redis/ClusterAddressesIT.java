package dev.holdfast.lock.redis;

import static dev.holdfast.lock.redis.Clients.soon;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.lock.Fault;
import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LeaseLoss;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.LockUnavailableException;
import dev.holdfast.lock.ReleaseOutcome;
import dev.holdfast.lock.redis.client.HashSlots;
import dev.holdfast.lock.redis.client.RedisTopology;
import dev.holdfast.lock.testing.Background;
import dev.holdfast.lock.testing.Wait;
import dev.holdfast.lock.testing.redis.RedisCluster;
import dev.holdfast.lock.testing.redis.RedisProcess;
import io.lettuce.core.cluster.RedisClusterClient;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import redis.clients.jedis.Jedis;
import redis.clients.jedis.JedisPubSub;

/** Tests a Cluster whose addresses hang, change, or come to mean another Cluster. */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@Execution(ExecutionMode.SAME_THREAD)
@Tag("full")
class ClusterAddressesIT {
    private static final LockRequest X = LockRequest.of("x").lease(Duration.ofMinutes(10));

    private final Clients clients = new Clients();
    private final Map<RedisProcess, MovableAddress> addresses = new LinkedHashMap<>();
    private RedisCluster cluster;
    /** Another Cluster, of one member. */
    private TestServer other;

    @BeforeAll
    void start() throws Exception {
        other = TestServer.with("--cluster-enabled", "yes", "--cluster-announce-ip", "127.0.0.1");
        try (Jedis admin = other.admin()) {
            admin.clusterAddSlots(IntStream.range(0, HashSlots.COUNT).toArray());
            cluster = RedisCluster.start();
            Wait.until("the other Cluster serves", () -> admin.clusterInfo().contains("cluster_state:ok"));
        }
    }

    @BeforeEach
    void prepare() {
        cluster.servers().forEach(server -> addresses.put(server, new MovableAddress(server.port())));
        cluster.primaries().forEach(primary -> primary.call("FLUSHALL"));
        announce(other.port());
        try (Jedis admin = other.admin()) {
            admin.flushAll();
            admin.configResetStat();
        }
    }

    @AfterEach
    void closeClients() {
        clients.close();
        addresses.values().forEach(MovableAddress::close);
    }

    @AfterAll
    void stop() throws Exception {
        other.close();
        cluster.close();
    }

    private void announce(int port) {
        try (Jedis admin = other.admin()) {
            admin.configSet("cluster-announce-port", Integer.toString(port));
        }
    }

    private Set<String> locksOfOther() {
        try (Jedis admin = other.admin()) {
            return admin.keys("*:lock:*");
        }
    }

    /** Returns a URI whose client reaches every member through its movable address. */
    private String uri(Object... seeds) {
        return Arrays.stream(seeds).map(Object::toString).collect(Collectors.joining(",", "redis-cluster://", ""))
                + addresses.entrySet().stream()
                        .map(each -> each.getKey().hostAndPort() + "=" + each.getValue())
                        .collect(Collectors.joining(",", "?address-map=", ""));
    }

    private RedisProcess primaryOf(String name) {
        return cluster.primaryOf(
                ReplicatedRedisHarness.keys(cluster, "holdfast").lock(name));
    }

    private String lockOn(RedisProcess primary) {
        return IntStream.range(0, 100)
                .mapToObj(i -> "lock-" + i)
                .filter(name -> primaryOf(name) == primary)
                .findFirst()
                .orElseThrow();
    }

    @ParameterizedTest
    @ValueSource(ints = {0, 1, 2})
    void aNewClientLocksBesideAHangingShard(int shard) throws Exception {
        RedisProcess hanging = cluster.primaries().get(shard);
        String healthy = lockOn(cluster.primaries().get((shard + 1) % 3));
        String onHanging = lockOn(hanging);
        hanging.call("CONFIG", "SET", "maxmemory", "1gb", "maxmemory-policy", "allkeys-lru");
        LockClient client;
        hanging.pause();
        try {
            client = clients.open(cluster.uri() + (shard == 1 ? "?connect=lazy" : ""));
            assertThat(client.tryAcquire(LockRequest.of(healthy))).isPresent();
            assertThat(client.guarantees().exclusion()).contains(Fault.MEMORY_PRESSURE);
        } finally {
            hanging.resume();
        }
        try {
            assertThat(client.tryAcquire(LockRequest.of(onHanging))).isPresent();
            assertThat(client.guarantees().exclusion()).doesNotContain(Fault.MEMORY_PRESSURE);
        } finally {
            hanging.call("CONFIG", "SET", "maxmemory", "0", "maxmemory-policy", "noeviction");
        }
    }

    @Test
    void aLettuceClientThatNeverConnectedLocksBesideAHangingShard() throws Exception {
        RedisProcess hanging = cluster.primaries().get(0);
        String healthy = lockOn(cluster.primaries().get(1));
        List<InetSocketAddress> seeds =
                cluster.seeds().stream().map(RedisProcess::address).toList();
        LockOptions options = LockOptions.parse("redis://?operation-timeout=5s");
        try (ApplicationClient lettuce = ApplicationClient.create("Lettuce", RedisTopology.CLUSTER, seeds)) {
            hanging.pause();
            try (LockClient client = soon(Background.start(() -> LockClient.open(lettuce.provider(), options)))) {
                assertThat(client.tryAcquire(LockRequest.of(healthy))).isPresent();
            } finally {
                hanging.resume();
            }
        }
    }

    @Test
    void membersThatLettuceRemembersDoNotOutvoteItsSeed() throws Exception {
        try (MovableAddress name = new MovableAddress(cluster.seeds().get(0).port());
                RedisClusterClient lettuce = RedisClusterClient.create("redis://" + name)) {
            assertThat(lettuce.getPartitions()).hasSize(6);
            name.moveTo(other.port());
            clients.open("redis-cluster://" + name).acquire(X);

            LockOptions options = LockOptions.parse("redis://?operation-timeout=5s");
            try (LockClient client = LockClient.open(LettuceLockProvider.on(lettuce), options)) {
                Clients.awaitHolder(client, "x");
            }
        }
    }

    @Test
    void anotherClusterAtAReplicasAddressIsIgnored() throws Exception {
        clients.open(cluster.uri()).acquire(X);
        LockClient client = clients.open(uri(addresses.get(cluster.partnerOf(primaryOf("x")))));

        cluster.primaries()
                .forEach(each -> addresses.get(cluster.partnerOf(each)).moveTo(other.port()));

        Wait.until("the other Cluster was asked", () -> other.calls("cluster|slots") > 0);
        assertThat(client.tryAcquire(X.waitUpTo(Duration.ofMillis(1200)))).isEmpty();
        assertThat(locksOfOther()).isEmpty();
    }

    @Test
    void anotherClusterAtAPrimarysAddressGrantsNothing() throws Exception {
        Lease held = clients.open(cluster.uri()).acquire(X);
        LockClient client = clients.open(uri(addresses.values().toArray()) + "&operation-timeout=1s");
        RedisProcess primary = primaryOf("x");

        addresses.get(primary).moveTo(other.port());

        assertThat(Wait.untilFailureContains(
                        "another Cluster", () -> client.acquire(X.waitUpTo(Duration.ofSeconds(1)))))
                .isInstanceOf(LockUnavailableException.class);
        addresses.get(primary).moveTo(primary.port());
        held.close();
        assertThat(client.acquire(X.waitUpTo(Duration.ofSeconds(20))).id())
                .isSubstringOf(primary.call(
                        "GET", ReplicatedRedisHarness.keys(cluster, "holdfast").lock("x")));
    }

    @Test
    void aNewClientNeedsAMajorityOfSeedsInOneCluster() throws Exception {
        clients.open(cluster.uri()).acquire(X);
        String foreign = "127.0.0.1:" + other.port();
        String first = cluster.seeds().get(0).hostAndPort();
        String second = cluster.seeds().get(1).hostAndPort();

        assertThat(clients.open(uri(foreign, first, second)).tryAcquire(LockRequest.of("x")))
                .isEmpty();
        assertThatThrownBy(() -> clients.open(uri(foreign, first)))
                .isInstanceOf(LockUnavailableException.class)
                .hasMessageContainingAll("different Clusters", foreign, first);
    }

    @Test
    void aMajorityOfSeedsThatRespondsLateStillDecides() throws Exception {
        clients.open(cluster.uri()).acquire(X);
        MovableAddress first = addresses.get(cluster.seeds().get(0));
        MovableAddress second = addresses.get(cluster.seeds().get(1));
        first.hold();
        second.hold();
        LockClient client = clients.open(uri("127.0.0.1:" + other.port(), first, second) + "&operation-timeout=20s");
        CompletableFuture<LeaseLoss> loss = new CompletableFuture<>();
        client.acquire(X).onLost(loss::complete);

        first.mend();
        second.mend();

        assertThat(soon(loss).cause()).isEqualTo(LeaseLoss.Cause.REVOKED);
        assertThat(client.tryAcquire(LockRequest.of("x"))).isEmpty();
    }

    @Test
    void aClientThatAnOutageLedToAnotherClusterReturns() throws Exception {
        clients.open(cluster.uri()).acquire(X);
        try (MovableAddress reused = new MovableAddress(cluster.seeds().get(2).port())) {
            LockClient client = clients.open(uri(
                    reused,
                    addresses.get(cluster.seeds().get(0)),
                    addresses.get(cluster.seeds().get(1))));
            reused.moveTo(other.port());
            addresses.values().forEach(MovableAddress::cut);
            CompletableFuture<LeaseLoss> loss = new CompletableFuture<>();
            client.acquire(X.waitUpTo(Duration.ofSeconds(20))).onLost(loss::complete);

            addresses.values().forEach(MovableAddress::mend);

            assertThat(soon(loss).cause()).isEqualTo(LeaseLoss.Cause.REVOKED);
            assertThat(client.tryAcquire(LockRequest.of("x"))).isEmpty();
        }
    }

    /** NUMSUB counts only one server's subscribers, but a Cluster or a proxy delivers messages to those of others. */
    @Test
    void aWaiterThatIsSubscribedAtAnotherMemberIsNotified() throws Exception {
        Lease held = clients.open(cluster.uri()).acquire(X);
        String key = ReplicatedRedisHarness.keys(cluster, "holdfast").lock("x");
        primaryOf("x").call("APPEND", key, ",waiter");
        String channel = RedisLayout.HOLDFAST.waiterChannel(key, "waiter");
        RedisProcess elsewhere = cluster.partnerOf(primaryOf("x"));
        CompletableFuture<String> message = new CompletableFuture<>();
        JedisPubSub waiter = new JedisPubSub() {
            @Override
            public void onMessage(String from, String text) {
                message.complete(from);
            }
        };
        try (Jedis connection = new Jedis("127.0.0.1", elsewhere.port())) {
            var unused = Background.start(() -> {
                connection.subscribe(waiter, channel);
                return null;
            });
            Wait.until("the waiter has subscribed", waiter::isSubscribed);

            held.close();

            assertThat(soon(message)).isEqualTo(channel);
        }
    }

    @Test
    void aNewClusterBehindTheConfiguredNameEndsTheLeases() throws Exception {
        try (MovableAddress name = new MovableAddress(cluster.seeds().get(0).port());
                LoggedWarnings warnings = new LoggedWarnings()) {
            LockClient client = clients.open(uri(name));
            CompletableFuture<LeaseLoss> loss = new CompletableFuture<>();
            client.acquire(X).onLost(loss::complete);

            name.moveTo(other.port());
            addresses.values().forEach(MovableAddress::cut);

            assertThat(soon(loss).cause()).isEqualTo(LeaseLoss.Cause.REVOKED);
            assertThat(warnings.lines()).anyMatch(line -> line.contains("another Cluster at " + name));
            client.acquire(X.waitUpTo(Duration.ofSeconds(20)));
            assertThat(locksOfOther()).hasSize(1);
        }
    }

    @Test
    void anotherClusterAtAnAddressThatWasNotConfiguredIsNeverUsed() throws Exception {
        try (MovableAddress name = new MovableAddress(cluster.seeds().get(0).port())) {
            LockClient client = clients.open(uri(name));

            name.cut();
            addresses.values().forEach(address -> address.moveTo(other.port()));

            assertThatThrownBy(() -> client.acquire(X.waitUpTo(Duration.ofSeconds(7))))
                    .isInstanceOf(LockUnavailableException.class);
        }
    }

    @ParameterizedTest
    @ValueSource(strings = {"URI", "Lettuce", "Redisson", "RedisClusterClient"})
    void aLeaseSurvivesWhenAllMembersGetNewAddresses(String type) throws Exception {
        try (MovableAddress name = new MovableAddress(other.port());
                MovableAddress before = new MovableAddress(other.port());
                MovableAddress after = new MovableAddress(other.port())) {
            announce(before.port());
            try (ApplicationClient application = type.equals("URI")
                            ? null
                            : ApplicationClient.create(type, RedisTopology.CLUSTER, List.of(name.address()));
                    LockClient client = application == null
                            ? clients.open("redis-cluster://" + name)
                            : LockClient.open(
                                    application.provider(), LockOptions.parse("redis://?operation-timeout=5s"))) {
                Lease held = client.acquire(X);

                announce(after.port());
                before.cut();
                name.moveTo(other.port());

                client.acquire(LockRequest.of("y").waitUpTo(Duration.ofSeconds(12)));
                assertThat(client.heldLocks().orElseThrow()).hasSize(2);
                assertThat(held.release()).isEqualTo(ReleaseOutcome.RELEASED);
            }
        }
    }
}
