package dev.holdfast.lock.tck.internal.report;

import dev.holdfast.lock.Fencing;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockGuarantees;
import dev.holdfast.lock.Property;
import dev.holdfast.lock.tck.MemoryHarness;
import dev.holdfast.lock.tck.Route;
import dev.holdfast.lock.tck.internal.catalog.Check;
import dev.holdfast.lock.tck.internal.catalog.Condition;
import dev.holdfast.lock.tck.internal.catalog.Profile;
import dev.holdfast.lock.tck.internal.history.CheckHistory;
import dev.holdfast.lock.tck.internal.history.LeaseRecord;
import dev.holdfast.lock.tck.internal.history.LockId;
import dev.holdfast.lock.tck.internal.runner.Catalog;
import java.util.List;
import java.util.Map;
import java.util.OptionalLong;
import java.util.Set;

/** Builds reports and results without running checks. */
final class Reports {
    static final long MILLI = 1_000_000;
    static final String LOCK = "tck-a-1";

    private Reports() {}

    static Report empty(String testClass, String configuration) throws Exception {
        Report report = new Report(testClass, Catalog.all(Profile.QUICK));
        try (MemoryHarness harness = new MemoryHarness(true) {
                    @Override
                    public String configuration() {
                        return configuration;
                    }
                };
                Route route = harness.route();
                LockClient client = harness.testClock()
                        .open(route.provider(), route.options().build())) {
            report.setProvider(harness, "memory", "some.Provider", true);
            LockGuarantees claims = client.guarantees();
            report.setGuarantees(claims, claims, List.of("seen: " + configuration));
        }
        return report;
    }

    static Report passing(String testClass, String configuration) throws Exception {
        Report report = empty(testClass, configuration);
        ConditionLog everyFault = new ConditionLog();
        List.of(Condition.values()).forEach(everyFault::recordInjection);
        for (Check check : Catalog.checks()) {
            report.add(check, new CheckResult(CheckResult.Outcome.PASSED, null, "", 1));
            report.add(check, everyFault);
        }
        report.cells().stream()
                .filter(MatrixCell::claimed)
                .forEach(cell -> report.add(new MatrixCell(
                        cell.property(), cell.fault(), true, MatrixCell.Evidence.TESTED, List.of(), "", false)));
        return report;
    }

    static Check check(String name) {
        return Catalog.checks().stream()
                .filter(check -> check.matches(name))
                .findFirst()
                .orElseThrow();
    }

    /** Returns a failure in which A holds {@link #LOCK} from 10 to 50 ms, and B from 30 to 110 ms. */
    static CheckResult twoHolders(String observation) {
        List<LeaseRecord> leases = List.of(
                new LeaseRecord(
                        LockId.of(LOCK),
                        "A",
                        "a",
                        false,
                        OptionalLong.of(7),
                        0,
                        10 * MILLI,
                        50 * MILLI,
                        Map.of(),
                        new LeaseRecord.End(60 * MILLI, "lost: EXPIRED")),
                LeaseRecord.of(LockId.of(LOCK), "B", "b", OptionalLong.of(8), 20 * MILLI, 30 * MILLI, 110 * MILLI));
        CheckHistory history = new CheckHistory(Fencing.ORDERED, leases, List.of(), List.of());
        Finding finding = new Finding(Finding.Kind.VIOLATION, List.of("G8 is broken: rule"), observation);
        String detail = observation + "\n  events: all of them";
        return new CheckResult(
                CheckResult.Outcome.FAILED, null, detail, 1, Set.of(Property.EXCLUSION), finding, history);
    }
}
