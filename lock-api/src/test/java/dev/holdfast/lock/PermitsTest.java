package dev.holdfast.lock;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.lock.internal.memory.MemoryServer;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.support.NameHashing;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.OptionalInt;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class PermitsTest extends VirtualTimeTestBase {
    private static final LockRequest TWO = X.permits(2);

    @Test
    void eachPermitIsALockAndASecondReleaseAddsNone() throws Exception {
        timed(() -> {
            try (LockClient locks = open();
                    LockClient late = other()) {
                List<Lease> leases = takeAll(locks, X, 3);
                assertThat(leases)
                        .extracting(lease -> lease.name() + " " + lease.permit().orElseThrow())
                        .containsExactlyInAnyOrder("x 0", "x#permit-1 1", "x#permit-2 2");
                assertThat(late.tryAcquire(X.permits(3))).isEmpty();
                assertThat(late.tryAcquire(X)).isEmpty();

                leases.get(0).close();
                try (Lease next = late.acquire(X.permits(3))) {
                    assertThat(next.token()).isGreaterThan(leases.get(0).token());
                    assertThat(leases.get(0).release()).isEqualTo(ReleaseOutcome.NOT_HELD);
                    assertThat(late.tryAcquire(X.permits(3))).isEmpty();
                }
                leases.forEach(Lease::close);
                locks.run(X, lease -> assertThat(lease.permit()).isEmpty());
                locks.run(X.permits(1), lease -> assertThat(lease.permit()).isEqualTo(OptionalInt.of(0)));
            }
            assertThat(server.size()).isZero();
            assertThat(warnings).isEmpty();
        });
    }

    @Test
    void callersThatDisagreeGetTheLargestCount() throws Exception {
        timed(() -> {
            try (LockClient locks = open();
                    LockClient resized = other()) {
                List<Lease> leases = takeAll(locks, X, 2);
                try (Lease third = resized.acquire(X.permits(3))) {
                    assertThat(third.permit()).hasValue(2);
                    assertThat(resized.tryAcquire(X.permits(3))).isEmpty();
                }
                assertThat(locks.tryAcquire(TWO)).isEmpty();
                leases.forEach(Lease::close);
            }
        });
    }

    @ParameterizedTest
    @ValueSource(ints = {507, 508, 512})
    void aLongNameIsHashedBeforeTheSuffix(int twoByteCharacters) throws Exception {
        String name = "é".repeat(twoByteCharacters);
        String prefix = twoByteCharacters > 507 ? "sha256:" + NameHashing.sha256Hex(name) : name;
        timed(() -> {
            try (LockClient locks = open()) {
                List<Lease> leases = takeAll(locks, LockRequest.of(name), 64);
                assertThat(leases).extracting(Lease::name).contains(name, prefix + "#permit-1", prefix + "#permit-63");
                leases.forEach(lease -> LockRequest.of(lease.name()));
                leases.forEach(Lease::close);
            }
        });
    }

    @ParameterizedTest
    @ValueSource(strings = {"true", "false"})
    void contendingClientsShareThePermitsWithoutStarving(String fair) throws Exception {
        AtomicInteger holders = new AtomicInteger();
        AtomicInteger most = new AtomicInteger();
        timed(() -> {
            List<CompletableFuture<Integer>> clients = new ArrayList<>();
            for (int i = 0; i < 8; i++) {
                MemoryServer.Link own = server.link();
                own.delay(ms(1));
                clients.add(start(() -> {
                    int grants = 0;
                    try (LockClient locks = plain(own, "fair", fair)) {
                        for (; since(0).compareTo(s(7)) < 0; grants++) {
                            locks.run(X.permits(3).waitForever(), lease -> {
                                most.accumulateAndGet(holders.incrementAndGet(), Math::max);
                                // The hold outlasts a time slice, so each grant needs a turn.
                                time.sleep(ms(230));
                                holders.decrementAndGet();
                            });
                        }
                    }
                    return grants;
                }));
            }
            List<Integer> grants = new ArrayList<>();
            for (var client : clients) {
                grants.add(join(client));
            }
            assertThat(most).hasValue(3);
            assertThat(grants.stream().mapToInt(Integer::intValue).sum()).isGreaterThan(60);
            if (fair.equals("true")) {
                assertThat(grants)
                        .allSatisfy(count -> assertThat(count).isBetween(grants.get(0) - 2, grants.get(0) + 2));
            }
            assertThat(warnings).isEmpty();
        });
    }

    @Test
    void aCrashedHolderAndACrashedScannerOnlyDelayTheWaiters() throws Exception {
        timed(() -> {
            try (LockClient crashing = open("close-timeout", "0s");
                    LockClient survivor = other()) {
                List<Lease> leases = takeAll(crashing, X.lease(s(2)), 2);
                var scanner = start(() -> crashing.tryAcquire(TWO.waitUpTo(s(1))));
                time.sleep(ms(100));
                assertThat(server.isHeld("holdfast", "x#queue")).isTrue();
                link.cut();

                survivor.run(TWO, lease -> assertThat(leases).noneMatch(Lease::isHeld));
                assertThat(since(0)).isBetween(s(2), ms(3200));
                assertThat(join(scanner)).isEmpty();
            }
        });
    }

    /** The caller is interrupted, or its response is lost, at each request of a waiting call in turn. */
    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void aFaultAtAnyRequestLeaksNoPermit(boolean interrupt) throws Exception {
        timed(() -> {
            link.delay(ms(5));
            try (LockClient locks = open();
                    LockClient rival = other()) {
                for (int at = 0; at < 50; at += 3) {
                    Lease held = rival.acquire(X);
                    Thread caller = time.start(() -> {
                        try {
                            locks.run(TWO.waitUpTo(s(5)), lease -> {});
                        } catch (InterruptedException expected) {
                            Thread.currentThread().interrupt();
                        }
                    });
                    time.sleep(ms(at));
                    if (interrupt) {
                        time.interrupt(caller);
                    } else {
                        link.dropNextReply();
                    }
                    time.sleep(s(6));
                    held.close();
                    assertThat(server.size())
                            .as("entries after a fault at %d ms", at)
                            .isZero();
                    link.mend();
                    link.delay(ms(5));
                }
            }
        });
    }

    @Test
    void listenersSeeOneCallWithTheApplicationsName() throws Exception {
        RecordingListener listener = new RecordingListener();
        timed(() -> {
            try (LockClient rival = other();
                    LockClient locks = open()) {
                locks.addListener(listener);
                List<Lease> held = takeAll(rival, X, 2);
                assertThat(locks.tryAcquire(TWO)).isEmpty();
                assertThatThrownBy(() -> locks.acquire(TWO.waitUpTo(s(1))))
                        .isInstanceOf(LockTimeoutException.class)
                        .hasMessageContaining("a permit of lock \"x\"");
                held.stream().filter(lease -> !lease.name().equals("x")).forEach(Lease::close);
                time.sleep(ms(1));
                locks.run(TWO, lease -> {});
                held.forEach(Lease::close);
            }
        });
        assertThat(listener.events)
                .containsExactly(
                        "failed x #1 0 BUSY",
                        "waits for x #2 0 contended",
                        "failed x #2 1000 contended BUSY",
                        "acquired x #3 0",
                        "released x #3 0 RELEASED");
    }

    @ParameterizedTest
    @ValueSource(ints = {0, 100, 1000})
    void anUnavailablePermitIsSkippedButNeverReportedAsBusy(int waitMillis) throws Exception {
        provider.acquire = (memory, attempt, deadline) -> {
            if (attempt.name().equals("x#permit-1")) {
                throw new BackendException(BackendException.Kind.UNAVAILABLE, "its shard is down", null);
            }
            return null;
        };
        LockRequest request = TWO.waitUpTo(ms(waitMillis));
        timed(() -> {
            try (LockClient locks = open();
                    Lease first = locks.acquire(request)) {
                assertThat(first.permit()).hasValue(0);
                assertThatThrownBy(() -> locks.tryAcquire(request))
                        .isInstanceOf(LockUnavailableException.class)
                        .hasMessageContaining("its shard is down");
            }
        });
    }

    @ParameterizedTest
    @ValueSource(ints = {0, 1000, 5000})
    void hangingServersCostOneLimitAndNotOnePerPermit(int waitMillis) throws Exception {
        provider.acquire = (memory, attempt, deadline) -> {
            if (attempt.name().endsWith("#queue")) {
                return null;
            }
            time.await(new CompletableFuture<>(), deadline);
            throw new BackendException(BackendException.Kind.UNCLEAR, "no response", null);
        };
        timed(() -> {
            try (LockClient locks = open()) {
                assertThatThrownBy(() -> locks.tryAcquire(X.permits(64).waitUpTo(ms(waitMillis))))
                        .isInstanceOf(LockUnavailableException.class);
                Duration limit = waitMillis == 0 ? s(2) : ms(waitMillis);
                assertThat(since(0)).isBetween(limit, limit.plusMillis(250));
            }
        });
    }

    @Test
    void closingEndsBlockingAndAsynchronousWaitersWithoutAWarning() throws Exception {
        timed(() -> {
            try (LockClient rival = other()) {
                List<Lease> held = takeAll(rival, X, 2);
                LockClient locks = open();
                var scanner = start(() -> locks.acquire(TWO.waitForever()));
                time.sleep(s(1));
                var queued = locks.acquireAsync(TWO.waitForever());
                time.sleep(s(1));
                locks.close();
                assertThatThrownBy(() -> join(scanner)).hasCauseInstanceOf(IllegalStateException.class);
                assertThatThrownBy(() -> join(queued)).hasCauseInstanceOf(IllegalStateException.class);
                held.forEach(Lease::close);
            }
            assertThat(server.size()).isZero();
            assertThat(warnings).isEmpty();
        });
    }

    /** Each handoff is a chance for the next waiter's poll to race the first waiter's request, so there are many. */
    @Test
    void asynchronousWaitersAreServedInOrder() throws Exception {
        int waiters = 500;
        List<Integer> served = new CopyOnWriteArrayList<>();
        timed(() -> {
            try (LockClient locks = open()) {
                List<Lease> held = takeAll(locks, X, 2);
                List<CompletableFuture<Boolean>> calls = new ArrayList<>();
                for (int i = 0; i < waiters; i++) {
                    int number = i;
                    calls.add(locks.callAsync(TWO, lease -> CompletableFuture.completedFuture(served.add(number))));
                }
                time.sleep(s(1));
                calls.get(0).cancel(false);
                time.sleep(s(1));
                held.get(0).close();
                join(calls.get(waiters - 1));
                held.get(1).close();
            }
        });
        assertThat(served).hasSize(waiters - 1).doesNotContain(0).isSorted();
    }

    @Test
    void aContradictionNamesBothSettings() throws Exception {
        assertThatThrownBy(() -> X.permits(0)).hasMessageContaining("between 1 and 64");
        assertThatThrownBy(() -> X.permits(65)).hasMessageContaining("between 1 and 64");
        timed(() -> {
            try (LockClient locks = open()) {
                assertRefused("reentrant()", () -> locks.acquire(TWO.reentrant()));
                assertRefused(
                        "owner()", () -> locks.acquireAsync(TWO.owner("o")).cancel(false));
                assertRefused("acquireAll()", () -> locks.acquireAll(List.of(TWO)));
                assertRefused("asLock()", () -> locks.asLock(TWO));
                assertRefused("reentrant()", () -> locks.elect(TWO.reentrant(), term -> {}));
            }
        });
        assertThat(provider.acquires).hasValue(0);
    }

    private static void assertRefused(String other, Body call) {
        assertThatThrownBy(call::run)
                .isInstanceOf(IllegalArgumentException.class)
                .hasMessageContainingAll("permits(2)", other);
    }

    private static List<Lease> takeAll(LockClient locks, LockRequest request, int permits) throws InterruptedException {
        List<Lease> leases = new ArrayList<>();
        for (int i = 0; i < permits; i++) {
            leases.add(locks.tryAcquire(request.permits(permits)).orElseThrow());
        }
        return leases;
    }
}
