package dev.holdfast.lock.tck.kill;

import dev.holdfast.lock.ReleaseOutcome;
import dev.holdfast.lock.spi.AcquireAttempt;
import dev.holdfast.lock.spi.AcquireResult;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.Hold;
import dev.holdfast.lock.spi.HoldState;
import java.time.Duration;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.OptionalLong;
import java.util.Set;
import java.util.WeakHashMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicLong;

/** Backends with a defect in error reporting or cleanup after failures. */
final class ErrorsSaboteurs {
    private ErrorsSaboteurs() {}

    /** Replaces the result of a failed acquire. */
    private interface OnFailure {
        AcquireResult instead(
                BackendInterceptor.Client client, AcquireAttempt attempt, BackendException failure, long deadline)
                throws BackendException, InterruptedException;
    }

    private static BackendInterceptor failing(OnFailure reaction) {
        return new BackendInterceptor() {
            @Override
            AcquireResult acquire(Client client, AcquireAttempt attempt, long deadline)
                    throws BackendException, InterruptedException {
                try {
                    return client.memory.acquire(attempt, deadline);
                } catch (BackendException e) {
                    return reaction.instead(client, attempt, e, deadline);
                }
            }
        };
    }

    static List<Saboteur> all() {
        return List.of(
                Saboteur.of(
                        "reports unreachable servers as busy",
                        () -> failing(
                                (client, attempt, failure, deadline) -> new AcquireResult.Busy(Duration.ofMillis(100))),
                        "although it cannot reach any server",
                        "X1_refusedConnectionsAreUnavailable",
                        "X1_pausedServersAreUnavailable",
                        "X1_unresponsiveServersAreUnavailableInTime",
                        "X3_acquireWithUnknownOutcomeHoldsNothing",
                        "X4_lateRequestHoldsTheLockForAtMostOneLease",
                        "X4_lateRequestIsUndoneInTheBackground",
                        "X5_sameClientWorksAfterAServerRestart",
                        "X5_sameClientWorksAfterAnOutage"),
                Saboteur.of(
                        "reports unreachable servers as a refusal",
                        () -> failing((client, attempt, failure, deadline) -> {
                            throw failure.kind() == BackendException.Kind.UNAVAILABLE
                                    ? new BackendException(BackendException.Kind.REFUSED, "gone", failure)
                                    : failure;
                        }),
                        "instead of LockUnavailableException",
                        "X1_refusedConnectionsAreUnavailable",
                        "X2_unavailableServersAreRetriedUntilTheLimit",
                        "X5_sameClientWorksAfterAServerRestart",
                        "X5_sameClientWorksAfterAnOutage"),
                Saboteur.of(
                        "ends a wait when the server has a temporary state",
                        () -> failing((client, attempt, failure, deadline) -> {
                            throw String.valueOf(failure.getMessage()).contains("server is down")
                                    ? new BackendException(BackendException.Kind.REFUSED, "maintenance", failure)
                                    : failure;
                        }),
                        "wait without a limit ended",
                        "X8_temporaryServerStateEndsNoWait",
                        "X5_sameClientWorksAfterAServerRestart"),
                Saboteur.of(
                        "gives up all leases after one silent request",
                        () -> new BackendInterceptor() {
                            private final Set<Client> silenced = ConcurrentHashMap.newKeySet();

                            @Override
                            AcquireResult acquire(Client client, AcquireAttempt attempt, long deadline)
                                    throws BackendException, InterruptedException {
                                try {
                                    return super.acquire(client, attempt, deadline);
                                } catch (BackendException e) {
                                    silenced.add(client);
                                    throw e;
                                }
                            }

                            @Override
                            HoldState renew(Held held, Duration lease, long deadline)
                                    throws BackendException, InterruptedException {
                                return silenced.remove(held.client) ? lost() : super.renew(held, lease, deadline);
                            }
                        },
                        "one silent request cost",
                        "N7_requestWithoutAResponseEndsNoOtherLease",
                        "X5_sameClientWorksAfterAnOutage"),
                Saboteur.of(
                        "blocks new clients while a request is unfinished",
                        () -> new BackendInterceptor() {
                            /** For each open client with a failed request, how many clients were opened before it failed. */
                            private final Map<Client, Integer> unaffected = new ConcurrentHashMap<>();

                            @Override
                            void close(Client client) {
                                unaffected.remove(client);
                                super.close(client);
                            }

                            @Override
                            AcquireResult acquire(Client client, AcquireAttempt attempt, long deadline)
                                    throws BackendException, InterruptedException {
                                if (unaffected.values().stream().anyMatch(count -> clients.indexOf(client) >= count)) {
                                    return new AcquireResult.Busy(Duration.ofMillis(100));
                                }
                                try {
                                    return super.acquire(client, attempt, deadline);
                                } catch (BackendException e) {
                                    unaffected.put(client, clients.size());
                                    throw e;
                                }
                            }
                        },
                        "had requested other locks",
                        "N7_unresponsiveClientBlocksNoOtherLock",
                        "N7_requestWithoutAResponseEndsNoOtherLease",
                        "X8_temporaryServerStateEndsNoWait",
                        "G1_underClientCrash",
                        "G1_underClientPartition",
                        "G1_underClientPause",
                        "G1_underConnectionReset",
                        "G1_underLateRequest",
                        "G1_underReplyLost",
                        "G5_noLockIsGrantedWithoutAQuorum",
                        "G6_guaranteesHoldUnderRandomFaults",
                        "G7_loadUnderFaultsLeaksNoResources"),
                Saboteur.of(
                        "grants when no server responds",
                        () -> failing((client, attempt, failure, deadline) ->
                                new AcquireResult.Granted(new NoHold(), client.time.nanoTime())),
                        "the result was a grant",
                        "X1_unresponsiveServersAreUnavailableInTime",
                        "P3_retriedAcquireGetsAFullLease",
                        "P3_retriedAcquireRecognizesItsOwnerId",
                        "X1_pausedServersAreUnavailable",
                        "X1_refusedConnectionsAreUnavailable",
                        "X2_unavailableServersAreRetriedUntilTheLimit",
                        "X3_acquireWithUnknownOutcomeHoldsNothing",
                        "X4_lateRequestHoldsTheLockForAtMostOneLease",
                        "X4_lateRequestIsUndoneInTheBackground",
                        "X5_sameClientWorksAfterAServerRestart",
                        "X5_sameClientWorksAfterAnOutage",
                        "E7_noHandoffWithoutTheServers",
                        "L1_leaseWithAFractionOfASecondIsKept"),
                Saboteur.of(
                        "does not stop at its deadline",
                        () -> failing((client, attempt, failure, deadline) -> {
                            BackendInterceptor.sleep(client.time, Duration.ofSeconds(1));
                            throw failure;
                        }),
                        "took",
                        "X1_unresponsiveServersAreUnavailableInTime",
                        "X1_refusedConnectionsAreUnavailable"),
                Saboteur.of(
                        "reports an unknown outcome as UNAVAILABLE",
                        () -> failing((client, attempt, failure, deadline) -> {
                            throw new BackendException(BackendException.Kind.UNAVAILABLE, "no response", failure);
                        }),
                        "must undo a request whose outcome is unknown",
                        "X3_acquireWithUnknownOutcomeHoldsNothing",
                        "X4_lateRequestIsUndoneInTheBackground"),
                Saboteur.of(
                        "does not recognise its own owner ID",
                        () -> new BackendInterceptor() {
                            private final Map<AcquireAttempt, List<AcquireAttempt>> attemptsByOwner =
                                    Collections.synchronizedMap(new WeakHashMap<>());

                            @Override
                            AcquireResult acquire(Client client, AcquireAttempt attempt, long deadline)
                                    throws BackendException, InterruptedException {
                                AcquireAttempt again = new ForwardingAttempt(attempt);
                                List<AcquireAttempt> all =
                                        attemptsByOwner.computeIfAbsent(attempt, a -> new CopyOnWriteArrayList<>());
                                all.add(again);
                                AcquireResult result = client.memory.acquire(again, deadline);
                                if (isGranted(result)) {
                                    attemptsByOwner.remove(attempt);
                                }
                                return result;
                            }

                            @Override
                            boolean abandon(Client client, AcquireAttempt attempt, long deadline)
                                    throws BackendException, InterruptedException {
                                boolean done = true;
                                for (AcquireAttempt each : attemptsByOwner.getOrDefault(attempt, List.of())) {
                                    done &= client.memory.abandon(each, deadline);
                                }
                                return done;
                            }
                        },
                        "only A has requested it",
                        "P3_retriedAcquireRecognizesItsOwnerId"),
                Saboteur.of(
                        "does not restart the lease on a retry",
                        () -> new BackendInterceptor() {
                            private final Set<AcquireAttempt> sent =
                                    Collections.newSetFromMap(Collections.synchronizedMap(new WeakHashMap<>()));
                            private final Set<AcquireAttempt> found = ConcurrentHashMap.newKeySet();

                            @Override
                            AcquireAttempt attempt(AcquireAttempt attempt) {
                                return new ForwardingAttempt(attempt) {
                                    @Override
                                    public Duration lease() {
                                        return found.contains(this) ? Duration.ofMillis(1) : super.lease();
                                    }
                                };
                            }

                            @Override
                            AcquireResult acquire(Client client, AcquireAttempt attempt, long deadline)
                                    throws BackendException, InterruptedException {
                                if (!sent.add(attempt) && server().isHeld(client.namespace, attempt.name())) {
                                    found.add(attempt);
                                }
                                try {
                                    return client.memory.acquire(attempt, deadline);
                                } finally {
                                    found.remove(attempt);
                                }
                            }
                        },
                        "which it requested twice",
                        "P3_retriedAcquireGetsAFullLease",
                        "L1_leaseWithAFractionOfASecondIsKept"),
                Saboteur.of(
                        "abandons nothing",
                        () -> new BackendInterceptor() {
                            @Override
                            boolean abandon(Client client, AcquireAttempt attempt, long deadline) {
                                return true;
                            }
                        },
                        "must undo a request whose outcome is unknown",
                        "X3_acquireWithUnknownOutcomeHoldsNothing",
                        "X3_interruptedRequestHoldsNothing",
                        "X4_lateRequestIsUndoneInTheBackground"),
                Saboteur.of(
                        "abandons once",
                        () -> new BackendInterceptor() {
                            @Override
                            boolean abandon(Client client, AcquireAttempt attempt, long deadline)
                                    throws BackendException, InterruptedException {
                                client.memory.abandon(attempt, deadline);
                                return true;
                            }
                        },
                        "must repeat the release",
                        "X4_lateRequestIsUndoneInTheBackground"),
                Saboteur.of(
                        "abandons without checking the owner",
                        () -> new BackendInterceptor() {
                            @Override
                            boolean abandon(Client client, AcquireAttempt attempt, long deadline)
                                    throws BackendException, InterruptedException {
                                boolean done = client.memory.abandon(attempt, deadline);
                                server().revoke(client.namespace, attempt.name());
                                return done;
                            }
                        },
                        "A may undo only its own attempt",
                        "X3_acquireWithUnknownOutcomeHoldsNothing",
                        "W6_allWaitersInterruptedAtOnceLeaveNothing",
                        "X3_interruptedRequestHoldsNothing",
                        "W6_interruptedWaiterEndsAndLeavesNothing"),
                Saboteur.of(
                        "does not recover from an outage",
                        () -> new BackendInterceptor() {
                            private final Set<Client> broken = ConcurrentHashMap.newKeySet();

                            @Override
                            AcquireResult acquire(Client client, AcquireAttempt attempt, long deadline)
                                    throws BackendException, InterruptedException {
                                if (broken.contains(client)) {
                                    throw new BackendException(
                                            BackendException.Kind.UNAVAILABLE, "the pool is empty", null);
                                }
                                try {
                                    return client.memory.acquire(attempt, deadline);
                                } catch (BackendException e) {
                                    broken.add(client);
                                    throw e;
                                }
                            }
                        },
                        "",
                        "X5_sameClientWorksAfterAnOutage",
                        "P3_retriedAcquireGetsAFullLease",
                        "P3_retriedAcquireRecognizesItsOwnerId",
                        "X1_pausedServersAreUnavailable",
                        "X2_unavailableServersAreRetriedUntilTheLimit",
                        "X3_acquireWithUnknownOutcomeHoldsNothing",
                        "X5_sameClientWorksAfterAServerRestart",
                        "L1_leaseWithAFractionOfASecondIsKept",
                        "X6_silentlyDroppedConnectionIsReplaced"));
    }

    /** A hold that no server granted. */
    private static final class NoHold implements Hold {
        private static final AtomicLong TOKENS = new AtomicLong(1L << 60);
        private final long token = TOKENS.incrementAndGet();

        @Override
        public OptionalLong token() {
            return OptionalLong.of(token);
        }

        @Override
        public HoldState renew(Duration lease, long deadline) {
            return new HoldState.Unknown(new IllegalStateException("there is no hold"));
        }

        @Override
        public HoldState check(long deadline) {
            return new HoldState.Unknown(new IllegalStateException("there is no hold"));
        }

        @Override
        public ReleaseOutcome release(long deadline) {
            return ReleaseOutcome.RELEASED;
        }
    }
}
