package dev.holdfast.lock.etcd;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.LockUnavailableException;
import dev.holdfast.lock.tck.nodes.Link;
import io.etcd.jetcd.Auth;
import io.etcd.jetcd.Client;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicReference;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Tests logins that take longer than the operation timeout. */
class EtcdLoginIT {
    private static final LockRequest X = LockRequest.of("x").waitUpTo(Duration.ofSeconds(25));

    private static void requireLogin(TestCluster server) throws Exception {
        try (Client admin = TestCluster.client(server.nodes())) {
            Auth auth = admin.getAuthClient();
            var root = TestCluster.bytes("root");
            auth.userAdd(root, root).get(20, TimeUnit.SECONDS);
            auth.roleAdd(root).get(20, TimeUnit.SECONDS);
            auth.userGrantRole(root, root).get(20, TimeUnit.SECONDS);
            auth.authEnable().get(20, TimeUnit.SECONDS);
        }
    }

    private static LockOptions.Builder login(InetSocketAddress member) {
        return TestCluster.builder(List.of(member)).user("root").password("root");
    }

    /** A costly hash stands in for a member that many clients log in to at once. */
    @Test
    void aLoginOutlastsTheCallsThatWaitForIt() throws Exception {
        try (TestCluster server = TestCluster.of(1, "--bcrypt-cost", "14");
                Link link = Link.to(server.node()::address);
                Clients clients = new Clients()) {
            requireLogin(server);
            LockClient client = clients.open(
                    login(link.address()).option("operation-timeout", "400ms").build());

            // A request that times out makes the client replace its connection, and log in again.
            link.hold();
            assertThatThrownBy(() -> client.acquire(X.waitUpTo(Duration.ofSeconds(2))))
                    .isInstanceOf(LockUnavailableException.class);
            link.mend();

            assertThat(client.tryRun(X, lease -> {})).isTrue();
        }
    }

    @Test
    @Tag("full")
    void aClientLeavesAMemberThatIsSilentDuringTheLogin() throws Exception {
        try (TestCluster server = TestCluster.of(1);
                ServerSocket silent = new ServerSocket(0, 50, InetAddress.getLoopbackAddress())) {
            requireLogin(server);
            AtomicReference<InetSocketAddress> target =
                    new AtomicReference<>(server.node().address());
            try (Link balancer = Link.to(target::get);
                    Clients clients = new Clients()) {
                LockClient client = clients.open(login(balancer.address()).build());
                target.set((InetSocketAddress) silent.getLocalSocketAddress());
                balancer.cut();
                balancer.mend();
                assertThatThrownBy(() -> client.acquire(X.waitUpTo(Duration.ofSeconds(5))))
                        .isInstanceOf(LockUnavailableException.class);
                target.set(server.node().address());

                assertThat(client.tryRun(X.waitUpTo(Duration.ofSeconds(12)), lease -> {}))
                        .isTrue();
            }
        }
    }
}
