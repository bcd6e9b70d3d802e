package dev.holdfast.lock.tck.internal.report;

import dev.holdfast.lock.tck.internal.catalog.Condition;
import java.util.EnumSet;
import java.util.Set;

/**
 * A common defect of hand-written locks. A trial {@linkplain ConditionLog#suspect names one} if the step that is aimed at
 * this defect fails.
 */
public enum UsualCause {
    SHARED_HOLDER("the threads of a client share an owner ID or a pooled connection; give each acquisition its own, and"
            + " keep it until the unlock"),
    NO_OWNER_CHECK("unlock does not check the owner, or all clients have the same one; store a random owner ID, and"
            + " compare and delete in one script or statement"),
    SHARED_OWNER(
            "several acquisitions share an owner ID, such as that of a thread or a client; use a random ID for each"
                    + " acquisition, and keep it out of shared fields and maps"),
    SEPARATE_DELETE("unlock compares the owner and deletes in separate requests; do both in one script or statement"),
    CLIENT_CLOCK("the expiry depends on a client's clock; set and compare it with the server's clock"),
    ERROR_AS_GRANT(
            "tryLock takes an error for a grant; throw or return false unless the server has confirmed the grant"),
    SEPARATE_EXPIRY("the expiry is set apart from the grant; set both in one command, such as SET with NX and PX"),
    SEPARATE_TOKEN("the token is drawn apart from the grant; draw it in the script or statement that grants the lock");

    private final String text;

    UsualCause(String text) {
        this.text = text;
    }

    /** Returns the causes that fit an adapter's violations. Only a complete run can rule out the other causes. */
    static Set<UsualCause> of(Report report) {
        Set<UsualCause> causes = EnumSet.noneOf(UsualCause.class);
        if (!report.isAdapter() || report.count(CheckResult.Outcome.MISSING) > 0) {
            return causes;
        }
        report.failures().stream()
                .filter(failure ->
                        failure.evidence().isPresent() || failure.result().isLivenessFailure())
                .forEach(failure -> causes.addAll(failure.trials().suspects()));
        if (report.byCondition().with(ConditionResult.Status.FAILED).contains(Condition.NO_FAULT)) {
            // A lock that fails without a fault can fail any step.
            causes.retainAll(Set.of(SHARED_HOLDER));
        }
        // After a setup problem, the trial of the owner check may not have run.
        if (causes.contains(NO_OWNER_CHECK)
                || report.results().values().stream().anyMatch(CheckResult::isSetupProblem)) {
            causes.removeAll(Set.of(SHARED_OWNER, SEPARATE_DELETE));
        }
        return causes;
    }

    /** Returns the line that names the cause and its remedy. */
    String line() {
        return "Usual cause: " + text + ".";
    }
}
