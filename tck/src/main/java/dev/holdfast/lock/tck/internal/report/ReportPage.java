package dev.holdfast.lock.tck.internal.report;

import dev.holdfast.lock.Fault;
import dev.holdfast.lock.Property;
import dev.holdfast.lock.tck.internal.catalog.Check;
import dev.holdfast.lock.tck.internal.catalog.Condition;
import dev.holdfast.lock.tck.internal.catalog.Rules;
import dev.holdfast.lock.tck.internal.catalog.SkipReason;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.EnumMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/** Renders a {@link Report} as a self-contained HTML page. */
public final class ReportPage {
    private final Report report;
    private final StringBuilder out = new StringBuilder();

    private ReportPage(Report report) {
        this.report = report;
    }

    public static String of(Report report) {
        ReportPage page = new ReportPage(report);
        page.render();
        return page.out.toString();
    }

    private void render() {
        String title = report.header("provider") + ", " + report.header("configuration");
        begin(out, title);
        add("<header><p class=\"home\"><a href=\"%s\">Holdfast TCK</a></p><h1>%s</h1>", IndexPage.FILE, title);
        if (report.verdict() == Verdict.BAD) {
            verdict();
            headlines();
            sentence();
        } else {
            sentence();
            headlines();
            verdict();
        }
        add(
                "<p class=\"about\">%s, %s profile, %s, %s clock</p>",
                report.header("testClass"),
                report.header("profile"),
                formatDuration((Long) report.headers().getOrDefault("millis", 0L)),
                report.header("clock"));
        add("<p class=\"about\">%s</p></header>", BugReport.describe(report.versions()));
        out.append("<main>\n");
        report.notes().forEach(note -> add("<pre>%s</pre>\n", note));
        failures();
        conditions();
        untested();
        matrix();
        counterExamples();
        guarantees();
        checks();
        out.append("</main></body></html>\n");
    }

    public static void begin(StringBuilder out, String title) {
        out.append("<!DOCTYPE html>\n<html lang=\"en\"><head><meta charset=\"utf-8\"/>\n")
                .append("<meta name=\"viewport\" content=\"width=device-width, initial-scale=1\"/>\n")
                .append("<title>")
                .append(Html.escape(title))
                .append("</title>\n<style>\n")
                .append(style())
                .append("</style></head><body>\n");
    }

    private static String style() {
        try (InputStream in =
                Objects.requireNonNull(ReportPage.class.getResourceAsStream("report.css"), "report.css")) {
            return new String(in.readAllBytes(), StandardCharsets.UTF_8);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private void sentence() {
        ConditionVerdict verdict = report.byCondition();
        add("<p class=\"sentence\">%s</p>", verdict.sentence());
        UsualCause.of(report).forEach(cause -> add("<p>%s</p>", cause.line()));
        List<Condition> untested = verdict.with(ConditionResult.Status.NOT_TESTED);
        if (!untested.isEmpty()) {
            add(
                    "<p class=\"about\"><a href=\"#conditions\">Not tested</a>: %s.</p>",
                    String.join(", ", untested.stream().map(Condition::label).toList()));
        }
    }

    private void conditions() {
        out.append("<section id=\"conditions\"><h2>Safety by condition</h2>\n<table class=\"conditions\"><tbody>\n");
        report.byCondition().results().stream()
                .sorted(Comparator.comparing(ConditionResult::status))
                .forEach(result -> add(
                        "<tr class=\"%s\"><th>%s<small>%s</small></th><td class=\"status\">%s %s</td><td>%s</td></tr>\n",
                        result.status(),
                        result.condition().label(),
                        result.condition().clause(),
                        result.status().symbol(),
                        result.status().label(),
                        result.detail()));
        out.append("</tbody></table></section>\n");
    }

    private void headlines() {
        out.append("<ul class=\"headlines\">");
        for (Headline line : report.headlines()) {
            add(
                    "<li class=\"%s\"><b>%s %s: %s</b> <span>%s</span></li>",
                    line.status(), line.status().symbol(), line.subject(), line.statusText(), line.detail());
        }
        out.append("</ul>\n");
    }

    private void failures() {
        List<Failure> failures = report.failures();
        if (failures.isEmpty()) {
            return;
        }
        out.append("<section><h2>Failures</h2>\n");
        for (Failure failure : failures) {
            // Only the first failure is expanded, so that the list stays readable.
            out.append(FailureSection.of(
                    report.bugReport(failure),
                    failure.check().equals(failures.get(0).check())));
        }
        out.append("</section>\n");
    }

    private void untested() {
        List<String> claims = report.cells().stream()
                .filter(MatrixCell::isUntestedClaim)
                .map(cell -> cell.label() + ": " + String.join("; ", cell.how()))
                .toList();
        section("Claimed, but not tested", claims);
        section("Assumed, not tested", report.assumptions());
    }

    private void section(String title, List<String> items) {
        if (!items.isEmpty()) {
            add("<section><h2>%s</h2>\n", title);
            list(items);
            out.append("</section>\n");
        }
    }

    private void verdict() {
        Map<CheckResult.Outcome, Integer> counts = new EnumMap<>(CheckResult.Outcome.class);
        for (CheckResult.Outcome outcome : CheckResult.Outcome.values()) {
            counts.put(outcome, report.count(outcome));
        }
        Verdict verdict = report.verdict();
        List<String> words = new ArrayList<>();
        counts.forEach((outcome, count) -> {
            if (count > 0 || outcome == CheckResult.Outcome.FAILED) {
                words.add(count + " " + outcome);
            }
        });
        add(
                "<p class=\"verdict %s\"><b>%s %s</b> %s</p>",
                verdict, verdict.symbol(), verdict.words(), String.join(", ", words));
        Map<SkipReason, Integer> reasons = new EnumMap<>(SkipReason.class);
        report.results().values().stream()
                .map(CheckResult::reason)
                .filter(Objects::nonNull)
                .forEach(reason -> reasons.merge(reason, 1, Integer::sum));
        if (!reasons.isEmpty()) {
            List<String> why = new ArrayList<>();
            reasons.forEach((reason, count) -> why.add(count + " " + words(reason)));
            add("<p class=\"about\">Skipped: %s.</p>", String.join(", ", why));
        }
    }

    private void matrix() {
        if (report.cells().isEmpty()) {
            return;
        }
        out.append("<section><h2>Guarantees by fault</h2>\n<table class=\"matrix\"><thead><tr><th>fault</th>");
        for (Property property : Property.values()) {
            add("<th>%s</th>", words(property));
        }
        out.append("</tr></thead><tbody>\n");
        for (Fault fault : Fault.values()) {
            add("<tr><th>%s</th>", words(fault));
            for (Property property : Property.values()) {
                MatrixCell cell = report.cell(property, fault);
                if (cell == null) {
                    out.append("<td class=\"none\"></td>");
                } else {
                    cell(cell);
                }
            }
            out.append("</tr>\n");
        }
        out.append("</tbody></table>\n<dl class=\"legend\">");
        for (MatrixCell.Evidence evidence : MatrixCell.Evidence.values()) {
            add(
                    "<div><dt class=\"%s\">%s %s</dt><dd>%s</dd></div>",
                    evidence, evidence.symbol(), words(evidence), evidence.meaning());
        }
        out.append("</dl></section>\n");
    }

    private void cell(MatrixCell cell) {
        List<String> details = new ArrayList<>(cell.how());
        if (!cell.counterExample().isEmpty()) {
            details.add("Counterexample: " + cell.counterExample());
        }
        add("<td class=\"%s%s\">", cell.evidence(), cell.counterExample().isEmpty() ? "" : " seen");
        String label = cell.evidence().symbol() + " " + cell.verdict();
        if (details.isEmpty()) {
            add("%s", label);
        } else {
            add("<details><summary>%s</summary>", label);
            list(details);
            out.append("</details>");
        }
        out.append("</td>");
    }

    private void counterExamples() {
        List<String> violations = new ArrayList<>();
        List<String> underDeclared = new ArrayList<>();
        for (MatrixCell cell : report.cells()) {
            String label = cell.label();
            if (!cell.counterExample().isEmpty()) {
                violations.add(label + ": " + cell.counterExample());
            } else if (cell.underDeclared()) {
                underDeclared.add(label);
            }
        }
        section("Violations observed", violations);
        if (!underDeclared.isEmpty()) {
            out.append("<section><h2>Not claimed, no violation observed</h2>\n")
                    .append("<p>No counterexample was found under these faults. That is not a proof.</p>\n");
            list(underDeclared);
            out.append("</section>\n");
        }
    }

    private void guarantees() {
        if (!(report.headers().get("declared") instanceof Map<?, ?> declared)
                || !(report.headers().get("effective") instanceof Map<?, ?> effective)) {
            return;
        }
        out.append("<section><h2>Guarantees</h2>\n<table class=\"guarantees\"><thead><tr><th></th><th>declared</th>")
                .append("<th>effective on these servers</th></tr></thead><tbody>\n");
        declared.forEach((name, value) -> {
            String now = display(effective.get(name));
            add(
                    "<tr><th>%s</th><td>%s</td><td class=\"%s\">%s</td></tr>\n",
                    words(String.valueOf(name).replaceAll("(?=[A-Z])", " ")),
                    display(value),
                    now.equals(display(value)) ? "same" : "other",
                    now);
        });
        out.append("</tbody></table>\n");
        if (report.headers().get("observations") instanceof Collection<?> observations && !observations.isEmpty()) {
            out.append("<h3>Server observations</h3>\n");
            list(observations.stream().map(String::valueOf).toList());
        }
        out.append("</section>\n");
    }

    private static String display(@Nullable Object value) {
        if (value instanceof Collection<?> many) {
            return many.isEmpty()
                    ? "\u2013"
                    : String.join(", ", many.stream().map(v -> words(v)).toList());
        }
        return String.valueOf(value);
    }

    private void checks() {
        out.append("<section><h2>Checks</h2>\n");
        Map<String, List<Check>> families = new LinkedHashMap<>();
        for (Check check : report.checks()) {
            families.computeIfAbsent(check.family(), f -> new ArrayList<>()).add(check);
        }
        families.forEach((family, checks) -> {
            long passed = checks.stream()
                    .map(report::result)
                    .filter(r -> r != null && r.outcome() == CheckResult.Outcome.PASSED)
                    .count();
            out.append("<details class=\"family\">");
            add(
                    "<summary>%s <small>%d of %d passed</small></summary>\n",
                    words(family.replaceAll("(?<=[a-z])(?=[A-Z])", " ")), passed, checks.size());
            checks.forEach(this::check);
            out.append("</details>\n");
        });
        out.append("</section>\n");
    }

    private void check(Check check) {
        CheckResult result = report.result(check);
        if (result == null) {
            return;
        }
        add(
                "<details class=\"check %s\"><summary>%s %s <small>%s, %s</small></summary>\n",
                result.outcome(),
                symbol(result.outcome()),
                check.title(),
                check.category().label(),
                result.reason() == null ? formatDuration(result.millis()) : words(result.reason()));
        if (result.isFailure()) {
            out.append("<p class=\"rule\">See the list of failures.</p></details>\n");
        } else {
            details(check, result);
        }
    }

    /** Appends the rules, message and timeline of a check, and closes its {@code details} element. */
    private void details(Check check, CheckResult result) {
        add("<p class=\"rule\"><code>%s</code></p>", check.name());
        for (String rule : check.rules()) {
            add("<p class=\"rule\"><b>%s</b> %s</p>", rule, Rules.text(rule));
        }
        if (!result.detail().isEmpty()) {
            add("<pre>%s</pre>\n", result.detail());
        }
        List<Event> events = report.events(check);
        String lanes = Timeline.svg(events);
        if (!lanes.isEmpty()) {
            out.append("<div class=\"picture\">").append(lanes).append("</div>\n");
            out.append("<details><summary>events</summary><ol class=\"events\">\n");
            events.forEach(event -> add("<li>%s</li>\n", event.toString()));
            out.append("</ol></details>\n");
        }
        out.append("</details>\n");
    }

    private static String symbol(CheckResult.Outcome outcome) {
        return switch (outcome) {
            case PASSED -> "\u2714";
            case SKIPPED -> "\u2013";
            default -> "\u2718";
        };
    }

    private void list(List<String> items) {
        out.append("<ul>");
        items.forEach(item -> add("<li>%s</li>", item));
        out.append("</ul>\n");
    }

    public static String words(Object constant) {
        return String.valueOf(constant)
                .toLowerCase(Locale.ROOT)
                .replace('_', ' ')
                .replace('-', ' ');
    }

    private static String formatDuration(long millis) {
        return millis < 1000 ? millis + " ms" : String.format(Locale.ROOT, "%.1f s", millis / 1e3);
    }

    /** Appends markup, escaping the format arguments. */
    private void add(String markup, Object... texts) {
        out.append(Html.format(markup, texts));
    }
}
