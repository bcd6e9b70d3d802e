package dev.holdfast.lock.etcd;

import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.tck.nodes.Node;
import dev.holdfast.lock.tck.nodes.Ready;
import dev.holdfast.lock.tck.nodes.Servers;
import dev.holdfast.lock.testing.Wait;
import io.etcd.jetcd.ByteSequence;
import io.etcd.jetcd.Client;
import io.etcd.jetcd.ClientBuilder;
import io.etcd.jetcd.KeyValue;
import io.etcd.jetcd.Maintenance;
import io.etcd.jetcd.op.Op;
import io.etcd.jetcd.options.DeleteOption;
import io.etcd.jetcd.options.GetOption;
import io.etcd.jetcd.options.LeaseOption;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.testcontainers.containers.GenericContainer;
import org.testcontainers.images.builder.Transferable;

/** Runs an etcd cluster in containers: one member, or several on a private network. */
final class TestCluster implements AutoCloseable {
    private static final Ready HEALTHY = Ready.answering("GET /health HTTP/1.0\r\n\r\n", "HTTP/1.0 200");
    private static final Duration ADMIN_TIMEOUT = Duration.ofSeconds(10);
    private static @Nullable TestCluster one;

    private final List<Node> nodes;
    private final Runnable remove;

    private TestCluster(List<Node> nodes, Runnable remove) {
        this.nodes = nodes;
        this.remove = remove;
    }

    /** Starts a cluster with these extra command-line options. */
    static TestCluster of(int size, String... options) {
        Servers servers = Servers.etcd(size, options);
        return new TestCluster(servers.nodes(), servers::close);
    }

    /** Starts a cluster with half the default election timeout, so that leases can be as short as one second. */
    static TestCluster quick(int size) {
        return of(size, "--heartbeat-interval=50", "--election-timeout=500");
    }

    /** Starts one member whose container has a file with this content. */
    static TestCluster withFile(String path, String content, String... options) {
        return withFiles(
                HEALTHY, "http", container -> container.withCopyToContainer(Transferable.of(content), path), options);
    }

    /** Starts one member that requires TLS. */
    static TestCluster secured(Consumer<GenericContainer<?>> files, String... options) {
        return withFiles(Ready.connected(), "https", files, options);
    }

    private static TestCluster withFiles(
            Ready ready, String scheme, Consumer<GenericContainer<?>> files, String... options) {
        List<String> command = new ArrayList<>(List.of(
                "/usr/local/bin/etcd",
                "--listen-client-urls=" + scheme + "://0.0.0.0:2379",
                "--advertise-client-urls=" + scheme + "://127.0.0.1:2379"));
        command.addAll(List.of(options));
        Node node = Node.of("etcd", "quay.io/coreos/etcd:v3.5.16", 2379, ready, files);
        node.container().withCommand(command.toArray(String[]::new));
        return new TestCluster(List.of(node.start()), node::close);
    }

    /** Returns the single member that is shared by all tests that do not reconfigure or stop it. */
    static TestCluster one() {
        TestCluster shared = one;
        if (shared == null) {
            shared = of(1);
            one = shared;
        }
        return shared;
    }

    List<Node> nodes() {
        return nodes;
    }

    Node node() {
        return nodes.get(0);
    }

    String uri() {
        return "etcd://"
                + nodes.stream().map(node -> LockOptions.show(node.published())).collect(Collectors.joining(","));
    }

    LockOptions options(String rest) {
        return LockOptions.parse(uri() + rest);
    }

    LockOptions.Builder builder() {
        return builder(nodes.stream().map(Node::published).toList());
    }

    static LockOptions.Builder builder(List<InetSocketAddress> members) {
        LockOptions.Builder builder = LockOptions.builder("etcd");
        members.forEach(at -> builder.host(at.getHostString(), at.getPort()));
        return builder;
    }

    static Client client(List<Node> nodes) {
        return clientBuilder(nodes).build();
    }

    static ClientBuilder clientBuilder(List<Node> nodes) {
        return Client.builder().target(target(nodes));
    }

    private static String target(List<Node> nodes) {
        return "ip:///"
                + nodes.stream().map(node -> LockOptions.show(node.published())).collect(Collectors.joining(","));
    }

    /**
     * Returns a jetcd client for {@link EtcdLockProvider#on}. The members advertise addresses that are valid only
     * inside their containers, so status requests are redirected to the first member's published port.
     */
    Client sharedClient() {
        return sharedClient("");
    }

    /** Returns such a client with a jetcd namespace. */
    Client sharedClient(String namespace) {
        Client real = clientBuilder(nodes).namespace(bytes(namespace)).build();
        Maintenance maintenance = real.getMaintenanceClient();
        String target = "ip:///" + LockOptions.show(node().published());
        return Proxies.withService(
                real,
                "getMaintenanceClient",
                Proxies.overrideAsync(
                        Maintenance.class, maintenance, "statusMember", arguments -> maintenance.statusMember(target)));
    }

    /** Sends a request with a temporary client. */
    <T> T admin(AdminRequest<T> request) {
        return send(clientBuilder(nodes), request);
    }

    /**
     * Like {@link #admin}, for the TCK's hooks. gRPC's shared threads would last for as long as any client is open, and
     * the TCK would report them as that client's leak.
     */
    private <T> T adminOnOwnThread(AdminRequest<T> request) {
        MemberChannel channel = new MemberChannel(target(nodes), null, Wait.TIME, ADMIN_TIMEOUT.toNanos());
        try {
            return send(clientBuilder(nodes).interceptor(channel), request);
        } finally {
            channel.close();
        }
    }

    private static <T> T send(ClientBuilder builder, AdminRequest<T> request) {
        try (Client client = builder.build()) {
            return request.send(client).get(ADMIN_TIMEOUT.toSeconds(), TimeUnit.SECONDS);
        } catch (Exception e) {
            throw new IllegalStateException(e);
        }
    }

    interface AdminRequest<T> {
        CompletableFuture<T> send(Client client) throws Exception;
    }

    static ByteSequence bytes(String text) {
        return ByteSequence.from(text, StandardCharsets.UTF_8);
    }

    /** Returns the queue keys of a lock, oldest first. The lock is in the default namespace and needs no escaping. */
    List<KeyValue> contenders(String name) {
        return keysWithPrefix("holdfast/lock/" + name + "/");
    }

    /** Returns the lock-delay markers of a lock, oldest first. */
    List<KeyValue> markers(String name) {
        return keysWithPrefix("holdfast/lock/" + name + "0\tdelay/");
    }

    List<KeyValue> keysWithPrefix(String prefix) {
        GetOption byCreation = GetOption.builder()
                .isPrefix(true)
                .withSortField(GetOption.SortTarget.CREATE)
                .withSortOrder(GetOption.SortOrder.ASCEND)
                .build();
        return admin(client -> client.getKVClient().get(bytes(prefix), byCreation))
                .getKvs();
    }

    /** Returns whether etcd still has this lease. */
    boolean leaseExists(long leaseId) {
        return admin(client -> client.getLeaseClient().timeToLive(leaseId, LeaseOption.DEFAULT))
                        .getTTL()
                >= 0;
    }

    void awaitContenders(String name, int count) throws Exception {
        Wait.until(
                name + " has " + count + " contenders", () -> contenders(name).size() == count);
    }

    /** Returns the number of keys in the cluster. */
    long keys() {
        return adminOnOwnThread(client -> client.getKVClient()
                        .get(
                                bytes("\0"),
                                GetOption.builder()
                                        .withRange(bytes("\0"))
                                        .withCountOnly(true)
                                        .build()))
                .getCount();
    }

    /** Revokes the lease of the holder's queue key, as a resumed leader does. The holder's marker stays. */
    void revokeHolderLease(String name) {
        long lease = contenders(name).get(0).getLease();
        admin(client -> client.getLeaseClient().revoke(lease));
    }

    /** Deletes the holder's queue key and marker in one transaction, as an operator's revocation does. */
    void evictHolder(String name) {
        GetOption range = GetOption.builder()
                .withRange(bytes("holdfast/lock/" + name + "0\n"))
                .build();
        adminOnOwnThread(client -> client.getKVClient()
                .get(bytes("holdfast/lock/" + name + "/"), range)
                .thenCompose(found -> {
                    long token = found.getKvs().stream()
                            .mapToLong(KeyValue::getCreateRevision)
                            .min()
                            .orElseThrow(() -> new IllegalStateException(name + " has no holder"));
                    Op[] deletes = found.getKvs().stream()
                            .filter(key -> key.getCreateRevision() == token)
                            .map(key -> Op.delete(key.getKey(), DeleteOption.DEFAULT))
                            .toArray(Op[]::new);
                    return client.getKVClient().txn().Then(deletes).commit();
                }));
    }

    /** Returns the sum of a Prometheus metric over all members. */
    long metric(String name) {
        return nodes.stream().mapToLong(node -> metric(node, name)).sum();
    }

    static long metric(Node node, String name) {
        return get(node, "/metrics")
                .lines()
                .filter(line -> line.startsWith(name + " "))
                .mapToLong(line -> (long) Double.parseDouble(line.substring(name.length() + 1)))
                .sum();
    }

    static String get(Node node, String path) {
        try (Socket socket = new Socket()) {
            socket.connect(node.published(), 2000);
            socket.setSoTimeout(2000);
            socket.getOutputStream().write(("GET " + path + " HTTP/1.0\r\n\r\n").getBytes(StandardCharsets.US_ASCII));
            InputStream in = socket.getInputStream();
            return new String(in.readAllBytes(), StandardCharsets.UTF_8);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** Waits for a leader and returns it. */
    Node leader() {
        return Node.leaderOf(nodes).orElseThrow(() -> new IllegalStateException("No leader was elected"));
    }

    /** Applies an action to the members in parallel, because a member becomes ready only with a quorum. */
    static void together(List<Node> nodes, Consumer<Node> action) {
        CompletableFuture.allOf(nodes.stream()
                        .map(node -> CompletableFuture.runAsync(() -> action.accept(node), task -> {
                            Thread thread = new Thread(task, "node");
                            thread.setDaemon(true);
                            thread.start();
                        }))
                        .toArray(CompletableFuture<?>[]::new))
                .join();
    }

    void awaitHealthy() throws Exception {
        for (Node node : nodes) {
            Wait.until("the members are healthy", healthy(node));
        }
    }

    private static Callable<Boolean> healthy(Node node) {
        return () -> {
            try {
                return HEALTHY.isReady(node.published());
            } catch (IOException e) {
                return false;
            }
        };
    }

    void wipe() {
        together(nodes, Node::kill);
        together(nodes, Node::restartEmpty);
    }

    @Override
    public void close() {
        remove.run();
    }
}
