package dev.holdfast.lock.zookeeper;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.lock.Fault;
import dev.holdfast.lock.Fencing;
import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockGuarantees;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.Property;
import dev.holdfast.lock.Require;
import dev.holdfast.lock.Safety;
import dev.holdfast.lock.spi.AcquireResult;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.Inspection;
import dev.holdfast.lock.spi.LockBackend;
import dev.holdfast.lock.spi.TimeSource;
import dev.holdfast.lock.tck.nodes.Link;
import dev.holdfast.lock.tck.nodes.Node;
import dev.holdfast.lock.testing.TestAttempt;
import dev.holdfast.lock.testing.Wait;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.Arrays;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.retry.RetryOneTime;
import org.apache.zookeeper.ZooDefs;
import org.apache.zookeeper.data.ACL;
import org.apache.zookeeper.data.Id;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests that the reported guarantees follow the servers' configuration and versions, and the addresses that the client knows. */
@Timeout(120)
class ZooKeeperGuaranteesIT {
    private static final Duration SESSION = Duration.ofSeconds(20);
    private static final Id SUPERUSER = new Id("digest", "super:D/InIHSb7yEEbrWz8b9l71RjZJU=");

    private static Ensemble ensemble;

    @BeforeAll
    static void start() {
        ensemble = Ensemble.start(3, container -> {
            container.withEnv(
                    "SERVER_JVMFLAGS",
                    container.getEnvMap().get("SERVER_JVMFLAGS")
                            + " -Dzookeeper.DigestAuthenticationProvider.superDigest=" + SUPERUSER.getId());
            if ("3".equals(container.getEnvMap().get("ZOO_MY_ID"))) {
                // Servers disagree like this during a rolling configuration change.
                container.withEnv("ZOO_CFG_EXTRA", "maxSessionTimeout=3000 dataLogDir=/data/log");
            }
        });
    }

    @AfterAll
    static void stop() {
        ensemble.close();
    }

    @AfterEach
    void makeConfigReadable() {
        setConfigReader(ZooDefs.Ids.ANYONE_ID_UNSAFE);
    }

    /** Writes through the server that all clients of this test use, so that they see the change at once. */
    private static void setConfigReader(Id reader) {
        try (CuratorFramework admin = CuratorFrameworkFactory.builder()
                .connectString(address(0))
                .ensembleTracker(false)
                .authorization("digest", "super:test".getBytes(StandardCharsets.UTF_8))
                .retryPolicy(new RetryOneTime(100))
                .build()) {
            admin.start();
            admin.setACL()
                    .withACL(Arrays.asList(new ACL(ZooDefs.Perms.READ, reader)))
                    .forPath(ZooDefs.CONFIG_NODE);
        } catch (Exception e) {
            throw new IllegalStateException(e);
        }
    }

    private static String address(int server) {
        return LockOptions.show(ensemble.nodes().get(server).address());
    }

    @Test
    void progressIsClaimedOnlyIfTheUriNamesEnoughServers() {
        try (LockClient one = Ensemble.open(address(0), SESSION);
                LockClient two = Ensemble.open(address(0) + "," + address(1), SESSION)) {
            assertThat(one.guarantees().progress()).containsExactly(Fault.SERVER_RESTART);
            assertThat(one.guarantees().toleratedNodeLosses()).isEqualTo("none");
            assertThat(one.guarantees().safety()).isEqualTo(Safety.CORRECTNESS);
            assertThat(two.guarantees().survives(Property.PROGRESS, Fault.NODE_LOSS))
                    .isTrue();
            assertThat(two.guarantees().toleratedNodeLosses()).isEqualTo("1 of 3");
        }
    }

    @Test
    void deadHolderBoundIsReportedWithItsCondition() {
        try (LockClient client = Ensemble.open(address(0) + "," + address(1), SESSION)) {
            assertThat(client.guarantees().orphanBound()).isEqualTo(Duration.ofSeconds(30));
            assertThat(client.assumptions())
                    .anySatisfy(assumption -> assertThat(assumption).contains("election", "30000 ms"));
        }
    }

    @Test
    void versionIsAssumedOnlyForServersThatTheUriOmits() throws Exception {
        try (LockClient all = Ensemble.open(ensemble.servers(), SESSION);
                LockClient two = Ensemble.open(address(0) + "," + address(1), SESSION)) {
            Wait.until("all versions are read", () -> !assumes(all, "version is unknown"));
            Wait.until("two versions are read", () -> assumes(two, "2 of the servers reported a version"));
        }
    }

    /** An opening that waited for the operation timeout would exceed the test's time limit. */
    @Test
    void silentStatusCommandDelaysNoGrantAndItsLateResponseCounts() throws Exception {
        try (StatusRelay relay = new StatusRelay(ensemble.nodes().get(0).address());
                LockClient client = LockClient.open(
                        new ZooKeeperLockProvider(),
                        LockOptions.parse("zookeeper://" + LockOptions.show(relay.address()) + "?operation-timeout=3m"),
                        Require.correctness());
                Lease lease = client.acquire(LockRequest.of("unknown-version"))) {
            assertThat(assumes(client, "version is unknown")).isTrue();

            relay.respondWithVersion("3.9.3");

            Wait.until("the lease is lost", () -> !lease.isHeld());
            assertThat(client.guarantees().safety()).isEqualTo(Safety.EFFICIENCY);
        }
    }

    @Test
    void versionIsReadAgainAfterAReconnectAndOutlastsAnOutage() throws Exception {
        try (StatusRelay relay = new StatusRelay(ensemble.nodes().get(0).address());
                Link link = Link.to(relay::address);
                LockClient client = open(LockOptions.show(link.address()), SESSION)) {
            relay.respondWithVersion("3.9.3");
            link.dropConnections();
            Wait.until("the guarantees are lowered", () -> client.guarantees().safety() == Safety.EFFICIENCY);

            relay.respond("This ZooKeeper instance is not currently serving requests\n");
            int commands = relay.commands();
            link.dropConnections();
            Wait.until("the client has asked again", () -> relay.commands() > commands);
            client.acquire(LockRequest.of("outage").waitUpTo(SESSION)).close();
            assertThat(client.guarantees().safety()).isEqualTo(Safety.EFFICIENCY);

            relay.respondWithVersion("3.9.4");
            link.dropConnections();
            Wait.until("the guarantees are back", () -> client.guarantees().safety() == Safety.CORRECTNESS);
        }
    }

    private static boolean assumes(LockClient client, String text) {
        return client.assumptions().stream().anyMatch(assumption -> assumption.contains(text));
    }

    private static LockClient open(String server, Duration session) {
        return LockClient.open(
                new ZooKeeperLockProvider(),
                LockOptions.parse("zookeeper://" + server + "?session-timeout=" + session.toSeconds() + "s"));
    }

    @Test
    void leaseEndsWhenTheSessionMovesToAServerWithAShorterTimeout() throws Exception {
        Node strict = ensemble.nodes().get(2);
        Node first = ensemble.nodes().get(0);
        AtomicBoolean moved = new AtomicBoolean();
        try (Link link = Link.to(() -> (moved.get() ? strict : first).address());
                LockClient ours = open(LockOptions.show(link.address()), SESSION);
                LockClient other = open(address(1), Duration.ofSeconds(4))) {
            Lease held = ours.acquire(LockRequest.of("x").lease(SESSION));
            assertThat(held.remaining()).isGreaterThan(Duration.ofSeconds(10));
            moved.set(true);
            link.cut();
            link.mend();
            ours.acquire(LockRequest.of("y").fixedLease(Duration.ofSeconds(2))).close();
            assertThat(Ensemble.command(strict.published(), "cons")).contains("sid=0x");
            link.hold();
            try (Lease next = other.acquire(
                    LockRequest.of("x").lease(Duration.ofSeconds(4)).waitUpTo(Duration.ofSeconds(30)))) {
                assertThat(held.isHeld()).isFalse();
                assertThat(next.token()).isGreaterThan(held.token());
            }
            link.mend();
        }
    }

    private static CuratorFramework sharedCurator(String address, Duration session) {
        CuratorFramework curator = CuratorFrameworkFactory.builder()
                .connectString(address)
                .sessionTimeoutMs((int) session.toMillis())
                .ensembleTracker(false)
                .retryPolicy(new RetryOneTime(100))
                .build();
        curator.start();
        return curator;
    }

    @Test
    void sharedSessionGrantsAtOnceButWithholdsExclusionClaims() throws Exception {
        try (CuratorFramework curator = sharedCurator(address(0), Duration.ofSeconds(60));
                LockClient client = LockClient.open(
                        ZooKeeperLockProvider.on(curator),
                        LockOptions.builder("zookeeper").build(),
                        Require.correctness());
                Lease lease = client.acquire(LockRequest.of("first"))) {
            assertThat(lease.isHeld()).isTrue();
            assertThat(client.guarantees().faults(Property.EXCLUSION))
                    .contains(Fault.CLIENT_CRASH)
                    .doesNotContain(Fault.CLIENT_PAUSE, Fault.NODE_LOSS, Fault.NODE_PARTITION);
            assertThat(client.guarantees().safety()).isEqualTo(Safety.CORRECTNESS);
        }
    }

    @Test
    void sharedSessionEarnsExclusionClaimsOnlyWhileItReachesTheLeader() throws Exception {
        Duration session = Duration.ofSeconds(8);
        try (Link link = Link.to(() -> ensemble.nodes().get(0).address());
                CuratorFramework curator = sharedCurator(LockOptions.show(link.address()), session);
                LockClient client = LockClient.open(
                        ZooKeeperLockProvider.on(curator),
                        LockOptions.builder("zookeeper").build())) {
            link.hold();
            Wait.pass(session.dividedBy(3));
            LockGuarantees cutOff = client.guarantees();
            link.mend();
            assertThat(cutOff.survives(Property.EXCLUSION, Fault.NODE_PARTITION))
                    .isFalse();
            Wait.until(
                    "the claims are earned",
                    () -> client.guarantees()
                            .faults(Property.EXCLUSION)
                            .equals(client.declared().faults(Property.EXCLUSION)));
        }
    }

    @Test
    void openOnASharedSessionWaitsForRequiredExclusionClaims() {
        Duration session = Duration.ofSeconds(4);
        LockOptions options = LockOptions.builder("zookeeper").build();
        Require required = Require.survives(Property.EXCLUSION, Fault.NODE_PARTITION);
        try (CuratorFramework curator = sharedCurator(address(0), session)) {
            long earliest = Wait.in(session.dividedBy(4));
            try (LockClient client = LockClient.open(ZooKeeperLockProvider.on(curator), options, required)) {
                assertThat(Wait.TIME.nanoTime() - earliest).isPositive();
                assertThat(client.guarantees().faults(Property.EXCLUSION)).contains(Fault.NODE_PARTITION);
            }
        }
    }

    @ParameterizedTest(name = "shared Curator: {0}")
    @ValueSource(booleans = {false, true})
    void noLockIsGrantedOnAProbeFromBeforeAReconnect(boolean shared) throws Exception {
        try (Link link = Link.to(() -> ensemble.nodes().get(0).address());
                CuratorFramework curator = CuratorFrameworkFactory.builder()
                        .connectString(LockOptions.show(link.address()))
                        .ensembleTracker(false)
                        .retryPolicy(new RetryOneTime(100))
                        .build()) {
            if (shared) {
                curator.start();
            }
            GatedTime time = new GatedTime();
            LockBackend backend = shared
                    ? ZooKeeperLockProvider.on(curator)
                            .open(LockOptions.builder("zookeeper").build(), time)
                    : new ZooKeeperLockProvider()
                            .open(LockOptions.parse("zookeeper://" + LockOptions.show(link.address())), time);
            try {
                time.gate = new CompletableFuture<>();
                link.cut();
                setConfigReader(SUPERUSER);
                link.mend();
                Wait.until("the client has reconnected", () -> {
                    try {
                        return ((Inspection) backend)
                                .inspect("x", Wait.inMillis(1000))
                                .holder()
                                .isEmpty();
                    } catch (BackendException e) {
                        return false;
                    }
                });
                TestAttempt attempt = TestAttempt.of("reconnect-" + shared);
                assertThatThrownBy(() -> backend.acquire(attempt, Wait.inMillis(1500)))
                        .isInstanceOf(BackendException.class);
                time.gate.complete(null);
                assertThat(backend.acquire(attempt, Wait.inMillis(20_000))).isInstanceOf(AcquireResult.Granted.class);
                assertThat(backend.observed().effective().fencing()).isEqualTo(Fencing.ORDERED);
            } finally {
                backend.close();
            }
        }
    }

    /** A time source that holds back background tasks, such as probes, until its gate is completed. */
    private static final class GatedTime implements TimeSource {
        volatile CompletableFuture<Void> gate = CompletableFuture.completedFuture(null);

        @Override
        public long nanoTime() {
            return Wait.TIME.nanoTime();
        }

        @Override
        public Timer schedule(Runnable task, long atNanos) {
            return Wait.TIME.schedule(task, atNanos);
        }

        @Override
        public void execute(Runnable task) {
            var unused = gate.thenRunAsync(task, Wait.TIME::execute);
        }

        @Override
        public boolean await(CompletableFuture<?> signal, long deadline) throws InterruptedException {
            return Wait.TIME.await(signal, deadline);
        }
    }

    @Test
    @Tag("full")
    void configurationChangeIsNoticedWithoutAReconnect() throws Exception {
        try (LockClient client = Ensemble.open(address(0), SESSION)) {
            assertThat(client.guarantees().fencing()).isEqualTo(Fencing.DURABLE);
            setConfigReader(SUPERUSER);
            Wait.until("the guarantees are lowered", () -> client.guarantees().fencing() == Fencing.ORDERED);
        }
    }
}
