package dev.holdfast.lock.redis;

import static dev.holdfast.lock.redis.Clients.soon;
import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LeaseState;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.LockUnavailableException;
import dev.holdfast.lock.ReleaseOutcome;
import dev.holdfast.lock.tck.internal.catalog.Profile;
import dev.holdfast.lock.testing.Background;
import dev.holdfast.lock.testing.Wait;
import dev.holdfast.lock.testing.redis.TimeLimits;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import redis.clients.jedis.Jedis;
import redis.clients.jedis.args.ClientType;
import redis.clients.jedis.params.ClientKillParams;

/** Tests waiting and wake-ups with complete clients on a real server. */
class RedisWaitingIT {
    private static final LockRequest X = LockRequest.of("x");
    private static final Duration HALF_A_SECOND = Duration.ofMillis(500);
    private final TestServer server = TestServer.shared();
    private final Clients clients = new Clients();

    private LockClient client() {
        return clients.open(server.uri());
    }

    @AfterEach
    void close() throws Exception {
        clients.close();
        server.awaitNoClients();
    }

    private void awaitWaiter() throws Exception {
        Wait.until("a client waits", () -> server.channels() > 0);
    }

    @Test
    @Tag("full")
    void twoClientsExcludeEachOtherAndAHandoffIsPrompt() throws Exception {
        LockClient a = client();
        LockClient b = client();
        List<Duration> gaps = new ArrayList<>();
        for (int i = 0; i < 50; i++) {
            Lease held = a.acquire(X);
            assertThat(b.tryAcquire(X)).isEmpty();
            AtomicLong got = new AtomicLong();
            CompletableFuture<Lease> next = Background.start(() -> {
                Lease lease = b.acquire(X);
                got.set(Wait.TIME.nanoTime());
                return lease;
            });
            awaitWaiter();
            long from = Wait.TIME.nanoTime();
            assertThat(held.release()).isEqualTo(ReleaseOutcome.RELEASED);
            Lease lease = soon(next);
            assertThat(lease.token()).isGreaterThan(held.token());
            gaps.add(Duration.ofNanos(got.get() - from));
            lease.release();
        }
        gaps.sort(null);
        assertThat(gaps.get(25)).isLessThan(Duration.ofMillis(50));
    }

    @Test
    void theSecondWaiterKeepsWaiting() throws Exception {
        LockClient h = client();
        LockClient w1 = client();
        LockClient w2 = client();
        Lease held = h.acquire(X);
        AtomicLong released = new AtomicLong();
        AtomicInteger order = new AtomicInteger();
        long from = Wait.TIME.nanoTime();
        Callable<Duration> wait1 = () -> waitAndHold(w1, order, released);
        Callable<Duration> wait2 = () -> waitAndHold(w2, order, released);
        CompletableFuture<Duration> first = Background.start(wait1);
        CompletableFuture<Duration> second = Background.start(wait2);
        awaitWaiter();
        held.release();
        Duration loser = soon(first).compareTo(soon(second)) > 0 ? soon(first) : soon(second);
        assertThat(loser).isLessThan(TimeLimits.since(from, Duration.ofMillis(300)));
        assertThat(order).hasValue(2);
    }

    /** Acquires and holds the lock. Returns the delay between the previous release and this grant. */
    private static Duration waitAndHold(LockClient by, AtomicInteger order, AtomicLong released) throws Exception {
        try (Lease lease = by.acquire(X)) {
            Duration since = order.getAndIncrement() == 0 ? Duration.ZERO : Wait.since(released.get());
            assertThat(lease.isHeld()).isTrue();
            Wait.pass(HALF_A_SECOND);
            released.set(Wait.TIME.nanoTime());
            return since;
        }
    }

    @Test
    void aWaiterIsServedWhenALeaseRunsOut() throws Exception {
        LockClient a = client();
        LockClient b = client();
        long from = Wait.TIME.nanoTime();
        Lease held = a.acquire(X.fixedLease(Duration.ofSeconds(1)));
        b.acquire(X).release();
        assertThat(Wait.since(from)).isBetween(Duration.ofMillis(900), TimeLimits.since(from, Duration.ofMillis(1300)));
        assertThat(held.state()).isEqualTo(LeaseState.LOST);
    }

    @Test
    void aReleaseAtAnyMomentOfAWaitIsSeen() throws Exception {
        LockClient a = client();
        LockClient b = client();
        Random random = new Random(4711);
        for (int i = 0; i < Profile.current().rounds(300, 2000); i++) {
            LockRequest name = LockRequest.of("n" + i % 7);
            Lease held = b.acquire(name);
            long from = Wait.TIME.nanoTime();
            CompletableFuture<Duration> wait = Background.start(() -> {
                a.acquire(name).release();
                return Wait.since(from);
            });
            long until = Wait.TIME.nanoTime() + random.nextInt(2_000_000);
            while (Wait.TIME.nanoTime() - until < 0) {
                Thread.onSpinWait();
            }
            held.release();
            assertThat(soon(wait)).as("round %d", i).isLessThan(TimeLimits.since(from, HALF_A_SECOND));
        }
    }

    @Test
    void aLostSignalConnectionDoesNotLoseAWaiter() throws Exception {
        LockClient a = client();
        LockClient b = client();
        for (int i = 0; i < 20; i++) {
            Lease held = a.acquire(X);
            CompletableFuture<Lease> next = Background.start(() -> b.acquire(X));
            awaitWaiter();
            try (Jedis admin = server.admin()) {
                admin.clientKill(ClientKillParams.clientKillParams().type(ClientType.PUBSUB));
            }
            long from = Wait.TIME.nanoTime();
            held.release();
            soon(next).release();
            assertThat(Wait.since(from)).isLessThan(TimeLimits.since(from, HALF_A_SECOND));
        }
    }

    @Test
    @Tag("full")
    void manyFailedWaitsLeaveNothingAtTheServer() throws Exception {
        LockClient b = client();
        LockClient a = client();
        a.acquire(LockRequest.of("warm")).release();
        List<Lease> held = new ArrayList<>();
        int names = Profile.current().rounds(100, 500);
        for (int i = 0; i < names; i++) {
            held.add(b.acquire(LockRequest.of("n" + i)));
        }
        Wait.until("only the idle connections remain", () -> server.connections() == 2);
        List<CompletableFuture<Boolean>> waits = new ArrayList<>();
        List<Thread> toInterrupt = new CopyOnWriteArrayList<>();
        for (int i = 0; i < names; i++) {
            // An attempt with an unknown outcome is cleaned up for one lease, so the lease is short.
            LockRequest name =
                    LockRequest.of("n" + i).lease(Duration.ofSeconds(1)).waitUpTo(Duration.ofSeconds(1));
            boolean givesUp = i % 5 == 0;
            waits.add(Background.start(() -> {
                if (givesUp) {
                    toInterrupt.add(Thread.currentThread());
                }
                try {
                    return a.tryAcquire(name).isPresent();
                } catch (InterruptedException | LockUnavailableException e) {
                    // All waits end together, and on a busy machine some final responses are late.
                    return false;
                }
            }));
        }
        // On a busy machine, the first waits end before half of them have begun.
        Wait.until(
                "some wait",
                () -> server.channels() > names / 2 || waits.get(names - 1).isDone());
        toInterrupt.forEach(Thread::interrupt);
        for (CompletableFuture<Boolean> wait : waits) {
            assertThat(soon(wait)).isFalse();
        }
        Wait.until("no channel is left", () -> server.channels() == 0);
        Wait.until("no more connections than before", () -> server.connections() == 2);
        try (Jedis admin = server.admin()) {
            assertThat(admin.clientList(ClientType.PUBSUB).lines().filter(l -> !l.isBlank()))
                    .isEmpty();
        }
        held.forEach(Lease::release);
    }

    @Test
    void twoHundredWaitersCostALinearNumberOfCommands() throws Exception {
        List<LockClient> waiting = new ArrayList<>();
        for (int i = 0; i < 8; i++) {
            waiting.add(client());
        }
        Lease held = client().acquire(X);
        List<CompletableFuture<Boolean>> waits = new ArrayList<>();
        CountDownLatch started = new CountDownLatch(200);
        for (int i = 0; i < 200; i++) {
            LockClient by = waiting.get(i % waiting.size());
            waits.add(Background.start(() -> {
                started.countDown();
                try (Lease lease = by.acquire(X.waitUpTo(Duration.ofMinutes(1)))) {
                    Wait.pass(Duration.ofMillis(5));
                    return lease.isHeld();
                }
            }));
        }
        started.await();
        Wait.until("every client has subscribed", () -> server.channels() == waiting.size());
        try (Jedis admin = server.admin()) {
            admin.configResetStat();
        }
        held.release();
        for (CompletableFuture<Boolean> wait : waits) {
            assertThat(soon(wait)).isTrue();
        }
        // At least four of five grants are one-request handoffs. The others cost an acquire, a release and a failed
        // attempt.
        assertThat(server.calls("evalsha")).isLessThanOrEqualTo(400L);
    }
}
