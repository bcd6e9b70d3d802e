package dev.holdfast.lock.redis;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.lock.Fencing;
import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LeaseGroup;
import dev.holdfast.lock.LeaseLoss;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockConfigurationException;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.LockRefusedException;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.LockStatus;
import dev.holdfast.lock.ReleaseOutcome;
import dev.holdfast.lock.Require;
import dev.holdfast.lock.Safety;
import dev.holdfast.lock.testing.Background;
import dev.holdfast.lock.testing.Wait;
import dev.holdfast.lock.testing.redis.TimeLimits;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.redisson.api.RLock;
import org.redisson.api.RedissonClient;
import redis.clients.jedis.Jedis;

/** Tests Holdfast locks beside Redisson's {@code RLock} on the same names. */
@SuppressWarnings("LockNotBeforeTry") // the assertions must run while the lock is held
class RedissonLayoutIT {
    private static final Duration SOON = Duration.ofMillis(900);

    private final TestServer server = TestServer.shared();
    private final RedissonClient redisson =
            ApplicationClient.OnRedisson.client(new InetSocketAddress(InetAddress.getLoopbackAddress(), server.port()));
    private final LockClient onJedis = LockClient.open(new RedisLockProvider(), server.options("?layout=redisson"));
    /** Uses the same Redisson client as the application's own locks. */
    private final LockClient onRedisson = LockClient.open(
            RedissonLockProvider.on(redisson),
            LockOptions.builder("redis").option("layout", "redisson").build());

    /** Redisson's locks belong to threads. */
    private final ExecutorService other = Executors.newSingleThreadExecutor();

    @AfterEach
    void close() {
        other.shutdownNow();
        onJedis.close();
        onRedisson.close();
        redisson.shutdown();
    }

    private List<LockClient> ours() {
        return List.of(onJedis, onRedisson);
    }

    private <T> CompletableFuture<T> start(Callable<T> body) {
        CompletableFuture<T> result = new CompletableFuture<>();
        other.execute(() -> {
            try {
                result.complete(body.call());
            } catch (Exception e) {
                result.completeExceptionally(e);
            }
        });
        return result;
    }

    private void awaitSubscriber(String name) throws Exception {
        String channel = name.contains("{") ? name : "{" + name + "}";
        Wait.until("a client has subscribed", () -> {
            try (Jedis admin = server.admin()) {
                return !admin.pubsubChannels("redisson_lock__channel:" + channel)
                        .isEmpty();
            }
        });
    }

    @ParameterizedTest
    @ValueSource(strings = {"x", "order:{42}:lock", "Zürich 1 2"})
    void aHoldfastLockExcludesAndWakesRedisson(String name) throws Exception {
        RLock rlock = redisson.getLock(name);
        for (LockClient locks : ours()) {
            Lease held = locks.acquire(LockRequest.of(name));
            assertThat(rlock.isLocked()).isTrue();
            assertThat(rlock.tryLock()).isFalse();
            CompletableFuture<Long> granted = start(() -> {
                rlock.lock();
                long now = Wait.TIME.nanoTime();
                rlock.unlock();
                return now;
            });
            awaitSubscriber(name);
            long freed = Wait.TIME.nanoTime();
            assertThat(held.release()).isEqualTo(ReleaseOutcome.RELEASED);
            assertThat(Duration.ofNanos(granted.get(20, TimeUnit.SECONDS) - freed))
                    .isLessThan(TimeLimits.since(freed, SOON));
        }
    }

    @ParameterizedTest
    @ValueSource(strings = {"x", "order:{42}:lock", "Zürich 1 2"})
    void anRLockExcludesAndWakesHoldfast(String name) throws Exception {
        RLock rlock = redisson.getLock(name);
        for (LockClient locks : ours()) {
            rlock.lock();
            assertThat(locks.tryAcquire(LockRequest.of(name))).isEmpty();
            CompletableFuture<Lease> next = start(() -> locks.acquire(LockRequest.of(name)));
            awaitSubscriber(name);
            // A reentrant RLock stays held until its last unlock.
            rlock.lock();
            rlock.unlock();
            assertThat(next).isNotDone();
            long freed = Wait.TIME.nanoTime();
            rlock.unlock();
            Lease got = next.get(20, TimeUnit.SECONDS);
            assertThat(Wait.since(freed)).isLessThan(TimeLimits.since(freed, SOON));
            got.close();
        }
    }

    @Test
    void aForceUnlockedLeaseIsLostAndNotRenewed() throws Exception {
        for (LockClient locks : ours()) {
            Lease held = locks.acquire(LockRequest.of("taken").lease(Duration.ofMillis(600)));
            CompletableFuture<LeaseLoss> loss = new CompletableFuture<>();
            held.onLost(loss::complete);
            RLock rlock = redisson.getLock("taken");
            assertThat(rlock.forceUnlock()).isTrue();
            rlock.lock(500, TimeUnit.MILLISECONDS);
            assertThat(loss.get(20, TimeUnit.SECONDS).cause()).isEqualTo(LeaseLoss.Cause.REVOKED);
            assertThat(rlock.remainTimeToLive()).isLessThan(500);
            Wait.until("the RLock has expired", () -> !rlock.isLocked());
        }
    }

    /** All threads of a Redisson client share the client part of the field. */
    @Test
    void revokingAnRLockAffectsOnlyTheNamedThread() throws Exception {
        RLock rlock = redisson.getLock("x");
        rlock.lock();
        LockStatus.Holder first = onJedis.inspect("x").orElseThrow().holder().orElseThrow();
        assertThat(first.token()).isEmpty();
        rlock.unlock();
        start(() -> rlock.tryLock()).get(20, TimeUnit.SECONDS);
        assertThat(onJedis.revoke("x", first.id())).isFalse();
        assertThat(rlock.isLocked()).isTrue();
        LockStatus.Holder second = onJedis.inspect("x").orElseThrow().holder().orElseThrow();
        assertThat(onJedis.revoke("x", second.id())).isTrue();
        assertThat(rlock.isLocked()).isFalse();
        try (Lease ours = onJedis.acquire(LockRequest.of("x"))) {
            assertThat(onJedis.revoke("x", ours.id())).isTrue();
        }
    }

    /** Redisson unsubscribes from a channel when its own last waiter leaves. */
    @Test
    @Tag("full")
    void aRedissonWaiterThatGivesUpDoesNotEndTheSubscription() throws Exception {
        Lease held = onJedis.acquire(LockRequest.of("x"));
        CompletableFuture<Lease> next = Background.start(() -> onRedisson.acquire(LockRequest.of("x")));
        awaitSubscriber("x");
        // The pauses place the release between two polls, so only a notification can be prompt.
        Wait.pass(Duration.ofMillis(100));
        assertThat(redisson.getLock("x").tryLock(100, TimeUnit.MILLISECONDS)).isFalse();
        Wait.pass(Duration.ofMillis(100));
        long freed = Wait.TIME.nanoTime();
        held.close();
        next.get(20, TimeUnit.SECONDS).close();
        assertThat(Wait.since(freed)).isLessThan(TimeLimits.since(freed, Duration.ofMillis(400)));
    }

    @Test
    void leasesAreRenewedAndEndLikeRLocks() throws Exception {
        RLock rlock = redisson.getLock("x");
        try (Lease held = onJedis.acquire(LockRequest.of("x").lease(Duration.ofSeconds(1)))) {
            Wait.pass(Duration.ofMillis(1500));
            assertThat(held.isHeld()).isTrue();
            assertThat(rlock.tryLock()).isFalse();
        }
        Lease lost = onJedis.acquire(LockRequest.of("x"));
        assertThat(rlock.forceUnlock()).isTrue();
        assertThat(lost.release()).isEqualTo(ReleaseOutcome.NOT_HELD);
        rlock.lock(200, TimeUnit.MILLISECONDS);
        onJedis.acquire(LockRequest.of("x")).close();
        assertThat(rlock.isLocked()).isFalse();
    }

    @Test
    void holdfastAndRedissonExcludeEachOtherUnderContention() throws Exception {
        AtomicBoolean inside = new AtomicBoolean();
        AtomicInteger entered = new AtomicInteger();
        List<CompletableFuture<Boolean>> ends = new ArrayList<>();
        List<Callable<Boolean>> bodies = new ArrayList<>();
        for (LockClient locks : ours()) {
            for (int i = 0; i < 3; i++) {
                bodies.add(() -> {
                    try (Lease lease = locks.acquire(LockRequest.of("x").waitUpTo(Duration.ofSeconds(50)))) {
                        return enter(inside, entered) && lease.isHeld();
                    }
                });
            }
        }
        RLock rlock = redisson.getLock("x");
        for (int i = 0; i < 3; i++) {
            bodies.add(() -> {
                rlock.lock();
                try {
                    return enter(inside, entered);
                } finally {
                    rlock.unlock();
                }
            });
        }
        for (Callable<Boolean> body : bodies) {
            ends.add(Background.start(() -> {
                boolean alone = true;
                for (int n = 0; n < 40; n++) {
                    alone &= body.call();
                }
                return alone;
            }));
        }
        for (CompletableFuture<Boolean> end : ends) {
            assertThat(end.get(60, TimeUnit.SECONDS)).isTrue();
        }
        assertThat(entered).hasValue(40 * bodies.size());
    }

    private static boolean enter(AtomicBoolean inside, AtomicInteger entered) {
        boolean alone = !inside.getAndSet(true);
        entered.incrementAndGet();
        inside.set(false);
        return alone;
    }

    @Test
    void correctnessIsNotOffered() {
        assertThat(onJedis.guarantees().safety()).isEqualTo(Safety.EFFICIENCY);
        assertThat(onJedis.guarantees().fencing()).isEqualTo(Fencing.ORDERED);
        assertThat(onJedis.observations()).anyMatch(reason -> reason.startsWith("layout is redisson"));
        try (TestServer durable = TestServer.with("--appendonly", "yes", "--appendfsync", "always")) {
            LockClient.open(new RedisLockProvider(), durable.options(), Require.correctness())
                    .close();
            assertThatThrownBy(() -> LockClient.open(
                            new RedisLockProvider(), durable.options("?layout=redisson"), Require.correctness()))
                    .isInstanceOf(LockConfigurationException.class)
                    .hasMessageContaining("layout is redisson");
        }
    }

    @Test
    void aSecondClientTakesTheSharedLocksWhileTheFirstStillRespectsAnRLock() throws Exception {
        LockRequest catalog = LockRequest.of("catalog");
        LockRequest order = LockRequest.of("order");
        assertThatThrownBy(() -> onJedis.acquire(catalog.shared()))
                .isInstanceOf(UnsupportedOperationException.class)
                .hasMessageContaining("keep the option")
                .hasMessageContaining("a second client without it");

        RLock rlock = redisson.getLock("order");
        rlock.lock();
        try (LockClient readWrite = LockClient.open(new RedisLockProvider(), server.options());
                LockClient otherInstance = LockClient.open(new RedisLockProvider(), server.options());
                Lease reader = readWrite.acquire(catalog.shared());
                Lease otherReader = otherInstance.acquire(catalog.shared())) {
            assertThat(otherInstance.tryAcquire(catalog)).isEmpty();
            assertThat(onJedis.tryAcquire(order)).isEmpty();

            // The two layouts do not exclude each other, so each name must stay on one client.
            assertThat(readWrite.tryRun(order, lease -> {})).isTrue();
            assertThat(onJedis.tryRun(catalog, lease -> {})).isTrue();
            assertThat(List.of(reader, otherReader)).allMatch(Lease::isHeld);
        } finally {
            rlock.unlock();
        }
    }

    @Test
    void fairLocksAreRefusedWithTheSameRemedy() {
        assertThatThrownBy(() -> LockClient.open(new RedisLockProvider(), server.options("?layout=redisson&fair=true")))
                .isInstanceOf(LockConfigurationException.class)
                .hasMessageContaining("remove fair=true")
                .hasMessageContaining("a second client");
    }

    @Test
    void aMultiLockOfPlainLocksAndAcquireAllExcludeEachOther() throws Exception {
        RLock multi = redisson.getMultiLock(redisson.getLock("a"), redisson.getLock("b"));
        List<LockRequest> overlapping = List.of(LockRequest.of("b"), LockRequest.of("c"));
        for (LockClient locks : ours()) {
            multi.lock();
            assertThat(locks.tryAcquireAll(overlapping)).isEmpty();
            multi.unlock();

            try (LeaseGroup held = locks.acquireAll(overlapping)) {
                assertThat(multi.tryLock()).isFalse();
                held.ensureHeld();
            }
        }
    }

    @Test
    void anUnknownLayoutIsRefused() {
        assertThatThrownBy(() -> LockClient.open(new RedisLockProvider(), server.options("?layout=curator")))
                .isInstanceOf(LockConfigurationException.class)
                .hasMessageContaining("holdfast or redisson");
    }

    @Test
    void revokingDeletesOnlyAHashThatIsALock() throws Exception {
        String client = UUID.randomUUID().toString();
        try (Jedis admin = server.admin()) {
            admin.hset("order", Map.of("count", "1", "customer", "42"));
            admin.hset("settings", "mode", "dark");
            admin.hset("version", "v1.2:5", "1");
            admin.hset("reports", client + ":2024-report", "1");
            admin.hset("negative", client + ":-57", "1");
            redisson.getReadWriteLock("write").writeLock().lock(1, TimeUnit.MINUTES);

            for (String name : List.of("order", "settings", "version", "reports")) {
                assertThatThrownBy(() -> onJedis.revoke(name, holderOf(name)))
                        .isInstanceOf(LockRefusedException.class)
                        .hasMessageContaining("not a lock");
                assertThat(admin.exists(name)).isTrue();
            }
            for (String name : List.of("negative", "write")) {
                assertThat(onJedis.revoke(name, holderOf(name))).isTrue();
                assertThat(admin.exists(name)).isFalse();
            }
        }
    }

    private String holderOf(String name) throws InterruptedException {
        return onJedis.inspect(name).orElseThrow().holder().orElseThrow().id();
    }
}
