package dev.holdfast.lock;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Runs {@link HolderProgram} in new JVMs, whose heap fills up or whose shutdown hook closes the client. */
class HolderProcessIT {
    @TempDir
    Path directory;

    private String run(String scenario) throws Exception {
        Path output = directory.resolve("output");
        Process child = new ProcessBuilder(
                        Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                        "-Xmx24m",
                        "-cp",
                        System.getProperty("java.class.path"),
                        HolderProgram.class.getName(),
                        scenario)
                .redirectErrorStream(true)
                .redirectOutput(output.toFile())
                .start();
        try {
            assertThat(child.waitFor(2, TimeUnit.MINUTES))
                    .as(Files.readString(output))
                    .isTrue();
        } finally {
            child.destroyForcibly();
        }
        return Files.readString(output);
    }

    @Test
    void aClientRecoversFromAHeapThatFillsBeforeItsFirstRenewal() throws Exception {
        assertThat(run("full heap")).contains("told or held", "renewed", "group is free");
    }

    @Test
    void aHookDoesNotWaitForABodyThatHasCalledExit() throws Exception {
        assertThat(run("exit in body")).contains("taken after closing: false");
    }

    @Test
    void aHookWaitsForAnEarlierCloseWhoseWarningIsPrinted() throws Exception {
        assertThat(run("second close")).contains("is still running", "taken after closing: true");
    }
}
