package dev.holdfast.lock.etcd;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LeaseState;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.tck.nodes.LinkRoute;
import dev.holdfast.lock.tck.nodes.Node;
import dev.holdfast.lock.testing.Background;
import dev.holdfast.lock.testing.Wait;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Checks holders that are partitioned from a three-member cluster, or whose member is. */
@Tag("full")
class EtcdPartitionIT extends ThreeMemberFixture {
    @Test
    void partitionedHolderLosesItsLeaseBeforeTheNextGrant() throws Exception {
        LinkRoute route = clients.route(cluster.nodes());
        LockClient a = clients.open(route, "operation-timeout=1s");
        assertLossPrecedesNextGrant("client partitioned", a, LinkRoute::hold, route);
    }

    @Test
    void holderOnAPartitionedMemberLosesItsLeaseBeforeTheNextGrant() throws Exception {
        for (NodeFault fault : new NodeFault[] {NodeFault.PARTITIONED, NodeFault.PAUSED}) {
            Node only = cluster.leader();
            LinkRoute route = clients.route(List.of(only));
            LockClient a = clients.open(route, "operation-timeout=1s");
            try {
                assertLossPrecedesNextGrant("only member " + fault, a, r -> fault.inject(only), route);
            } finally {
                fault.heal(only);
            }
            cluster.awaitHealthy();
        }
    }

    @Test
    void holderSwitchesAwayFromAPartitionedMember() throws Exception {
        LinkRoute route = clients.route(cluster.nodes());
        LockClient a = clients.open(route, "operation-timeout=1s");
        List<Lease> held = new ArrayList<>();
        for (int i = 0; i < 50; i++) {
            Lease lease = a.acquire(LockRequest.of("kept" + i).lease(LEASE));
            lease.onLost(losses::add);
            held.add(lease);
        }
        Node connected = Clients.connected(cluster, route);
        connected.isolate();
        try {
            // Outlast the lease, so that the other members must renew it.
            Wait.pass(LEASE.plusSeconds(2));
            assertThat(losses).isEmpty();
            assertThat(held).allMatch(Lease::isHeld);
        } finally {
            connected.rejoin();
        }
        held.forEach(Lease::close);
    }

    /** Partitions the holder of 50 locks, and checks that each loss is reported before the next grant. */
    private void assertLossPrecedesNextGrant(
            String scenario, LockClient a, Consumer<LinkRoute> partition, LinkRoute route) throws Exception {
        Duration lease = Duration.ofSeconds(3);
        List<String> names = new ArrayList<>();
        List<Lease> held = new ArrayList<>();
        long[] lossReportedAt = new long[50];
        for (int i = 0; i < lossReportedAt.length; i++) {
            names.add(scenario + i);
            Lease one = a.acquire(LockRequest.of(names.get(i)).lease(lease));
            int index = i;
            one.onLost(loss -> lossReportedAt[index] = Wait.TIME.nanoTime());
            held.add(one);
        }
        List<Node> others = cluster.nodes();
        LockClient b = clients.open(
                TestCluster.builder(others.stream().map(Node::published).toList())
                        .option("operation-timeout", "1s")
                        .build());
        List<CompletableFuture<Long>> granted = new ArrayList<>();
        List<CompletableFuture<Lease>> next = new ArrayList<>();
        for (int i = 0; i < lossReportedAt.length; i++) {
            int index = i;
            CompletableFuture<Long> at = new CompletableFuture<>();
            granted.add(at);
            next.add(Background.start(() -> {
                Lease got =
                        b.acquire(LockRequest.of(names.get(index)).lease(lease).waitUpTo(Duration.ofMinutes(1)));
                // The old holder's state at the moment of the grant.
                boolean both = held.get(index).isHeld();
                at.complete(Wait.TIME.nanoTime());
                assertThat(both).as("two holders of %s", names.get(index)).isFalse();
                return got;
            }));
        }
        cluster.awaitContenders(names.get(49), 2);
        partition.accept(route);
        long[] ends = new long[lossReportedAt.length];
        StringBuilder gaps = new StringBuilder();
        long minGap = Long.MAX_VALUE;
        long maxLateness = 0;
        for (int i = 0; i < lossReportedAt.length; i++) {
            Lease one = held.get(i);
            while (one.isHeld()) {
                ends[i] = Wait.TIME.nanoTime() + one.remaining().toNanos();
                Wait.pass(Duration.ofMillis(1).compareTo(one.remaining()) < 0 ? one.remaining() : Duration.ofMillis(1));
            }
        }
        for (int i = 0; i < lossReportedAt.length; i++) {
            Lease got = next.get(i).get(60, TimeUnit.SECONDS);
            assertThat(held.get(i).state()).isEqualTo(LeaseState.LOST);
            assertThat(got.token()).isGreaterThan(held.get(i).token());
            int index = i;
            Wait.until("the loss is reported", () -> lossReportedAt[index] != 0);
            if (ends[i] != 0) {
                maxLateness = Math.max(maxLateness, lossReportedAt[i] - ends[i]);
            }
            long gap = granted.get(i).get() - lossReportedAt[i];
            minGap = Math.min(minGap, gap);
            gaps.append(' ').append(gap / 1_000_000);
        }
        System.out.printf(
                "%s: ms from LOST to the next grant, 50 locks:%s; minimum %d; LOST reported at most %d ms after expiry%n",
                scenario, gaps, minGap / 1_000_000, maxLateness / 1_000_000);
        assertThat(minGap).as("time from the loss to the next grant").isNotNegative();
        if ("full".equals(System.getProperty("holdfast.profile"))) {
            assertThat(Duration.ofNanos(maxLateness)).isLessThan(Duration.ofMillis(250));
        }
        route.mend();
    }
}
