package dev.holdfast.lock.etcd;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.Require;
import dev.holdfast.lock.memory.VirtualTime;
import dev.holdfast.lock.spi.AcquireResult;
import dev.holdfast.lock.spi.AcquireResult.Place;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.LockBackend;
import dev.holdfast.lock.spi.support.WaiterLimit;
import dev.holdfast.lock.tck.nodes.LinkRoute;
import dev.holdfast.lock.testing.Background;
import dev.holdfast.lock.testing.ShortWaits;
import dev.holdfast.lock.testing.TestAttempt;
import dev.holdfast.lock.testing.Wait;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Checks that departed waiters and blocked requests keep no caller from a free lock, and cost no holder its lock. */
@Timeout(90)
class EtcdLivenessIT extends SingleMemberFixture {
    private static final Duration LEASE = Duration.ofSeconds(3);

    @Test
    @Tag("full")
    void cleanupKeepsUpWithShortWaitsOnASlowNetwork() throws Exception {
        LinkRoute route = clients.route(server.nodes());
        LockClient far = clients.open(route);
        route.delay(ShortWaits.LATENCY);
        ShortWaits.assertLocksAreFreeAfterwards(clients.open(server), far);
    }

    /** One lease per waiter would take a minute. */
    @Test
    @Tag("full")
    void keysAndMarkersOfDeadWaitersExpireTogether() throws Exception {
        LockRequest request = LockRequest.of("liveness-dead").lease(LEASE);
        LockClient client = clients.open(server);
        Lease held = client.acquire(request);
        LinkRoute route = clients.route(server.nodes());
        for (int i = 0; i < 20; i++) {
            LockClient waiter = clients.open(route);
            var unused = Background.start(() -> waiter.acquire(request.waitForever()));
        }
        Wait.until(
                "all waiters have markers", () -> server.markers(request.name()).size() == 21);
        route.cut();
        held.close();
        assertThat(client.tryAcquire(request.waitUpTo(LEASE.multipliedBy(4)))).isPresent();
    }

    @Test
    @Tag("full")
    void blockedRequestCostsNoLease() throws Exception {
        LinkRoute route = clients.route(server.nodes());
        LockClient client = clients.open(route, "operation-timeout=1s");
        Lease held = client.acquire(LockRequest.of("liveness-held").lease(LEASE.multipliedBy(2)));
        route.delayNextRequestInUse();
        var blocked = startWaiter(client, "liveness-blocked");
        Clients.awaitRenewal(held);
        assertThat(blocked.get(20, TimeUnit.SECONDS).isHeld()).isTrue();
        assertThat(route.links().get(0).delayedBytes()).isPositive();
    }

    @Test
    @Tag("full")
    void waitersBeyondTheLimitOfPositionsWriteNothingAndAreStillServed() throws Exception {
        LockClient other = clients.open(server.options("/limit"));
        LockBackend backend = clients.backend(new EtcdLockProvider(), server.options("/limit"));
        Lease busy = other.acquire(LockRequest.of("busy"));
        Lease released = other.acquire(LockRequest.of("released"));
        Lease passedOn = other.acquire(LockRequest.of("passed-on"));
        List<Place> positions = new ArrayList<>();
        for (int i = 0; i < EtcdGuarantees.MIN_POSITIONS; i++) {
            positions.add(place(backend.acquire(TestAttempt.of("busy", LEASE), Wait.inMillis(20_000))));
        }
        Lease reader = other.acquire(LockRequest.of("read").shared());
        assertThat(backend.acquire(ReaderAttempt.waiting("read", LEASE), Wait.inMillis(20_000)))
                .as("a reader beside %s needs no position", reader)
                .isInstanceOf(AcquireResult.Granted.class);
        Place forReader = place(backend.acquire(ReaderAttempt.waiting("released", LEASE), Wait.inMillis(20_000)));
        Place forReleased = place(backend.acquire(TestAttempt.of("released", LEASE), Wait.inMillis(20_000)));
        Place forPassedOn = place(backend.acquire(TestAttempt.of("passed-on", LEASE), Wait.inMillis(20_000)));
        assertThat(place(forReleased.await(Wait.inMillis(300)))).isSameAs(forReleased);
        assertThat(server.keysWithPrefix("limit/holdfast/lock/released/")).hasSize(1);

        released.close();
        ((AcquireResult.Granted) forReader.await(Wait.in(LONG_WAIT))).hold().release(Wait.inMillis(20_000));
        assertThat(forReleased.await(Wait.in(LONG_WAIT))).isInstanceOf(AcquireResult.Granted.class);

        passedOn.close();
        other.acquire(LockRequest.of("passed-on"));
        positions.add(place(forPassedOn.await(Wait.in(LONG_WAIT))));
        assertThat(server.keysWithPrefix("limit/holdfast/lock/passed-on/")).hasSize(2);
        for (Place position : positions) {
            position.leave(Wait.inMillis(20_000));
        }
        assertThat(other.inspect(busy.name()).orElseThrow().waiters()).contains(List.of());
    }

    @Test
    void fifoOrderHasAStatedLimitUnlessItIsRequired() {
        assertThat(clients.open(server).explanation().toString()).contains("require=fifo");
        assertThat(clients.open(server.options(""), Require.fifo())
                        .explanation()
                        .toString())
                .doesNotContain("require=fifo");
    }

    @Test
    @Tag("full")
    void clientThatRequiresFifoQueuesEveryWaiter() throws Exception {
        LockClient other = clients.open(server.options("/fifo"));
        LockBackend backend = clients.backend(new EtcdLockProvider(), server.options("/fifo?require=fifo"));
        other.acquire(LockRequest.of("busy"));
        other.acquire(LockRequest.of("last"));
        for (int i = 0; i < EtcdGuarantees.MIN_POSITIONS; i++) {
            place(backend.acquire(TestAttempt.of("busy", LEASE), Wait.inMillis(20_000)));
        }
        place(backend.acquire(TestAttempt.of("last", LEASE), Wait.inMillis(20_000)));
        assertThat(server.keysWithPrefix("fifo/holdfast/lock/last/")).hasSize(2);
    }

    /** While the servers are silent, the unanswered reads of other waiters have all the permits. */
    @Test
    void waiterWithoutAPositionThatCouldNotReadItsLockDoesNotReportItAsBusy() throws Exception {
        VirtualTime time = new VirtualTime();
        time.run(() -> {
            WaiterLimit limit = new WaiterLimit(time);
            boolean permitted = true;
            while (permitted) {
                permitted = limit.acquire(time.nanoTime());
            }
            var context = new UnqueuedWaiter.Context(null, limit, time, LEASE.toNanos());
            Place waiter = new UnqueuedWaiter(context, null, TestAttempt.of("silent"), 1);
            assertThat(waiter.await(time.nanoTime() + LEASE.toNanos())).isInstanceOf(AcquireResult.Queued.class);
            assertThatThrownBy(() -> waiter.await(time.nanoTime() + LONG_WAIT.toNanos()))
                    .isInstanceOfSatisfying(
                            BackendException.class,
                            e -> assertThat(e.kind()).isEqualTo(BackendException.Kind.UNAVAILABLE));
            return true;
        });
    }

    private static Place place(AcquireResult result) {
        return ((AcquireResult.Queued) result).place();
    }
}
