package dev.holdfast.lock.tck.kill;

import dev.holdfast.lock.spi.AcquireAttempt;
import dev.holdfast.lock.spi.AcquireResult;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.HoldState;
import java.time.Duration;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.OptionalLong;
import java.util.Random;
import java.util.WeakHashMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.UnaryOperator;

/** Backends with a defect in lease durations. */
final class LeaseSaboteurs {
    private LeaseSaboteurs() {}

    static BackendInterceptor leased(UnaryOperator<Duration> atServer) {
        return new BackendInterceptor() {
            @Override
            AcquireAttempt attempt(AcquireAttempt attempt) {
                return new ForwardingAttempt(attempt) {
                    @Override
                    public Duration lease() {
                        return atServer.apply(super.lease());
                    }
                };
            }

            @Override
            HoldState renew(Held held, Duration lease, long deadline) throws BackendException, InterruptedException {
                return held.memory.renew(atServer.apply(lease), deadline);
            }
        };
    }

    /** Has one timer for the leases of a partition that end in the same second, which the first of them sets. */
    static final class BatchedExpiry extends BackendInterceptor {
        private final Map<List<Long>, Long> timers = new ConcurrentHashMap<>();
        private final Map<String, Long> partitions = new ConcurrentHashMap<>();
        private final Random random = new Random(1);

        private long timer(Held held) {
            long end = held.since + held.attempt.lease().toNanos();
            long partition = partitions.computeIfAbsent(held.attempt.name(), name -> random.nextLong(271));
            return timers.computeIfAbsent(List.of(partition, end / 1_000_000_000), batch -> end);
        }

        @Override
        OptionalLong token(Held held) {
            long unused = timer(held);
            return super.token(held);
        }

        @Override
        AcquireResult acquire(Client client, AcquireAttempt attempt, long deadline)
                throws BackendException, InterruptedException {
            Held held = current.get(client.namespace + "/" + attempt.name());
            long now = client.time.nanoTime();
            boolean early = held != null
                    && held.renewals() == 0
                    && now - timer(held) >= 0
                    && now - held.since < held.attempt.lease().toNanos();
            return early ? steal(client, attempt, deadline) : super.acquire(client, attempt, deadline);
        }
    }

    /** Has no clock: a client takes an unreleased lock only after it has seen the same version for one lease. */
    static final class WatchedExpiry extends BackendInterceptor {
        private record Sighting(Client client, Held held, int version) {}

        private final Map<Sighting, Long> firstSeen = new ConcurrentHashMap<>();

        @Override
        AcquireResult acquire(Client client, AcquireAttempt attempt, long deadline)
                throws BackendException, InterruptedException {
            Held held = current.get(client.namespace + "/" + attempt.name());
            if (held != null) {
                long now = client.time.nanoTime();
                long since = firstSeen.computeIfAbsent(new Sighting(client, held, held.renewals()), seen -> now);
                if (now - since < held.attempt.lease().toNanos()) {
                    return new AcquireResult.Busy(Duration.ofMillis(50));
                }
            }
            return super.acquire(client, attempt, deadline);
        }
    }

    /** Adds each renewal to the remaining time, so that the lock of a long-lived holder outlasts it by many leases. */
    static final class AddedRenewals extends BackendInterceptor {
        @Override
        HoldState renew(Held held, Duration lease, long deadline) throws BackendException, InterruptedException {
            Duration total = lease.multipliedBy(held.renewals() + 2L);
            Duration remaining = total.minusNanos(held.client.time.nanoTime() - held.since);
            return super.renew(held, Collections.max(List.of(remaining, lease)), deadline);
        }
    }

    /** Adds a margin to a grant with the default lease. Renewals are correct. */
    static final class DoubledFirstLease extends BackendInterceptor {
        @Override
        AcquireAttempt attempt(AcquireAttempt attempt) {
            return leased(lease -> lease.toSeconds() == 30 ? lease.multipliedBy(2) : lease)
                    .attempt(attempt);
        }
    }

    static List<Saboteur> all() {
        return List.of(
                Saboteur.of(
                        "adds a renewal to the remaining time",
                        AddedRenewals::new,
                        "its holder died",
                        "L8_deadHolderBlocksForItsLeaseOnly"),
                Saboteur.of(
                        "doubles a long lease until its first renewal",
                        DoubledFirstLease::new,
                        "its holder died",
                        "L8_deadHolderBlocksForItsLeaseOnly"),
                Saboteur.of(
                        "expires leases in batches",
                        BatchedExpiry::new,
                        "many leases began",
                        "L1_eachOfManyLeasesIsKept",
                        // The saboteur remembers the partition of each name.
                        "C8_idleLocksUseNoClientMemory"),
                Saboteur.of(
                        "never expires a lease",
                        () -> leased(lease -> lease.plusHours(10)),
                        "its holder died",
                        "L8_deadHolderBlocksForItsLeaseOnly",
                        "L12_closingDoesNotShortenTheMinimumHoldTime",
                        "L1_serverHoldsForTheWholeLease",
                        "L9_lateReleaseOfAnExpiredHoldChecksTheOwner",
                        "N4_rejectedRenewalDoesNotExtendTheNextHoldersLease",
                        "S4_partitionedHoldersLeaseEndsBeforeTheNextGrant",
                        "W5_grantedSoonAfterTheLeaseEnds",
                        "L11_minimumHoldIsKeptAfterEarlierLocks",
                        "L1_leaseHasItsFullLengthAfterAWaitOrAnotherLease",
                        "N4_expiredLeaseIsNotRenewedAfterAnotherHoldersRelease"),
                Saboteur.of(
                        "expires a lease after half its duration",
                        () -> leased(lease -> lease.dividedBy(2)),
                        "not before",
                        "L1_serverHoldsForTheWholeLease",
                        "P3_retriedAcquireGetsAFullLease",
                        "L11_lockStaysHeldForItsMinimumHoldTime",
                        "L12_closingDoesNotShortenTheMinimumHoldTime",
                        "N4_renewalAtExpiryIsAtomic",
                        "O5_reentryAtExpiryCreatesNoSecondHolder",
                        "L1_serverHoldsForTheWholeLeaseAfterARenewal",
                        "L2_remainingFallsToZero",
                        "L6_fixedLeaseIsLostAtItsEnd",
                        "N3_leaseSurvivesAShortOutage",
                        "S4_partitionedHoldersLeaseEndsBeforeTheNextGrant",
                        "S5_lossIsReportedWhenTheLeaseEnds",
                        "L11_minimumHoldIsKeptAfterEarlierLocks",
                        "L1_leaseWithAFractionOfASecondIsKept",
                        "P2_distantHoldersLeaseEndsBeforeTheNextGrant"),
                Saboteur.of(
                        "expires a lease slightly early",
                        () -> leased(lease -> lease.multipliedBy(97).dividedBy(100)),
                        "not before",
                        "L1_serverHoldsForTheWholeLease",
                        "P3_retriedAcquireGetsAFullLease",
                        "L11_lockStaysHeldForItsMinimumHoldTime",
                        "L12_closingDoesNotShortenTheMinimumHoldTime",
                        "N4_renewalAtExpiryIsAtomic",
                        "O5_reentryAtExpiryCreatesNoSecondHolder",
                        "L1_serverHoldsForTheWholeLeaseAfterARenewal",
                        "L6_fixedLeaseIsLostAtItsEnd",
                        "S4_partitionedHoldersLeaseEndsBeforeTheNextGrant",
                        "L11_minimumHoldIsKeptAfterEarlierLocks",
                        "L1_leaseWithAFractionOfASecondIsKept"),
                Saboteur.of(
                        "reuses a server lease that has partly elapsed",
                        () -> new BackendInterceptor() {
                            private final Map<Client, Long> serverLeaseStart = new ConcurrentHashMap<>();
                            private final Map<AcquireAttempt, Long> ages =
                                    Collections.synchronizedMap(new WeakHashMap<>());

                            @Override
                            AcquireAttempt attempt(AcquireAttempt attempt) {
                                return new ForwardingAttempt(attempt) {
                                    @Override
                                    public Duration lease() {
                                        return super.lease().minusNanos(ages.getOrDefault(this, 0L));
                                    }
                                };
                            }

                            @Override
                            AcquireResult acquire(Client client, AcquireAttempt attempt, long deadline)
                                    throws BackendException, InterruptedException {
                                long now = client.time.nanoTime();
                                long maxAge = attempt.lease().toNanos() / 3;
                                long age = now
                                        - serverLeaseStart.merge(
                                                client, now, (start, fresh) -> now - start < maxAge ? start : fresh);
                                ages.put(attempt, age);
                                try {
                                    AcquireResult result = client.memory.acquire(attempt, deadline);
                                    return result instanceof AcquireResult.Granted granted
                                            ? new AcquireResult.Granted(granted.hold(), now - age)
                                            : result;
                                } finally {
                                    ages.remove(attempt);
                                }
                            }
                        },
                        "had held other locks before",
                        "L11_minimumHoldIsKeptAfterEarlierLocks"),
                Saboteur.of(
                        "counts a grant from its response",
                        () -> new BackendInterceptor() {
                            @Override
                            AcquireResult acquire(Client client, AcquireAttempt attempt, long deadline)
                                    throws BackendException, InterruptedException {
                                AcquireResult result = client.memory.acquire(attempt, deadline);
                                return result instanceof AcquireResult.Granted granted
                                        ? new AcquireResult.Granted(granted.hold(), client.time.nanoTime())
                                        : result;
                            }
                        },
                        "of one-way latency is valid for",
                        "L3_validityCountsFromBeforeTheRequest",
                        "P2_distantHoldersLeaseEndsBeforeTheNextGrant"),
                Saboteur.of(
                        "counts a renewal from its response",
                        () -> new BackendInterceptor() {
                            @Override
                            HoldState renew(Held held, Duration lease, long deadline)
                                    throws BackendException, InterruptedException {
                                HoldState state = held.memory.renew(lease, deadline);
                                return state instanceof HoldState.Held
                                        ? new HoldState.Held(held.client.time.nanoTime())
                                        : state;
                            }
                        },
                        "a renewal with",
                        "L3_renewedValidityCountsFromBeforeTheRenewal",
                        "P2_checkAndRenewalAreTimestampedBeforeTheirRequest",
                        "P2_distantHoldersLeaseEndsBeforeTheNextGrant"),
                Saboteur.of(
                        "shortens long leases",
                        () -> new BackendInterceptor() {
                            @Override
                            Duration effectiveLease(Client client, Duration requested, boolean renewed) {
                                return requested.compareTo(Duration.ofSeconds(20)) > 0
                                        ? Duration.ofSeconds(20)
                                        : super.effectiveLease(client, requested, renewed);
                            }
                        },
                        "but 20000 ms was granted",
                        "L4_leasesAreNeverShortened"),
                Saboteur.of(
                        "rejects the default lease",
                        () -> new BackendInterceptor() {
                            @Override
                            Duration effectiveLease(Client client, Duration requested, boolean renewed) {
                                if (renewed && requested.compareTo(Duration.ofSeconds(20)) > 0) {
                                    throw new IllegalArgumentException("the maximum is 20 s");
                                }
                                return super.effectiveLease(client, requested, renewed);
                            }
                        },
                        "without a lease was rejected: the maximum is 20 s",
                        "L4_requestWithoutALeaseIsGranted",
                        "W2_slowNetworkIsNotReportedAsUnavailable",
                        "C1_closingEndsWaiters",
                        "C2_closingIsBoundedWithoutServers",
                        "C2_closingReleasesHeldLocks",
                        "C5_noEntryIsLeftOnTheServers",
                        "E6_inspectionReportsHolderAndWaiters",
                        "F5_grantWithARegressedTokenIsRejectedAndReleased",
                        "L8_deadHolderBlocksForItsLeaseOnly",
                        "L9_expiredHoldIsReleasedInTheBackground",
                        "M3_differentNamesAreDifferentLocks",
                        "O1_reentryContactsNoServer",
                        "P3_retriedAcquireRecognizesItsOwnerId",
                        "R1_ownerIdIsPerAcquisitionNotPerClient",
                        "R1_releaseFreesOnlyItsOwnAcquisition",
                        "R2_retriedReleaseSparesTheNextHolder",
                        "R3_releaseWithALostResponseReportsUnknownAndFreesTheLock",
                        "R3_unconfirmedReleaseIsRetried",
                        "R5_interruptDuringAReleaseDoesNotStopIt",
                        "R5_releaseWorksOnAnInterruptedThread",
                        "R6_sameClientCanAcquireAfterAFailedRelease",
                        "W2_waitForABusyLockEndsAtItsLimit",
                        "W2_waitersInOneClientEachKeepTheirLimit",
                        "W2_waitsEndInTimeWhenServersStopResponding",
                        "W5_grantedSoonAfterRelease",
                        "W6_allWaitersInterruptedAtOnceLeaveNothing",
                        "W6_interruptedWaiterEndsAndLeavesNothing",
                        "W8_waiterThatGivesUpDoesNotBlockTheQueue",
                        "W9_servedInOrderOfArrival",
                        "X3_acquireWithUnknownOutcomeHoldsNothing",
                        "X4_lateRequestIsUndoneInTheBackground",
                        "E6_inspectionReportsTheCurrentLeaseAfterAHandoff",
                        "E7_handoffAfterARevocationRespectsTheNewHolder",
                        "E7_noHandoffWithoutTheServers",
                        "R9_revocationFreesOnlyTheListedLocks",
                        "R9_revokingAReleasedLeaseSparesTheNextHolder",
                        "P2_checkAndRenewalAreTimestampedBeforeTheirRequest",
                        "W12_distantWaiterIsNotStarvedByANearClient",
                        "L9_lateReleaseOfAnExpiredHoldChecksTheOwner",
                        "N4_expiredLeaseIsNotRenewedAfterAnotherHoldersRelease",
                        "N5_noRenewalAfterRelease",
                        "N5_releaseDuringARenewalEndsTheLease"),
                Saboteur.of(
                        "does not round up short leases",
                        () -> new BackendInterceptor() {
                            @Override
                            Duration effectiveLease(Client client, Duration requested, boolean renewed) {
                                return requested;
                            }
                        },
                        "",
                        "L4_leaseBelowTheMinimumIsRoundedUp",
                        "R8_runReportsALossUnlessItsBodyThrew",
                        "R4_closeNeitherThrowsNorHidesAnException"));
    }
}
