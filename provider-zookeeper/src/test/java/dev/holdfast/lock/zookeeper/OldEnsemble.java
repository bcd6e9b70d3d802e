package dev.holdfast.lock.zookeeper;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.testing.Jvm;
import dev.holdfast.lock.testing.Wait;
import java.io.File;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

/** An ensemble of child JVMs that run the jars of earlier ZooKeeper versions. Server IDs start at 1. */
final class OldEnsemble implements AutoCloseable {
    private static final InetAddress LOOPBACK = InetAddress.getLoopbackAddress();
    private static final Path JARS = Path.of("target", "old-servers");

    /** So long that no renewal adds a transaction to those of a test. */
    private static final int SESSION_MILLIS = 600_000;

    /** Below the ephemeral ports, so that no outgoing connection takes the port of a stopped server. */
    private static final AtomicInteger NEXT_PORT =
            new AtomicInteger(ThreadLocalRandom.current().nextInt(20_000, 30_000));

    private final Path directory;
    private final Map<Integer, Integer> clientPorts = new HashMap<>();
    private final Map<Integer, Process> processes = new HashMap<>();
    private final List<LockClient> clients = new ArrayList<>();

    /** Configures the servers, and starts none. */
    OldEnsemble(Path directory, int size) throws IOException {
        this.directory = directory;
        List<String> common = new ArrayList<>(List.of(
                "tickTime=500",
                "initLimit=40",
                "syncLimit=20",
                "admin.enableServer=false",
                "maxSessionTimeout=" + SESSION_MILLIS));
        String host = LOOPBACK.getHostAddress();
        for (int id = 1; id <= size; id++) {
            int port = freePort();
            clientPorts.put(id, port);
            common.add("server.%d=%s:%d:%d;%s:%d".formatted(id, host, freePort(), freePort(), host, port));
        }
        for (int id = 1; id <= size; id++) {
            Path data = Files.createDirectories(home(id));
            Files.writeString(data.resolve("myid"), Integer.toString(id));
            List<String> config = new ArrayList<>(common);
            config.add("dataDir=" + data.toString().replace('\\', '/'));
            Files.write(data.resolve("zoo.cfg"), config);
        }
    }

    private static int freePort() throws IOException {
        for (int port = NEXT_PORT.getAndIncrement(); port < 32_768; port = NEXT_PORT.getAndIncrement()) {
            try (ServerSocket socket = new ServerSocket(port, 1, LOOPBACK)) {
                return socket.getLocalPort();
            } catch (IOException e) {
                // Another process has this port.
            }
        }
        throw new IOException("No port is free");
    }

    private Path home(int id) {
        return directory.resolve("server-" + id);
    }

    /** Starts servers, and waits until they serve clients. */
    void start(String version, int... ids) throws Exception {
        for (int id : ids) {
            launch(version, id, OldServer.Log.WORKING);
        }
        for (int id : ids) {
            awaitStatus(id, "Zookeeper version: " + version);
        }
    }

    /** Starts a server without waiting for it. */
    void launch(String version, int id, OldServer.Log log) throws IOException {
        Path server = JARS.resolve("zookeeper-" + version + ".jar");
        assertThat(server).as("the server that the profile full copies").exists();
        String classPath = String.join(
                File.pathSeparator,
                server.toString(),
                JARS.resolve("zookeeper-jute-" + version + ".jar").toString(),
                JARS.resolve("metrics-core.jar").toString(),
                JARS.resolve("snappy-java.jar").toString(),
                System.getProperty("java.class.path"));
        ProcessBuilder process = Jvm.java("-Xmx192m", "-Dzookeeper.fastleader.maxNotificationInterval=1000")
                .with("-cp", classPath, OldServer.class.getName())
                .with(home(id).resolve("zoo.cfg").toString(), log.name())
                .builder()
                .redirectErrorStream(true)
                .redirectOutput(home(id).resolve("output.txt").toFile());
        processes.put(id, process.start());
    }

    void kill(int... ids) {
        for (int id : ids) {
            processes.remove(id).destroyForcibly().onExit().join();
        }
    }

    void awaitLeader(int id) throws Exception {
        awaitStatus(id, "Mode: leader");
    }

    private void awaitStatus(int id, String text) throws Exception {
        Wait.until(
                "server " + id + " reports " + text,
                () -> Ensemble.command(address(id), "srvr").contains(text));
    }

    private InetSocketAddress address(int id) {
        return new InetSocketAddress(LOOPBACK, clientPorts.get(id));
    }

    /** Opens a client that knows only these servers. The ensemble closes the client. */
    LockClient open(int... ids) {
        String servers =
                IntStream.of(ids).mapToObj(id -> LockOptions.show(address(id))).collect(Collectors.joining(","));
        LockClient client = LockClient.open(
                new ZooKeeperLockProvider(),
                LockOptions.parse("zookeeper://" + servers + "?session-timeout=" + SESSION_MILLIS
                        + "ms&operation-timeout=10s&connection-timeout=20s&close-timeout=1s"));
        clients.add(client);
        return client;
    }

    @Override
    public void close() {
        try {
            clients.forEach(LockClient::close);
        } finally {
            List.copyOf(processes.keySet()).forEach(this::kill);
        }
    }
}
