package dev.holdfast.lock.redlock;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.LockStatus;
import dev.holdfast.lock.LockUnavailableException;
import dev.holdfast.lock.spi.Hold;
import dev.holdfast.lock.spi.support.NameHashing;
import dev.holdfast.lock.testing.Background;
import dev.holdfast.lock.testing.TestAttempt;
import dev.holdfast.lock.testing.Wait;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import redis.clients.jedis.Jedis;

/** Listing, shortened leases, credentials per node, read-only nodes and silently dropped connections. */
class RedlockOperationsIT extends SharedNodes {
    private static final LockRequest X = LockRequest.of("x");

    @BeforeAll
    static void start() {
        servers = RedisNodes.shared(3);
    }

    @Test
    void listsTheLocksThatHaveAQuorumWhileANodeIsSilent() throws Exception {
        RedlockBackend backend = links.backend();
        for (String name : List.of("*[a]?\\", "n".repeat(201))) {
            granted(backend, new TestAttempt(name, "client.1", Duration.ofSeconds(60)));
            Wait.until("all nodes have voted", () -> servers.votes(name) == 3);
        }
        granted(links.backend("namespace=other"), TestAttempt.of("y"));
        servers.occupy(1, "minority");
        // Needs several pages.
        servers.admin(1, admin -> admin.eval("for i = 1, 3000 do redis.call('SET', 'other' .. i, '') end"));
        links.to(0).hold();
        List<LockStatus> held = backend.heldLocks(Wait.inMillis(10_000)).orElseThrow();
        assertThat(held)
                .extracting(LockStatus::name)
                .containsExactlyInAnyOrder("*[a]?\\", "sha256:" + NameHashing.sha256Hex("n".repeat(201)));
        assertThat(held).allMatch(status -> status.holder().orElseThrow().id().equals("client.1"));
    }

    @Test
    void expireAfterChangesOnlyTheOwnVotes() throws Exception {
        servers.occupy(2, "x");
        Hold hold = granted(links.backend("node-timeout=1s"), TestAttempt.of("x", Duration.ofSeconds(60)))
                .hold();
        assertThat(hold.expireAfter(Duration.ofSeconds(20), Wait.inMillis(5000)))
                .isTrue();
        assertThat(remaining(0)).isBetween(10_000L, 20_000L);
        assertThat(remaining(1)).isBetween(10_000L, 20_000L);
        assertThat(remaining(2)).isGreaterThan(20_000L);
    }

    @Test
    void aCallWithoutAWaitTriesAgainIfTheVotesAreSplit() throws Exception {
        LockClient client = links.client("node-timeout=2s", "operation-timeout=30s");
        servers.occupy(0, "x");
        servers.admin(1, admin -> admin.set(RedisNodes.key("x"), "second:1"));
        links.to(1).hold();
        CompletableFuture<Boolean> ran = Background.start(() -> client.tryRun(X, lease -> {}));
        Wait.until("each contender has one vote", () -> remaining(2) > 0);

        servers.admin(0, admin -> admin.del(RedisNodes.key("x")));
        links.to(1).mend();
        assertThat(ran.get(30, TimeUnit.SECONDS)).isTrue();
    }

    private static long remaining(int node) {
        return servers.admin(node, admin -> admin.pttl(RedisNodes.key("x")));
    }

    @Test
    void eachNodeHasItsOwnPasswordAndAKeyPrefixAcl() throws Exception {
        String hosts = IntStream.range(0, 3)
                .mapToObj(node -> {
                    servers.admin(
                            node,
                            admin -> admin.aclSetUser("team", "on", ">hush" + node, "~team:*", "&team:*", "+@all"));
                    return "team:hush" + node + "@127.0.0.1:"
                            + servers.node(node).published().getPort();
                })
                .collect(Collectors.joining(","));
        LockOptions options = LockOptions.parse("redlock://" + hosts + "?namespace=team:app");
        try (LockClient client = LockClient.open(new RedlockLockProvider(), options);
                Lease lease = client.acquire(X)) {
            assertThat(client.toString()).doesNotContain("hush");
            for (int i = 0; i < 3; i++) {
                int node = i;
                Wait.until(
                        "the node has voted",
                        () -> servers.admin(node, admin -> admin.keys("*")).equals(Set.of("team:app:lock:x")));
            }
        }
    }

    @Test
    void silentlyDroppedConnectionsAreReplaced() throws Exception {
        LockClient client = links.client();
        for (int node = 0; node < 3; node++) {
            links.to(node).dropNextReply();
        }
        assertThat(client.acquire(X.waitUpTo(Duration.ofSeconds(10))).isHeld()).isTrue();
        assertThat(links.to(0).droppedBytes()).isPositive();
    }

    @Test
    @Tag("full")
    void readOnlyNodesAreRetriedWithinTheWait() throws Exception {
        try (RedisNodes own = RedisNodes.of(3);
                LockClient client = own.client("max-lease=1s")) {
            List.of(0, 1).forEach(node -> own.admin(node, admin -> admin.replicaof("127.0.0.1", 1)));
            CompletableFuture<Lease> waiting = Background.start(() -> client.acquire(LockRequest.of("y")));
            assertThatThrownBy(() -> client.acquire(X.waitUpTo(Duration.ofSeconds(1))))
                    .isInstanceOf(LockUnavailableException.class)
                    .hasMessageContaining("replica");
            List.of(0, 1).forEach(node -> own.admin(node, Jedis::replicaofNoOne));
            assertThat(waiting.get(20, TimeUnit.SECONDS).name()).isEqualTo("y");
        }
    }
}
