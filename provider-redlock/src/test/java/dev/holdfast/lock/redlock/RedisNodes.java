package dev.holdfast.lock.redlock;

import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.redis.client.RedisNames;
import dev.holdfast.lock.tck.nodes.Link;
import dev.holdfast.lock.tck.nodes.Node;
import dev.holdfast.lock.tck.nodes.Servers;
import dev.holdfast.lock.testing.Wait;
import java.net.InetSocketAddress;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Function;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import redis.clients.jedis.Jedis;
import redis.clients.jedis.params.SetParams;

/** Independent Redis servers in containers, aged so that they vote at once. */
final class RedisNodes implements AutoCloseable {
    /** Longer than every lease in these tests. */
    private static final String MAX_LEASE = "100s";

    private static final Map<Integer, RedisNodes> SHARED = new ConcurrentHashMap<>();

    private final List<Node> nodes;
    private final List<AgedNode> aged;

    private RedisNodes(List<Node> nodes) {
        this.nodes = nodes;
        aged = nodes.stream().map(AgedNode::byClock).toList();
    }

    /** Starts servers with the given command-line settings. */
    static RedisNodes of(int count, String... settings) {
        return new RedisNodes(start(count, settings));
    }

    /** Returns the default servers that all test classes of this JVM share. */
    static RedisNodes shared(int count) {
        return SHARED.computeIfAbsent(count, RedisNodes::of);
    }

    boolean isShared() {
        return SHARED.containsValue(this);
    }

    /** Starts servers without snapshots, which the restart guard still excludes. */
    static List<Node> start(int count, String... settings) {
        String[] options =
                Stream.concat(Stream.of("--save", ""), Stream.of(settings)).toArray(String[]::new);
        return Servers.redis(count, options).nodes();
    }

    int size() {
        return nodes.size();
    }

    /** Returns the plain node, which the restart guard excludes after {@code restart()}. */
    Node node(int i) {
        return nodes.get(i);
    }

    AgedNode aged(int i) {
        return aged.get(i);
    }

    /** Runs commands on a server, bypassing all links. */
    <T> T admin(int node, Function<Jedis, T> commands) {
        try (Jedis admin = RedlockHarness.admin(nodes.get(node).published())) {
            return commands.apply(admin);
        }
    }

    /** Returns a counter from a section of a server's INFO, or 0 if the server does not list it. */
    long counter(int node, String section, String prefix) {
        return admin(node, admin -> admin.info(section))
                .lines()
                .filter(line -> line.startsWith(prefix))
                .mapToLong(
                        line -> Long.parseLong(line.substring(prefix.length()).split(",", -1)[0]))
                .sum();
    }

    static String key(String name) {
        return new RedisNames("holdfast").key(name);
    }

    /** Returns the number of nodes that store a vote for the lock. */
    int votes(String name) {
        return (int) IntStream.range(0, size())
                .filter(i -> admin(i, admin -> admin.exists(key(name))))
                .count();
    }

    /**
     * Waits until all nodes have the same keys. A call returns when a quorum has responded, so a test must wait for the
     * other nodes before it reads or changes them.
     */
    void awaitQuiet() throws Exception {
        Wait.until(
                "all nodes have the same keys",
                () -> IntStream.range(0, size())
                                .mapToObj(node -> admin(node, admin -> admin.keys("*")))
                                .distinct()
                                .count()
                        == 1);
    }

    /** Gives a node's vote to another owner. */
    void occupy(int node, String name) {
        admin(
                node,
                admin -> admin.set(key(name), "other:1", SetParams.setParams().px(60_000)));
    }

    /** Deletes all keys once the lock clients have disconnected, so that no late request can leave one. */
    void flushAll() throws Exception {
        for (int i = 0; i < size(); i++) {
            int node = i;
            Wait.until(
                    "no lock client is connected",
                    () -> !admin(node, Jedis::clientList).contains("name=holdfast"));
            admin(node, Jedis::flushAll);
        }
    }

    /** Returns a new fault-injecting link to each node. */
    ClientLinks links() {
        return new ClientLinks(
                nodes.stream().map(node -> Link.to(node::address)).toList());
    }

    /** Opens a client without links, on addresses that survive a restart. */
    LockClient client(String... options) {
        return LockClient.open(
                new RedlockLockProvider(),
                options(nodes.stream().map(Node::published).toList(), options));
    }

    /** Returns the options for these addresses, with further options written as {@code name=value}. */
    static LockOptions options(List<InetSocketAddress> addresses, String... more) {
        LockOptions.Builder options = LockOptions.builder("redlock").option("max-lease", MAX_LEASE);
        addresses.forEach(at -> options.host(at.getHostString(), at.getPort()));
        for (String option : more) {
            options.option(option.substring(0, option.indexOf('=')), option.substring(option.indexOf('=') + 1));
        }
        return options.build();
    }

    @Override
    public void close() {
        nodes.forEach(Node::close);
    }
}
