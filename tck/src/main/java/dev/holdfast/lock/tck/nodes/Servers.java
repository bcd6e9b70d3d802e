package dev.holdfast.lock.tck.nodes;

import java.util.ArrayList;
import java.util.List;
import java.util.function.BiFunction;
import java.util.function.Consumer;
import java.util.function.IntFunction;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.testcontainers.containers.GenericContainer;
import org.testcontainers.containers.Network;
import org.testcontainers.images.builder.Transferable;

/**
 * Running servers in Docker containers, for the test of a provider or an adapter.
 *
 * <pre>{@code
 * try (Servers redis = Servers.redis(3, "--appendonly", "yes")) {
 *     List<Node> nodes = redis.nodes(); // redis-1, redis-2 and redis-3
 * }
 * }</pre>
 *
 * <p>Each factory method returns when all servers respond, and removes them if one fails to start. Every node has a
 * {@linkplain Node#withDisk disk}; Redis and PostgreSQL also have a {@linkplain Node#withClock clock}. The system
 * property {@code holdfast.image.NAME} selects another image, where NAME is the factory method's name in lower case.
 */
public final class Servers implements AutoCloseable {
    /** Makes a partitioned server look for its peers every second. By default, that interval doubles up to a minute. */
    private static final String ZOOKEEPER_JVM_FLAGS = "-Xmx192m -XX:TieredStopAtLevel=1 -XX:+UseSerialGC"
            + " -Dzookeeper.fastleader.maxNotificationInterval=1000 -Dzookeeper.cnxTimeout=1000"
            + " -Djava.security.properties=/dns.properties";

    /** Restarted containers may swap addresses, and Java caches the old ones for 30 seconds. */
    private static final String NO_DNS_CACHE = "networkaddress.cache.ttl=0\nnetworkaddress.cache.negative.ttl=0\n";

    private final List<Node> nodes = new ArrayList<>();
    /** Docker creates this network only if a container uses it. */
    private final Network network = Network.newNetwork();

    private Servers() {}

    /**
     * Starts independent Redis servers, as Redlock needs them.
     *
     * @param options command-line options, such as {@code "--appendonly", "yes"}
     * @throws IllegalArgumentException if the count is not positive, or the options set the port
     */
    public static Servers redis(int count, String... options) {
        List<String> command = new ArrayList<>(List.of("redis-server"));
        command.addAll(List.of(options));
        if (command.contains("--port")) {
            throw new IllegalArgumentException(
                    "Redis must listen on its default port in the container; remove --port, and use Node.address()");
        }
        String login = Probes.redisLogin(command);
        return start(
                count,
                "/data",
                Node::start,
                (id, network) -> Node.of(
                                "redis",
                                "redis:8.0",
                                6379,
                                Probes.redis(login),
                                container -> container.withCommand(command.toArray(String[]::new)))
                        .withClock(Probes.redisClock(login))
                        // Each node is its own leader, so the TCK need not try them in turn.
                        .withLeaderProbe(Probes.redis(login)));
    }

    /**
     * Starts a ZooKeeper ensemble, or one standalone server. A tick lasts 100 ms, and a session from 200 ms to 60 s.
     *
     * @throws IllegalArgumentException if the count is not positive
     */
    public static Servers zooKeeper(int count) {
        return zooKeeper(count, container -> {});
    }

    /** Starts ZooKeeper as {@link #zooKeeper(int)} does, after {@code configure} has changed each container. */
    public static Servers zooKeeper(int count, Consumer<GenericContainer<?>> configure) {
        String members = join(count, " ", id -> "server." + id + "=zookeeper-" + id + ":2888:3888;2181");
        Ready ready = Ready.answering("srvr", "Zookeeper version");
        return start(count, "/data", Node::startTogether, (id, network) -> {
            Node node = Node.of(
                    "zookeeper",
                    "zookeeper:3.9",
                    2181,
                    ready,
                    container -> container
                            .withNetwork(network)
                            .withNetworkAliases("zookeeper-" + id)
                            .withEnv("ZOO_MY_ID", id.toString())
                            .withEnv("ZOO_TICK_TIME", "100")
                            .withEnv("ZOO_INIT_LIMIT", "30")
                            .withEnv("ZOO_SYNC_LIMIT", "15")
                            .withEnv("ZOO_MAX_CLIENT_CNXNS", "0")
                            .withEnv("ZOO_CFG_EXTRA", "maxSessionTimeout=60000 dataLogDir=/data/log")
                            .withEnv("SERVER_JVMFLAGS", ZOOKEEPER_JVM_FLAGS)
                            .withCopyToContainer(Transferable.of(NO_DNS_CACHE), "/dns.properties"));
            if (count > 1) {
                node.container().withEnv("ZOO_SERVERS", members);
            }
            configure.accept(node.container());
            return node.withLeaderProbe(Probes.matching("srvr", "Mode: (leader|standalone)"));
        });
    }

    /**
     * Starts an etcd cluster. With the default election timeout, a lease lasts at least 2 s. A member cannot
     * {@linkplain Node#restartEmpty restart empty} while other members remember it.
     *
     * @param options command-line options, such as {@code "--election-timeout=500"}
     * @throws IllegalArgumentException if the count is not positive
     */
    public static Servers etcd(int count, String... options) {
        IntFunction<String> url = id -> count == 1 ? "http://127.0.0.1" : "http://etcd-" + id;
        Ready ready = Ready.answering("GET /health HTTP/1.0\r\n\r\n", "HTTP/1.0 200");
        return start(count, "/etcd-data", Node::startTogether, (id, network) -> {
            List<String> command = new ArrayList<>(List.of(
                    "/usr/local/bin/etcd",
                    "--name=etcd-" + id,
                    "--data-dir=/etcd-data",
                    "--listen-client-urls=http://0.0.0.0:2379",
                    "--advertise-client-urls=" + url.apply(id) + ":2379",
                    "--listen-peer-urls=http://0.0.0.0:2380",
                    "--initial-advertise-peer-urls=" + url.apply(id) + ":2380",
                    "--initial-cluster=" + join(count, ",", peer -> "etcd-" + peer + "=" + url.apply(peer) + ":2380")));
            command.addAll(List.of(options));
            Node node = Node.of("etcd", "quay.io/coreos/etcd:v3.5.16", 2379, ready, container -> {
                container.withCommand(command.toArray(String[]::new));
                if (count > 1) {
                    container.withNetwork(network).withNetworkAliases("etcd-" + id);
                }
            });
            return node.withLeaderProbe(Probes.matching("GET /metrics HTTP/1.0\r\n\r\n", "etcd_server_is_leader 1"));
        });
    }

    /** Starts one MySQL server with the user {@code root} and an empty database. */
    public static Servers mysql(String password, String database) {
        return mysql(password, database, container -> {});
    }

    /** Starts MySQL as {@link #mysql(String, String)} does, after {@code configure} has changed the container. */
    public static Servers mysql(String password, String database, Consumer<GenericContainer<?>> configure) {
        return start(
                1,
                "/var/lib/mysql",
                Node::start,
                (id, network) -> Node.of("mysql", "mysql:8.4", 3306, Probes::sendsMySqlHandshake, container -> {
                    container.withEnv("MYSQL_ROOT_PASSWORD", password).withEnv("MYSQL_DATABASE", database);
                    configure.accept(container);
                }));
    }

    /** Starts one PostgreSQL server with the user and the database {@code postgres}. */
    public static Servers postgres(String password) {
        return postgres(password, container -> {});
    }

    /** Starts PostgreSQL as {@link #postgres(String)} does, after {@code configure} has changed the container. */
    public static Servers postgres(String password, Consumer<GenericContainer<?>> configure) {
        String data = "/var/lib/postgresql/data";
        return start(1, data, Node::start, (id, network) -> {
            Node node = Node.of("postgres", "postgres:17", 5432, Probes.POSTGRES, container -> {
                // Another image may have another default directory, which would not be on the disk.
                container.withEnv("POSTGRES_PASSWORD", password).withEnv("PGDATA", data);
                configure.accept(container);
            });
            return node.withClock(address -> Probes.postgresTime(node.container()));
        });
    }

    /** Returns the nodes. Their names are numbered from 1, as in {@code redis-1}. */
    public List<Node> nodes() {
        return List.copyOf(nodes);
    }

    /** Removes the containers, their disks and their network. Idempotent. */
    @Override
    public void close() {
        try (network) {
            closeFrom(0);
        }
    }

    /** Closes the remaining nodes even if one of them throws. */
    private void closeFrom(int index) {
        if (index < nodes.size()) {
            Node node = nodes.get(index);
            try (node) {
                closeFrom(index + 1);
            }
        }
    }

    private static Servers start(
            int count, String data, Consumer<List<Node>> starter, BiFunction<Integer, Network, Node> factory) {
        if (count < 1) {
            throw new IllegalArgumentException("cannot start " + count + " servers; use a count of 1 or more");
        }
        Servers servers = new Servers();
        try {
            for (int id = 1; id <= count; id++) {
                Node node = factory.apply(id, servers.network);
                servers.nodes.add(node);
                node.named(node.name() + "-" + id).withDisk(data);
            }
            starter.accept(servers.nodes);
            return servers;
        } catch (RuntimeException | Error e) {
            try (servers) {
                throw e;
            }
        }
    }

    private static String join(int count, String separator, IntFunction<String> member) {
        return IntStream.rangeClosed(1, count).mapToObj(member).collect(Collectors.joining(separator));
    }
}
