package dev.holdfast.lock.cli.demo;

import dev.holdfast.lock.cli.text.Version;
import java.io.PrintWriter;
import java.util.List;

/** Runs the parts of {@code holdfast demo} in order and reports whether the backend passed their checks. */
public final class Demo {
    private final DemoEnvironment environment;
    private final DemoReport report;

    public Demo(DemoEnvironment environment, PrintWriter out) {
        this.environment = environment;
        this.report = new DemoReport(out);
    }

    /** Runs the demo and returns whether all checks passed. */
    public boolean run() throws InterruptedException {
        report.print("Holdfast %s demo: %s", Version.number(), environment.title());
        List<DemoClient> clients = environment.startClients("A", "B", "C");
        new ContentionScenario(environment, report).run(clients);
        new PausedHolderScenario(environment, report).run(clients.get(0), clients.get(1));
        new GuaranteeSummary(report).print(environment.client());
        report.print("");
        if (!report.failures().isEmpty()) {
            report.print("FAILED: %s.", String.join("; ", report.failures()));
            return false;
        }
        report.print(
                environment.hasFencing()
                        ? "Passed: no update was lost, tokens rose strictly, and fencing refused the late write."
                        : "Passed: no update was lost. This backend has no fencing, so late writes get through.");
        return true;
    }
}
