package dev.holdfast.lock.mysql.internal.lease;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.lock.Fault;
import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.LockUnavailableException;
import dev.holdfast.lock.mysql.Clients;
import dev.holdfast.lock.mysql.TestServer;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.Hold;
import dev.holdfast.lock.spi.HoldState;
import dev.holdfast.lock.spi.LockBackend;
import dev.holdfast.lock.tck.nodes.Link;
import dev.holdfast.lock.tck.nodes.Node;
import dev.holdfast.lock.testing.Background;
import dev.holdfast.lock.testing.GaleraCluster;
import dev.holdfast.lock.testing.Machine;
import dev.holdfast.lock.testing.Wait;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicReference;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Partitions one Galera node from the other two, while its clients can still reach it. */
@Tag("full")
@Timeout(300)
class GaleraPartitionIT {
    /** Outlasts the eviction, so that the holder also tries to renew on a node that knows of the partition. */
    private static final Duration LEASE = Duration.ofSeconds(15);

    private static final Duration WAIT = Duration.ofMinutes(1);

    @Test
    void onlyTheMajorityGrantsAndRenews() throws Exception {
        Machine.assumeInjectable(Fault.NODE_PARTITION);
        try (GaleraCluster cluster = GaleraCluster.start(TestServer.PASSWORD, TestServer.SCHEMA);
                LockClient minority = open(cluster.nodes().get(0));
                LockClient majority = open(cluster.nodes().get(1));
                LockClient rival = open(cluster.nodes().get(2))) {
            Node isolated = cluster.nodes().get(0);
            Lease kept = majority.acquire(request("kept"));
            Lease stale = minority.acquire(request("contested"));
            CompletableFuture<Lease> successor = Background.start(() -> {
                Lease lease = rival.acquire(request("contested").waitUpTo(WAIT));
                assertThat(stale.isHeld()).as("two holders").isFalse();
                return lease;
            });

            isolated.isolate();
            long isolatedAt = Wait.TIME.nanoTime();
            assertUnavailable(minority, "before-eviction");
            Wait.until(
                    "the node knows that it has no quorum",
                    () -> cluster.status(isolated, "wsrep_cluster_status").equals("non-Primary"));
            assertUnavailable(minority, "after-eviction");
            Wait.until("the lease on the minority has ended", () -> {
                Duration elapsed = Wait.since(isolatedAt);
                Duration remaining = stale.remaining();
                if (!remaining.isZero()) {
                    assertThat(elapsed.plus(remaining))
                            .as("the end of the lease")
                            .isLessThan(LEASE);
                }
                return remaining.isZero();
            });

            Lease next = successor.get();
            assertThat(next.token()).isGreaterThan(stale.token());
            // The isolated node's copy of this lease has expired by now.
            assertUnavailable(minority, "contested");
            assertNewClientFollowsItsProxy(isolated, cluster.nodes().get(1));

            isolated.rejoin();
            cluster.awaitAllNodes();
            minority.acquire(request("before-eviction").waitUpTo(WAIT)).close();
            stale.close();
            for (Lease lease : new Lease[] {kept, next}) {
                assertThat(minority.tryAcquire(request(lease.name()))).isEmpty();
                assertThat(lease.isHeld()).isTrue();
                lease.close();
                try (Lease last = minority.acquire(request(lease.name()).waitUpTo(WAIT))) {
                    assertThat(last.token()).isGreaterThan(lease.token());
                }
            }
        }
    }

    @Test
    void minorityConfirmsNoLeaseEvenWithDirtyReads() throws Exception {
        Machine.assumeInjectable(Fault.NODE_PARTITION);
        try (GaleraCluster cluster = GaleraCluster.start(TestServer.PASSWORD, TestServer.SCHEMA)) {
            Node isolated = cluster.nodes().get(0);
            new TestServer(isolated).run("SET GLOBAL wsrep_dirty_reads = ON");
            LockBackend backend = LeaseTableFixture.openBackend(options(isolated.address()));
            try {
                Hold hold = LeaseTableFixture.take(backend, "checked");
                assertThat(hold.renew(Duration.ofHours(1), Wait.inMillis(10_000)))
                        .isInstanceOf(HoldState.Held.class);
                assertThat(hold.check(Wait.inMillis(10_000))).isInstanceOf(HoldState.Held.class);

                isolated.isolate();
                Wait.until(
                        "the node knows that it has no quorum",
                        () -> cluster.status(isolated, "wsrep_cluster_status").equals("non-Primary"));
                assertThatThrownBy(() -> hold.check(Wait.inMillis(2000))).isInstanceOf(BackendException.class);
            } finally {
                backend.close();
            }
        }
    }

    /** The isolated node rejects a new client with a lock wait timeout, and the proxy leaves that connection open. */
    private static void assertNewClientFollowsItsProxy(Node isolated, Node healthy) throws InterruptedException {
        AtomicReference<Node> target = new AtomicReference<>(isolated);
        try (Link proxy = Link.to(() -> target.get().address());
                LockClient client = Clients.open(options(proxy.address()).option("connect", "lazy"))) {
            assertUnavailable(client, "new-client");
            target.set(healthy);
            assertThat(client.tryRun(request("new-client").waitUpTo(LEASE), lease -> {}))
                    .isTrue();
        }
    }

    private static void assertUnavailable(LockClient client, String name) {
        assertThatThrownBy(() -> client.tryAcquire(request(name)), "a request for %s", name)
                .isInstanceOf(LockUnavailableException.class);
    }

    private static LockRequest request(String name) {
        return LockRequest.of(name).lease(LEASE);
    }

    private static LockClient open(Node node) {
        return Clients.open(options(node.address()));
    }

    /** Uses counters, because tokens from the clock would rise even if a node had missed a grant. */
    private static LockOptions.Builder options(InetSocketAddress at) {
        return TestServer.options(at).option("lease-table", "true").option("tokens", "counter");
    }
}
