package dev.holdfast.lock.tck.internal.report;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.lock.Fault;
import dev.holdfast.lock.Property;
import dev.holdfast.lock.tck.internal.catalog.Check;
import dev.holdfast.lock.tck.internal.catalog.Condition;
import dev.holdfast.lock.tck.internal.catalog.SkipReason;
import dev.holdfast.lock.tck.internal.report.CheckResult.Outcome;
import dev.holdfast.lock.tck.internal.report.ConditionResult.Status;
import dev.holdfast.lock.tck.internal.report.MatrixCell.Evidence;
import dev.holdfast.lock.tck.internal.runner.Catalog;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class ConditionVerdictTest {
    private static final Check SWEEP = Reports.check("G8_releaseRacesWithExpiry");

    private Report report;

    @BeforeEach
    void passEverything() throws Exception {
        report = Reports.passing("a.B", "one");
    }

    private Status status(Condition condition) {
        return report.byCondition().results().stream()
                .filter(result -> result.condition() == condition)
                .findAny()
                .orElseThrow()
                .status();
    }

    private void skip(Condition condition) {
        Catalog.checks().stream()
                .filter(check -> check.condition() == condition)
                .forEach(
                        check -> report.add(check, new CheckResult(Outcome.SKIPPED, SkipReason.NO_HOOK, "no hook", 0)));
    }

    private void sweepTwoLocks(boolean secondTrialPassed) {
        ConditionLog trials = new ConditionLog();
        trials.requestDelayed(Reports.LOCK, true);
        trials.requestDelayed("tck-a-2", false);
        if (secondTrialPassed) {
            trials.trialPassed("tck-a-2");
        }
        report.add(SWEEP, trials);
        report.add(SWEEP, Reports.twoHolders("late"));
    }

    @Test
    void aViolationCountsOnlyForTheConditionOfItsTrial(@TempDir Path directory) throws Exception {
        sweepTwoLocks(true);
        skip(Condition.CLIENT_CLOCK);
        assertThat(status(Condition.DELAYED_REQUEST)).isEqualTo(Status.PASSED);
        String sentence = "Safe unless a request outlives its timeout.";
        assertThat(ConsoleSummary.of(report))
                .contains("\n" + sentence + "\n")
                .containsPattern("FAILED: +timed-out request\n")
                .containsPattern("not tested: +client clock");
        assertThat(Files.readString(report.write(directory))).contains(sentence, "Not tested</a>: client clock");
        assertThat(Files.readString(directory.resolve("index.html"))).contains(sentence);
        assertThat(Files.readString(directory.resolve("a.B.json")))
                .contains(
                        "\"sentence\": \"" + sentence,
                        "{\"condition\": \"timed-out-request\", \"status\": \"failed\", \"detail\": \"two holders in ",
                        "{\"condition\": \"client-clock\", \"status\": \"not-tested\", \"detail\": \"no hook\", \"incomplete\": false}");
    }

    @Test
    void anUnfinishedTrialKeepsTheVerdictFromSayingSafe() {
        sweepTwoLocks(false);
        assertThat(status(Condition.DELAYED_REQUEST)).isEqualTo(Status.NOT_TESTED);
        assertThat(report.byCondition().sentence()).isEqualTo("Unsafe if a request outlives its timeout.");
    }

    @Test
    void aTimeoutOrAMissingCheckGivesNoVerdict() {
        assertThat(report.byCondition().sentence()).isEqualTo("Safe under every condition that was tested.");
        for (CheckResult result : List.of(
                new CheckResult(Outcome.FAILED, null, "late", 1, Set.of(Property.PROGRESS)),
                new CheckResult(Outcome.MISSING, null, "", 0))) {
            report.add(SWEEP, result);
            assertThat(status(Condition.DELAYED_REQUEST)).isEqualTo(Status.NOT_TESTED);
            assertThat(report.byCondition().sentence()).startsWith("No verdict");
        }
    }

    @Test
    void aViolationWithoutAFaultLeads() {
        sweepTwoLocks(true);
        Check plain = Reports.check("E5_contendingProcessesNeverOverlap");
        report.add(plain, Reports.twoHolders("plain"));
        assertThat(report.byCondition().sentence()).isEqualTo("Unsafe even if nothing fails.");
        assertThat(report.failures()).extracting(Failure::check).containsExactly(plain, SWEEP);
    }

    @Test
    void faultsThatAreNotClaimedOrNotInjectedDoNotPass() {
        report.add(new MatrixCell(
                Property.EXCLUSION, Fault.SERVER_RESTART, false, Evidence.WITNESSED, List.of(), "two", false));
        report.add(new MatrixCell(
                Property.TOKEN_ORDER, Fault.CLOCK_JUMP, false, Evidence.WITNESSED, List.of(), "fell", false));
        report.add(new MatrixCell(Property.EXCLUSION, Fault.FAILOVER, false, Evidence.WITNESSED, List.of(), "", true));
        report.add(new MatrixCell(Property.EXCLUSION, Fault.POWER_LOSS, true, Evidence.ARGUED, List.of(), "", false));
        assertThat(report.byCondition().sentence())
                .isEqualTo("Safe unless a server crashes or a server's clock jumps.");
        assertThat(status(Condition.SERVER_CRASH)).isEqualTo(Status.UNSAFE);
        assertThat(status(Condition.FAILOVER)).isEqualTo(Status.NOT_CLAIMED);
        assertThat(status(Condition.POWER_LOSS)).isEqualTo(Status.NOT_TESTED);
    }

    @Test
    void checksThatInjectNothingTestNoFault() {
        Catalog.checks().forEach(check -> report.add(check, new ConditionLog()));
        assertThat(report.byCondition().with(Status.PASSED)).containsExactly(Condition.NO_FAULT);
        assertThat(report.byCondition().sentence()).isEqualTo("Safe if nothing fails.");
    }

    @Test
    void combinedFaultsPassOnlyAfterTwoKindsOfFault() {
        ConditionLog log = new ConditionLog();
        report.add(Reports.check("G6_guaranteesHoldUnderRandomFaults"), log);
        log.recordInjection(Condition.CONNECTION_RESET);
        assertThat(status(Condition.COMBINED_FAULTS)).isEqualTo(Status.NOT_TESTED);
        log.recordInjection(Condition.REVOCATION);
        assertThat(status(Condition.COMBINED_FAULTS)).isEqualTo(Status.PASSED);
    }

    @Test
    void aFailureOutsideItsTrialsKeepsTheVerdictFromSayingSafe() {
        ConditionLog trials = new ConditionLog();
        trials.requestDelayed("tck-a-1", true);
        trials.requestDelayed("tck-a-2", false);
        List.of("tck-a-1", "tck-a-2").forEach(trials::trialPassed);
        report.add(SWEEP, trials);
        report.add(SWEEP, new CheckResult(Outcome.FAILED, null, "a third trial could not start", 1));
        assertThat(report.byCondition().sentence()).startsWith("No verdict");
    }

    private void becomeAdapter() {
        report.headers().remove("providerClass");
        report.setAdapter("a.B");
    }

    @Test
    void anUnfinishedCheckNarrowsTheVerdictOnAnAdapterThatPassedTheBasics() {
        becomeAdapter();
        CheckResult late = new CheckResult(Outcome.FAILED, null, "late", 1, Set.of(Property.PROGRESS));
        report.add(SWEEP, late);
        assertThat(ConsoleSummary.of(report))
                .containsPattern("^Mutual exclusion: +passed .*not judged under delayed request")
                .contains("No violation was found; not judged under delayed request.");
        assertThat(report.verdict()).isEqualTo(Verdict.BAD);

        report.add(Reports.check("L9_lateReleaseOfAnExpiredHoldChecksTheOwner"), late);
        assertThat(ConsoleSummary.of(report)).contains("Mutual exclusion:    not tested", "No verdict");
    }

    @Test
    void aCauseNeedsACompleteRunThatIsSafeWithoutFaults() {
        becomeAdapter();
        sweepTwoLocks(true);
        report.conditions(SWEEP).suspect(UsualCause.SEPARATE_DELETE);
        assertThat(ReportPage.of(report))
                .containsSubsequence("The lock failed the TCK", "FAILED", "Safe unless", "Usual cause");

        for (CheckResult other : List.of(new CheckResult(Outcome.MISSING, null, "", 0), Reports.twoHolders("plain"))) {
            report.add(Reports.check("E1_secondClientIsRefused"), other);
            assertThat(ConsoleSummary.of(report)).doesNotContain("Usual cause");
        }
    }

    @Test
    void theConsoleSaysWhyTheMachinePreventsACondition() {
        skip(Condition.CLIENT_CLOCK);
        Catalog.checks().stream()
                .filter(check -> check.condition() == Condition.POWER_LOSS)
                .forEach(check -> report.add(
                        check, new CheckResult(Outcome.SKIPPED, SkipReason.NOT_INJECTABLE, "it needs root", 0)));

        assertThat(ConsoleSummary.of(report)).contains("in this setup:\n  - power loss: it needs root\n");
    }

    @Test
    void anAdapterReportsTheSafetyProfile() {
        report.setAdapter("a.B");
        assertThat(report.header("profile")).isEqualTo("safety");
    }

    @Test
    void anAdapterPassesAServerFaultOnlyIfALeaseWasExposedToIt() {
        becomeAdapter();
        for (boolean observed : List.of(true, false)) {
            report.add(new MatrixCell(
                    Property.EXCLUSION, Fault.SERVER_RESTART, false, Evidence.WITNESSED, List.of(), "", observed));
            assertThat(status(Condition.SERVER_CRASH)).isEqualTo(observed ? Status.PASSED : Status.NOT_TESTED);
        }
    }
}
