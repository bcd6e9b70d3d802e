package dev.holdfast.lock.cli;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.lock.testing.Jvm;
import dev.holdfast.sample.ExitWithOpenClients;
import java.io.BufferedReader;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.RepeatedTest;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.io.TempDir;

/** Library threads do not delay the exit of the JVM. The TCK's check C7 shows that they do not prevent it. */
@Tag("full")
class ProcessExitIT {
    @TempDir
    private Path directory;

    @RepeatedTest(10)
    void aProcessEndsWithinTwoSecondsOfMainWithALeaseHeldAndWaitersBlocked() throws Exception {
        Path application = new JarBuilder().classes(ExitWithOpenClients.class).jar(directory, "application.jar");
        Process process = Jvm.java()
                .with(ChildJvm.main(List.of(JarBuilder.lockApi(), application), List.of(), ExitWithOpenClients.class))
                .builder()
                .redirectErrorStream(true)
                .start();
        try (BufferedReader output = process.inputReader()) {
            assertThat(output.readLine()).isEqualTo("main returns");
            assertThat(process.waitFor(2, TimeUnit.SECONDS)).isTrue();
            assertThat(process.exitValue()).isZero();
        } finally {
            process.destroyForcibly();
        }
    }
}
