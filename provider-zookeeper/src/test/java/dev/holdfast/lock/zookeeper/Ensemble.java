package dev.holdfast.lock.zookeeper;

import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.tck.nodes.Node;
import dev.holdfast.lock.tck.nodes.Servers;
import java.net.InetSocketAddress;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.stream.Collectors;
import org.apache.zookeeper.KeeperException;
import org.apache.zookeeper.Watcher;
import org.apache.zookeeper.ZooKeeper;
import org.testcontainers.containers.GenericContainer;

/** A ZooKeeper ensemble, or a single server, in containers. */
final class Ensemble implements AutoCloseable {
    /** The tick of {@link Servers#zooKeeper}. */
    static final int TICK_MILLIS = 100;

    /** Removes empty container znodes within a second, and enforces quotas. */
    private static final String JVM_FLAGS = " -Dznode.container.checkIntervalMs=1000"
            + " -Dznode.container.maxPerMinute=1000000 -Dzookeeper.enforceQuota=true";

    private final Servers containers;
    private final List<Node> nodes;

    private Ensemble(Servers containers) {
        this.containers = containers;
        nodes = containers.nodes();
    }

    /** Starts the servers and waits until they accept clients. */
    static Ensemble start(int servers) {
        return start(servers, container -> {});
    }

    static Ensemble start(int servers, Consumer<GenericContainer<?>> customizer) {
        return new Ensemble(Servers.zooKeeper(servers, container -> {
            container
                    .withEnv("ZOO_4LW_COMMANDS_WHITELIST", "srvr,mntr,cons,dump,wchp")
                    .withEnv("SERVER_JVMFLAGS", container.getEnvMap().get("SERVER_JVMFLAGS") + JVM_FLAGS);
            customizer.accept(container);
        }));
    }

    List<Node> nodes() {
        return nodes;
    }

    /** Returns the leader or the standalone server, waiting for an election if necessary. */
    Node leader() {
        return Node.leaderOf(nodes).orElseThrow(() -> new IllegalStateException("No leader was elected"));
    }

    /** Returns a server that is not the leader. */
    Node follower() {
        Node leader = leader();
        return nodes.stream().filter(node -> node != leader).findFirst().orElseThrow();
    }

    /** Returns the connect string. */
    String servers() {
        return nodes.stream().map(Node::address).map(LockOptions::show).collect(Collectors.joining(","));
    }

    /** Opens a client with an operation timeout of one second. */
    static LockClient open(String servers, Duration session) {
        return LockClient.open(
                new ZooKeeperLockProvider(),
                LockOptions.parse("zookeeper://" + servers + "?session-timeout=" + session.toMillis()
                        + "ms&operation-timeout=1s"));
    }

    /** An action on a plain ZooKeeper client. */
    interface AdminAction<T> {
        T run(ZooKeeper admin) throws KeeperException, InterruptedException;
    }

    /** Runs the action in a new session. */
    <T> T admin(AdminAction<T> action) {
        CountDownLatch connected = new CountDownLatch(1);
        try (ZooKeeper admin = new ZooKeeper(servers(), 4000, event -> {
            if (event.getState() == Watcher.Event.KeeperState.SyncConnected) {
                connected.countDown();
            }
        })) {
            if (!connected.await(10, TimeUnit.SECONDS)) {
                throw new IllegalStateException("Cannot connect to " + servers());
            }
            return action.run(admin);
        } catch (Exception e) {
            throw new IllegalStateException(e);
        }
    }

    /** Returns the paths of all contenders below a znode. */
    static List<String> contenders(ZooKeeper admin, String parent) throws KeeperException, InterruptedException {
        List<String> all = new ArrayList<>();
        try {
            for (String child : admin.getChildren(parent, false)) {
                String path = parent + "/" + child;
                if (child.contains(ZooKeeperNames.LOCK)) {
                    all.add(path);
                } else {
                    all.addAll(contenders(admin, path));
                }
            }
        } catch (KeeperException.NoNodeException e) {
            // The server has removed the empty parent.
        }
        return all;
    }

    /** Returns the response to a four-letter command, or an empty string if the server is unreachable. */
    static String command(InetSocketAddress server, String word) {
        try (java.net.Socket socket = new java.net.Socket()) {
            socket.connect(server, 1000);
            socket.setSoTimeout(1000);
            socket.getOutputStream().write(word.getBytes(StandardCharsets.US_ASCII));
            return new String(socket.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
        } catch (java.io.IOException e) {
            return "";
        }
    }

    /** Restores dead and partitioned servers, so that one failed test does not fail the next. */
    void heal() {
        for (Node node : nodes) {
            if (!node.container().isRunning()) {
                node.restart();
            } else if (!node.answers()) {
                node.rejoin();
            }
        }
    }

    @Override
    public void close() {
        containers.close();
    }
}
