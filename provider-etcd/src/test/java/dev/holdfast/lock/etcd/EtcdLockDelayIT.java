package dev.holdfast.lock.etcd;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.lock.Fault;
import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.LockStatus;
import dev.holdfast.lock.Property;
import dev.holdfast.lock.ReleaseOutcome;
import dev.holdfast.lock.memory.VirtualTime;
import dev.holdfast.lock.spi.AcquireResult;
import dev.holdfast.lock.spi.Hold;
import dev.holdfast.lock.spi.HoldState;
import dev.holdfast.lock.spi.LockBackend;
import dev.holdfast.lock.spi.RenewTogether;
import dev.holdfast.lock.tck.nodes.LinkRoute;
import dev.holdfast.lock.testing.Background;
import dev.holdfast.lock.testing.TestAttempt;
import dev.holdfast.lock.testing.Wait;
import io.etcd.jetcd.ByteSequence;
import io.etcd.jetcd.Client;
import io.etcd.jetcd.KeyValue;
import java.time.Duration;
import java.util.Collection;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

/** Checks that a lock stays taken for the rest of its lease when the holder's key vanishes without a release. */
class EtcdLockDelayIT extends SingleMemberFixture {
    private static final Duration SHORT_LEASE = Duration.ofSeconds(2);

    @Test
    void waiterWaitsOutARenewedLeaseThatWasRevokedBehindTheHoldersBack() throws Exception {
        LinkRoute route = clients.route(server.nodes());
        LockClient other = clients.open(server);
        Lease held = clients.open(route).acquire(LockRequest.of("delay-waiter").lease(SHORT_LEASE));
        CompletableFuture<Boolean> overlapped = Background.start(() -> {
            try (Lease next = other.acquire(LockRequest.of("delay-waiter").waitUpTo(LONG_WAIT))) {
                return held.isHeld() && next.isHeld();
            }
        });
        server.awaitContenders("delay-waiter", 2);
        Clients.awaitRenewal(held);
        Clients.awaitRenewal(held);
        route.hold();
        server.revokeHolderLease("delay-waiter");
        assertThat(overlapped.get(20, TimeUnit.SECONDS)).as("two holders").isFalse();
    }

    @Test
    void lateClientThatOnlyTriesIsGrantedAfterTheLeaseAndNoMarkerRemains() throws Exception {
        LinkRoute route = clients.route(server.nodes());
        Lease held = clients.open(route).acquire(LockRequest.of("delay-try").lease(SHORT_LEASE));
        route.hold();
        server.revokeHolderLease("delay-try");
        Wait.until("a new client acquires the lock", () -> {
            // A new client for each attempt, like a scheduled job, cannot measure the delay by itself.
            try (LockClient client = LockClient.open(new EtcdLockProvider(), server.options(""))) {
                boolean acquired =
                        client.tryAcquire(LockRequest.of("delay-try")).isPresent();
                assertThat(acquired && held.isHeld()).as("two holders").isFalse();
                return acquired;
            }
        });
        assertThat(server.markers("delay-try")).isEmpty();
    }

    @Test
    void holderThatWasGrantedFromTheQueueIsProtectedToo() throws Exception {
        LockClient a = clients.open(server);
        Lease first = a.acquire(LockRequest.of("delay-queued"));
        CompletableFuture<Lease> waiter = startWaiter(clients.open(server), "delay-queued");
        server.awaitContenders("delay-queued", 2);
        first.release();
        Lease second = awaitGrant(waiter);
        server.revokeHolderLease("delay-queued");
        assertThat(a.tryAcquire(LockRequest.of("delay-queued"))).isEmpty();
        assertThat(second.release()).isEqualTo(ReleaseOutcome.NOT_HELD);
        assertThat(a.tryAcquire(LockRequest.of("delay-queued")))
                .as("the release ends the delay")
                .isPresent();
    }

    @Test
    void markerOfADeadHolderExpiresWithoutAnyClient() throws Exception {
        LinkRoute route = clients.route(server.nodes());
        clients.open(route).acquire(LockRequest.of("delay-dead").lease(SHORT_LEASE));
        route.hold();
        assertThat(server.markers("delay-dead")).hasSize(1);
        Wait.until("the marker expires", () -> server.markers("delay-dead").isEmpty());
    }

    /** Returns the number of markers on each lease, for the locks whose names have this prefix. */
    private Collection<Long> markersPerLease(String prefix) {
        return server.keysWithPrefix("holdfast/lock/" + prefix).stream()
                .filter(key -> key.getKey().toString().contains("\tdelay/"))
                .collect(Collectors.groupingBy(KeyValue::getLease, Collectors.counting()))
                .values();
    }

    @Test
    void leaseCarriesABoundedNumberOfMarkers() throws Exception {
        LockBackend backend = clients.backend(new EtcdLockProvider(), server.options("?operation-timeout=20s"));
        Duration length = Duration.ofMinutes(5);
        List<CompletableFuture<AcquireResult>> acquires = IntStream.range(0, 300)
                .mapToObj(i -> Background.start(
                        () -> backend.acquire(TestAttempt.of("delay-many-" + i, length), Wait.inMillis(20_000))))
                .toList();
        List<RenewTogether.Renewal> renewals = acquires.stream()
                .map(result -> new RenewTogether.Renewal(((AcquireResult.Granted) result.join()).hold(), length))
                .toList();
        assertThat(markersPerLease("delay-many-")).isNotEmpty().allMatch(markers -> markers <= 128);

        assertThat(((RenewTogether) backend).renew(renewals, Wait.inMillis(20_000)))
                .hasOnlyElementsOfType(HoldState.Held.class);
        Collection<Long> renewed = markersPerLease("delay-many-");
        assertThat(renewed).allMatch(markers -> markers <= 128);
        assertThat(renewed.stream().mapToLong(Long::longValue).sum()).isEqualTo(renewals.size());
    }

    @Test
    void releasedMarkersLeaveRoomOnTheirLease() throws Exception {
        try (Client jetcd = server.sharedClient()) {
            VirtualTime stopped = new VirtualTime();
            // No lease is revoked while time stands still, so the cache needs no pool that sends requests.
            MarkerLeaseCache cache = new MarkerLeaseCache(new LeasePool(null, stopped), stopped, 1);
            MemberClient member = Clients.member(jetcd);
            Set<Long> leases = new HashSet<>();
            for (int i = 0; i < 1000; i++) {
                MarkerLease lease = cache.get(member, SHORT_LEASE, Freshness.RENEWED_LEASE, 1)
                        .get();
                DelayMarker marker = new DelayMarker(ByteSequence.EMPTY);
                marker.beforeWrite(lease);
                marker.deleted();
                leases.add(lease.id());
            }
            assertThat(leases).hasSize(1);
        }
    }

    @Test
    void unusedMarkerLeaseIsRevoked() throws Exception {
        LockClient client = clients.open(server.options("?operation-timeout=1s"));
        Lease held = client.acquire(LockRequest.of("delay-unused").lease(Duration.ofHours(1)));
        long markerLease = server.markers("delay-unused").get(0).getLease();
        held.release();
        Wait.until("the marker lease is revoked", () -> !server.leaseExists(markerLease));
    }

    @Test
    void delayContinuesAfterTheHolderHasDetectedTheLoss() throws Exception {
        LockBackend backend = new EtcdLockProvider().open(server.options(""), Wait.TIME);
        try {
            Hold hold = Clients.granted(backend, TestAttempt.of("delay-lost"));
            server.revokeHolderLease("delay-lost");
            assertThat(hold.renew(Duration.ofSeconds(30), Wait.inMillis(2000))).isInstanceOf(HoldState.Lost.class);
            assertThat(hold.release(Wait.inMillis(2000))).isEqualTo(ReleaseOutcome.NOT_HELD);
        } finally {
            backend.close();
        }
        LockClient other = clients.open(server);
        assertThat(other.tryAcquire(LockRequest.of("delay-lost"))).isEmpty();
        server.evictHolder("delay-lost");
    }

    @Test
    void operatorSeesTheDelayedHolderAndRevokesItWithoutDelay() throws Exception {
        LockClient operator = clients.open(server);
        for (boolean keyVanished : new boolean[] {false, true}) {
            Lease held = clients.open(server).acquire(LockRequest.of("delay-revoke"));
            CompletableFuture<Lease> waiter = startWaiter(clients.open(server), "delay-revoke");
            server.awaitContenders("delay-revoke", 2);
            if (keyVanished) {
                server.revokeHolderLease("delay-revoke");
            }
            LockStatus status = operator.inspect("delay-revoke").orElseThrow();
            assertThat(status.holder().orElseThrow().id()).isEqualTo(held.id());
            assertThat(status.holder().orElseThrow().token()).hasValue(held.token());
            assertThat(status.waiters().orElseThrow()).hasSize(1);
            assertThat(operator.revoke("delay-revoke", held.id())).isTrue();
            awaitGrant(waiter).release();
        }
    }

    @Test
    void clientWithoutLockDelayWritesNoMarkerButRespectsThoseOfOthers() throws Exception {
        LockClient a = clients.open(server.options("?lock-delay=false"));
        LockClient b = clients.open(server);
        a.acquire(LockRequest.of("delay-off"));
        assertThat(server.markers("delay-off")).isEmpty();
        server.revokeHolderLease("delay-off");
        assertThat(b.tryAcquire(LockRequest.of("delay-off"))).isPresent();
        server.revokeHolderLease("delay-off");
        assertThat(clients.open(server.options("?lock-delay=false")).tryAcquire(LockRequest.of("delay-off")))
                .isEmpty();
    }

    @Test
    void delayWorksInsideAJetcdNamespace() throws Exception {
        try (Client jetcd = server.sharedClient("tenant/");
                LockClient a = LockClient.open(
                        EtcdLockProvider.on(jetcd), LockOptions.builder("etcd").build())) {
            Lease held = clients.open(server.options("/tenant")).acquire(LockRequest.of("x"));
            CompletableFuture<Lease> waiter = startWaiter(a, "x");
            Wait.until(
                    "the waiter is queued",
                    () -> server.keysWithPrefix("tenant/holdfast/lock/x/").size() == 2);
            long lease = server.keysWithPrefix("tenant/holdfast/lock/x/").get(0).getLease();
            server.admin(client -> client.getLeaseClient().revoke(lease));
            assertThat(a.inspect("x").orElseThrow().holder().orElseThrow().id()).isEqualTo(held.id());
            assertThat(waiter).isNotDone();
            held.release();
            Lease next = awaitGrant(waiter);
            assertThat(next.release()).isEqualTo(ReleaseOutcome.RELEASED);
        }
    }

    @Test
    void fullDatabaseWithdrawsTheClaimButKeepsLocksAlive() throws Exception {
        try (TestCluster cluster = TestCluster.of(3, "--quota-backend-bytes=1000000");
                LockClient client = LockClient.open(new EtcdLockProvider(), cluster.options(""))) {
            Lease held = client.acquire(LockRequest.of("full").lease(Duration.ofSeconds(3)));
            assertThat(claimsExclusion(client)).isTrue();
            // A write that would exceed the quota raises the alarm, although it is not stored.
            assertThatThrownBy(() -> cluster.admin(admin ->
                            admin.getKVClient().put(TestCluster.bytes("big"), ByteSequence.from(new byte[1_100_000]))))
                    .hasMessageContaining("database space exceeded");
            Wait.until("the claim is withdrawn", () -> !claimsExclusion(client));
            for (int i = 0; i < 3; i++) {
                Clients.awaitRenewal(held);
            }
            for (var alarm : cluster.admin(admin -> admin.getMaintenanceClient().listAlarms())
                    .getAlarms()) {
                cluster.admin(admin -> admin.getMaintenanceClient().alarmDisarm(alarm));
            }
            Wait.until("the claim is restored", () -> claimsExclusion(client));
            Clients.awaitRenewal(held);
            assertThat(held.release()).isEqualTo(ReleaseOutcome.RELEASED);
        }
    }

    private static boolean claimsExclusion(LockClient client) {
        return client.guarantees().survives(Property.EXCLUSION, Fault.NODE_LOSS);
    }
}
