package dev.holdfast.lock.tck.internal.report;

import dev.holdfast.lock.Property;
import dev.holdfast.lock.tck.internal.catalog.SkipReason;
import dev.holdfast.lock.tck.internal.history.CheckHistory;
import dev.holdfast.lock.tck.internal.history.Evidence;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * The result of one check.
 *
 * @param reason the reason for a skip; otherwise null
 * @param detail the failure message, or the explanation of a skip
 * @param millis the duration of the check
 * @param violated the properties that a failure shows to be violated
 * @param finding the kind and the parts of a failure; not used for other outcomes
 * @param history the recorded history of a failed check; otherwise empty
 */
public record CheckResult(
        Outcome outcome,
        @Nullable SkipReason reason,
        String detail,
        long millis,
        Set<Property> violated,
        Finding finding,
        CheckHistory history) {
    /** Creates a result without violated properties. */
    public CheckResult(Outcome outcome, @Nullable SkipReason reason, String detail, long millis) {
        this(outcome, reason, detail, millis, Set.of());
    }

    /** Creates a result without a history. */
    public CheckResult(
            Outcome outcome, @Nullable SkipReason reason, String detail, long millis, Set<Property> violated) {
        this(
                outcome,
                reason,
                detail,
                millis,
                violated,
                new Finding(Finding.Kind.VIOLATION, List.of(), detail),
                CheckHistory.EMPTY);
    }

    /** Returns the safety violations in the history, strongest first. */
    public List<Evidence> evidence() {
        return history.violations();
    }

    /** Returns whether an operation failed or was late, without any evidence against safety. */
    public boolean isLivenessFailure() {
        return violated.equals(Set.of(Property.PROGRESS));
    }

    boolean isTimeout() {
        return finding.kind() == Finding.Kind.TIMEOUT;
    }

    boolean isSetupProblem() {
        return finding.kind() == Finding.Kind.SETUP;
    }

    boolean isPassed() {
        return outcome == Outcome.PASSED;
    }

    boolean isFailure() {
        return outcome == Outcome.FAILED || outcome == Outcome.ABORTED;
    }

    public enum Outcome {
        PASSED,
        FAILED,
        SKIPPED,
        /** Ended by a JUnit assumption from outside the TCK. Fails the run. */
        ABORTED,
        /** Hidden, disabled or filtered out. Fails the run. */
        MISSING;

        @Override
        public String toString() {
            return name().toLowerCase(Locale.ROOT);
        }
    }
}
