package dev.holdfast.lock.etcd;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowableOfType;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.LockUnavailableException;
import dev.holdfast.lock.ReleaseOutcome;
import dev.holdfast.lock.Require;
import dev.holdfast.lock.tck.internal.catalog.Profile;
import dev.holdfast.lock.tck.nodes.LinkRoute;
import dev.holdfast.lock.tck.nodes.Node;
import dev.holdfast.lock.testing.Background;
import dev.holdfast.lock.testing.Wait;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** Checks holders and waiters while members of a three-member cluster are lost. */
@Tag("full")
class EtcdNodeLossIT extends ThreeMemberFixture {
    enum Target {
        CONNECTED,
        LEADER,
        NEITHER
    }

    /** Returns the only target that the quick profile uses for this fault. */
    private static Target quickTarget(NodeFault fault) {
        return fault == NodeFault.PAUSED ? Target.CONNECTED : Target.LEADER;
    }

    private Node node(Target target, LinkRoute route) throws Exception {
        Node leader = cluster.leader();
        Node connected = Clients.connected(cluster, route);
        return switch (target) {
            case LEADER -> leader;
            case CONNECTED -> connected;
            case NEITHER ->
                cluster.nodes().stream()
                        .filter(n -> n != leader && n != connected)
                        .findFirst()
                        .orElseThrow();
        };
    }

    @ParameterizedTest
    @EnumSource(NodeFault.class)
    void holderAndWaitersSurviveTheLossOfOneMember(NodeFault fault) throws Exception {
        for (Target target : Profile.current() == Profile.FULL ? Target.values() : new Target[] {quickTarget(fault)}) {
            String name = "x-" + fault + "-" + target;
            LockRequest request = LockRequest.of(name).lease(LEASE);
            LinkRoute route = clients.route(cluster.nodes());
            LockClient a = clients.open(route, "operation-timeout=1s");
            LockClient b = clients.open(cluster.options("?operation-timeout=1s"));
            LockClient c = clients.open(cluster.options("?operation-timeout=1s"), Require.correctness());
            Lease held = a.acquire(request);
            held.onLost(losses::add);
            CompletableFuture<Lease> first = Background.start(() -> b.acquire(request.waitUpTo(Duration.ofMinutes(1))));
            cluster.awaitContenders(name, 2);
            CompletableFuture<Lease> second =
                    Background.start(() -> c.acquire(request.waitUpTo(Duration.ofMinutes(1))));
            cluster.awaitContenders(name, 3);

            Node failed = node(target, route);
            fault.inject(failed);
            try {
                // Outlast the lease, so that the remaining members must renew it.
                Wait.pass(LEASE.plusSeconds(1));
                assertThat(held.isHeld()).as("%s %s", target, fault).isTrue();
                assertThat(losses).isEmpty();
                assertThat(first).isNotDone();
                LockClient late = clients.open(cluster.options("?operation-timeout=1s"));
                assertThat(late.tryAcquire(request)).isEmpty();
                assertThat(held.release()).isEqualTo(ReleaseOutcome.RELEASED);
                long freed = Wait.TIME.nanoTime();
                Lease next = first.get(10, TimeUnit.SECONDS);
                System.out.printf(
                        "%s %s: lock kept; next grant %d ms after the release%n",
                        target, fault, Wait.since(freed).toMillis());
                assertThat(next.token()).isGreaterThan(held.token());
                next.release();
                assertThat(second.get(10, TimeUnit.SECONDS).token()).isGreaterThan(next.token());
                second.get().release();
            } finally {
                fault.heal(failed);
            }
            cluster.awaitHealthy();
        }
    }

    @Test
    void lossOfQuorumIsReportedInTimeAndTheClientRecovers() throws Exception {
        LockClient a = clients.open(cluster.options("?operation-timeout=1s"));
        LockClient b = clients.open(cluster.options("?operation-timeout=1s"));
        LockRequest x = LockRequest.of("two").lease(Duration.ofSeconds(4));
        Lease held = a.acquire(x);
        CompletableFuture<Lease> waiter = Background.start(() -> b.acquire(x.waitUpTo(Duration.ofMinutes(1))));
        cluster.awaitContenders("two", 2);
        List<Node> two = cluster.nodes().subList(0, 2);
        two.forEach(Node::kill);
        try {
            long from = Wait.TIME.nanoTime();
            LockUnavailableException e = catchThrowableOfType(
                    LockUnavailableException.class,
                    () -> a.tryAcquire(LockRequest.of("y").waitUpTo(Duration.ofSeconds(2))));
            assertThat(e).isNotNull();
            assertThat(Wait.since(from)).isBetween(Duration.ofSeconds(2), Wait.limit(from, Duration.ofMillis(2250)));
            from = Wait.TIME.nanoTime();
            assertThat(catchThrowableOfType(LockUnavailableException.class, () -> a.tryAcquire(LockRequest.of("y"))))
                    .isNotNull();
            assertThat(Wait.since(from)).isLessThan(Wait.limit(from, Duration.ofMillis(1250)));
            Wait.until("the lease has expired", () -> !held.isHeld());
            assertThat(waiter).isNotDone();
        } finally {
            TestCluster.together(two, Node::restart);
        }
        Lease next = waiter.get(30, TimeUnit.SECONDS);
        assertThat(next.token()).isGreaterThan(held.token());
        next.release();
        try (Lease again = a.acquire(x)) {
            assertThat(again.token()).isGreaterThan(next.token());
        }
    }
}
