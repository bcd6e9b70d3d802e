package dev.holdfast.lock.tck.internal.report;

import dev.holdfast.lock.Property;
import dev.holdfast.lock.tck.internal.catalog.Category;
import dev.holdfast.lock.tck.internal.catalog.Check;
import dev.holdfast.lock.tck.internal.catalog.Condition;
import dev.holdfast.lock.tck.internal.catalog.SkipReason;
import dev.holdfast.lock.tck.internal.report.MatrixCell.Evidence;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.Set;

/**
 * States whether a lock is safe under one condition: whether it keeps mutual exclusion and token order.
 *
 * @param detail the evidence for the status, or the reason why there is none
 * @param incomplete whether a safety check of this condition failed without a violation, or did not run
 */
public record ConditionResult(Condition condition, Status status, String detail, boolean incomplete) {
    /** The statuses, in report order. The lower-case names are values in the JSON report, and CSS classes. */
    public enum Status {
        /** A claim was violated. */
        FAILED("\u2718", "FAILED"),
        /** A violation was seen under a fault that the provider does not claim to survive. */
        UNSAFE("\u25b3", "unsafe, not claimed"),
        /** No violation was seen, but a free lock was not granted, although the provider claims progress. */
        UNAVAILABLE("\u25b3", "safe, unavailable"),
        PASSED("\u2714", "passed"),
        /** No violation was seen, but the provider does not claim that there can be none. */
        NOT_CLAIMED("\u00b7", "not claimed"),
        NOT_TESTED("\u2013", "not tested"),
        NOT_APPLICABLE("\u2013", "not applicable");

        private final String symbol;
        private final String label;

        Status(String symbol, String label) {
            this.symbol = symbol;
            this.label = label;
        }

        String symbol() {
            return symbol;
        }

        String label() {
            return label;
        }

        @Override
        public String toString() {
            return name().toLowerCase(Locale.ROOT).replace('_', '-');
        }
    }

    static ConditionResult of(Report report, Condition condition) {
        List<MatrixCell> cells = report.cells().stream()
                .filter(cell -> cell.property() != Property.PROGRESS
                        && condition.faults().contains(cell.fault()))
                .toList();
        return violation(report, condition, cells).orElseGet(() -> withoutViolation(report, condition, cells));
    }

    private static Optional<ConditionResult> violation(Report report, Condition condition, List<MatrixCell> cells) {
        for (Failure failure : report.failures()) {
            Optional<String> violation = failure.violationUnder(condition);
            if (violation.isPresent()) {
                String detail = violation.get() + " in \"" + failure.check().title() + "\"";
                return Optional.of(new ConditionResult(condition, Status.FAILED, detail, false));
            }
        }
        return cells.stream()
                .filter(cell -> !cell.counterExample().isEmpty() && cell.evidence() != Evidence.REFUTED)
                .map(MatrixCell::counterExample)
                .findFirst()
                .or(() -> report.unclaimedViolations().stream()
                        .filter(violation -> violation.condition() == condition)
                        .map(ConditionLog.Unclaimed::description)
                        .findFirst())
                .map(example -> new ConditionResult(condition, Status.UNSAFE, example, false));
    }

    private static ConditionResult withoutViolation(Report report, Condition condition, List<MatrixCell> cells) {
        Tally tally = new Tally(report, condition);
        if (tally.failed + tally.absent > 0) {
            return new ConditionResult(condition, Status.NOT_TESTED, tally.toString(), true);
        }
        if (tally.outages > 0) {
            return new ConditionResult(
                    condition, Status.UNAVAILABLE, "no violation was seen, but a free lock was not granted", false);
        }
        List<MatrixCell> exclusion = cells.stream()
                .filter(cell -> cell.property() == Property.EXCLUSION)
                .toList();
        if (!exclusion.isEmpty() && exclusion.stream().allMatch(cell -> cell.evidence() == Evidence.NOT_APPLICABLE)) {
            return new ConditionResult(condition, Status.NOT_APPLICABLE, "the fault is declared impossible", false);
        }
        if (tally.passed == 0 || tally.missedRace || exclusion.stream().anyMatch(MatrixCell::isUntestedClaim)) {
            String reason = tally.skips.isEmpty() ? "no check of this run creates it" : tally.skips.get(0);
            return new ConditionResult(condition, Status.NOT_TESTED, reason, false);
        }
        if (!exclusion.isEmpty() && exclusion.stream().allMatch(cell -> cell.evidence() == Evidence.NOT_TRIED)) {
            return new ConditionResult(condition, Status.NOT_TESTED, "not claimed, and not injected", false);
        }
        // The result of an adapter rests on observations alone.
        if (report.isAdapter()
                && exclusion.stream()
                        .anyMatch(cell -> cell.evidence() == Evidence.WITNESSED && !cell.underDeclared())) {
            return new ConditionResult(condition, Status.NOT_TESTED, "no lease outlasted the fault", false);
        }
        List<Property> unclaimed = cells.stream()
                .filter(cell -> cell.evidence() == Evidence.WITNESSED && !report.isAdapter())
                .map(MatrixCell::property)
                .toList();
        if (unclaimed.contains(Property.EXCLUSION)) {
            return new ConditionResult(condition, Status.NOT_CLAIMED, "no violation was seen", false);
        }
        return new ConditionResult(
                condition, Status.PASSED, tally + (unclaimed.isEmpty() ? "" : "; token order is not claimed"), false);
    }

    boolean isViolated() {
        return status == Status.FAILED || status == Status.UNSAFE;
    }

    Map<String, Object> asMap() {
        Map<String, Object> map = new LinkedHashMap<>();
        map.put("condition", condition);
        map.put("status", status);
        map.put("detail", detail);
        map.put("incomplete", incomplete);
        return map;
    }

    /** Counts the outcomes of the safety checks that create one condition. */
    private static final class Tally {
        private final List<String> skips = new ArrayList<>();
        private int passed;
        private int failed;
        private int outages;
        private int absent;
        private int withoutHook;

        /** Whether an adapter's library kept one connection. Its requests can still overtake one after a reconnect. */
        private boolean missedRace;

        Tally(Report report, Condition condition) {
            for (Check check : report.checks()) {
                ConditionLog trials = report.conditions(check);
                Set<Condition> created = trials.all().isEmpty() ? Set.of(check.condition()) : trials.all();
                CheckResult result = report.result(check);
                if (check.category() != Category.SAFETY || !created.contains(condition)) {
                    continue;
                }
                if (result == null || result.outcome() == CheckResult.Outcome.MISSING || trials.missedRace()) {
                    absent++;
                } else if (result.isPassed() && !trials.wasInjected(condition)) {
                    skips.add("\"" + check.title() + "\" passed without injecting it");
                } else if (result.isPassed() || (result.isFailure() && passedElsewhere(result, trials, condition))) {
                    passed++;
                } else if (result.isFailure() && new Failure(check, result, trials).isOutage()) {
                    outages++;
                } else if (result.isFailure()) {
                    failed++;
                } else if (result.reason() == SkipReason.NO_HOOK || result.reason() == SkipReason.NOT_INJECTABLE) {
                    withoutHook++;
                    skips.add(0, result.detail());
                } else if (report.isAdapter()
                        && condition == Condition.TIMED_OUT_REQUEST
                        && result.reason() == SkipReason.NOT_APPLICABLE
                        && check.family().equals(Check.Family.Interleaving.name())) {
                    missedRace = true;
                    skips.add(0, result.detail());
                } else {
                    skips.add(result.detail());
                }
            }
        }

        /** Returns whether the check failed only in the trials of other conditions. */
        private static boolean passedElsewhere(CheckResult result, ConditionLog trials, Condition condition) {
            return trials.allPassed(condition)
                    && (!trials.all().stream().allMatch(trials::allPassed)
                            || !result.evidence().isEmpty());
        }

        @Override
        public String toString() {
            return Headline.counts(passed, failed, absent, withoutHook);
        }
    }
}
