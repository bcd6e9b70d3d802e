package dev.holdfast.lock.zookeeper;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.tuple;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.LockProviders;
import dev.holdfast.lock.LockStatus;
import dev.holdfast.lock.ReleaseOutcome;
import dev.holdfast.lock.spi.AcquireResult;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.Inspection;
import dev.holdfast.lock.spi.LockBackend;
import dev.holdfast.lock.spi.support.NameHashing;
import dev.holdfast.lock.tck.internal.catalog.Profile;
import dev.holdfast.lock.tck.nodes.Link;
import dev.holdfast.lock.testing.Background;
import dev.holdfast.lock.testing.TestAttempt;
import dev.holdfast.lock.testing.Wait;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Supplier;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.retry.RetryOneTime;
import org.apache.curator.utils.ZookeeperFactory;
import org.apache.zookeeper.AsyncCallback;
import org.apache.zookeeper.CreateMode;
import org.apache.zookeeper.KeeperException;
import org.apache.zookeeper.Watcher;
import org.apache.zookeeper.ZooKeeper;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Tests the parent znodes and the wait queue on one healthy server. */
@Timeout(120)
class ZooKeeperLockIT extends SingleServerFixture {

    @Test
    void tokensRiseAfterTheParentIsRemoved() throws Exception {
        String x = name();
        try (LockClient client = open()) {
            long before = 0;
            for (int i = 0; i < 5; i++) {
                try (Lease lease = client.acquire(request(x))) {
                    List<String> nodes = server.admin(a -> a.getChildren("/holdfast/" + x, false));
                    assertThat(nodes.get(0)).endsWith("-lock-0000000000");
                    assertThat(lease.token()).isGreaterThan(before);
                    before = lease.token();
                }
                server.admin(admin -> {
                    try {
                        admin.delete("/holdfast/" + x, -1);
                    } catch (KeeperException.NoNodeException e) {
                        // The server removes empty parents itself, once a second.
                    }
                    return x;
                });
            }
        }
    }

    @Test
    @Tag("full")
    void manyLocksLeaveNoNodes() throws Exception {
        long before = metric("zk_znode_count");
        int threads = 16;
        ExecutorService pool = Executors.newFixedThreadPool(threads);
        try (LockClient client = open()) {
            List<Future<Boolean>> all = new ArrayList<>();
            for (int t = 0; t < threads; t++) {
                int thread = t;
                all.add(pool.submit(() -> {
                    for (int i = thread; i < Profile.current().rounds(2_000, 10_000); i += threads) {
                        client.acquire(request("once-" + i)).close();
                    }
                    return true;
                }));
            }
            for (Future<Boolean> one : all) {
                assertThat(one.get()).isTrue();
            }
            Wait.until("the parent znodes are removed", () -> metric("zk_znode_count") <= before + 1);
        } finally {
            pool.shutdownNow();
        }
    }

    /** Rule M4: a lock's parent znode is also the root of the namespace with the same name. */
    @Test
    void lockAndNamespaceWithTheSameNameAreIndependent() throws Exception {
        try (LockClient inner = open(uri("?namespace=both"));
                LockClient outer = open(uri("?namespace="))) {
            for (String name : List.of("0", "!", "x-lock-0000000000")) {
                try (Lease held = inner.acquire(request(name));
                        Lease outerLease = outer.acquire(request("both").waitUpTo(Duration.ofSeconds(1)))) {
                    assertThat(held.isHeld()).isTrue();
                    assertThat(outerLease.isHeld()).isTrue();
                }
            }
        }
    }

    @Test
    @Tag("full")
    void handoffCostIsIndependentOfTheQueueLength() throws Exception {
        double few = packetsPerGrant(5);
        double many = packetsPerGrant(25);
        System.out.printf("packets per grant: %.1f with 5 clients waiting, %.1f with 25%n", few, many);
        assertThat(many).isLessThan(9).isLessThan(few * 1.3 + 1);
    }

    private static double packetsPerGrant(int clients) throws Exception {
        String x = name();
        List<LockClient> all = new ArrayList<>();
        ExecutorService pool = Executors.newFixedThreadPool(clients);
        try (LockClient holder = open()) {
            for (int i = 0; i < clients; i++) {
                all.add(open());
            }
            Lease first = holder.acquire(request(x));
            long before = packets();
            List<Future<Boolean>> waiting = new ArrayList<>();
            for (LockClient client : all) {
                waiting.add(pool.submit(() -> {
                    client.acquire(request(x).waitForever()).close();
                    return true;
                }));
            }
            Wait.until(
                    "all clients are queued",
                    () -> server.admin(
                                    a -> a.getChildren("/holdfast/" + x, false).size())
                            == clients + 1);
            // The packets of the polling above and of idle sessions.
            long overhead = packets() - before - 3L * clients;
            first.close();
            for (Future<Boolean> one : waiting) {
                assertThat(one.get()).isTrue();
            }
            return (packets() - before - Math.max(0, overhead)) / (double) clients;
        } finally {
            pool.shutdownNow();
            all.forEach(LockClient::close);
        }
    }

    /** Repeated waits for one holder must not add a watch each, and closing the lock client removes the watch. */
    @Test
    void repeatedWaitsShareOneWatch() throws Exception {
        String x = name();
        AtomicInteger watches = new AtomicInteger();
        List<Supplier<List<String>>> left = new CopyOnWriteArrayList<>();
        ZookeeperFactory counting = (servers, timeout, watcher, readOnly) -> new ZooKeeper(servers, timeout, watcher) {
            {
                left.add(() -> getDataWatches().stream()
                        .filter(path -> path.contains(x))
                        .toList());
            }

            @Override
            public void getData(String path, Watcher watch, AsyncCallback.DataCallback callback, Object context) {
                // The holder is the first contender. Each waiter also watches its own znode.
                watches.addAndGet(path.endsWith("-lock-0000000000") ? 1 : 0);
                super.getData(path, watch, callback, context);
            }
        };
        try (CuratorFramework curator = CuratorFrameworkFactory.builder()
                        .connectString(server.servers())
                        .sessionTimeoutMs(3000)
                        .retryPolicy(new RetryOneTime(100))
                        .zookeeperFactory(counting)
                        .build();
                LockClient other = open()) {
            curator.start();
            try (LockClient client = on(curator);
                    Lease held = other.acquire(request(x))) {
                for (int i = 0; i < 5; i++) {
                    // Long enough for a busy server to respond.
                    assertThat(client.tryAcquire(request(x).waitUpTo(Duration.ofMillis(250))))
                            .isEmpty();
                }
                assertThat(watches).hasValue(1);
                assertThat(left)
                        .singleElement()
                        .satisfies(watched -> assertThat(watched.get()).hasSize(1));
                assertThat(held.isHeld()).isTrue();
                client.close();
                Wait.until("no watch is left", () -> left.get(0).get().isEmpty());
            }
        }
    }

    @Test
    void interruptsAtAnyMomentLeaveNoNode() throws Exception {
        String x = name();
        try (LockClient client = open();
                LockClient other = open()) {
            for (int round = 0; round < 60; round++) {
                CompletableFuture<Thread> running = new CompletableFuture<>();
                CompletableFuture<Void> interruptSent = new CompletableFuture<>();
                Lease before = round % 2 == 0 ? null : other.acquire(request(x));
                CompletableFuture<String> outcome = Background.start(() -> {
                    running.complete(Thread.currentThread());
                    try {
                        client.acquire(request(x)).close();
                    } catch (InterruptedException e) {
                        return "thrown";
                    }
                    interruptSent.join();
                    return Thread.interrupted() ? "granted" : "swallowed";
                });
                // Varies the instant of the interrupt.
                Wait.pass(Duration.ofNanos(round * 60_000L));
                running.join().interrupt();
                interruptSent.complete(null);
                assertThat(outcome.get(20, TimeUnit.SECONDS))
                        .isIn(before == null ? List.of("thrown", "granted") : List.of("thrown"));
                if (before != null) {
                    before.close();
                }
                other.acquire(request(x).waitUpTo(Duration.ofSeconds(20))).close();
            }
            Wait.until("no contender is left", () -> contenders(x) == 0);
        }
    }

    @Test
    void heldLocksAreListedByTheirNames() throws Exception {
        String options = "?namespace=listing";
        String longName = "\u00e9".repeat(100);
        Inspection inspection =
                (Inspection) new ZooKeeperLockProvider().open(LockOptions.parse(uri(options)), Wait.TIME);
        try (LockClient client = open(uri(options));
                LockClient otherNamespace = open();
                LockClient outer = open(uri("?namespace="))) {
            assertThat(inspection.heldLocks(Wait.inMillis(10_000))).contains(List.of());
            client.acquire(request("released")).close();
            List<Lease> leases = List.of(
                    client.acquire(request("sku:42/\u00fc")),
                    client.acquire(request("x-lock-0000000001")),
                    client.acquire(request(longName)),
                    otherNamespace.acquire(request(name())),
                    outer.acquire(request("listing")));
            assertThat(inspection.heldLocks(Wait.inMillis(10_000)).orElseThrow())
                    .extracting(
                            LockStatus::name,
                            status -> status.holder().orElseThrow().token().getAsLong())
                    .containsExactlyInAnyOrder(
                            tuple("sku:42/\u00fc", leases.get(0).token()),
                            tuple("x-lock-0000000001", leases.get(1).token()),
                            tuple(
                                    "sha256:" + NameHashing.sha256Hex(longName),
                                    leases.get(2).token()));
            leases.forEach(Lease::close);
        } finally {
            ((LockBackend) inspection).close();
        }
    }

    @Test
    void zkIsAnAliasOfTheScheme() throws Exception {
        try (LockClient alias = LockProviders.open(uri("").replace("zookeeper://", "zk://"));
                LockClient client = open();
                Lease held = alias.acquire(request(name()))) {
            assertThat(client.tryAcquire(request(held.name()))).isEmpty();
        }
    }

    /** A shared Curator client can repeat a create, which leaves a second znode with the same owner ID. */
    @Test
    void duplicateNodeDoesNotHideALossFromTheRelease() throws Exception {
        TestAttempt attempt = TestAttempt.of(name(), SESSION);
        String parent = "/holdfast/" + attempt.name();
        try (Link link = link();
                CuratorFramework curator = curator(20_000)) {
            LockBackend backend = new ZooKeeperLockProvider()
                    .open(LockOptions.parse("zookeeper://" + LockOptions.show(link.address())), Wait.TIME);
            try {
                link.hold();
                assertThatThrownBy(() -> backend.acquire(attempt, Wait.inMillis(100)))
                        .isInstanceOf(BackendException.class);
                link.mend();
                var granted = (AcquireResult.Granted) backend.acquire(attempt, Wait.inMillis(10_000));
                String held = curator.getChildren().forPath(parent).get(0);
                curator.create()
                        .withMode(CreateMode.EPHEMERAL_SEQUENTIAL)
                        .forPath(parent + "/" + attempt.id() + "-lock-");
                curator.delete().forPath(parent + "/" + held);

                assertThat(granted.hold().release(Wait.inMillis(10_000))).isEqualTo(ReleaseOutcome.NOT_HELD);
                assertThat(contenders(attempt.name())).isZero();
            } finally {
                backend.close();
            }
        }
    }
}
