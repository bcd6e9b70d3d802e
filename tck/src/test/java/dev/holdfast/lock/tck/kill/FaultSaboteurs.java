package dev.holdfast.lock.tck.kill;

import dev.holdfast.lock.Fault;
import dev.holdfast.lock.LockGuarantees;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.spi.AcquireAttempt;
import dev.holdfast.lock.spi.AcquireResult;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.LockProvider;
import dev.holdfast.lock.spi.TimeSource;
import dev.holdfast.lock.tck.Harness;
import dev.holdfast.lock.tck.Injection;
import dev.holdfast.lock.tck.MemoryHarness;
import dev.holdfast.lock.tck.Route;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.concurrent.Callable;

/** Backends that violate a claim under a fault, and harnesses that fail to inject a fault. */
final class FaultSaboteurs {
    private FaultSaboteurs() {}

    static List<Saboteur> all() {
        List<Saboteur> all = new ArrayList<>();
        all.addAll(quorums());
        all.addAll(claims());
        Arrays.stream(Fault.values())
                .filter(f -> !isClientFault(f))
                .map(FaultSaboteurs::injectsNothing)
                .forEach(all::add);
        return all;
    }

    /** Returns harnesses that ignore client faults. They break many checks, so only the fault's own check runs. */
    static List<Saboteur> ofClients() {
        return Arrays.stream(Fault.values())
                .filter(FaultSaboteurs::isClientFault)
                .map(FaultSaboteurs::injectsNothing)
                .toList();
    }

    private static Saboteur injectsNothing(Fault fault) {
        return Saboteur.of(
                "has a harness that does not inject " + fault,
                () -> new InjectsNothing(fault),
                isClientFault(fault) ? "not injected: " : "not injected: the servers show nothing",
                check(fault));
    }

    private static boolean isClientFault(Fault fault) {
        return fault.compareTo(Fault.SERVER_RESTART) < 0;
    }

    private static String check(Fault fault) {
        StringBuilder name = new StringBuilder(fault.isClaimable() ? "G1_under" : "G1_after");
        for (String word : fault.name().split("_", -1)) {
            name.append(word.charAt(0)).append(word.substring(1).toLowerCase(Locale.ROOT));
        }
        return name.toString();
    }

    private static List<Saboteur> quorums() {
        return List.of(
                Saboteur.of(
                        "counts unreachable servers towards the quorum",
                        () -> new QuorumCluster(3) {
                            @Override
                            int votes() {
                                return members.size();
                            }
                        },
                        "without a quorum, B tried to acquire",
                        "G5_noLockIsGrantedWithoutAQuorum",
                        "X1_pausedServersAreUnavailable",
                        "X5_sameClientWorksAfterAServerRestart"),
                Saboteur.of(
                        "accepts half of the servers as a quorum",
                        () -> new QuorumCluster(4) {
                            @Override
                            int quorum() {
                                return members.size() / 2;
                            }
                        },
                        "without a quorum, B tried to acquire",
                        "G5_noLockIsGrantedWithoutAQuorum",
                        "G5_leaderWithoutAQuorumGrantsNothing"),
                Saboteur.of(
                        "resets tokens after an election",
                        () -> new QuorumCluster(3) {
                            @Override
                            void elected() {
                                server().setLastToken("holdfast", 0);
                            }
                        },
                        "TOKEN_ORDER under NODE_LOSS is claimed",
                        "G1_underNodeLoss",
                        "F1_tokensRiseAcrossServerRestart",
                        "X1_pausedServersAreUnavailable",
                        "X5_sameClientWorksAfterAServerRestart",
                        "G1_underNodePartition",
                        "G1_underServerRestart",
                        "G1_underPowerLoss",
                        "G4_waitersAreServedWhileAMinorityIsPartitioned",
                        "G4_waitersAreServedWhileAMinorityIsDown",
                        "G4_resumedMinorityDoesNotGrantAHeldLock",
                        "G5_noLockIsGrantedWithoutAQuorum"),
                Saboteur.of(
                        "loses locks after an election",
                        () -> new QuorumCluster(3) {
                            @Override
                            void elected() {
                                for (Held held : current.values()) {
                                    server().revoke(held.client.namespace, held.attempt.name());
                                }
                            }
                        },
                        "EXCLUSION under NODE_LOSS is claimed",
                        "G1_underNodeLoss",
                        "E1_heldAcrossServerRestart",
                        "G1_underNodePartition",
                        "G1_underServerRestart",
                        "G1_underPowerLoss",
                        "G4_waitersAreServedWhileAMinorityIsPartitioned",
                        "G4_waitersAreServedWhileAMinorityIsDown",
                        "G4_resumedMinorityDoesNotGrantAHeldLock",
                        "G5_noLockIsGrantedWithoutAQuorum"),
                Saboteur.of(
                        "confirms a grant before replicating it",
                        () -> new StaleLeaderCluster(StaleLeaderCluster.Unreplicated.GRANT, Duration.ofMillis(300)),
                        "EXCLUSION under NODE_PARTITION is claimed",
                        "G1_underNodePartition",
                        "G5_leaderWithoutAQuorumGrantsNothing",
                        "G4_waitersAreServedWhileAMinorityIsPartitioned"),
                Saboteur.of(
                        "elects no other leader",
                        () -> new QuorumCluster(3) {
                            @Override
                            boolean elects() {
                                return false;
                            }
                        },
                        " is down; the last response was: ",
                        "G4_waitersAreServedWhileAMinorityIsDown",
                        "G4_waitersAreServedWhileAMinorityIsPartitioned",
                        "G6_guaranteesHoldUnderRandomFaults",
                        "G7_loadUnderFaultsLeaksNoResources",
                        "G1_underNodeLoss",
                        "G1_underNodePartition",
                        "G4_resumedMinorityDoesNotGrantAHeldLock"),
                Saboteur.of(
                        "grants on both sides of a partition",
                        () -> new QuorumCluster(3) {
                            @Override
                            AcquireResult acquire(Client client, AcquireAttempt attempt, long deadline)
                                    throws BackendException, InterruptedException {
                                AcquireResult result = super.acquire(client, attempt, deadline);
                                return !isGranted(result) && members.stream().anyMatch(Member::isIsolated)
                                        ? steal(client, attempt, deadline)
                                        : result;
                            }
                        },
                        "EXCLUSION under NODE_PARTITION is claimed",
                        "G1_underNodePartition",
                        "G6_guaranteesHoldUnderRandomFaults",
                        "G7_loadUnderFaultsLeaksNoResources",
                        "G4_waitersAreServedWhileAMinorityIsPartitioned",
                        "G1_clientIsPausedAndThenPartitioned"),
                Saboteur.of(
                        "grants from a stale leader after it resumes",
                        () -> new QuorumCluster(3) {
                            private final Set<Member> away = new HashSet<>();
                            private boolean stale;

                            @Override
                            void changed(Member member) {
                                if (member.isReachable()) {
                                    stale |= away.remove(member);
                                } else if (votes() < quorum()) {
                                    away.clear();
                                    stale = false;
                                } else {
                                    away.add(member);
                                }
                            }

                            @Override
                            AcquireResult acquire(Client client, AcquireAttempt attempt, long deadline)
                                    throws BackendException, InterruptedException {
                                AcquireResult result = super.acquire(client, attempt, deadline);
                                if (isGranted(result) || !stale) {
                                    return result;
                                }
                                stale = false;
                                return steal(client, attempt, deadline);
                            }
                        },
                        "when paused servers resumed",
                        "G4_resumedMinorityDoesNotGrantAHeldLock",
                        "G6_guaranteesHoldUnderRandomFaults",
                        "G7_loadUnderFaultsLeaksNoResources",
                        "G1_underNodeLoss",
                        "G1_underNodePartition",
                        "G1_underServerRestart",
                        "G1_underPowerLoss",
                        "G4_waitersAreServedWhileAMinorityIsPartitioned",
                        "G4_waitersAreServedWhileAMinorityIsDown",
                        "G5_noLockIsGrantedWithoutAQuorum",
                        "G1_leaderIsFrozenForLongerThanALease"));
    }

    private static List<Saboteur> claims() {
        return List.of(
                Saboteur.of(
                        "expires leases when the wall clock jumps",
                        () -> new ExtraFaultClaim(Fault.CLOCK_JUMP) {
                            @Override
                            void damage() {
                                freeAll();
                            }
                        },
                        "EXCLUSION under CLOCK_JUMP is claimed",
                        "G1_underClockJump"),
                Saboteur.of(
                        "wrongly declares clock jumps impossible",
                        () -> new ExtraFaultClaim(Fault.CLOCK_JUMP) {
                            @Override
                            LockGuarantees claims(LockGuarantees g) {
                                return g;
                            }

                            @Override
                            void damage() {
                                freeAll();
                            }
                        },
                        "which is said to be impossible here",
                        "G1_underClockJump"),
                Saboteur.of(
                        "repeats tokens after a failover",
                        () -> new ExtraFaultClaim(Fault.FAILOVER) {
                            @Override
                            void damage() {
                                freeAll();
                                server().setLastToken("holdfast", 1);
                            }
                        },
                        "TOKEN_ORDER under FAILOVER is claimed",
                        "G1_underFailover"),
                Saboteur.of(
                        "drops locks when memory is short",
                        () -> new ExtraFaultClaim(Fault.MEMORY_PRESSURE) {
                            @Override
                            void damage() {
                                freeAll();
                            }
                        },
                        "EXCLUSION under MEMORY_PRESSURE is claimed",
                        "G1_underMemoryPressure"),
                Saboteur.of(
                        "loses locks in a power loss",
                        () -> new ExtraFaultClaim(Fault.POWER_LOSS) {
                            @Override
                            void damage() {
                                freeAll();
                            }
                        },
                        "EXCLUSION under POWER_LOSS is claimed",
                        "G1_underPowerLoss"),
                persistsLate(Fault.SERVER_RESTART),
                persistsLate(Fault.POWER_LOSS),
                persistsLate(Fault.FAILOVER));
    }

    private static Saboteur persistsLate(Fault fault) {
        return Saboteur.of(
                "confirms a grant shortly before it survives " + fault,
                () -> new PersistsLate(fault),
                "EXCLUSION under " + fault + " is claimed",
                check(fault));
    }

    /** Loses the grants of the last moment. Its fault takes longer to arrive, as a real one does. */
    private static final class PersistsLate extends ExtraFaultClaim {
        private static final Duration WINDOW = Duration.ofMillis(2);

        PersistsLate(Fault fault) {
            super(fault);
        }

        @Override
        void damage() throws InterruptedException {
            TimeSource time = clients.get(0).time;
            sleep(time, WINDOW.multipliedBy(10));
            for (Held held : current.values()) {
                if (time.nanoTime() - held.since < WINDOW.toNanos()) {
                    server().revoke(held.client.namespace, held.attempt.name());
                }
            }
        }
    }

    /** A correct backend whose harness only pretends to inject one fault. */
    private static final class InjectsNothing extends BackendInterceptor {
        private final Fault fault;

        InjectsNothing(Fault fault) {
            this.fault = fault;
        }

        @Override
        Harness harness(boolean fair, boolean durable) {
            return new MemoryHarness(fair, durable, this::around) {
                @Override
                public Route route() {
                    return isClientFault(fault) ? new Healthy(super.route()) : super.route();
                }

                @Override
                public List<Injection> injections(Fault of) throws Exception {
                    return of != fault
                            ? super.injections(of)
                            : List.of(new Injection() {
                                @Override
                                public String name() {
                                    return "nothing";
                                }

                                @Override
                                public void strike(Callable<?> last) throws Exception {
                                    last.call();
                                }

                                @Override
                                public boolean hasStruck() {
                                    return false;
                                }
                            });
                }
            };
        }
    }

    /** A route that ignores all faults. */
    private record Healthy(Route route) implements Route {
        @Override
        public LockProvider provider() {
            return route.provider();
        }

        @Override
        public LockOptions.Builder options() {
            return route.options();
        }

        @Override
        public void hold() {}

        @Override
        public void cut() {}

        @Override
        public void delay(Duration each) {}

        @Override
        public void dropNextReply() {}

        @Override
        public void delayNextRequest() {}

        @Override
        public void deliver() {}
    }
}
