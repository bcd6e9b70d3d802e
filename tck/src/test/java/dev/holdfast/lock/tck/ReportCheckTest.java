package dev.holdfast.lock.tck;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.lock.tck.internal.catalog.Profile;
import dev.holdfast.lock.tck.internal.report.CheckResult;
import dev.holdfast.lock.tck.internal.report.JsonWriter;
import dev.holdfast.lock.tck.internal.report.Report;
import dev.holdfast.lock.tck.internal.runner.Catalog;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class ReportCheckTest {
    @TempDir
    Path reports = Path.of("");

    private String verdict(String expected) throws Exception {
        return ReportCheck.check(reports, expected);
    }

    private void write(String name, String json) throws Exception {
        Files.writeString(reports.resolve(name + ".json"), json);
    }

    @Test
    void rejectsMissingShortAndFailingReports() throws Exception {
        assertThat(verdict("a.B=1")).contains("missing");
        Report report = new Report("a.B", Catalog.all(Profile.QUICK));
        report.add(Catalog.checks().get(0), new CheckResult(CheckResult.Outcome.PASSED, null, "", 1));
        assertThat(report.write(reports)).exists();
        assertThat(verdict("a.B=1")).isEmpty();
        assertThat(verdict("a.B=2")).contains("1 checks were executed").contains("at least 2");
        for (CheckResult.Outcome outcome :
                List.of(CheckResult.Outcome.FAILED, CheckResult.Outcome.ABORTED, CheckResult.Outcome.MISSING)) {
            Report bad = new Report("a.C", Catalog.all(Profile.QUICK));
            bad.add(Catalog.checks().get(0), new CheckResult(CheckResult.Outcome.PASSED, null, "", 1));
            bad.add(Catalog.checks().get(1), new CheckResult(outcome, null, "seen", 1));
            assertThat(bad.write(reports)).exists();
            assertThat(verdict("a.C=1")).contains("1 checks " + outcome);
        }
        write("a.D", "{}");
        assertThat(verdict("a.D=0")).contains("not a report");
    }

    @Test
    void jsonWriterEscapesStrings() {
        assertThat(JsonWriter.write(Map.of("a", Arrays.asList(1, "x\"\\\n\u0001", true, null))))
                .isEqualTo("{\n  \"a\": [1, \"x\\\"\\\\\\n\\u0001\", true, null]\n}\n");
    }
}
