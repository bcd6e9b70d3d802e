package dev.holdfast.lock.tck.kill;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.lock.Fault;
import dev.holdfast.lock.Property;
import dev.holdfast.lock.ReleaseOutcome;
import dev.holdfast.lock.spi.AcquireAttempt;
import dev.holdfast.lock.spi.AcquireResult;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.HoldState;
import dev.holdfast.lock.spi.LockBackend.Observed;
import dev.holdfast.lock.tck.DirectRun;
import dev.holdfast.lock.tck.FaultCheck;
import dev.holdfast.lock.tck.MemoryHarness;
import dev.holdfast.lock.tck.internal.catalog.Category;
import dev.holdfast.lock.tck.internal.catalog.Check;
import dev.holdfast.lock.tck.internal.catalog.Condition;
import dev.holdfast.lock.tck.internal.catalog.Profile;
import dev.holdfast.lock.tck.internal.report.CheckResult;
import dev.holdfast.lock.tck.internal.report.ConditionResult;
import dev.holdfast.lock.tck.internal.report.ConsoleSummary;
import dev.holdfast.lock.tck.internal.report.Failure;
import dev.holdfast.lock.tck.internal.report.Headline;
import dev.holdfast.lock.tck.internal.report.Headline.Status;
import dev.holdfast.lock.tck.internal.report.MatrixCell;
import dev.holdfast.lock.tck.internal.report.Report;
import dev.holdfast.lock.tck.internal.runner.Catalog;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.OptionalLong;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Verifies that the three headlines of a report follow from what the checks observed. */
@Tag("slow")
class VerdictTest {
    @TempDir
    Path reports = Path.of("");

    private Report run(BackendInterceptor backend, String checks) {
        return DirectRun.of(backend.harness(true, true), Catalog.all(Profile.QUICK), checks, reports);
    }

    private static List<Status> statuses(Report report) {
        return report.headlines().stream().map(Headline::status).toList();
    }

    @Test
    void safetyProfileGivesACompleteVerdictOnACluster() throws Exception {
        Report report = DirectRun.of(new QuorumCluster(3).harness(true, true), Catalog.safety(), ".*", reports);
        assertThat(statuses(report))
                .as(ConsoleSummary.of(report))
                .containsExactly(Status.PASSED, Status.PASSED, Status.PASSED);
        assertThat(report.count(CheckResult.Outcome.MISSING)).isZero();
        assertThat(report.results().keySet())
                .allMatch(check -> check.category() == Category.SAFETY)
                .extracting(Check::name)
                .contains(
                        "E1_secondClientIsRefused", "F1_tokensRiseAcrossClients", "G6_guaranteesHoldUnderRandomFaults");
        assertThat(Files.readString(reports.resolve("dev.holdfast.lock.tck.UriTck.json")))
                .contains("\"profile\": \"safety\"", "\"node-loss-tolerance\": \"passed\"", "\"category\": \"safety\"");
    }

    @Test
    void partialRunPassesNothing() {
        Report report = run(new BackendInterceptor(), "E1_second.*|F1_tokensRiseAcrossClients");
        assertThat(report.count(CheckResult.Outcome.PASSED)).isEqualTo(2);
        assertThat(statuses(report)).containsOnly(Status.NOT_TESTED);
    }

    @Test
    void twoHoldersFailMutualExclusionEvenInALivenessCheck() {
        Report report = run(
                new BackendInterceptor() {
                    @Override
                    AcquireResult acquire(Client client, AcquireAttempt attempt, long deadline)
                            throws BackendException, InterruptedException {
                        return steal(client, attempt, deadline);
                    }
                },
                "E4_.*");
        assertThat(statuses(report)).containsExactly(Status.FAILED, Status.NOT_TESTED, Status.NOT_TESTED);
        assertThat(ConsoleSummary.of(report))
                .startsWith("Mutual exclusion:    FAILED")
                .contains("[SAFETY, mutual exclusion] Failed: Locks with different names");
    }

    @Test
    void expiryInBatchesIsUnsafeWithoutAFault() {
        Report report = run(new LeaseSaboteurs.BatchedExpiry(), "L1_.*");
        assertThat(ConsoleSummary.of(report))
                .contains("Unsafe even if nothing fails.", "Failed: Each of many concurrent leases")
                .contains("evidence: two holders: A had at least 100.000 ms of its lease left when B was granted");
    }

    @Test
    void lockThatExpiresOnlyWhileARivalWatchesFailsL8() {
        assertThat(run(new LeaseSaboteurs.WatchedExpiry(), "L8_dead.*").failures())
                .singleElement()
                .satisfies(failure -> {
                    assertThat(failure.result().detail())
                            .startsWith("L8 is broken")
                            .contains("new clients without a wait");
                    assertThat(failure.category()).isEqualTo(Category.LIVENESS);
                });
    }

    @Test
    void overlapBeforeAStaleUnlockIsBlamedOnThePrecedingPartition() {
        Report report = run(LeaseSaboteurs.leased(lease -> lease.dividedBy(2)), "L9_lateRelease.*");
        assertThat(report.byCondition().sentence()).isEqualTo("Unsafe if a client is partitioned.");
        assertThat(ConsoleSummary.of(report)).contains("condition: client partition");
    }

    @Test
    void overlapBeforeTheFirstFaultIsBlamedOnNoFault() {
        Report report = run(
                new BackendInterceptor() {
                    @Override
                    AcquireResult acquire(Client client, AcquireAttempt attempt, long deadline)
                            throws BackendException, InterruptedException {
                        return steal(client, attempt, deadline);
                    }
                },
                "W2_waitsEndInTimeWhenServersStopResponding");
        assertThat(report.failures()).singleElement().satisfies(failure -> {
            assertThat(failure.check().condition()).isNotEqualTo(Condition.NO_FAULT);
            assertThat(failure.condition()).isEqualTo(Condition.NO_FAULT);
        });
    }

    @Test
    void constantTokensFailOnlyTokenMonotonicity() {
        Report report = run(
                new BackendInterceptor() {
                    @Override
                    OptionalLong token(Held held) {
                        return OptionalLong.of(7);
                    }
                },
                "F1_tokensRiseAcrossClients");
        assertThat(statuses(report)).containsExactly(Status.NOT_TESTED, Status.NOT_TESTED, Status.FAILED);
    }

    @Test
    void evidenceFailsACheckWhoseOwnAssertionsPass() {
        Report report = run(new FallingTokens(), "E3_.*");
        assertThat(statuses(report)).containsExactly(Status.NOT_TESTED, Status.NOT_TESTED, Status.FAILED);
        assertThat(report.failures().get(0).result().detail())
                .startsWith("F1 is broken: ")
                .contains("evidence: tokens out of order: B was granted");
    }

    @Test
    void lossThatOnlyTheBackendInventsIsNoSafetyViolation() {
        Report report = run(
                new BackendInterceptor() {
                    @Override
                    HoldState renew(Held held, Duration lease, long deadline) {
                        return lost();
                    }
                },
                "E1_second.*|N1_.*|G1_underClient.*");
        assertThat(report.failures()).isNotEmpty().noneMatch(failure -> failure.category() == Category.SAFETY);
        assertThat(statuses(report)).containsOnly(Status.NOT_TESTED);
        assertThat(report.cells()).noneMatch(MatrixCell::isViolatedClaim);
    }

    @Test
    void overlapAfterARevocationIsNoSafetyViolation() {
        Report report = run(
                new BackendInterceptor() {
                    @Override
                    HoldState renew(Held held, Duration lease, long deadline) {
                        return new HoldState.Held(held.client.time.nanoTime());
                    }
                },
                "N4_firstRefusal.*");
        assertThat(report.failures()).singleElement().satisfies(failure -> {
            assertThat(failure.result().history().evidence()).isNotEmpty();
            assertThat(failure.result().evidence()).isEmpty();
        });
        assertThat(report.byCondition().sentence()).startsWith("No verdict");
        assertThat(statuses(report)).containsOnly(Status.NOT_TESTED);
    }

    @Test
    void faultWithoutEffectIsInconclusive() {
        Report report = DirectRun.of(
                FaultCheck.ignoring(new MemoryHarness(true), Fault.SERVER_RESTART),
                Catalog.all(Profile.QUICK),
                "G1_underServerRestart",
                reports);
        assertThat(report.failures()).extracting(Failure::label).containsExactly("inconclusive");
        assertThat(report.cell(Property.EXCLUSION, Fault.SERVER_RESTART))
                .extracting(MatrixCell::evidence)
                .isEqualTo(MatrixCell.Evidence.INCONCLUSIVE);
    }

    @Test
    void slowReleaseInASafetyCheckIsALivenessFailure() {
        Report report = run(
                new BackendInterceptor() {
                    @Override
                    ReleaseOutcome release(Held held, long deadline) throws InterruptedException {
                        sleep(held.client.time, Duration.ofMillis(600));
                        return ReleaseOutcome.UNKNOWN;
                    }
                },
                "E2_.*");
        assertThat(report.failures()).extracting(Failure::category).containsExactly(Category.LIVENESS);
        assertThat(statuses(report)).containsOnly(Status.NOT_TESTED);
    }

    @Test
    void unavailableServersAreALivenessFailure() {
        Report report = run(
                new BackendInterceptor() {
                    @Override
                    AcquireResult acquire(Client client, AcquireAttempt attempt, long deadline)
                            throws BackendException {
                        throw new BackendException(BackendException.Kind.UNAVAILABLE, "overloaded", null);
                    }
                },
                "C8_idleLocksUseNoClientMemory");
        assertThat(report.failures())
                .singleElement()
                .satisfies(failure -> assertThat(failure.result().violated()).containsExactly(Property.PROGRESS));
    }

    @Test
    void clusterThatElectsNoLeaderFailsNodeLossTolerance() {
        Report report = run(
                new QuorumCluster(3) {
                    @Override
                    boolean elects() {
                        return false;
                    }
                },
                "G4_.*MinorityIsDown");
        assertThat(statuses(report)).containsExactly(Status.NOT_TESTED, Status.FAILED, Status.NOT_TESTED);
    }

    private static class NeedsEveryNode extends QuorumCluster {
        NeedsEveryNode() {
            super(3);
        }

        @Override
        int quorum() {
            return 3;
        }
    }

    @Test
    void clusterThatGrantsNothingWithoutOneNodeIsSafeButUnavailable() {
        Report report = DirectRun.of(new NeedsEveryNode().harness(true, true), Catalog.safety(), ".*", reports);
        assertThat(statuses(report))
                .as(ConsoleSummary.of(report))
                .containsExactly(Status.PASSED, Status.FAILED, Status.PASSED);
        assertThat(report.byCondition().sentence())
                .startsWith("Safe ")
                .contains(", but unavailable if a minority of the nodes is down");
        assertThat(report.byCondition().with(ConditionResult.Status.NOT_TESTED))
                .doesNotContain(Condition.NODE_LOSS, Condition.NODE_PARTITION);
        assertThat(ConsoleSummary.of(report)).contains("G3 is broken").doesNotContain("G1 is broken");
    }

    @Test
    void outageThatOutlastsEveryLeaseSaysNothingAboutSafety() {
        QuorumCluster cluster = new NeedsEveryNode() {
            @Override
            Duration effectiveLease(Client client, Duration requested, boolean renewed) {
                return Collections.min(List.of(requested, Duration.ofSeconds(5)));
            }
        };
        Report report = run(cluster, "G4_.*MinorityIsDown");
        assertThat(report.headlines().get(0).detail()).contains("1 failed for another reason");
    }

    @Test
    void unavailableClusterThatAlsoLosesLocksIsNotCalledSafe() {
        QuorumCluster cluster = new NeedsEveryNode() {
            @Override
            void changed(Member member) {
                if (member.isReachable()) {
                    current.values().forEach(held -> server().revoke(held.client.namespace, held.attempt.name()));
                }
            }
        };
        assertThat(statuses(run(cluster, "G4_resumedMinority.*")).get(0)).isEqualTo(Status.FAILED);
    }

    @ParameterizedTest
    @CsvSource({"quick, true", "safety, true", "gate, false"})
    void storeThatLosesAGrantOnlyInALaterCrashIsFound(String profile, boolean found) {
        ExtraFaultClaim store = new ExtraFaultClaim(Fault.POWER_LOSS) {
            private int faults;

            @Override
            void damage() {
                if (++faults == 7) {
                    freeAll();
                }
            }
        };
        Report report = DirectRun.of(store.harness(true, true), Catalog.suite(profile), "G1_underPowerLoss", reports);
        assertThat(statuses(report).get(0)).isEqualTo(found ? Status.FAILED : Status.NOT_TESTED);
    }

    @Test
    void impossibleFaultIsNotReportedAsAMissingHook() {
        Report report = run(new BackendInterceptor(), "G1_underNodeLoss");
        assertThat(report.cells())
                .flatExtracting(cell -> cell.how())
                .contains("the provider declares this fault impossible here")
                .noneMatch(how -> how.contains("has no method"));
    }

    @Test
    void slowRequestsOfAClusterDoNotFailNodeLossTolerance() {
        Report report = run(
                new QuorumCluster(3) {
                    @Override
                    ReleaseOutcome release(Held held, long deadline) throws BackendException, InterruptedException {
                        super.release(held, deadline);
                        sleep(held.client.time, Duration.ofMillis(1200));
                        return ReleaseOutcome.UNKNOWN;
                    }
                },
                "G4_.*MinorityIsDown");
        assertThat(report.failures()).extracting(Failure::label).containsExactly("liveness");
        assertThat(statuses(report)).containsOnly(Status.NOT_TESTED);
    }

    @Test
    void violationUnderAnUnclaimedFaultIsReportedAlthoughItsCheckPasses() {
        Report report = run(
                new FallingTokens() {
                    @Override
                    Observed observed(Client client) {
                        return new Observed(
                                super.observed(client).effective().toBuilder()
                                        .tokenOrder(Fault.SERVER_RESTART)
                                        .build(),
                                List.of("tokens can fall after a partition"));
                    }
                },
                "L1_serverHoldsForTheWholeLease");
        assertThat(report.failures()).isEmpty();
        assertThat(report.byCondition().sentence()).isEqualTo("Unsafe if a client is partitioned.");
    }

    /** Gives each further client smaller tokens, which rise within that client. */
    private static class FallingTokens extends BackendInterceptor {
        private final AtomicLong next = new AtomicLong(1000);
        private final Map<Client, Long> first = new ConcurrentHashMap<>();

        @Override
        OptionalLong token(Held held) {
            long offset = first.computeIfAbsent(held.client, client -> next.addAndGet(-100));
            return OptionalLong.of(offset + super.token(held).orElseThrow());
        }
    }
}
