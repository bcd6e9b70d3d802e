package dev.holdfast.lock.bench;

import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.tck.nodes.Node;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;

/** The running servers of one suite, and the clients and the proxy that are open on them. */
final class Deployment implements AutoCloseable {
    private final Suite suite;
    private final List<Node> nodes;
    private final String uri;
    private final LockOptions servers;
    private final ServerStats stats;
    private final NetworkDelay.Proxy proxy;
    private final Map<Peer, List<Peer.Client>> clients = new HashMap<>();

    private Deployment(Suite suite, List<Node> nodes, String uri) throws Exception {
        this.suite = suite;
        this.nodes = nodes;
        this.uri = uri;
        this.servers = LockOptions.parse(uri);
        this.stats = suite.prepare(servers);
        this.proxy = NetworkDelay.start(servers.hosts(0));
    }

    /** Starts the containers of all suites in parallel. */
    static List<Deployment> start(List<Suite> suites) throws Exception {
        List<List<Node>> nodes = suites.stream().map(Suite::nodes).toList();
        Node.start(nodes.stream().flatMap(List::stream).toList());
        List<Deployment> deployments = new ArrayList<>();
        for (int i = 0; i < suites.size(); i++) {
            List<Node> own = nodes.get(i);
            if (own.stream().anyMatch(node -> node.address().equals(node.published()))) {
                throw new IllegalStateException("Containers are reachable only through published ports here, which"
                        + " distorts the results. Pass the URI of your own server, such as redis://localhost:6379");
            }
            String hosts =
                    own.stream().map(Node::address).map(LockOptions::show).collect(Collectors.joining(","));
            deployments.add(new Deployment(suites.get(i), own, suites.get(i).uri(hosts)));
        }
        return deployments;
    }

    /** Uses servers that are already running. */
    static Deployment existing(Suite suite, String uri) throws Exception {
        return new Deployment(suite, List.of(), uri);
    }

    Suite suite() {
        return suite;
    }

    ServerStats stats() {
        return stats;
    }

    String uri() {
        return uri;
    }

    /** Opens a client with a direct connection. The caller closes it. */
    Peer.Client openClient(Peer peer) throws Exception {
        return peer.opener().open(servers);
    }

    /** Returns the clients for a workload. They are reused until {@link #disconnect}. */
    List<Peer.Client> clients(Peer peer, Workload workload) throws Exception {
        List<Peer.Client> open = clients.computeIfAbsent(peer, key -> new ArrayList<>());
        while (open.size() < workload.clients) {
            open.add(peer.opener().open(Peer.withHosts(servers, proxies()).build()));
        }
        return List.copyOf(open.subList(0, workload.clients));
    }

    /** Returns the proxy's address for each server. */
    List<InetSocketAddress> proxies() {
        return proxy.addresses();
    }

    /** Returns the local addresses of the connections to the servers. The result is empty on systems other than Linux. */
    Optional<Set<String>> connections() throws IOException {
        Path ipv6 = Path.of("/proc/self/net/tcp6");
        if (!Files.exists(ipv6)) {
            return Optional.empty();
        }
        List<String> rows = new ArrayList<>(Files.readAllLines(ipv6));
        rows.addAll(Files.readAllLines(Path.of("/proc/self/net/tcp")));
        Set<String> local = new HashSet<>();
        for (InetSocketAddress host : servers.hosts(0)) {
            byte[] ip = InetAddress.getByName(host.getHostString()).getAddress();
            // The remote IPv4 address (little-endian, possibly mapped to IPv6), the port, and state 01: established.
            String remote = String.format("%02X%02X%02X%02X:%04X 01 ", ip[3], ip[2], ip[1], ip[0], host.getPort());
            rows.stream()
                    .filter(row -> row.contains(remote))
                    .forEach(row -> local.add(row.strip().split(" ", -1)[1]));
        }
        return Optional.of(local);
    }

    /** Closes the reused clients. */
    void disconnect() throws Exception {
        for (List<Peer.Client> open : clients.values()) {
            for (Peer.Client client : open) {
                client.close();
            }
        }
        clients.clear();
    }

    @Override
    public void close() throws Exception {
        disconnect();
        proxy.process().destroy();
        stats.close();
        nodes.forEach(Node::close);
    }
}
