package dev.holdfast.lock.tck.internal.report;

import dev.holdfast.lock.tck.internal.catalog.Condition;
import dev.holdfast.lock.tck.internal.report.ConditionResult.Status;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;

/**
 * The verdict on safety under each condition.
 *
 * @param results one result for each condition, in the order of {@link Condition}
 * @param narrowable whether a check that failed without a violation only narrows the verdict, as a skipped one does
 */
public record ConditionVerdict(List<ConditionResult> results, boolean narrowable) {
    static ConditionVerdict of(Report report) {
        List<ConditionResult> results = Arrays.stream(Condition.values())
                .map(condition -> ConditionResult.of(report, condition))
                .toList();
        boolean passedBasics = results.stream()
                .filter(result ->
                        result.condition() == Condition.NO_FAULT || result.condition() == Condition.STALE_UNLOCK)
                .allMatch(result -> result.status() == Status.PASSED);
        return new ConditionVerdict(
                results, report.isAdapter() && passedBasics && report.count(CheckResult.Outcome.MISSING) == 0);
    }

    /** Returns the conditions that have the given status. */
    public List<Condition> with(Status status) {
        return results.stream()
                .filter(result -> result.status() == status)
                .map(ConditionResult::condition)
                .toList();
    }

    /**
     * Returns the verdict in one sentence. The sentence covers only the conditions that were tested. It calls a lock
     * safe only if every safety check reached a result.
     */
    public String sentence() {
        String safety = safety();
        List<Condition> outages = with(Status.UNAVAILABLE);
        return outages.isEmpty() || !safety.startsWith("Safe")
                ? safety
                : safety.replaceFirst("\\.$", ", but unavailable if ") + alternatives(outages) + ".";
    }

    private String safety() {
        List<Condition> violated = new ArrayList<>(results.stream()
                .filter(ConditionResult::isViolated)
                .map(ConditionResult::condition)
                .toList());
        if (violated.contains(Condition.NO_FAULT)) {
            return "Unsafe even if nothing fails.";
        }
        if (violated.contains(Condition.DELAYED_REQUEST)) {
            // A request that outlives its timeout is delayed too.
            violated.remove(Condition.TIMED_OUT_REQUEST);
        }
        List<Condition> passed = with(Status.PASSED);
        List<String> unjudged = results.stream()
                .filter(ConditionResult::incomplete)
                .map(result -> result.condition().label())
                .toList();
        if (narrowable && !unjudged.isEmpty()) {
            return (violated.isEmpty() ? "No violation was found" : "Unsafe if " + alternatives(violated))
                    + "; not judged under " + String.join(", ", unjudged) + ".";
        }
        boolean complete = passed.contains(Condition.NO_FAULT) && unjudged.isEmpty();
        if (!violated.isEmpty()) {
            return (complete ? "Safe unless " : "Unsafe if ") + alternatives(violated) + ".";
        }
        if (!complete) {
            return "No verdict: no violation was found, but some safety checks did not reach a result.";
        }
        if (passed.size() == 1) {
            return "Safe if nothing fails.";
        }
        return with(Status.NOT_CLAIMED).isEmpty()
                ? "Safe under every condition that was tested."
                : "Safe under every claimed condition that was tested.";
    }

    private static String alternatives(List<Condition> conditions) {
        List<String> clauses = conditions.stream().map(Condition::clause).toList();
        int last = clauses.size() - 1;
        return last == 0 ? clauses.get(0) : String.join(", ", clauses.subList(0, last)) + " or " + clauses.get(last);
    }
}
