package dev.holdfast.lock.zookeeper;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LeaseLoss;
import dev.holdfast.lock.LeaseState;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.LockUnavailableException;
import dev.holdfast.lock.spi.AcquireResult;
import dev.holdfast.lock.spi.Hold;
import dev.holdfast.lock.spi.LockBackend;
import dev.holdfast.lock.tck.nodes.Link;
import dev.holdfast.lock.testing.Background;
import dev.holdfast.lock.testing.TestAttempt;
import dev.holdfast.lock.testing.Wait;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.retry.RetryOneTime;
import org.apache.zookeeper.ZooKeeper;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests how leases depend on their session. */
@Timeout(120)
class ZooKeeperSessionIT extends SingleServerFixture {
    private static String shortSessionAt(String servers) {
        return "zookeeper://" + servers + "?session-timeout=" + SESSION.toMillis() + "ms";
    }

    @Test
    void endedSessionLosesEachLeaseOnceAndIsReplaced() throws Exception {
        try (CuratorFramework curator = curator(6000)) {
            LockClient client = LockClient.open(
                    ZooKeeperLockProvider.on(curator),
                    LockOptions.builder("zookeeper").build());
            try (LockClient other = open()) {
                List<LeaseLoss> losses = new CopyOnWriteArrayList<>();
                List<Lease> leases = new ArrayList<>();
                for (int i = 0; i < 5; i++) {
                    Lease lease = client.acquire(LockRequest.of("ended-" + i).lease(Duration.ofSeconds(6)));
                    lease.onLost(losses::add);
                    leases.add(lease);
                }
                Lease fixed = client.acquire(LockRequest.of("ended-fixed").fixedLease(Duration.ofSeconds(60)));
                fixed.onLost(losses::add);
                leases.add(fixed);
                assertThat(fixed.remaining()).isLessThan(Duration.ofSeconds(4));
                ZooKeeper handle = curator.getZookeeperClient().getZooKeeper();
                long session = handle.getSessionId();
                try (ZooKeeper twin =
                        new ZooKeeper(server.servers(), 6000, event -> {}, session, handle.getSessionPasswd())) {
                    Wait.until(
                            "the session is taken over", () -> twin.getState().isConnected());
                }
                Wait.until("all leases are lost", () -> losses.size() == 6);
                assertThat(leases).allSatisfy(l -> assertThat(l.isHeld()).isFalse());
                assertThat(losses).allSatisfy(l -> assertThat(l.cause()).isEqualTo(LeaseLoss.Cause.SESSION_ENDED));
                Lease theirs = other.acquire(request("ended-0"));
                assertThat(theirs.token()).isGreaterThan(leases.get(0).token());
                try (Lease again = client.acquire(LockRequest.of("ended-1").lease(Duration.ofSeconds(6)))) {
                    assertThat(again.token()).isGreaterThan(leases.get(1).token());
                    assertThat(curator.getZookeeperClient().getZooKeeper().getSessionId())
                            .isNotEqualTo(session);
                }
                client.close();
                assertThat(losses).hasSize(6);
            }
        }
    }

    @Test
    @Tag("full")
    void holderThatDiesDuringAnOutageBlocksForOneMoreTimeout() throws Exception {
        String x = name();
        try (Link link = link();
                LockClient other = open(shortSessionAt(server.servers()))) {
            LockClient dead = open(shortSessionAt(LockOptions.show(link.address())) + "&close-timeout=0s");
            Lease held = dead.acquire(request(x));
            server.nodes().get(0).kill();
            link.cut();
            // The outage outlasts the session timeout.
            Wait.pass(SESSION.plusSeconds(1));
            assertThat(held.isHeld()).isFalse();
            dead.close();
            server.nodes().get(0).restart();
            long restarted = Wait.TIME.nanoTime();
            other.acquire(request(x).waitUpTo(Duration.ofSeconds(20))).close();
            assertThat(Wait.since(restarted)).isLessThan(Wait.limit(restarted, SESSION.plusSeconds(3)));
        }
    }

    /** Without evidence of the new connection, the lease would be capped by the last request before the outage. */
    @ParameterizedTest(name = "shared Curator: {0}")
    @ValueSource(booleans = {false, true})
    @Tag("full")
    void firstAttemptAfterALongOutageIsGranted(boolean shared) throws Exception {
        try (Link link = link();
                CuratorFramework curator = CuratorFrameworkFactory.newClient(
                        LockOptions.show(link.address()), 3000, 2000, new RetryOneTime(100))) {
            if (shared) {
                curator.start();
            }
            try (LockClient client = shared ? on(curator) : open(shortSessionAt(LockOptions.show(link.address())))) {
                link.cut();
                Wait.pass(SESSION.plusSeconds(1));
                link.mend();
                Wait.until("the client has reconnected", () -> isConnected(client));
                assertThat(client.tryAcquire(request(name()))).isPresent();
            }
        }
    }

    private static boolean isConnected(LockClient client) throws InterruptedException {
        try {
            return client.inspect("any").isPresent();
        } catch (LockUnavailableException e) {
            return false;
        }
    }

    @Test
    @Tag("full")
    void oneWriteRenewsAllLeases() throws Exception {
        try (LockClient client = open(shortSessionAt(server.servers()))) {
            List<Lease> leases = new ArrayList<>();
            for (int i = 0; i < 100; i++) {
                leases.add(client.acquire(request("renewed-" + i)));
            }
            Wait.pass(SESSION.dividedBy(2));
            long before = packets();
            Wait.pass(SESSION.multipliedBy(2));
            long packets = packets() - before;
            System.out.printf("packets in two session timeouts with 100 leases: %d%n", packets);
            // Up to five renewals and five heartbeats per timeout, plus a probe and the mntr command.
            assertThat(packets).isLessThan(30);
            assertThat(leases).allSatisfy(lease -> assertThat(lease.isHeld()).isTrue());
        }
    }

    @Test
    void renewedLeaseAboveTheSessionTimeoutIsRefused() throws Exception {
        try (LockClient client = open(shortSessionAt(server.servers()))) {
            assertThatThrownBy(() -> client.acquire(LockRequest.of("x").lease(SESSION.plusMillis(1))))
                    .isInstanceOf(IllegalArgumentException.class)
                    .hasMessageContaining("3001 ms")
                    .hasMessageContaining("3000 ms")
                    .hasMessageContaining("session-timeout");
            try (Lease lease = client.acquire(LockRequest.of("x").lease(Duration.ofMillis(1)))) {
                assertThat(lease.duration()).isEqualTo(SESSION);
                assertThat(lease.remaining()).isLessThanOrEqualTo(Duration.ofSeconds(2));
            }
        }
    }

    @Test
    @Tag("full")
    void fixedLeaseMayExceedTheSessionTimeout() throws Exception {
        try (LockClient client = open(shortSessionAt(server.servers()));
                LockClient other = open()) {
            long from = Wait.TIME.nanoTime();
            Lease lease = client.acquire(LockRequest.of("fixed").fixedLease(Duration.ofSeconds(5)));
            Wait.pass(Duration.ofMillis(4500));
            assertThat(lease.isHeld()).isTrue();
            other.acquire(request("fixed")).close();
            assertThat(Wait.since(from)).isBetween(Duration.ofMillis(4900), Wait.limit(from, Duration.ofMillis(5600)));
            assertThat(lease.state()).isEqualTo(LeaseState.LOST);
        }
    }

    @Test
    void shortLeaseStartsAtAFreshWriteAfterWaiting() throws Exception {
        String x = name();
        try (LockClient client = open("zookeeper://" + server.servers() + "?session-timeout=30s");
                LockClient other = open()) {
            Lease held = other.acquire(request(x));
            CompletableFuture<Lease> waiting =
                    Background.start(() -> client.acquire(LockRequest.of(x).fixedLease(Duration.ofMillis(200))));
            Wait.until("the waiter is queued", () -> contenders(x) == 2);
            long queuedToken = server.admin(a -> {
                List<String> nodes = ZooKeeperNames.sortedBySequence(a.getChildren("/holdfast/" + x, false));
                return a.exists("/holdfast/" + x + "/" + nodes.get(1), false).getCzxid();
            });
            // Longer than the lease, but much shorter than the validity of a renewed lease.
            Wait.pass(Duration.ofMillis(300));
            held.close();
            assertThat(waiting.get(20, TimeUnit.SECONDS).token()).isEqualTo(queuedToken);
        }
    }

    private static Hold granted(LockBackend backend, String name) throws Exception {
        return ((AcquireResult.Granted) backend.acquire(TestAttempt.of(name), Wait.inMillis(10_000))).hold();
    }

    @Test
    void lockThatIsLeftToExpireOutlastsItsClientUntilTheSessionTimesOut() throws Exception {
        String x = name();
        Duration remaining = SESSION.dividedBy(2);
        try (LockClient other = open()) {
            LockBackend backend =
                    new ZooKeeperLockProvider().open(LockOptions.parse(shortSessionAt(server.servers())), Wait.TIME);
            Hold hold = granted(backend, x);
            long from = Wait.TIME.nanoTime();

            assertThat(hold.expireAfter(remaining, Wait.inMillis(10_000))).isTrue();
            backend.close();

            other.acquire(request(x).waitUpTo(Duration.ofSeconds(30))).close();
            assertThat(Wait.since(from)).isGreaterThanOrEqualTo(remaining);
        }
    }

    @ParameterizedTest(name = "shared Curator: {0}")
    @ValueSource(booleans = {false, true})
    void lockIsNotLeftToASessionThatEndsTooEarlyOrNever(boolean shared) throws Exception {
        String x = name();
        try (CuratorFramework curator = curator(60_000)) {
            LockBackend backend = shared
                    ? ZooKeeperLockProvider.on(curator)
                            .open(LockOptions.builder("zookeeper").build(), Wait.TIME)
                    : new ZooKeeperLockProvider()
                            .open(
                                    LockOptions.parse("zookeeper://" + server.servers() + "?session-timeout=60s"),
                                    Wait.TIME);
            Duration remaining = Duration.ofSeconds(shared ? 1 : 61);

            assertThat(granted(backend, x).expireAfter(remaining, Wait.inMillis(10_000)))
                    .isFalse();
            backend.close();

            Wait.until("the znode is deleted", () -> contenders(x) == 0);
        }
    }

    @ParameterizedTest(name = "shared Curator: {0}")
    @ValueSource(booleans = {false, true})
    void lockOfABodyThatOutlastsTheCloseTimeoutStaysOnlyInAnOwnedSession(boolean shared) throws Exception {
        String x = name();
        CompletableFuture<Lease> running = new CompletableFuture<>();
        CompletableFuture<Boolean> testEnded = new CompletableFuture<>();
        try (CuratorFramework curator = curator(60_000)) {
            LockClient closing = shared ? on(curator) : open(uri("?close-timeout=100ms"));
            var unused = Background.start(() -> closing.call(request(x), lease -> {
                running.complete(lease);
                return testEnded.join();
            }));
            Lease held = running.get(20, TimeUnit.SECONDS);

            closing.close();

            assertThat(held.isHeld()).isFalse();
            if (shared) {
                Wait.until("the znode is deleted", () -> contenders(x) == 0);
            } else {
                assertThat(contenders(x)).isOne();
            }
        } finally {
            testEnded.complete(true);
        }
    }
}
