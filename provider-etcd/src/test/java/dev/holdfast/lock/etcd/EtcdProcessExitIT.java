package dev.holdfast.lock.etcd;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.lock.testing.Jvm;
import dev.holdfast.lock.testing.Wait;
import java.time.Duration;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

@Tag("full")
class EtcdProcessExitIT {
    @Test
    void processExitsWhenMainReturns() throws Exception {
        Process child = Jvm.java()
                .main(ExitMain.class, TestCluster.one().uri(), "exit")
                .builder()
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
