package dev.holdfast.lock.redlock;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowableOfType;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LeaseLoss;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.LockUnavailableException;
import dev.holdfast.lock.ReleaseOutcome;
import dev.holdfast.lock.tck.internal.catalog.Profile;
import dev.holdfast.lock.testing.Background;
import dev.holdfast.lock.testing.Wait;
import dev.holdfast.lock.testing.redis.TimeLimits;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.stream.IntStream;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Five nodes, of which some are down, silent or slow. */
class RedlockLossIT extends SharedNodes {
    @BeforeAll
    static void start() {
        servers = RedisNodes.shared(5);
    }

    @Test
    void oneUnreachableAndOneFailingNodeAreTolerated() throws Exception {
        LockClient client = links.client();
        links.to(0).cut();
        servers.admin(1, admin -> admin.lpush(RedisNodes.key("x"), "a list"));
        try (Lease lease = client.acquire(LockRequest.of("x"))) {
            assertThat(lease.isHeld()).isTrue();
            assertThat(lease.findToken()).isEmpty();
            assertThat(servers.votes("x")).isEqualTo(4);
        }
    }

    @Test
    void lateResponsesDoNotCountAsVotes() throws Exception {
        try (ClientLinks slow = servers.links()) {
            LockClient client = slow.client("node-timeout=100ms");
            for (int i = 0; i < servers.size(); i++) {
                slow.to(i).delay(Duration.ofMillis(300));
            }
            LockUnavailableException e = catchThrowableOfType(
                    LockUnavailableException.class,
                    () -> client.tryAcquire(LockRequest.of("slow").lease(Duration.ofSeconds(1))));
            assertThat(e).isNotNull();
            assertThat(e.nodes()).hasSize(5);
            Wait.until("all votes are released", () -> servers.votes("slow") == 0);
        }
    }

    @Test
    void aMissingVoteIsRestoredWhileTwoNodesAreSilent() throws Exception {
        LockClient client = links.client("node-timeout=100ms");
        try (Lease lease = client.acquire(LockRequest.of("x").lease(Duration.ofSeconds(2)))) {
            servers.awaitQuiet();
            links.to(0).hold();
            links.to(1).hold();
            servers.admin(4, admin -> admin.del(RedisNodes.key("x")));
            Wait.until("the vote is restored", () -> servers.admin(4, admin -> admin.exists(RedisNodes.key("x"))));
            assertThat(lease.isHeld()).isTrue();
            links.mend();
        }
    }

    /** Kills two nodes while one client holds the lock and another waits for it. */
    private void assertHandoffWithout(int a, int b, String name) throws Exception {
        try (LockClient holder = servers.client();
                LockClient waiter = servers.client()) {
            List<LeaseLoss> losses = new CopyOnWriteArrayList<>();
            Lease held = holder.acquire(LockRequest.of(name).lease(Duration.ofSeconds(2)));
            held.onLost(losses::add);
            CompletableFuture<Lease> next = Background.start(() -> waiter.acquire(
                    LockRequest.of(name).lease(Duration.ofSeconds(2)).waitUpTo(Duration.ofSeconds(20))));
            Wait.until(
                    "a client is waiting",
                    () -> servers.admin(
                            4 - Math.min(4, a + b),
                            admin -> !admin.pubsubChannels().isEmpty()));
            servers.aged(a).kill();
            servers.aged(b).kill();
            try {
                int survivor = IntStream.range(0, 5)
                        .filter(node -> node != a && node != b)
                        .findFirst()
                        .orElseThrow();
                long before = renewals(survivor);
                Wait.until("the lease is renewed twice", () -> renewals(survivor) >= before + 2);
                assertThat(held.isHeld()).as("%s %s", name, losses).isTrue();
                assertThat(next).isNotDone();
                long released = Wait.TIME.nanoTime();
                assertThat(held.release()).isEqualTo(ReleaseOutcome.RELEASED);
                assertThat(Wait.TIME.await(next, Wait.in(Duration.ofSeconds(5))))
                        .isTrue();
                assertThat(Wait.since(released))
                        .as("the handoff")
                        .isLessThan(TimeLimits.since(released, Duration.ofMillis(500)));
                assertThat(next.join().release()).isEqualTo(ReleaseOutcome.RELEASED);
            } finally {
                servers.aged(a).restart();
                servers.aged(b).restart();
            }
            assertThat(losses).isEmpty();
        }
    }

    private static long renewals(int node) {
        return servers.counter(node, "commandstats", "cmdstat_pexpire:calls=");
    }

    @Test
    @Tag("full")
    void lockingContinuesWithoutAnyTwoOfFiveNodes() throws Exception {
        int round = 0;
        for (int a = 0; a < 5; a++) {
            for (int b = a + 1; b < 5; b++) {
                // The quick profile samples two of the ten pairs.
                if (round++ % Profile.current().rounds(5, 1) == 0) {
                    assertHandoffWithout(a, b, "without-" + a + "-" + b);
                }
            }
        }
    }

    @Test
    @Tag("full")
    void withoutThreeOfFiveNothingIsGrantedAndTheSameClientWorksAfterwards() throws Exception {
        try (LockClient a = servers.client();
                LockClient b = servers.client()) {
            Lease held = a.acquire(LockRequest.of("three").lease(Duration.ofSeconds(1)));
            List<LeaseLoss> losses = new CopyOnWriteArrayList<>();
            held.onLost(losses::add);
            for (int node : List.of(0, 2, 4)) {
                servers.aged(node).kill();
            }
            try {
                for (LockClient client : List.of(a, b)) {
                    for (String name : List.of("three", "other")) {
                        long from = Wait.TIME.nanoTime();
                        LockUnavailableException e = catchThrowableOfType(
                                LockUnavailableException.class,
                                () -> client.acquire(LockRequest.of(name).waitUpTo(Duration.ofSeconds(1))));
                        assertThat(e).as(name).isNotNull();
                        assertThat(Wait.since(from))
                                .isBetween(Duration.ofSeconds(1), TimeLimits.since(from, Duration.ofMillis(1250)));
                        for (int node : List.of(0, 2, 4)) {
                            var at = servers.node(node).published();
                            assertThat(e.nodes()).containsKey(at.getHostString() + ":" + at.getPort());
                        }
                        assertThat(e.nodes()).hasSize(3);
                    }
                }
                Wait.until("the holder is notified", () -> losses.size() == 1);
                assertThat(held.isHeld()).isFalse();
            } finally {
                for (int node : List.of(0, 2, 4)) {
                    servers.aged(node).restart();
                }
            }
            for (LockClient client : List.of(a, b)) {
                client.acquire(LockRequest.of("three")).close();
            }
        }
    }

    @Test
    void silentNodesCostLittleMoreThanTheirLimit() throws Exception {
        Duration limit = Duration.ofMillis(50);
        try (LockClient client = servers.client("node-timeout=50ms")) {
            for (int silent = 0; silent < 2; silent++) {
                servers.aged(silent).pause();
                try {
                    for (int i = 0; i < Profile.current().rounds(25, 50); i++) {
                        long from = Wait.TIME.nanoTime();
                        Lease lease =
                                client.acquire(LockRequest.of("silent-" + i % 7).lease(Duration.ofSeconds(2)));
                        assertThat(Wait.since(from))
                                .as("attempt %d", i)
                                .isLessThan(TimeLimits.since(from, limit.plusMillis(150)));
                        assertThat(lease.remaining()).isGreaterThan(Duration.ofSeconds(1));
                        assertThat(lease.release()).isEqualTo(ReleaseOutcome.RELEASED);
                    }
                } finally {
                    if (silent == 1) {
                        servers.aged(0).resume();
                        servers.aged(1).resume();
                    }
                }
            }
        }
        for (int i = 0; i < 7; i++) {
            String name = "silent-" + i;
            Wait.until("no vote is left for " + name, () -> servers.votes(name) == 0);
        }
    }
}
