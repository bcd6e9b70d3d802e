package dev.holdfast.lock.etcd;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.lock.testing.Wait;
import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

@Tag("full")
class EtcdProcessExitIT {
    @Test
    void processExitsWhenMainReturns() throws Exception {
        Process child = new ProcessBuilder(
                        Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                        "-XX:TieredStopAtLevel=1",
                        "-cp",
                        System.getProperty("java.class.path"),
                        ExitMain.class.getName(),
                        TestCluster.one().uri(),
                        "exit")
                .redirectError(ProcessBuilder.Redirect.DISCARD)
                .start();
        try (var out = child.inputReader()) {
            assertThat(out.readLine()).startsWith("held ");
            long from = Wait.TIME.nanoTime();
            assertThat(child.waitFor(10, TimeUnit.SECONDS)).isTrue();
            assertThat(Wait.since(from)).isLessThan(Wait.limit(from, Duration.ofSeconds(2)));
        } finally {
            child.destroyForcibly();
        }
        TestCluster.one().awaitContenders("exit", 0);
    }
}
