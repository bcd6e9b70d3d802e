package dev.holdfast.lock.zookeeper;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LeaseState;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.LockUnavailableException;
import dev.holdfast.lock.spi.AcquireResult;
import dev.holdfast.lock.spi.Hold;
import dev.holdfast.lock.spi.HoldState;
import dev.holdfast.lock.spi.LockBackend;
import dev.holdfast.lock.tck.nodes.Link;
import dev.holdfast.lock.testing.Background;
import dev.holdfast.lock.testing.TestAttempt;
import dev.holdfast.lock.testing.Wait;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.framework.recipes.locks.InterProcessMutex;
import org.apache.curator.retry.RetryOneTime;
import org.apache.curator.utils.ZookeeperFactory;
import org.apache.zookeeper.AsyncCallback;
import org.apache.zookeeper.CreateMode;
import org.apache.zookeeper.KeeperException;
import org.apache.zookeeper.Op;
import org.apache.zookeeper.ZooKeeper;
import org.apache.zookeeper.data.ACL;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Tests locks on an application's Curator client, and next to Curator's own mutex. */
@Timeout(120)
class ZooKeeperCuratorIT extends SingleServerFixture {

    @Test
    void lockAndInterProcessMutexExcludeEachOther() throws Exception {
        String x = name();
        ExecutorService thread = Executors.newSingleThreadExecutor();
        try (CuratorFramework curator = curator(5000);
                LockClient client = open()) {
            InterProcessMutex mutex = new InterProcessMutex(curator, "/holdfast/" + x);
            thread.submit(() -> {
                        mutex.acquire();
                        return true;
                    })
                    .get();
            assertThat(client.tryAcquire(request(x))).isEmpty();
            assertThat(client.tryAcquire(request(x).waitUpTo(Duration.ofMillis(300))))
                    .isEmpty();
            CompletableFuture<Lease> waiting = Background.start(() -> client.acquire(request(x)));
            Wait.until(
                    "the lock client is queued",
                    () -> server.admin(
                            a -> a.getChildren("/holdfast/" + x, false).size() == 2));
            assertThat(waiting).isNotDone();
            thread.submit(() -> {
                        mutex.release();
                        return true;
                    })
                    .get();
            Lease lease = waiting.get(5, TimeUnit.SECONDS);
            assertThat(thread.submit(() -> mutex.acquire(300, TimeUnit.MILLISECONDS))
                            .get())
                    .isFalse();
            Future<Boolean> mutexAcquired = thread.submit(() -> mutex.acquire(10, TimeUnit.SECONDS));
            Wait.until(
                    "the waiter is queued",
                    () -> server.admin(
                            a -> a.getChildren("/holdfast/" + x, false).size() == 2));
            assertThat(mutexAcquired.isDone()).isFalse();
            lease.close();
            assertThat(mutexAcquired.get()).isTrue();
            assertThat(client.tryAcquire(request(x))).isEmpty();
            thread.submit(() -> {
                        mutex.release();
                        return true;
                    })
                    .get();
            client.acquire(request(x)).close();
        } finally {
            thread.shutdownNow();
        }
    }

    @Test
    void sharedCuratorStaysOpenAndKeepsNoLockNodes() throws Exception {
        try (CuratorFramework root = curator(5000)) {
            CuratorFramework curator = root.usingNamespace("app");
            LockOptions options = LockOptions.builder("zookeeper").build();
            LockClient one = LockClient.open(ZooKeeperLockProvider.on(curator), options);
            LockClient two = LockClient.open(ZooKeeperLockProvider.on(curator), options);
            Lease held = one.acquire(LockRequest.of("x").lease(Duration.ofSeconds(5)));
            assertThat(two.tryAcquire(LockRequest.of("x").lease(Duration.ofSeconds(5))))
                    .isEmpty();
            assertThat(curator.getChildren().forPath("/holdfast/x")).hasSize(1);
            one.close();
            assertThat(held.state()).isEqualTo(LeaseState.RELEASED);
            two.acquire(LockRequest.of("x").lease(Duration.ofSeconds(5))).close();
            two.close();
            assertThat(curator.getZookeeperClient().isConnected()).isTrue();
            List<String> left = server.admin(admin -> Ensemble.contenders(admin, "/app"));
            assertThat(left).isEmpty();
        }
    }

    /** The servers remove the empty znode of Curator's namespace too, and Curator creates it only once. */
    @Test
    void removedCuratorNamespaceIsRecreated() throws Exception {
        try (CuratorFramework root = curator(3000);
                LockClient client = on(root.usingNamespace("nightly"))) {
            for (int round = 0; round < 2; round++) {
                client.acquire(ANY).close();
                Wait.until(
                        "the parent znodes are removed", () -> server.admin(a -> a.exists("/nightly", false) == null));
            }
        }
    }

    @Test
    void missingChrootIsExplained() throws Exception {
        try (CuratorFramework curator =
                CuratorFrameworkFactory.newClient(server.servers() + "/nowhere", 3000, 2000, new RetryOneTime(100))) {
            curator.start();
            assertThatThrownBy(() -> on(curator))
                    .isInstanceOf(LockUnavailableException.class)
                    .hasMessageContaining("connection string");
        }
    }

    private static CuratorFramework curator(String servers, ZookeeperFactory factory) {
        CuratorFramework curator = CuratorFrameworkFactory.builder()
                .connectString(servers)
                .sessionTimeoutMs(60_000)
                .ensembleTracker(false)
                .retryPolicy(new RetryOneTime(100))
                .zookeeperFactory(factory)
                .build();
        curator.start();
        return curator;
    }

    private static ZookeeperFactory counting(AtomicInteger transactions) {
        return (servers, timeout, watcher, readOnly) -> new ZooKeeper(servers, timeout, watcher) {
            @Override
            public void multi(Iterable<Op> operations, AsyncCallback.MultiCallback callback, Object context) {
                transactions.incrementAndGet();
                super.multi(operations, callback, context);
            }
        };
    }

    @Test
    @Tag("full")
    @Timeout(300)
    void tenThousandLocksNeedOneCheckPerRenewalPeriod() throws Exception {
        // The engine renews after a fifth of 7/12 of the session timeout, and up to a tenth earlier.
        Duration period = Duration.ofMillis(6_300);
        AtomicInteger transactions = new AtomicInteger();
        try (CuratorFramework curator = curator(server.servers(), counting(transactions));
                LockClient client = LockClient.open(
                        ZooKeeperLockProvider.on(curator),
                        LockOptions.builder("zookeeper")
                                .option("close-timeout", "60s")
                                .build())) {
            Queue<Lease> leases = new ConcurrentLinkedQueue<>();
            List<CompletableFuture<Boolean>> threads = new ArrayList<>();
            for (int t = 0; t < 40; t++) {
                threads.add(Background.start(() -> {
                    for (int i = 0; i < 250; i++) {
                        leases.add(client.acquire(LockRequest.of(name()).lease(Duration.ofSeconds(60))));
                    }
                    return true;
                }));
            }
            threads.forEach(CompletableFuture::join);
            Wait.pass(period);
            long start = Wait.TIME.nanoTime();
            transactions.set(0);
            Wait.pass(period.multipliedBy(3));
            long count = transactions.get();
            long rounds = Wait.since(start).dividedBy(period) + 1;
            assertThat(count).isBetween(10L, 10 * rounds);
            assertThat(leases).hasSize(10_000).allMatch(Lease::isHeld);
        }
    }

    @Test
    void concurrentRenewalsShareOneTransaction() throws Exception {
        AtomicInteger transactions = new AtomicInteger();
        try (Link link = link();
                CuratorFramework curator = curator(LockOptions.show(link.address()), counting(transactions))) {
            LockBackend backend = ZooKeeperLockProvider.on(curator)
                    .open(LockOptions.builder("zookeeper").build(), Wait.TIME);
            try {
                Duration lease = Duration.ofSeconds(60);
                List<Hold> holds = new ArrayList<>();
                for (int i = 0; i < 8; i++) {
                    AcquireResult result = backend.acquire(TestAttempt.of(name(), lease), Wait.inMillis(10_000));
                    holds.add(((AcquireResult.Granted) result).hold());
                }
                transactions.set(0);
                link.delay(Duration.ofMillis(200));
                List<CompletableFuture<HoldState>> renewals = holds.stream()
                        .map(hold -> Background.start(() -> hold.renew(lease, Wait.inMillis(10_000))))
                        .toList();
                assertThat(renewals).allSatisfy(state -> assertThat(state.get()).isInstanceOf(HoldState.Held.class));
                assertThat(transactions).hasValue(1);
            } finally {
                backend.close();
            }
        }
    }

    /** Returns handles that respond to creates and deletes as a read-only server does, while the count is positive. */
    private static ZookeeperFactory readOnlyFor(AtomicInteger writes) {
        int refusal = KeeperException.Code.NOTREADONLY.intValue();
        return (servers, timeout, watcher, readOnly) -> new ZooKeeper(servers, timeout, watcher) {
            @Override
            public void create(
                    String path,
                    byte[] data,
                    List<ACL> acl,
                    CreateMode mode,
                    AsyncCallback.Create2Callback callback,
                    Object context,
                    long ttl) {
                if (writes.getAndDecrement() > 0) {
                    callback.processResult(refusal, path, context, null, null);
                } else {
                    super.create(path, data, acl, mode, callback, context, ttl);
                }
            }

            @Override
            public void delete(String path, int version, AsyncCallback.VoidCallback callback, Object context) {
                if (writes.getAndDecrement() > 0) {
                    callback.processResult(refusal, path, context);
                } else {
                    super.delete(path, version, callback, context);
                }
            }
        };
    }

    @Test
    void readOnlyServerIsRetriedWithinTheWait() throws Exception {
        AtomicInteger refusals = new AtomicInteger(2);
        try (CuratorFramework curator = curator(server.servers(), readOnlyFor(refusals));
                LockClient client = on(curator)) {
            client.acquire(LockRequest.of(name())).close();
            assertThat(refusals).hasValueLessThan(0);
            refusals.set(Integer.MAX_VALUE);
            assertThatThrownBy(() -> client.acquire(LockRequest.of(name()).waitUpTo(Duration.ofMillis(300))))
                    .isInstanceOf(LockUnavailableException.class)
                    .hasMessageContaining("read-only");
        }
    }

    @Test
    void nodeOfAClosedBackendIsDeletedAfterReadOnlyModeEnds() throws Exception {
        AtomicInteger refusals = new AtomicInteger();
        TestAttempt attempt = TestAttempt.of(name());
        try (CuratorFramework curator = curator(server.servers(), readOnlyFor(refusals))) {
            LockBackend backend = ZooKeeperLockProvider.on(curator)
                    .open(LockOptions.builder("zookeeper").build(), Wait.TIME);
            assertThat(backend.acquire(attempt, Wait.inMillis(10_000))).isInstanceOf(AcquireResult.Granted.class);
            refusals.set(1);
            backend.close();
            Wait.until("the znode is deleted", () -> contenders(attempt.name()) == 0);
        }
    }
}
