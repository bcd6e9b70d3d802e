package dev.holdfast.lock.tck.nodes;

import com.github.dockerjava.api.DockerClient;
import com.github.dockerjava.api.command.InspectContainerResponse;
import com.github.dockerjava.api.exception.ConflictException;
import com.github.dockerjava.api.exception.InternalServerErrorException;
import com.github.dockerjava.api.exception.NotModifiedException;
import com.github.dockerjava.api.model.ContainerNetwork;
import com.github.dockerjava.api.model.ExposedPort;
import com.github.dockerjava.api.model.PortBinding;
import com.github.dockerjava.api.model.Ports;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;
import org.testcontainers.DockerClientFactory;
import org.testcontainers.containers.wait.strategy.AbstractWaitStrategy;

/** Controls the lifecycle of a node's container, and tracks the address at which its server is reachable. */
final class NodeContainer {
    private static final HostPorts PORTS = new HostPorts();
    /** Allows for an image that first initializes a database, as MySQL's does, on a busy machine. */
    private static final Duration TIMEOUT = Duration.ofMinutes(2);

    private static final String PUBLISHED_PORTS = "holdfast.tck.published-ports";
    private static final long POLL_NANOS = Duration.ofMillis(25).toNanos();

    private final ServerContainer container;
    private final int port;
    private final int hostPort = PORTS.take();
    private final Ready ready;
    private volatile InetSocketAddress address;

    NodeContainer(ServerContainer container, int port, Ready ready) {
        this.container = container;
        this.port = port;
        this.ready = ready;
        address = published();
        container.withExposedPorts(port);
        container.withCreateContainerCmdModifier(command -> {
            if (command.getHostConfig() != null) {
                command.getHostConfig()
                        .withPortBindings(new PortBinding(
                                Ports.Binding.bindIpAndPort("127.0.0.1", hostPort), ExposedPort.tcp(port)));
            }
        });
        container.waitingFor(new AbstractWaitStrategy() {
            @Override
            protected void waitUntilReady() {
                awaitReady();
            }
        });
    }

    static DockerClient docker() {
        return DockerClientFactory.instance().client();
    }

    ServerContainer container() {
        return container;
    }

    String id() {
        return container.getContainerId();
    }

    InspectContainerResponse inspect() {
        return docker().inspectContainerCmd(id()).exec();
    }

    InetSocketAddress address() {
        return address;
    }

    InetSocketAddress published() {
        return new InetSocketAddress(InetAddress.getLoopbackAddress(), hostPort);
    }

    InetSocketAddress internalAddress() {
        return InetSocketAddress.createUnresolved(ipAddresses().get(0), port);
    }

    List<String> ipAddresses() {
        return inspect().getNetworkSettings().getNetworks().values().stream()
                .map(ContainerNetwork::getIpAddress)
                .filter(ip -> ip != null && !ip.isEmpty())
                .toList();
    }

    /** Call this before the container loses its bridge address, which Docker may give to another server at once. */
    void usePublishedAddress() {
        address = published();
    }

    /** Uses the bridge address if the server is reachable there, and otherwise the published port. */
    void selectAddress() {
        address = published();
        // Outside Linux the bridge is in a virtual machine, and its address may belong to another host of the network.
        if (Boolean.getBoolean(PUBLISHED_PORTS) || !"Linux".equals(System.getProperty("os.name"))) {
            return;
        }
        ipAddresses().stream()
                .findFirst()
                .map(ip -> new InetSocketAddress(ip, port))
                .filter(this::isReady)
                .ifPresent(direct -> address = direct);
    }

    boolean responds() {
        return isRunning() && (isReady(published()) || isReady(address));
    }

    void kill() {
        usePublishedAddress();
        try {
            docker().killContainerCmd(id()).withSignal("KILL").exec();
        } catch (ConflictException e) {
            // The server has already exited, for example after losing its disk. The wait below verifies that.
        }
        await("stop", () -> !isRunning());
    }

    void restart() {
        try {
            docker().startContainerCmd(id()).exec();
        } catch (NotModifiedException e) {
            // The container is already running.
        }
        awaitReady();
        selectAddress();
    }

    /** Retries, because a busy kernel may take longer to freeze the processes than Docker waits. */
    void pause() {
        await("pause", () -> {
            if (!isPaused()) {
                try {
                    docker().pauseContainerCmd(id()).exec();
                } catch (InternalServerErrorException e) {
                    return false;
                }
            }
            return isPaused();
        });
    }

    void resume() {
        if (isPaused()) {
            docker().unpauseContainerCmd(id()).exec();
        }
        awaitReady();
    }

    void awaitReady() {
        await("respond at " + published(), () -> {
            if (isReady(published())) {
                return true;
            }
            String exit = container.describeExit();
            if (exit != null) {
                throw new IllegalStateException(exit);
            }
            return false;
        });
    }

    private boolean isRunning() {
        return Boolean.TRUE.equals(inspect().getState().getRunning());
    }

    private boolean isPaused() {
        return Boolean.TRUE.equals(inspect().getState().getPaused());
    }

    private boolean isReady(InetSocketAddress target) {
        try {
            return ready.isReady(target);
        } catch (IOException e) {
            return false;
        }
    }

    private void await(String action, BooleanSupplier done) {
        long deadline = System.nanoTime() + TIMEOUT.toNanos();
        while (!done.getAsBoolean()) {
            if (System.nanoTime() - deadline > 0) {
                throw new IllegalStateException(
                        container.describe("did not " + action + " within " + TIMEOUT.toSeconds() + " s, and is "
                                + inspect().getState().getStatus()));
            }
            LockSupport.parkNanos(POLL_NANOS);
        }
    }
}
