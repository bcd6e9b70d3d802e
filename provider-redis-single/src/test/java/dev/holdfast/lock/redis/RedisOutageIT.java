package dev.holdfast.lock.redis;

import static dev.holdfast.lock.redis.Clients.soon;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.catchThrowableOfType;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LeaseLoss;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockProviders;
import dev.holdfast.lock.LockRefusedException;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.LockUnavailableException;
import dev.holdfast.lock.ReleaseOutcome;
import dev.holdfast.lock.Require;
import dev.holdfast.lock.tck.nodes.Link;
import dev.holdfast.lock.testing.Background;
import dev.holdfast.lock.testing.Wait;
import dev.holdfast.lock.testing.redis.TimeLimits;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import redis.clients.jedis.Jedis;

/** Tests complete clients under network and server faults. */
class RedisOutageIT {
    private static final LockRequest X = LockRequest.of("x");
    private static final Duration HALF_A_SECOND = Duration.ofMillis(500);
    /** A counter value that identifies the server which minted a token. */
    private static final long AHEAD_OF_CLOCK = 9_000_000_000_000_000L;

    private final TestServer server = TestServer.shared();
    private final TestLink link = new TestLink(server.port());
    private final Clients clients = new Clients();

    private LockClient client(String uri) {
        return clients.open(uri);
    }

    private LockClient client() {
        return clients.open(server.uri());
    }

    @AfterEach
    void close() throws Exception {
        link.mend();
        clients.close();
        link.close();
        server.awaitNoClients();
    }

    @Test
    void aLeaseSurvivesAShorterOutage() throws Exception {
        LockClient a = client(link.uri() + "?operation-timeout=200ms");
        Lease held = a.acquire(X.lease(Duration.ofSeconds(3)));
        link.hold();
        Wait.pass(Duration.ofMillis(1500));
        link.mend();
        Wait.pass(Duration.ofSeconds(3));
        assertThat(held.isHeld()).isTrue();
    }

    @Test
    void anAcquireWithoutAResponseIsUndone() throws Exception {
        LockClient a = client(link.uri() + "?operation-timeout=300ms");
        LockClient b = client();
        a.acquire(LockRequest.of("warm")).release();
        link.holdResponses();
        assertThatThrownBy(() -> a.tryAcquire(X.lease(Duration.ofSeconds(60))))
                .isInstanceOf(LockUnavailableException.class);
        link.mend();
        b.acquire(X.waitUpTo(Duration.ofSeconds(3))).release();
    }

    @Test
    void aRetriedAcquireNeedsOneRelease() throws Exception {
        LockClient a = client(link.uri() + "?operation-timeout=200ms");
        LockClient b = client();
        a.acquire(LockRequest.of("warm")).release();
        link.holdResponses();
        int accepted = link.accepted();
        CompletableFuture<Lease> late = Background.start(() -> a.acquire(X));
        Wait.until("the request has timed out and the client reconnects", () -> link.accepted() > accepted);
        link.mend();
        Lease lease = soon(late);
        try (Jedis admin = server.admin()) {
            assertThat(admin.get("holdfast:lock:x")).isEqualTo(lease.id() + ":" + lease.token());
        }
        assertThat(lease.release()).isEqualTo(ReleaseOutcome.RELEASED);
        b.acquire(X.waitUpTo(Duration.ofSeconds(1))).release();
    }

    @Test
    void aReleaseWithoutAResponseIsRetried() throws Exception {
        LockClient a = client(link.uri() + "?operation-timeout=200ms");
        LockClient b = client();
        Lease held = a.acquire(X);
        link.hold();
        assertThat(held.release()).isEqualTo(ReleaseOutcome.UNKNOWN);
        assertThat(held.isHeld()).isFalse();
        link.mend();
        b.acquire(X.waitUpTo(Duration.ofSeconds(3))).release();
    }

    private static boolean works(LockClient client) throws InterruptedException {
        try {
            return client.tryAcquire(LockRequest.of("again"))
                    .map(Lease::release)
                    .isPresent();
        } catch (LockUnavailableException e) {
            return false;
        }
    }

    @Test
    void anUnreachableServerIsUnavailableInTimeAndNeverBusy() throws Exception {
        LockClient a = client(link.uri() + "?operation-timeout=300ms");
        for (Runnable fault : List.<Runnable>of(link::hold, link::cut, link::holdResponses)) {
            a.acquire(LockRequest.of("warm")).release();
            fault.run();
            long from = Wait.TIME.nanoTime();
            assertThatThrownBy(() -> a.tryAcquire(X.waitUpTo(Duration.ofSeconds(1))))
                    .isInstanceOf(LockUnavailableException.class);
            assertThat(Wait.since(from))
                    .isBetween(Duration.ofMillis(990), TimeLimits.since(from, Duration.ofMillis(1300)));
            assertThatThrownBy(() -> a.tryAcquire(X)).isInstanceOf(LockUnavailableException.class);
            link.mend();
            Wait.until("the client works again", () -> works(a));
        }
        server.pause();
        try {
            assertThatThrownBy(() -> a.tryAcquire(X.waitUpTo(Duration.ofSeconds(1))))
                    .isInstanceOf(LockUnavailableException.class);
        } finally {
            server.unpause();
        }
    }

    @Test
    void aPartitionedHolderLosesItsLeaseBeforeTheNextGrant() throws Exception {
        LockClient a = client(link.uri() + "?operation-timeout=200ms");
        LockClient b = client();
        for (int i = 0; i < 3; i++) {
            Lease held = a.acquire(X.lease(Duration.ofMillis(600)));
            link.hold();
            Lease next = b.acquire(X);
            assertThat(held.isHeld()).isFalse();
            next.release();
            link.mend();
            Wait.until("the client works again", () -> works(a));
        }
    }

    @Test
    void aRestartEndsLeasesAndLowerCounterTokensAreRefused() throws Exception {
        try (TestServer own = TestServer.with()) {
            LockClient a = LockClient.open(new RedisLockProvider(), own.options("?tokens=counter"));
            Lease held = a.acquire(X.lease(Duration.ofSeconds(1)));
            CompletableFuture<LeaseLoss> loss = new CompletableFuture<>();
            held.onLost(loss::complete);
            own.kill();
            own.start();
            assertThat(soon(loss).cause()).isIn(LeaseLoss.Cause.REVOKED, LeaseLoss.Cause.EXPIRED);
            // The counter is gone too. The old client refuses the lower token, and a new client accepts it.
            LockRefusedException e = catchThrowableOfType(LockRefusedException.class, () -> a.acquire(X));
            assertThat(e).hasMessageContaining("the server lost data");
            try (Jedis admin = own.admin()) {
                Wait.until("the refused grant is released", () -> !admin.exists("holdfast:lock:x"));
            }
            a.close();
            try (LockClient b = LockClient.open(new RedisLockProvider(), own.options())) {
                b.acquire(X).release();
            }
        }
    }

    @Test
    void aDurableServerKeepsLockAndCounterOverARestart() throws Exception {
        try (TestServer own = TestServer.with("--appendonly", "yes", "--appendfsync", "always");
                LockClient a = LockClient.open(new RedisLockProvider(), own.options(), Require.correctness());
                LockClient b = LockClient.open(new RedisLockProvider(), own.options())) {
            Lease held = a.acquire(X.lease(Duration.ofSeconds(10)));
            own.kill();
            own.start();
            assertThat(b.tryAcquire(X.waitUpTo(HALF_A_SECOND))).isEmpty();
            assertThat(held.release()).isEqualTo(ReleaseOutcome.RELEASED);
            assertThat(b.acquire(X).token()).isGreaterThan(held.token());
        }
    }

    @Test
    void aFullServerRefusesNewLocksWithACauseAndReleasesOldOnes() throws Exception {
        try (TestServer own = TestServer.with("--maxmemory", "100mb", "--maxmemory-policy", "noeviction");
                LockClient a = LockClient.open(new RedisLockProvider(), own.options());
                LockClient b = LockClient.open(new RedisLockProvider(), own.options());
                Jedis admin = own.admin()) {
            Lease held = a.acquire(X);
            Lease wanted = a.acquire(LockRequest.of("wanted"));
            CompletableFuture<Lease> waiter = Background.start(() -> b.acquire(LockRequest.of("wanted")));
            Wait.until("B waits", () -> admin.get("holdfast:lock:wanted").contains(","));
            admin.configSet("maxmemory", "1");
            LockUnavailableException e =
                    catchThrowableOfType(LockUnavailableException.class, () -> a.tryAcquire(LockRequest.of("y")));
            assertThat(e).hasMessageContaining("OOM");
            assertThat(e.getCause()).isNotNull();
            assertThat(held.release()).isEqualTo(ReleaseOutcome.RELEASED);
            assertThat(admin.exists("holdfast:lock:x")).isFalse();
            assertThat(wanted.release()).isEqualTo(ReleaseOutcome.RELEASED);
            admin.configSet("maxmemory", "100mb");
            soon(waiter).release();
        }
    }

    @Test
    void reconnectsWhenThePrimaryIsReplaced() throws Exception {
        try (TestServer old = TestServer.with();
                TestServer next = TestServer.with();
                Jedis oldAdmin = old.admin();
                Jedis nextAdmin = next.admin()) {
            AtomicInteger primary = new AtomicInteger(old.port());
            try (Link address = Link.to(() -> new InetSocketAddress(InetAddress.getLoopbackAddress(), primary.get()))) {
                String uri = "redis://127.0.0.1:" + address.address().getPort();
                try (LockClient a = LockProviders.open(uri);
                        LockClient b = LockProviders.open(uri)) {
                    Lease held = a.acquire(X.fixedLease(Duration.ofSeconds(2)));
                    CompletableFuture<Lease> waiter = Background.start(() -> b.acquire(X));
                    Wait.until("B has subscribed", () -> old.channels() == 1);
                    nextAdmin.set("holdfast:token", Long.toString(AHEAD_OF_CLOCK));
                    primary.set(next.port());
                    // Connections to the old primary stay open.
                    oldAdmin.replicaof("127.0.0.1", 1);
                    assertThat(held.release()).isEqualTo(ReleaseOutcome.NOT_HELD);
                    Lease granted = soon(waiter);
                    assertThat(granted.token()).isGreaterThan(AHEAD_OF_CLOCK);
                    granted.release();
                    Lease nextOfA = a.acquire(X);
                    CompletableFuture<Lease> again = Background.start(() -> b.acquire(X));
                    Wait.until("B has subscribed at the new primary", () -> next.channels() == 1);
                    nextOfA.release();
                    soon(again).release();
                }
            }
        }
    }

    @Test
    void anEvictedLockIsLost() throws Exception {
        try (TestServer own = TestServer.with("--maxmemory", "3mb", "--maxmemory-policy", "allkeys-random");
                LockClient a = LockClient.open(new RedisLockProvider(), own.options());
                Jedis admin = own.admin()) {
            assertThat(a.observations()).anyMatch(r -> r.contains("may be evicted"));
            Lease held = a.acquire(X.lease(Duration.ofSeconds(1)));
            CompletableFuture<LeaseLoss> loss = new CompletableFuture<>();
            held.onLost(loss::complete);
            for (int i = 0; i < 200_000 && admin.exists("holdfast:lock:x"); i++) {
                admin.set("foreign" + i, "x".repeat(1000));
            }
            assertThat(soon(loss).cause()).isEqualTo(LeaseLoss.Cause.REVOKED);
        }
    }
}
