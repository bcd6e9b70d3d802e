package dev.holdfast.compatibility;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.lock.testing.Jvm;
import java.io.BufferedReader;
import java.nio.charset.StandardCharsets;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.condition.DisabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** C2: after SIGTERM, the programs of {@link ShutdownMain} finish their work and then exit. */
@Timeout(value = 3, unit = TimeUnit.MINUTES)
@Execution(ExecutionMode.CONCURRENT)
@DisabledOnOs(value = OS.WINDOWS, disabledReason = "needs Linux or macOS for SIGTERM")
class ShutdownTest {
    @ParameterizedTest
    @CsvSource({"write, wrote", "release, releasing", "loop, stopped while HELD", "steps, stopped while HELD"})
    void workThatChecksItsLeaseFinishes(String program, String expected) throws Exception {
        Process child = Jvm.java()
                .main(ShutdownMain.class, program)
                .builder()
                .redirectError(ProcessBuilder.Redirect.INHERIT)
                .start();
        try (BufferedReader out = child.inputReader(StandardCharsets.UTF_8)) {
            assertThat(out.readLine()).isEqualTo("acquired");
            // Unlike Process.destroy, this call leaves the output open.
            child.toHandle().destroy();
            assertThat(child.waitFor(1, TimeUnit.MINUTES)).as("has exited").isTrue();
            assertThat(out.readLine()).isEqualTo(expected);
        } finally {
            child.destroyForcibly();
        }
    }
}
