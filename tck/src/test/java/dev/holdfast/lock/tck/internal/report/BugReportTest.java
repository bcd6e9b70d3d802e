package dev.holdfast.lock.tck.internal.report;

import static dev.holdfast.lock.tck.internal.report.Reports.LOCK;
import static dev.holdfast.lock.tck.internal.report.Reports.MILLI;
import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.lock.Fencing;
import dev.holdfast.lock.Property;
import dev.holdfast.lock.tck.internal.history.CheckHistory;
import dev.holdfast.lock.tck.internal.history.LeaseRecord;
import dev.holdfast.lock.tck.internal.history.LockId;
import dev.holdfast.lock.tck.internal.report.Event.Kind;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.OptionalLong;
import java.util.Set;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class BugReportTest {
    private static final List<Event> EVENTS = List.of(
            event(1, "", Kind.NOTE, "a release sends 2 requests"),
            event(5, "A", Kind.BUSY, "found " + LOCK + "0 busy"),
            event(10, "A", Kind.GRANTED, "acquired " + LOCK),
            event(12, "D", Kind.CUT, "is partitioned from the servers"),
            event(15, "", Kind.FAULT, "the servers are paused"),
            event(20, "C", Kind.NOTE, "has its delayed request delivered"),
            event(30, "B", Kind.GRANTED, "acquired " + LOCK),
            new Event(110 * MILLI, 110 * MILLI, "B", Kind.LOST, "b", OptionalLong.of(8), "lost " + LOCK));

    private static Event event(long ms, String source, Kind kind, String text) {
        return Event.of(ms * MILLI, ms * MILLI, source, kind, text);
    }

    private static BugReport bug(CheckResult result, List<Event> events) {
        ConditionLog trials = new ConditionLog();
        trials.requestDelayed(LOCK, true);
        trials.setDelayedClient(LOCK, "C");
        return BugReport.of(
                new Failure(Reports.check("G8_releaseRacesWithExpiry"), result, trials),
                events,
                Map.of("C", List.of("DEL <b>" + LOCK), "A", List.of("PING")),
                Map.of("tck", "1.0"),
                "run again");
    }

    @Test
    void leadsWithTheEvidenceAndShowsOnlyItsLock() {
        assertThat(bug(Reports.twoHolders("on tck-a-2"), EVENTS).toString())
                .startsWith(
                        "[SAFETY, mutual exclusion] Failed: A delayed release does not free the next holder's lock\n"
                                + "  evidence: two holders: ")
                .containsSubsequence(
                        "A, token 7: granted at 10.000 ms, valid until at least 50.000 ms, ended at 60.000 ms (lost: EXPIRED)",
                        "B, token 8: granted at 30.000 ms, valid until at least 110.000 ms, ended at 110.000 ms",
                        "overlap: from 30.000 ms to at least 50.000 ms",
                        "condition: timed-out request",
                        "C: DEL <b>" + LOCK,
                        "G8 is broken: rule",
                        "A acquired",
                        "the servers are paused",
                        "C has its delayed request delivered",
                        "B acquired",
                        "versions: tck: 1.0",
                        "repeat: run again")
                .doesNotContain("busy", "partitioned", "sends 2 requests", "PING", "all of them");
    }

    @Test
    void evidenceComesFromTheTrialThatTheObservationDescribes() {
        List<LeaseRecord> leases = new ArrayList<>();
        for (String lock : List.of("tck-a-8", "tck-a-88")) {
            leases.add(LeaseRecord.of(LockId.of(lock), "A", "a", OptionalLong.empty(), 0, 1, 50));
            leases.add(LeaseRecord.of(LockId.of(lock), "B", "b", OptionalLong.empty(), 2, 3, 50));
        }
        CheckResult result = new CheckResult(
                CheckResult.Outcome.FAILED,
                null,
                "",
                1,
                Set.of(Property.EXCLUSION),
                new Finding(Finding.Kind.VIOLATION, List.of(), "B got Lease[tck-a-88, HELD]"),
                new CheckHistory(Fencing.NONE, leases, List.of(), List.of()));
        assertThat(bug(result, EVENTS).toString()).contains("left when B was granted tck-a-88 ");
    }

    @Test
    void pageMarksTheOverlapOnBothLeases() {
        String page = FailureSection.of(bug(Reports.twoHolders("late"), EVENTS), true);
        String overlap = "<span class=\"overlap\" style=\"left:20.00%;width:20.00%\">";
        assertThat(page).containsSubsequence(overlap, overlap, "DEL &lt;b&gt;", "<rect class=\"overlap\"");
    }

    @Test
    void livenessFailureShowsTheLockOfItsMessage() {
        CheckResult late = new CheckResult(
                CheckResult.Outcome.FAILED, null, "A waited for " + LOCK + "0", 1, Set.of(Property.PROGRESS));
        assertThat(bug(late, EVENTS).events()).containsExactly(EVENTS.get(1), EVENTS.get(4));
    }

    @Test
    void longHistoryIsCutAroundTheLeases() {
        List<Event> events = IntStream.range(0, 1000)
                .mapToObj(i -> event(i * 5L, "A", Kind.BUSY, "found " + LOCK + " busy"))
                .toList();
        assertThat(bug(Reports.twoHolders("late"), events).events())
                .containsAll(events.subList(2, 23))
                .hasSizeLessThan(40);
    }
}
