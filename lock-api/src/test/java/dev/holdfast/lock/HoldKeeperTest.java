package dev.holdfast.lock;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.catchThrowable;

import dev.holdfast.lock.internal.hooks.HoldKeeper;
import dev.holdfast.lock.internal.hooks.ThreadOwner;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.locks.Lock;
import org.junit.jupiter.api.Test;

/** Tests the holds that a transaction keeps, and their takeover. The test plays the transaction. */
class HoldKeeperTest extends VirtualTimeTestBase {
    private static final LockRequest X = LockRequest.of("x");

    private final List<String> granted = new ArrayList<>();
    private final List<Lease> kept = new ArrayList<>();
    private boolean refuses;

    private LockClient openWithKeeper() {
        LockClient locks = open();
        locks.addListener(new HoldKeeper() {
            @Override
            public boolean wouldKeep(String name) {
                return !name.equals("ignored");
            }

            @Override
            public void granted(List<Offer> holds) {
                if (refuses) {
                    throw new ArithmeticException();
                }
                holds.forEach(hold -> granted.add(hold.name()));
            }

            @Override
            public void offer(Offer hold) {
                if (kept.stream().noneMatch(lease -> lease.id().equals(hold.id()))) {
                    kept.add(hold.keep("The test keeps it"));
                }
            }
        });
        return locks;
    }

    private void commit() {
        kept.forEach(Lease::ensureHeld);
        kept.forEach(Lease::close);
    }

    private boolean isHeld() {
        return server.isHeld("holdfast", "x");
    }

    @Test
    void theKeeperSeesOnlyExclusiveBlockingCalls() throws Exception {
        timed(() -> {
            try (LockClient locks = openWithKeeper()) {
                join(locks.acquireAsync(X)).close();
                for (LockRequest request : List.of(
                        X.shared(), X.permits(2), X.ignoreTransactions(), X.owner((ThreadOwner) thread -> false))) {
                    locks.acquire(request).close();
                }
                assertThat(kept).isEmpty();
                locks.acquire(X).close();
                assertThat(granted).containsExactly("x");
                assertThat(isHeld()).isTrue();
                commit();
                assertThat(isHeld()).isFalse();
            }
        });
    }

    @Test
    void aRefusalLeavesNothingLockedDespiteAMinimumHold() throws Exception {
        timed(() -> {
            try (LockClient locks = openWithKeeper()) {
                refuses = true;
                LockRequest job = X.holdAtLeast(s(20));
                assertThatThrownBy(() -> locks.acquire(job)).isInstanceOf(ArithmeticException.class);
                assertThatThrownBy(() -> locks.acquireAll(List.of(LockRequest.of("a"), job, LockRequest.of("z"))))
                        .isInstanceOf(ArithmeticException.class);
                assertThatThrownBy(locks.asLock(job)::lock).isInstanceOf(ArithmeticException.class);
                assertThat(isHeld()).isFalse();
                assertThatThrownBy(locks.asLock(job)::unlock).isInstanceOf(IllegalMonitorStateException.class);
            }
        });
    }

    @Test
    void onlyTheKeepingThreadTakesOverAndOnlyAReleasedHold() throws Exception {
        timed(() -> {
            try (LockClient locks = openWithKeeper()) {
                locks.run(X, lease -> assertThat(locks.tryAcquire(X)).isEmpty());
                assertThat(join(start(() -> catchThrowable(() -> locks.acquire(X.waitUpTo(s(1)))))))
                        .isInstanceOf(LockTimeoutException.class)
                        .hasMessageEndingWith("The test keeps it");
                int requests = link.requestsSeen();
                assertThat(locks.call(X, Lease::id)).isEqualTo(kept.get(0).id());
                assertThat(link.requestsSeen()).isEqualTo(requests);
                assertThat(granted).hasSize(1);
                commit();
            }
        });
    }

    @Test
    void aTakeoverRestartsMaxHold() throws Exception {
        timed(() -> {
            try (LockClient locks = openWithKeeper()) {
                for (int i = 0; i < 5; i++) {
                    locks.run(X.maxHold(s(20)), lease -> time.sleep(s(15)));
                }
                locks.run(X.maxHold(s(1)), lease -> {});
                time.sleep(ms(1300));
                assertThat(isHeld()).isFalse();
                assertThat(kept).singleElement().extracting(Lease::state).isEqualTo(LeaseState.LOST);
            }
        });
    }

    @Test
    void aTakeoverWaitsForTheMinimumHoldAndRestartsIt() throws Exception {
        timed(() -> {
            try (LockClient locks = openWithKeeper()) {
                long startedAt = time.nanoTime();
                LockRequest limited = X.holdAtLeast(s(2));
                locks.run(limited, lease -> {});
                assertThat(locks.tryAcquire(limited)).isEmpty();
                locks.run(limited, lease -> assertThat(since(startedAt)).isBetween(s(2), ms(2250)));
                commit();
                time.sleep(ms(1900));
                assertThat(isHeld()).isTrue();
                time.sleep(ms(500));
                assertThat(isHeld()).isFalse();
            }
        });
    }

    @Test
    void aRequestThatNeedsAnotherLeaseIsRefusedAndTheHoldStays() throws Exception {
        timed(() -> {
            try (LockClient locks = openWithKeeper()) {
                locks.run(X, lease -> {});
                for (LockRequest request : List.of(X.fixedLease(s(30)), X.holdAtLeast(s(31)))) {
                    assertThatThrownBy(() -> locks.acquire(request))
                            .isInstanceOf(IllegalStateException.class)
                            .hasMessageContaining("after the transaction");
                }
                LockRequest fixed = LockRequest.of("y").fixedLease(s(5));
                locks.run(fixed, lease -> {});
                locks.run(fixed, lease -> {});
                commit();
                assertThat(isHeld()).isFalse();
            }
        });
    }

    @Test
    void closeWithinReleasesAKeptLockAtItsLimit() throws Exception {
        timed(() -> {
            try (LockClient locks = openWithKeeper()) {
                locks.acquire(X).closeWithin(s(2));
                time.sleep(ms(1900));
                assertThat(isHeld()).isTrue();
                time.sleep(ms(400));
                assertThat(isHeld()).isFalse();
                assertThat(kept).singleElement().extracting(Lease::state).isEqualTo(LeaseState.RELEASED);
                assertThat(warnings).singleElement().asString().contains("released at its time limit");
            }
        });
    }

    @Test
    void theReleaseAtTheLimitFindsARevocation() throws Exception {
        timed(() -> {
            try (LockClient locks = openWithKeeper()) {
                locks.acquire(X).closeWithin(s(2));
                server.revoke("holdfast", "x");
                time.sleep(ms(2300));
                assertThat(kept).singleElement().extracting(Lease::state).isEqualTo(LeaseState.LOST);
            }
        });
    }

    @Test
    void aViewThatWouldBeKeptWaitsForItsRequestsLimitOrThirtySeconds() throws Exception {
        timed(() -> {
            try (LockClient locks = openWithKeeper();
                    LockClient rival = other();
                    Lease held = rival.acquire(X)) {
                Map.of(X, s(30), X.waitUpTo(s(2)), s(2), X.retryFor(s(40)), s(40))
                        .forEach((request, limit) -> {
                            long startedAt = time.nanoTime();
                            assertThatThrownBy(locks.asLock(request)::lock).isInstanceOf(LockTimeoutException.class);
                            assertThat(since(startedAt)).isBetween(limit, limit.plusMillis(250));
                        });
            }
        });
    }

    @Test
    void otherViewsWaitWithoutALimit() throws Exception {
        timed(() -> {
            try (LockClient locks = openWithKeeper();
                    LockClient rival = other()) {
                for (LockRequest request :
                        List.of(X.shared(), X.ignoreTransactions(), LockRequest.of("ignored"), X.waitForever())) {
                    rival.run(LockRequest.of(request.name()).holdAtLeast(s(60)), lease -> {});
                    long startedAt = time.nanoTime();
                    Lock view = locks.asLock(request);
                    view.lock();
                    try {
                        assertThat(since(startedAt)).isGreaterThan(s(59));
                    } finally {
                        view.unlock();
                    }
                }
            }
        });
    }

    @Test
    void aClosingClientStillAsksALoopToStop() throws Exception {
        timed(() -> {
            LockClient locks = openWithKeeper();
            Lease lease = locks.acquire(X);
            CompletableFuture<Boolean> closed = start(() -> {
                locks.close();
                return true;
            });
            while (lease.isHeld()) {
                time.sleep(ms(100));
            }
            lease.close();
            commit();
            join(closed);
            assertThat(isHeld()).isFalse();
        });
    }
}
