package dev.holdfast.lock.bench;

import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.tck.nodes.Node;
import dev.holdfast.lock.tck.nodes.Ready;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Map;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.framework.recipes.locks.InterProcessMutex;
import org.apache.curator.framework.recipes.locks.InterProcessReadWriteLock;
import org.apache.curator.framework.recipes.locks.InterProcessSemaphoreV2;
import org.apache.curator.retry.RetryOneTime;

/** Compares Holdfast with Curator on one ZooKeeper server. */
final class ZooKeeperSuite implements Suite {
    private static final Peer HOLDFAST =
            Peer.holdfast("Holdfast", Map.of("session-timeout", Peer.LEASE.toSeconds() + "s"));

    /** Uses a mutex object per call, which is faster under contention than one shared by all threads. */
    private static final Peer CURATOR = new Peer("Curator `InterProcessMutex`", servers -> {
        CuratorFramework client = curator(servers);
        return new Peer.Client(name -> acquire(new InterProcessMutex(client, "/curator/" + name)), client);
    });

    private static final Peer CURATOR_SEMAPHORE = new Peer("Curator `InterProcessSemaphoreV2`", servers -> {
        CuratorFramework client = curator(servers);
        return new Peer.Client(
                name -> new InterProcessSemaphoreV2(client, "/curator/" + name, Workload.PERMITS.permits()).acquire(),
                client);
    });

    private static final Peer CURATOR_READ_WRITE = new Peer("Curator `InterProcessReadWriteLock`", servers -> {
        CuratorFramework client = curator(servers);
        return Peer.Client.readWrite(
                name -> acquire(new InterProcessReadWriteLock(client, "/curator/" + name).readLock()),
                name -> acquire(new InterProcessReadWriteLock(client, "/curator/" + name).writeLock()),
                client);
    });

    private static AutoCloseable acquire(InterProcessMutex mutex) throws Exception {
        mutex.acquire();
        return mutex::release;
    }

    private static CuratorFramework curator(LockOptions servers) {
        CuratorFramework client = CuratorFrameworkFactory.newClient(
                LockOptions.show(servers.hosts(2181).get(0)),
                Math.toIntExact(Peer.LEASE.toMillis()),
                5_000,
                new RetryOneTime(100));
        client.start();
        return client;
    }

    @Override
    public String name() {
        return "zookeeper";
    }

    @Override
    public Peer holdfast() {
        return HOLDFAST;
    }

    @Override
    public List<Peer> semaphores() {
        return List.of(CURATOR_SEMAPHORE);
    }

    @Override
    public List<Peer> readWriteLocks() {
        return List.of(CURATOR_READ_WRITE);
    }

    @Override
    public List<Library> libraries() {
        return List.of(new Library("ZooKeeper", "Curator", "curator-recipes", CURATOR, holdfast()));
    }

    @Override
    public List<Node> nodes() {
        return List.of(
                Node.of("zookeeper", "zookeeper:3.9", 2181, Ready.answering("srvr", "Zookeeper version"), container -> {
                    container.withEnv("ZOO_MAX_CLIENT_CNXNS", "0");
                    container.withEnv("ZOO_4LW_COMMANDS_WHITELIST", "srvr,mntr");
                    // The server would delete one workload's empty containers during a later one.
                    container.withEnv("SERVER_JVMFLAGS", "-Dznode.container.checkIntervalMs=86400000");
                }));
    }

    @Override
    public ServerStats prepare(LockOptions servers) {
        InetSocketAddress host = servers.hosts(2181).get(0);
        return new ServerStats() {
            @Override
            public String description() throws IOException {
                return "ZooKeeper " + field("zk_version").replaceAll("-.*", "")
                        + ", standalone. Server operations are packets received.";
            }

            @Override
            public long operations() throws IOException {
                return (long) Double.parseDouble(field("zk_packets_received"));
            }

            private String field(String name) throws IOException {
                try (Socket socket = new Socket(host.getHostString(), host.getPort())) {
                    socket.getOutputStream().write("mntr".getBytes(StandardCharsets.US_ASCII));
                    return new String(socket.getInputStream().readAllBytes(), StandardCharsets.UTF_8)
                            .lines()
                            .filter(line -> line.startsWith(name + "\t"))
                            .map(line -> line.substring(name.length()).strip())
                            .findFirst()
                            .orElseThrow(() -> new IllegalStateException("mntr has no field " + name));
                }
            }
        };
    }
}
