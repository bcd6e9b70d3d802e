package dev.holdfast.lock.redlock;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.lock.LockStatus;
import dev.holdfast.lock.ReleaseOutcome;
import dev.holdfast.lock.spi.AcquireResult;
import dev.holdfast.lock.spi.Hold;
import dev.holdfast.lock.testing.Background;
import dev.holdfast.lock.testing.TestAttempt;
import dev.holdfast.lock.testing.Wait;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.MethodSource;
import redis.clients.jedis.JedisPubSub;
import redis.clients.jedis.params.SetParams;

/** Pins the released keys, values and channels, through which clients of all versions exclude and wake each other. */
class RedlockLayoutIT extends SharedNodes {
    @BeforeAll
    static void start() {
        servers = RedisNodes.shared(3);
    }

    static Stream<Arguments> keys() {
        return Stream.of(
                Arguments.of("holdfast", "orders/42", "holdfast:lock:orders/42"),
                Arguments.of("shop", "a:{b} \u20ac", "shop:lock:a:{b} \u20ac"),
                Arguments.of("holdfast", "x".repeat(200), "holdfast:lock:" + "x".repeat(200)),
                Arguments.of(
                        "holdfast",
                        "x".repeat(201),
                        "holdfast:hash:84a0678c90937f5dcf9994d5866668da6b995109c8ad845410559b48a4ecafed"),
                Arguments.of(
                        "holdfast",
                        "\u20ac".repeat(67),
                        "holdfast:hash:d1eb1850db82de43acb958be2f0187824aab1e67551fdfca1994374ad7f9800e"));
    }

    @ParameterizedTest
    @MethodSource("keys")
    void aVoteIsOneExpiringStringWithOwnerIdAndAttempt(String namespace, String name, String key) throws Exception {
        RedlockBackend backend = links.backend("namespace=" + namespace, "node-timeout=1s");
        Hold hold = granted(backend, new TestAttempt(name, "client.7", Duration.ofSeconds(60)))
                .hold();
        for (int i = 0; i < 3; i++) {
            int node = i;
            Wait.until(
                    "the node stores only " + key,
                    () -> servers.admin(node, admin -> admin.keys("*").equals(Set.of(key))));
            assertThat(servers.<String>admin(node, admin -> admin.get(key))).isEqualTo("client.7:1");
            assertThat(servers.<Long>admin(node, admin -> admin.pttl(key))).isBetween(30_000L, 60_000L);
        }
        assertThat(hold.release(Wait.inMillis(5000))).isEqualTo(ReleaseOutcome.RELEASED);
        for (int i = 0; i < 3; i++) {
            int node = i;
            Wait.until("the node is empty", () -> servers.admin(node, admin -> admin.dbSize() == 0));
        }
    }

    @Test
    void storedVotesExcludeAndIdentifyTheirHolder() throws Exception {
        for (int node : List.of(0, 2)) {
            servers.admin(
                    node,
                    admin -> admin.set(
                            "holdfast:lock:x", "old.3:12", SetParams.setParams().px(60_000)));
        }
        RedlockBackend backend = links.backend("node-timeout=1s");
        assertThat(backend.inspect("x", Wait.inMillis(5000)).holder().map(LockStatus.Holder::id))
                .contains("old.3");
        assertThat(backend.acquire(TestAttempt.of("x"), Wait.inMillis(5000))).isInstanceOf(AcquireResult.Busy.class);
    }

    @ParameterizedTest
    @MethodSource("keys")
    void aWaiterSubscribesToTheKeyOnEveryNode(String namespace, String name, String key) throws Exception {
        CompletableFuture<Boolean> woken = new CompletableFuture<>();
        links.backend("namespace=" + namespace).subscribe(name, () -> woken.complete(true), Wait.inMillis(5000));
        for (int i = 0; i < 3; i++) {
            int node = i;
            Wait.until(
                    "the only channel besides the client's own is " + key,
                    () -> servers.admin(
                            node,
                            admin -> admin.pubsubChannels().stream()
                                    .filter(channel -> !channel.startsWith(key + "@"))
                                    .toList()
                                    .equals(List.of(key))));
        }
        servers.admin(1, admin -> admin.publish(key, ""));
        assertThat(woken.get(20, TimeUnit.SECONDS)).isTrue();
    }

    @Test
    void aReleasePublishesAnEmptyMessageOnTheKey() throws Exception {
        CompletableFuture<String> published = new CompletableFuture<>();
        for (int i = 0; i < 3; i++) {
            int node = i;
            JedisPubSub subscriber = new JedisPubSub() {
                @Override
                public void onMessage(String channel, String message) {
                    published.complete(channel + "=" + message);
                    unsubscribe();
                }
            };
            var unused = Background.start(() -> servers.admin(node, admin -> {
                admin.subscribe(subscriber, "holdfast:lock:published");
                return true;
            }));
            Wait.until("the test has subscribed", subscriber::isSubscribed);
        }
        granted(links.backend(), TestAttempt.of("published")).hold().release(Wait.inMillis(5000));
        assertThat(published.get(20, TimeUnit.SECONDS)).isEqualTo("holdfast:lock:published=");
        for (int node = 0; node < 3; node++) {
            // Ends the remaining subscriptions.
            servers.admin(node, admin -> admin.publish("holdfast:lock:published", "end"));
        }
    }
}
