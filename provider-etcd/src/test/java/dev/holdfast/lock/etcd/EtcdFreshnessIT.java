package dev.holdfast.lock.etcd;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.spi.Hold;
import dev.holdfast.lock.spi.HoldState;
import dev.holdfast.lock.spi.LockBackend;
import dev.holdfast.lock.testing.Background;
import dev.holdfast.lock.testing.TestAttempt;
import dev.holdfast.lock.testing.Wait;
import io.etcd.jetcd.KeyValue;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

/** Checks how much validity a grant starts with, and which requests that costs. */
class EtcdFreshnessIT extends SingleMemberFixture {
    private static final Duration LEASE = Duration.ofSeconds(32);

    /** Older than 1/64 of the lease, and far younger than a quarter. */
    private static final Duration AGE = Duration.ofMillis(700);

    /** @param releasedAt when the previous holder began its release */
    private record Grant(Lease lease, long releasedAt) {
        /** Returns the validity from the release, with the drift allowance of rule L3 added back. */
        Duration validity() {
            return Duration.ofNanos(Clients.expiry(lease) - releasedAt)
                    .plus(lease.duration().dividedBy(100))
                    .plusMillis(2);
        }
    }

    @Test
    void waiterWithARenewedLeaseIsGrantedWithoutAnotherWrite() throws Exception {
        Grant grant = grantAfter(AGE, LockRequest.of("fresh-renewed").lease(LEASE));
        KeyValue marker = server.markers("fresh-renewed").get(0);
        assertThat(marker.getModRevision()).isEqualTo(grant.lease().token());
        assertThat(grant.validity())
                .as("the validity counts from the enqueue request")
                .isLessThan(LEASE.minus(AGE.dividedBy(2)));
    }

    @Test
    void waiterWithAFixedLeaseGetsNearlyAllOfIt() throws Exception {
        Grant grant = grantAfter(AGE, LockRequest.of("fresh-fixed").fixedLease(LEASE));
        assertThat(grant.validity()).isGreaterThanOrEqualTo(LEASE.minus(LEASE.dividedBy(64)));
    }

    @Test
    void waiterWithARenewedLeaseGetsAtLeastThreeQuarters() throws Exception {
        // The wait is longer than a quarter of the lease, and ends before the waiter's first poll at a third.
        Duration lease = Duration.ofSeconds(6);
        Grant grant =
                grantAfter(Duration.ofMillis(1550), LockRequest.of("fresh-old").lease(lease));
        assertThat(grant.validity()).isGreaterThanOrEqualTo(lease.minus(lease.dividedBy(4)));
    }

    @Test
    void fixedLeaseDoesNotStartOnTheOlderLeasesOfARenewedOne() throws Exception {
        LockClient client = clients.open(server);
        client.acquire(LockRequest.of("fresh-reused").lease(LEASE)).release();
        Wait.pass(AGE);
        long requestedAt = Wait.TIME.nanoTime();
        Lease fixed = client.acquire(LockRequest.of("fresh-reused").fixedLease(LEASE));
        assertThat(new Grant(fixed, requestedAt).validity()).isGreaterThanOrEqualTo(LEASE.minus(LEASE.dividedBy(64)));
    }

    @Test
    void renewalSendsOneKeepAliveMessage() throws Exception {
        try (TestCluster own = TestCluster.of(1)) {
            LockBackend backend = clients.backend(new EtcdLockProvider(), own.options(""));
            Hold hold = Clients.granted(backend, TestAttempt.of("once", Duration.ofMinutes(10)));
            assertThat(hold.renew(Duration.ofMinutes(10), Wait.inMillis(5000))).isInstanceOf(HoldState.Held.class);
            Wait.until(
                    "the keep-alive streams have ended",
                    () -> keepAlives(own, "grpc_server_handled_total") == keepAlives(own, "grpc_server_started_total"));
            assertThat(keepAlives(own, "grpc_server_msg_received_total"))
                    .isPositive()
                    .isEqualTo(keepAlives(own, "grpc_server_started_total"));
        }
    }

    private static long keepAlives(TestCluster cluster, String metric) {
        return TestCluster.get(cluster.node(), "/metrics")
                .lines()
                .filter(line -> line.startsWith(metric + "{") && line.contains("\"LeaseKeepAlive\""))
                .mapToLong(line -> Long.parseLong(line.substring(line.lastIndexOf(' ') + 1)))
                .sum();
    }

    private Grant grantAfter(Duration wait, LockRequest request) throws Exception {
        Lease first = clients.open(server).acquire(LockRequest.of(request.name()));
        LockClient client = clients.open(server);
        CompletableFuture<Lease> waiter = Background.start(() -> client.acquire(request.waitUpTo(LONG_WAIT)));
        server.awaitContenders(request.name(), 2);
        Wait.pass(wait);
        long releasedAt = Wait.TIME.nanoTime();
        first.release();
        return new Grant(waiter.get(10, TimeUnit.SECONDS), releasedAt);
    }
}
