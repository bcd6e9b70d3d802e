package dev.holdfast.lock.etcd;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LeaseLoss;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.ReleaseOutcome;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.Hold;
import dev.holdfast.lock.spi.HoldState;
import dev.holdfast.lock.spi.LockBackend;
import dev.holdfast.lock.spi.RenewTogether;
import dev.holdfast.lock.tck.nodes.LinkRoute;
import dev.holdfast.lock.testing.TestAttempt;
import dev.holdfast.lock.testing.Wait;
import io.etcd.jetcd.Client;
import io.etcd.jetcd.KV;
import io.etcd.jetcd.KeyValue;
import io.etcd.jetcd.Txn;
import io.etcd.jetcd.options.LeaseOption;
import io.grpc.Status;
import java.lang.reflect.Proxy;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Checks the length, renewal, reuse and revocation of etcd leases. */
class EtcdLeasesIT extends SingleMemberFixture {
    private final Queue<LeaseLoss> losses = new ConcurrentLinkedQueue<>();

    @Test
    void leaseIsRoundedUpAndMatchesTheGrantedTtl() throws Exception {
        LockClient a = clients.open(server);
        for (long millis : new long[] {100, 1000, 1500, 2000, 2001, 30_000}) {
            Duration requested = Duration.ofMillis(millis);
            try (Lease held = a.acquire(LockRequest.of("grain" + millis).fixedLease(requested))) {
                long lease = server.contenders("grain" + millis).get(0).getLease();
                long granted = server.admin(client -> client.getLeaseClient().timeToLive(lease, LeaseOption.DEFAULT))
                        .getGrantedTTL();
                assertThat(Duration.ofSeconds(granted))
                        .isEqualTo(held.duration())
                        .isGreaterThanOrEqualTo(requested);
                assertThat(held.duration()).isLessThanOrEqualTo(requested.plusSeconds(2));
            }
        }
    }

    @Test
    void leaseGrantedAfterTheDeadlineIsRevoked() throws Exception {
        Duration lease = Duration.ofHours(1);
        Queue<Long> granted = new ConcurrentLinkedQueue<>();
        CompletableFuture<Void> callerHasLeft = new CompletableFuture<>();
        try (Client jetcd = server.sharedClient()) {
            var real = jetcd.getLeaseClient();
            var late = Proxies.overrideAsync(io.etcd.jetcd.Lease.class, real, "grant", arguments -> {
                long seconds = (Long) arguments[0];
                return seconds != lease.toSeconds()
                        ? real.grant(seconds)
                        : real.grant(seconds).thenCombine(callerHasLeft, (response, left) -> {
                            granted.add(response.getID());
                            return response;
                        });
            });
            LockBackend backend = clients.backend(
                    EtcdLockProvider.on(Proxies.withService(jetcd, "getLeaseClient", late)),
                    LockOptions.builder("etcd").build());

            assertThatThrownBy(() -> backend.acquire(TestAttempt.of("late", lease), Wait.inMillis(50)))
                    .isInstanceOf(BackendException.class);
            callerHasLeft.complete(null);

            Wait.until("the queue lease and the marker lease are granted", () -> granted.size() == 2);
            Wait.until("both are revoked", () -> granted.stream().noneMatch(server::leaseExists));
        }
    }

    @Test
    @Tag("full")
    void leaseSurvivesAConnectionResetAndARestart() throws Exception {
        try (TestCluster own = TestCluster.of(1)) {
            LinkRoute route = clients.route(own.nodes());
            LockClient a = clients.open(route, "operation-timeout=1s");
            Lease held = a.acquire(LockRequest.of("stream").lease(Duration.ofSeconds(10)));
            held.onLost(losses::add);
            route.cut();
            Wait.until("the connection is closed", () -> route.connections() == 0);
            route.mend();
            Clients.awaitRenewal(held);
            own.node().kill();
            own.node().restart();
            Clients.awaitRenewal(held);
            assertThat(losses).isEmpty();
            assertThat(held.release()).isEqualTo(ReleaseOutcome.RELEASED);
            clients.close();
        }
    }

    @Test
    void renewalBatchIsSplitToFitMaxTxnOps() throws Exception {
        try (TestCluster own = TestCluster.of(1, "--max-txn-ops=3")) {
            EtcdBackend backend = (EtcdBackend) new EtcdLockProvider().open(own.options(""), Wait.TIME);
            try {
                List<RenewTogether.Renewal> holds = new ArrayList<>();
                for (int i = 0; i < 20; i++) {
                    holds.add(new RenewTogether.Renewal(
                            Clients.granted(backend, TestAttempt.of("few" + i)), Duration.ofSeconds(30)));
                }
                own.revokeHolderLease("few7");
                List<HoldState> states = new ArrayList<>(backend.renew(holds, Wait.inMillis(2000)));
                assertThat(states.remove(7)).isInstanceOf(HoldState.Lost.class);
                assertThat(states).hasSize(19).hasOnlyElementsOfType(HoldState.Held.class);
            } finally {
                backend.close();
            }
        }
    }

    @Test
    void deletedKeyIsALossAlthoughItsLeaseExists() throws Exception {
        LockClient a = clients.open(server);
        Lease held = a.acquire(LockRequest.of("taken").lease(Duration.ofSeconds(3)));
        held.onLost(losses::add);
        KeyValue key = server.contenders("taken").get(0);
        server.admin(client -> client.getKVClient().delete(key.getKey()));
        Wait.until("the loss is reported", () -> !losses.isEmpty());
        assertThat(losses.element().cause()).isEqualTo(LeaseLoss.Cause.REVOKED);
        assertThat(held.release()).isEqualTo(ReleaseOutcome.NOT_HELD);
        Wait.until("the lease is revoked", () -> !server.leaseExists(key.getLease()));
    }

    @Test
    void leaseIsReusedByOneAcquisitionAtATime() throws Exception {
        LockBackend backend = new EtcdLockProvider().open(server.options(""), Wait.TIME);
        try {
            Hold first = Clients.granted(backend, TestAttempt.of("idle1"));
            long lease = server.contenders("idle1").get(0).getLease();
            assertThat(first.release(Wait.inMillis(2000))).isEqualTo(ReleaseOutcome.RELEASED);
            Hold second = Clients.granted(backend, TestAttempt.of("idle2"));
            Hold third = Clients.granted(backend, TestAttempt.of("idle3"));
            assertThat(server.contenders("idle2").get(0).getLease()).isEqualTo(lease);
            assertThat(server.contenders("idle3").get(0).getLease()).isNotEqualTo(lease);
            // A repeated release of the first hold must not revoke the lease that the second one now uses.
            assertThat(first.release(Wait.inMillis(2000))).isEqualTo(ReleaseOutcome.NOT_HELD);
            // This commit is ordered after any revocation that the repeated release sent.
            assertThat(third.release(Wait.inMillis(2000))).isEqualTo(ReleaseOutcome.RELEASED);
            assertThat(second.check(Wait.inMillis(2000))).isInstanceOf(HoldState.Held.class);
            assertThat(second.release(Wait.inMillis(2000))).isEqualTo(ReleaseOutcome.RELEASED);
            // If an idle lease is gone when it is needed, a new one is granted.
            server.admin(client -> client.getLeaseClient().revoke(lease));
            assertThat(Clients.granted(backend, TestAttempt.of("idle4")).release(Wait.inMillis(2000)))
                    .isEqualTo(ReleaseOutcome.RELEASED);
            // A lease is not reused for another length.
            Duration longer = Duration.ofSeconds(60);
            Hold other = Clients.granted(backend, TestAttempt.of("idle5", longer));
            long granted = server.contenders("idle5").get(0).getLease();
            assertThat(server.admin(client -> client.getLeaseClient().timeToLive(granted, LeaseOption.DEFAULT))
                            .getGrantedTTL())
                    .isEqualTo(longer.toSeconds());
            assertThat(other.release(Wait.inMillis(2000))).isEqualTo(ReleaseOutcome.RELEASED);
        } finally {
            backend.close();
        }
    }

    @Test
    void enqueueFailsOnARevokedLease() throws Exception {
        // This makes abandoning an attempt final, however late its enqueue request arrives.
        try (Client client = TestCluster.client(server.nodes())) {
            long lease = LeaseRequests.grant(Clients.member(client), 30)
                    .get(5, TimeUnit.SECONDS)
                    .getID();
            Contender late = new Contender(
                    new EtcdNames("", "holdfast").keys("late"),
                    "id",
                    LockMode.EXCLUSIVE,
                    new LeasePool.IdleLease(lease, Duration.ofSeconds(30), Wait.TIME.nanoTime()),
                    null,
                    0);
            assertThat(LeaseRequests.revoke(Clients.member(client), lease).get(5, TimeUnit.SECONDS))
                    .isTrue();
            assertThat(LeaseRequests.revoke(Clients.member(client), lease).get(5, TimeUnit.SECONDS))
                    .isFalse();
            assertThat(QueueRequests.enqueue(new MemberConnection(Clients.member(client), null, Wait.TIME), late, null)
                            .get(5, TimeUnit.SECONDS)
                            .status())
                    .isEqualTo(QueueView.Status.MISSING);
            assertThat(LeaseRequests.keepAlive(Clients.member(client), lease, late.key())
                            .get(5, TimeUnit.SECONDS)
                            .leaseExists())
                    .isFalse();
        }
        assertThat(server.contenders("late")).isEmpty();
    }

    @Test
    void contenderDoesNotAdoptAKeyOnAnotherLease() throws Exception {
        try (Client client = TestCluster.client(server.nodes())) {
            var connection = new MemberConnection(Clients.member(client), null, Wait.TIME);
            for (QueueView.Status expected : List.of(QueueView.Status.CREATED, QueueView.Status.MISSING)) {
                var lease = new LeasePool.IdleLease(grant(client), Duration.ofSeconds(30), 0);
                Contender contender = new Contender(
                        new EtcdNames("", "holdfast").keys("leftover"), "id", LockMode.EXCLUSIVE, lease, null, 0);
                assertThat(QueueRequests.enqueue(connection, contender, null)
                                .get(5, TimeUnit.SECONDS)
                                .status())
                        .isEqualTo(expected);
            }
            server.evictHolder("leftover");
        }
    }

    @Test
    void lateRequestCannotMoveAMarkerBackToAnOlderLease() throws Exception {
        try (Client client = TestCluster.client(server.nodes())) {
            MarkerLease older = new MarkerLease(grant(client), 1, 0, id -> {});
            MarkerLease newer = new MarkerLease(grant(client), 2, 0, id -> {});
            LockKeys lock = new EtcdNames("", "holdfast").keys("moved");
            var lease = new LeasePool.IdleLease(grant(client), Duration.ofSeconds(30), 0);
            Contender contender = new Contender(
                    lock,
                    "id",
                    LockMode.EXCLUSIVE,
                    lease,
                    new DelayMarker(lock.markerKey("id", LockMode.EXCLUSIVE, lease.id())),
                    0);
            contender.enqueued(QueueRequests.enqueue(
                            new MemberConnection(Clients.member(client), null, Wait.TIME), contender, older)
                    .get(5, TimeUnit.SECONDS)
                    .token());
            for (int repeat = 0; repeat < 2; repeat++) {
                assertThat(QueueRequests.moveMarkers(Clients.member(client), List.of(contender), newer)
                                .get(5, TimeUnit.SECONDS))
                        .containsExactly(true);
            }
            assertThat(QueueRequests.moveMarkers(Clients.member(client), List.of(contender), older)
                            .get(5, TimeUnit.SECONDS))
                    .containsExactly(false);
            assertThat(server.markers("moved").get(0).getLease()).isEqualTo(newer.id());
            server.evictHolder("moved");
        }
    }

    private static long grant(Client client) throws Exception {
        return LeaseRequests.grant(Clients.member(client), 30)
                .get(5, TimeUnit.SECONDS)
                .getID();
    }

    @Test
    void attemptWithUnknownOutcomeIsUndone() throws Exception {
        AtomicBoolean losesResponses = new AtomicBoolean();
        try (Client jetcd = server.sharedClient()) {
            KV real = jetcd.getKVClient();
            KV losing = Proxies.override(
                    KV.class, real, "txn", none -> losesResponses.get() ? withLostResponse(real.txn()) : real.txn());
            LockBackend backend = clients.backend(
                    EtcdLockProvider.on(Proxies.withService(jetcd, "getKVClient", losing)),
                    LockOptions.builder("etcd").build());
            TestAttempt attempt = TestAttempt.of("unknown-outcome");
            losesResponses.set(true);
            assertThatThrownBy(() -> backend.acquire(attempt, Wait.inMillis(20_000)))
                    .hasMessageContaining("outcome is unknown");
            assertThat(server.contenders("unknown-outcome")).hasSize(1);

            assertThat(backend.abandon(attempt, Wait.inMillis(20_000))).isTrue();

            assertThat(server.contenders("unknown-outcome")).isEmpty();
            assertThat(server.markers("unknown-outcome")).isEmpty();
        }
    }

    /** Returns a transaction that is executed, and then fails as if its connection had been reset. */
    private static Txn withLostResponse(Txn real) {
        return (Txn) Proxy.newProxyInstance(
                Txn.class.getClassLoader(), new Class<?>[] {Txn.class}, (proxy, method, arguments) -> {
                    if (method.getName().equals("commit")) {
                        return real.commit()
                                .thenCompose(lost -> CompletableFuture.failedFuture(Status.UNAVAILABLE.asException()));
                    }
                    method.invoke(real, arguments);
                    return proxy;
                });
    }
}
