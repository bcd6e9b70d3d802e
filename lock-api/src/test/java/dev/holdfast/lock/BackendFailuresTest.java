package dev.holdfast.lock;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.lock.internal.memory.MemoryLockProvider;
import dev.holdfast.lock.internal.memory.MemoryServer;
import dev.holdfast.lock.spi.AcquireResult;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.BackendException.Kind;
import dev.holdfast.lock.spi.LockBackend.Observed;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import org.junit.jupiter.api.Test;

/** How the engine handles failures and unusual responses from a backend. */
class BackendFailuresTest extends VirtualTimeTestBase {
    private LockClient openRequiring(Require... requires) {
        return LockClient.open(provider, LockOptions.builder("memory").build(), time, requires);
    }

    @Test
    void aRequestCutShortByTheWaitLimitDoesNotHideEarlierFailures() throws Exception {
        time.run(() -> {
            try (LockClient client = open()) {
                provider.acquire = (b, a, deadline) -> {
                    if (provider.acquires.get() < 3) {
                        throw new BackendException(Kind.UNAVAILABLE, "the pool is empty", null);
                    }
                    time.await(new CompletableFuture<>(), deadline);
                    throw new BackendException(Kind.UNCLEAR, "no response in time", null);
                };
                assertThatThrownBy(() -> client.acquire(X.waitUpTo(Duration.ofSeconds(1))))
                        .isInstanceOf(LockUnavailableException.class)
                        .hasMessageContaining("the pool is empty");
                provider.acquire = (b, a, d) -> null;
            }
            return null;
        });
    }

    @Test
    void unavailableIsTriedAgainUntilTheLimitAndNeverReportedAsBusy() throws Exception {
        time.run(() -> {
            try (LockClient client = open()) {
                provider.acquire = (b, a, d) -> {
                    throw new BackendException(Kind.UNAVAILABLE, "connection refused", null, Map.of("n1:1", "refused"));
                };
                long from = time.nanoTime();
                assertThatThrownBy(() -> client.tryAcquire(X.waitUpTo(Duration.ofSeconds(3))))
                        .isInstanceOf(LockUnavailableException.class)
                        .hasMessageContaining("connection refused")
                        .satisfies(e -> assertThat(((LockUnavailableException) e).nodes())
                                .containsEntry("n1:1", "refused"));
                assertThat(time.nanoTime() - from)
                        .isBetween(
                                Duration.ofSeconds(3).toNanos(),
                                Duration.ofMillis(3250).toNanos());
                assertThat(provider.acquires.get()).isGreaterThan(5);
                provider.acquire = (b, a, d) -> null;
                client.acquire(X).close();
            }
            return null;
        });
    }

    @Test
    void aLocalWaiterReportsTheFailureOfTheContenderAhead() throws Exception {
        time.run(() -> {
            try (LockClient client = open()) {
                provider.acquire = (b, a, d) -> {
                    time.await(new CompletableFuture<>(), d);
                    throw new BackendException(Kind.UNCLEAR, "timed out", null);
                };
                CompletableFuture<Object> first = start(() -> client.tryAcquire(X.waitUpTo(Duration.ofSeconds(20))));
                time.sleep(Duration.ofMillis(1));
                CompletableFuture<Object> early = start(() -> client.tryAcquire(X.waitUpTo(Duration.ofMillis(500))));
                CompletableFuture<Object> late = start(() -> client.tryAcquire(X.waitUpTo(Duration.ofSeconds(8))));
                assertThatThrownBy(() -> join(early))
                        .hasCauseInstanceOf(LockUnavailableException.class)
                        .hasMessageContaining("no response");
                assertThatThrownBy(() -> join(late))
                        .hasCauseInstanceOf(LockUnavailableException.class)
                        .hasMessageContaining("timed out");
                assertThatThrownBy(() -> join(first)).hasCauseInstanceOf(LockUnavailableException.class);
            }
            return null;
        });
    }

    @Test
    void aRefusalEndsTheWaitAtOnce() throws Exception {
        time.run(() -> {
            try (LockClient client = open()) {
                provider.acquire = (b, a, d) -> {
                    throw new BackendException(Kind.REFUSED, "NOPERM", null);
                };
                long from = time.nanoTime();
                assertThatThrownBy(() -> client.acquire(X))
                        .isInstanceOf(LockRefusedException.class)
                        .hasMessageContaining("NOPERM");
                assertThat(time.nanoTime()).isEqualTo(from);
            }
            return null;
        });
    }

    @Test
    void aRuntimeExceptionFromAcquireLeavesNothing() throws Exception {
        time.run(() -> {
            try (LockClient client = open();
                    LockClient other = other()) {
                provider.acquire = (b, a, d) -> {
                    b.acquire(a, d);
                    throw new IllegalStateException("a bug");
                };
                assertThatThrownBy(() -> client.acquire(X)).isInstanceOf(IllegalStateException.class);
                assertThat(other.tryAcquire(X.waitUpTo(Duration.ofSeconds(1)))).isPresent();
                provider.acquire = (b, a, d) -> null;
                assertThat(client.tryAcquire(X)).isEmpty();
            }
            return null;
        });
    }

    @Test
    void aGrantThatOutlivedItsLeaseIsGivenBackAndTriedAgain() throws Exception {
        time.run(() -> {
            try (LockClient client = open()) {
                provider.acquire = (b, a, d) -> {
                    provider.acquire = (b2, a2, d2) -> null;
                    AcquireResult granted = b.acquire(a, d);
                    time.sleep(Duration.ofMillis(1500));
                    return granted;
                };
                Lease lease = client.acquire(X.lease(Duration.ofSeconds(1)));
                assertThat(lease.isHeld()).isTrue();
                assertThat(lease.token()).isEqualTo(2);
            }
            return null;
        });
    }

    @Test
    void aTokenThatWentBackIsRefusedAndNothingIsHeld() throws Exception {
        time.run(() -> {
            try (LockClient client = open();
                    LockClient other = other()) {
                for (int i = 0; i < 3; i++) {
                    client.acquire(X).close();
                }
                server.wipe();
                assertThatThrownBy(() -> client.acquire(LockRequest.of("y")))
                        .isInstanceOf(LockRefusedException.class)
                        .hasMessageContaining("granted with token 1, but this client has seen 3: the server lost data")
                        .hasMessageContaining("If a test empties or drops the database");
                time.sleep(Duration.ofMillis(10));
                assertThat(other.tryAcquire(LockRequest.of("y"))).isPresent();
            }
            return null;
        });
    }

    @Test
    void dataLossOnANonDurableServerIsRefusedOnce() throws Exception {
        MemoryServer forgetful = MemoryServer.create(time);
        time.run(() -> {
            try (LockClient client = LockClient.open(
                    MemoryLockProvider.on(forgetful.link()),
                    LockOptions.builder("memory").build(),
                    time)) {
                for (int i = 0; i < 3; i++) {
                    client.acquire(X).close();
                }
                forgetful.kill();
                forgetful.start();
                assertThatThrownBy(() -> client.acquire(X))
                        .isInstanceOf(LockRefusedException.class)
                        .hasMessageContaining("granted with token 1, but this client has seen 3: the server lost data")
                        .hasMessageContaining("If a test empties or drops the database");
                time.sleep(Duration.ofMillis(10));
                try (Lease lease = client.acquire(X)) {
                    assertThat(lease.token()).isEqualTo(2);
                }
            }
            return null;
        });
    }

    @Test
    void aQueuePositionIsInherited() throws Exception {
        time.run(() -> {
            try (LockClient client = open();
                    LockClient other = other()) {
                Lease held = other.acquire(X);
                List<String> order = new CopyOnWriteArrayList<>();
                CompletableFuture<Object> first = start(() -> client.tryAcquire(X.waitUpTo(Duration.ofSeconds(5))));
                time.sleep(Duration.ofSeconds(1));
                CompletableFuture<Object> successor = start(() -> {
                    try (Lease lease = client.acquire(X.waitForever())) {
                        order.add("successor");
                        return lease.isHeld();
                    }
                });
                time.sleep(Duration.ofSeconds(1));
                try (LockClient third = other()) {
                    CompletableFuture<Object> last = start(() -> {
                        try (Lease lease = third.acquire(X.waitForever())) {
                            order.add("third");
                            return lease.isHeld();
                        }
                    });
                    assertThat(join(first)).isEqualTo(java.util.Optional.empty());
                    time.sleep(Duration.ofSeconds(1));
                    held.close();
                    assertThat(join(successor)).isEqualTo(true);
                    assertThat(join(last)).isEqualTo(true);
                    assertThat(order).containsExactly("successor", "third");
                }
            }
            return null;
        });
    }

    @Test
    void anInheritedAttemptIsReentrantOnlyForItsNewOwner() throws Exception {
        time.run(() -> {
            try (LockClient client = open();
                    LockClient other = other()) {
                Lease held = other.acquire(X);
                CompletableFuture<Object> first =
                        start(() -> client.tryAcquire(X.owner("one").waitUpTo(Duration.ofSeconds(2))));
                time.sleep(Duration.ofSeconds(1));
                CompletableFuture<Lease> successor =
                        start(() -> client.acquire(X.owner("two").waitForever()));
                join(first);
                held.close();
                Lease lease = join(successor);
                assertThat(client.tryAcquire(X.owner("one"))).isEmpty();
                Lease inner = client.tryAcquire(X.owner("two")).orElseThrow();
                assertThat(inner.id()).isEqualTo(lease.id());
                lease.close();
                assertThat(inner.isHeld()).isTrue();
                inner.close();
                assertThat(server.isHeld("holdfast", "x")).isFalse();
            }
            return null;
        });
    }

    @Test
    void loweredGuaranteesEndHoldsAndRefuseGrantsUntilTheyAreBack() throws Exception {
        provider.scopeServer = true;
        Observed good = new Observed(provider.declared().toBuilder().needs().build(), List.of());
        provider.observed = good;
        time.run(() -> {
            try (LockClient client = openRequiring(Require.correctness())) {
                Lease lease = client.acquire(X);
                List<LeaseLoss> losses = new CopyOnWriteArrayList<>();
                lease.onLost(losses::add);
                provider.observed = new Observed(
                        good.effective().toBuilder().fencing(Fencing.ORDERED).build(),
                        List.of("sync is off: set sync on"));
                time.sleep(Duration.ofSeconds(11));
                assertThat(lease.isHeld()).isFalse();
                assertThat(losses).extracting(LeaseLoss::cause).containsExactly(LeaseLoss.Cause.GUARANTEES_LOWERED);
                assertThatThrownBy(() -> client.acquire(X))
                        .isInstanceOf(LockRefusedException.class)
                        .hasMessageContaining("correctness: fencing is ORDERED, needed DURABLE")
                        .hasMessageContaining("sync is off");
                provider.observed = good;
                client.acquire(X).close();
            }
            return null;
        });
    }

    @Test
    void unmetRequirementsAreRefusedAtOpen() {
        assertThatThrownBy(() -> openRequiring(Require.correctness(), Require.fencing(Fencing.ORDERED)))
                .isInstanceOf(LockConfigurationException.class)
                .hasMessageContaining("correctness: scope is PROCESS, needed SERVER or CLUSTER")
                .hasMessageContaining("no other provider on the class path meets the requirements");
    }

    @Test
    void theEndOfASessionCountsAlsoBeforeTheGrantIsRead() throws Exception {
        time.run(() -> {
            try (LockClient client = open();
                    LockClient other = other()) {
                provider.acquire = (b, a, d) -> {
                    AcquireResult granted = b.acquire(a, d);
                    a.lost(LeaseLoss.Cause.SESSION_ENDED, "gone");
                    return granted;
                };
                Lease lease = client.acquire(X);
                List<LeaseLoss> losses = new ArrayList<>();
                lease.onLost(losses::add);
                assertThat(lease.state()).isEqualTo(LeaseState.LOST);
                time.sleep(Duration.ofMillis(1));
                assertThat(losses).extracting(LeaseLoss::detail).containsExactly("gone");
                assertThat(other.tryAcquire(X)).isPresent();
            }
            return null;
        });
    }

    @Test
    void twoContendersPerLockStayInOrder() throws Exception {
        provider.contenders = 2;
        time.run(() -> {
            try (LockClient client = open()) {
                List<Integer> order = new CopyOnWriteArrayList<>();
                Lease held = client.acquire(X);
                List<CompletableFuture<Boolean>> all = new ArrayList<>();
                for (int i = 0; i < 5; i++) {
                    int number = i;
                    all.add(start(() -> {
                        try (Lease lease = client.acquire(X.waitForever())) {
                            order.add(number);
                            return lease.isHeld();
                        }
                    }));
                    time.sleep(Duration.ofMillis(1));
                }
                held.close();
                for (CompletableFuture<Boolean> each : all) {
                    assertThat(join(each)).isTrue();
                }
                assertThat(order).containsExactly(0, 1, 2, 3, 4);
            }
            return null;
        });
    }

    @Test
    void closingReleasesInTimeWhenTheServerIsSilent() throws Exception {
        time.run(() -> {
            MemoryServer.Link link = server.link();
            LockClient client = LockClient.open(
                    MemoryLockProvider.on(link), LockOptions.builder("memory").build(), time);
            for (int i = 0; i < 50; i++) {
                assertThat(client.tryAcquire(LockRequest.of("n" + i))).isPresent();
            }
            try (LockClient other = other()) {
                Lease held = other.acquire(X);
                List<CompletableFuture<Object>> waiting = new ArrayList<>();
                for (int i = 0; i < 10; i++) {
                    waiting.add(start(() -> client.acquire(X.waitForever())));
                }
                time.sleep(Duration.ofSeconds(1));
                link.hold();
                long from = time.nanoTime();
                client.close();
                assertThat(time.nanoTime() - from)
                        .isLessThanOrEqualTo(Duration.ofMillis(5200).toNanos());
                for (CompletableFuture<Object> each : waiting) {
                    assertThatThrownBy(() -> join(each)).hasCauseInstanceOf(IllegalStateException.class);
                }
                client.close();
                assertThatThrownBy(() -> client.tryAcquire(X)).isInstanceOf(IllegalStateException.class);
                held.close();
            }
            return null;
        });
    }
}
