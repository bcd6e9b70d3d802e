package dev.holdfast.lock.tck.kill;

import dev.holdfast.lock.ReleaseOutcome;
import dev.holdfast.lock.spi.AcquireAttempt;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.HoldState;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;

/** Backends with a defect in renewal. */
final class RenewalSaboteurs {
    private RenewalSaboteurs() {}

    static List<Saboteur> all() {
        return List.of(
                Saboteur.of(
                        "loses a lock after several renewals",
                        () -> new BackendInterceptor() {
                            @Override
                            HoldState renew(Held held, Duration lease, long deadline)
                                    throws BackendException, InterruptedException {
                                long now = held.client.time.nanoTime();
                                if (held.renewals() > 5) {
                                    server().revoke(held.client.namespace, held.attempt.name());
                                    return new HoldState.Held(now);
                                }
                                return held.memory.renew(lease, deadline);
                            }
                        },
                        "A holds and renews it",
                        "N1_renewedLeaseIsKept"),
                Saboteur.of(
                        "treats a timeout as a confirmed renewal",
                        () -> new BackendInterceptor() {
                            @Override
                            HoldState renew(Held held, Duration lease, long deadline) throws InterruptedException {
                                try {
                                    return held.memory.renew(lease, deadline);
                                } catch (BackendException e) {
                                    return new HoldState.Held(held.client.time.nanoTime());
                                }
                            }
                        },
                        "no renewal can have been confirmed",
                        "N2_unconfirmedRenewalsExtendNoLease",
                        "L10_checkpointTestsRemainingValidityLocally",
                        "N4_renewalAtExpiryIsAtomic",
                        "L2_leaseExpiresOnTimeWithoutServers",
                        "N6_hangingRenewalsDelayNoLossSignal",
                        "S4_partitionedHoldersLeaseEndsBeforeTheNextGrant",
                        "L1_leaseWithAFractionOfASecondIsKept",
                        "P2_distantHoldersLeaseEndsBeforeTheNextGrant"),
                Saboteur.of(
                        "treats an error response as a confirmed renewal",
                        () -> new ErrorResponsesTest.Store(
                                ErrorResponsesTest.Renewal.REJECTED_BUT_REPORTED_AS_CONFIRMED),
                        "it was renewed while the server is read-only",
                        "N2_errorResponseExtendsNoLease"),
                Saboteur.of(
                        "treats a renewal timeout as a loss",
                        () -> new BackendInterceptor() {
                            @Override
                            HoldState renew(Held held, Duration lease, long deadline) throws InterruptedException {
                                try {
                                    return held.memory.renew(lease, deadline);
                                } catch (BackendException e) {
                                    return lost();
                                }
                            }
                        },
                        "an outage of a quarter of the lease caused a loss",
                        "N3_leaseSurvivesAShortOutage",
                        "L2_leaseExpiresOnTimeWithoutServers"),
                Saboteur.of(
                        "renews without checking the owner",
                        () -> new BackendInterceptor() {
                            @Override
                            AcquireAttempt attempt(AcquireAttempt attempt) {
                                return new Stretched(attempt);
                            }

                            @Override
                            HoldState renew(Held held, Duration lease, long deadline)
                                    throws BackendException, InterruptedException {
                                HoldState state = held.memory.renew(lease, deadline);
                                Held other = current.get(held.client.namespace + "/" + held.attempt.name());
                                if (state instanceof HoldState.Lost && other != null) {
                                    ((Stretched) other.attempt).factor = 5;
                                    held.client.memory.acquire(other.attempt, deadline);
                                }
                                return state;
                            }
                        },
                        "has nothing to renew",
                        "N4_rejectedRenewalDoesNotExtendTheNextHoldersLease",
                        "F1_tokensRiseAfterRevocation",
                        "R9_renewalDoesNotUndoARevocation"),
                Saboteur.of(
                        "keeps renewing after the release",
                        () -> new BackendInterceptor() {
                            @Override
                            ReleaseOutcome release(Held held, long deadline)
                                    throws BackendException, InterruptedException {
                                ReleaseOutcome outcome = held.memory.release(deadline);
                                if (held.renewals() == 1 && outcome == ReleaseOutcome.RELEASED && !held.released) {
                                    held.client.time.schedule(
                                            () -> held.client.time.execute(() -> {
                                                try {
                                                    held.client.memory.acquire(
                                                            held.attempt, held.client.time.nanoTime());
                                                } catch (BackendException | InterruptedException e) {
                                                    // The saboteur gives up if the server is unreachable.
                                                }
                                            }),
                                            held.client.time.nanoTime() + 5_000_000);
                                }
                                return outcome;
                            }
                        },
                        "which was free, but the result was busy",
                        "N5_noRenewalAfterRelease",
                        "N5_releaseDuringARenewalEndsTheLease"),
                Saboteur.of(
                        "restores a lock with a late renewal",
                        () -> new BackendInterceptor() {
                            @Override
                            HoldState renew(Held held, Duration lease, long deadline)
                                    throws BackendException, InterruptedException {
                                try {
                                    return held.memory.renew(lease, deadline);
                                } catch (BackendException e) {
                                    if (e.kind() == BackendException.Kind.UNCLEAR) {
                                        held.client.time.schedule(
                                                () -> held.client.time.execute(() -> {
                                                    try {
                                                        held.client.memory.acquire(
                                                                held.attempt, held.client.time.nanoTime());
                                                    } catch (BackendException | InterruptedException x) {
                                                        // The saboteur gives up if the server is unreachable.
                                                    }
                                                }),
                                                held.client.time.nanoTime() + 5_000_000);
                                    }
                                    throw e;
                                }
                            }
                        },
                        "its late renewal must not restore the lock",
                        "N5_lateRenewalDoesNotRestoreAReleasedLock"),
                Saboteur.of(
                        "renews serially",
                        () -> new BackendInterceptor() {
                            private final Map<Client, CompletableFuture<Void>> busy = new ConcurrentHashMap<>();

                            @Override
                            HoldState renew(Held held, Duration lease, long deadline)
                                    throws BackendException, InterruptedException {
                                CompletableFuture<Void> mine = new CompletableFuture<>();
                                while (true) {
                                    CompletableFuture<Void> other = busy.putIfAbsent(held.client, mine);
                                    if (other == null) {
                                        break;
                                    }
                                    if (!held.client.time.await(
                                            other,
                                            held.client.time.nanoTime()
                                                    + Duration.ofSeconds(2).toNanos())) {
                                        throw new BackendException(BackendException.Kind.UNAVAILABLE, "busy", null);
                                    }
                                }
                                try {
                                    return held.memory.renew(
                                            lease,
                                            deadline + Duration.ofSeconds(2).toNanos());
                                } finally {
                                    busy.remove(held.client);
                                    mine.complete(null);
                                }
                            }
                        },
                        "leases were lost",
                        "N6_hangingRenewalDelaysNoOther",
                        "N5_releaseDuringARenewalEndsTheLease"));
    }

    /** An attempt whose lease can be lengthened later. */
    private static final class Stretched extends BackendInterceptor.ForwardingAttempt {
        volatile int factor = 1;

        Stretched(AcquireAttempt attempt) {
            super(attempt);
        }

        @Override
        public Duration lease() {
            return super.lease().multipliedBy(factor);
        }
    }
}
