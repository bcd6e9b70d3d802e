package dev.holdfast.lock.redlock;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowableOfType;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.ReleaseOutcome;
import dev.holdfast.lock.redis.client.RedisScript;
import dev.holdfast.lock.spi.AcquireResult;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.tck.internal.catalog.Profile;
import dev.holdfast.lock.testing.Background;
import dev.holdfast.lock.testing.TestAttempt;
import dev.holdfast.lock.testing.Wait;
import dev.holdfast.lock.testing.redis.TaggedScripts;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import redis.clients.jedis.Jedis;

/** A lock needs a quorum of votes, and late or unconfirmed votes are released. */
class RedlockVotesIT extends SharedNodes {

    @BeforeAll
    static void start() {
        servers = RedisNodes.shared(3);
    }

    /**
     * Tries all combinations in which each node is free, occupied by another owner, or unreachable. For five nodes,
     * the quick profile ignores the order of the nodes.
     */
    @ParameterizedTest
    @ValueSource(ints = {3, 5})
    @Tag("full")
    void grantedExactlyWhenAQuorumIsFree(int count) throws Exception {
        RedisNodes group = RedisNodes.shared(count);
        boolean full = Profile.current() == Profile.FULL;
        int granted = 0;
        try (ClientLinks proxies = group.links()) {
            // The long timeout lets every reachable node respond.
            RedlockBackend backend = proxies.backend("node-timeout=1s");
            for (int mask = 0; mask < Math.pow(3, count); mask++) {
                if (count == 5 && !full && !isOrdered(mask)) {
                    continue;
                }
                String name = "mask-" + mask;
                List<String> dead = new ArrayList<>();
                int free = 0;
                int occupied = 0;
                for (int node = 0, left = mask; node < count; node++, left /= 3) {
                    switch (left % 3) {
                        case 0 -> free++;
                        case 1 -> {
                            group.occupy(node, name);
                            occupied++;
                        }
                        default -> {
                            proxies.to(node).cut();
                            dead.add(proxies.to(node).address().getHostString() + ":"
                                    + proxies.to(node).address().getPort());
                        }
                    }
                }
                int alive = free + occupied;
                List<String> reachable = new ArrayList<>();
                for (int node = 0; node < count; node++) {
                    var at = proxies.to(node).address();
                    reachable.add(at.getHostString() + ":" + at.getPort());
                }
                reachable.removeAll(dead);
                reachable.sort(null);
                Wait.until(
                        "exactly the reachable nodes are connected",
                        () -> backend.connected().equals(reachable));
                int quorum = count / 2 + 1;
                String scenario =
                        "%d free, %d occupied, %d dead (mask %d)".formatted(free, occupied, dead.size(), mask);
                TestAttempt attempt = TestAttempt.of(name);
                long before = Wait.TIME.nanoTime();
                if (alive < quorum) {
                    BackendException e = catchThrowableOfType(
                            BackendException.class, () -> backend.acquire(attempt, Wait.in(Duration.ofSeconds(2))));
                    assertThat(e).as(scenario).isNotNull();
                    assertThat(e.nodes().keySet()).as(scenario).containsAll(dead);
                    e.nodes().forEach((node, message) -> {
                        if (!dead.contains(node)) {
                            assertThat(message)
                                    .as("%s: %s is reachable", scenario, node)
                                    .contains("did not respond");
                        }
                    });
                } else {
                    AcquireResult result = backend.acquire(attempt, Wait.in(Duration.ofSeconds(2)));
                    if (free >= quorum) {
                        assertThat(result).as(scenario).isInstanceOf(AcquireResult.Granted.class);
                        AcquireResult.Granted hold = (AcquireResult.Granted) result;
                        assertThat(hold.confirmedAt() - before).as(scenario).isNotNegative();
                        assertThat(hold.hold().release(Wait.in(Duration.ofSeconds(2))))
                                .as(scenario)
                                .isEqualTo(ReleaseOutcome.RELEASED);
                        granted++;
                    } else {
                        assertThat(result).as(scenario).isInstanceOf(AcquireResult.Busy.class);
                    }
                }
                int others = occupied;
                Wait.until(scenario + ": only the other owner's votes remain", () -> group.votes(name) == others);
                proxies.mend();
            }
        }
        // A quorum is free in 7 cases of three nodes, and in 51 cases of five, or 6 if order is ignored.
        assertThat(granted).isEqualTo(count == 3 ? 7 : full ? 51 : 6);
        group.flushAll();
    }

    /** Returns whether the base-3 digits never rise, starting at the least significant one. */
    private static boolean isOrdered(int mask) {
        for (int left = mask; left > 0; left /= 3) {
            if (left / 3 % 3 > left % 3) {
                return false;
            }
        }
        return true;
    }

    /** A release returns once a quorum has confirmed it, so the next caller can still meet a vote of the old holder. */
    @Test
    void aCallThatDoesNotWaitAwaitsTheSlowNodeThatDecidesIt() throws Exception {
        LockClient client = links.client("node-timeout=300ms", "operation-timeout=10s");
        servers.occupy(0, "free");
        links.to(2).delay(Duration.ofMillis(300));
        assertThat(client.tryAcquire(LockRequest.of("free"))).isPresent();
    }

    @Test
    void unconfirmedVotesDoNotBlockTheirOwner() throws Exception {
        LockClient client = links.client();
        links.to(1).dropNextReply();
        links.to(2).dropNextReply();
        CompletableFuture<Lease> acquired = Background.start(() -> client.acquire(
                LockRequest.of("own").lease(Duration.ofSeconds(60)).waitUpTo(Duration.ofSeconds(5))));
        Wait.until(
                "both responses are lost",
                () -> links.to(1).droppedBytes() > 0 && links.to(2).droppedBytes() > 0);
        links.mend();
        assertThat(Wait.TIME.await(acquired, Wait.in(Duration.ofSeconds(5)))).isTrue();
        assertThat(acquired.join().release()).isEqualTo(ReleaseOutcome.RELEASED);
        Wait.until("no vote is left", () -> servers.votes("own") == 0);
    }

    @Test
    void aVoteWhoseResponseWasLostIsReleased() throws Exception {
        LockClient client = links.client();
        // A restart also empties the script cache.
        servers.admin(2, admin -> admin.scriptFlush());
        links.to(2).dropNextReply();
        Lease lease = client.acquire(LockRequest.of("lost").lease(Duration.ofSeconds(60)));
        Wait.until("the node has voted", () -> servers.admin(2, admin -> admin.exists(RedisNodes.key("lost"))));
        assertThat(lease.release()).isEqualTo(ReleaseOutcome.RELEASED);
        links.mend();
        Wait.until("no vote is left", () -> servers.votes("lost") == 0);
    }

    @Test
    void aLateVoteIsReleasedUntilItsLeaseHasPassed() throws Exception {
        LockClient client = links.client();
        servers.admin(2, Jedis::configResetStat);
        links.to(2).delayNextRequest();
        Lease lease = client.acquire(LockRequest.of("late").lease(Duration.ofSeconds(60)));
        assertThat(servers.votes("late")).isEqualTo(2);
        assertThat(lease.release()).isEqualTo(ReleaseOutcome.RELEASED);
        // The silent connection is replaced, and the release succeeds on the new one before the vote arrives.
        Wait.until("the release has run twice", () -> servers.counter(2, "commandstats", "cmdstat_get:calls=") >= 2);
        assertThat(links.to(2).delayedBytes()).isPositive();
        links.to(2).deliver();
        Wait.until("the late vote is stored", () -> servers.counter(2, "commandstats", "cmdstat_set:calls=") > 0);
        Wait.until("no vote is left", () -> servers.votes("late") == 0);
    }

    /** Runs the scripts directly, in the order in which late requests of an earlier attempt could arrive. */
    @Test
    void aReleaseDeletesOnlyItsOwnAttempt() {
        String key = RedisNodes.key("attempts");
        assertThat(run(RedlockScripts.ACQUIRE, key, "me", "1", "30000", "0")).isEqualTo(1L);
        assertThat(run(RedlockScripts.ACQUIRE, key, "me", "2", "30000", "0")).isEqualTo(1L);
        assertThat(run(RedlockScripts.RELEASE, key, "me", "1", "")).isEqualTo(0L);
        assertThat(run(RedlockScripts.ACQUIRE, key, "me", "1", "30000", "0")).isEqualTo(1L);
        assertThat(run(RedlockScripts.ACQUIRE, key, "m", "3", "30000", "0")).isInstanceOf(List.class);
        assertThat(run(RedlockScripts.RENEW, key, "m", "30000")).isEqualTo("me:2");
        assertThat(run(RedlockScripts.CHECK, key, "me")).isEqualTo(1L);
        assertGuardRefuses(key);
        assertThat(run(RedlockScripts.RELEASE, key, "me", "2", "")).isEqualTo(1L);
        assertThat(run(RedlockScripts.RENEW, key, "me", "30000")).isEqualTo(0L);
        assertThat(run(RedlockScripts.CHECK, key, "me")).isEqualTo(0L);
        assertGuardRefuses(key);
    }

    /** Demands an uptime of a thousand years. */
    private static void assertGuardRefuses(String key) {
        assertThat(run(RedlockScripts.ACQUIRE, key, "me", "3", "30000", "31556952000"))
                .isInstanceOfSatisfying(
                        Long.class, response -> assertThat(response).isNegative());
    }

    private static Object run(RedisScript script, String key, String... arguments) {
        String queue = "holdfast:queue:lock:attempts";
        List<String> keys = script == RedlockScripts.ACQUIRE
                ? List.of(key, "holdfast:revoked:me", "holdfast:promoted", queue)
                : List.of(key, queue).subList(0, script.keyCount());
        // The last arguments say that the caller does not wait.
        List<String> all =
                Stream.concat(Stream.of(arguments), Stream.of("", "0", "0", "")).toList();
        return TaggedScripts.run(
                all,
                tagged -> servers.admin(
                        0, admin -> admin.eval(new String(script.source(), StandardCharsets.UTF_8), keys, tagged)));
    }
}
