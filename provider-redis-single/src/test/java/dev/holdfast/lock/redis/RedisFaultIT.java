package dev.holdfast.lock.redis;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.catchThrowable;
import static org.assertj.core.api.Assertions.catchThrowableOfType;

import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.ReleaseOutcome;
import dev.holdfast.lock.spi.AcquireResult;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.BackendException.Kind;
import dev.holdfast.lock.spi.Hold;
import dev.holdfast.lock.spi.HoldState;
import dev.holdfast.lock.spi.LockBackend;
import dev.holdfast.lock.spi.RenewTogether;
import dev.holdfast.lock.spi.RenewTogether.Renewal;
import dev.holdfast.lock.tck.internal.catalog.Profile;
import dev.holdfast.lock.tck.nodes.Link;
import dev.holdfast.lock.testing.Background;
import dev.holdfast.lock.testing.TestAttempt;
import dev.holdfast.lock.testing.Wait;
import dev.holdfast.lock.testing.redis.TimeLimits;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import redis.clients.jedis.Jedis;

/** Tests the backend under network and server faults. */
class RedisFaultIT {
    private static final Duration LEASE = Duration.ofSeconds(30);
    private static final Duration GRACE = Duration.ofMillis(200);

    private final TestServer server = TestServer.shared();
    private final TestLink link = new TestLink(server.port());
    private final List<LockBackend> opened = new ArrayList<>();

    private LockBackend open(String uri) throws BackendException {
        LockBackend b = new RedisLockProvider().open(LockOptions.parse(uri), Wait.TIME);
        opened.add(b);
        return b;
    }

    @AfterEach
    void close() {
        opened.forEach(LockBackend::close);
        link.close();
    }

    private static Hold granted(LockBackend by, TestAttempt attempt) throws Exception {
        return ((AcquireResult.Granted) by.acquire(attempt, Wait.inMillis(2000))).hold();
    }

    private static BackendException fails(Kind kind, ThrowingCallable call) {
        BackendException e = catchThrowableOfType(BackendException.class, call);
        assertThat(e).isNotNull();
        assertThat(e.kind()).as("%s", e.getMessage()).isEqualTo(kind);
        return e;
    }

    private static Kind failureOfCheck(Hold hold, long millis) {
        BackendException e = catchThrowableOfType(BackendException.class, () -> hold.check(Wait.inMillis(millis)));
        assertThat(e).isNotNull();
        assertThat(e.kind()).isNotEqualTo(Kind.REFUSED);
        return e.kind();
    }

    /** Asserts that every operation is unavailable by its deadline, because new connections get no response to their login. */
    private static void assertNoNewRequestIsSent(LockBackend backend, Hold hold) throws Exception {
        // Opening and background probes may have left further connections open, and each takes one more request.
        Wait.until("no connection is left", () -> failureOfCheck(hold, 300) == Kind.UNAVAILABLE);
        List<ThrowingCallable> all = List.of(
                () -> backend.acquire(TestAttempt.of("y"), Wait.inMillis(300)),
                () -> hold.renew(LEASE, Wait.inMillis(300)),
                () -> hold.check(Wait.inMillis(300)),
                () -> hold.release(Wait.inMillis(300)),
                () -> backend.abandon(TestAttempt.of("y"), Wait.inMillis(300)));
        for (ThrowingCallable one : all) {
            long from = Wait.TIME.nanoTime();
            fails(Kind.UNAVAILABLE, one);
            assertEndedWithin(Duration.ofMillis(300), from);
        }
    }

    /** Asserts the elapsed time, allowing for stalls of the machine. */
    private static void assertEndedWithin(Duration limit, long from) {
        Duration took = Wait.since(from);
        assertThat(took).isLessThan(TimeLimits.since(from, limit.plus(GRACE)));
    }

    @Test
    void aSilentNetworkGivesAnUnknownOutcomeInTime() throws Exception {
        LockBackend backend = open(link.uri());
        for (int round = 0; round < 2; round++) {
            Hold hold = granted(backend, TestAttempt.of("x" + round));
            link.hold();
            long from = Wait.TIME.nanoTime();
            fails(Kind.UNCLEAR, () -> hold.renew(LEASE, Wait.inMillis(300)));
            assertThat(Wait.since(from))
                    .isBetween(Duration.ofMillis(290), TimeLimits.since(from, Duration.ofMillis(500)));
            assertNoNewRequestIsSent(backend, hold);
            link.mend();
        }
    }

    @Test
    void aPausedServerGivesAnUnknownOutcomeInTime() throws Exception {
        LockBackend backend = open(server.uri());
        Hold hold = granted(backend, TestAttempt.of("x"));
        server.pause();
        try {
            long from = Wait.TIME.nanoTime();
            fails(Kind.UNCLEAR, () -> hold.renew(LEASE, Wait.inMillis(300)));
            assertThat(Wait.since(from))
                    .isBetween(Duration.ofMillis(290), TimeLimits.since(from, Duration.ofMillis(500)));
            assertNoNewRequestIsSent(backend, hold);
        } finally {
            server.unpause();
        }
        assertThat(hold.release(Wait.inMillis(2000))).isIn(ReleaseOutcome.RELEASED, ReleaseOutcome.NOT_HELD);
    }

    @Test
    void aRefusedConnectionIsUnavailableAtOnce() throws Exception {
        LockBackend backend = open(link.uri());
        Hold hold = granted(backend, TestAttempt.of("x"));
        link.cut();
        fails(Kind.UNCLEAR, () -> hold.renew(LEASE, Wait.inMillis(2000)));
        link.close();
        Wait.until("the port is closed", () -> {
            try (Socket probe = new Socket(InetAddress.getLoopbackAddress(), link.port())) {
                return false;
            } catch (IOException e) {
                return true;
            }
        });
        long from = Wait.TIME.nanoTime();
        BackendException e = fails(Kind.UNAVAILABLE, () -> hold.renew(LEASE, Wait.inMillis(2000)));
        assertThat(Wait.since(from)).isLessThan(TimeLimits.since(from, Duration.ofMillis(500)));
        assertThat(e).hasMessageContaining("127.0.0.1:").hasMessageContaining("refused");
    }

    @Test
    void openingFailsInTimeOnRefusedSilentAndBlackHoledServers() throws Exception {
        List<String> uris = new ArrayList<>();
        uris.add("redis://127.0.0.1:" + TestServer.freePort() + "?operation-timeout=300ms");
        try (ServerSocket silent = new ServerSocket(0, 50, InetAddress.getLoopbackAddress());
                ServerSocket full = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
            uris.add("redis://127.0.0.1:" + silent.getLocalPort() + "?operation-timeout=300ms");
            uris.add("redis://127.0.0.1:" + full.getLocalPort() + "?operation-timeout=300ms");
            List<Socket> fillers = new ArrayList<>();
            for (int i = 0; i < 4; i++) {
                // A full accept queue drops connection attempts silently.
                Socket filler = new Socket();
                fillers.add(filler);
                try {
                    filler.connect(full.getLocalSocketAddress(), 50);
                } catch (java.net.SocketTimeoutException e) {
                    break;
                }
            }
            uris.add("redis://no.such.host.invalid?operation-timeout=300ms");
            for (String uri : uris) {
                long from = Wait.TIME.nanoTime();
                BackendException e = catchThrowableOfType(BackendException.class, () -> open(uri));
                assertThat(e.kind()).as(uri).isIn(Kind.UNAVAILABLE, Kind.UNCLEAR);
                // Opening makes three attempts.
                assertThat(Wait.since(from)).as(uri).isLessThan(TimeLimits.since(from, Duration.ofMillis(1600)));
            }
            for (Socket filler : fillers) {
                filler.close();
            }
        }
    }

    @Test
    void aRetryAfterALostResponseGetsTheSameToken() throws Exception {
        LockBackend backend = open(link.uri());
        TestAttempt attempt = TestAttempt.of("x");
        link.dropNextResponse();
        fails(Kind.UNCLEAR, () -> backend.acquire(attempt, Wait.inMillis(2000)));
        try (Jedis admin = server.admin()) {
            String stored = admin.get("holdfast:lock:x");
            Hold again = granted(backend, attempt);
            assertThat(stored).isEqualTo(attempt.id() + ":" + again.token().orElseThrow());
            assertThat(again.release(Wait.inMillis(2000))).isEqualTo(ReleaseOutcome.RELEASED);
        }
    }

    @Test
    void abandonFreesTheLockAfterALostResponse() throws Exception {
        LockBackend backend = open(link.uri());
        TestAttempt attempt = TestAttempt.of("x");
        link.dropNextResponse();
        fails(Kind.UNCLEAR, () -> backend.acquire(attempt, Wait.inMillis(2000)));
        assertThat(backend.abandon(attempt, Wait.inMillis(2000))).isFalse();
        granted(backend, TestAttempt.of("x"));
    }

    @ParameterizedTest
    @ValueSource(ints = {1, 16})
    void aLateResponseIsNeverMatchedToAnotherRequest(int poolSize) throws Exception {
        LockBackend backend = open(link.uri() + "?pool-size=" + poolSize);
        Hold held = granted(backend, TestAttempt.of("held"));
        granted(open(server.uri()), TestAttempt.of("busy"));
        for (int late = 0, round = 0; late < 10; round++) {
            assertThat(round).as("rounds").isLessThan(100);
            link.holdResponses();
            // While a background probe uses the open connection, the check is not sent at all.
            late += failureOfCheck(held, 60) == Kind.UNCLEAR ? 1 : 0;
            link.mend();
            assertThat(backend.acquire(TestAttempt.of("busy"), Wait.inMillis(2000)))
                    .isInstanceOf(AcquireResult.Busy.class);
            assertThat(held.check(Wait.inMillis(2000))).isInstanceOf(HoldState.Held.class);
        }
    }

    @Test
    void anAbandonedRequestDoesNotKeepTheLock() throws Exception {
        LockBackend backend = open(link.uri());
        granted(backend, TestAttempt.of("warm"));
        link.holdRequests();
        TestAttempt attempt = TestAttempt.of("x", Duration.ofSeconds(1));
        fails(Kind.UNCLEAR, () -> backend.acquire(attempt, Wait.inMillis(100)));
        // The proxy has already read the request, so it may still arrive; its lease then limits the hold.
        link.mend();
        backend.abandon(attempt, Wait.inMillis(2000));
        Wait.until(
                "x is free",
                () -> open(server.uri()).acquire(TestAttempt.of("x"), Wait.inMillis(2000))
                        instanceof AcquireResult.Granted);
    }

    @Test
    void renewalsWithoutAResponseAreUnknown() throws Exception {
        LockBackend backend = open(link.uri());
        List<Renewal> renewals = new ArrayList<>();
        for (int i = 0; i < 300; i++) {
            renewals.add(new Renewal(granted(backend, TestAttempt.of("n" + i)), LEASE));
        }
        link.holdResponses();
        long from = Wait.TIME.nanoTime();
        List<HoldState> states = ((RenewTogether) backend).renew(renewals, Wait.inMillis(300));
        assertEndedWithin(Duration.ofMillis(300), from);
        assertThat(states).hasSize(300).allSatisfy(s -> assertThat(s).isInstanceOf(HoldState.Unknown.class));
        link.mend();
        assertThat(((RenewTogether) backend).renew(renewals, Wait.inMillis(2000)))
                .hasSize(300)
                .allSatisfy(s -> assertThat(s).isInstanceOf(HoldState.Held.class));
    }

    @Test
    void aRenewalAtExpiryIsAtomic() throws Exception {
        try (Link slow = Link.to(() -> new InetSocketAddress(InetAddress.getLoopbackAddress(), server.port()))) {
            LockBackend a = open("redis://127.0.0.1:" + slow.address().getPort() + "?pool-size=32");
            LockBackend b = open(server.uri() + "?pool-size=32");
            slow.delay(Duration.ofMillis(10));
            for (int round = 0; round < Profile.current().rounds(2, 20); round++) {
                List<CompletableFuture<Boolean>> races = new ArrayList<>();
                for (int i = 0; i < 25; i++) {
                    String name = "n" + round + "-" + i;
                    Duration edge = Duration.ofMillis(490 + i % 21);
                    races.add(Background.start(() -> isKeptAtTheEdge(a, b, name, edge)));
                }
                for (CompletableFuture<Boolean> race : races) {
                    Boolean unused = race.get(20, TimeUnit.SECONDS);
                }
            }
        }
    }

    /** Renews A's 500 ms lease just as it expires while B retries continuously. Returns whether A kept the lock. */
    private static boolean isKeptAtTheEdge(LockBackend a, LockBackend b, String name, Duration edge) throws Exception {
        Duration lease = Duration.ofMillis(500);
        Duration next = Duration.ofMinutes(1);
        long from = Wait.TIME.nanoTime();
        Hold held = granted(a, TestAttempt.of(name, lease));
        AtomicBoolean kept = new AtomicBoolean();
        CompletableFuture<Hold> other = new CompletableFuture<>();
        Wait.TIME.execute(() -> {
            try {
                Wait.pass(lease.minus(Wait.since(from)).minusMillis(20));
                while (!kept.get() && !other.isDone()) {
                    if (b.acquire(TestAttempt.of(name, next), Wait.inMillis(2000))
                            instanceof AcquireResult.Granted granted) {
                        other.complete(granted.hold());
                    }
                }
            } catch (Exception e) {
                other.completeExceptionally(e);
            }
        });
        Wait.pass(edge.minus(Wait.since(from)));
        HoldState state = held.renew(next, Wait.inMillis(2000));
        if (state instanceof HoldState.Held) {
            Wait.pass(Duration.ofMillis(30));
            kept.set(true);
            assertThat(other).as("A kept %s, and B was granted it", name).isNotDone();
            assertThat(held.check(Wait.inMillis(2000))).isInstanceOf(HoldState.Held.class);
            return true;
        }
        assertThat(state).isInstanceOf(HoldState.Lost.class);
        Hold later = other.get(10, TimeUnit.SECONDS);
        assertThat(later.check(Wait.inMillis(2000))).isInstanceOf(HoldState.Held.class);
        assertThat(later.token().orElseThrow()).isGreaterThan(held.token().orElseThrow());
        return false;
    }

    @Test
    void manyRenewalsEndInTimeAtAServerThatDoesNotRead() throws Exception {
        LockBackend backend = open(server.uri());
        List<Renewal> renewals = new ArrayList<>();
        for (int i = 0; i < 200; i++) {
            // Long names fill the socket buffers with fewer locks.
            Hold hold = granted(backend, TestAttempt.of("n".repeat(190) + i));
            for (int k = 0; k < 100; k++) {
                renewals.add(new Renewal(hold, LEASE));
            }
        }
        server.pause();
        try {
            long from = Wait.TIME.nanoTime();
            List<HoldState> states = ((RenewTogether) backend).renew(renewals, Wait.inMillis(500));
            assertEndedWithin(Duration.ofMillis(500), from);
            assertThat(states).hasSize(20_000).allSatisfy(s -> assertThat(s).isInstanceOf(HoldState.Unknown.class));
        } finally {
            server.unpause();
        }
    }

    @Test
    void aTrickledResponseTimesOut() throws Exception {
        try (ServerSocket drip = new ServerSocket(0, 50, InetAddress.getLoopbackAddress())) {
            int attempts = 3;
            for (int i = 0; i < attempts; i++) {
                Thread thread = new Thread(() -> trickleToOneClient(drip));
                thread.setDaemon(true);
                thread.start();
            }
            long from = Wait.TIME.nanoTime();
            fails(Kind.UNCLEAR, () -> open("redis://127.0.0.1:" + drip.getLocalPort() + "?operation-timeout=300ms"));
            assertEndedWithin(Duration.ofMillis(300).multipliedBy(attempts), from);
        }
    }

    private static void trickleToOneClient(ServerSocket server) {
        try (Socket s = server.accept()) {
            byte[] request = new byte[1000];
            int unused = s.getInputStream().read(request);
            s.getOutputStream().write("+OK\r\n".getBytes(java.nio.charset.StandardCharsets.US_ASCII));
            unused = s.getInputStream().read(request);
            s.getOutputStream().write("$100000\r\n".getBytes(java.nio.charset.StandardCharsets.US_ASCII));
            for (int i = 0; i < 500; i++) {
                s.getOutputStream().write('x');
                Wait.pass(Duration.ofMillis(20));
            }
        } catch (IOException | InterruptedException e) {
            // The client has closed the connection.
        }
    }

    @Test
    void theBackendRecoversAfterARestart() throws Exception {
        try (TestServer own = TestServer.with()) {
            LockBackend backend = open(own.uri());
            Hold hold = granted(backend, TestAttempt.of("x"));
            own.kill();
            BackendException e = catchThrowableOfType(
                    BackendException.class, () -> backend.acquire(TestAttempt.of("y"), Wait.inMillis(300)));
            assertThat(e.kind()).isNotEqualTo(Kind.REFUSED);
            own.start();
            assertThat(hold.check(Wait.inMillis(2000))).isInstanceOf(HoldState.Lost.class);
            assertThatThrownBy(() -> granted(backend, TestAttempt.of("y"))).hasMessageContaining("has just restarted");
            Wait.until("the pause ends", () -> catchThrowable(() -> granted(backend, TestAttempt.of("y"))) == null);
        }
    }
}
