package dev.holdfast.lock.zookeeper;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.LockRefusedException;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.spi.AcquireResult;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.LockBackend;
import dev.holdfast.lock.tck.nodes.Link;
import dev.holdfast.lock.testing.TestAttempt;
import dev.holdfast.lock.testing.Wait;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.retry.RetryOneTime;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Tests the limit on the total length of a session's znode paths (ZOOKEEPER-4306). */
@Timeout(120)
class ZooKeeperPathBudgetIT extends SingleServerFixture {
    /** With a name of 200 characters and an owner ID of 24, a znode costs 256 bytes: 24 fit into 1.5 * 4096. */
    private static final int CAPACITY = 24;

    private static String longName() {
        String name = name();
        return name + "n".repeat(200 - name.length());
    }

    private static LockBackend openBackend(String address) throws BackendException {
        return new ZooKeeperLockProvider()
                .open(
                        LockOptions.parse("zookeeper://" + address + "?session-timeout=30s&jute-maxbuffer=4096"),
                        Wait.TIME);
    }

    private static LockClient openOn(CuratorFramework curator, String juteMaxBuffer) {
        return LockClient.open(
                ZooKeeperLockProvider.on(curator),
                LockOptions.builder("zookeeper")
                        .option("jute-maxbuffer", juteMaxBuffer)
                        .build());
    }

    private static AcquireResult acquire(LockBackend backend, String name) throws Exception {
        return backend.acquire(TestAttempt.of(name), Wait.inMillis(10_000));
    }

    private static void assertFull(LockBackend backend) {
        assertThatThrownBy(() -> acquire(backend, longName()))
                .isInstanceOfSatisfying(
                        BackendException.class, e -> assertThat(e.kind()).isEqualTo(BackendException.Kind.REFUSED));
    }

    /** Acquires locks until the client refuses, and returns them. */
    private static List<Lease> fill(LockClient client) throws InterruptedException {
        List<Lease> leases = new ArrayList<>();
        while (leases.size() < 1000) {
            try {
                leases.add(client.acquire(LockRequest.of(longName())));
            } catch (LockRefusedException e) {
                assertThat(e).hasMessageContainingAll("jute.maxbuffer", "jute-maxbuffer");
                return leases;
            }
        }
        throw new AssertionError("The client never refused a lock");
    }

    @Test
    void queuedContendersCountUntilTheyLeave() throws Exception {
        LockBackend backend = openBackend(server.servers());
        try (LockClient holder = open("zookeeper://" + server.servers())) {
            List<AcquireResult.Place> places = new ArrayList<>();
            for (int i = 0; i < CAPACITY; i++) {
                String name = holder.acquire(LockRequest.of(longName())).name();
                places.add(((AcquireResult.Queued) acquire(backend, name)).place());
            }
            assertFull(backend);
            places.get(0).leave(Wait.inMillis(10_000));
            assertThat(acquire(backend, longName())).isInstanceOf(AcquireResult.Granted.class);
            assertFull(backend);
        } finally {
            backend.close();
        }
    }

    @Test
    void createsWithUnknownOutcomeCountUntilTheyAreAbandoned() throws Exception {
        try (Link link = link()) {
            LockBackend backend = openBackend(LockOptions.show(link.address()));
            try {
                List<TestAttempt> attempts = new ArrayList<>();
                link.hold();
                for (int i = 0; i < CAPACITY; i++) {
                    TestAttempt attempt = TestAttempt.of(longName());
                    attempts.add(attempt);
                    assertThatThrownBy(() -> backend.acquire(attempt, Wait.inMillis(10)))
                            .isInstanceOfSatisfying(
                                    BackendException.class,
                                    e -> assertThat(e.kind()).isEqualTo(BackendException.Kind.UNCLEAR));
                }
                assertFull(backend);
                link.mend();
                for (TestAttempt attempt : attempts) {
                    Wait.until("the attempt is abandoned", () -> backend.abandon(attempt, Wait.inMillis(10_000)));
                }
                for (int i = 0; i < CAPACITY; i++) {
                    assertThat(acquire(backend, longName())).isInstanceOf(AcquireResult.Granted.class);
                }
            } finally {
                backend.close();
            }
        }
    }

    @Test
    void releasedAndBusyLocksDoNotCount() throws Exception {
        try (LockClient client = open("zookeeper://" + server.servers() + "?jute-maxbuffer=4200&label=");
                LockClient other = open("zookeeper://" + server.servers());
                Lease busy = other.acquire(LockRequest.of(longName()))) {
            List<Lease> leases = fill(client);
            leases.forEach(Lease::close);
            for (int i = 0; i < CAPACITY; i++) {
                assertThat(client.tryAcquire(LockRequest.of(busy.name()))).isEmpty();
            }
            assertThat(fill(client)).isNotEmpty().hasSameSizeAs(leases);
        }
    }

    @Test
    void clientsOnOneCuratorShareTheLimitOfItsSession() throws Exception {
        try (CuratorFramework curator = curator(30_000);
                LockClient second = openOn(curator.usingNamespace("app"), "4096");
                LockClient raised = openOn(curator, "8192")) {
            try (LockClient first = openOn(curator, "4096")) {
                assertThat(fill(first)).isNotEmpty();
                assertThat(fill(second)).isEmpty();
                assertThat(fill(raised)).isNotEmpty().allSatisfy(Lease::close);
            }
            assertThat(fill(second)).isNotEmpty();
        }
    }

    @Test
    void chrootOfASharedCuratorCounts() throws Exception {
        String chroot = "/" + "c".repeat(1000);
        try (CuratorFramework root = curator(30_000);
                CuratorFramework curator = CuratorFrameworkFactory.newClient(
                        server.servers() + chroot, 30_000, 5000, new RetryOneTime(100))) {
            root.create().forPath(chroot);
            curator.start();
            try (LockClient client = openOn(curator, "4096")) {
                assertThat(fill(client)).hasSize(4);
            }
        }
    }

    /** A server cannot read an oversized close-session transaction back from its log, and fails to start. */
    @Test
    @Tag("full")
    void serverRestartsAfterAFullSessionEndsWithDefaultSettings() throws Exception {
        // A long namespace fills the session with a few hundred locks.
        String namespace = "n".repeat(5000);
        int held = 0;
        try (Ensemble own = Ensemble.start(1)) {
            CuratorFramework curator =
                    CuratorFrameworkFactory.newClient(own.servers(), 60_000, 5000, new RetryOneTime(100));
            curator.start();
            try (LockClient client = LockClient.open(
                    ZooKeeperLockProvider.on(curator.usingNamespace(namespace)),
                    LockOptions.builder("zookeeper")
                            .option("close-timeout", "0s")
                            .build())) {
                try (curator) {
                    for (; held < 450; held++) {
                        assertThat(client.acquire(LockRequest.of(name())).isHeld())
                                .isTrue();
                    }
                } catch (LockRefusedException e) {
                    assertThat(e).hasMessageContaining("jute-maxbuffer");
                }
            }
            own.nodes().get(0).kill();
            own.nodes().get(0).restart();
            try (LockClient client = Ensemble.open(own.servers(), Duration.ofSeconds(10))) {
                client.acquire(LockRequest.of("after")).close();
            }
        }
        assertThat(held).isBetween(300, 320);
    }
}
