package dev.holdfast.lock;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.StringReader;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Properties;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Runs programs in new JVMs, whose heap fills up or is measured, or whose shutdown hook closes the client. */
class HolderProcessIT {
    @TempDir
    Path directory;

    private String run(String scenario) throws Exception {
        return run(HolderProgram.class, "24m", scenario);
    }

    private String run(Class<?> program, String heap, String scenario) throws Exception {
        Path output = directory.resolve("output");
        Process child = new ProcessBuilder(
                        Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                        "-Xmx" + heap,
                        // With this limit, JDK 25 can refuse an allocation after the program has emptied the heap.
                        "-XX:-UseGCOverheadLimit",
                        "-cp",
                        System.getProperty("java.class.path"),
                        program.getName(),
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
    void noTaskIsLostAfterAWorkerHasEndedWhileTheHeapWasFull() throws Exception {
        assertThat(run("worker ends")).contains("the next task ran");
    }

    @Test
    @Tag("smoke") // CI runs this tier on the newest JDK
    void noTaskIsLostIfAWorkerReceivesItWhileTheHeapIsFull() throws Exception {
        assertThat(run("worker receives")).contains("ran or refused");
    }

    @Test
    void aHookDoesNotWaitForABodyThatHasCalledExit() throws Exception {
        assertThat(run("exit in body")).contains("taken after closing: false");
    }

    @Test
    void aHookWaitsForAnEarlierCloseWhoseWarningIsPrinted() throws Exception {
        assertThat(run("second close")).contains("may still be running", "taken after closing: true");
    }

    @ParameterizedTest
    @ValueSource(strings = {"lock", "permits"})
    @Tag("full")
    void tenThousandAsynchronousWaitersNeedFewThreadsAndLittleHeap(String kind) throws Exception {
        Properties cost = new Properties();
        cost.load(new StringReader(run(ManyWaitersProgram.class, "64m", kind)));

        assertThat(cost).containsEntry("served", "10000");
        assertThat(Integer.parseInt(cost.getProperty("threads"))).isBetween(1, 10);
        assertThat(Integer.parseInt(cost.getProperty("bytes"))).isBetween(100, 2047);
    }
}
