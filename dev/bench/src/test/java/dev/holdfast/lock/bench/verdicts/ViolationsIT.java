package dev.holdfast.lock.bench.verdicts;

import static java.util.concurrent.TimeUnit.MILLISECONDS;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import com.hazelcast.core.HazelcastInstance;
import com.hazelcast.map.IMap;
import com.zaxxer.hikari.HikariDataSource;
import dev.holdfast.lock.Fault;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.tck.LockAdapter;
import dev.holdfast.lock.tck.internal.adapter.AdapterClass;
import dev.holdfast.lock.tck.internal.clock.JvmClock;
import dev.holdfast.lock.tck.nodes.Node;
import dev.holdfast.lock.testing.Machine;
import dev.holdfast.lock.testing.Wait;
import dev.holdfast.lock.testing.redis.RedisSentinels;
import io.etcd.jetcd.ByteSequence;
import io.etcd.jetcd.Client;
import io.etcd.jetcd.lease.LeaseKeepAliveResponse;
import io.etcd.jetcd.support.Observers;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.URL;
import java.net.URLClassLoader;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.sql.Connection;
import java.sql.PreparedStatement;
import java.sql.SQLException;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.UUID;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.IntStream;
import javax.tools.ToolProvider;
import net.javacrumbs.shedlock.core.LockConfiguration;
import net.javacrumbs.shedlock.core.LockProvider;
import net.javacrumbs.shedlock.core.SimpleLock;
import net.javacrumbs.shedlock.provider.redis.spring.RedisLockProvider;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.framework.recipes.locks.InterProcessMutex;
import org.apache.curator.framework.state.ConnectionState;
import org.apache.curator.retry.RetryForever;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.redisson.Redisson;
import org.redisson.api.RLock;
import org.redisson.api.RedissonClient;
import org.redisson.config.Config;
import org.springframework.data.redis.connection.lettuce.LettuceConnectionFactory;
import org.springframework.integration.redis.util.RedisLockRegistry;
import org.springframework.integration.support.locks.LockRegistry;

/**
 * Reproduces each failure in docs/verdicts.md, as {@link Violations} lists them, with the library alone. The TCK only
 * controls the containers and the clocks.
 */
@Tag("full")
@Timeout(180)
class ViolationsIT {
    private static final Duration SHORT = Duration.ofSeconds(2);
    private static final Duration LONG = Duration.ofMinutes(10);

    /** A lease for production, for a library that has no default. */
    private static final Duration USUAL = Duration.ofSeconds(30);

    private static Node redis;
    private static Node postgres;

    @TempDir
    private Path examples;

    private final String name = UUID.randomUUID().toString();
    private final Deque<AutoCloseable> resources = new ArrayDeque<>();

    @BeforeAll
    static void start() throws SQLException {
        redis = Server.REDIS.start(1).nodes().get(0);
        postgres = Server.POSTGRESQL.start(1).nodes().get(0);
    }

    @AfterAll
    static void stop() {
        redis.close();
        postgres.close();
    }

    @AfterEach
    void closeResources() throws Exception {
        for (AutoCloseable resource : resources) {
            resource.close();
        }
    }

    private <T extends AutoCloseable> T closeLater(T resource) {
        resources.push(resource);
        return resource;
    }

    private LettuceConnectionFactory connect(InetSocketAddress server) {
        LettuceConnectionFactory connections = SpringRedis.connect(server);
        resources.push(connections::destroy);
        return connections;
    }

    /** Starts a main class in another JVM, which has the subject's class path. */
    private Process startJvm(String subject, Map<String, String> environment, Class<?> main, InetSocketAddress server)
            throws IOException {
        List<String> command = Subject.named(subject).jvm(Path.of("target"));
        command.addAll(List.of(main.getName(), server.getHostString(), String.valueOf(server.getPort()), name));
        ProcessBuilder builder = new ProcessBuilder(command).redirectErrorStream(true);
        builder.environment().putAll(environment);
        Process jvm = builder.start();
        resources.push(jvm::destroyForcibly);
        return jvm;
    }

    private static String output(Process jvm) {
        return String.join("\n", jvm.inputReader().lines().toList());
    }

    @Test
    void hazelcastEndsALeaseWithAnEarlierOneOfItsPartition() throws Exception {
        HazelcastInstance member = HazelcastAdapter.startMember();
        resources.push(member::shutdown);
        IMap<String, String> holder = member.getMap("locks");
        HazelcastAdapter rival = closeLater(new HazelcastAdapter(HazelcastAdapter.address(member)));
        List<String> keys = IntStream.iterate(0, i -> i + 1)
                .mapToObj(i -> name + i)
                .filter(key -> member.getPartitionService().getPartition(key).getPartitionId() == 0)
                .limit(8)
                .toList();
        Map<String, Long> ends = new LinkedHashMap<>();
        for (String key : keys) {
            ends.put(key, System.nanoTime() + MILLISECONDS.toNanos(3000));
            assertThat(holder.tryLock(key, 0, MILLISECONDS, 3000, MILLISECONDS)).isTrue();
            Thread.sleep(200);
        }
        long earlyBy = 0;
        for (Map.Entry<String, Long> end : ends.entrySet()) {
            while (!rival.tryLock(end.getKey(), "rival", LONG)) {
                Thread.sleep(10);
            }
            earlyBy = Math.max(earlyBy, end.getValue() - System.nanoTime());
        }
        assertThat(Duration.ofNanos(earlyBy)).isGreaterThan(Duration.ofMillis(300));
    }

    private RLock redisson(InetSocketAddress server) {
        Config config = new Config();
        config.useSingleServer().setAddress("redis://" + LockOptions.show(server));
        RedissonClient client = Redisson.create(config);
        resources.push(client::shutdown);
        return client.getLock(name);
    }

    @Test
    @SuppressWarnings("LockNotBeforeTry") // The first lock guards nothing.
    void redissonsLateUnlockFreesTheNextLockOfItsThread() throws Exception {
        DelayingProxy proxy = closeLater(new DelayingProxy(redis.address()));
        RLock lock = redisson(proxy.address());
        RLock rival = redisson(redis.address());
        lock.lock();
        lock.unlock(); // loads the scripts
        assertThat(lock.tryLock(0, SHORT.toMillis(), MILLISECONDS)).isTrue();
        proxy.delay(name);
        assertThatThrownBy(lock::unlock).hasMessageContaining("response timeout");
        proxy.disconnectClient(); // makes the next call use another connection
        Wait.until("the first lease has ended", () -> !lock.isLocked());

        assertThat(lock.tryLock(0, LONG.toMillis(), MILLISECONDS)).isTrue();
        assertThat(rival.tryLock(0, LONG.toMillis(), MILLISECONDS)).isFalse();
        proxy.deliver();
        assertThat(rival.tryLock(0, LONG.toMillis(), MILLISECONDS)).isTrue();
    }

    @Test
    @SuppressWarnings("LockNotBeforeTry") // The first lock guards nothing.
    void redissonsLateAcquireShortensTheNextLockOfItsThread() throws Exception {
        DelayingProxy proxy = closeLater(new DelayingProxy(redis.address()));
        RLock lock = redisson(proxy.address());
        RLock rival = redisson(redis.address());
        lock.lock();
        lock.unlock(); // loads the scripts
        proxy.delay(name);
        assertThatThrownBy(() -> lock.tryLock(0, SHORT.toMillis(), MILLISECONDS))
                .hasMessageContaining("response timeout");
        proxy.disconnectClient(); // makes the next call use another connection

        assertThat(lock.tryLock(0, LONG.toMillis(), MILLISECONDS)).isTrue();
        proxy.deliver();
        Wait.until("the rival has the lock", () -> rival.tryLock(0, LONG.toMillis(), MILLISECONDS));
    }

    @Test
    void redissonsLateUnlockFreesTheNextFencedLockDespiteTheWatchdog() throws Exception {
        Duration lease = RedissonWatchdogAdapter.DEFAULT_LEASE;
        DelayingProxy proxy = closeLater(new DelayingProxy(redis.address()));
        LockAdapter lock = closeLater(new RedissonWatchdogAdapter(proxy.address(), lease.toString()));
        LockAdapter rival = closeLater(new RedissonWatchdogAdapter(redis.address(), lease.toString()));
        assertThat(lock.tryLock(name, "warm-up", lease)).isTrue();
        lock.unlock(name, "warm-up"); // loads the scripts
        assertThat(lock.tryLock(name, "first", lease)).isTrue();
        proxy.delay("redisson_unlock_latch");
        assertThatThrownBy(() -> lock.unlock(name, "first")).hasMessageContaining("response timeout");
        proxy.disconnectClient(); // makes the next call use another connection
        RLock observer = redisson(redis.address());
        Wait.pass(lease);
        Wait.until("the first lease has ended", () -> !observer.isLocked());

        assertThat(lock.tryLock(name, "second", lease)).isTrue();
        assertThat(rival.tryLock(name, "rival", lease)).isFalse();
        proxy.deliver();
        assertThat(rival.tryLock(name, "rival", lease)).isTrue();
        assertThat(rival.token(name, "rival")).isGreaterThan(lock.token(name, "second"));
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "redisson",
                "redisson-watchdog",
                "shedlock-redis",
                "shedlock-redis-safe",
                "spring-redis",
                "holdfast-redis",
                "shedlock-jdbc",
                "holdfast-postgresql",
                "holdfast-mysql",
                "holdfast-mongodb"
            })
    void serverClockJumpEndsALeaseEarly(String lock) throws Exception {
        Subject subject = Subject.named(lock);
        Node server = closeLater(subject.server().start(1)).nodes().get(0);
        LockAdapter holder = open(subject, List.of(server.address()));
        LockAdapter rival = open(subject, List.of(server.address()));
        assertThat(holder.tryLock(name, "holder", LONG)).isTrue();
        assertThat(rival.tryLock(name, "rival", LONG)).isFalse();
        server.shiftClock(LONG.multipliedBy(2));
        assertThat(rival.tryLock(name, "rival", LONG)).isTrue();
    }

    @ParameterizedTest
    @ValueSource(strings = {"spring5-redis", "spring6-redis"})
    void serverClockJumpEndsAnOldSpringLeaseEarly(String lock) throws Exception {
        Node server = closeLater(Server.REDIS.start(1)).nodes().get(0);
        assertThat(output(startJvm(lock, Map.of("LOCK", lock), OldSpringCaller.class, server.address())))
                .contains("granted: true");
        assertThat(output(startJvm(lock, Map.of("LOCK", lock), OldSpringCaller.class, server.address())))
                .contains("granted: false");
        server.shiftClock(LONG.multipliedBy(2));
        assertThat(output(startJvm(lock, Map.of("LOCK", lock), OldSpringCaller.class, server.address())))
                .contains("granted: true");
    }

    static final class OldSpringCaller {
        public static void main(String[] args) {
            var lock = new OldSpringIntegrationAdapter(
                    new InetSocketAddress(args[0], Integer.parseInt(args[1])),
                    Subject.named(System.getenv("LOCK")).arguments().get(0));
            System.out.println("granted: " + lock.tryLock(args[2], "caller", LONG));
            System.exit(0);
        }
    }

    @ParameterizedTest
    @ValueSource(strings = {"connection reset", "server crash", "power loss"})
    void holdfastsNamedLockIsFreeBeforeItsHolderKnows(String fault) throws Exception {
        if (fault.equals("power loss")) {
            Machine.assumeInjectable(Fault.POWER_LOSS);
        }
        Subject subject = Subject.named("holdfast-mysql-named");
        Node server = closeLater(Server.MYSQL.start(1)).nodes().get(0);
        DelayingProxy proxy = closeLater(new DelayingProxy(server.address()));
        LockAdapter holder = open(subject, List.of(proxy.address()));
        assertThat(holder.tryLock(name, "holder", LONG)).isTrue();
        assertThat(open(subject, List.of(server.address())).tryLock(name, "early", LONG))
                .isFalse();
        // The holder checks its session each second, and would notice a reset that reaches it.
        proxy.delay("");
        proxy.awaitDelayedRequest();
        proxy.hideDisconnects();
        switch (fault) {
            case "connection reset" -> proxy.disconnectServer();
            case "server crash" -> {
                server.kill();
                server.restart();
            }
            default -> {
                server.losePower();
                server.restart();
            }
        }
        LockAdapter rival = open(subject, List.of(server.address()));
        Wait.until("the rival has the lock", () -> rival.tryLock(name, "rival", LONG));
        assertThat(holder.isHeld(name, "holder")).isTrue();
    }

    @ParameterizedTest
    @ValueSource(strings = {"shedlock", "spring"})
    void failoverLosesALockThatTheReplicaHasMissed(String library) throws Exception {
        RedisSentinels servers = closeLater(RedisSentinels.start());
        InetSocketAddress sentinel = servers.seeds().get(0).address();
        LockAdapter holder = closeLater(SentinelAdapter.connect(library, sentinel));
        new StalledReplica(servers)
                .strike(() -> assertThat(holder.tryLock(name, "holder", LONG)).isTrue());
        LockAdapter rival = closeLater(SentinelAdapter.connect(library, sentinel));
        assertThat(rival.tryLock(name, "rival", LONG)).isTrue();
    }

    @ParameterizedTest
    @ValueSource(strings = {"redlock", "holdfast-redlock"})
    void clockJumpOnOneNodeOfABareQuorumFreesARedlock(String lock) throws Exception {
        List<Node> nodes = closeLater(Server.REDIS.start(3)).nodes();
        HoldfastAdapter.awaitRestartGuard(nodes);
        List<InetSocketAddress> all = nodes.stream().map(Node::address).toList();
        DelayingProxy third = closeLater(new DelayingProxy(all.get(2)));
        LockAdapter holder = open(Subject.named(lock), List.of(all.get(0), all.get(1), third.address()));
        LockAdapter rival = open(Subject.named(lock), all);
        third.close();
        Duration lease = lock.equals("redlock") ? LONG : Subject.WATCHDOG;
        assertThat(holder.tryLock(name, "holder", lease)).isTrue();
        assertThat(rival.tryLock(name, "early", lease)).isFalse();

        nodes.get(0).shiftClock(LONG.multipliedBy(2));
        assertThat(rival.tryLock(name, "rival", lease)).isTrue();
        if (holder instanceof HoldfastAdapter) {
            assertThat(holder.isHeld(name, "holder")).isTrue();
        }
    }

    /** Opens a client of the subject's lock. The examples are no dependency, so their adapters are compiled here. */
    private LockAdapter open(Subject subject, List<InetSocketAddress> servers) throws Exception {
        Path sources = Path.of("../../examples/src/main/java");
        Path source = sources.resolve(subject.adapter().replace('.', '/') + ".java");
        if (Files.exists(source)) {
            String[] javac = {
                "-proc:none", "-sourcepath", sources.toString(), "-d", examples.toString(), source.toString()
            };
            assertThat(ToolProvider.getSystemJavaCompiler().run(null, null, null, javac))
                    .isZero();
        }
        Class<? extends LockAdapter> type = closeLater(
                        new URLClassLoader(new URL[] {examples.toUri().toURL()}))
                .loadClass(subject.adapter())
                .asSubclass(LockAdapter.class);
        return closeLater(new AdapterClass(type, servers.size(), subject.arguments()).connect(servers));
    }

    private Optional<SimpleLock> lock(LockProvider provider, Duration lease) {
        return provider.lock(new LockConfiguration(Instant.now(), name, lease, Duration.ZERO));
    }

    private void awaitLongLease(LockProvider next, LockProvider rival) throws Exception {
        Wait.until("the first lease has ended", () -> lock(next, LONG).isPresent());
        assertThat(lock(rival, LONG)).isEmpty();
    }

    private LockProvider shedLockRedis(InetSocketAddress server) {
        return new RedisLockProvider(connect(server));
    }

    private LockProvider shedLockJdbc(InetSocketAddress server) throws SQLException {
        return ShedLockAdapter.jdbc(closeLater(Server.pool(server)));
    }

    @Test
    void shedLockRedisStaleUnlockFreesAnyLock() throws Exception {
        LockProvider rival = shedLockRedis(redis.address());
        SimpleLock stale = lock(shedLockRedis(redis.address()), SHORT).orElseThrow();
        awaitLongLease(shedLockRedis(redis.address()), rival);
        stale.unlock();
        assertThat(lock(rival, LONG)).isPresent();
    }

    @Test
    void shedLockRedisStaleRenewalTakesOverAnyLock() throws Exception {
        LockProvider next = shedLockRedis(redis.address());
        SimpleLock stale = lock(shedLockRedis(redis.address()), SHORT).orElseThrow();
        awaitLongLease(next, next);
        assertThat(stale.extend(LONG, Duration.ZERO)).isPresent();
    }

    /** The caller has given up when the unlock arrives. After a shorter delay or a partition, Redis sees the same requests. */
    @Test
    void shedLockRedisLateUnlockFreesAnyLock() throws Exception {
        DelayingProxy proxy = closeLater(new DelayingProxy(redis.address()));
        LockProvider rival = shedLockRedis(redis.address());
        SimpleLock first = lock(shedLockRedis(proxy.address()), SHORT).orElseThrow();
        proxy.delay(name);
        assertThatThrownBy(first::unlock).rootCause().hasMessageContaining("timed out");
        awaitLongLease(shedLockRedis(redis.address()), rival);
        proxy.deliver();
        assertThat(lock(rival, LONG)).isPresent();
    }

    @Test
    void shedLockJdbcStaleUnlockFreesTheNextLockOfItsHost() throws Exception {
        LockProvider host = shedLockJdbc(postgres.address());
        LockProvider rival = shedLockJdbc(postgres.address());
        SimpleLock stale = lock(host, SHORT).orElseThrow();
        awaitLongLease(host, rival);
        stale.unlock();
        assertThat(lock(rival, LONG)).isPresent();
    }

    @Test
    void shedLockJdbcStaleRenewalTakesOverTheNextLockOfItsHost() throws Exception {
        LockProvider host = shedLockJdbc(postgres.address());
        SimpleLock stale = lock(host, SHORT).orElseThrow();
        awaitLongLease(host, host);
        assertThat(stale.extend(LONG, Duration.ZERO)).isPresent();
    }

    /** Explains the inconclusive cell: the provider remembers a row that does not exist, and only tries to update it. */
    @Test
    void shedLockJdbcNeverGetsALockWhoseInsertHasTimedOut() throws Exception {
        LockProvider provider = shedLockJdbc(postgres.address());
        try (Connection other = closeLater(Server.pool(postgres.address())).getConnection();
                PreparedStatement insert =
                        other.prepareStatement("INSERT INTO shedlock VALUES (?, now(), now(), '')")) {
            other.setAutoCommit(false);
            insert.setString(1, name);
            insert.execute();
            assertThat(lock(provider, LONG)).isEmpty();
            other.rollback();
        }
        assertThat(lock(provider, LONG)).isEmpty();
        assertThat(lock(shedLockJdbc(postgres.address()), LONG)).isPresent();
    }

    @Test
    void springRedisLateUnlockFreesTheNextLockOfItsRegistry() throws Exception {
        DelayingProxy proxy = closeLater(new DelayingProxy(redis.address()));
        RedisLockRegistry registry = new RedisLockRegistry(connect(proxy.address()), "spring", LONG);
        resources.push(registry::destroy);
        var lock = registry.obtain(name);
        var rival = new RedisLockRegistry(connect(redis.address()), "spring", LONG).obtain(name);
        assertThat(lock.tryLock()).isTrue();
        lock.unlock(); // chooses and loads the scripts
        assertThat(lock.tryLock()).isTrue();
        proxy.delay(name);
        assertThatThrownBy(lock::unlock).rootCause().hasMessageContaining("timed out");
        proxy.disconnectClient();

        assertThat(lock.tryLock()).isTrue();
        assertThat(rival.tryLock()).isFalse();
        proxy.deliver();
        assertThat(rival.tryLock()).isTrue();
    }

    @Test
    void spring6LateUnlockOnJedisFreesTheNextLockOfItsRegistry() throws Exception {
        assertThat(output(startJvm("spring6-redis", Map.of(), LateUnlock.class, redis.address())))
                .contains("version 6.2.0", "granted: true");
    }

    static final class LateUnlock {
        public static void main(String[] args) {
            InetSocketAddress server = new InetSocketAddress(args[0], Integer.parseInt(args[1]));
            String name = args[2];
            System.out.println("version " + RedisLockRegistry.class.getPackage().getImplementationVersion());
            try (DelayingProxy proxy = new DelayingProxy(server)) {
                LockAdapter lock = new OldSpringIntegrationAdapter(proxy.address(), "jedis");
                LockAdapter rival = new OldSpringIntegrationAdapter(server, "jedis");
                assertThat(lock.tryLock(name, "warm-up", LONG)).isTrue();
                lock.unlock(name, "warm-up"); // loads the scripts
                assertThat(lock.tryLock(name, "first", LONG)).isTrue();
                proxy.delay(name);
                lock.unlock(name, "first"); // times out, and falls back from UNLINK to DEL on another connection

                assertThat(lock.tryLock(name, "second", LONG)).isTrue();
                assertThat(rival.tryLock(name, "rival", LONG)).isFalse();
                proxy.deliver();
                System.out.println("granted: " + rival.tryLock(name, "rival", LONG));
            } catch (Throwable e) {
                e.printStackTrace(System.out);
            }
            System.exit(0);
        }
    }

    @ParameterizedTest
    @ValueSource(strings = {"delay", "reset", "lost response"})
    void spring5UnlockDeletesTheLockOfTheNextHolder(String fault) throws Exception {
        assertThat(output(startJvm("spring5-redis", Map.of("FAULT", fault), UnlockRace.class, redis.address())))
                .contains("version 5.5.18", "before the UNLINK: false", "after the UNLINK: true");
    }

    /** Lets the lease end between the GET and the UNLINK of an unlock. */
    static final class UnlockRace {
        private static LockRegistry<?> registry(InetSocketAddress server, Duration lease) {
            return new RedisLockRegistry(SpringRedis.connect(server), "spring", lease.toMillis());
        }

        public static void main(String[] args) {
            InetSocketAddress server = new InetSocketAddress(args[0], Integer.parseInt(args[1]));
            System.out.println("version " + RedisLockRegistry.class.getPackage().getImplementationVersion());
            try (DelayingProxy proxy = new DelayingProxy(server)) {
                var first = registry(proxy.address(), SHORT).obtain(args[2]);
                var next = registry(server, LONG).obtain(args[2]);
                var rival = registry(server, LONG).obtain(args[2]);
                proxy.delay("UNLINK");
                new Thread(() -> {
                            if (first.tryLock()) {
                                first.unlock();
                            }
                        })
                        .start();
                proxy.awaitDelayedRequest();
                if (System.getenv("FAULT").equals("lost response")) {
                    proxy.deliverAndDropResponse();
                }
                Wait.until("the first lease has ended", next::tryLock);
                System.out.println("before the UNLINK: " + rival.tryLock());
                if (!System.getenv("FAULT").equals("delay")) {
                    proxy.disconnectClient(); // Lettuce repeats the UNLINK on a new connection
                } else {
                    proxy.deliver();
                }
                System.out.println("after the UNLINK: " + rival.tryLock(SHORT.toMillis(), MILLISECONDS));
            } catch (Throwable e) {
                e.printStackTrace(System.out);
            }
            System.exit(0);
        }
    }

    @Test
    void springJdbcClientWithAFastClockTakesAHeldLock(@TempDir Path directory) throws Exception {
        JvmClock clock = closeLater(new JvmClock(Files.createDirectory(directory.resolve("clock"))));
        var holder = SpringIntegrationAdapter.jdbc(closeLater(Server.pool(postgres.address())));
        assertThat(holder.obtain(name).tryLock(Duration.ZERO, LONG)).isTrue();

        assertThat(output(startJvm("spring-jdbc", clock.environment(), JdbcRival.class, postgres.address())))
                .contains("granted: false");
        clock.shift(LONG);
        assertThat(output(startJvm("spring-jdbc", clock.environment(), JdbcRival.class, postgres.address())))
                .contains("granted: true");
    }

    static final class JdbcRival {
        public static void main(String[] args) throws SQLException {
            try (HikariDataSource pool = Server.pool(new InetSocketAddress(args[0], Integer.parseInt(args[1])))) {
                System.out.println("granted: "
                        + SpringIntegrationAdapter.jdbc(pool).obtain(args[2]).tryLock());
            }
        }
    }

    private Client jetcd(InetSocketAddress member) {
        return closeLater(
                Client.builder().target("ip:///" + LockOptions.show(member)).build());
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void jetcdReportsAnExpiredLeaseAfterTheNextGrant(boolean renewedOnce) throws Exception {
        InetSocketAddress etcd = closeLater(Server.ETCD.start(1)).nodes().get(0).address();
        DelayingProxy proxy = closeLater(new DelayingProxy(etcd));
        Client holder = jetcd(proxy.address());
        Client rival = jetcd(etcd);
        ByteSequence key = ByteSequence.from(name, StandardCharsets.UTF_8);
        long rivalLease = rival.getLeaseClient().grant(LONG.toSeconds()).get().getID();
        long lease = holder.getLeaseClient()
                .grant((renewedOnce ? USUAL : Subject.SESSION).toSeconds())
                .get()
                .getID();
        holder.getLockClient().lock(key, lease).get();
        if (!renewedOnce) {
            proxy.delay("");
        }
        AtomicBoolean notified = new AtomicBoolean();
        var observer = Observers.<LeaseKeepAliveResponse>builder()
                .onNext(renewal -> proxy.delay(""))
                .onError(error -> notified.set(true))
                .onCompleted(() -> notified.set(true))
                .build();
        holder.getLeaseClient().keepAlive(lease, observer);

        rival.getLockClient().lock(key, rivalLease).get();
        assertThat(notified).isFalse();
        Wait.until("the holder is notified", notified::get);
    }

    @Test
    void jetcdKeepsSendingRequestsToAPartitionedMember() throws Exception {
        assumeTrue(System.getProperty("user.name").equals("root"), "a partition between members needs root on Linux");
        List<Node> nodes = closeLater(Server.ETCD.start(3)).nodes();
        Node leader = Node.leaderOf(nodes).orElseThrow();
        LockAdapter onAll =
                closeLater(new JetcdAdapter(nodes.stream().map(Node::address).toList()));
        LockAdapter onLeader = closeLater(new JetcdAdapter(List.of(leader.address())));
        assertThat(onAll.tryLock(name, "before", LONG)).isTrue();
        nodes.stream().filter(node -> node != leader).findFirst().orElseThrow().isolate();

        for (int round = 0; round < 4; round++) {
            String prefix = name + round;
            assertThat(onLeader.tryLock(prefix, prefix, LONG)).isTrue();
            assertThatThrownBy(() -> {
                        for (int i = 0; i < nodes.size(); i++) {
                            onAll.tryLock(prefix + i, prefix + i, LONG);
                        }
                    })
                    .isInstanceOf(TimeoutException.class);
        }
    }

    /** After the pause, a holder races with its client's timer. One of many holders must win that race. */
    @Test
    void jetcdHolderResumesFromAPauseBeforeItsObserverIsCalled() throws Exception {
        InetSocketAddress etcd = closeLater(Server.ETCD.start(1)).nodes().get(0).address();
        Process holders = startJvm("jetcd", Map.of(), JetcdHolders.class, etcd);
        assertThat(holders.inputReader().lines().anyMatch("acquired"::equals)).isTrue();
        signal("STOP", holders);
        Client rival = jetcd(etcd);
        for (int i = 0; i < JetcdHolders.COUNT; i++) {
            JetcdHolders.lock(rival, name + i);
        }
        long taken = System.currentTimeMillis();

        signal("CONT", holders);
        assertThat(Long.parseLong(output(holders).replaceFirst("(?s).*last held at (\\d+).*", "$1")))
                .isGreaterThanOrEqualTo(taken);
    }

    /** Holds a lock with each of its clients, and prints the last time at which a holder had no notice of a loss. */
    static final class JetcdHolders {
        static final int COUNT = 20;

        /** Returns a flag that is true until the keep-alive fails or ends. */
        static AtomicBoolean lock(Client client, String name) throws Exception {
            long lease = client.getLeaseClient().grant(USUAL.toSeconds()).get().getID();
            AtomicBoolean held = new AtomicBoolean(true);
            var observer = Observers.<LeaseKeepAliveResponse>builder()
                    .onError(error -> held.set(false))
                    .onCompleted(() -> held.set(false))
                    .build();
            client.getLeaseClient().keepAlive(lease, observer);
            client.getLockClient()
                    .lock(ByteSequence.from(name, StandardCharsets.UTF_8), lease)
                    .get();
            return held;
        }

        public static void main(String[] args) throws Exception {
            AtomicLong lastHeld = new AtomicLong();
            CountDownLatch notified = new CountDownLatch(COUNT);
            for (int i = 0; i < COUNT; i++) {
                AtomicBoolean held = lock(
                        Client.builder()
                                .target("ip:///" + args[0] + ":" + args[1])
                                .build(),
                        args[2] + i);
                new Thread(() -> {
                            for (long now = System.currentTimeMillis(); held.get(); now = System.currentTimeMillis()) {
                                lastHeld.accumulateAndGet(now, Math::max);
                                LockSupport.parkNanos(MILLISECONDS.toNanos(10));
                            }
                            notified.countDown();
                        })
                        .start();
            }
            System.out.println("acquired");
            notified.await();
            System.out.println("last held at " + lastHeld);
            System.exit(0);
        }
    }

    /** Uses Curator's default session, which the servers may shorten. */
    @ParameterizedTest
    @ValueSource(ints = {1, 3})
    void curatorHolderResumesFromAPauseBeforeItsListenerIsCalled(int nodes) throws Exception {
        InetSocketAddress zookeeper =
                closeLater(Server.ZOOKEEPER.start(nodes)).nodes().get(0).address();
        Process holder = startJvm("curator", Map.of(), CuratorHolder.class, zookeeper);
        assertThat(holder.inputReader().lines().anyMatch("acquired"::equals)).isTrue();
        signal("STOP", holder);
        new InterProcessMutex(closeLater(CuratorHolder.connect(LockOptions.show(zookeeper))), "/" + name).acquire();

        holder.getOutputStream().close();
        signal("CONT", holder);
        assertThat(output(holder)).contains("state: CONNECTED");
    }

    private static void signal(String signal, Process process) throws IOException, InterruptedException {
        assertThat(new ProcessBuilder("sh", "-c", "kill -" + signal + " " + process.pid())
                        .start()
                        .waitFor())
                .isZero();
    }

    /** Acquires a lock, and prints the last state that its listener has received when its input ends. */
    static final class CuratorHolder {
        private static volatile ConnectionState state = ConnectionState.CONNECTED;

        static CuratorFramework connect(String server) {
            CuratorFramework curator = CuratorFrameworkFactory.newClient(server, new RetryForever(100));
            curator.start();
            return curator;
        }

        public static void main(String[] args) throws Exception {
            CuratorFramework curator = connect(args[0] + ":" + args[1]);
            curator.getConnectionStateListenable().addListener((client, next) -> state = next);
            new InterProcessMutex(curator, "/" + args[2]).acquire();
            System.out.println("acquired");
            System.in.read();
            ConnectionState afterThePause = state;
            System.out.println("state: " + afterThePause);
            System.exit(0);
        }
    }
}
