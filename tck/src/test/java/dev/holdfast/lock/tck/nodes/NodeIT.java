package dev.holdfast.lock.tck.nodes;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.lock.tck.MissingHook;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.net.SocketTimeoutException;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Assumptions;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.testcontainers.DockerClientFactory;

/** Tests the faults of {@link Node} on Redis containers. Skipped without Docker, where the providers' TCK runs fail. */
class NodeIT {
    @BeforeAll
    static void requireDocker() {
        Assumptions.assumeTrue(DockerClientFactory.instance().isDockerAvailable(), "no container engine");
    }

    private static Node redis(String... arguments) {
        return Node.of(
                "redis",
                "redis:8.0",
                6379,
                Ready.answering("PING\r\n", "+PONG"),
                container -> container.withCommand(arguments));
    }

    private static String send(InetSocketAddress where, String command) throws IOException {
        try (Socket socket = new Socket()) {
            socket.connect(where, 500);
            socket.setSoTimeout(500);
            socket.getOutputStream().write((command + "\r\n").getBytes(StandardCharsets.UTF_8));
            return new BufferedReader(new InputStreamReader(socket.getInputStream(), StandardCharsets.UTF_8))
                    .readLine();
        }
    }

    @Test
    void survivesKillPauseAndEmptyRestart() throws IOException {
        try (Node kept = redis("--appendonly", "yes", "--appendfsync", "always");
                Node forgetful = redis("--save", "");
                Link link = Link.to(kept::address)) {
            Node.start(List.of(kept, forgetful));
            InetSocketAddress published = kept.published();
            for (Node node : List.of(kept, forgetful)) {
                assertThat(send(node.address(), "SET k v")).isEqualTo("+OK");
                assertThat(send(node.published(), "EXISTS k")).isEqualTo(":1");
                node.kill();
                assertThatThrownBy(() -> send(node.address(), "PING")).isInstanceOf(IOException.class);
                node.restart();
            }
            assertThat(kept.published()).isEqualTo(published);
            assertThat(send(kept.address(), "EXISTS k")).as("with its disk").isEqualTo(":1");
            assertThat(send(link.address(), "EXISTS k")).as("through a link").isEqualTo(":1");
            assertThat(send(forgetful.address(), "EXISTS k"))
                    .as("without a disk")
                    .isEqualTo(":0");

            // A fault on several nodes can fail halfway and is then undone on all of them, so undoing must be
            // idempotent.
            kept.resume();
            kept.restart();
            kept.pause();
            kept.pause();
            assertThatThrownBy(() -> send(kept.address(), "SET late v")).isInstanceOf(SocketTimeoutException.class);
            kept.resume();
            assertThat(send(kept.address(), "EXISTS late"))
                    .as("a request sent during the pause runs after it")
                    .isEqualTo(":1");

            kept.restartEmpty();
            assertThat(kept.published()).isEqualTo(published);
            assertThat(send(kept.address(), "EXISTS k"))
                    .as("with an empty disk")
                    .isEqualTo(":0");
            assertThat(send(link.address(), "EXISTS k")).as("through a link").isEqualTo(":0");
        }
    }

    @Test
    void aServerThatExitsIsReportedWithItsLog() {
        String startsOnce = "if mkdir /started; then exec redis-server --protected-mode no; fi; echo broken; exit 3";
        try (Node node = redis("sh", "-c", startsOnce).start()) {
            node.kill();
            assertThatThrownBy(node::restart).hasMessageContainingAll("exited with status 3", "broken");
        }
        try (Node node = redis("--no-such-option", "yes")) {
            assertThatThrownBy(node::start).hasMessageContainingAll("exited with status 1", "no-such-option");
        }
    }

    @Test
    void aServerThatExitsBeforeItsPortIsPublishedIsReportedWithItsLog() {
        try (Node node = redis("sh", "-c", "echo broken; exit 3")) {
            // Without a network, Testcontainers never sees the port, however late the server exits.
            node.container().withNetworkMode("none");
            assertThatThrownBy(() -> Node.start(List.of(node)))
                    .hasMessageContainingAll("exited with status 3", "broken");
        }
    }

    @Test
    void theSwitchSelectsThePublishedPort() {
        String property = "holdfast.tck.published-ports";
        String before = System.getProperty(property, "false");
        System.setProperty(property, "true");
        try (Node node = redis().start()) {
            assertThat(node.address()).isEqualTo(node.published());
        } finally {
            System.setProperty(property, before);
        }
    }

    @Test
    void powerLossDiscardsUnsyncedWrites() throws Exception {
        Assumptions.assumeTrue(Disk.unavailableReason().isEmpty(), Disk.unavailableReason());
        try (Node synced =
                        redis("--appendonly", "yes", "--appendfsync", "always").withDisk("/data");
                Node unsynced =
                        redis("--appendonly", "yes", "--appendfsync", "no").withDisk("/data")) {
            Node.start(List.of(synced, unsynced));
            for (Node node : List.of(synced, unsynced)) {
                assertThat(send(node.address(), "SET k v")).isEqualTo("+OK");
                node.kill();
                assertThat(node.answers()).isFalse();
                node.restart();
                assertThat(send(node.address(), "EXISTS k")).as("killed").isEqualTo(":1");
                assertThat(node.hasLostUnsynced())
                        .as("a kill is not a power loss")
                        .isFalse();
                assertThat(send(node.address(), "SET l v")).isEqualTo("+OK");
                node.losePower();
                node.restart();
                assertThat(node.hasLostUnsynced()).isTrue();
            }
            assertThat(send(synced.address(), "EXISTS l")).as("synced").isEqualTo(":1");
            assertThat(send(unsynced.address(), "EXISTS l")).as("not synced").isEqualTo(":0");
            synced.kill();
            synced.backUp();
            synced.restoreBackup();
            synced.restart();
            synced.losePower();
            synced.restart();
            assertThat(send(synced.address(), "EXISTS l")).as("restored").isEqualTo(":1");
            synced.restartEmpty();
            assertThat(send(synced.address(), "EXISTS k"))
                    .as("with an empty disk")
                    .isEqualTo(":0");
        }
    }

    @Test
    void isolationAffectsPeersButNotClients() throws Exception {
        Assumptions.assumeTrue(Host.isRootOnLinux(), "it needs root on Linux");
        try (Node primary = redis().named("primary");
                Node replica = redis("--repl-timeout", "60").named("replica")) {
            Node.startTogether(List.of(primary, replica));
            String at = primary.internalAddress().getHostString() + " "
                    + primary.internalAddress().getPort();
            assertThat(send(replica.address(), "REPLICAOF " + at)).isEqualTo("+OK");
            while (!send(replica.address(), "EXISTS k").equals(":1")) {
                assertThat(send(primary.address(), "SET k v")).isEqualTo("+OK");
            }
            assertThat(replica.isIsolated()).isFalse();
            replica.isolate();
            assertThat(send(primary.address(), "SET l v")).isEqualTo("+OK");
            assertThat(replica.isIsolated()).isTrue();
            assertThat(send(replica.address(), "EXISTS l"))
                    .as("the isolated replica receives no writes")
                    .isEqualTo(":0");
            replica.rejoin();
            assertThat(replica.isIsolated()).isFalse();
            while (!send(replica.address(), "EXISTS l").equals(":1")) {
                assertThat(replica.answers()).isTrue();
            }
        }
        try (Node alone = redis()) {
            alone.start().isolate();
            assertThat(alone.isIsolated()).isTrue();
            alone.rejoin();
            assertThat(alone.isIsolated()).isFalse();
        }
    }

    @Test
    void wallClockCanBeShifted() throws Exception {
        Node.ServerClock time = at -> {
            try (Socket socket = new Socket()) {
                socket.connect(at, 500);
                socket.setSoTimeout(500);
                socket.getOutputStream().write("TIME\r\n".getBytes(StandardCharsets.US_ASCII));
                BufferedReader in =
                        new BufferedReader(new InputStreamReader(socket.getInputStream(), StandardCharsets.US_ASCII));
                for (int i = 0; i < 2; i++) {
                    assertThat(in.readLine()).isNotNull();
                }
                return Long.parseLong(in.readLine()) * 1000;
            }
        };
        try (Node jumps = redis().withClock(time).start();
                Node still = redis().start()) {
            for (Duration shift : List.of(Duration.ofHours(1), Duration.ofHours(-1), Duration.ZERO)) {
                jumps.shiftClock(shift);
                assertThat(jumps.clockShift()).isCloseTo(shift, Duration.ofSeconds(2));
            }
            assertThatThrownBy(() -> still.shiftClock(Duration.ofHours(1))).isInstanceOf(MissingHook.class);
        }
    }
}
