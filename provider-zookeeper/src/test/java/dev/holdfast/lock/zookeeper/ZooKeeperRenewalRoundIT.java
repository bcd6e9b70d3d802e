package dev.holdfast.lock.zookeeper;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.lock.LeaseLoss;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.ReleaseOutcome;
import dev.holdfast.lock.spi.AcquireResult;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.Hold;
import dev.holdfast.lock.spi.HoldState;
import dev.holdfast.lock.spi.LockBackend;
import dev.holdfast.lock.spi.RenewTogether;
import dev.holdfast.lock.tck.nodes.Node;
import dev.holdfast.lock.testing.Background;
import dev.holdfast.lock.testing.TestAttempt;
import dev.holdfast.lock.testing.Wait;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Deque;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.stream.Stream;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.retry.RetryOneTime;
import org.apache.zookeeper.AsyncCallback;
import org.apache.zookeeper.CreateMode;
import org.apache.zookeeper.KeeperException.Code;
import org.apache.zookeeper.Op;
import org.apache.zookeeper.Watcher;
import org.apache.zookeeper.ZooDefs;
import org.apache.zookeeper.ZooKeeper;
import org.apache.zookeeper.data.ACL;
import org.apache.zookeeper.data.Stat;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Tests rounds of renewals in which znodes are missing, on a shared Curator session with a chroot that it cannot read. */
@Timeout(120)
class ZooKeeperRenewalRoundIT extends SingleServerFixture {
    private static final Duration LEASE = Duration.ofSeconds(20);
    private static final List<ACL> NO_READ =
            Collections.singletonList(new ACL(ZooDefs.Perms.ALL & ~ZooDefs.Perms.READ, ZooDefs.Ids.ANYONE_ID_UNSAFE));

    private final String chroot = "/" + name();
    /** The instants at which transactions of checks were sent. */
    private final List<Long> checks = new CopyOnWriteArrayList<>();

    private final List<String> reads = new CopyOnWriteArrayList<>();

    private volatile Callable<?> beforeCheck = () -> null;
    private volatile Callable<?> afterCheck = () -> null;
    private volatile boolean readsFail;
    private volatile boolean readsAreStale;
    private CuratorFramework curator;
    private LockBackend backend;

    /** Lets a test act at each transaction of checks, and fail reads. */
    private final class ObservedHandle extends ZooKeeper {
        ObservedHandle(String servers, int timeout, Watcher watcher) throws IOException {
            super(servers, timeout, watcher);
        }

        @Override
        public void multi(Iterable<Op> operations, AsyncCallback.MultiCallback callback, Object context) {
            if (operations.iterator().next().getType() != ZooDefs.OpCode.check) {
                super.multi(operations, callback, context);
                return;
            }
            Background.start(beforeCheck).join();
            checks.add(Wait.TIME.nanoTime());
            super.multi(operations, callback, context);
            Background.start(afterCheck).join();
        }

        @Override
        public void exists(String path, boolean watch, AsyncCallback.StatCallback callback, Object context) {
            reads.add(path);
            if (readsFail) {
                callback.processResult(Code.CONNECTIONLOSS.intValue(), path, context, null);
            } else if (readsAreStale) {
                callback.processResult(Code.OK.intValue(), path, context, new Stat());
            } else {
                super.exists(path, watch, callback, context);
            }
        }
    }

    private void connect(Ensemble servers, Node node) throws Exception {
        servers.admin(admin -> {
            admin.create(chroot, new byte[0], NO_READ, CreateMode.PERSISTENT);
            return admin.create(chroot + "/holdfast", new byte[0], ZooDefs.Ids.OPEN_ACL_UNSAFE, CreateMode.PERSISTENT);
        });
        curator = CuratorFrameworkFactory.builder()
                .connectString(LockOptions.show(node.address()) + chroot)
                .ensembleTracker(false)
                .sessionTimeoutMs((int) LEASE.toMillis())
                .retryPolicy(new RetryOneTime(100))
                .zookeeperFactory((hosts, timeout, watcher, readOnly) -> new ObservedHandle(hosts, timeout, watcher))
                .build();
        curator.start();
        backend = ZooKeeperLockProvider.on(curator)
                .open(LockOptions.builder("zookeeper").build(), Wait.TIME);
    }

    private void connect() throws Exception {
        connect(server, server.nodes().get(0));
    }

    @AfterEach
    void disconnect() {
        backend.close();
        curator.close();
    }

    private static long deadline() {
        return Wait.inMillis(20_000);
    }

    private Hold acquire(String lock) throws Exception {
        return ((AcquireResult.Granted) backend.acquire(TestAttempt.of(lock, LEASE), deadline())).hold();
    }

    private String path(Hold hold) {
        return ((ZooKeeperHold) hold).node().path();
    }

    private void revoke(Hold hold) throws Exception {
        curator.delete().forPath(path(hold));
    }

    private List<HoldState> renew(long deadline, Hold... holds) throws Exception {
        checks.clear();
        return ((RenewTogether) backend)
                .renew(
                        Stream.of(holds)
                                .map(hold -> new RenewTogether.Renewal(hold, LEASE))
                                .toList(),
                        deadline);
    }

    private static void assertRevoked(HoldState state) {
        assertThat(state)
                .isInstanceOfSatisfying(
                        HoldState.Lost.class, lost -> assertThat(lost.cause()).isEqualTo(LeaseLoss.Cause.REVOKED));
    }

    /** A transaction has up to 1,000 checks. */
    @Tag("full")
    @Test
    void youngLocksDoNotCauseReadsOfOldOnes() throws Exception {
        connect();
        Hold oldest = acquire("old");
        for (int i = 1; i < 1000; i++) {
            acquire("old" + i);
        }
        List<Hold> young = new ArrayList<>();
        for (int i = 0; i < 50; i++) {
            young.add(acquire("young" + i));
        }
        for (Hold hold : young) {
            revoke(hold);
        }
        reads.clear();

        renew(deadline(), oldest);

        assertThat(reads)
                .hasSize(young.size() - 1)
                .isSubsetOf(young.stream().map(this::path).toList());
    }

    @Test
    void releasesDuringARoundDoNotRepeatIt() throws Exception {
        connect();
        Hold quiet = acquire("quiet");
        Deque<Hold> busy = new ArrayDeque<>();
        for (int i = 0; i < 10; i++) {
            busy.add(acquire(name()));
        }
        beforeCheck = () -> busy.isEmpty()
                ? null
                : assertThat(busy.remove().release(deadline())).isEqualTo(ReleaseOutcome.RELEASED);

        HoldState state = renew(deadline(), quiet).get(0);

        assertThat(checks).hasSize(1);
        assertThat(state)
                .isInstanceOfSatisfying(
                        HoldState.Held.class,
                        held -> assertThat(checks.get(0) - held.confirmedAt()).isNotNegative());
    }

    /** A transaction reports only the first missing znode. */
    @Test
    void everyRevocationIsNoticedInTheSameRound() throws Exception {
        connect();
        Hold quiet = acquire("quiet");
        Hold released = acquire("released");
        Hold first = acquire("first");
        Hold second = acquire("second");
        beforeCheck = () -> {
            beforeCheck = () -> null;
            revoke(first);
            revoke(second);
            return released.release(deadline());
        };

        List<HoldState> states = renew(deadline(), quiet, first, second);

        assertThat(states.get(0)).isInstanceOf(HoldState.Held.class);
        states.subList(1, 3).forEach(ZooKeeperRenewalRoundIT::assertRevoked);
    }

    /** A server of ZooKeeper 3.9.3 can skip a deletion. */
    @Test
    void theLeadersResponseOverrulesAStaleRead() throws Exception {
        connect();
        Hold quiet = acquire("quiet");
        Hold revoked = acquire("revoked");
        revoke(revoked);
        readsAreStale = true;

        List<HoldState> states = renew(deadline(), quiet, revoked);

        assertThat(states.get(0)).isInstanceOf(HoldState.Held.class);
        assertRevoked(states.get(1));
    }

    @Test
    void failedReadConfirmsNoLock() throws Exception {
        connect();
        Hold revoked = acquire("revoked");
        revoke(revoked);
        revoke(acquire("second"));
        readsFail = true;
        assertThatThrownBy(() -> renew(deadline(), revoked))
                .isInstanceOf(BackendException.class)
                .hasMessageContaining("exists");
        readsFail = false;
        assertRevoked(renew(deadline(), revoked).get(0));
    }

    @Test
    @Tag("full")
    void revocationIsNoticedInEachTransactionOfARound() throws Exception {
        connect();
        List<Hold> holds = new ArrayList<>();
        for (int i = 0; i < 1100; i++) {
            holds.add(acquire(name()));
        }
        for (int i = 0; i < holds.size(); i += 5) {
            revoke(holds.get(i));
        }

        List<HoldState> states = renew(deadline(), holds.toArray(Hold[]::new));

        assertThat(checks).hasSize(2);
        for (int i = 0; i < holds.size(); i++) {
            assertThat(states.get(i)).isInstanceOf(i % 5 == 0 ? HoldState.Lost.class : HoldState.Held.class);
        }
    }

    /** The follower finds the renewal in its socket before it has applied the deletions. */
    @Test
    @Tag("full")
    void laggingFollowerConfirmsNoRevokedLock() throws Exception {
        try (Ensemble ensemble = Ensemble.start(3, container -> container.withEnv("ZOO_SYNC_LIMIT", "200"));
                CuratorFramework operator = CuratorFrameworkFactory.builder()
                        .connectString(LockOptions.show(ensemble.leader().address()) + chroot)
                        .ensembleTracker(false)
                        .retryPolicy(new RetryOneTime(100))
                        .build()) {
            operator.start();
            Node follower = ensemble.follower();
            connect(ensemble, follower);
            for (int round = 0; round < 10; round++) {
                Hold[] holds = new Hold[20];
                for (int i = 0; i < holds.length; i++) {
                    holds[i] = acquire(name());
                }
                follower.pause();
                for (int i = 1; i < holds.length; i++) {
                    operator.delete().forPath(path(holds[i]));
                }
                afterCheck = () -> {
                    afterCheck = () -> null;
                    follower.resume();
                    return null;
                };

                List<HoldState> states = renew(deadline(), holds);

                assertThat(states.get(0)).isInstanceOf(HoldState.Held.class);
                states.subList(1, holds.length).forEach(ZooKeeperRenewalRoundIT::assertRevoked);
            }
        }
    }

    /** The leader can tell by itself that a znode is missing, and still serves reads. */
    @Test
    @Tag("full")
    void leaderWithoutAQuorumDoesNotAnswerAFailedCheck() throws Exception {
        try (Ensemble ensemble = Ensemble.start(3, container -> container.withEnv("ZOO_SYNC_LIMIT", "200"))) {
            Node leader = ensemble.leader();
            List<Node> followers =
                    ensemble.nodes().stream().filter(node -> node != leader).toList();
            connect(ensemble, leader);
            Hold quiet = acquire("quiet");
            revoke(acquire("revoked"));
            followers.forEach(Node::pause);
            assertThat(curator.checkExists().forPath(path(quiet))).isNotNull();

            CompletableFuture<List<HoldState>> states = Background.start(() -> renew(deadline(), quiet));
            Wait.until("the check is sent", () -> !checks.isEmpty());
            Wait.pass(Duration.ofSeconds(1));
            assertThat(states).isNotDone();

            followers.forEach(Node::resume);
            assertThat(states.get().get(0)).isInstanceOf(HoldState.Held.class);
        }
    }
}
