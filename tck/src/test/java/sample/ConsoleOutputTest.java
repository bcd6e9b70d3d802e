package sample;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.File;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.condition.DisabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;

/** Runs subclasses of the TCK in their own JVMs, with the default logging, and reads what their author would see. */
@Timeout(120)
@DisabledOnOs(OS.WINDOWS)
@Tag("slow")
class ConsoleOutputTest {
    @TempDir
    Path directory = Path.of("");

    private record Result(int exit, String output) {}

    private Result run(String... command) throws Exception {
        ProcessBuilder builder =
                new ProcessBuilder(command).directory(directory.toFile()).redirectErrorStream(true);
        builder.environment()
                .merge(
                        "PATH",
                        System.getProperty("java.home") + "/bin",
                        (old, java) -> java + File.pathSeparator + old);
        Process process = builder.start();
        String output = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
        return new Result(process.waitFor(), output);
    }

    private Result tck(Class<?> subclass, String only) throws Exception {
        return run(
                System.getProperty("java.home") + "/bin/java",
                "-XX:TieredStopAtLevel=1",
                "-Djava.io.tmpdir=" + directory,
                "-Ddatabase.login=hunter2 \"quoted\" \\",
                "-Dholdfast.tck.only=" + only,
                "-cp",
                System.getProperty("java.class.path"),
                "dev.holdfast.lock.tck.internal.runner.TestMain",
                subclass.getName());
    }

    @Test
    void greenRunPrintsItsSummaryAndLogsToAFile() throws Exception {
        Result result = tck(SampleTckTest.class, "S6");
        assertThat(result.output()).contains("Mutual exclusion:", "not tested:").doesNotContain("\tat ", "WARNING");
        assertThat(result.exit()).isZero();
        assertThat(Files.readString(directory.resolve("target/holdfast-tck/partial/sample.SampleTckTest.log")))
                .contains("a listener that fails");
    }

    @Test
    void printedCommandRepeatsTheFailureAndHidesTheArguments() throws Exception {
        Result first = tck(SampleTest.Broken.class, "E1_secondClientIsRefused, W3");
        assertThat(first.output()).doesNotContain("hunter2");
        List<String> commands = first.output()
                .lines()
                .filter(line -> line.startsWith("  repeat: "))
                .toList();
        Result again = run("sh", "-c", commands.get(0).replace("repeat:", ""));
        assertThat(again.output()).contains("Failed: A second client cannot acquire a held lock", "0 passed, 1 failed");
        assertThat(again.exit()).isEqualTo(1);
    }
}
