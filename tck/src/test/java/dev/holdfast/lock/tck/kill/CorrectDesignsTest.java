package dev.holdfast.lock.tck.kill;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.lock.ReleaseOutcome;
import dev.holdfast.lock.spi.AcquireAttempt;
import dev.holdfast.lock.spi.AcquireResult;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.HoldState;
import dev.holdfast.lock.tck.DirectRun;
import dev.holdfast.lock.tck.Harness;
import dev.holdfast.lock.tck.MemoryHarness;
import dev.holdfast.lock.tck.Route;
import dev.holdfast.lock.tck.internal.catalog.Category;
import dev.holdfast.lock.tck.internal.catalog.Profile;
import dev.holdfast.lock.tck.internal.fault.Proxies;
import dev.holdfast.lock.tck.internal.report.CheckResult;
import dev.holdfast.lock.tck.internal.report.ConsoleSummary;
import dev.holdfast.lock.tck.internal.report.Report;
import dev.holdfast.lock.tck.internal.runner.Catalog;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.Objects;
import java.util.OptionalLong;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.IntUnaryOperator;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Verifies that the TCK does not blame correct providers whose design differs from that of the built-in ones. */
@Tag("slow")
class CorrectDesignsTest {
    @TempDir
    Path reports = Path.of("");

    private Report run(BackendInterceptor backend, String checks) {
        return DirectRun.of(backend.harness(true, true), Catalog.all(Profile.QUICK), checks, reports);
    }

    private static void assertPassed(Report report, int atLeast) {
        assertThat(report.failures()).as(ConsoleSummary.of(report)).isEmpty();
        assertThat(report.count(CheckResult.Outcome.PASSED)).isGreaterThanOrEqualTo(atLeast);
    }

    /** Numbers the grants of each lock 1, 2, 3 and so on. */
    private static class CounterPerName extends BackendInterceptor {
        private final Map<String, Map<Long, Long>> tokens = new HashMap<>();

        @Override
        synchronized OptionalLong token(Held held) {
            Map<Long, Long> ofLock =
                    tokens.computeIfAbsent(held.client.namespace + "/" + held.attempt.name(), name -> new HashMap<>());
            long next = ofLock.size() + 1L;
            return OptionalLong.of(ofLock.computeIfAbsent(held.memory.token().orElseThrow(), shared -> next));
        }
    }

    @Test
    void declaredCounterPerNamePasses() {
        assertPassed(
                run(
                        new CounterPerName() {
                            @Override
                            boolean tokenCounterPerName() {
                                return true;
                            }
                        },
                        "(E[1-5]|F[246]|R[12])_.*|F1_tokensRise(Across(Clients|Server)|After|InOrder).*"),
                15);
    }

    @Test
    void undeclaredCounterPerNameIsDiagnosed() {
        assertThat(run(new CounterPerName(), "E4_.*|E1_simultaneous.*").failures())
                .hasSize(2)
                .allSatisfy(failure -> {
                    assertThat(failure.result().detail())
                            .contains("tokenCounterPerName()")
                            .doesNotContain("lost data", "is broken");
                    assertThat(failure.category()).isNotEqualTo(Category.SAFETY);
                });
    }

    @Test
    void lockThatReadsBeforeItWritesPassesOnASlowNetworkWithALongLease() {
        BackendInterceptor twoRoundTrips = new BackendInterceptor() {
            @Override
            AcquireResult acquire(Client client, AcquireAttempt attempt, long deadline)
                    throws BackendException, InterruptedException {
                inspect(client, attempt.name(), deadline);
                return super.acquire(client, attempt, deadline);
            }

            @Override
            HoldState renew(Held held, Duration lease, long deadline) throws BackendException, InterruptedException {
                check(held, deadline);
                return super.renew(held, lease, deadline);
            }
        };
        for (int seconds : new int[] {6, 30}) {
            Harness harness = new MemoryHarness(true, true, twoRoundTrips::around) {
                @Override
                public Duration lease() {
                    return Duration.ofSeconds(seconds);
                }
            };
            assertPassed(
                    DirectRun.of(harness, Catalog.all(Profile.QUICK), "(L3|P2)_.*|N5_releaseDuring.*", reports), 6);
        }
    }

    @Test
    void lockWithFourRoundTripsPerRequestPassesOnASlowNetworkWithTheShortLease() {
        BackendInterceptor fourRoundTrips = new BackendInterceptor() {
            @Override
            AcquireResult acquire(Client client, AcquireAttempt attempt, long deadline)
                    throws BackendException, InterruptedException {
                for (int i = 0; i < 3; i++) {
                    inspect(client, attempt.name(), deadline);
                }
                return super.acquire(client, attempt, deadline);
            }

            @Override
            HoldState renew(Held held, Duration lease, long deadline) throws BackendException, InterruptedException {
                HoldState state = super.renew(held, lease, deadline);
                for (int i = 0; i < 3; i++) {
                    check(held, deadline);
                }
                return state;
            }
        };
        assertPassed(run(fourRoundTrips, "(L3|P2)_.*|N5_releaseDuring.*"), 6);
    }

    @Test
    void renewalThatWasSentBeforeTheLatencyBeganPassesL3() {
        BackendInterceptor stalled = new BackendInterceptor() {
            @Override
            AcquireResult acquire(Client client, AcquireAttempt attempt, long deadline)
                    throws BackendException, InterruptedException {
                AcquireResult result = super.acquire(client, attempt, deadline);
                sleep(client.time, Duration.ofMillis(400));
                return result;
            }

            @Override
            HoldState renew(Held held, Duration lease, long deadline) throws BackendException, InterruptedException {
                HoldState state = super.renew(held, lease, deadline);
                sleep(held.client.time, Duration.ofMillis(10));
                return state;
            }
        };
        Harness harness = stalled.harness(true, true);
        Harness lateLatency = Proxies.override(
                Harness.class,
                harness,
                "route",
                (none, unused) -> Proxies.override(Route.class, harness.route(), "delay", (time, delay) -> {
                    BackendInterceptor.sleep(stalled.clients.get(0).time, Duration.ofMillis(5));
                    return delay.call();
                }));
        assertPassed(DirectRun.of(lateLatency, Catalog.all(Profile.QUICK), "L3_renewed.*", reports), 1);
    }

    @Test
    void serverThatIsLateToExpireAnUnwatchedLockPassesL8() {
        // The waiter's lock has the default lease, and the unwatched one the short lease.
        assertPassed(
                run(
                        LeaseSaboteurs.leased(lease -> lease.toSeconds() == 1 ? lease.plusSeconds(35) : lease),
                        "L8_dead.*"),
                1);
    }

    @Test
    void slowServerDoesNotFailTheCheckOfManyLeases() {
        for (int millis : new int[] {60, 400, 1500}) {
            BackendInterceptor slow = new BackendInterceptor() {
                @Override
                AcquireResult acquire(Client client, AcquireAttempt attempt, long deadline)
                        throws BackendException, InterruptedException {
                    sleep(client.time, Duration.ofMillis(millis));
                    return super.acquire(client, attempt, deadline);
                }
            };
            assertPassed(run(slow, "L1_eachOf.*"), millis < 100 ? 1 : 0);
        }
    }

    /** A connection pool that starts with one connection, and opens further ones on demand, one at a time. */
    private static final class LazyPool {
        private static final long CONNECT_NANOS = Duration.ofMillis(1500).toNanos();

        private int idle = 1;
        private boolean connecting;
        private long connectedAt;

        private synchronized boolean tryBorrow(long now) {
            if (connecting && now - connectedAt >= 0) {
                connecting = false;
                idle++;
            }
            if (idle > 0) {
                idle--;
                return true;
            }
            if (!connecting) {
                connecting = true;
                connectedAt = now + CONNECT_NANOS;
            }
            return false;
        }

        private interface Request<T> {
            T send() throws BackendException, InterruptedException;
        }

        <T> T send(BackendInterceptor.Client client, long deadline, Request<T> request)
                throws BackendException, InterruptedException {
            while (!tryBorrow(client.time.nanoTime())) {
                if (client.time.nanoTime() - deadline >= 0) {
                    throw new BackendException(BackendException.Kind.UNAVAILABLE, "no connection is idle", null);
                }
                BackendInterceptor.sleep(client.time, Duration.ofMillis(5));
            }
            try {
                return request.send();
            } finally {
                synchronized (this) {
                    idle++;
                }
            }
        }
    }

    @Test
    void lazyConnectionPoolPassesTheRenewalRaces() {
        Map<BackendInterceptor.Client, LazyPool> pools = new ConcurrentHashMap<>();
        BackendInterceptor pooled = new BackendInterceptor() {
            private <T> T send(Client client, long deadline, LazyPool.Request<T> request)
                    throws BackendException, InterruptedException {
                return pools.computeIfAbsent(client, c -> new LazyPool()).send(client, deadline, request);
            }

            @Override
            AcquireResult acquire(Client client, AcquireAttempt attempt, long deadline)
                    throws BackendException, InterruptedException {
                return send(client, deadline, () -> super.acquire(client, attempt, deadline));
            }

            @Override
            HoldState renew(Held held, Duration lease, long deadline) throws BackendException, InterruptedException {
                return send(held.client, deadline, () -> super.renew(held, lease, deadline));
            }

            @Override
            ReleaseOutcome release(Held held, long deadline) throws BackendException, InterruptedException {
                return send(held.client, deadline, () -> super.release(held, deadline));
            }
        };
        assertPassed(run(pooled, "N5_.*"), 3);
    }

    /** Runs the load check on a client whose number of connections depends on how many loads it has been through. */
    private Report runLoadWithConnections(IntUnaryOperator afterLoads) {
        Harness memory = new MemoryHarness(true);
        Harness harness = Proxies.override(Harness.class, memory, "route", (none, original) -> {
            Route route = (Route) Objects.requireNonNull(original.call());
            AtomicInteger loads = new AtomicInteger();
            AtomicBoolean loaded = new AtomicBoolean();
            // Each load ends by healing all routes.
            Route healed = Proxies.override(Route.class, route, "mend", (args, mend) -> {
                loaded.set(true);
                return mend.call();
            });
            return Proxies.override(
                    Route.class,
                    healed,
                    "connections",
                    (args, missing) ->
                            afterLoads.applyAsInt(loaded.getAndSet(false) ? loads.incrementAndGet() : loads.get()));
        });
        return DirectRun.of(harness, Catalog.all(Profile.QUICK), "G7_.*", reports);
    }

    @Test
    @Tag("full")
    void poolThatKeepsOneMoreConnectionPassesButALeakFails() {
        assertPassed(runLoadWithConnections(loads -> Math.min(loads, 2)), 1);
        assertThat(runLoadWithConnections(loads -> loads).failures())
                .singleElement()
                .satisfies(failure -> assertThat(failure.result().detail()).contains("1 more connections"));
    }

    @Test
    void missingDependencyIsNamedAndIsNoSafetyViolation() {
        Report report = run(
                new BackendInterceptor() {
                    @Override
                    AcquireResult acquire(Client client, AcquireAttempt attempt, long deadline) {
                        throw new NoClassDefFoundError("vendor/Client");
                    }
                },
                "E1_second.*");
        assertThat(report.failures()).singleElement().satisfies(failure -> {
            assertThat(failure.result().detail()).contains("vendor/Client", "Add the provider's dependencies");
            assertThat(failure.category()).isNotEqualTo(Category.SAFETY);
        });
    }
}
