package dev.holdfast.lock.zookeeper;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.LockUnavailableException;
import dev.holdfast.lock.spi.AcquireResult;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.LockBackend;
import dev.holdfast.lock.tck.nodes.Link;
import dev.holdfast.lock.testing.Background;
import dev.holdfast.lock.testing.TestAttempt;
import dev.holdfast.lock.testing.Wait;
import java.net.ServerSocket;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.List;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.retry.RetryOneTime;
import org.apache.zookeeper.CreateMode;
import org.apache.zookeeper.ZooDefs;
import org.apache.zookeeper.ZooKeeper;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Tests clients whose connection is reset or loses a response. */
@Timeout(120)
class ZooKeeperConnectionIT extends SingleServerFixture {

    @Test
    @Tag("full")
    void leaseSurvivesAReconnectPastUnresponsiveServers() throws Exception {
        try (Link link = Link.to(() -> server.nodes().get(0).address());
                // These accept connections but never respond.
                ServerSocket silent = new ServerSocket(0);
                ServerSocket another = new ServerSocket(0);
                LockClient client = open("zookeeper://" + LockOptions.show(link.address()) + ",127.0.0.1:"
                        + silent.getLocalPort() + ",127.0.0.1:" + another.getLocalPort()
                        + "?session-timeout=12s&operation-timeout=10s")) {
            Lease held = client.acquire(request(name()).lease(Duration.ofSeconds(12)));
            link.cut();
            link.mend();
            long validUntil = Wait.in(held.remaining());
            Wait.until("the lease is renewed", () -> {
                assertThat(held.isHeld()).isTrue();
                return Wait.in(held.remaining()) - validUntil
                        > Duration.ofMillis(500).toNanos();
            });
            held.close();
        }
    }

    @Test
    void nodeIsRecoveredAfterALostCreateResponse() throws Exception {
        String lock = name();
        try (Link link = Link.to(() -> server.nodes().get(0).address())) {
            String at = LockOptions.show(link.address());
            try (LockClient client = open("zookeeper://" + at + "?session-timeout=4s&operation-timeout=500ms")) {
                client.acquire(ANY).close();
                link.dropNextReply();
                try (Lease lease = client.acquire(request(lock).waitUpTo(Duration.ofSeconds(15)))) {
                    List<String> nodes = server.admin(a -> a.getChildren("/holdfast/" + lock, false));
                    assertThat(nodes).hasSize(1);
                    assertThat(lease.token())
                            .isEqualTo(server.admin(a -> a.exists("/holdfast/" + lock + "/" + nodes.get(0), false))
                                    .getCzxid());
                    assertThat(link.droppedBytes()).isPositive();
                }
            }
        }
    }

    @Test
    void nodeOfAFormerSessionIsDeletedNotAdopted() throws Exception {
        TestAttempt attempt = TestAttempt.of(name(), Duration.ofSeconds(1));
        String parent = "/holdfast/" + attempt.name();
        try (Link link = Link.to(() -> server.nodes().get(0).address());
                ZooKeeper former = new ZooKeeper(server.servers(), 5000, event -> {})) {
            LockBackend backend = new ZooKeeperLockProvider()
                    .open(
                            LockOptions.parse(
                                    "zookeeper://" + LockOptions.show(link.address()) + "?session-timeout=4s"),
                            Wait.TIME);
            link.dropNextReply();
            assertThatThrownBy(() -> backend.acquire(attempt, Wait.in(Duration.ofMillis(500))))
                    .isInstanceOfSatisfying(
                            BackendException.class, e -> assertThat(e.kind()).isEqualTo(BackendException.Kind.UNCLEAR));
            Wait.until(
                    "the former session is connected", () -> former.getState().isConnected());
            createParents(former, parent);
            for (String child : former.getChildren(parent, false)) {
                former.delete(parent + "/" + child, -1);
            }
            String planted = former.create(
                    parent + "/" + attempt.id() + "-lock-",
                    attempt.id().getBytes(StandardCharsets.US_ASCII),
                    ZooDefs.Ids.OPEN_ACL_UNSAFE,
                    CreateMode.EPHEMERAL_SEQUENTIAL);
            long token = former.exists(planted, false).getCzxid();
            link.mend();
            CompletableFuture<AcquireResult> result = new CompletableFuture<>();
            Wait.until("the lock is granted", () -> {
                try {
                    result.complete(backend.acquire(attempt, Wait.in(Duration.ofSeconds(1))));
                    return true;
                } catch (BackendException e) {
                    return false;
                }
            });
            assertThat(result.join())
                    .isInstanceOfSatisfying(
                            AcquireResult.Granted.class,
                            granted -> assertThat(granted.hold().token().getAsLong())
                                    .isGreaterThan(token));
            assertThat(former.exists(planted, false)).isNull();
            backend.close();
        }
    }

    private static void createParents(ZooKeeper admin, String parent) throws Exception {
        for (int end = parent.indexOf('/', 1); ; end = parent.indexOf('/', end + 1)) {
            String path = end < 0 ? parent : parent.substring(0, end);
            if (admin.exists(path, false) == null) {
                admin.create(path, new byte[0], ZooDefs.Ids.OPEN_ACL_UNSAFE, CreateMode.CONTAINER);
            }
            if (end < 0) {
                return;
            }
        }
    }

    /** The shared session outlives the lock client, and would keep the znode. */
    @Test
    void nodeOfALostCreateIsDeletedAfterTheLockClientCloses() throws Exception {
        String lock = name();
        try (Link link = link();
                CuratorFramework curator = CuratorFrameworkFactory.newClient(
                        LockOptions.show(link.address()), 30_000, 2000, new RetryOneTime(100))) {
            curator.start();
            try (LockClient other = open();
                    LockClient client = on(curator);
                    Lease held = other.acquire(request(lock))) {
                client.acquire(LockRequest.of("any")).close();
                link.dropNextReply();
                assertThatThrownBy(() -> client.tryAcquire(LockRequest.of(lock)))
                        .isInstanceOf(LockUnavailableException.class);
                assertThat(contenders(lock)).isEqualTo(2);
                assertThat(held.isHeld()).isTrue();
            }
            link.mend();
            Wait.until("no contender is left", () -> contenders(lock) == 0);
        }
    }

    @Test
    void connectionResetsWhileWaitingLeaveNoNode() throws Exception {
        String lock = name();
        try (Link link = link();
                LockClient client = open(link, "");
                LockClient other = open()) {
            Lease held = other.acquire(request(lock));
            CompletableFuture<Lease> waiting =
                    Background.start(() -> client.acquire(request(lock).waitUpTo(Duration.ofSeconds(60))));
            for (int i = 0; i < 3; i++) {
                Wait.until("the waiter is queued", () -> contenders(lock) == 2);
                link.cut();
                Wait.until("the connection is closed", () -> link.connections() == 0);
                link.mend();
                Wait.until("the client has reconnected", () -> link.connections() > 0);
            }
            assertThat(waiting).isNotDone();
            held.close();
            waiting.get(10, TimeUnit.SECONDS).close();
            assertThat(contenders(lock)).isZero();
            other.acquire(request(lock)).close();
        }
    }

    @Test
    @Tag("full")
    void randomResetsEndAsGrantedOrUnavailable() throws Exception {
        String lock = name();
        Random random = new Random(11);
        int granted = 0;
        try (Link link = link();
                LockClient client = open(link, "&operation-timeout=500ms")) {
            for (int round = 0; round < 12; round++) {
                Duration delay = Duration.ofMillis(random.nextInt(20));
                Duration outage = Duration.ofMillis(random.nextInt(500));
                Wait.TIME.execute(() -> {
                    try {
                        Wait.pass(delay);
                        link.cut();
                        Wait.pass(outage);
                    } catch (InterruptedException e) {
                        Thread.currentThread().interrupt();
                    } finally {
                        link.mend();
                    }
                });
                for (int i = 0; i < 5; i++) {
                    try (Lease lease = client.acquire(request(lock).waitUpTo(Duration.ofSeconds(3)))) {
                        assertThat(lease.token()).isPositive();
                        granted++;
                    } catch (LockUnavailableException e) {
                        assertThat(e).hasMessageContaining(lock);
                    }
                }
            }
            assertThat(granted).isPositive();
            Wait.until("no contender is left", () -> contenders(lock) == 0);
        }
    }

    /** ZooKeeper's own read timeout is 40 s here. */
    @Test
    void acquireSucceedsAfterTheConnectionIsSilentlyDropped() throws Exception {
        try (Link link = link();
                LockClient client = open("zookeeper://" + LockOptions.show(link.address()) + "?session-timeout=60s");
                Lease held = client.acquire(LockRequest.of(name()))) {
            link.dropNextReply();
            client.acquire(LockRequest.of(name()).waitUpTo(Duration.ofSeconds(10)))
                    .close();
            assertThat(held.isHeld()).isTrue();
        }
    }

    /** The waiter sends no request of its own, and ZooKeeper's own read timeout is 20 s. */
    @Test
    @Tag("full")
    void waiterIsGrantedAfterItsConnectionIsSilentlyDropped() throws Exception {
        String lock = name();
        try (Link link = link();
                LockClient client = open("zookeeper://" + LockOptions.show(link.address()));
                LockClient other = open()) {
            Lease held = other.acquire(request(lock));
            long watches = metric("zk_watch_count");
            CompletableFuture<Lease> waiting =
                    Background.start(() -> client.acquire(LockRequest.of(lock).waitUpTo(Duration.ofSeconds(12))));
            Wait.until("the waiter watches the holder", () -> metric("zk_watch_count") > watches);
            link.dropNextReply();
            held.close();
            try (Lease lease = waiting.get()) {
                assertThat(lease.isHeld()).isTrue();
            }
        }
    }
}
