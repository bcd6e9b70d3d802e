package dev.holdfast.lock.tck.nodes;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import dev.holdfast.lock.tck.MissingHook;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Starts {@link Servers} in a JVM whose machine cannot provide a disk in the usual way. */
@Tag("full")
@Timeout(120)
class DiskToolsIT {
    @BeforeEach
    void requireDisks() {
        String reason = Disk.unavailableReason();
        assumeTrue(reason.isEmpty(), reason);
    }

    @Test
    void findsProgramsOutsideThePath() throws IOException {
        assertThat(losePowerAfter("PATH=/usr/bin:/bin")).contains("the power is cut");
    }

    @Test
    void missingMkfsSkipsPowerLoss() throws IOException {
        assertThat(losePowerAfter("mount --bind /dev/null /sbin/mkfs.ext4", "unshare", "--mount"))
                .contains("skipped: ", "mkfs.ext4; install e2fsprogs");
    }

    @Test
    void failedMountSkipsPowerLoss(@TempDir Path directory) throws IOException {
        Files.createSymbolicLink(directory.resolve("mount"), Path.of("/bin/false"));
        assertThat(losePowerAfter("PATH='" + directory + "':$PATH")).contains("skipped: ", "the right to mount");
    }

    @Test
    void engineOnAnotherHostSkipsPowerLoss() throws IOException {
        assertThat(losePowerAfter("hostname elsewhere", "unshare", "--uts"))
                .contains("skipped: ", "a local Docker engine");
    }

    private static String losePowerAfter(String shellCommand, String... wrapper) throws IOException {
        List<String> command = new ArrayList<>(List.of(wrapper));
        command.addAll(List.of("sh", "-c", shellCommand + " && exec \"$@\"", "sh"));
        command.add(Path.of(System.getProperty("java.home"), "bin", "java").toString());
        command.addAll(List.of("-cp", System.getProperty("java.class.path"), Child.class.getName()));
        Process child = new ProcessBuilder(command).redirectErrorStream(true).start();
        return new String(child.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
    }

    static final class Child {
        public static void main(String[] args) throws IOException {
            try (Servers redis = Servers.redis(1)) {
                try {
                    redis.nodes().get(0).losePower();
                    System.out.println("the power is cut");
                } catch (MissingHook e) {
                    System.out.println("skipped: " + e.getMessage());
                }
            }
        }
    }
}
