package dev.holdfast.lock.cli.demo;

import java.io.PrintWriter;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;

/** Prints the demo's output and collects the checks that failed. */
final class DemoReport {
    private final PrintWriter out;
    private final List<String> failures = new ArrayList<>();

    DemoReport(PrintWriter out) {
        this.out = out;
    }

    void print(String format, Object... args) {
        out.println(String.format(Locale.ROOT, format, args).stripTrailing());
        out.flush();
    }

    /** Records the failure unless the check passed. Returns a marker to append to the line that shows the result. */
    String check(boolean passed, String failure) {
        if (passed) {
            return "";
        }
        failures.add(failure);
        return "  <- FAILED";
    }

    List<String> failures() {
        return failures;
    }
}
