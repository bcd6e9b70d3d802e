package dev.holdfast.lock.redis;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.LockStatus;
import dev.holdfast.lock.ReleaseOutcome;
import dev.holdfast.lock.spi.AcquireAttempt;
import dev.holdfast.lock.spi.AcquireResult;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.HandOver;
import dev.holdfast.lock.spi.Hold;
import dev.holdfast.lock.spi.HoldState;
import dev.holdfast.lock.spi.Inspection;
import dev.holdfast.lock.spi.LockBackend;
import dev.holdfast.lock.spi.ReleaseSignals;
import dev.holdfast.lock.testing.Background;
import dev.holdfast.lock.testing.TestAttempt;
import dev.holdfast.lock.testing.Wait;
import dev.holdfast.lock.testing.redis.TimeLimits;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicIntegerArray;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import redis.clients.jedis.Jedis;
import redis.clients.jedis.params.SetParams;

/** Tests which waiting client is notified of a release and which one gets the lock. */
class RedisQueueIT {
    private static final String KEY = "holdfast:lock:x";

    private final TestServer server = TestServer.shared();
    private final List<LockBackend> opened = new ArrayList<>();
    private final LockBackend holder = open();

    private LockBackend open() {
        try {
            LockBackend backend = new RedisLockProvider().open(server.options(), Wait.TIME);
            opened.add(backend);
            return backend;
        } catch (BackendException e) {
            throw new AssertionError(e);
        }
    }

    @AfterEach
    void close() {
        opened.forEach(LockBackend::close);
    }

    private static AcquireResult attempt(LockBackend by) throws Exception {
        return by.acquire(TestAttempt.of("x"), Wait.inMillis(2000));
    }

    private static Hold granted(LockBackend by) throws Exception {
        return ((AcquireResult.Granted) attempt(by)).hold();
    }

    private static Duration busy(LockBackend by) throws Exception {
        return ((AcquireResult.Busy) attempt(by)).retryAfter();
    }

    private static void release(Hold hold) throws Exception {
        assertThat(hold.release(Wait.inMillis(2000))).isEqualTo(ReleaseOutcome.RELEASED);
    }

    /** A client that waits for the lock. */
    private final class Waiter {
        final LockBackend backend = open();
        final AtomicInteger signals = new AtomicInteger();
        final ReleaseSignals.Subscription subscription;

        Waiter() throws Exception {
            subscription = ((ReleaseSignals) backend).subscribe("x", signals::incrementAndGet, Wait.inMillis(2000));
            busy(backend);
        }

        void awaitNotifications(int times) throws Exception {
            Wait.until("the waiter is notified", () -> signals.get() == times);
        }
    }

    @Test
    void aReleaseNotifiesOneClientAndReservesTheLockForIt() throws Exception {
        Hold held = granted(holder);
        Waiter first = new Waiter();
        Waiter second = new Waiter();
        Waiter third = new Waiter();
        try (Jedis admin = server.admin()) {
            // Gives each waiter a reservation that outlasts the test.
            String value = admin.get(KEY).replaceAll(",\\+\\d+", "").replaceAll(",[^,]+", "$0,+60000");
            admin.set(KEY, value, SetParams.setParams().keepTtl());
        }
        release(held);
        first.awaitNotifications(1);
        busy(third.backend);
        busy(holder);
        Hold next = granted(first.backend);
        assertThat(next.token().orElseThrow()).isGreaterThan(held.token().orElseThrow());
        assertThat(held.check(Wait.inMillis(2000))).isInstanceOf(HoldState.Lost.class);
        assertThat(second.signals).hasValue(0);
        release(next);
        second.awaitNotifications(1);
        assertThat(first.signals).hasValue(1);
        assertThat(third.signals).hasValue(0);
        release(granted(second.backend));
        third.awaitNotifications(1);
    }

    @Test
    void aRefusedClientRetriesWhenTheReservationEnds() throws Exception {
        granted(holder);
        Waiter first = new Waiter();
        Waiter second = new Waiter();
        try (Jedis admin = server.admin()) {
            admin.set(
                    KEY,
                    admin.get(KEY).replaceFirst("[^,]+", ""),
                    SetParams.setParams().px(200));
        }
        // On a slow machine the reservation has ended already.
        if (attempt(second.backend) instanceof AcquireResult.Busy busy) {
            assertThat(busy.retryAfter()).isLessThanOrEqualTo(Duration.ofMillis(201));
        }
        assertThat(first.signals).hasValue(0);
    }

    @Test
    void aClosedOrUnsubscribedClientIsSkipped() throws Exception {
        Hold held = granted(holder);
        Waiter closed = new Waiter();
        Waiter unsubscribed = new Waiter();
        Waiter last = new Waiter();
        closed.backend.close();
        unsubscribed.subscription.close();
        Wait.until("only the last client is subscribed", () -> {
            try (Jedis admin = server.admin()) {
                return admin.pubsubChannels("holdfast:*").size() == 1;
            }
        });
        LockStatus status = ((Inspection) holder).inspect("x", Wait.inMillis(2000));
        assertThat(status.waiters().orElseThrow()).hasSize(1);
        release(held);
        last.awaitNotifications(1);
        release(granted(last.backend));
        try (Jedis admin = server.admin()) {
            assertThat(admin.exists(KEY)).isFalse();
        }
    }

    @Test
    void aNonQueueingAttemptRespectsAReservationOnlyWhileItsClientIsSubscribed() throws Exception {
        Waiter first;
        Waiter second;
        try (Jedis admin = server.admin()) {
            granted(holder);
            first = new Waiter();
            second = new Waiter();
            // Stores a reservation that outlasts the test, and gives the second client a long one too.
            String queue = admin.get(KEY).replaceFirst("[^,]+", "") + ",+60000";
            admin.set(KEY, queue, SetParams.setParams().px(60_000));
        }
        assertThat(tryOnce()).isInstanceOf(AcquireResult.Busy.class);
        first.subscription.close();
        Wait.until("one client is subscribed", () -> server.channels() == 1);
        assertThat(tryOnce()).isInstanceOf(AcquireResult.Busy.class);
        second.awaitNotifications(1);
        assertThat(((Inspection) holder)
                        .inspect("x", Wait.inMillis(2000))
                        .waiters()
                        .orElseThrow())
                .hasSize(1);
        second.subscription.close();
        Wait.until("no client is subscribed", () -> server.channels() == 0);
        assertThat(tryOnce()).isInstanceOf(AcquireResult.Granted.class);
    }

    private AcquireResult tryOnce() throws Exception {
        return holder.acquire(new NonQueueingAttempt(), Wait.inMillis(2000));
    }

    private record NonQueueingAttempt(TestAttempt attempt) implements AcquireAttempt {
        NonQueueingAttempt() {
            this(TestAttempt.of("x"));
        }

        @Override
        public String name() {
            return attempt.name();
        }

        @Override
        public String id() {
            return attempt.id();
        }

        @Override
        public Duration lease() {
            return attempt.lease();
        }

        @Override
        public boolean mayQueue() {
            return false;
        }

        @Override
        public void onCancel(Runnable action) {}

        @Override
        public void lost(dev.holdfast.lock.LeaseLoss.Cause cause, String detail) {}
    }

    /** The client is subscribed but never acquires, as if it were paused or partitioned. */
    @Test
    void anUnusedReservationExpires() throws Exception {
        Hold held = granted(holder);
        Waiter absent = new Waiter();
        try (LockClient client = LockClient.open(new RedisLockProvider(), server.options())) {
            CompletableFuture<Lease> next = Background.start(() -> client.acquire(LockRequest.of("x")));
            Wait.until("both wait", () -> {
                try (Jedis admin = server.admin()) {
                    return admin.get(KEY).split(",[^+]", -1).length == 3
                            && admin.pubsubChannels("holdfast:*").size() == 2;
                }
            });
            long from = Wait.TIME.nanoTime();
            release(held);
            absent.awaitNotifications(1);
            next.get(20, TimeUnit.SECONDS).close();
            assertThat(Wait.since(from)).isLessThan(TimeLimits.since(from, Duration.ofMillis(1500)));
        }
    }

    @Test
    void theQueueIsBoundedAndDeletedWithTheLock() throws Exception {
        Hold held = granted(holder);
        String acquire = new String(RedisLayout.HOLDFAST.acquire.source(), StandardCharsets.UTF_8);
        try (Jedis admin = server.admin()) {
            for (int i = 0; i < 1000; i++) {
                for (int twice = 0; twice < 2; twice++) {
                    admin.eval(
                            acquire,
                            List.of(KEY, "holdfast:token"),
                            List.of("", "", "", "id" + i, "30000", "client-" + i, "200", KEY + ":", "1"));
                }
            }
            assertThat(admin.get(KEY).length()).isBetween(4000, 4200);
            assertThat(admin.get(KEY).split("client-7,", -1)).hasSize(2);
            assertThat(busy(open()).toMillis()).isLessThanOrEqualTo(101);
            release(held);
            assertThat(admin.exists(KEY)).isFalse();
        }
    }

    /** Another tool's lock compares the whole value when it renews or releases. */
    @ParameterizedTest
    @ValueSource(
            strings = {
                "not a lock value",
                "host:123",
                "web.example.com:123",
                "192.0.2.1:8080",
                "shared.example.com:123",
                "order-7d9f8b6c5d-x2k4p.default.svc:123:thread-1",
                "8743c9c0-0795-4907-87fd-6c719a6b4586:1"
            })
    void aWaiterDoesNotModifyAForeignValue(String value) throws Exception {
        try (Jedis admin = server.admin()) {
            admin.set(KEY, value);
            Waiter waiter = new Waiter();
            assertThat(admin.get(KEY)).isEqualTo(value);
            admin.del(KEY);
            release(granted(waiter.backend));
        }
    }

    @ParameterizedTest
    @ValueSource(strings = {"8743c9c0-0795-4907-87fd-6c719a6b4586", "host:123", "web.example.com:123"})
    void aForeignLockIsRevokedByTheIdThatInspectReports(String value) throws Exception {
        try (Jedis admin = server.admin()) {
            admin.set(KEY, value);
            Inspection operator = (Inspection) holder;
            LockStatus status = operator.inspect("x", Wait.inMillis(2000));
            String id = status.holder().orElseThrow().id();
            assertThat(operator.revoke("x", id + "0", Wait.inMillis(2000))).isFalse();
            assertThat(operator.revoke("x", id, Wait.inMillis(2000))).isTrue();
            assertThat(admin.exists(KEY)).isFalse();
        }
    }

    @Test
    void handoffKeepsTheQueueAndIsIdempotent() throws Exception {
        Hold held = granted(holder);
        Waiter other = new Waiter();
        HandOver handing = (HandOver) holder;
        TestAttempt next = TestAttempt.of("x");
        Hold got =
                handing.handOver(held, next, Wait.inMillis(2000)).orElseThrow().hold();
        assertThat(got.token().orElseThrow()).isGreaterThan(held.token().orElseThrow());
        assertThat(held.check(Wait.inMillis(2000))).isInstanceOf(HoldState.Lost.class);
        assertThat(held.release(Wait.inMillis(2000))).isEqualTo(ReleaseOutcome.NOT_HELD);
        Hold again =
                handing.handOver(held, next, Wait.inMillis(2000)).orElseThrow().hold();
        assertThat(again.token()).isEqualTo(got.token());
        assertThat(handing.handOver(held, TestAttempt.of("x"), Wait.inMillis(2000)))
                .isEqualTo(Optional.empty());
        assertThat(got.check(Wait.inMillis(2000))).isInstanceOf(HoldState.Held.class);
        try (Jedis admin = server.admin()) {
            assertThat(admin.pttl(KEY)).isPositive();
        }
        assertThat(other.signals).hasValue(0);
        release(got);
        other.awaitNotifications(1);
    }

    @Test
    @Tag("full")
    void clientsWithManyWaitersShareFairly() throws Exception {
        int clients = 3;
        AtomicIntegerArray grants = new AtomicIntegerArray(clients);
        CountDownLatch together = new CountDownLatch(4 * clients);
        AtomicInteger total = new AtomicInteger();
        AtomicBoolean inside = new AtomicBoolean();
        List<CompletableFuture<Void>> ends = new ArrayList<>();
        List<LockClient> all = new ArrayList<>();
        for (int c = 0; c < clients; c++) {
            int client = c;
            LockClient locks = LockClient.open(new RedisLockProvider(), server.options());
            all.add(locks);
            // Connects first, so that a slow start does not reduce the client's share.
            locks.acquire(LockRequest.of("x")).close();
            for (int t = 0; t < 4; t++) {
                ends.add(Background.start(() -> {
                    together.countDown();
                    together.await();
                    while (total.get() < 6000) {
                        try (Lease lease = locks.acquire(LockRequest.of("x"))) {
                            assertThat(inside.getAndSet(true)).isFalse();
                            grants.incrementAndGet(client);
                            total.incrementAndGet();
                            inside.set(false);
                        }
                    }
                    return null;
                }));
            }
        }
        for (CompletableFuture<Void> end : ends) {
            end.get(60, TimeUnit.SECONDS);
        }
        all.forEach(LockClient::close);
        for (int c = 0; c < clients; c++) {
            assertThat(grants.get(c)).as("grants of client %s of 3", c).isGreaterThan(1200);
        }
    }
}
