package dev.holdfast.lock.redlock;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.catchThrowableOfType;

import dev.holdfast.lock.Fault;
import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockConfigurationException;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.LockRefusedException;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.LockUnavailableException;
import dev.holdfast.lock.Property;
import dev.holdfast.lock.ReleaseOutcome;
import dev.holdfast.lock.tck.internal.catalog.Profile;
import dev.holdfast.lock.tck.nodes.Link;
import dev.holdfast.lock.tck.nodes.Node;
import dev.holdfast.lock.testing.Background;
import dev.holdfast.lock.testing.Wait;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;

/** Opening checks the servers, the credentials and the quorum. */
class RedlockOpenIT extends SharedNodes {
    @BeforeAll
    static void start() {
        servers = RedisNodes.shared(3);
    }

    @Test
    void oneServerCannotBeTwoNodes() {
        try (Link alias = Link.to(servers.node(0)::address)) {
            List<InetSocketAddress> three =
                    List.of(servers.node(0).address(), servers.node(1).address(), alias.address());
            assertThatThrownBy(() -> LockClient.open(new RedlockLockProvider(), RedisNodes.options(three)))
                    .isInstanceOf(LockConfigurationException.class)
                    .hasMessageContaining("the same server");
        }
    }

    @Test
    void replicasAndClusterMembersCannotBeNodes() {
        try (Node replica = RedisNodes.start(1, "--replicaof", "127.0.0.1", "1").get(0);
                Node member = RedisNodes.start(1, "--cluster-enabled", "yes").get(0)) {
            assertThatThrownBy(() -> LockClient.open(
                            new RedlockLockProvider(),
                            RedisNodes.options(List.of(
                                    replica.address(),
                                    member.address(),
                                    servers.node(0).address()))))
                    .isInstanceOf(LockConfigurationException.class)
                    .hasMessageContainingAll("is a replica of 127.0.0.1:1", "redis-sentinel://")
                    .hasMessageContainingAll("member of a Redis Cluster", "redis-cluster://");
        }
    }

    @Test
    void aWrongPasswordIsRefusedAndNotShown() {
        LockOptions.Builder options = LockOptions.builder("redlock").password("hush-hush");
        for (int i = 0; i < 3; i++) {
            options.host(
                    servers.node(i).address().getHostString(),
                    servers.node(i).address().getPort());
        }
        assertThatThrownBy(() -> LockClient.open(new RedlockLockProvider(), options.build()))
                .isInstanceOf(LockRefusedException.class)
                .hasMessageContaining("AUTH")
                .hasMessageNotContaining("hush-hush");
    }

    @Test
    void theDocumentedAclIsSufficient() throws Exception {
        for (int i = 0; i < 3; i++) {
            servers.admin(i, admin -> admin.aclSetUser("locks", ("on >secret " + RedlockSecurityIT.ACL).split(" ")));
        }
        LockOptions.Builder options =
                LockOptions.builder("redlock").user("locks").password("secret").option("max-lease", "100s");
        for (int i = 0; i < 3; i++) {
            options.host(
                    servers.node(i).address().getHostString(),
                    servers.node(i).address().getPort());
        }
        try (LockClient a = LockClient.open(new RedlockLockProvider(), options.build());
                LockClient b = LockClient.open(new RedlockLockProvider(), options.build())) {
            Lease lease = a.acquire(LockRequest.of("x"));
            CompletableFuture<Boolean> second = Background.start(() -> {
                try (Lease next = b.acquire(LockRequest.of("x"))) {
                    return next.isHeld();
                }
            });
            Wait.until(
                    "a client is waiting",
                    () -> servers.admin(0, admin -> !admin.pubsubChannels().isEmpty()));
            assertThat(lease.release()).isEqualTo(ReleaseOutcome.RELEASED);
            assertThat(Wait.TIME.await(second, Wait.in(Duration.ofSeconds(5)))).isTrue();
            assertThat(second.join()).isTrue();

            Lease revoked = a.acquire(LockRequest.of("y"));
            assertThat(b.revoke("y", revoked.id())).isTrue();
        }
    }

    @Test
    void openingToleratesAMinorityThatIsDown() throws Exception {
        links.to(1).cut();
        LockClient client = links.client();
        assertThat(client.observations()).anyMatch(line -> line.contains("has not been probed yet"));
        assertThat(client.guarantees().survives(Property.EXCLUSION, Fault.MEMORY_PRESSURE))
                .isFalse();
        client.acquire(LockRequest.of("x")).close();
        links.mend();
        Wait.until(
                "all nodes are probed", () -> client.guarantees().survives(Property.EXCLUSION, Fault.MEMORY_PRESSURE));
        links.to(0).cut();
        client.acquire(LockRequest.of("x")).close();
    }

    @Test
    void openingNeedsAQuorum() {
        links.to(0).cut();
        links.to(2).cut();
        LockUnavailableException e = catchThrowableOfType(LockUnavailableException.class, () -> links.client());
        assertThat(e.nodes()).hasSize(2);
    }

    @Test
    void leasesAreRoundedUpAndRefusedAboveTheLimit() throws Exception {
        LockClient client = links.client("node-timeout=20ms", "max-lease=2s");
        try (Lease lease = client.acquire(LockRequest.of("x").lease(Duration.ofMillis(1)))) {
            assertThat(lease.duration()).isEqualTo(Duration.ofMillis(200));
        }
        assertThatThrownBy(() -> client.acquire(LockRequest.of("x").lease(Duration.ofSeconds(3))))
                .isInstanceOf(IllegalArgumentException.class)
                .hasMessageContaining("max-lease");
        assertThat(client.guarantees().orphanBound()).isEqualTo(Duration.ofSeconds(2));
    }

    @Test
    void oneConnectionToEachNodeIsKept() throws Exception {
        LockClient client = links.client();
        links.to(0).cut();
        links.to(0).mend();
        Wait.until(
                "each node has one connection",
                () -> links.to(0).connections() == 1
                        && links.to(1).connections() == 1
                        && links.to(2).connections() == 1);
        assertThat(client.tryAcquire(LockRequest.of("one"))).isPresent();
    }

    /** Nodes are probed concurrently, and one probe must not overwrite the result of another. */
    @Test
    void openingProbesEveryNode() {
        for (int round = 0; round < Profile.current().rounds(20, 60); round++) {
            try (LockClient client = servers.client()) {
                assertThat(client.observations()).noneMatch(line -> line.contains("has not been probed yet"));
            }
        }
    }
}
