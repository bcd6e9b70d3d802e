package dev.holdfast.lock;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.lock.spi.AcquireResult;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.LockBackend.Observed;
import dev.holdfast.lock.spi.TimeSource;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** A client with requirements whose servers stop meeting them. */
@Timeout(120)
class LoweredGuaranteesTest extends VirtualTimeTestBase {
    private final List<String> events = new CopyOnWriteArrayList<>();

    private LockClient openStrict(TimeSource clock, String uri) {
        provider.scopeServer = true;
        restore();
        LockClient client = LockClient.open(provider, LockOptions.parse(uri), clock, Require.correctness());
        client.addListener(new LockListener() {
            @Override
            public void acquired(LockEvent event) {
                events.add("acquired");
            }

            @Override
            public void failed(LockEvent event, Failure why) {
                events.add("failed " + why);
            }
        });
        return client;
    }

    private LockClient openStrict() {
        return openStrict(time, "memory:");
    }

    private void restore() {
        provider.observed = new Observed(provider.declared().toBuilder().needs().build(), List.of());
    }

    private void lower() {
        provider.observed = new Observed(
                provider.declared().toBuilder().needs().fencing(Fencing.ORDERED).build(), List.of("sync is off"));
    }

    private void assertRefusedAndFree(CompletableFuture<Lease> call) throws InterruptedException {
        assertThatThrownBy(() -> join(call))
                .hasCauseInstanceOf(LockRefusedException.class)
                .hasMessageContaining("sync is off");
        time.sleep(ms(1));
        assertThat(server.isHeld("holdfast", "x")).isFalse();
    }

    @Test
    void requirementsAddedLaterAreEnforced() throws Exception {
        provider.scopeServer = true;
        lower();
        timed(() -> {
            try (LockClient client = LockClient.open(provider, LockOptions.parse("memory:"), time)) {
                assertThatThrownBy(() -> client.require(Require.correctness()))
                        .isInstanceOf(LockConfigurationException.class)
                        .hasMessageContaining("sync is off");
                Lease lease = client.acquire(X);
                restore();
                client.require(Require.correctness());
                lower();
                time.sleep(s(2));
                assertThat(lease.state()).isEqualTo(LeaseState.LOST);
                lease.close();
                assertRefusedAndFree(start(() -> client.acquire(X)));
            }
        });
    }

    @Test
    void requirementsAddedBeforeALazyConnectionAreCheckedBeforeTheFirstGrant() throws Exception {
        provider.scopeServer = true;
        lower();
        // A lazy client starts to connect in the background as soon as it opens.
        provider.openFailure = new BackendException(BackendException.Kind.UNAVAILABLE, "not started", null);
        timed(() -> {
            try (LockClient client = LockClient.open(provider, LockOptions.parse("memory:?connect=lazy"), time)) {
                client.require(Require.correctness());
                provider.openFailure = null;
                assertRefusedAndFree(start(() -> client.acquire(X)));
            }
        });
    }

    @Test
    void aGrantThatArrivesWithLoweredGuaranteesIsReleasedAndRefused() throws Exception {
        provider.acquire = (memory, attempt, deadline) -> {
            AcquireResult granted = memory.acquire(attempt, deadline);
            lower();
            return granted;
        };
        timed(() -> {
            try (LockClient client = openStrict()) {
                assertRefusedAndFree(start(() -> client.acquire(X.holdAtLeast(s(20)))));
                assertThat(events).containsExactly("failed REFUSED");
            }
        });
    }

    @Test
    void aQueuedGrantThatArrivesWithLoweredGuaranteesIsReleasedAndRefused() throws Exception {
        timed(() -> {
            try (LockClient client = openStrict();
                    LockClient other = other()) {
                Lease held = other.acquire(X);
                CompletableFuture<Lease> waiter = start(() -> client.acquire(X));
                time.sleep(ms(1));
                lower();
                held.close();
                assertRefusedAndFree(waiter);
                assertThat(events).containsExactly("failed REFUSED");
            }
        });
    }

    @Test
    void aHandoffThatArrivesWithLoweredGuaranteesIsReleasedAndRefused() throws Exception {
        provider.handing = (memory, from, to, deadline) -> {
            Optional<AcquireResult.Granted> granted = memory.handOver(from, to, deadline);
            lower();
            return granted;
        };
        timed(() -> {
            try (LockClient client = openStrict(time, "memory:?fair=false")) {
                provider.observed = new Observed(
                        client.guarantees().toBuilder().fairness(Fairness.NONE).build(), List.of());
                Lease held = client.acquire(X);
                CompletableFuture<Lease> waiter = start(() -> client.acquire(X));
                time.sleep(ms(1));
                held.close();
                assertRefusedAndFree(waiter);
                assertThat(events).containsExactly("acquired", "failed REFUSED");
            }
        });
    }

    @Test
    void aReentrantAcquireIsRefusedIfTheGuaranteesAreLoweredDuringTheCall() throws Exception {
        timed(() -> {
            try (LockClient client = openStrict()) {
                Lease outer = client.acquire(X.owner("o"));
                // The call's first check passes, and every later one sees the lowered guarantees.
                AtomicInteger checks = new AtomicInteger();
                provider.onObserved = () -> {
                    if (checks.incrementAndGet() == 2) {
                        lower();
                    }
                };
                assertRefusedAndFree(start(() -> client.acquire(X.owner("o"))));
                assertThat(outer.state()).isEqualTo(LeaseState.LOST);
            }
        });
    }

    @Test
    void aLongLeaseIsLostWithinASecondWithoutAnyCall() throws Exception {
        timed(() -> {
            try (LockClient client = openStrict()) {
                Lease lease = client.acquire(X.lease(Duration.ofHours(1)));
                CompletableFuture<LeaseLoss> loss = new CompletableFuture<>();
                lease.onLost(loss::complete);
                time.sleep(ms(10_500));
                assertThat(loss).isNotDone();
                lower();
                time.sleep(s(1));
                assertThat(loss).isCompletedWithValueMatching(l -> l.cause() == LeaseLoss.Cause.GUARANTEES_LOWERED);
                assertThat(server.isHeld("holdfast", "x")).isFalse();
            }
        });
    }

    @Test
    void anIdleOrClosedClientDoesNotPollTheBackend() throws Exception {
        AtomicInteger reads = new AtomicInteger();
        provider.onObserved = reads::incrementAndGet;
        timed(() -> {
            LockClient client = openStrict();
            client.acquire(X).close();
            time.sleep(s(20));
            reads.set(0);
            time.sleep(s(60));
            assertThat(reads).hasValue(0);

            Lease held = client.acquire(X);
            client.close();
            reads.set(0);
            time.sleep(s(60));
            assertThat(reads).hasValue(0);
            assertThat(held.isHeld()).isFalse();
        });
    }

    @Test
    void aRefusedGrantDoesNotResetTheHighestTokenSeen() throws Exception {
        timed(() -> {
            try (LockClient client = openStrict()) {
                for (int i = 0; i < 5; i++) {
                    client.acquire(X).close();
                }
                provider.acquire = (memory, attempt, deadline) -> {
                    server.wipe();
                    lower();
                    return null;
                };
                assertRefusedAndFree(start(() -> client.acquire(X)));
                provider.acquire = (memory, attempt, deadline) -> null;
                restore();
                assertThatThrownBy(() -> client.acquire(X))
                        .isInstanceOf(LockRefusedException.class)
                        .hasMessageContaining("the server lost data");
            }
        });
    }
}
