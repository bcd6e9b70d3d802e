package dev.holdfast.lock.tck.internal.runner;

import dev.holdfast.lock.LockConfigurationException;
import dev.holdfast.lock.LockException;
import dev.holdfast.lock.LockTimeoutException;
import dev.holdfast.lock.LockUnavailableException;
import dev.holdfast.lock.Property;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.tck.internal.catalog.Check;
import dev.holdfast.lock.tck.internal.catalog.Rules;
import dev.holdfast.lock.tck.internal.fixture.CheckContext;
import dev.holdfast.lock.tck.internal.fixture.Violation;
import dev.holdfast.lock.tck.internal.history.CheckHistory;
import dev.holdfast.lock.tck.internal.history.ChildStalled;
import dev.holdfast.lock.tck.internal.history.Evidence;
import dev.holdfast.lock.tck.internal.history.Waiver;
import dev.holdfast.lock.tck.internal.report.CheckResult;
import dev.holdfast.lock.tck.internal.report.Finding;
import dev.holdfast.lock.tck.internal.report.MatrixCell;
import java.util.EnumSet;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Explains and labels the failure of a check. Only evidence in its history makes it a safety failure. */
public final class FailureAnalysis {
    /** Ends the search in a chain of causes that has a cycle. */
    private static final int MAX_CAUSES = 20;

    /** A driver's exceptions have no common type for a timeout. */
    private static final Pattern TIMEOUT = Pattern.compile(
            "(?i)time(d |d|-)?out(?!=)|deadline|had expired|no (response|answer)|\\bwithin\\b|\\bin time\\b");

    private static final String NOT_CHECKED = " could not be checked";

    private FailureAnalysis() {}

    /** Returns the result of a failed check, whose failure is null if only its history shows a violation. */
    static CheckResult result(Check check, CheckContext ctx, Ending ending, long millis) {
        Throwable failure = ending.failure();
        List<Evidence> evidence = ending.history().violations();
        Set<Property> violated = EnumSet.noneOf(Property.class);
        evidence.forEach(violation -> violated.add(violation.property()));
        if (failure != null && isLivenessFailure(failure, ending.unexplainedExpiry() && evidence.isEmpty())) {
            violated.add(Property.PROGRESS);
        }
        Optional<String> unknown = evidence.isEmpty() ? unknownOutcome(ctx, failure) : Optional.empty();
        Finding.Kind kind =
                unknown.isPresent() && violated.isEmpty() ? Finding.Kind.INCONCLUSIVE : kind(failure, violated);
        Finding finding = unknown.isPresent() && kind != Finding.Kind.TIMEOUT
                ? new Finding(kind, quote(check.rules(), NOT_CHECKED), describe(failure) + unknown.get())
                : finding(rules(check, violated), ending, kind);
        StringBuilder text = new StringBuilder();
        finding.rules().forEach(rule -> text.append(rule).append('\n'));
        if (failure != null) {
            text.append("  observed: ").append(finding.observation()).append('\n');
        }
        Set<Property> shown = EnumSet.noneOf(Property.class);
        for (Evidence violation : evidence) {
            if (shown.add(violation.property())) {
                text.append("  evidence: ").append(violation).append('\n');
            }
        }
        text.append("  events:\n").append(ctx.events().tail());
        return new CheckResult(
                CheckResult.Outcome.FAILED, null, text.toString(), millis, violated, finding, ending.history());
    }

    /** Returns the end of the observation if the failure may rest on an error from the servers, which breaks no rule. */
    private static Optional<String> unknownOutcome(CheckContext ctx, @Nullable Throwable failure) {
        if (failure == null) {
            return Optional.empty();
        }
        boolean serverError = cause(failure, LockUnavailableException.class).isPresent()
                || cause(failure, BackendException.class)
                        .filter(e -> e.kind() != BackendException.Kind.REFUSED)
                        .isPresent();
        return serverError
                ? Optional.of("")
                : ctx.conditions()
                        .unknownOutcomeBehind(failure)
                        .map(call -> " (the outcome of " + call + " was unknown)");
    }

    private static String describe(@Nullable Throwable failure) {
        return String.valueOf(failure instanceof AssertionError ? failure.getMessage() : failure);
    }

    private static Finding.Kind kind(@Nullable Throwable failure, Set<Property> violated) {
        if (failure != null && violated.isEmpty() && isInconclusive(failure)) {
            return Finding.Kind.INCONCLUSIVE;
        }
        boolean late = failure != null && violated.equals(Set.of(Property.PROGRESS)) && isTimeout(failure);
        return late ? Finding.Kind.TIMEOUT : Finding.Kind.VIOLATION;
    }

    /** Returns the rules of a failure, with the one to blame first. A check of the guarantee matrix has one per property. */
    private static List<String> rules(Check check, Set<Property> violated) {
        if (violated.isEmpty() || !check.rules().equals(List.of("G1", "G2", "G3"))) {
            return check.rules();
        }
        return violated.stream()
                .map(property -> switch (property) {
                    case EXCLUSION -> "G1";
                    case TOKEN_ORDER -> "G2";
                    case PROGRESS -> "G3";
                })
                .toList();
    }

    private static Finding finding(List<String> rules, Ending ending, Finding.Kind kind) {
        Throwable failure = ending.failure();
        List<Evidence> evidence = ending.history().violations();
        if (failure == null || (failure instanceof TimeLimit.Exceeded && !evidence.isEmpty())) {
            return new Finding(
                    kind,
                    quote(List.of(rule(evidence.get(0))), " is broken"),
                    failure == null ? "" : String.valueOf(failure.getMessage()));
        }
        if (kind == Finding.Kind.TIMEOUT) {
            return new Finding(
                    kind,
                    quote(rules, " was being checked when an operation timed out"),
                    failure.getMessage() + ending.stacks());
        }
        if (!(failure instanceof AssertionError
                || failure instanceof TimeLimit.Exceeded
                || failure instanceof ChildStalled)) {
            return new Finding(kind, quote(rules, ""), "an exception that the rules do not allow: " + failure);
        }
        String status = kind == Finding.Kind.INCONCLUSIVE ? NOT_CHECKED : " is broken";
        return new Finding(kind, quote(rules, status), String.valueOf(failure.getMessage()));
    }

    /** Returns a line for each rule, of which the first has the status. */
    private static List<String> quote(List<String> rules, String status) {
        return rules.stream()
                .map(rule -> rule + (rule.equals(rules.get(0)) ? status : "") + ": " + Rules.text(rule))
                .toList();
    }

    /** Returns whether a check has failed in a way that load can cause, and has seen no violation, claimed or not. */
    static boolean mayBeDueToLoad(CheckContext ctx, Ending ending) {
        Throwable failure = ending.failure();
        if (failure == null || failure instanceof TimeLimit.Exceeded || CheckExecution.isSkip(failure)) {
            return false;
        }
        boolean late = isLivenessFailure(failure, ending.unexplainedExpiry()) && isTimeout(failure);
        boolean inconclusive = cause(failure, Violation.class)
                .filter(Violation::isInconclusive)
                .isPresent();
        return (late
                        || inconclusive
                        || ctx.conditions().unknownOutcomeBehind(failure).isPresent())
                && ending.history().evidence().stream().allMatch(FailureAnalysis::isExpected)
                && ctx.cells().stream().noneMatch(MatrixCell::isViolatedClaim);
    }

    /** Returns whether the check itself has caused the evidence, as by a revocation. The verdict omits such evidence. */
    private static boolean isExpected(Evidence evidence) {
        Waiver waiver = evidence.waiver();
        return waiver != null && waiver.fault() == null;
    }

    /**
     * The state of a check after its last step and its cleanup.
     *
     * @param failure the exception that ended the check, if any
     * @param unexplainedExpiry whether a renewed lease expired without a fault, as after a stall
     * @param stacks the stacks of the check's other threads at its failure
     */
    record Ending(@Nullable Throwable failure, CheckHistory history, boolean unexplainedExpiry, String stacks) {
        Ending with(@Nullable Throwable otherFailure) {
            return new Ending(otherFailure, history, unexplainedExpiry, stacks);
        }
    }

    private static String rule(Evidence evidence) {
        if (evidence.first().shared() || evidence.second().shared()) {
            return evidence.property() == Property.EXCLUSION ? "H1" : "H3";
        }
        return evidence.property() == Property.EXCLUSION ? "E1" : "F1";
    }

    /** A check whose lease expired unexpectedly was not in the situation that its later assertions describe. */
    private static boolean isLivenessFailure(Throwable failure, boolean unexplainedExpiry) {
        return cause(failure, Violation.class)
                .map(stated -> !stated.isInconclusive())
                .orElse(failure instanceof LockUnavailableException
                        || failure instanceof LockTimeoutException
                        || failure instanceof ChildStalled
                        || unexplainedExpiry);
    }

    /** Returns whether a liveness failure is a late operation, or a lease whose renewal was late. */
    private static boolean isTimeout(Throwable failure) {
        Optional<LockException> thrown = cause(failure, LockException.class)
                .filter(e -> e instanceof LockUnavailableException || e instanceof LockTimeoutException);
        return thrown.map(e -> causes(e)
                        .anyMatch(each -> TIMEOUT.matcher(each.toString()).find()))
                .or(() -> cause(failure, Violation.class).map(Violation::isTimeout))
                .orElse(true);
    }

    /** Other exceptions than the client's come from the harness, a child process or a time limit. */
    private static boolean isInconclusive(Throwable failure) {
        return cause(failure, Violation.class).isPresent()
                || !(failure instanceof AssertionError || failure instanceof LockException);
    }

    /** Explains a failure that an incomplete or inconsistent class path has caused, or returns empty. */
    public static Optional<String> classPathProblem(Throwable failure) {
        Optional<String> problem = cause(failure, LinkageError.class)
                .map(e -> "the provider needs a class that is missing or incompatible: " + e
                        + (e.getCause() == null || e.getCause() instanceof ClassNotFoundException
                                ? ""
                                : ", caused by " + e.getCause()));
        // A client reports a LinkageError during an acquire as a configuration error without a cause.
        if (failure.getCause() instanceof LockConfigurationException e) {
            problem = problem.or(() -> Optional.ofNullable(e.getMessage()));
        }
        return problem.map(
                text -> text
                        + ". Add the provider's dependencies to the class path; on the command line, give --provider once for each jar");
    }

    /** Returns the failure or its first cause that has the given type. */
    static <T extends Throwable> Optional<T> cause(Throwable failure, Class<T> type) {
        return causes(failure).filter(type::isInstance).map(type::cast).findFirst();
    }

    private static Stream<Throwable> causes(Throwable failure) {
        return Stream.iterate(failure, Objects::nonNull, Throwable::getCause).limit(MAX_CAUSES);
    }
}
