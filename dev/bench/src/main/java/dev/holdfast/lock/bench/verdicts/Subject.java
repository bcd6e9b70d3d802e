package dev.holdfast.lock.bench.verdicts;

import dev.holdfast.lock.tck.AdapterTck;
import dev.holdfast.lock.tck.LockAdapter;
import dev.holdfast.lock.tck.nodes.Node;
import dev.holdfast.lock.testing.redis.RedisSentinels;
import java.io.File;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * A lock under test. Each one except {@link #REDISSON_RESET} is a row of a table.
 *
 * @param name the argument that selects the lock, and the name of its report
 * @param artifact the start of the name of the jar that gives the library's version
 * @param server the kind of container, or null for Redis Sentinel, and for Hazelcast, whose member runs in the TCK's JVM
 * @param adapter the name of the adapter's class
 */
record Subject(
        String name,
        String title,
        String artifact,
        @Nullable Server server,
        String adapter,
        List<String> arguments) {
    /** Outlasts a restart of ZooKeeper or etcd. */
    static final Duration SESSION = Duration.ofSeconds(6);

    /** The renewed lease on Redis, which restarts faster. */
    static final Duration WATCHDOG = Duration.ofSeconds(3);

    static final Subject REDISSON_WATCHDOG = of(
            "redisson-watchdog",
            "Redisson `RFencedLock`",
            "redisson",
            Server.REDIS,
            RedissonWatchdogAdapter.class,
            WATCHDOG.toString());

    /** Judges that lock's connection reset, because Redisson's retry delays are made for its default lease. */
    static final Subject REDISSON_RESET = of(
            "redisson-watchdog-reset",
            "Redisson `RFencedLock`",
            "redisson",
            Server.REDIS,
            RedissonWatchdogAdapter.class,
            RedissonWatchdogAdapter.DEFAULT_LEASE.toString());

    private static final Subject HOLDFAST_NAMED_LOCKS = of(
            "holdfast-mysql-named",
            "Holdfast `lease-table=false`",
            "holdfast-lock-api",
            Server.MYSQL,
            HoldfastAdapter.class,
            "mysql-named");
    private static final Subject HOLDFAST_REDLOCK = of(
            "holdfast-redlock",
            "Holdfast Redlock",
            "holdfast-lock-api",
            Server.REDIS,
            HoldfastAdapter.class,
            "redlock");

    static final List<Subject> ON_ONE_SERVER = List.of(
            new Subject(
                    "redisson",
                    "Redisson `RLock`",
                    "redisson",
                    Server.REDIS,
                    "dev.holdfast.examples.RedissonAdapter",
                    List.of()),
            REDISSON_WATCHDOG,
            of("shedlock-redis", "ShedLock", "shedlock-core", Server.REDIS, ShedLockAdapter.class, "false"),
            of(
                    "shedlock-redis-safe",
                    "ShedLock `safeUpdate`",
                    "shedlock-core",
                    Server.REDIS,
                    ShedLockAdapter.class,
                    "true"),
            of(
                    "spring5-redis",
                    "Spring Integration",
                    "spring-integration-redis",
                    Server.REDIS,
                    OldSpringIntegrationAdapter.class,
                    "lettuce"),
            of(
                    "spring6-redis",
                    "Spring Integration (Jedis)",
                    "spring-integration-redis",
                    Server.REDIS,
                    OldSpringIntegrationAdapter.class,
                    "jedis"),
            of(
                    "spring-redis",
                    "Spring Integration",
                    "spring-integration-core",
                    Server.REDIS,
                    SpringIntegrationAdapter.class,
                    "REDIS"),
            holdfast("holdfast-redis", Server.REDIS),
            of("shedlock-jdbc", "ShedLock", "shedlock-core", Server.POSTGRESQL, ShedLockAdapter.class),
            of(
                    "spring-jdbc",
                    "Spring Integration",
                    "spring-integration-core",
                    Server.POSTGRESQL,
                    SpringIntegrationAdapter.class),
            holdfast("holdfast-postgresql", Server.POSTGRESQL),
            holdfast("holdfast-mysql", Server.MYSQL),
            HOLDFAST_NAMED_LOCKS,
            holdfast("holdfast-mongodb", Server.MONGODB),
            of("curator", "Curator", "curator-framework", Server.ZOOKEEPER, CuratorAdapter.class),
            holdfast("holdfast-zookeeper", Server.ZOOKEEPER),
            of("hazelcast", "Hazelcast `IMap`", "hazelcast", null, HazelcastAdapter.class));

    /** The locks that run on three nodes. */
    static final List<Subject> ON_CLUSTER = List.of(
            new Subject(
                    "redlock",
                    "Textbook Redlock on Jedis",
                    "jedis",
                    Server.REDIS,
                    "dev.holdfast.examples.RedlockAdapter",
                    List.of()),
            HOLDFAST_REDLOCK,
            of("curator-cluster", "Curator", "curator-framework", Server.ZOOKEEPER, CuratorAdapter.class),
            holdfast("holdfast-zookeeper-cluster", Server.ZOOKEEPER),
            of("jetcd", "jetcd", "jetcd-core", Server.ETCD, JetcdAdapter.class),
            holdfast("holdfast-etcd", Server.ETCD));

    /** The locks that run only the failover check. */
    static final List<Subject> ON_SENTINEL = List.of(
            onSentinel("redisson", "Redisson", "redisson"),
            onSentinel("shedlock", "ShedLock `safeUpdate`", "shedlock-core"),
            onSentinel("spring", "Spring Integration", "spring-integration-core"),
            onSentinel("holdfast", "Holdfast (fixed lease)", "holdfast-lock-api"));

    static final List<Subject> ALL = Stream.of(ON_ONE_SERVER, List.of(REDISSON_RESET), ON_CLUSTER, ON_SENTINEL)
            .flatMap(List::stream)
            .toList();

    private static Subject onSentinel(String library, String title, String artifact) {
        return new Subject(
                library + "-failover", title, artifact, null, SentinelAdapter.class.getName(), List.of(library));
    }

    private static Subject of(
            String name,
            String title,
            String artifact,
            @Nullable Server server,
            Class<? extends LockAdapter> adapter,
            String... arguments) {
        return new Subject(name, title, artifact, server, adapter.getName(), List.of(arguments));
    }

    private static Subject holdfast(String name, Server server) {
        boolean fixed = server != Server.ZOOKEEPER && server != Server.ETCD;
        return of(
                name,
                fixed ? "Holdfast (fixed lease)" : "Holdfast",
                "holdfast-lock-api",
                server,
                HoldfastAdapter.class,
                server.name().toLowerCase(Locale.ROOT));
    }

    static Subject named(String name) {
        return ALL.stream()
                .filter(subject -> subject.name.equals(name))
                .findFirst()
                .orElseThrow(() -> new IllegalArgumentException("Unknown lock " + name + "; the locks are "
                        + ALL.stream().map(Subject::name).toList()));
    }

    /**
     * Returns a JVM command, without a main class, whose class path has this lock's version of its library.
     *
     * @param target the build directory of this module
     */
    List<String> jvm(Path target) {
        String classPath = System.getProperty("java.class.path");
        if (adapter.equals(OldSpringIntegrationAdapter.class.getName())) {
            // The POM copies each old version to the directory that begins the lock's name.
            Path jars = target.toAbsolutePath().resolve(name.substring(0, name.indexOf('-')));
            classPath = jars + File.separator + "*" + File.pathSeparator + classPath;
        }
        return new ArrayList<>(List.of(
                Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                "-XX:TieredStopAtLevel=1",
                "-XX:+UseSerialGC",
                "-cp",
                classPath));
    }

    /** Runs the TCK on the lock that the argument names, on servers of its own, and prints the verdict. */
    public static void main(String[] args) {
        Subject subject = named(args[0]);
        int exitCode = 0;
        try {
            System.out.println(ON_SENTINEL.contains(subject) ? subject.verifyFailover() : subject.verify());
        } catch (AssertionError verdict) {
            System.out.println(verdict.getMessage());
            exitCode = 1;
        } catch (Exception | LinkageError e) {
            e.printStackTrace(System.out);
            exitCode = 2;
        }
        System.exit(exitCode); // The libraries leave threads behind.
    }

    private String verify() throws Exception {
        Class<? extends LockAdapter> type = Class.forName(adapter).asSubclass(LockAdapter.class);
        if (server == null) {
            return AdapterTck.of(name, HazelcastAdapter.address(HazelcastAdapter.startMember()), type)
                    .verify();
        }
        try (Server.Started servers = server.start(ON_CLUSTER.contains(this) ? 3 : 1)) {
            List<Node> nodes = servers.nodes();
            AdapterTck tck = AdapterTck.of(name, nodes, type, arguments.toArray(String[]::new));
            if (equals(HOLDFAST_REDLOCK)) {
                HoldfastAdapter.awaitRestartGuard(nodes);
            }
            if (equals(HOLDFAST_REDLOCK) || equals(REDISSON_WATCHDOG)) {
                return tck.watchdog(WATCHDOG).verify();
            }
            if (equals(REDISSON_RESET)) {
                System.setProperty("holdfast.tck.only", "G1_underConnectionReset,G1_underConnectionResetAtEachRequest");
                return tck.watchdog(RedissonWatchdogAdapter.DEFAULT_LEASE).verify();
            }
            boolean session = server == Server.ZOOKEEPER || server == Server.ETCD || equals(HOLDFAST_NAMED_LOCKS);
            return (session ? tck.session(SESSION) : tck).verify();
        }
    }

    private String verifyFailover() throws Exception {
        System.setProperty("holdfast.tck.only", "G1_underFailover");
        try (RedisSentinels redis = RedisSentinels.start()) {
            LockAdapter.Connector connector = sentinel -> SentinelAdapter.connect(arguments.get(0), sentinel);
            return AdapterTck.of(name, redis.seeds().get(0).address(), connector)
                    .failover(new StalledReplica(redis))
                    .verify();
        }
    }
}
