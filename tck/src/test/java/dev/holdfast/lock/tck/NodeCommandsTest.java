package dev.holdfast.lock.tck;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.lock.internal.memory.MemoryLockProvider;
import dev.holdfast.lock.tck.internal.runner.UriHarness;
import dev.holdfast.lock.tck.internal.runner.UriHarness.Hook;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.DisabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;

/** Tests the command-line harness with shell commands for single nodes. */
class NodeCommandsTest {
    private static UriHarness harness(String uri, Map<Hook, String> commands) {
        Duration second = Duration.ofSeconds(1);
        UriHarness.Timing timing = new UriHarness.Timing(second, second, Duration.ZERO, List.of());
        return new UriHarness(new MemoryLockProvider(), uri, timing, false, commands);
    }

    @Test
    @DisabledOnOs(value = OS.WINDOWS, disabledReason = "needs Linux or macOS for /bin/sh")
    void commandReceivesTheNode(@TempDir Path directory) throws Exception {
        Path killed = directory.resolve("killed");
        try (ServerSocket first = new ServerSocket(0, 5, InetAddress.getLoopbackAddress());
                ServerSocket second = new ServerSocket(0, 5, InetAddress.getLoopbackAddress())) {
            int port = second.getLocalPort();
            UriHarness harness = harness(
                    "memory://127.0.0.1:" + first.getLocalPort() + ",127.0.0.1:" + port,
                    Map.of(
                            Hook.KILL_NODE,
                            "echo $HOLDFAST_NODE $HOLDFAST_HOST $HOLDFAST_PORT > '" + killed + "'",
                            Hook.START_NODE,
                            "true"));
            second.close();
            harness.nodes().get(1).kill();
            assertThat(killed).hasContent("2 127.0.0.1 " + port);
            assertThat(harness.nodes()).extracting(ServerNode::answers).containsExactly(true, false);
        }
    }

    @Test
    void nodesNeedPortsAndAStartCommand() {
        assertThatThrownBy(() -> harness("memory://x", Map.of(Hook.KILL_NODE, "true", Hook.START_NODE, "true")))
                .hasMessageContaining("host:port");
        assertThatThrownBy(() -> harness("memory://x:1", Map.of(Hook.KILL_NODE, "true")))
                .hasMessageContaining("--kill-node needs --start-node");
    }

    @Test
    @DisabledOnOs(value = OS.WINDOWS, disabledReason = "needs Linux or macOS for /bin/sh")
    void failedCommandIsNamedButNotQuoted() {
        UriHarness harness = harness("memory://x", Map.of(Hook.WIPE, "PGPASSWORD=hunter2 false"));
        assertThatThrownBy(harness::wipe).hasMessage("the command of --wipe ended with status 1");
    }
}
