package dev.holdfast.lock.redis;

import dev.holdfast.lock.testing.RedisLibraryLoader;
import dev.holdfast.lock.testing.redis.RedisCluster;
import dev.holdfast.lock.testing.redis.RedisDeployment;
import dev.holdfast.lock.testing.redis.RedisSentinels;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.MethodSource;
import org.redisson.Redisson;
import redis.clients.jedis.Jedis;

/** Runs each kind of application client on each topology, with no other Redis library on its class path. */
@Tag("full")
class SharedClientMatrixIT {
    /** The version that the provider is compiled against. */
    static final String CURRENT = "current";

    private static final List<String> TOPOLOGIES = List.of("SINGLE", "SENTINEL", "CLUSTER");
    private static final Map<Path, RedisLibraryLoader> LOADERS = new HashMap<>();
    private static final Map<Boolean, RedisDeployment> DEPLOYMENTS = new HashMap<>();

    @AfterAll
    static void stop() throws Exception {
        for (RedisDeployment servers : DEPLOYMENTS.values()) {
            servers.close();
        }
        DEPLOYMENTS.clear();
    }

    @ParameterizedTest(name = "{0} {1} on {2}")
    @MethodSource({"lettuce", "redisson", "jedis"})
    void allVersions(String type, String version, String topology) throws Exception {
        run(SharedClientScenario.class, loader(type, version), type, topology, false, healthyServers(topology));
    }

    @ParameterizedTest(name = "{0} on {1}")
    @CsvSource({
        "Lettuce, SENTINEL",
        "Lettuce, CLUSTER",
        "Redisson, SENTINEL",
        "Redisson, CLUSTER",
        "JedisSentinelPool, SENTINEL",
        "RedisSentinelClient, SENTINEL",
        "RedisClusterClient, CLUSTER"
    })
    void killedPrimary(String type, String topology) throws Exception {
        run(SharedClientScenario.class, loader(type, CURRENT), type, topology, true, healthyServers(topology));
    }

    @ParameterizedTest(name = "Redisson {0} on {1}")
    @CsvSource({"3.27.0, SENTINEL", "3.27.0, CLUSTER", "current, SENTINEL", "current, CLUSTER"})
    void redissonLayoutBesideRLock(String version, String topology) throws Exception {
        run(RedissonInteropScenario.class, loader("Redisson", version), topology, healthyServers(topology));
    }

    static List<Arguments> lettuce() {
        return onEachTopology("Lettuce", "6.0.9.RELEASE", "6.6.0.RELEASE", CURRENT);
    }

    static List<Arguments> redisson() {
        return onEachTopology("Redisson", "3.27.0", "3.52.0", CURRENT);
    }

    private static List<Arguments> onEachTopology(String type, String... versions) {
        List<Arguments> cells = new ArrayList<>();
        for (String version : versions) {
            TOPOLOGIES.forEach(topology -> cells.add(Arguments.of(type, version, topology)));
        }
        return cells;
    }

    static List<Arguments> jedis() {
        List<Arguments> cells = new ArrayList<>();
        for (String version : List.of("5.0.2", "6.0.0", "7.0.0", CURRENT)) {
            cells.add(Arguments.of("JedisPool", version, "SINGLE"));
            cells.add(Arguments.of("JedisSentinelPool", version, "SENTINEL"));
            cells.add(Arguments.of("JedisCluster", version, "CLUSTER"));
        }
        for (String version : List.of("5.0.2", "6.0.0", "7.0.0")) {
            cells.add(Arguments.of("JedisPooled", version, "SINGLE"));
            cells.add(Arguments.of("JedisSentineled", version, "SENTINEL"));
        }
        for (String version : List.of("7.4.1", CURRENT)) {
            cells.add(Arguments.of("RedisClient", version, "SINGLE"));
            cells.add(Arguments.of("RedisSentinelClient", version, "SENTINEL"));
            cells.add(Arguments.of("RedisClusterClient", version, "CLUSTER"));
        }
        return cells;
    }

    static void run(Class<?> scenario, RedisLibraryLoader loader, Object... arguments) throws Exception {
        Callable<?> isolated = (Callable<?>)
                loader.loadClass(scenario.getName()).getConstructors()[0].newInstance(arguments);
        // Lettuce finds some of its own classes through the context class loader.
        ClassLoader context = Thread.currentThread().getContextClassLoader();
        Thread.currentThread().setContextClassLoader(loader);
        try {
            isolated.call();
        } finally {
            Thread.currentThread().setContextClassLoader(context);
        }
    }

    static RedisLibraryLoader loader(String type, String version) throws Exception {
        Path jar = jar(type, version);
        if (!LOADERS.containsKey(jar)) {
            RedisLibraryLoader loader = new RedisLibraryLoader(jar);
            if (type.equals("Redisson") && !version.equals(CURRENT)) {
                for (String module : List.of("core", "databind", "dataformat-yaml", "datatype-jsr310")) {
                    loader.addDependency(Path.of("target", "clients", "jackson-" + module + "-2.17.2.jar"));
                }
            }
            LOADERS.put(jar, loader);
        }
        return LOADERS.get(jar);
    }

    private static RedisDeployment healthyServers(String topology) throws Exception {
        boolean cluster = topology.equals("CLUSTER");
        if (DEPLOYMENTS.containsKey(cluster)) {
            DEPLOYMENTS.get(cluster).heal();
        } else {
            DEPLOYMENTS.put(cluster, cluster ? RedisCluster.start() : RedisSentinels.start());
        }
        return DEPLOYMENTS.get(cluster);
    }

    private static Path jar(String type, String version) throws Exception {
        return switch (type) {
            case "Lettuce" -> jar(io.lettuce.core.RedisClient.class, "clients/lettuce-core", version);
            case "Redisson" -> jar(Redisson.class, "clients/redisson", version);
            default -> jar(Jedis.class, "jedis/jedis", version);
        };
    }

    private static Path jar(Class<?> current, String copy, String version) throws Exception {
        return version.equals(CURRENT)
                ? Path.of(current.getProtectionDomain()
                        .getCodeSource()
                        .getLocation()
                        .toURI())
                : Path.of("target", copy + "-" + version + ".jar");
    }
}
