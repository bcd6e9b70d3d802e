package dev.holdfast.lock.bench;

import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.tck.nodes.Node;
import dev.holdfast.lock.tck.nodes.Ready;
import io.etcd.jetcd.ByteSequence;
import io.etcd.jetcd.Client;
import io.etcd.jetcd.lease.LeaseKeepAliveResponse;
import io.grpc.stub.StreamObserver;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.util.Deque;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentLinkedDeque;
import java.util.concurrent.TimeUnit;

/** Compares Holdfast with jetcd's lock client on one etcd member. */
final class EtcdSuite implements Suite {

    private static final Peer HOLDFAST = Peer.holdfast("Holdfast", Map.of());

    private static final Peer JETCD = new Peer("jetcd lock", servers -> {
        Client client = Client.builder()
                .target("ip:///" + LockOptions.show(servers.hosts(2379).get(0)))
                .build();
        return new Peer.Client(new JetcdLocker(client, new ConcurrentLinkedDeque<>()), client);
    });

    /** Reuses etcd leases, one per concurrent caller: two callers with the same lease would both hold the lock. */
    private record JetcdLocker(Client client, Deque<Long> idleLeases) implements Peer.Locker {
        @Override
        public AutoCloseable lock(String name) throws Exception {
            Long idle = idleLeases.pollLast();
            long lease = idle != null ? idle : grantLease();
            ByteSequence key = client.getLockClient()
                    .lock(ByteSequence.from("jetcd-" + name, StandardCharsets.UTF_8), lease)
                    .get(1, TimeUnit.MINUTES)
                    .getKey();
            return () -> {
                client.getLockClient().unlock(key).get(1, TimeUnit.MINUTES);
                idleLeases.addLast(lease);
            };
        }

        private long grantLease() throws Exception {
            long lease = client.getLeaseClient()
                    .grant(Peer.LEASE.toSeconds())
                    .get(1, TimeUnit.MINUTES)
                    .getID();
            client.getLeaseClient().keepAlive(lease, new IgnoringObserver());
            return lease;
        }
    }

    private static final class IgnoringObserver implements StreamObserver<LeaseKeepAliveResponse> {
        @Override
        public void onNext(LeaseKeepAliveResponse response) {}

        @Override
        public void onError(Throwable e) {}

        @Override
        public void onCompleted() {}
    }

    @Override
    public String name() {
        return "etcd";
    }

    @Override
    public Peer holdfast() {
        return HOLDFAST;
    }

    @Override
    public List<Library> libraries() {
        return List.of(new Library("etcd", "jetcd", "jetcd-core", JETCD, holdfast()));
    }

    @Override
    public List<Node> nodes() {
        return List.of(Node.of(
                "etcd",
                "quay.io/coreos/etcd:v3.5.16",
                2379,
                Ready.answering("GET /health HTTP/1.0\r\n\r\n", "HTTP/1.0 200"),
                container -> container.withCommand(
                        "/usr/local/bin/etcd",
                        "--data-dir=/etcd-data",
                        "--listen-client-urls=http://0.0.0.0:2379",
                        "--advertise-client-urls=http://127.0.0.1:2379")));
    }

    @Override
    public ServerStats prepare(LockOptions servers) {
        InetSocketAddress host = servers.hosts(2379).get(0);
        return new ServerStats() {
            @Override
            public String description() throws IOException {
                return "etcd " + get("/version").replaceAll("(?s).*\"etcdserver\":\"([^\"]*)\".*", "$1")
                        + ", one member. Server operations are gRPC messages received.";
            }

            @Override
            public long operations() throws IOException {
                return get("/metrics")
                        .lines()
                        .filter(line -> line.startsWith("grpc_server_msg_received_total{"))
                        .mapToLong(line -> (long) Double.parseDouble(line.substring(line.lastIndexOf(' ') + 1)))
                        .sum();
            }

            private String get(String path) throws IOException {
                try (Socket socket = new Socket(host.getHostString(), host.getPort())) {
                    socket.getOutputStream()
                            .write(("GET " + path + " HTTP/1.0\r\n\r\n").getBytes(StandardCharsets.US_ASCII));
                    return new String(socket.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
                }
            }
        };
    }
}
