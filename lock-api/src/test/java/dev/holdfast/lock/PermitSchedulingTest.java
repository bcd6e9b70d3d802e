package dev.holdfast.lock;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.lock.internal.memory.MemoryServer;
import dev.holdfast.lock.spi.BackendException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests who gets a permit, and when (rule K2). All durations are virtual, and so count round trips. */
class PermitSchedulingTest extends VirtualTimeTestBase {
    private static final LockRequest QUEUE = LockRequest.of("x#queue");
    private static final LockRequest TWO = X.permits(2);

    private final List<LockClient> clients = new ArrayList<>();
    private final List<Lease> leases = new CopyOnWriteArrayList<>();

    @ParameterizedTest
    @CsvSource({"1, 250", "32, 250", "4, 1"})
    void callersTakeFreePermitsAtTheSameTime(int clientCount, int waitMillis) throws Exception {
        scenario(() -> {
            List<CompletableFuture<Boolean>> calls = new ArrayList<>();
            for (int i = 0; i < 32; i++) {
                LockClient locks = i < clientCount ? client(ms(5)) : clients.get(i % clientCount);
                calls.add(start(() -> leases.add(locks.acquire(X.permits(64).waitUpTo(ms(waitMillis))))));
            }
            for (var call : calls) {
                join(call);
            }
            assertThat(leases).extracting(Lease::name).hasSize(32).doesNotHaveDuplicates();
        });
    }

    @ParameterizedTest
    @CsvSource({"1, 32", "4, 8", "32, 1"})
    void aSaturatedSemaphoreKeepsItsPermitsInUse(int clientCount, int threads) throws Exception {
        AtomicInteger grants = new AtomicInteger();
        scenario(() -> {
            List<CompletableFuture<?>> loops = new ArrayList<>();
            for (int i = 0; i < clientCount; i++) {
                LockClient locks = client(ms(1));
                for (int thread = 0; thread < threads; thread++) {
                    loops.add(loop(locks, X.permits(16).waitUpTo(s(2)), ms(50), grants));
                }
            }
            time.sleep(s(3));
            // A hold and its two requests take 54 ms.
            assertThat(grants.get()).isGreaterThan(16 * 3000 / 54 * 85 / 100);
            for (var loop : loops) {
                join(loop);
            }
        });
    }

    @ParameterizedTest
    @CsvSource({"2, 100", "2, 10000", "5, 10000"})
    void aDistantWaiterIsServedAlthoughTheHoldersComeStraightBack(int threads, int waitMillis) throws Exception {
        scenario(() -> {
            LockClient near = client(ms(0));
            List<CompletableFuture<?>> loops = new ArrayList<>();
            for (int i = 0; i < threads; i++) {
                loops.add(loop(near, TWO.waitUpTo(ms(waitMillis)), ms(7), new AtomicInteger()));
            }
            time.sleep(ms(100));
            LockClient distant = client(ms(10).plusNanos(1));
            distant.run(
                    TWO.waitUpTo(ms(500)), lease -> assertThat(lease.isHeld()).isTrue());
            for (var loop : loops) {
                join(loop);
            }
        });
    }

    @ParameterizedTest
    @ValueSource(ints = {0, 100, 250, 5000})
    void theOnlyFreePermitIsFoundOnASlowNetwork(int waitMillis) throws Exception {
        LockRequest request = X.permits(64).waitUpTo(ms(waitMillis));
        scenario(() -> {
            hold(client(ms(0)), request, 63);
            for (int i = 0; i < 5; i++) {
                assertThat(client(ms(20)).tryAcquire(request)).hasValueSatisfying(Lease::close);
            }
        });
    }

    @Test
    void aCallerQueuesWithoutScanningALargeFullSemaphore() throws Exception {
        scenario(() -> {
            hold(client(ms(0)), X.permits(64), 64);
            hold(client(ms(0)), QUEUE, 1);
            try (LockClient locks = open()) {
                var waiter = locks.acquireAsync(X.permits(64));
                time.sleep(ms(10));
                assertThat(waiter).isNotDone();
                assertThat(provider.acquires.get()).isBetween(8, 10);
            }
        });
    }

    @Test
    void permitsThatBecomeFreeJustBeforeTheLimitReachAllWaiters() throws Exception {
        LockRequest request = X.permits(16).waitUpTo(s(2));
        scenario(() -> {
            hold(client(ms(0)), request, 16);
            LockClient locks = client(ms(10));
            var waiters =
                    Stream.generate(() -> locks.acquireAsync(request)).limit(16).toList();
            time.sleep(ms(1800));
            leases.forEach(Lease::close);
            for (var waiter : waiters) {
                leases.add(join(waiter));
            }
            assertThat(leases).filteredOn(Lease::isHeld).hasSize(16);
        });
    }

    @Test
    void aSingleFreePermitIsFoundBehindAStalledQueue() throws Exception {
        LockRequest request = X.permits(64).waitForever();
        scenario(() -> {
            hold(client(ms(0)), request, 63);
            hold(client(ms(0)), QUEUE, 1);
            for (int i = 0; i < 4; i++) {
                long calledAt = time.nanoTime();
                client(ms(0)).acquire(request).close();
                assertThat(since(calledAt)).isLessThan(s(10));
            }
        });
    }

    @Test
    void aServerThatFailsJustBeforeTheLimitIsNotReportedAsBusy() throws Exception {
        scenario(() -> {
            hold(client(ms(0)), TWO, 2);
            hold(client(ms(0)), QUEUE, 1);
            try (LockClient locks = open()) {
                var waiter = locks.acquireAsync(TWO.waitUpTo(ms(900)));
                time.sleep(ms(500));
                provider.acquire = (memory, attempt, deadline) -> {
                    throw new BackendException(BackendException.Kind.UNAVAILABLE, "connection refused", null);
                };
                assertThatThrownBy(() -> join(waiter)).hasCauseInstanceOf(LockUnavailableException.class);
            }
        });
    }

    @Test
    void aStreamOfTimeoutsCostsFewerRequestsThanCalls() throws Exception {
        LockRequest request = X.permits(16).waitUpTo(ms(300));
        scenario(() -> {
            hold(client(ms(0)), request, 16);
            hold(client(ms(0)), QUEUE, 1);
            link.delay(ms(5));
            try (LockClient locks = open()) {
                List<CompletableFuture<Optional<Lease>>> calls = new ArrayList<>();
                for (int i = 0; i < 500; i++) {
                    calls.add(locks.tryAcquireAsync(request));
                    time.sleep(ms(2));
                }
                for (var call : calls) {
                    assertThat(join(call)).isEmpty();
                }
                assertThat(provider.acquires.get()).isLessThan(calls.size());
            }
        });
    }

    @Test
    void aHeldQueueLockKeepsNoNewCallerFromAFreePermit() throws Exception {
        scenario(() -> {
            hold(client(ms(0)), QUEUE, 1);
            hold(client(ms(0)), TWO, 2);
            assertThat(since(0)).isZero();
        });
    }

    @Test
    void aCallerThatYieldsToAStalledQueueStillGetsAPermitWithinItsWait() throws Exception {
        scenario(() -> {
            hold(client(ms(0)), QUEUE, 1);
            LockClient locks = client(ms(0));
            locks.run(TWO, lease -> time.sleep(s(1)));
            hold(locks, TWO.waitUpTo(ms(250)), 1);
            assertThat(since(0)).isEqualTo(ms(1250));
        });
    }

    @Test
    void waitersPassAStalledQueueAndThenIgnoreIt() throws Exception {
        scenario(() -> {
            hold(client(ms(0)), TWO, 2);
            hold(client(ms(0)), QUEUE, 1);
            LockClient locks = client(ms(0));
            var waiter = locks.acquireAsync(TWO.waitUpTo(s(30)));
            time.sleep(s(5));
            leases.get(0).close();
            try (Lease lease = join(waiter)) {
                assertThat(lease.name()).isEqualTo(leases.get(0).name());
                assertThat(since(0)).isLessThan(s(8));
                time.sleep(s(1));
            }
            long releasedAt = time.nanoTime();
            hold(locks, TWO, 1);
            assertThat(since(releasedAt)).isZero();
        });
    }

    @Test
    void clientsTakeTurnsAndServeTheirWaitersInCallOrder() throws Exception {
        List<String> served = new CopyOnWriteArrayList<>();
        scenario(() -> {
            hold(client(ms(0)), TWO, 2);
            LockClient a = client(ms(1));
            LockClient b = client(ms(1));
            List<CompletableFuture<Boolean>> calls = new ArrayList<>();
            for (String call : List.of("a1", "a2", "b1", "a3", "b2")) {
                calls.add(start(() -> (call.startsWith("a") ? a : b).call(TWO, lease -> {
                    time.sleep(ms(200));
                    return served.add(call);
                })));
                time.sleep(ms(100));
            }
            leases.get(0).close();
            for (var call : calls) {
                join(call);
            }
        });
        assertThat(served).containsExactly("a1", "b1", "a2", "b2", "a3");
    }

    @Test
    void anOutageDuringTheWaitIsNotReportedAsBusyToAnyWaiter() throws Exception {
        scenario(() -> {
            hold(client(ms(0)), TWO, 2);
            hold(client(ms(0)), QUEUE, 1);
            try (LockClient locks = open()) {
                var waiters = List.of(locks.acquireAsync(TWO), locks.acquireAsync(TWO.waitUpTo(s(8))));
                time.sleep(s(1));
                link.cut();
                for (var waiter : waiters) {
                    assertThatThrownBy(() -> join(waiter)).hasCauseInstanceOf(LockUnavailableException.class);
                }
            }
        });
    }

    private void scenario(Body body) throws Exception {
        timed(() -> {
            try {
                body.run();
            } finally {
                leases.forEach(Lease::close);
                clients.forEach(LockClient::close);
            }
        });
    }

    private LockClient client(Duration oneWay) {
        MemoryServer.Link own = server.link();
        LockClient locks = plain(own, "fair", "true");
        own.delay(oneWay);
        clients.add(locks);
        return locks;
    }

    private void hold(LockClient locks, LockRequest request, int count) throws InterruptedException {
        for (int i = 0; i < count; i++) {
            leases.add(locks.acquire(request));
        }
    }

    /** Acquires and releases permits without a pause for three seconds. A timeout fails the future. */
    private CompletableFuture<?> loop(LockClient locks, LockRequest request, Duration hold, AtomicInteger grants) {
        return start(() -> {
            while (since(0).compareTo(s(3)) < 0) {
                locks.run(request, lease -> {
                    grants.incrementAndGet();
                    time.sleep(hold);
                });
            }
            return true;
        });
    }
}
