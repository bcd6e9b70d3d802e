package dev.holdfast.lock.tck.internal.report;

import dev.holdfast.lock.tck.internal.catalog.Condition;
import dev.holdfast.lock.tck.internal.catalog.SkipReason;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;

/** Renders a {@link Report} as text: the headlines, the verdict by condition, the assumptions and the failures. */
public final class ConsoleSummary {
    /** The report files have the details of the others. */
    private static final int DETAILED_FAILURES = 3;

    private static final int LINE_LENGTH = 120;
    private static final int LABEL_LENGTH = 23;

    private ConsoleSummary() {}

    public static String of(Report report) {
        StringBuilder out = new StringBuilder();
        for (Headline line : report.headlines()) {
            out.append("%-20s %s (%s)\n".formatted(line.subject() + ":", line.statusText(), line.detail()));
        }
        ConditionVerdict verdict = report.byCondition();
        out.append('\n').append(verdict.sentence()).append('\n');
        UsualCause.of(report).forEach(cause -> out.append(cause.line()).append('\n'));
        conditions(out, verdict);
        obstacles(out, report, verdict);
        if (report.headers().containsKey("leaseMs")) {
            out.append("\nLease: ")
                    .append(report.header("leaseMs"))
                    .append(" ms, chosen for this machine and these servers\n");
        }
        report.notes().forEach(note -> out.append('\n').append(note).append('\n'));
        if (!report.assumptions().isEmpty()) {
            out.append("\nAssumed, not tested:\n");
            report.assumptions()
                    .forEach(assumption -> out.append("  - ").append(assumption).append('\n'));
        }
        failures(out, report);
        return out.toString();
    }

    private static void conditions(StringBuilder out, ConditionVerdict verdict) {
        for (ConditionResult.Status status : ConditionResult.Status.values()) {
            List<Condition> conditions = verdict.with(status);
            StringBuilder line = new StringBuilder("  " + status.label() + ":");
            for (int i = 0; i < conditions.size(); i++) {
                String word = conditions.get(i).label() + (i < conditions.size() - 1 ? "," : "\n");
                if (line.length() + word.length() >= LINE_LENGTH) {
                    out.append(line).append('\n');
                    line.setLength(0);
                }
                line.append(" ".repeat(Math.max(1, LABEL_LENGTH - line.length())))
                        .append(word);
            }
            out.append(conditions.isEmpty() ? "" : line);
        }
    }

    /** Gives the reason for each condition that this machine or setup has prevented. */
    private static void obstacles(StringBuilder out, Report report, ConditionVerdict verdict) {
        Set<String> reasons = report.results().values().stream()
                .filter(result -> result.reason() == SkipReason.NOT_INJECTABLE)
                .map(CheckResult::detail)
                .collect(Collectors.toSet());
        Map<String, String> prevented = new LinkedHashMap<>();
        for (ConditionResult result : verdict.results()) {
            if (reasons.contains(result.detail())) {
                prevented.merge(result.detail(), result.condition().label(), (first, next) -> first + ", " + next);
            }
        }
        out.append(prevented.isEmpty() ? "" : "\nNot testable in this setup:\n");
        prevented.forEach((reason, conditions) -> out.append("  - " + conditions + ": " + reason + "\n"));
    }

    private static void failures(StringBuilder out, Report report) {
        // Checks that failed with the same message, as after a configuration error, share one entry.
        Map<String, List<Failure>> byMessage = report.failures().stream()
                .filter(f -> !f.result().isTimeout())
                // The notes have an adapter's setup problems.
                .filter(f -> !report.isAdapter() || !f.result().isSetupProblem())
                .collect(Collectors.groupingBy(f -> f.result().detail(), LinkedHashMap::new, Collectors.toList()));
        int printed = 0;
        for (List<Failure> same : byMessage.values()) {
            BugReport bug = report.bugReport(same.get(0));
            String more = same.size() > 1 ? " (and " + (same.size() - 1) + " more checks with this message)" : "";
            out.append(printed <= DETAILED_FAILURES ? "\n" : "");
            String text = bug.toString();
            int heading = text.indexOf('\n');
            out.append(text, 0, heading).append(more);
            out.append(printed++ < DETAILED_FAILURES ? text.substring(heading) : "\n");
        }
        String timeouts = report.failures().stream()
                .filter(f -> f.result().isTimeout())
                .map(f -> "[%s] Timed out: %s: %s\n"
                        .formatted(
                                f.label(),
                                f.check().name(),
                                report.bugReport(f)
                                        .observation()
                                        .lines()
                                        .findFirst()
                                        .orElse("")))
                .collect(Collectors.joining());
        out.append(timeouts.isEmpty() ? "" : "\n" + timeouts);
    }
}
