package dev.holdfast.lock.tck;

import dev.holdfast.lock.tck.internal.catalog.Check;
import dev.holdfast.lock.tck.internal.catalog.Suite;
import dev.holdfast.lock.tck.internal.report.Report;
import dev.holdfast.lock.tck.internal.runner.RepeatCommand;
import java.nio.file.Path;
import java.util.List;
import java.util.Objects;
import org.junit.platform.launcher.TestExecutionListener;

/** Runs checks on a harness as the command line does, for tests that inspect the report. */
public final class DirectRun {
    private DirectRun() {}

    /** Runs the checks of the suite whose names match the regular expression, one at a time. */
    public static Report of(Harness harness, Suite suite, String names, Path reports) {
        List<Check> checks = suite.checks().stream()
                .filter(check -> check.name().matches(names))
                .toList();
        return Objects.requireNonNull(UriTck.run(
                harness, suite, checks, false, reports, RepeatCommand.ofCaller(), new TestExecutionListener() {}));
    }
}
