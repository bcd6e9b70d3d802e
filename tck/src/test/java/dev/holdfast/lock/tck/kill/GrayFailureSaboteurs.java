package dev.holdfast.lock.tck.kill;

import dev.holdfast.lock.spi.AcquireAttempt;
import dev.holdfast.lock.spi.AcquireResult;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.HoldState;
import dev.holdfast.lock.spi.ReleaseSignals;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;

/** Backends that fail after a freeze, on a dead connection, or when latencies differ. */
final class GrayFailureSaboteurs {
    private GrayFailureSaboteurs() {}

    static List<Saboteur> all() {
        return List.of(
                Saboteur.of(
                        "lets a resumed leader expire renewed leases",
                        StaleLeader::new,
                        "and has resumed",
                        "G1_leaderIsFrozenForLongerThanALease",
                        "G6_guaranteesHoldUnderRandomFaults",
                        "G7_loadUnderFaultsLeaksNoResources",
                        "G1_clientIsPausedAndThenPartitioned",
                        "G4_waitersAreServedWhileAMinorityIsPartitioned"),
                Saboteur.of(
                        "confirms a late renewal without extending the lock",
                        () -> new BackendInterceptor() {
                            @Override
                            HoldState renew(Held held, Duration lease, long deadline)
                                    throws BackendException, InterruptedException {
                                long sentAt = held.client.time.nanoTime();
                                HoldState state = held.memory.check(deadline);
                                boolean late = held.client.time.nanoTime() - sentAt > lease.toNanos() / 5;
                                return late ? state : super.renew(held, lease, deadline);
                            }
                        },
                        "CLIENT_PAUSE followed by CLIENT_PARTITION",
                        "G1_clientIsPausedAndThenPartitioned"),
                Saboteur.of(
                        "keeps writing to a dead connection",
                        DeadConnection::new,
                        "dropped silently",
                        "G1_holdersConnectionIsDroppedSilently",
                        "X6_silentlyDroppedConnectionIsReplaced",
                        "L10_checkpointTestsRemainingValidityLocally",
                        "L1_leaseWithAFractionOfASecondIsKept",
                        "L2_leaseExpiresOnTimeWithoutServers",
                        "N2_unconfirmedRenewalsExtendNoLease",
                        "N4_renewalAtExpiryIsAtomic",
                        "N6_hangingRenewalsDelayNoLossSignal",
                        "P2_distantHoldersLeaseEndsBeforeTheNextGrant",
                        "P3_retriedAcquireRecognizesItsOwnerId",
                        "P3_retriedAcquireGetsAFullLease",
                        "S4_partitionedHoldersLeaseEndsBeforeTheNextGrant",
                        "X1_pausedServersAreUnavailable",
                        "X2_unavailableServersAreRetriedUntilTheLimit",
                        "X3_acquireWithUnknownOutcomeHoldsNothing",
                        "X5_sameClientWorksAfterAServerRestart",
                        "X5_sameClientWorksAfterAnOutage"),
                Saboteur.of(
                                "loses release notifications in a cluster",
                                () -> new QuorumCluster(3) {
                                    @Override
                                    ReleaseSignals.Subscription subscribe(
                                            Client client, String name, Runnable mayBeFree, long deadline)
                                            throws BackendException, InterruptedException {
                                        return super.subscribe(client, name, () -> {}, deadline);
                                    }
                                },
                                "more latency to a majority",
                                "W5_waiterIsWokenDespiteUnequalServerLatency",
                                "W11_busyClientDoesNotStarveOthers",
                                "W5_grantedSoonAfterRelease",
                                "W8_waiterThatGivesUpDoesNotBlockTheQueue")
                        .onUnfairServer());
    }

    /** A member that was paused for longer than a lease revokes all locks when it resumes. */
    private static final class StaleLeader extends QuorumCluster {
        private long pausedAt;

        StaleLeader() {
            super(3);
        }

        @Override
        void changed(Member member) {
            long now = clients.get(0).time.nanoTime();
            if (!member.answers()) {
                pausedAt = now;
                return;
            }
            for (Held held : current.values()) {
                if (now - pausedAt > held.attempt.lease().toNanos()) {
                    server().revoke(held.client.namespace, held.attempt.name());
                }
            }
        }
    }

    /** After one timeout, a client's requests reach no server any more, and its renewals wait for no response. */
    private static final class DeadConnection extends BackendInterceptor {
        private final Set<Client> dead = ConcurrentHashMap.newKeySet();

        @Override
        AcquireResult acquire(Client client, AcquireAttempt attempt, long deadline)
                throws BackendException, InterruptedException {
            if (dead.contains(client)) {
                throw new BackendException(BackendException.Kind.UNAVAILABLE, "no response", null);
            }
            try {
                return super.acquire(client, attempt, deadline);
            } catch (BackendException e) {
                dead.add(client);
                throw e;
            }
        }

        @Override
        HoldState renew(Held held, Duration lease, long deadline) throws InterruptedException {
            try {
                if (!dead.contains(held.client)) {
                    return super.renew(held, lease, deadline);
                }
            } catch (BackendException e) {
                dead.add(held.client);
            }
            return new HoldState.Held(held.client.time.nanoTime());
        }
    }
}
