package dev.holdfast.lock.redis;

import static dev.holdfast.lock.redis.SharedClientMatrixIT.CURRENT;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.LockRefusedException;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.ReleaseOutcome;
import dev.holdfast.lock.redis.AuthenticatedClients.Login;
import dev.holdfast.lock.redis.client.RedisTopology;
import dev.holdfast.lock.testing.Background;
import dev.holdfast.lock.testing.Wait;
import dev.holdfast.lock.testing.redis.RedisCluster;
import dev.holdfast.lock.testing.redis.RedisDeployment;
import dev.holdfast.lock.testing.redis.RedisProcess;
import dev.holdfast.lock.testing.redis.RedisSentinels;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.BiFunction;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.MethodSource;
import redis.clients.jedis.Jedis;

/** Tests that the credentials and the database of an application's client reach all of the provider's connections. */
class SharedClientCredentialsIT {
    private static final String PASSWORD = "default-secret";
    private static final String SENTINEL_PASSWORD = "sentinel-secret";
    private static final Login DEFAULT_USER = new Login(null, PASSWORD);
    private static final Login ACL_USER = new Login("shop", "shop-secret");
    private static final Map<Boolean, RedisDeployment> DEPLOYMENTS = new HashMap<>();

    @AfterAll
    static void stop() throws Exception {
        for (RedisDeployment servers : DEPLOYMENTS.values()) {
            servers.close();
        }
        DEPLOYMENTS.clear();
    }

    @Test
    @Tag("full")
    void lettuceOnACluster() throws Exception {
        run("Lettuce", CURRENT, "CLUSTER", true);
        run("Lettuce", CURRENT, "CLUSTER", false);
    }

    @Tag("full")
    @ParameterizedTest(name = "{0} {1} on {2}")
    @MethodSource("clients")
    void passwordAndAclUser(String type, String version, String topology) throws Exception {
        run(type, version, topology, true);
    }

    static Stream<Arguments> clients() {
        return Stream.of(
                        SharedClientMatrixIT.lettuce(),
                        SharedClientMatrixIT.redisson(),
                        SharedClientMatrixIT.jedis(),
                        // On a Cluster, Redisson itself cannot connect with credentials in the address.
                        List.of(Arguments.of("RedissonAddress", CURRENT, "SINGLE")))
                .flatMap(List::stream);
    }

    /** The other clients connect, and fail, in their constructors. */
    @Tag("full")
    @ParameterizedTest(name = "{0} {1} on {2}")
    @MethodSource("dev.holdfast.lock.redis.SharedClientMatrixIT#lettuce")
    @CsvSource({
        "Redisson, current, SINGLE",
        "Redisson, current, SENTINEL",
        "Redisson, current, CLUSTER",
        "JedisPool, current, SINGLE",
        "JedisSentinelPool, current, SENTINEL"
    })
    void wrongPassword(String type, String version, String topology) throws Exception {
        run(type, version, topology, false);
    }

    private static void run(String type, String version, String topology, boolean valid) throws Exception {
        RedisDeployment servers = protectedServers(topology.equals("CLUSTER"));
        List<RedisProcess> seeds = topology.equals("SINGLE") ? servers.servers() : servers.seeds();
        // The first server of each pair is the primary.
        List<Integer> primaries = servers.servers().stream()
                .filter(server -> servers.servers().indexOf(server) % 2 == 0)
                .map(RedisProcess::port)
                .toList();
        BiFunction<Integer, String, List<Integer>> keyCounts = (database, pattern) ->
                primaries.stream().map(port -> count(port, database, pattern)).toList();
        SharedClientMatrixIT.run(
                Scenario.class,
                SharedClientMatrixIT.loader(type.replace("Address", ""), version),
                type,
                topology,
                seeds.get(0).port(),
                valid,
                keyCounts);
    }

    /** Counts the matching keys in a database, or the matching channels if the database is negative. */
    private static int count(int port, int database, String pattern) {
        try (Jedis admin = new Jedis("127.0.0.1", port)) {
            admin.auth(PASSWORD);
            if (database < 0) {
                return admin.pubsubChannels(pattern).size();
            }
            admin.select(database);
            return admin.keys(pattern).size();
        }
    }

    /** Returns servers that require a login. The connections between them are older, and stay authenticated. */
    private static RedisDeployment protectedServers(boolean cluster) throws Exception {
        if (!DEPLOYMENTS.containsKey(cluster)) {
            RedisDeployment servers = cluster ? RedisCluster.start() : RedisSentinels.start();
            DEPLOYMENTS.put(cluster, servers);
            for (RedisProcess process : servers.processes()) {
                boolean sentinel = !servers.servers().contains(process);
                Login user = sentinel ? sentinelLogin(ACL_USER) : ACL_USER;
                process.call("ACL", "SETUSER", user.user(), "on", ">" + user.password(), "~*", "&*", "+@all");
                process.call("ACL", "SETUSER", "default", ">" + (sentinel ? SENTINEL_PASSWORD : PASSWORD));
            }
        }
        return DEPLOYMENTS.get(cluster);
    }

    private static Login sentinelLogin(Login ofServers) {
        return ofServers.user() == null ? new Login(null, SENTINEL_PASSWORD) : new Login("watcher", "watcher-secret");
    }

    /** Runs in a class loader that has only the client's library. */
    public record Scenario(
            String type, String topology, int port, boolean valid, BiFunction<Integer, String, List<Integer>> counts)
            implements Callable<Void> {
        @Override
        public Void call() throws Exception {
            if (valid) {
                lock(DEFAULT_USER);
                lock(ACL_USER);
            } else {
                try (ApplicationClient application = client(Login.WRONG)) {
                    assertThatThrownBy(() -> open(application, "n").close())
                            .isInstanceOf(LockRefusedException.class)
                            .hasMessageContaining("WRONGPASS")
                            .hasMessageNotContaining(Login.WRONG.password());
                }
            }
            return null;
        }

        private int database() {
            return topology.equals("CLUSTER") ? 0 : 3;
        }

        private ApplicationClient client(Login login) throws Exception {
            return new AuthenticatedClients(
                            RedisTopology.valueOf(topology), port, database(), login, sentinelLogin(login))
                    .create(type);
        }

        private void lock(Login login) throws Exception {
            String namespace = "n" + UUID.randomUUID();
            try (ApplicationClient application = client(login);
                    LockClient locks = open(application, namespace)) {
                Lease held = locks.acquire(LockRequest.of("x"));
                for (int i = 0; i < 40; i++) {
                    assertThat(locks.tryAcquire(LockRequest.of("lock-" + i))).isPresent();
                }
                assertThat(counts.apply(database(), namespace + ":*lock:*")).doesNotContain(0);

                try (LockClient waiter = open(application, namespace)) {
                    CompletableFuture<Lease> next = Background.start(
                            () -> waiter.acquire(LockRequest.of("x").waitUpTo(Duration.ofMinutes(1))));
                    Wait.until(
                            "the waiter has subscribed",
                            () -> counts.apply(-1, "*" + namespace + "*").stream()
                                    .anyMatch(channels -> channels > 0));
                    assertThat(held.release()).isEqualTo(ReleaseOutcome.RELEASED);
                    assertThat(next.get(20, TimeUnit.SECONDS).token()).isGreaterThan(held.token());
                }
            }
        }

        private static LockClient open(ApplicationClient application, String namespace) {
            return LockClient.open(
                    application.provider(),
                    LockOptions.builder("redis")
                            .option("namespace", namespace)
                            // Allows for loading the library's classes on a busy machine.
                            .option("operation-timeout", "10s")
                            .build());
        }
    }
}
