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
 */
public record ConditionVerdict(List<ConditionResult> results) {
    static ConditionVerdict of(Report report) {
        return new ConditionVerdict(Arrays.stream(Condition.values())
                .map(condition -> ConditionResult.of(report, condition))
                .toList());
    }

    /** Returns the conditions that have the given status. */
    public List<Condition> with(Status status) {
        return results.stream()
                .filter(result -> result.status() == status)
                .map(ConditionResult::condition)
                .toList();
    }

    /**
     * Returns the verdict in one sentence. The sentence calls a lock safe only if every safety check reached a result,
     * and it covers only the conditions that were tested.
     */
    public String sentence() {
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
        boolean complete =
                passed.contains(Condition.NO_FAULT) && results.stream().noneMatch(ConditionResult::incomplete);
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
