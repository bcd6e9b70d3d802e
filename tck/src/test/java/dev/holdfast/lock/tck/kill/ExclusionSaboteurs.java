package dev.holdfast.lock.tck.kill;

import dev.holdfast.lock.Fault;
import dev.holdfast.lock.Fencing;
import dev.holdfast.lock.LockGuarantees;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.spi.AcquireAttempt;
import dev.holdfast.lock.spi.AcquireResult;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.LockBackend;
import dev.holdfast.lock.spi.LockBackend.Observed;
import dev.holdfast.lock.spi.LockProvider;
import dev.holdfast.lock.spi.TimeSource;
import java.time.Duration;
import java.util.EnumSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.atomic.AtomicLong;

/** Backends with a defect in mutual exclusion. */
final class ExclusionSaboteurs {
    private ExclusionSaboteurs() {}

    static List<Saboteur> all() {
        return List.of(
                Saboteur.of(
                        "grants every request",
                        () -> new BackendInterceptor() {
                            @Override
                            AcquireResult acquire(Client client, AcquireAttempt attempt, long deadline)
                                    throws BackendException, InterruptedException {
                                AcquireResult result = client.memory.acquire(attempt, deadline);
                                return isGranted(result) ? result : steal(client, attempt, deadline);
                            }
                        },
                        "was granted",
                        "E1_secondClientIsRefused",
                        "P3_retriedAcquireGetsAFullLease",
                        "W2_slowNetworkIsNotReportedAsUnavailable",
                        "W2_waitsEndInTimeWhenServersStopResponding",
                        "E6_inspectionReportsHolderAndWaiters",
                        "R9_revocationAffectsOnlyTheGivenHolder",
                        "L11_lockStaysHeldForItsMinimumHoldTime",
                        "L12_closingDoesNotShortenTheMinimumHoldTime",
                        "S8_listenersGetEventsInOrderAndOneFinalEvent",
                        "N4_renewalAtExpiryIsAtomic",
                        "O5_reentryAtExpiryCreatesNoSecondHolder",
                        "W6_allWaitersInterruptedAtOnceLeaveNothing",
                        "C1_closingEndsWaiters",
                        "C3_closingIsIdempotent",
                        "C6_closingOneClientLeavesOthersAlone",
                        "S9_closingKeepsTheLockOfARunningBody",
                        "C8_idleLocksUseNoServerMemory",
                        "E1_simultaneousRequestsAreGrantedOneAtATime",
                        "E1_heldAcrossServerRestart",
                        "E4_differentNamesDoNotExclude",
                        "E5_counterLosesNoUpdate",
                        "F1_tokensRiseInOrderOfGrantUnderContention",
                        "F6_failedAttemptsDoNotChangeTheToken",
                        "L1_serverHoldsForTheWholeLease",
                        "L1_serverHoldsForTheWholeLeaseAfterARenewal",
                        "L4_leaseBelowTheMinimumIsRoundedUp",
                        "L6_fixedLeaseIsLostAtItsEnd",
                        "L7_maxHoldEndsARenewedLease",
                        "L9_lateReleaseOfAnExpiredHoldChecksTheOwner",
                        "M3_differentNamesAreDifferentLocks",
                        "M4_namespacesAreIsolated",
                        "N1_renewedLeaseIsKept",
                        "N4_firstRefusalEndsRenewal",
                        "O1_sameOwnerReenters",
                        "O2_onlyTheLastReleaseFreesTheLock",
                        "O7_timeoutReportsASelfDeadlock",
                        "P3_retriedAcquireRecognizesItsOwnerId",
                        "R1_ownerIdIsPerAcquisitionNotPerClient",
                        "R1_releaseFreesOnlyItsOwnAcquisition",
                        "R2_releaseIsIdempotent",
                        "R2_retriedReleaseSparesTheNextHolder",
                        "S4_partitionedHoldersLeaseEndsBeforeTheNextGrant",
                        "W10_oppositeOrderEndsWithinTheLimits",
                        "W1_zeroWaitMakesOneAttempt",
                        "W2_waitForABusyLockEndsAtItsLimit",
                        "W2_waitersInOneClientEachKeepTheirLimit",
                        "W4_acquireReportsBusyAsTimeout",
                        "W5_grantedSoonAfterRelease",
                        "W6_interruptedWaiterEndsAndLeavesNothing",
                        "W8_waiterThatGivesUpDoesNotBlockTheQueue",
                        "W9_servedInOrderOfArrival",
                        "X3_acquireWithUnknownOutcomeHoldsNothing",
                        "W11_busyClientDoesNotStarveOthers",
                        "E7_handoffAfterARevocationRespectsTheNewHolder",
                        "L11_minimumHoldIsKeptAfterEarlierLocks",
                        "R9_revocationFreesOnlyTheListedLocks",
                        "R9_revokingAReleasedLeaseSparesTheNextHolder",
                        "L1_leaseWithAFractionOfASecondIsKept",
                        "P2_distantHoldersLeaseEndsBeforeTheNextGrant"),
                Saboteur.of(
                                "checks and acquires in two steps",
                                () -> new BackendInterceptor() {
                                    @Override
                                    AcquireResult acquire(Client client, AcquireAttempt attempt, long deadline)
                                            throws BackendException, InterruptedException {
                                        boolean free = !server().isHeld(client.namespace, attempt.name());
                                        if (!free) {
                                            return client.memory.acquire(attempt, deadline);
                                        }
                                        sleep(client.time, Duration.ofNanos(100_000));
                                        AcquireResult result = client.memory.acquire(attempt, deadline);
                                        return isGranted(result) ? result : steal(client, attempt, deadline);
                                    }
                                },
                                "at once: two holders",
                                "E1_simultaneousRequestsAreGrantedOneAtATime",
                                "E5_counterLosesNoUpdate",
                                "W8_waiterThatGivesUpDoesNotBlockTheQueue",
                                "W11_busyClientDoesNotStarveOthers")
                        .onUnfairServer(),
                Saboteur.of(
                                "hands a lock over in two steps",
                                () -> new BackendInterceptor() {
                                    @Override
                                    Optional<AcquireResult.Granted> handOver(
                                            Client client, Held from, AcquireAttempt to, long deadline)
                                            throws BackendException, InterruptedException {
                                        from.memory.release(deadline);
                                        sleep(client.time, Duration.ofNanos(100_000));
                                        AcquireResult result = client.memory.acquire(to, deadline);
                                        return Optional.of((AcquireResult.Granted)
                                                (isGranted(result) ? result : steal(client, to, deadline)));
                                    }
                                },
                                "at once: two holders",
                                "E1_simultaneousRequestsAreGrantedOneAtATime",
                                "E5_counterLosesNoUpdate",
                                "E7_handoffAfterARevocationRespectsTheNewHolder")
                        .onUnfairServer(),
                Saboteur.of(
                        "has a lock table for each client",
                        () -> new BackendInterceptor() {
                            private final AtomicLong number = new AtomicLong();

                            @Override
                            LockBackend open(LockProvider provider, LockOptions options, TimeSource time)
                                    throws BackendException {
                                provider.open(options, time).close();
                                return provider.open(
                                        LockOptions.builder("memory")
                                                .option("namespace", "client-" + number.incrementAndGet())
                                                .build(),
                                        time);
                            }
                        },
                        "B was granted",
                        "E1_secondClientIsRefused",
                        "P3_retriedAcquireGetsAFullLease",
                        "W2_slowNetworkIsNotReportedAsUnavailable",
                        "W2_waitsEndInTimeWhenServersStopResponding",
                        "E6_inspectionReportsHolderAndWaiters",
                        "R9_revocationAffectsOnlyTheGivenHolder",
                        "L11_lockStaysHeldForItsMinimumHoldTime",
                        "L12_closingDoesNotShortenTheMinimumHoldTime",
                        "S8_listenersGetEventsInOrderAndOneFinalEvent",
                        "N4_renewalAtExpiryIsAtomic",
                        "O5_reentryAtExpiryCreatesNoSecondHolder",
                        "W6_allWaitersInterruptedAtOnceLeaveNothing",
                        "F1_tokensRiseAcrossHandoffs",
                        "C1_closingEndsWaiters",
                        "C3_closingIsIdempotent",
                        "C6_closingOneClientLeavesOthersAlone",
                        "C8_idleLocksUseNoServerMemory",
                        "E1_simultaneousRequestsAreGrantedOneAtATime",
                        "E1_heldAcrossServerRestart",
                        "E4_differentNamesDoNotExclude",
                        "E5_counterLosesNoUpdate",
                        "F1_tokensRiseAcrossClients",
                        "F1_tokensRiseAcrossServerRestart",
                        "F1_tokensRiseAfterRevocation",
                        "F1_tokensRiseInOrderOfGrantUnderContention",
                        "F1_tokensRiseBeyondIntAndDoubleLimits",
                        "F1_tokensRiseAfterReleasesAndExpiries",
                        "F4_tokensAreNeverRepeated",
                        "F6_failedAttemptsDoNotChangeTheToken",
                        "L1_serverHoldsForTheWholeLease",
                        "L1_serverHoldsForTheWholeLeaseAfterARenewal",
                        "L4_leaseBelowTheMinimumIsRoundedUp",
                        "L6_fixedLeaseIsLostAtItsEnd",
                        "L7_maxHoldEndsARenewedLease",
                        "L9_lateReleaseOfAnExpiredHoldChecksTheOwner",
                        "M3_differentNamesAreDifferentLocks",
                        "M4_namespacesAreIsolated",
                        "N1_renewedLeaseIsKept",
                        "N4_firstRefusalEndsRenewal",
                        "N4_rejectedRenewalDoesNotExtendTheNextHoldersLease",
                        "O1_sameOwnerReenters",
                        "O2_onlyTheLastReleaseFreesTheLock",
                        "O7_timeoutReportsASelfDeadlock",
                        "P3_retriedAcquireRecognizesItsOwnerId",
                        "R1_ownerIdIsPerAcquisitionNotPerClient",
                        "R1_releaseFreesOnlyItsOwnAcquisition",
                        "R2_releaseIsIdempotent",
                        "R2_retriedReleaseSparesTheNextHolder",
                        "S3_revokedHoldIsLostInTime",
                        "S4_partitionedHoldersLeaseEndsBeforeTheNextGrant",
                        "W10_oppositeOrderEndsWithinTheLimits",
                        "W1_zeroWaitMakesOneAttempt",
                        "W2_waitForABusyLockEndsAtItsLimit",
                        "W2_waitersInOneClientEachKeepTheirLimit",
                        "W4_acquireReportsBusyAsTimeout",
                        "W6_interruptedWaiterEndsAndLeavesNothing",
                        "W8_waiterThatGivesUpDoesNotBlockTheQueue",
                        "W9_servedInOrderOfArrival",
                        "X3_acquireWithUnknownOutcomeHoldsNothing",
                        "E6_inspectionReportsTheCurrentLeaseAfterAHandoff",
                        "E7_handoffAfterARevocationRespectsTheNewHolder",
                        "L11_minimumHoldIsKeptAfterEarlierLocks",
                        "R9_renewalDoesNotUndoARevocation",
                        "R9_revocationFreesOnlyTheListedLocks",
                        "R9_revokingAReleasedLeaseSparesTheNextHolder",
                        "L1_leaseWithAFractionOfASecondIsKept",
                        "P2_distantHoldersLeaseEndsBeforeTheNextGrant",
                        "S9_closingKeepsTheLockOfARunningBody"),
                Saboteur.of(
                                "forgets everything in a restart",
                                () -> new BackendInterceptor() {
                                    @Override
                                    LockGuarantees declared(LockProvider provider) {
                                        return provider.declared().toBuilder()
                                                .exclusion(durable(
                                                        provider.declared().exclusion()))
                                                .tokenOrder(durable(
                                                        provider.declared().tokenOrder()))
                                                .fencing(Fencing.DURABLE)
                                                .build();
                                    }

                                    @Override
                                    Observed observed(Client client) {
                                        LockGuarantees g =
                                                client.memory.observed().effective();
                                        return new Observed(
                                                g.toBuilder()
                                                        .exclusion(durable(g.exclusion()))
                                                        .tokenOrder(durable(g.tokenOrder()))
                                                        .fencing(Fencing.DURABLE)
                                                        .build(),
                                                List.of());
                                    }
                                },
                                "from before the restart is still valid",
                                "E1_heldAcrossServerRestart",
                                "F1_tokensRiseAcrossServerRestart",
                                "X5_sameClientWorksAfterAServerRestart")
                        .onVolatileServer(),
                Saboteur.of(
                        "treats the client as the owner",
                        () -> new BackendInterceptor() {
                            @Override
                            int contendersPerName(Client client) {
                                return 2;
                            }

                            @Override
                            AcquireResult acquire(Client client, AcquireAttempt attempt, long deadline)
                                    throws BackendException, InterruptedException {
                                Held holder = current.get(client.namespace + "/" + attempt.name());
                                AcquireResult result = client.memory.acquire(attempt, deadline);
                                return isGranted(result) || holder == null || holder.released || holder.client != client
                                        ? result
                                        : steal(client, attempt, deadline);
                            }
                        },
                        "another thread of the same client holds it",
                        "E2_secondCallerOfTheSameClientIsRefused",
                        "L11_lockStaysHeldForItsMinimumHoldTime",
                        "E1_simultaneousRequestsAreGrantedOneAtATime",
                        "E5_counterLosesNoUpdate",
                        "F1_tokensRiseAcrossHandoffs",
                        "F1_tokensRiseInOrderOfGrantUnderContention",
                        "O3_nonReentrantRequestDoesNotReenter",
                        "O7_timeoutReportsASelfDeadlock",
                        "W5_grantedSoonAfterRelease",
                        "W11_busyClientDoesNotStarveOthers",
                        "E6_inspectionReportsTheCurrentLeaseAfterAHandoff",
                        "E7_handoffAfterARevocationRespectsTheNewHolder",
                        "E7_noHandoffWithoutTheServers",
                        "L11_minimumHoldIsKeptAfterEarlierLocks",
                        "R9_revokingAReleasedLeaseSparesTheNextHolder",
                        "L1_leaseWithAFractionOfASecondIsKept",
                        "P2_distantHoldersLeaseEndsBeforeTheNextGrant"));
    }

    private static Fault[] durable(Set<Fault> faults) {
        Set<Fault> more = EnumSet.copyOf(faults);
        more.add(Fault.SERVER_RESTART);
        more.add(Fault.POWER_LOSS);
        return more.toArray(Fault[]::new);
    }
}
