package dev.holdfast.lock.tck.nodes;

import com.github.dockerjava.api.model.Bind;
import com.github.dockerjava.api.model.Volume;
import dev.holdfast.lock.tck.MissingHook;
import dev.holdfast.lock.tck.ServerNode;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.testcontainers.containers.GenericContainer;
import org.testcontainers.lifecycle.Startables;

/**
 * A server in a Docker container, with all fault hooks of {@link ServerNode}. Its port on 127.0.0.1 never changes, but
 * {@link #address()} can change after a fault, so read it for each connection.
 */
public final class Node implements ServerNode, AutoCloseable {
    /** The prefix of the system property {@code holdfast.image.NAME}, which overrides the image of nodes named NAME. */
    public static final String IMAGE_PROPERTY = "holdfast.image.";

    /** The path of the clock-shifting library in the container; see {@link #withClock}. */
    public static final String CLOCK_SHIFT = "/usr/lib/clockshift.so";

    private static final Duration ELECTION_TIMEOUT = Duration.ofSeconds(30);
    private static final long POLL_NANOS = Duration.ofMillis(25).toNanos();

    private final NodeContainer container;
    private final NetworkIsolation isolation;
    private volatile String name;
    private volatile @Nullable ClockControl clock;
    private volatile @Nullable Disk disk;
    private volatile String noDiskReason = "the node was not configured with withDisk";
    private volatile @Nullable Ready leaderProbe;

    /** Reads the wall clock of a server. */
    @FunctionalInterface
    public interface ServerClock {
        /** Queries the server, and returns its time in milliseconds since the epoch. */
        long read(InetSocketAddress address) throws IOException;
    }

    private Node(String name, NodeContainer container) {
        this.name = name;
        this.container = container;
        isolation = new NetworkIsolation(container);
    }

    /**
     * Creates a node without starting it.
     *
     * @param name the name for reports and for the system property {@value #IMAGE_PROPERTY} + name
     * @param image the default image
     * @param port the server's port inside the container
     * @param ready the readiness probe
     * @param configure sets the container's command, environment or network
     */
    public static Node of(String name, String image, int port, Ready ready, Consumer<GenericContainer<?>> configure) {
        ServerContainer container = new ServerContainer(System.getProperty(IMAGE_PROPERTY + name, image));
        configure.accept(container);
        return new Node(name, new NodeContainer(container, port, ready));
    }

    /** Sets the name used in reports. */
    public Node named(String name) {
        this.name = name;
        return this;
    }

    /**
     * Enables {@link #shiftClock}; call it before the node starts. The server's wall clock then jumps only on request,
     * so setting the host's clock during a check cannot expire its leases.
     *
     * <p>This preloads the library {@value #CLOCK_SHIFT}, which the TCK supplies to images for amd64 and arm64. It does
     * not affect programs that bypass the C library, such as Go programs.
     *
     * @param clock reads the server's time
     */
    public Node withClock(ServerClock clock) {
        this.clock = new ClockControl(container, clock);
        return this;
    }

    /**
     * Puts a directory on a disk that supports power loss and backups; call it before the node starts. This needs root
     * on Linux and a local Docker daemon. Otherwise it has no effect, and {@link #losePower()} reports the reason.
     *
     * @param data the directory in the container
     */
    public Node withDisk(String data) {
        String reason = Disk.unavailableReason();
        if (!reason.isEmpty()) {
            noDiskReason = reason;
            return this;
        }
        Disk created;
        try {
            created = new Disk();
        } catch (IOException e) {
            noDiskReason = "it needs Linux with a free loop device and the right to mount ext4, but " + e.getMessage();
            return this;
        }
        disk = created;
        NodeContainer.docker()
                .createVolumeCmd()
                .withName(created.name())
                .withDriver("local")
                .withDriverOpts(Map.of(
                        "type", "none", "o", "bind", "device", created.data().toString()))
                .exec();
        container().withCreateContainerCmdModifier(command -> {
            if (command.getHostConfig() != null) {
                List<Bind> binds =
                        new ArrayList<>(List.of(command.getHostConfig().getBinds()));
                binds.removeIf(bind -> bind.getVolume().getPath().equals(data));
                binds.add(new Bind(created.name(), new Volume(data)));
                command.getHostConfig().withBinds(binds);
            }
        });
        return this;
    }

    /**
     * Lets {@link #leaderOf} find this node, so that faults can hit the leader of a cluster.
     *
     * @param probe succeeds while the server is the leader
     */
    public Node withLeaderProbe(Ready probe) {
        leaderProbe = Objects.requireNonNull(probe, "probe");
        return this;
    }

    /**
     * Returns the first node whose {@linkplain #withLeaderProbe leader probe} succeeds, waiting up to 30 seconds for an
     * election. The result is empty after that time or an interrupt, and at once if no node has a probe.
     */
    public static Optional<Node> leaderOf(List<? extends ServerNode> nodes) {
        List<Node> candidates = nodes.stream()
                .filter(Node.class::isInstance)
                .map(Node.class::cast)
                .filter(node -> node.leaderProbe != null)
                .toList();
        long deadline = System.nanoTime() + ELECTION_TIMEOUT.toNanos();
        while (!candidates.isEmpty()
                && System.nanoTime() - deadline < 0
                && !Thread.currentThread().isInterrupted()) {
            Optional<Node> leader = candidates.stream().filter(Node::isLeader).findFirst();
            if (leader.isPresent()) {
                return leader;
            }
            LockSupport.parkNanos(POLL_NANOS);
        }
        return Optional.empty();
    }

    /** Starts independent nodes in parallel, and waits until all respond. */
    public static void start(Collection<Node> nodes) {
        // One deepStart for all nodes would throw while some are still starting, and close() would miss those.
        CompletableFuture.allOf(nodes.stream()
                        .map(node -> Startables.deepStart(node.container()))
                        .toArray(CompletableFuture<?>[]::new))
                .join();
        nodes.forEach(Node::afterStart);
    }

    /** Starts the nodes of a cluster. {@link #isolate()} then partitions a node from its peers but not from clients. */
    public static void startTogether(List<Node> nodes) {
        for (Node node : nodes) {
            node.isolation.setPeers(nodes.stream()
                    .filter(other -> other != node)
                    .map(peer -> peer.container)
                    .toList());
        }
        start(nodes);
    }

    /** Starts the node, and waits until it responds. */
    public Node start() {
        container().start();
        afterStart();
        return this;
    }

    /**
     * Returns the server's address on the Docker bridge if that is reachable (Linux), because a published port more
     * than doubles the latency. Otherwise, or if the system property {@code holdfast.tck.published-ports} is true,
     * returns {@link #published()}.
     */
    public InetSocketAddress address() {
        return container.address();
    }

    /** Returns the address at which other containers on the same network reach the server. */
    public InetSocketAddress internalAddress() {
        return container.internalAddress();
    }

    /** Returns the published port on 127.0.0.1. */
    public InetSocketAddress published() {
        return container.published();
    }

    /** Returns the underlying container. */
    public GenericContainer<?> container() {
        return container.container();
    }

    @Override
    public String name() {
        return name;
    }

    @Override
    public boolean answers() {
        return container().getContainerId() != null && container.responds();
    }

    @Override
    public void kill() {
        container.kill();
    }

    @Override
    public void restart() {
        Disk current = disk;
        if (current != null) {
            current.restorePower();
        }
        container.restart();
    }

    /** Replaces the container with one that has an empty disk, and waits until it responds. */
    @Override
    public void restartEmpty() {
        container.usePublishedAddress();
        container().stop();
        Disk current = disk;
        if (current != null) {
            try {
                current.restorePower();
                current.wipe();
            } catch (IOException e) {
                throw new UncheckedIOException(e);
            }
        }
        start();
    }

    @Override
    public void pause() {
        container.pause();
    }

    @Override
    public void resume() {
        container.resume();
    }

    /**
     * Drops packets between this node and its peers, or all packets if it has no peers. This needs root on Linux,
     * iptables and a local Docker daemon. Otherwise the container is disconnected from its network, which also affects
     * clients and resets connections.
     */
    @Override
    public void isolate() {
        isolation.isolate();
    }

    @Override
    public void rejoin() {
        isolation.rejoin();
    }

    /**
     * Returns whether packets are dropped within two seconds or, for a node without peers, whether it is unreachable.
     */
    @Override
    public boolean isIsolated() {
        return isolation.isIsolated();
    }

    @Override
    public void backUp() {
        requireDisk("backUp").backUp();
    }

    @Override
    public void restoreBackup() throws IOException {
        requireDisk("restoreBackup").restoreBackup();
    }

    @Override
    public void losePower() throws IOException {
        Disk current = requireDisk("losePower");
        ProcessHandle server =
                ProcessHandle.of(container.inspect().getState().getPidLong()).orElse(null);
        if (server == null || !hasDiskMounted(server)) {
            throw new MissingHook("losePower", Disk.REMOTE_ENGINE);
        }
        // The server loses its bridge address when it exits.
        container.usePublishedAddress();
        current.losePower(server);
        kill();
    }

    @Override
    public boolean hasLostUnsynced() throws IOException {
        Disk current = disk;
        return current != null && current.hasLostUnsynced();
    }

    @Override
    public void shiftClock(Duration shift) throws IOException {
        requireClock("shiftClock").shift(shift);
    }

    @Override
    public Duration clockShift() throws IOException {
        return requireClock("clockShift").offset();
    }

    /** Removes the container and its disk. Idempotent. */
    @Override
    public void close() {
        container().stop();
        Disk current = disk;
        if (current != null) {
            disk = null;
            try {
                NodeContainer.docker().removeVolumeCmd(current.name()).exec();
            } finally {
                current.close();
            }
        }
    }

    @Override
    public Optional<String> containerImage() {
        return Optional.of(container().getDockerImageName());
    }

    @Override
    public String toString() {
        return name + ", " + container().getDockerImageName() + " at " + address();
    }

    private boolean isLeader() {
        Ready probe = leaderProbe;
        try {
            return probe != null && probe.isReady(published());
        } catch (IOException down) {
            return false;
        }
    }

    private void afterStart() {
        container.selectAddress();
        Disk current = disk;
        if (current != null) {
            current.sync();
        }
    }

    private static boolean hasDiskMounted(ProcessHandle server) throws IOException {
        Path mounts = Path.of("/proc/" + server.pid() + "/mountinfo");
        return Files.exists(mounts) && Files.readString(mounts).contains(" - ext4 /dev/loop");
    }

    private Disk requireDisk(String hook) {
        Disk current = disk;
        if (current == null) {
            throw new MissingHook(hook, noDiskReason);
        }
        return current;
    }

    private ClockControl requireClock(String hook) {
        ClockControl current = clock;
        if (current == null) {
            throw new MissingHook(hook, "the node was not configured with withClock");
        }
        return current;
    }
}
