package dev.holdfast.lock.tck.internal.report;

import dev.holdfast.lock.Property;
import dev.holdfast.lock.tck.internal.catalog.Category;
import dev.holdfast.lock.tck.internal.catalog.Check;
import dev.holdfast.lock.tck.internal.catalog.Condition;
import dev.holdfast.lock.tck.internal.history.Evidence;
import java.util.Collection;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.Set;

/** A failed check with its result, and the conditions of its trials. */
public record Failure(Check check, CheckResult result, ConditionLog trials) {
    /**
     * Orders by severity and by the kind of evidence, and then puts the mildest condition first, because that failure is
     * the easiest to reproduce and may explain the others.
     */
    static final Comparator<Failure> STRONGEST_FIRST = Comparator.comparing(Failure::category)
            .thenComparing(failure -> failure.evidence().isEmpty())
            .thenComparing(failure -> failure.evidence().map(Evidence::kind).orElse(Evidence.Kind.TWO_HOLDERS))
            .thenComparing(Failure::condition);

    /**
     * Returns evidence of the strongest kind, if there is any. A check can have evidence from several trials, but its
     * observation describes only one of them, so the lock of that trial is preferred.
     */
    public Optional<Evidence> evidence() {
        List<Evidence> all = result.evidence();
        List<String> observedWords = List.of(result.finding().observation().split("[^\\w-]+"));
        return all.stream()
                .filter(evidence -> evidence.kind() == all.get(0).kind()
                        && observedWords.contains(evidence.lock().name()))
                .findFirst()
                .or(() -> all.stream().findFirst());
    }

    /** Returns the condition of the strongest evidence, or else that of the check. */
    public Condition condition() {
        return evidence().map(this::conditionOf).orElse(check.condition());
    }

    /** Returns the conditions of the trials that did not run to their end, or else all conditions of the check. */
    Collection<Condition> unfinished() {
        Set<Condition> all = trials.all().isEmpty() ? Set.of(check.condition()) : trials.all();
        List<Condition> failed =
                all.stream().filter(condition -> !trials.allPassed(condition)).toList();
        return failed.isEmpty() ? all : failed;
    }

    /** Names the strongest safety violation under the condition, as in {@code two holders}. */
    Optional<String> violationUnder(Condition condition) {
        if (result.evidence().isEmpty() && category() == Category.SAFETY && check.condition() == condition) {
            return Optional.of("a violation");
        }
        return result.evidence().stream()
                .filter(evidence -> conditionOf(evidence) == condition)
                .findFirst()
                .map(evidence -> ReportPage.words(evidence.kind()));
    }

    private Condition conditionOf(Evidence evidence) {
        return trials.causeOf(evidence, check);
    }

    /**
     * Classifies what was observed, which may differ from the category of the check: a safety check can time out, and
     * a liveness check can find two holders.
     */
    public Category category() {
        if (result.violated().contains(Property.EXCLUSION) || result.violated().contains(Property.TOKEN_ORDER)) {
            return Category.SAFETY;
        }
        if (result.violated().contains(Property.PROGRESS)) {
            return Category.LIVENESS;
        }
        return check.category() == Category.SAFETY ? Category.API_CONTRACT : check.category();
    }

    /** Returns whether the lock was unavailable during a node fault, and was found safe afterwards. */
    boolean isOutage() {
        return trials.wasSafetyProbedAfterOutage()
                && category() == Category.LIVENESS
                && (check.condition() == Condition.NODE_LOSS || check.condition() == Condition.NODE_PARTITION);
    }

    /** Returns the category, followed by the violated property if it is a safety property. */
    public String label() {
        if (category() == Category.SAFETY) {
            return "SAFETY, "
                    + (result.violated().contains(Property.EXCLUSION) ? "mutual exclusion" : "token monotonicity");
        }
        return switch (result.finding().kind()) {
            case INCONCLUSIVE, SETUP -> "inconclusive";
            case VIOLATION, TIMEOUT -> category().label();
        };
    }
}
