package dev.holdfast.lock;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.lock.spi.AcquireResult;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.HoldState;
import dev.holdfast.lock.spi.LockBackend.Observed;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Renewals, releases and losses that overlap. */
@Timeout(120)
class LeaseEndTest extends VirtualTimeTestBase {
    /** N5: eight renewals hang; the ninth lease is released while its renewal waits for a thread. */
    @Test
    void noRenewalIsSentAfterARelease() throws Exception {
        List<String> calls = new CopyOnWriteArrayList<>();
        AtomicInteger number = new AtomicInteger();
        provider.hold = granted -> {
            int n = number.incrementAndGet();
            return new ScriptedProvider.ScriptedHold(granted) {
                @Override
                public HoldState renew(Duration lease, long deadline) throws BackendException, InterruptedException {
                    calls.add("renew " + n);
                    time.await(new CompletableFuture<>(), deadline);
                    throw new BackendException(BackendException.Kind.UNCLEAR, "timed out", null);
                }

                @Override
                public ReleaseOutcome release(long deadline) throws BackendException, InterruptedException {
                    calls.add("release " + n);
                    return super.release(deadline);
                }
            };
        };
        timed(() -> {
            try (LockClient client = open("operation-timeout", "2s")) {
                List<Lease> leases = new ArrayList<>();
                for (int i = 0; i < 30; i++) {
                    leases.add(client.acquire(LockRequest.of("n" + i)));
                }
                time.sleep(ms(10_100));
                int late = 30;
                while (calls.contains("renew " + late)) {
                    late--;
                }
                long from = time.nanoTime();
                assertThat(leases.get(late - 1).release()).isEqualTo(ReleaseOutcome.RELEASED);
                assertThat(time.nanoTime() - from).isLessThanOrEqualTo(s(4).toNanos());
                time.sleep(s(10));
                assertThat(calls).contains("release " + late).doesNotContain("renew " + late);
            }
        });
    }

    @Test
    void theShortestLeaseIsRenewed() throws Exception {
        timed(() -> {
            try (LockClient client = open()) {
                Lease lease = client.acquire(X.lease(ms(10)));
                time.sleep(s(1));
                assertThat(lease.isHeld()).isTrue();
            }
        });
    }

    /** N3: one lost response does not lose the lease, even if the lease is as short as the operation timeout. */
    @Test
    void aRenewalWithALostResponseIsRetriedWithinAShortLease() throws Exception {
        timed(() -> {
            try (LockClient client = open()) {
                Lease lease = client.acquire(X.lease(s(2)));
                link.dropNextReply();
                time.sleep(s(10));
                assertThat(lease.isHeld()).isTrue();
            }
        });
    }

    /** R5: an interrupt may arrive after the server has freed the lock but before the response is read. */
    @Test
    void anInterruptedReleaseNeverReportsNotHeld() throws Exception {
        timed(() -> {
            try (LockClient client = open()) {
                for (int at : new int[] {5, 15}) {
                    Lease lease = client.acquire(X);
                    link.delay(ms(10));
                    CompletableFuture<ReleaseOutcome> outcome = new CompletableFuture<>();
                    CompletableFuture<Boolean> flag = new CompletableFuture<>();
                    Thread holder = time.start(() -> {
                        outcome.complete(lease.release());
                        flag.complete(Thread.interrupted());
                    });
                    time.sleep(ms(at));
                    time.interrupt(holder);
                    assertThat(join(outcome)).isEqualTo(at < 10 ? ReleaseOutcome.RELEASED : ReleaseOutcome.UNKNOWN);
                    assertThat(join(flag)).isTrue();
                    link.mend();
                    assertThat(server.isHeld("holdfast", "x")).isFalse();
                }
            }
        });
    }

    /** The release waits for a renewal in flight, which on some backends would recreate the lock. */
    @Test
    void theReleaseOfALostLeaseFollowsItsRenewal() throws Exception {
        List<String> calls = new CopyOnWriteArrayList<>();
        provider.hold = granted -> new ScriptedProvider.ScriptedHold(granted) {
            @Override
            public HoldState renew(Duration lease, long deadline) throws BackendException, InterruptedException {
                time.sleep(ms(500));
                calls.add("renewed");
                return super.renew(lease, deadline);
            }

            @Override
            public ReleaseOutcome release(long deadline) throws BackendException, InterruptedException {
                calls.add("release");
                return super.release(deadline);
            }
        };
        timed(() -> {
            try (LockClient client = open()) {
                Lease lease = client.acquire(X.lease(s(3)).maxHold(ms(1200)));
                time.sleep(ms(1250));
                assertThat(lease.isHeld()).isFalse();
                time.sleep(s(2));
                assertThat(calls).containsExactly("renewed", "release");
            }
        });
    }

    /** X3, after an outage in which more attempts failed than could be undone. */
    @Test
    void expiredAttemptsDoNotDelayTheCleanupOfLiveOnes() throws Exception {
        timed(() -> {
            try (LockClient client = open("operation-timeout", "1s");
                    LockClient other = other()) {
                server.pause();
                List<CompletableFuture<Boolean>> callers = new ArrayList<>();
                for (int i = 0; i < 40; i++) {
                    LockRequest request = LockRequest.of("n" + i).lease(s(1));
                    callers.add(start(() -> {
                        for (int n = 0; n < 100; n++) {
                            assertThatThrownBy(() -> client.tryAcquire(request))
                                    .isInstanceOf(LockUnavailableException.class);
                        }
                        return true;
                    }));
                }
                for (CompletableFuture<Boolean> caller : callers) {
                    join(caller);
                }
                // With this delay, the cleanup of the last request is still in flight when that request arrives.
                link.delay(ms(10));
                assertThatThrownBy(() -> client.tryAcquire(X)).isInstanceOf(LockUnavailableException.class);
                // Now the last request arrives, too.
                server.resume();
                assertThat(other.tryAcquire(X)).isEmpty();
                other.acquire(X.waitUpTo(s(2))).close();
                link.mend();
            }
        });
    }

    /** S2, for a reentrant lease that was released before the lock was lost. */
    @Test
    void aReleasedReentrantLeaseIsNotNotifiedOfALoss() throws Exception {
        timed(() -> {
            try (LockClient client = open()) {
                Lease outer = client.acquire(X.owner("o"));
                Lease inner = client.acquire(X.owner("o"));
                List<String> notified = new CopyOnWriteArrayList<>();
                outer.onLost(why -> notified.add("outer"));
                inner.onLost(why -> notified.add("inner"));
                assertThat(outer.release()).isEqualTo(ReleaseOutcome.RELEASED);
                outer.onLost(why -> notified.add("outer, late"));
                assertThat(server.revoke("holdfast", "x")).isTrue();
                time.sleep(s(15));
                assertThat(notified).containsExactly("inner");
            }
        });
    }

    /** S1 and S7, for a lease that is closed after its loss and before its listeners could run. */
    @Test
    void aLostLeaseNotifiesEvenIfItIsClosedSoonAfter() throws Exception {
        timed(() -> {
            try (LockClient client = open()) {
                Lease lease = client.acquire(X.fixedLease(s(1)));
                List<String> notified = new CopyOnWriteArrayList<>();
                lease.onLost(why -> notified.add("one"));
                time.sleep(s(1));
                lease.close();
                lease.onLost(why -> notified.add("two"));
                time.sleep(s(1));
                assertThat(notified).containsExactlyInAnyOrder("one", "two");
            }
        });
    }

    /** O2 and O5: a reentrant lease is held even if the outer lease is released at the same moment. */
    @Test
    void aReentrantLeaseIsHeldFromTheStart() throws Exception {
        AtomicBoolean dead = new AtomicBoolean();
        try (LockClient client = LockProviders.open("memory://nesting")) {
            long end = System.nanoTime() + TimeUnit.SECONDS.toNanos(2);
            List<Thread> threads = new ArrayList<>();
            for (int i = 0; i < 2; i++) {
                Thread thread = new Thread(() -> {
                    while (System.nanoTime() - end < 0 && !dead.get()) {
                        try {
                            Optional<Lease> lease = client.tryAcquire(X.owner("o"));
                            if (lease.isPresent()) {
                                if (!lease.get().isHeld()) {
                                    dead.set(true);
                                }
                                lease.get().close();
                            }
                        } catch (InterruptedException e) {
                            return;
                        }
                    }
                });
                threads.add(thread);
                thread.start();
            }
            for (Thread thread : threads) {
                thread.join();
            }
        }
        assertThat(dead).isFalse();
    }

    private void lower() {
        provider.observed = new Observed(
                provider.declared().toBuilder().needs().fencing(Fencing.ORDERED).build(), List.of("sync is off"));
    }

    private LockClient openStrict() {
        provider.scopeServer = true;
        provider.observed = new Observed(provider.declared().toBuilder().needs().build(), List.of());
        return LockClient.open(provider, LockOptions.builder("memory").build(), time, Require.correctness());
    }

    @Test
    void aWaiterIsRefusedIfTheGuaranteesWereLoweredMeanwhile() throws Exception {
        timed(() -> {
            try (LockClient client = openStrict();
                    LockClient other = other()) {
                Lease held = other.acquire(X);
                CompletableFuture<Lease> waiter = start(() -> client.acquire(X.waitForever()));
                time.sleep(s(1));
                lower();
                assertThatThrownBy(() -> client.tryAcquire(X)).isInstanceOf(LockRefusedException.class);
                held.close();
                assertThatThrownBy(() -> join(waiter)).hasCauseInstanceOf(LockRefusedException.class);
                assertThat(other.tryAcquire(X.waitUpTo(s(1)))).isPresent();
            }
        });
    }

    @Test
    void beingClosedTakesPrecedenceOverLoweredGuarantees() throws Exception {
        timed(() -> {
            LockClient client = openStrict();
            lower();
            assertThatThrownBy(() -> client.tryAcquire(X)).isInstanceOf(LockRefusedException.class);
            client.close();
            assertThatThrownBy(() -> client.tryAcquire(X)).isInstanceOf(IllegalStateException.class);
        });
    }

    /** Two threads see two changes concurrently, and the later change must prevail. */
    @Test
    void reviewsDoNotOvertakeEachOther() throws Exception {
        provider.scopeServer = true;
        Observed good = new Observed(provider.declared().toBuilder().needs().build(), List.of());
        provider.observed = good;
        try (LockClient client = LockClient.open(
                provider,
                LockOptions.builder("memory").build(),
                new dev.holdfast.lock.internal.SystemTime(),
                Require.correctness())) {
            for (int i = 0; i < 300; i++) {
                CountDownLatch go = new CountDownLatch(1);
                Runnable call = () -> {
                    try {
                        go.await();
                        client.tryAcquire(LockRequest.of(
                                        "n" + Thread.currentThread().getId()))
                                .ifPresent(Lease::close);
                    } catch (InterruptedException | LockRefusedException e) {
                        // Either outcome is valid while the guarantees change.
                    }
                };
                Thread one = new Thread(call);
                Thread two = new Thread(call);
                one.start();
                two.start();
                go.countDown();
                lower();
                for (int spin = 0; spin < i * 50; spin++) {
                    Thread.onSpinWait();
                }
                provider.observed = new Observed(good.effective(), List.of("round " + i));
                one.join();
                two.join();
                int round = i;
                assertThat(client.tryAcquire(X))
                        .as("round %d", round)
                        .isPresent()
                        .get()
                        .satisfies(Lease::close);
            }
        }
    }

    @Test
    void theRefusalOfMinusOneSaysHowToRenew() {
        assertThatThrownBy(() -> X.lease(s(-1))).hasMessageContainingAll("Omit", "renewed");
        assertThatThrownBy(() -> X.fixedLease(s(-1))).hasMessageContainingAll("Omit", "renewed");
        assertThatThrownBy(() -> X.maxHold(s(-1))).hasMessageContainingAll("Omit", "renewed");
    }

    @Test
    void aHoldThatAStaleGrantDisplacesIsReleased() throws Exception {
        timed(() -> {
            LockClient client = open();
            provider.acquire = (memory, attempt, deadline) -> {
                AcquireResult grant = memory.acquire(attempt, deadline);
                if (provider.acquires.get() == 1) {
                    time.sleep(s(1));
                }
                return grant;
            };
            CompletableFuture<Lease> stalled = start(() -> client.acquire(X));
            time.sleep(ms(500));
            server.revoke("holdfast", "x");
            Lease displaced = client.tryAcquire(X).orElseThrow();
            join(stalled).close();
            displaced.close();
            time.sleep(s(1));
            assertThat(server.isHeld("holdfast", "x")).isFalse();
        });
    }
}
