package dev.holdfast.lock;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.lock.internal.hooks.Mark;
import dev.holdfast.lock.spi.AcquireAttempt;
import dev.holdfast.lock.spi.AcquireResult;
import dev.holdfast.lock.spi.LockBackend;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class HoldAtLeastTest extends VirtualTimeTestBase {
    @Test
    void theBackendSeesTheMinimumHoldOfTheCallerThatOwnsTheAttempt() throws Exception {
        CompletableFuture<AcquireAttempt> attempt = new CompletableFuture<>();
        provider.acquire = (memory, sent, deadline) -> {
            attempt.complete(sent);
            return null;
        };
        timed(() -> {
            try (LockClient client = open();
                    LockClient other = other()) {
                Lease held = other.acquire(X);
                CompletableFuture<Boolean> first =
                        start(() -> client.tryAcquire(X.waitUpTo(s(1))).isPresent());
                assertThat(join(attempt).minimumHold()).isZero();
                CompletableFuture<Lease> successor = start(() -> client.acquire(X.holdAtLeast(s(5))));
                assertThat(join(first)).isFalse();
                held.close();
                assertThat(join(successor).id()).isEqualTo(attempt.join().id());
                assertThat(attempt.join().minimumHold()).isEqualTo(s(5));
            }
        });
    }

    private static final LockRequest JOB = X.holdAtLeast(s(20));

    @Test
    void anEarlyReleaseKeepsTheLockTakenForAllCallers() throws Exception {
        timed(() -> {
            try (LockClient client = open();
                    LockClient other = other()) {
                long granted = time.nanoTime();
                Lease lease = client.acquire(JOB);
                time.sleep(s(2));
                assertThat(lease.release()).isEqualTo(ReleaseOutcome.DEFERRED);
                assertThat(since(granted)).isEqualTo(s(2));
                assertThat(lease.state()).isEqualTo(LeaseState.RELEASED);
                assertThat(lease.remaining()).isZero();
                assertThat(lease.release()).isEqualTo(ReleaseOutcome.NOT_HELD);
                assertThat(other.tryAcquire(X)).isEmpty();
                assertThat(client.tryAcquire(X)).isEmpty();
                assertThatThrownBy(() -> client.acquire(X.waitUpTo(s(3)))).isInstanceOf(LockTimeoutException.class);
                CompletableFuture<Long> own = start(() -> {
                    try (Lease next = client.acquire(X.waitUpTo(s(60)))) {
                        return next.token();
                    }
                });
                try (Lease next = other.acquire(X.waitUpTo(s(60)))) {
                    assertThat(since(granted)).isEqualTo(s(20));
                    assertThat(next.token()).isGreaterThan(lease.token());
                }
                assertThat(join(own)).isGreaterThan(lease.token());
                assertThat(since(granted)).isEqualTo(s(20));
            }
        });
    }

    @Test
    void aRevocationDuringTheMinimumHoldFreesTheLockLocally() throws Exception {
        timed(() -> {
            try (LockClient client = open()) {
                client.acquire(X.holdAtLeast(Duration.ofHours(1))).close();
                assertThat(server.revoke("holdfast", "x")).isTrue();
                assertThat(client.tryAcquire(X.waitUpTo(s(30)))).isPresent();
            }
        });
    }

    @Test
    void aLateReleaseIsAnOrdinaryOne() throws Exception {
        timed(() -> {
            try (LockClient client = open()) {
                Lease lease = client.acquire(JOB);
                time.sleep(s(20));
                assertThat(lease.release()).isEqualTo(ReleaseOutcome.RELEASED);
                assertThat(server.isHeld("holdfast", "x")).isFalse();
            }
        });
    }

    @Test
    void closingLeavesTheLockToExpireOnTheServer() throws Exception {
        timed(() -> {
            for (boolean released : new boolean[] {true, false}) {
                long from = time.nanoTime();
                LockClient client = plain(server.link());
                try (LockClient other = other()) {
                    Lease lease = client.acquire(JOB.lease(s(25)));
                    if (released) {
                        lease.close();
                    }
                    client.close();
                    assertThat(lease.state()).isEqualTo(LeaseState.RELEASED);
                    assertThat(since(from)).isZero();
                    time.sleep(s(19));
                    assertThat(other.tryAcquire(X)).isEmpty();
                    time.sleep(s(1));
                    assertThat(other.tryAcquire(X)).isPresent();
                }
            }
        });
    }

    @Test
    void theLeaseCoversTheMinimumHold() throws Exception {
        timed(() -> {
            try (LockClient client = open()) {
                assertThat(client.acquire(X.holdAtLeast(s(90))).duration()).isEqualTo(s(90));
                assertThat(client.acquire(LockRequest.of("y").holdAtLeast(s(9))).duration())
                        .isEqualTo(s(30));
            }
        });
    }

    @Test
    void nothingIsRenewedAfterTheRelease() throws Exception {
        timed(() -> {
            try (LockClient client = open();
                    LockClient other = other()) {
                client.acquire(JOB).close();
                // As if the process had ended.
                link.hold();
                assertThat(other.tryAcquire(X.waitUpTo(s(29)))).isEmpty();
                assertThat(other.tryAcquire(X.waitUpTo(s(1)))).isPresent();
                link.mend();
            }
        });
    }

    @Test
    void anExpiredLeaseAlsoKeepsTheMinimumHold() throws Exception {
        timed(() -> {
            try (LockClient client = open();
                    LockClient other = other()) {
                long from = time.nanoTime();
                Lease lease = client.acquire(JOB.fixedLease(s(20)));
                try (Lease next = other.acquire(X.waitUpTo(s(60)))) {
                    assertThat(since(from)).isEqualTo(s(20));
                    assertThat(next.isHeld()).isTrue();
                }
                assertThat(lease.state()).isEqualTo(LeaseState.LOST);
                assertThat(lease.release()).isEqualTo(ReleaseOutcome.NOT_HELD);
            }
        });
    }

    @Test
    void aRevokedLockHasNoMinimumHold() throws Exception {
        timed(() -> {
            try (LockClient client = open();
                    LockClient other = other()) {
                Lease lease = client.acquire(X.holdAtLeast(s(30)));
                server.revoke("holdfast", "x");
                Lease next = other.acquire(X);
                time.sleep(s(11));
                assertThat(lease.state()).isEqualTo(LeaseState.LOST);
                next.close();
                assertThat(client.tryAcquire(X)).isPresent();
            }
        });
    }

    @Test
    void aCallEndedByClosingHasNoMinimumHold() throws Exception {
        timed(() -> {
            LockClient client = open();
            CompletableFuture<CompletableFuture<Boolean>> closing = new CompletableFuture<>();
            provider.acquire = (memory, attempt, deadline) -> {
                AcquireResult granted = memory.acquire(attempt, deadline);
                // The response is still in flight.
                closing.complete(start(() -> {
                    client.close();
                    return true;
                }));
                time.sleep(ms(1));
                return granted;
            };
            assertThatThrownBy(() -> client.acquire(JOB)).isInstanceOf(IllegalStateException.class);
            assertThat(join(join(closing))).isTrue();
            assertThat(server.isHeld("holdfast", "x")).isFalse();
        });
    }

    @Test
    void aRefusedGrantHasNoMinimumHold() throws Exception {
        timed(() -> {
            provider.scopeServer = true;
            LockGuarantees offered = provider.declared().toBuilder().needs().build();
            provider.observed = new LockBackend.Observed(offered, List.of());
            try (LockClient client = open("require", "fencing:durable")) {
                provider.acquire = (memory, attempt, deadline) -> {
                    AcquireResult granted = memory.acquire(attempt, deadline);
                    provider.observed = new LockBackend.Observed(
                            offered.toBuilder().fencing(Fencing.ORDERED).build(), List.of());
                    return granted;
                };
                assertThatThrownBy(() -> client.acquire(JOB)).isInstanceOf(LockRefusedException.class);
                time.sleep(ms(1));
                assertThat(server.isHeld("holdfast", "x")).isFalse();
            }
        });
    }

    @Test
    void onlyTheLastReentrantReleaseIsDeferred() throws Exception {
        timed(() -> {
            try (LockClient client = open()) {
                Lease outer = client.acquire(JOB.reentrant());
                Lease inner = client.acquire(X.reentrant());
                assertThat(inner.release()).isEqualTo(ReleaseOutcome.RELEASED);
                assertThat(outer.isHeld()).isTrue();
                assertThat(outer.release()).isEqualTo(ReleaseOutcome.DEFERRED);
                // A released lease cannot be reentered.
                assertThat(client.tryAcquire(X.reentrant())).isEmpty();
            }
        });
    }

    @Test
    void theFinalReleaseIsRetriedUntilConfirmed() throws Exception {
        timed(() -> {
            try (LockClient client = open("operation-timeout", "100ms");
                    LockClient other = other()) {
                client.acquire(JOB).close();
                time.sleep(s(19));
                link.cut();
                time.sleep(s(3));
                assertThat(other.tryAcquire(X)).isEmpty();
                link.mend();
                time.sleep(s(1));
                assertThat(other.tryAcquire(X)).isPresent();
            }
        });
    }

    @Test
    void contradictionsAreRefusedWithoutARequest() throws Exception {
        assertThatThrownBy(() -> X.holdAtLeast(ms(0))).isInstanceOf(IllegalArgumentException.class);
        assertThatThrownBy(() -> X.holdAtLeast(ms(-1))).isInstanceOf(IllegalArgumentException.class);
        assertThatThrownBy(() -> X.holdAtLeast(Duration.ofDays(366))).isInstanceOf(IllegalArgumentException.class);
        timed(() -> {
            try (LockClient client = open()) {
                link.cut();
                assertThatThrownBy(() -> client.acquire(JOB.fixedLease(s(19))))
                        .isInstanceOf(IllegalArgumentException.class)
                        .hasMessage("Lock \"x\" cannot be held for at least 20 s because its fixed lease is 19 s");
                assertThatThrownBy(() -> client.acquire(JOB.maxHold(s(19))))
                        .isInstanceOf(IllegalArgumentException.class)
                        .hasMessage("Lock \"x\" cannot be held for at least 20 s because its maxHold is 19 s");
                link.mend();
                assertThat(client.tryAcquire(JOB.fixedLease(s(20)).maxHold(s(20))))
                        .isPresent();
            }
        });
    }

    private LockClient openWithSessions() {
        return openWith(HoldModel.SESSION);
    }

    private LockClient openWith(HoldModel model) {
        provider.observed = new LockBackend.Observed(
                provider.declared().toBuilder().hold(model).build(), List.of());
        return open();
    }

    @Test
    void aSessionLockIsRenewedDuringTheMinimumHold() throws Exception {
        timed(() -> {
            try (LockClient client = openWithSessions();
                    LockClient other = other()) {
                long from = time.nanoTime();
                Lease lease = client.acquire(JOB.lease(s(6)));
                assertThat(lease.duration()).isEqualTo(s(6));
                assertThat(lease.release()).isEqualTo(ReleaseOutcome.DEFERRED);
                try (Lease next = other.acquire(X.waitUpTo(s(60)))) {
                    assertThat(since(from)).isEqualTo(s(20));
                    assertThat(next.isHeld()).isTrue();
                }
            }
        });
    }

    @ParameterizedTest
    @CsvSource({
        "CONNECTION, true, 3000, 3000",
        "CONNECTION, false, 3000, 3000",
        "CONNECTION, true, 60000, 4800",
        "SESSION, true, 3000, 3000",
        "SESSION, true, 60000, 0"
    })
    void closingWaitsOutAMinimumThatOnlyTheClientKeeps(HoldModel model, boolean released, int minimum, int closedAt)
            throws Exception {
        provider.hold = ScriptedProvider.ScriptedHold::new;
        timed(() -> {
            LockClient client = openWith(model);
            Lease lease = client.acquire(X.lease(s(1)).holdAtLeast(ms(minimum)));
            if (released) {
                lease.close();
            }
            var next = start(() -> other().call(X.waitUpTo(s(20)), granted -> since(0)));
            client.close();
            assertThat(since(0)).isBetween(ms(closedAt), ms(closedAt + 100));
            assertThat(join(next)).isGreaterThanOrEqualTo(ms(closedAt));
        });
    }

    @Test
    void aMarkDoesNotDelayClosing() throws Exception {
        timed(() -> {
            try (LockClient client = openWith(HoldModel.CONNECTION)) {
                Mark mark = new Mark("job");
                client.run(X.owner(mark).holdAtLeast(s(3)), lease -> mark.keep());
            }
            assertThat(since(0)).isZero();
        });
    }

    @Test
    void closingFreesASessionLock() throws Exception {
        // Like a real session's hold, this one does not implement expireAfter.
        provider.hold = ScriptedProvider.ScriptedHold::new;
        timed(() -> {
            for (boolean released : new boolean[] {true, false}) {
                LockClient client = openWithSessions();
                Lease lease = client.acquire(JOB);
                if (released) {
                    lease.close();
                }
                client.close();
                assertThat(server.isHeld("holdfast", "x")).isFalse();
            }
        });
    }

    @Test
    void closingKeepsASessionThatLacksOnlyTheRetryTime() throws Exception {
        provider.hold = granted -> new ScriptedProvider.ScriptedHold(granted) {
            @Override
            public boolean expireAfter(Duration remaining, long deadline) {
                return remaining.compareTo(s(25)) <= 0;
            }
        };
        timed(() -> {
            try (LockClient client = openWithSessions()) {
                client.tryRun(X.retryFor(s(10)).holdAtLeast(s(30)), lease -> {});
            }
            assertThat(server.isHeld("holdfast", "x")).isTrue();
        });
        assertThat(warnings).singleElement().asString().contains("ends with its session");
    }

    @Test
    void theEndOfTheSessionEndsTheMinimumHold() throws Exception {
        timed(() -> {
            try (LockClient client = openWithSessions();
                    LockClient other = other()) {
                client.acquire(JOB.lease(s(6))).close();
                server.revoke("holdfast", "x");
                time.sleep(s(3));
                Lease next = client.acquire(X);
                assertThat(other.tryAcquire(X)).isEmpty();
                time.sleep(s(30));
                assertThat(next.isHeld()).isTrue();
            }
        });
    }
}
