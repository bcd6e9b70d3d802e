package dev.holdfast.lock.tck.kill;

import dev.holdfast.lock.spi.AcquireAttempt;
import dev.holdfast.lock.spi.AcquireResult;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.ReleaseSignals.Subscription;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/** Backends with a defect in waiting, wake-ups or fairness. */
final class WaitingSaboteurs {
    private WaitingSaboteurs() {}

    static List<Saboteur> all() {
        return List.of(
                Saboteur.of(
                        "waits for a response after the limit",
                        () -> new BackendInterceptor() {
                            @Override
                            AcquireResult await(
                                    Client client, AcquireAttempt attempt, AcquireResult.Place place, long deadline)
                                    throws BackendException, InterruptedException {
                                AcquireResult result = place.await(deadline);
                                try {
                                    inspect(client, attempt.name(), client.time.nanoTime() + 1_000_000);
                                } catch (BackendException unavailable) {
                                    sleep(client.time, Duration.ofSeconds(1));
                                }
                                return result;
                            }
                        },
                        "for unresponsive servers",
                        "W2_waitsEndInTimeWhenServersStopResponding",
                        "W2_slowNetworkIsNotReportedAsUnavailable"),
                Saboteur.of(
                        "treats a slow network as an outage",
                        () -> new BackendInterceptor() {
                            @Override
                            AcquireResult await(
                                    Client client, AcquireAttempt attempt, AcquireResult.Place place, long deadline)
                                    throws BackendException, InterruptedException {
                                AcquireResult result = place.await(deadline);
                                inspect(client, attempt.name(), client.time.nanoTime() + 120_000_000);
                                return result;
                            }
                        },
                        "from healthy servers and got LockUnavailableException",
                        "W2_slowNetworkIsNotReportedAsUnavailable"),
                Saboteur.of(
                                "starves other clients",
                                () -> new BackendInterceptor() {
                                    private final GrantStreak streak = new GrantStreak();

                                    /** Counts the consecutive grants of one lock to one client. */
                                    final class GrantStreak {
                                        private String name = "";
                                        private @Nullable Client client;
                                        private int grants;
                                        private long last;

                                        synchronized boolean starves(Client other, String from) {
                                            return name.equals(from) && client != other && grants > 3 && isFresh(other);
                                        }

                                        private boolean isFresh(Client at) {
                                            return at.time.nanoTime() - last < 50_000_000;
                                        }

                                        synchronized void add(Client to, String granted) {
                                            grants = name.equals(granted) && client == to && isFresh(to)
                                                    ? grants + 1
                                                    : 1;
                                            name = granted;
                                            client = to;
                                            last = to.time.nanoTime();
                                        }
                                    }

                                    @Override
                                    AcquireResult acquire(Client client, AcquireAttempt attempt, long deadline)
                                            throws BackendException, InterruptedException {
                                        if (attempt.mayQueue() && streak.starves(client, attempt.name())) {
                                            return new AcquireResult.Busy(Duration.ofMillis(20));
                                        }
                                        AcquireResult result = client.memory.acquire(attempt, deadline);
                                        if (isGranted(result)) {
                                            streak.add(client, attempt.name());
                                        }
                                        return result;
                                    }

                                    @Override
                                    Optional<AcquireResult.Granted> handOver(
                                            Client client, Held from, AcquireAttempt to, long deadline)
                                            throws BackendException, InterruptedException {
                                        Optional<AcquireResult.Granted> next =
                                                super.handOver(client, from, to, deadline);
                                        streak.add(client, to.name());
                                        return next;
                                    }
                                },
                                "grants to callers of A",
                                "W11_busyClientDoesNotStarveOthers")
                        .onUnfairServer(),
                Saboteur.of(
                        "counts latency against a zero wait",
                        () -> new BackendInterceptor() {
                            @Override
                            AcquireResult acquire(Client client, AcquireAttempt attempt, long deadline)
                                    throws BackendException, InterruptedException {
                                long from = client.time.nanoTime();
                                AcquireResult result = client.memory.acquire(attempt, deadline);
                                if (result instanceof AcquireResult.Granted granted
                                        && !attempt.mayQueue()
                                        && client.time.nanoTime() - from > 90_000_000) {
                                    granted.hold().release(deadline);
                                    return new AcquireResult.Busy(Duration.ofSeconds(1));
                                }
                                return result;
                            }
                        },
                        "but the result was busy",
                        "W1_latencyDoesNotCountAgainstZeroWait",
                        "N5_releaseDuringARenewalEndsTheLease"),
                Saboteur.of(
                        "delays a zero wait",
                        () -> new BackendInterceptor() {
                            @Override
                            AcquireResult acquire(Client client, AcquireAttempt attempt, long deadline)
                                    throws BackendException, InterruptedException {
                                AcquireResult result = client.memory.acquire(attempt, deadline);
                                if (!isGranted(result) && !attempt.mayQueue()) {
                                    sleep(client.time, Duration.ofMillis(300));
                                }
                                return result;
                            }
                        },
                        "a zero wait for a busy lock took 300 ms",
                        "W1_zeroWaitMakesOneAttempt"),
                Saboteur.of(
                                "claims notifications but sends none",
                                () -> new BackendInterceptor() {
                                    @Override
                                    Subscription subscribe(
                                            Client client, String name, Runnable mayBeFree, long deadline) {
                                        return () -> {};
                                    }
                                },
                                "",
                                "W5_grantedSoonAfterRelease",
                                "W10_oppositeOrderEndsWithinTheLimits",
                                "W8_waiterThatGivesUpDoesNotBlockTheQueue",
                                "W11_busyClientDoesNotStarveOthers")
                        .onUnfairServer(),
                Saboteur.of(
                                "loses early notifications",
                                () -> new BackendInterceptor() {
                                    @Override
                                    Subscription subscribe(
                                            Client client, String name, Runnable mayBeFree, long deadline)
                                            throws BackendException, InterruptedException {
                                        long from = client.time.nanoTime() + 2_000_000;
                                        return super.subscribe(
                                                client,
                                                name,
                                                () -> {
                                                    if (client.time.nanoTime() - from > 0) {
                                                        mayBeFree.run();
                                                    }
                                                },
                                                deadline);
                                    }
                                },
                                "",
                                "W5_grantedSoonAfterRelease")
                        .onUnfairServer(),
                Saboteur.of(
                        "ignores interrupts while queued",
                        () -> new BackendInterceptor() {
                            @Override
                            AcquireResult await(
                                    Client client, AcquireAttempt attempt, AcquireResult.Place place, long deadline)
                                    throws BackendException, InterruptedException {
                                boolean interrupted = false;
                                while (true) {
                                    try {
                                        AcquireResult result = place.await(deadline);
                                        if (interrupted) {
                                            Thread.currentThread().interrupt();
                                        }
                                        return result;
                                    } catch (InterruptedException e) {
                                        interrupted = true;
                                    }
                                }
                            }
                        },
                        "should have ended",
                        "W6_interruptedWaiterEndsAndLeavesNothing",
                        "W6_allWaitersInterruptedAtOnceLeaveNothing"),
                Saboteur.of(
                        "leaks its queue entry",
                        () -> new BackendInterceptor() {
                            @Override
                            void leave(Client client, AcquireResult.Place place, long deadline) {}
                        },
                        "",
                        "W8_waiterThatGivesUpDoesNotBlockTheQueue",
                        "C1_closingEndsWaiters",
                        "L6_fixedLeaseIsLostAtItsEnd",
                        "L7_maxHoldEndsARenewedLease",
                        "W10_oppositeOrderEndsWithinTheLimits",
                        "W6_interruptedWaiterEndsAndLeavesNothing",
                        "W6_allWaitersInterruptedAtOnceLeaveNothing"),
                Saboteur.of(
                        "claims FIFO without a queue",
                        () -> new BackendInterceptor() {
                            @Override
                            AcquireAttempt attempt(AcquireAttempt attempt) {
                                return new ForwardingAttempt(attempt) {
                                    @Override
                                    public boolean mayQueue() {
                                        return false;
                                    }
                                };
                            }

                            @Override
                            Subscription subscribe(Client client, String name, Runnable mayBeFree, long deadline)
                                    throws BackendException, InterruptedException {
                                // Clients that were opened later are notified first.
                                long after = 10_000_000L - 500_000L * (clients.indexOf(client) % 10);
                                return super.subscribe(
                                        client,
                                        name,
                                        () -> {
                                            client.time.schedule(mayBeFree, client.time.nanoTime() + after);
                                        },
                                        deadline);
                            }
                        },
                        "the order of the clients' first waiters",
                        "W9_servedInOrderOfArrival",
                        "E6_inspectionReportsHolderAndWaiters",
                        "W11_busyClientDoesNotStarveOthers",
                        "W12_distantWaiterIsNotStarvedByANearClient"));
    }
}
