package dev.holdfast.lock.testing.redis;

import com.github.dockerjava.api.model.ExposedPort;
import com.github.dockerjava.api.model.PortBinding;
import com.github.dockerjava.api.model.Ports;
import dev.holdfast.lock.tck.nodes.Node;
import java.io.IOException;
import java.net.BindException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ThreadLocalRandom;
import org.testcontainers.containers.Container.ExecResult;
import org.testcontainers.containers.GenericContainer;
import org.testcontainers.images.builder.Transferable;
import org.testcontainers.utility.DockerImageName;

/**
 * One container that runs all processes of a deployment. Each port is published on 127.0.0.1 under its own number, so
 * the addresses that the servers announce are valid both inside and outside the container.
 */
final class RedisHost implements AutoCloseable {
    // Below the ports of Node and the ephemeral ports.
    private static final int FIRST_PORT = 11_000;
    private static final int BLOCK = 20;
    private static final int BLOCKS = 200;

    /** The distance from a process's port to its TLS port, in the upper half of the block. */
    static final int TLS_OFFSET = BLOCK / 2;

    /** Listening on the first port of a block reserves the block against other test processes. */
    private final ServerSocket reservation = reserveBlock();

    private final GenericContainer<?> container = new GenericContainer<>(
            DockerImageName.parse(System.getProperty(Node.IMAGE_PROPERTY + "redis", "redis:8.0")));

    RedisHost() throws IOException {}

    private static ServerSocket reserveBlock() throws IOException {
        while (true) {
            int first = FIRST_PORT + BLOCK * ThreadLocalRandom.current().nextInt(BLOCKS);
            try {
                return new ServerSocket(first, 1, InetAddress.getLoopbackAddress());
            } catch (BindException e) {
                // Another process has reserved this block.
            }
        }
    }

    int port(int index) {
        return reservation.getLocalPort() + 1 + index;
    }

    /** Starts the container with these files, by path, and publishes the ports. Starts no server. */
    void start(List<Integer> ports, Map<String, String> files) {
        List<PortBinding> bindings = ports.stream()
                .map(port -> new PortBinding(Ports.Binding.bindIpAndPort("127.0.0.1", port), ExposedPort.tcp(port)))
                .toList();
        files.forEach((path, text) -> container.withCopyToContainer(Transferable.of(text, 0644), path));
        container
                .withCreateContainerCmdModifier(command -> {
                    // The waiting shell reaps killed servers.
                    command.withEntrypoint("sh", "-c", "while :; do sleep 3600 & wait; done")
                            .withExposedPorts(bindings.stream()
                                    .map(PortBinding::getExposedPort)
                                    .toList());
                    Objects.requireNonNull(command.getHostConfig()).withPortBindings(bindings);
                })
                .start();
    }

    /** Runs a shell command in the container, and fails if the command fails. */
    void shell(String command) throws IOException, InterruptedException {
        ExecResult result = container.execInContainer("sh", "-c", command);
        if (result.getExitCode() != 0) {
            throw new IllegalStateException(command + " failed: " + result.getStdout() + result.getStderr());
        }
    }

    @Override
    public void close() throws IOException {
        try (reservation) {
            container.stop();
        }
    }
}
