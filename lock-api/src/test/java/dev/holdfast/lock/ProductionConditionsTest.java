package dev.holdfast.lock;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.lock.internal.memory.MemoryLockProvider;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.BackendException.Kind;
import dev.holdfast.lock.spi.HoldState;
import dev.holdfast.lock.spi.LockBackend.Observed;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

/** Slow networks, transient refusals, lost signals, late servers and broken class paths. */
class ProductionConditionsTest extends VirtualTimeTestBase {
    private final BackendException down = new BackendException(Kind.UNAVAILABLE, "connection refused", null);
    private final BackendException readOnly = BackendException.transientRefusal("READONLY", null);

    private Duration now() {
        return Duration.ofNanos(time.nanoTime());
    }

    private LockClient openLazily(Require... requires) {
        return LockClient.open(provider, LockOptions.parse("memory:?connect=lazy"), time, requires);
    }

    @Test
    void aWaitShorterThanTheRoundTripGetsAFreeLock() throws Exception {
        timed(() -> {
            try (LockClient client = open()) {
                for (Duration oneWay : List.of(ms(30), ms(400))) {
                    link.delay(oneWay);
                    CompletableFuture<Lease> first = start(() -> client.acquire(X.waitUpTo(ms(10))));
                    time.sleep(ms(1));
                    assertThat(client.tryAcquire(X.waitUpTo(ms(10))))
                            .as("busy, not unavailable")
                            .isEmpty();
                    join(first).close();
                }
                link.hold();
                Duration from = now();
                assertThatThrownBy(() -> client.acquire(X.waitUpTo(ms(10))))
                        .isInstanceOf(LockUnavailableException.class);
                assertThat(now().minus(from)).isEqualTo(LockOptions.OPERATION_TIMEOUT.fallback());
            }
        });
    }

    @Test
    void aTransientRefusalIsRetriedWithinTheWaitAndIsAnOutageAtItsEnd() throws Exception {
        provider.acquire = (backend, attempt, deadline) -> {
            if (now().compareTo(s(2)) < 0) {
                throw readOnly;
            }
            return null;
        };
        timed(() -> {
            try (LockClient client = open()) {
                assertThatThrownBy(() -> client.tryAcquire(X)).isInstanceOf(LockUnavailableException.class);
                assertThatThrownBy(() -> client.acquire(X.waitUpTo(s(1))))
                        .isInstanceOf(LockUnavailableException.class)
                        .hasMessageContaining("READONLY");
                assertThat(now()).isEqualTo(s(1));
                assertThat(client.acquire(X.waitForever()).isHeld()).isTrue();
            }
        });
    }

    @Test
    void aWaiterSurvivesARefusedSubscriptionAndALostSignal() throws Exception {
        provider.subscribe = (memory, name, mayBeFree, deadline) -> {
            if (now().compareTo(ms(500)) < 0) {
                throw readOnly;
            }
            return () -> {};
        };
        timed(() -> {
            try (LockClient client = open("fair", "false");
                    LockClient other = other()) {
                Lease held = other.acquire(X);
                CompletableFuture<Lease> waiter = start(() -> client.acquire(X.waitForever()));
                time.sleep(s(1));
                held.close();
                join(waiter).close();
                assertThat(now()).isLessThanOrEqualTo(s(6));
            }
        });
    }

    @Test
    void aLoopOfAttemptsDoesNotOvertakeAQueuedWaiterFurtherAway() throws Exception {
        timed(() -> {
            try (LockClient client = open("fair", "true");
                    LockClient looping = other()) {
                link.delay(ms(2));
                Lease held = looping.acquire(X);
                CompletableFuture<Lease> waiter = start(() -> client.acquire(X));
                time.sleep(ms(20));
                held.close();
                assertThat(looping.tryAcquire(X)).isEmpty();
                assertThat(join(waiter).isHeld()).isTrue();
            }
        });
    }

    @Test
    void aLostLeaseReportsTheLastRenewalFailure() throws Exception {
        provider.hold = granted -> new ScriptedProvider.ScriptedHold(granted) {
            @Override
            public HoldState renew(Duration lease, long deadline) throws BackendException {
                throw now().compareTo(s(20)) < 0 ? readOnly : down;
            }
        };
        timed(() -> {
            try (LockClient client = open()) {
                Lease lease = client.acquire(X);
                time.sleep(s(31));
                assertThatThrownBy(lease::ensureHeld)
                        .hasMessageEndingWith("the last renewal failed: connection refused");
            }
        });
    }

    @Test
    void closingWarnsIfTheBackendCannotSetTheExpiry() throws Exception {
        provider.hold = ScriptedProvider.ScriptedHold::new;
        timed(() -> {
            try (LockClient client = open()) {
                client.acquire(X.holdAtLeast(s(5))).close();
            }
            assertThat(warnings).singleElement().asString().contains("5 s left", "until its lease expires");
            assertThat(server.isHeld("holdfast", "x")).isTrue();
        });
    }

    @Test
    void aLazyClientOpensWithoutServersAndConnectsWithinAWait() throws Exception {
        provider.openFailure = down;
        timed(() -> {
            assertThatThrownBy(this::open)
                    .isInstanceOf(LockUnavailableException.class)
                    .hasMessageContainingAll("connection refused", "connect=lazy");
            try (LockClient client = openLazily()) {
                assertThat(client.guarantees().fencing()).isEqualTo(Fencing.NONE);
                assertThat(client.observations()).singleElement().asString().contains("not connected");
                assertThatThrownBy(() -> client.tryAcquire(X)).isInstanceOf(LockUnavailableException.class);
                assertThatThrownBy(() -> client.inspect("x")).isInstanceOf(LockUnavailableException.class);
                assertThatThrownBy(() -> client.acquire(X.waitUpTo(s(3)))).hasMessageContaining("connection refused");
                assertThat(now()).isEqualTo(s(3));
                CompletableFuture<Lease> waiter = start(() -> client.acquire(X.waitForever()));
                time.sleep(s(60));
                provider.openFailure = null;
                assertThat(join(waiter).isHeld()).isTrue();
                assertThat(client.guarantees().fencing()).isEqualTo(Fencing.DURABLE);
            }
            assertThat(server.isHeld("holdfast", "x")).isFalse();
        });
    }

    @Test
    void aLazyClientChecksItsRequirementsBeforeTheFirstGrant() throws Exception {
        timed(() -> {
            assertThatThrownBy(() -> openLazily(Require.fifo())).isInstanceOf(LockConfigurationException.class);
            provider.scopeServer = true;
            provider.observed = new Observed(
                    provider.declared().toBuilder().fairness(Fairness.NONE).build(), List.of());
            try (LockClient client = openLazily(Require.fifo())) {
                assertThatThrownBy(() -> client.acquire(X))
                        .isInstanceOf(LockRefusedException.class)
                        .hasMessageContaining("fifo: fairness is NONE");
                assertThat(provider.acquires).hasValue(0);
                provider.observed = new Observed(provider.declared(), List.of());
                assertThat(client.tryAcquire(X)).isPresent();
            }
        });
    }

    @Test
    void closingALazyClientEndsItsWaitsAndALateConnection() throws Exception {
        CompletableFuture<Boolean> disconnected = new CompletableFuture<>();
        provider.onClose = () -> disconnected.complete(true);
        provider.onObserved = () -> {
            try {
                time.sleep(s(5));
            } catch (InterruptedException e) {
                throw new IllegalStateException(e);
            }
        };
        timed(() -> {
            LockClient client = openLazily();
            CompletableFuture<Lease> waiter = start(() -> client.acquire(X.waitForever()));
            time.sleep(s(1));
            client.close();
            assertThatThrownBy(() -> join(waiter)).hasCauseInstanceOf(IllegalStateException.class);
            assertThat(now()).isEqualTo(s(1));
            assertThat(join(disconnected)).isTrue();
        });
    }

    @Test
    void aLinkageErrorIsAVersionConflictAndNoOutage() throws Exception {
        NoSuchMethodError missing = new NoSuchMethodError("io.netty.Gone.method()");
        BackendException wrapped = new BackendException(Kind.UNAVAILABLE, "cannot connect", new IOException(missing));
        timed(() -> {
            try (LockClient client = open()) {
                provider.openFailure = wrapped;
                assertVersionConflict(this::open);
                provider.acquire = (backend, attempt, deadline) -> {
                    throw wrapped;
                };
                assertVersionConflict(() -> client.acquire(X.waitForever()));
                provider.acquire = (backend, attempt, deadline) -> {
                    throw missing;
                };
                assertVersionConflict(() -> client.acquire(X));
            }
        });
    }

    private static void assertVersionConflict(Body call) {
        assertThatThrownBy(call::run)
                .isInstanceOf(LockConfigurationException.class)
                .hasMessageContainingAll("version conflict", "io.netty.Gone.method()", "dependency:tree");
    }

    @Test
    void openingOnAProviderEnforcesTheRequirementsInTheEnvironment() {
        for (String required : List.of("correctness", "nonsense")) {
            System.setProperty(LockProviders.REQUIRE_PROPERTY, required);
            try {
                assertThatThrownBy(this::open)
                        .isInstanceOf(LockConfigurationException.class)
                        .hasMessageContaining(required);
            } finally {
                System.clearProperty(LockProviders.REQUIRE_PROPERTY);
            }
        }
    }

    @Test
    void lockProvidersEnforcesTheEnvironmentsRequirementsOnAGivenProvider() {
        MemoryLockProvider given = new MemoryLockProvider();
        LockOptions options = LockOptions.parse("memory:");
        LockProviders.open(given, options).close();
        System.setProperty(LockProviders.REQUIRE_PROPERTY, "fifo");
        try {
            assertThatThrownBy(() -> LockProviders.open(given, options, Require.correctness()))
                    .isInstanceOf(LockConfigurationException.class)
                    .hasMessageContainingAll("fifo", "correctness");
        } finally {
            System.clearProperty(LockProviders.REQUIRE_PROPERTY);
        }
    }

    @Test
    void heldLocksListsTheLocksOfAllClientsInTheNamespace() throws Exception {
        timed(() -> {
            try (LockClient client = other();
                    LockClient foreign = plain(link, "namespace", "other");
                    LockClient withoutInspection = open()) {
                List<Lease> held = List.of(
                        client.acquire(LockRequest.of("b")),
                        withoutInspection.acquire(LockRequest.of("a")),
                        foreign.acquire(X));
                client.acquire(LockRequest.of("released")).close();
                assertThat(client.heldLocks().orElseThrow())
                        .map(status -> status.name() + " "
                                + status.holder().orElseThrow().id())
                        .containsExactly(
                                "a " + held.get(1).id(), "b " + held.get(0).id());
                assertThat(withoutInspection.heldLocks()).isEmpty();
            }
        });
    }
}
