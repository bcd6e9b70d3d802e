package dev.holdfast.lock.tck.kill;

import dev.holdfast.lock.LockStatus;
import dev.holdfast.lock.ReleaseOutcome;
import dev.holdfast.lock.spi.AcquireResult;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.HoldState;
import dev.holdfast.lock.spi.TimeSource;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.function.UnaryOperator;

/** Backends with a defect in release, inspection or revocation. */
final class ReleaseSaboteurs {
    private ReleaseSaboteurs() {}

    private static BackendInterceptor reporting(UnaryOperator<LockStatus> change) {
        return new BackendInterceptor() {
            @Override
            LockStatus inspect(Client client, String name, long deadline)
                    throws BackendException, InterruptedException {
                return change.apply(super.inspect(client, name, deadline));
            }
        };
    }

    static List<Saboteur> all() {
        return List.of(
                Saboteur.of(
                        "reports no holder",
                        () -> reporting(status -> new LockStatus(status.name(), Optional.empty(), status.waiters())),
                        "inspect reports no holder",
                        "E6_inspectionReportsHolderAndWaiters",
                        "R9_revocationAffectsOnlyTheGivenHolder",
                        "E6_inspectionReportsTheCurrentLeaseAfterAHandoff",
                        "R9_renewalDoesNotUndoARevocation",
                        "R9_revocationFreesOnlyTheListedLocks",
                        "R9_revokingAReleasedLeaseSparesTheNextHolder"),
                Saboteur.of(
                        "reports the wrong token",
                        () -> reporting(status -> new LockStatus(
                                status.name(),
                                status.holder()
                                        .map(h -> new LockStatus.Holder(
                                                h.id(), OptionalLong.of(1L << 40), h.remaining())),
                                status.waiters())),
                        "inspect reports the wrong token",
                        "E6_inspectionReportsHolderAndWaiters",
                        "E6_inspectionReportsTheCurrentLeaseAfterAHandoff"),
                Saboteur.of(
                        "reports no waiter",
                        () -> reporting(status -> new LockStatus(
                                status.name(), status.holder(), status.waiters().map(waiters -> List.of()))),
                        "inspect reports no waiter",
                        "E6_inspectionReportsHolderAndWaiters"),
                Saboteur.of(
                        "revokes without checking the owner",
                        () -> new BackendInterceptor() {
                            @Override
                            boolean revoke(Client client, String name, String holder, long deadline)
                                    throws BackendException, InterruptedException {
                                Optional<LockStatus.Holder> now =
                                        inspect(client, name, deadline).holder();
                                return now.isPresent()
                                        && super.revoke(client, name, now.get().id(), deadline);
                            }
                        },
                        "only an unknown owner ID was revoked",
                        "R9_revocationAffectsOnlyTheGivenHolder",
                        "R9_revokingAReleasedLeaseSparesTheNextHolder"),
                Saboteur.of(
                        "restores a revoked lock when it renews",
                        () -> new BackendInterceptor() {
                            @Override
                            HoldState renew(Held held, Duration lease, long deadline)
                                    throws BackendException, InterruptedException {
                                HoldState state = held.memory.renew(lease, deadline);
                                return state instanceof HoldState.Lost
                                                && !server().isHeld(held.client.namespace, held.attempt.name())
                                                && held.client.memory.acquire(held.attempt, deadline)
                                                        instanceof AcquireResult.Granted again
                                        ? new HoldState.Held(again.confirmedAt())
                                        : state;
                            }
                        },
                        "instead of renewing it",
                        "R9_renewalDoesNotUndoARevocation",
                        "F1_tokensRiseAfterRevocation",
                        "S3_revokedHoldIsLostInTime",
                        "N4_expiredLeaseIsNotRenewedAfterAnotherHoldersRelease"),
                Saboteur.of(
                        "revokes every lock of the holder's client",
                        () -> new BackendInterceptor() {
                            @Override
                            boolean revoke(Client client, String name, String holder, long deadline)
                                    throws BackendException, InterruptedException {
                                Held target = current.get(client.namespace + "/" + name);
                                boolean revoked = super.revoke(client, name, holder, deadline);
                                if (revoked && target != null) {
                                    current.values().stream()
                                            .filter(held -> held.client == target.client
                                                    && !held.attempt.name().equals(name))
                                            .forEach(held -> server().revoke(client.namespace, held.attempt.name()));
                                }
                                return revoked;
                            }
                        },
                        "which locksRevokedWith did not list",
                        "R9_revocationFreesOnlyTheListedLocks"),
                Saboteur.of(
                        "releases without checking the owner",
                        () -> new BackendInterceptor() {
                            @Override
                            ReleaseOutcome release(Held held, long deadline)
                                    throws BackendException, InterruptedException {
                                ReleaseOutcome outcome = held.memory.release(deadline);
                                return outcome == ReleaseOutcome.NOT_HELD
                                                && server().revoke(held.client.namespace, held.attempt.name())
                                        ? ReleaseOutcome.RELEASED
                                        : outcome;
                            }
                        },
                        "",
                        "R1_releaseFreesOnlyItsOwnAcquisition",
                        "N4_renewalAtExpiryIsAtomic",
                        "L9_lateReleaseOfAnExpiredHoldChecksTheOwner",
                        "R1_ownerIdIsPerAcquisitionNotPerClient",
                        "R2_retriedReleaseSparesTheNextHolder",
                        "P3_retriedAcquireRecognizesItsOwnerId",
                        "R5_interruptDuringAReleaseDoesNotStopIt",
                        "F1_tokensRiseAfterRevocation",
                        "N4_firstRefusalEndsRenewal",
                        "R9_revocationAffectsOnlyTheGivenHolder",
                        "E7_handoffAfterARevocationRespectsTheNewHolder"),
                Saboteur.of(
                        "frees a released lock late",
                        () -> new BackendInterceptor() {
                            @Override
                            ReleaseOutcome release(Held held, long deadline)
                                    throws BackendException, InterruptedException {
                                if (!(held.check(deadline) instanceof HoldState.Held)) {
                                    return held.memory.release(deadline);
                                }
                                TimeSource time = held.client.time;
                                time.schedule(
                                        () -> time.execute(() -> {
                                            try {
                                                held.memory.release(time.nanoTime() + 500_000_000);
                                            } catch (BackendException | InterruptedException e) {
                                                // The saboteur gives up if the server is unreachable.
                                            }
                                        }),
                                        time.nanoTime() + Duration.ofMillis(30).toNanos());
                                return ReleaseOutcome.RELEASED;
                            }
                        },
                        "which was free, but the result was busy",
                        "E3_freeForEveryClientAfterRelease",
                        "F1_tokensRiseAfterAnIdleTime",
                        "E6_inspectionReportsHolderAndWaiters",
                        "N5_releaseDuringARenewalEndsTheLease",
                        "E2_secondCallerOfTheSameClientIsRefused",
                        "R5_interruptDuringAReleaseDoesNotStopIt",
                        "W6_allWaitersInterruptedAtOnceLeaveNothing",
                        "C2_closingReleasesHeldLocks",
                        "C3_closingIsIdempotent",
                        "C8_idleLocksUseNoClientMemory",
                        "F1_tokensRiseAcrossHandoffs",
                        "F1_tokensRiseAcrossClients",
                        "F1_tokensRiseBeyondIntAndDoubleLimits",
                        "F4_tokensAreNeverRepeated",
                        "F5_grantWithARegressedTokenIsRejectedAndReleased",
                        "M1_anyStringUpTo1024BytesIsAName",
                        "M3_differentNamesAreDifferentLocks",
                        "N4_firstRefusalEndsRenewal",
                        "N5_noRenewalAfterRelease",
                        "O2_onlyTheLastReleaseFreesTheLock",
                        "O4_anotherOwnerDoesNotReenter",
                        "O8_everyAcquisitionHasAUniqueOwnerId",
                        "R2_releaseIsIdempotent",
                        "R5_releaseWorksOnAnInterruptedThread",
                        "R7_anyThreadCanRelease",
                        "W10_oppositeOrderEndsWithinTheLimits",
                        "W1_zeroWaitMakesOneAttempt",
                        "W5_grantedSoonAfterRelease",
                        "X3_acquireWithUnknownOutcomeHoldsNothing",
                        "S9_closingKeepsTheLockOfARunningBody"),
                Saboteur.of(
                        "releases by client instead of owner ID",
                        () -> new BackendInterceptor() {
                            @Override
                            ReleaseOutcome release(Held held, long deadline)
                                    throws BackendException, InterruptedException {
                                ReleaseOutcome outcome = held.memory.release(deadline);
                                Held other = current.get(held.client.namespace + "/" + held.attempt.name());
                                return outcome == ReleaseOutcome.NOT_HELD
                                                && other != null
                                                && other.client == held.client
                                        ? other.memory.release(deadline)
                                        : outcome;
                            }
                        },
                        "and has released the first",
                        "R1_ownerIdIsPerAcquisitionNotPerClient",
                        "F1_tokensRiseAfterRevocation",
                        "L9_lateReleaseOfAnExpiredHoldChecksTheOwner"),
                Saboteur.of(
                        "reports an ineffective release as RELEASED",
                        () -> new BackendInterceptor() {
                            @Override
                            ReleaseOutcome release(Held held, long deadline)
                                    throws BackendException, InterruptedException {
                                held.memory.release(deadline);
                                return ReleaseOutcome.RELEASED;
                            }
                        },
                        "should be NOT_HELD but is RELEASED",
                        "R1_releaseFreesOnlyItsOwnAcquisition"),
                Saboteur.of(
                        "reports an unconfirmed release as RELEASED",
                        () -> new BackendInterceptor() {
                            @Override
                            ReleaseOutcome release(Held held, long deadline) throws InterruptedException {
                                try {
                                    return held.memory.release(deadline);
                                } catch (BackendException e) {
                                    return ReleaseOutcome.RELEASED;
                                }
                            }
                        },
                        "should be UNKNOWN but is RELEASED",
                        "R3_unconfirmedReleaseIsRetried",
                        "R1_ownerIdIsPerAcquisitionNotPerClient",
                        "R2_retriedReleaseSparesTheNextHolder",
                        "R3_releaseWithALostResponseReportsUnknownAndFreesTheLock",
                        "R6_sameClientCanAcquireAfterAFailedRelease"),
                Saboteur.of(
                        "reports a failed release late",
                        () -> new BackendInterceptor() {
                            @Override
                            ReleaseOutcome release(Held held, long deadline)
                                    throws BackendException, InterruptedException {
                                try {
                                    return held.memory.release(deadline);
                                } catch (BackendException e) {
                                    sleep(held.client.time, Duration.ofSeconds(3));
                                    throw e;
                                }
                            }
                        },
                        "a release without a server took",
                        "R3_unconfirmedReleaseIsRetried",
                        "R3_releaseWithALostResponseReportsUnknownAndFreesTheLock",
                        "R6_sameClientCanAcquireAfterAFailedRelease"),
                Saboteur.of(
                        "ignores the deadline of a release",
                        () -> new BackendInterceptor() {
                            @Override
                            ReleaseOutcome release(Held held, long deadline)
                                    throws BackendException, InterruptedException {
                                return held.memory.release(
                                        deadline + Duration.ofSeconds(2).toNanos());
                            }
                        },
                        "a release without a response took",
                        "R3_releaseWithALostResponseReportsUnknownAndFreesTheLock"));
    }
}
