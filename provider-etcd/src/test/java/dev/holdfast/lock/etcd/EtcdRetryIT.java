package dev.holdfast.lock.etcd;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.catchThrowableOfType;

import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.spi.AcquireResult;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.BackendException.Kind;
import dev.holdfast.lock.spi.Hold;
import dev.holdfast.lock.spi.HoldState;
import dev.holdfast.lock.spi.LockBackend;
import dev.holdfast.lock.tck.nodes.LinkRoute;
import dev.holdfast.lock.testing.Background;
import dev.holdfast.lock.testing.TestAttempt;
import dev.holdfast.lock.testing.Wait;
import io.etcd.jetcd.Client;
import io.grpc.Status;
import java.time.Duration;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Function;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Checks acquire requests that are repeated, slow or only partly successful. */
class EtcdRetryIT extends SingleMemberFixture {
    private static final LockOptions SHARED =
            LockOptions.builder("etcd").option("operation-timeout", "4s").build();

    @Test
    void freeLockIsGrantedAlthoughTheLeaseOfAnEarlierRequestHasEnded() throws Exception {
        LinkRoute route = clients.route(server.nodes());
        LockBackend backend = clients.backend(new EtcdLockProvider(), Clients.options(route));
        Hold first = Clients.granted(backend, TestAttempt.of("retry-ended"));
        long reusedLease = server.contenders("retry-ended").get(0).getLease();
        first.release(Wait.inMillis(5000));
        route.hold();
        TestAttempt attempt = TestAttempt.of("retry-ended");
        assertThatThrownBy(() -> backend.acquire(attempt, Wait.inMillis(100))).isInstanceOf(BackendException.class);
        route.mend();
        server.admin(admin -> admin.getLeaseClient().revoke(reusedLease));

        AcquireResult result = backend.acquire(attempt, Wait.inMillis(5000));
        assertThat(result).isInstanceOf(AcquireResult.Granted.class);
        assertThat(server.markers("retry-ended")).hasSize(1);
        ((AcquireResult.Granted) result).hold().release(Wait.inMillis(5000));
    }

    @Test
    void stalledClusterGetsNoConcurrentLeaseGrantsAfterAnUnconfirmedOne() throws Exception {
        LinkRoute route = clients.route(server.nodes());
        Set<Long> requestedTtls = ConcurrentHashMap.newKeySet();
        try (Client routed = routedClient(route);
                Client jetcd = server.sharedClient()) {
            LockBackend backend = openWithLeaseMethod(
                    Proxies.withService(jetcd, "getKVClient", routed.getKVClient()), "grant", ttl -> {
                        requestedTtls.add((Long) ttl[0]);
                        return routed.getLeaseClient().grant((Long) ttl[0]);
                    });
            route.hold();
            TestAttempt first = TestAttempt.of("retry-unconfirmed", Duration.ofSeconds(30));
            assertThatThrownBy(() -> backend.acquire(first, Wait.inMillis(100))).isInstanceOf(BackendException.class);
            TestAttempt second = TestAttempt.of("retry-alone", Duration.ofSeconds(40));
            var alone = Background.start(() -> backend.acquire(second, Wait.inMillis(20_000)));
            Wait.until("the second caller has sent its grant", () -> requestedTtls.contains(40L));

            TestAttempt third = TestAttempt.of("retry-throttled", Duration.ofSeconds(50));
            assertThatThrownBy(() -> backend.acquire(third, Wait.inMillis(100))).isInstanceOf(BackendException.class);

            assertThat(requestedTtls).doesNotContain(50L);
            route.mend();
            Clients.release(((AcquireResult.Granted) alone.get()).hold());
        }
    }

    @Test
    @Tag("full")
    void waiterWhoseEnqueueHasAnUnknownOutcomeCountsTowardsTheLimitOfPositions() throws Exception {
        LinkRoute route = clients.route(server.nodes());
        Duration lease = Duration.ofSeconds(4);
        LockClient other = clients.open(server);
        other.acquire(LockRequest.of("retry-full"));
        other.acquire(LockRequest.of("retry-last"));
        try (Client routed = routedClient(route);
                Client jetcd = server.sharedClient()) {
            LockBackend backend = clients.backend(
                    EtcdLockProvider.on(Proxies.withService(jetcd, "getKVClient", routed.getKVClient())), SHARED);
            for (int i = 1; i < EtcdGuarantees.MIN_POSITIONS; i++) {
                Clients.queued(backend, TestAttempt.of("retry-full", lease));
            }
            route.hold();
            assertThatThrownBy(() -> backend.acquire(TestAttempt.of("retry-full", lease), Wait.inMillis(2000)))
                    .hasMessageContaining("an acquire request");
            route.mend();

            Clients.queued(backend, TestAttempt.of("retry-last", lease));

            assertThat(server.contenders("retry-last")).hasSize(1);
        }
    }

    @Test
    @Tag("full")
    void slowMarkerLeaseIsGrantedOnlyOnce() throws Exception {
        AtomicInteger grants = new AtomicInteger();
        try (Client jetcd = server.sharedClient()) {
            LockBackend backend = openWithLeaseMethod(jetcd, "grant", arguments -> {
                long seconds = (Long) arguments[0];
                // The queue key's lease takes over a quarter of the operation timeout, and the marker's takes
                // longer.
                long delay = seconds == 1 ? 0 : grants.incrementAndGet() == 1 ? 1100 : 1400;
                return jetcd.getLeaseClient()
                        .grant(seconds)
                        .thenApplyAsync(
                                lease -> lease, CompletableFuture.delayedExecutor(delay, TimeUnit.MILLISECONDS));
            });
            var granted = (AcquireResult.Granted)
                    backend.acquire(TestAttempt.of("retry-slow", Duration.ofMinutes(1)), Wait.inMillis(10_000));
            assertThat(grants).hasValue(2);
            granted.hold().release(Wait.inMillis(5000));
        }
    }

    @Test
    void rejectedKeepAliveDoesNotHideThatTheKeyWasCreated() throws Exception {
        Duration lease = Duration.ofSeconds(20);
        Status rejected = Status.RESOURCE_EXHAUSTED.withDescription("etcdserver: too many requests");
        try (Client jetcd = server.sharedClient()) {
            LockBackend backend = openWithLeaseMethod(
                    jetcd, "keepAliveOnce", arguments -> CompletableFuture.failedFuture(rejected.asRuntimeException()));
            Clients.granted(backend, TestAttempt.of("retry-partial", lease)).release(Wait.inMillis(5000));
            // The idle lease now needs a keep-alive before it counts as a whole lease.
            Wait.pass(lease.dividedBy(60));
            TestAttempt attempt = TestAttempt.of("retry-partial", lease);
            BackendException failure =
                    catchThrowableOfType(BackendException.class, () -> backend.acquire(attempt, Wait.inMillis(5000)));
            assertThat(failure.kind()).isEqualTo(Kind.UNCLEAR);
            backend.abandon(attempt, Wait.inMillis(5000));
            assertThat(server.contenders("retry-partial")).isEmpty();
            assertThat(server.markers("retry-partial")).isEmpty();
        }
    }

    /** Recent etcd releases check the token of a keep-alive, for which jetcd does not log in again. */
    @Test
    void keepAliveWithAnOutdatedTokenIsRepeated() throws Exception {
        Status outdated = Status.INVALID_ARGUMENT.withDescription("etcdserver: revision of auth store is old");
        AtomicBoolean rejectNext = new AtomicBoolean();
        try (Client jetcd = server.sharedClient()) {
            LockBackend backend = openWithLeaseMethod(
                    jetcd,
                    "keepAliveOnce",
                    arguments -> rejectNext.getAndSet(false)
                            ? CompletableFuture.failedFuture(outdated.asRuntimeException())
                            : jetcd.getLeaseClient().keepAliveOnce((Long) arguments[0]));
            TestAttempt attempt = TestAttempt.of("retry-token");
            Hold hold = Clients.granted(backend, attempt);
            rejectNext.set(true);
            assertThat(hold.renew(attempt.lease(), Wait.inMillis(5000))).isInstanceOf(HoldState.Held.class);
            assertThat(rejectNext).isFalse();
            hold.release(Wait.inMillis(5000));
        }
    }

    private static Client routedClient(LinkRoute route) {
        String member = LockOptions.show(Clients.options(route).hosts(0).get(0));
        return Client.builder().target(MemberSelector.target(member)).build();
    }

    private LockBackend openWithLeaseMethod(
            Client jetcd, String method, Function<Object[], CompletableFuture<?>> replacement) throws BackendException {
        var leases = Proxies.overrideAsync(io.etcd.jetcd.Lease.class, jetcd.getLeaseClient(), method, replacement);
        return clients.backend(EtcdLockProvider.on(Proxies.withService(jetcd, "getLeaseClient", leases)), SHARED);
    }
}
