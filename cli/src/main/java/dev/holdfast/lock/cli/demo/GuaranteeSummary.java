package dev.holdfast.lock.cli.demo;

import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockGuarantees;
import dev.holdfast.lock.LockProviders;
import dev.holdfast.lock.Safety;
import dev.holdfast.lock.Scope;
import dev.holdfast.lock.cli.text.Text;
import dev.holdfast.lock.spi.LockProvider;
import java.util.Comparator;
import java.util.List;

/** Prints the demo's guarantee table: one row per provider, with the conditions beside each CORRECTNESS claim. */
final class GuaranteeSummary {
    private static final String ROW = "   %-10s %-8s %-9s %-7s %s";
    private static final int SAFETY_WIDTH = 78;

    private final DemoReport report;

    GuaranteeSummary(DemoReport report) {
        this.report = report;
    }

    /** Prints what each provider declares and, unless the client is in-memory, what its servers provide. */
    void print(LockClient client) {
        report.print("");
        report.print("3. Guarantees of the providers on the class path ('holdfast guarantees' prints the full table)");
        report.print(ROW, "backend", "fencing", "fairness", "shared", "safety");
        LockProviders.all().stream()
                .sorted(Comparator.comparing(LockProvider::scheme))
                .forEach(provider -> printRow(provider.scheme(), provider.declared(), safety(provider.declared())));
        LockGuarantees effective = client.guarantees();
        if (effective.scope() != Scope.PROCESS) {
            printRow("this URI", effective, effective.safety() + ": " + String.join("; ", client.observations()));
            client.assumptions().forEach(assumption -> report.print("   assumed: %s", assumption));
        }
        report.print("   CORRECTNESS: a resource that checks tokens is safe. EFFICIENCY: a fault can duplicate work.");
        report.print("   A fenced SQL transaction is safe with either.");
    }

    private static String safety(LockGuarantees declared) {
        return declared.safety() == Safety.CORRECTNESS && !declared.needs().isEmpty()
                ? "CORRECTNESS only with: " + String.join("; ", declared.needs())
                : declared.safety().toString();
    }

    private void printRow(String backend, LockGuarantees guarantees, String safety) {
        List<String> lines = Text.wrap(safety, SAFETY_WIDTH);
        String shared = guarantees.sharedLocks() ? "yes" : "no";
        report.print(ROW, backend, guarantees.fencing(), guarantees.fairness(), shared, lines.get(0));
        lines.stream().skip(1).forEach(line -> report.print(ROW, "", "", "", "", line));
    }
}
