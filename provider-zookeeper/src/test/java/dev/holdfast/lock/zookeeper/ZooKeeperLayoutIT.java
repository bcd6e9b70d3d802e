package dev.holdfast.lock.zookeeper;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.testing.Background;
import dev.holdfast.lock.testing.Wait;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.apache.curator.framework.CuratorFramework;
import org.apache.zookeeper.CreateMode;
import org.apache.zookeeper.ZooDefs;
import org.apache.zookeeper.data.ACL;
import org.apache.zookeeper.data.Id;
import org.apache.zookeeper.data.Stat;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.MethodSource;

/** Pins the stored znodes. Clients of different versions exclude each other only if these match. */
@Timeout(120)
class ZooKeeperLayoutIT extends SingleServerFixture {
    static Stream<Arguments> parents() {
        return Stream.of(
                Arguments.of("", "orders.eu-1_A", "/holdfast/orders.eu-1_A"),
                Arguments.of("/app/locks", "sku:42/\u00e9 ~%", "/app/locks/holdfast/sku%3A42%2F%C3%A9%20%7E%25"),
                Arguments.of("/app?namespace=team", "x", "/app/team/x"),
                Arguments.of("/app?namespace=", "y", "/app/y"),
                Arguments.of("", ".", "/holdfast/%2E"),
                Arguments.of("", "..", "/holdfast/%2E."),
                Arguments.of("?namespace=", "zookeeper", "/%7Aookeeper"),
                Arguments.of("", "a-lock-0000000007", "/holdfast/a-lock-000000000%37"),
                Arguments.of("", "a".repeat(200), "/holdfast/" + "a".repeat(200)),
                Arguments.of(
                        "",
                        "a".repeat(201),
                        "/holdfast/~a92efd82109373e58f9a2056dee01e807e216ce6075f7051207c0a9f7d666e50"),
                Arguments.of(
                        "",
                        "\u00e9".repeat(34),
                        "/holdfast/~c2061365f25e0f6f32bff7009de1be0094e77e59ea6778a5397991bb0aa96eb5"));
    }

    @ParameterizedTest(name = "{index}")
    @MethodSource("parents")
    void lockIsAnEphemeralSequentialNodeInAContainer(String uriSuffix, String name, String parent) throws Exception {
        try (LockClient client = open(uri(uriSuffix));
                Lease lease = client.acquire(request(name))) {
            String node = lease.id() + "-lock-0000000000";
            Stat stat = new Stat();
            byte[] data = server.admin(admin -> {
                assertThat(admin.getChildren(parent, false)).containsExactly(node);
                assertThat(admin.getData(parent, false, null)).isEmpty();
                assertThat(admin.getACL(parent + "/" + node, null))
                        .containsExactly(new ACL(31, new Id("world", "anyone")));
                return admin.getData(parent + "/" + node, false, stat);
            });
            assertThat(new String(data, StandardCharsets.US_ASCII)).isEqualTo(lease.id());
            assertThat(stat.getEphemeralOwner()).isNotZero();
            assertThat(lease.token()).isEqualTo(stat.getCzxid());
        }
        Wait.until("the server removes the container", () -> server.admin(a -> a.exists(parent, false) == null));
    }

    @Test
    void readerHasATildeBeforeItsOwnerIdAndLabel() throws Exception {
        try (LockClient client = open(uri("/read"));
                Lease lease = client.acquire(request("x").shared().label("batch"))) {
            List<String> nodes = server.admin(admin -> admin.getChildren("/read/holdfast/x", false));
            assertThat(nodes).singleElement().asString().matches("~[\\w-]{22}\\.R[0-9a-z]+\\.batch-lock-0000000000");
        }
    }

    @Test
    void sharedCuratorPutsLocksBelowItsNamespace() throws Exception {
        try (CuratorFramework curator = curator(3000);
                LockClient client = on(curator.usingNamespace("shared"));
                Lease lease = client.acquire(request("x"))) {
            assertThat(curator.getChildren().forPath("/shared/holdfast/x"))
                    .containsExactly(lease.id() + "-lock-0000000000");
        }
    }

    @Test
    void digestUserOwnsItsNodes() throws Exception {
        try (LockClient client = open("zookeeper://me:secret@" + server.servers() + "/private?session-timeout=3s");
                Lease lease = client.acquire(request("x"))) {
            List<ACL> acl = server.admin(admin -> {
                admin.addAuthInfo("digest", "me:secret".getBytes(StandardCharsets.UTF_8));
                return admin.getACL("/private/holdfast/x/" + lease.id() + "-lock-0000000000", null);
            });
            assertThat(acl).containsExactly(new ACL(31, new Id("digest", "me:016djjlksVQS5RgX3M7biBGyYwY=")));
        }
    }

    @Test
    void nodeInTheReleasedLayoutExcludesAndWakesAWaiter() throws Exception {
        try (CuratorFramework curator = curator(10_000);
                LockClient client = open(uri("/old"))) {
            String node = curator.create()
                    .creatingParentContainersIfNeeded()
                    .withMode(CreateMode.EPHEMERAL_SEQUENTIAL)
                    .withACL(ZooDefs.Ids.OPEN_ACL_UNSAFE)
                    .forPath("/old/holdfast/x/zzz.1-lock-", "zzz.1".getBytes(StandardCharsets.US_ASCII));
            long token = curator.checkExists().forPath(node).getCzxid();
            assertThat(client.tryAcquire(request("x"))).isEmpty();
            CompletableFuture<Lease> waiter = Background.start(() -> client.acquire(request("x")));
            Wait.until(
                    "the waiter is queued",
                    () -> curator.getChildren().forPath("/old/holdfast/x").size() == 2);
            curator.delete().forPath(node);
            assertThat(waiter.get(10, TimeUnit.SECONDS).token()).isGreaterThan(token);
        }
    }
}
