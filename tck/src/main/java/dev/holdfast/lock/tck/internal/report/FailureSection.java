package dev.holdfast.lock.tck.internal.report;

import dev.holdfast.lock.Property;
import dev.holdfast.lock.tck.internal.history.Evidence;
import dev.holdfast.lock.tck.internal.history.LeaseRecord;
import java.util.List;
import java.util.Locale;

/** Renders a {@link BugReport} as HTML. */
final class FailureSection {
    private final BugReport bug;
    private final StringBuilder out = new StringBuilder();

    private FailureSection(BugReport bug) {
        this.bug = bug;
    }

    static String of(BugReport bug, boolean expanded) {
        FailureSection section = new FailureSection(bug);
        section.render(expanded);
        return section.out.toString();
    }

    private void render(boolean expanded) {
        Failure failure = bug.failure();
        add("<details class=\"check failed %s\"", failure.category());
        out.append(expanded ? " open=\"open\">" : ">");
        add("<summary><span class=\"tag\">%s</span> %s</summary>\n", failure.label(), bug.title());
        bug.evidence().ifPresent(this::leases);
        out.append("<dl class=\"facts\">\n");
        if (!bug.observation().isEmpty()) {
            add(
                    bug.observation().contains("\n")
                            ? "<dt>Observed</dt><dd><pre>%s</pre></dd>\n"
                            : "<dt>Observed</dt><dd>%s</dd>\n",
                    bug.observation());
        }
        add("<dt>Condition</dt><dd>%s</dd>\n", bug.condition().label());
        if (!bug.heldRequests().isEmpty()) {
            add("<dt>Held back</dt><dd><pre>%s</pre></dd>\n", String.join("\n", bug.heldRequests()));
        }
        add("<dt>Versions</dt><dd>%s</dd>\n", BugReport.describe(bug.versions()));
        if (!bug.command().isEmpty()) {
            add("<dt>Repeat</dt><dd><pre class=\"command\">%s</pre></dd>\n", bug.command());
        }
        out.append("</dl>\n");
        if (!bug.events().isEmpty()) {
            add("<h3>%s</h3>\n<div class=\"picture\">", bug.lock() == null ? "Events" : "Events of " + bug.lock());
            out.append(Timeline.svg(bug.events(), bug.evidence().orElse(null)))
                    .append("</div>\n<ol class=\"events\">\n");
            bug.events().forEach(event -> add("<li>%s</li>\n", event));
            out.append("</ol>\n");
        }
        bug.rules().forEach(rule -> add("<p class=\"rule\">%s</p>\n", rule));
        out.append("</details>\n");
    }

    /** Draws the two leases on a scale of their own, on which a short overlap is visible even on a narrow screen. */
    private void leases(Evidence evidence) {
        List<LeaseRecord> leases = List.of(evidence.first(), evidence.second());
        long from = Math.min(evidence.first().grantedAt(), evidence.second().grantedAt());
        long to = Math.max(LockEvents.end(evidence.first()), LockEvents.end(evidence.second()));
        long span = Math.max(1, to - from);
        long second = evidence.second().grantedAt() - from;
        add("<p class=\"evidence\">%s</p>\n<div class=\"leases\">\n", evidence);
        for (LeaseRecord lease : leases) {
            add("<p>%s</p><div class=\"track\">", BugReport.describe(evidence, lease));
            bar("unended", lease.grantedAt() - from, LockEvents.end(lease) - from, span);
            bar("valid", lease.grantedAt() - from, lease.validUntil() - from, span);
            if (evidence.property() == Property.EXCLUSION) {
                bar("overlap", second, second + evidence.overlap().toNanos(), span);
            }
            out.append("</div>\n");
        }
        add("<p class=\"scale\"><span>%s</span><span>%s</span></p>", BugReport.millis(from), BugReport.millis(to));
        BugReport.overlap(evidence).ifPresent(overlap -> add("<p class=\"overlap-key\">%s</p>", overlap));
        out.append("</div>\n");
    }

    private void bar(String kind, long from, long to, long span) {
        out.append(String.format(
                Locale.ROOT,
                "<span class=\"%s\" style=\"left:%.2f%%;width:%.2f%%\"></span>",
                kind,
                100.0 * from / span,
                100.0 * (to - from) / span));
    }

    private void add(String markup, Object... texts) {
        out.append(Html.format(markup, texts));
    }
}
