package dev.holdfast.lock.mongodb;

import com.mongodb.MongoException;
import com.mongodb.WriteConcern;
import com.mongodb.client.MongoClient;
import com.mongodb.client.MongoClients;
import com.mongodb.client.MongoDatabase;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.tck.nodes.Node;
import dev.holdfast.lock.testing.StandaloneMongo;
import dev.holdfast.lock.testing.Wait;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.function.UnaryOperator;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.bson.Document;
import org.testcontainers.containers.Network;

/** A replica set or a standalone server in containers, whose hosts are named {@code mongo0}, {@code mongo1}, …. */
final class TestServers implements AutoCloseable {
    private static final String COMMAND = "mongod --bind_ip_all --quiet --wiredTigerCacheSizeGB 0.25"
            + " --setParameter enableTestCommands=1 --setParameter diagnosticDataCollectionEnabled=false";

    private final Network network = Network.newNetwork();
    private final SocksRouter router = new SocksRouter();
    private final List<Node> nodes;
    private final Map<Node, MongoClient> admins = new HashMap<>();
    private final boolean replicated;

    private TestServers(int size, boolean replicated, UnaryOperator<Node> customize) throws IOException {
        this.replicated = replicated;
        nodes = IntStream.range(0, size)
                .mapToObj(i -> node("mongo" + i, COMMAND + (replicated ? " --replSet rs --oplogSize 32" : "")))
                .map(customize)
                .toList();
        Node.startTogether(nodes);
        nodes.forEach(node -> admins.put(node, connect(node.published())));
    }

    /** Returns a process on the servers' network that has not been started. */
    Node node(String host, String command) {
        Node node = StandaloneMongo.node(command).named(host);
        node.container().withNetwork(network).withNetworkAliases(host).withEnv("RES_OPTIONS", "timeout:1 attempts:1");
        return node;
    }

    static TestServers standalone(UnaryOperator<Node> customize) throws IOException {
        return new TestServers(1, false, customize);
    }

    /** Starts a replica set whose members have these settings, such as {@code arbiterOnly: true}. */
    static TestServers replicaSet(Duration electionTimeout, UnaryOperator<Node> customize, String... members)
            throws Exception {
        TestServers set = new TestServers(members.length, true, customize);
        String list = IntStream.range(0, members.length)
                .mapToObj(i -> "{_id: %d, host: 'mongo%d:27017', %s}".formatted(i, i, members[i]))
                .collect(Collectors.joining(", "));
        try {
            set.run(set.nodes.get(0), """
                    {replSetInitiate: {_id: 'rs', members: [%s],
                      settings: {electionTimeoutMillis: %d, heartbeatIntervalMillis: %d}}}""".formatted(
                            list, electionTimeout.toMillis(), Math.max(500, electionTimeout.toMillis() / 5)));
            set.awaitHealthy();
        } catch (Exception | AssertionError e) {
            set.close();
            throw e;
        }
        return set;
    }

    static UnaryOperator<Node> withArguments(String arguments) {
        return node -> {
            node.container().setCommand(String.join(" ", node.container().getCommandParts()) + " " + arguments);
            return node;
        };
    }

    static MongoClient connect(InetSocketAddress server) {
        return MongoClients.create("mongodb://" + LockOptions.show(server) + "/?directConnection=true&timeoutMS=20000");
    }

    List<Node> nodes() {
        return nodes;
    }

    String uri(String database) {
        return uri(database, nodes.stream().map(Node::published).toList());
    }

    /** Returns a URI whose client reaches each member at the corresponding address. */
    String uri(String database, List<InetSocketAddress> addresses) {
        return "mongodb://" + nodes.stream().map(Node::name).collect(Collectors.joining(",")) + "/" + database + "?"
                + (replicated ? "replicaSet=rs&" : "") + router.optionsFor(addresses);
    }

    /** Runs an administrative command on one member. */
    Document run(Node node, String command) {
        return admins.get(node).getDatabase("admin").runCommand(Document.parse(command));
    }

    MongoDatabase database(String name) throws Exception {
        return admins.get(primary()).getDatabase(name).withWriteConcern(WriteConcern.MAJORITY);
    }

    /** Returns a member's view of itself, which is empty if the member does not respond. */
    Document hello(Node node) {
        try {
            return admins.get(node)
                    .getDatabase("admin")
                    .withTimeout(1, TimeUnit.SECONDS)
                    .runCommand(new Document("hello", 1));
        } catch (MongoException down) {
            return new Document();
        }
    }

    boolean isPrimary(Node node) {
        return hello(node).getBoolean("isWritablePrimary", false);
    }

    Node primary() throws Exception {
        List<Node> found = new ArrayList<>();
        Wait.until("there is one primary", () -> {
            found.clear();
            nodes.stream().filter(this::isPrimary).forEach(found::add);
            return found.size() == 1;
        });
        return found.get(0);
    }

    /** Waits until all members with data have replicated a write. */
    void awaitHealthy() throws Exception {
        Wait.until("all members replicate", () -> {
            try {
                int withData = (int) nodes.stream()
                        .filter(node -> !hello(node).containsKey("arbiterOnly"))
                        .count();
                return database("admin")
                        .withTimeout(2, TimeUnit.SECONDS)
                        .withWriteConcern(new WriteConcern(withData))
                        .getCollection("writes")
                        .insertOne(new Document())
                        .wasAcknowledged();
            } catch (MongoException notYet) {
                return false;
            }
        });
    }

    @Override
    public void close() throws IOException {
        admins.values().forEach(MongoClient::close);
        nodes.forEach(Node::close);
        router.close();
        network.close();
    }
}
