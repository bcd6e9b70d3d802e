package dev.holdfast.lock.cli.process;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import dev.holdfast.lock.cli.Processes;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.condition.DisabledOnOs;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;

/** The cases that {@code KilledRunIT} cannot place. Closing the pipe has the same effect as the death of the JVM. */
@Timeout(60)
class WatcherTest {
    @TempDir
    private Path directory;

    private Process startBehindGate(Watcher watcher, String script) throws Exception {
        return new ProcessBuilder(Shell.command(watcher.gate() + script))
                .directory(directory.toFile())
                .start();
    }

    @Test
    @EnabledOnOs(value = OS.LINUX, disabledReason = "needs Linux, for /proc")
    void theProgramNeverRunsIfTheJvmDiesBeforeTheWatcherKnowsIt() throws Exception {
        Watcher watcher = Watcher.start(true);
        Process program = startBehindGate(watcher, "touch ran");
        watcher.trigger();
        assertThat(program.waitFor()).isEqualTo(Shell.NOT_EXECUTABLE);
        assertThat(directory.resolve("ran")).doesNotExist();
    }

    @Test
    @DisabledOnOs(value = OS.WINDOWS, disabledReason = "needs Linux or macOS for /bin/sh")
    void killsTheTreeOnASystemWithoutProcAndSetsid() throws Exception {
        Process lookup = new ProcessBuilder("sh", "-c", "command -v ps && command -v pgrep").start();
        assumeTrue(lookup.waitFor() == 0, "needs Linux with procps, or macOS");
        Watcher watcher = Watcher.start(false);
        Process program = startBehindGate(watcher, "(sleep 300 & echo $! >grandchild; wait) & wait");
        watcher.watch(program.pid());
        long grandchild = Processes.pid(directory.resolve("grandchild"));
        watcher.trigger();
        assertThat(program.waitFor()).isEqualTo(128 + 9);
        Processes.awaitEnd(grandchild);
    }
}
