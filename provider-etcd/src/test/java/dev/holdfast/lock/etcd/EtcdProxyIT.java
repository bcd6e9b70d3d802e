package dev.holdfast.lock.etcd;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.ReleaseOutcome;
import dev.holdfast.lock.tck.nodes.Node;
import dev.holdfast.lock.tck.nodes.Ready;
import java.util.List;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Locks through etcd's gRPC proxy, which lists itself as the only member. */
class EtcdProxyIT extends SingleMemberFixture {
    /** The first address is no URI, and the second is one without a host. */
    @ParameterizedTest
    @ValueSource(strings = {"127.0.0.1:2379", "localhost:2379"})
    void opensIfTheAdvertisedAddressHasNoScheme(String advertised) throws Exception {
        try (Node proxy = startProxy(advertised);
                LockClient client = clients.open(
                        TestCluster.builder(List.of(proxy.published())).build())) {
            LockRequest request = LockRequest.of("proxied");
            Lease held = client.acquire(request);
            assertThat(clients.open(server).tryAcquire(request)).isEmpty();
            assertThat(held.release()).isEqualTo(ReleaseOutcome.RELEASED);
        }
    }

    private Node startProxy(String advertised) {
        Ready ready = Ready.answering("GET /health HTTP/1.0\r\n\r\n", "HTTP/1.0 200");
        String[] command = {
            "/usr/local/bin/etcd",
            "grpc-proxy",
            "start",
            "--endpoints=" + LockOptions.show(server.node().internalAddress()),
            "--listen-addr=0.0.0.0:2379",
            "--advertise-client-url=" + advertised
        };
        return Node.of("etcd", "quay.io/coreos/etcd:v3.5.16", 2379, ready, container -> container.withCommand(command))
                .start();
    }
}
