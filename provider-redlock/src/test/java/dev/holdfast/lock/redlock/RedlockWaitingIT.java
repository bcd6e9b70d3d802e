package dev.holdfast.lock.redlock;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.ReleaseOutcome;
import dev.holdfast.lock.testing.Background;
import dev.holdfast.lock.testing.Wait;
import dev.holdfast.lock.testing.redis.TimeLimits;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Waiters are notified of releases, and do not spin. */
@Tag("full")
class RedlockWaitingIT extends SharedNodes {
    @BeforeAll
    static void start() {
        servers = RedisNodes.shared(5);
    }

    @Test
    void waitingDoesNotSpin() throws Exception {
        try (LockClient holder = servers.client();
                LockClient waiter = servers.client()) {
            Lease held = holder.acquire(LockRequest.of("long").lease(Duration.ofSeconds(30)));
            servers.awaitQuiet();
            // One vote is missing, and goes to the waiter at each of its attempts.
            servers.admin(3, admin -> admin.del(RedisNodes.key("long")));
            List<CompletableFuture<Void>> done = new ArrayList<>();
            for (int i = 0; i < 16; i++) {
                done.add(Background.start(() -> {
                    waiter.acquire(LockRequest.of("long").waitUpTo(Duration.ofSeconds(20)))
                            .close();
                    return null;
                }));
            }
            Wait.until(
                    "the waiter has subscribed",
                    () -> servers.admin(0, admin -> !admin.pubsubChannels().isEmpty()));
            // The subject is the command rate after the first retries have ended, so time has to pass.
            Wait.pass(Duration.ofSeconds(1));
            long before = scripts();
            long from = Wait.TIME.nanoTime();
            Wait.pass(Duration.ofSeconds(2));
            long after = scripts();
            assertThat(after - before)
                    .as("scripts at 5 nodes in %s, with one attempt a second", Wait.since(from))
                    .isLessThan(30);
            assertThat(Thread.getAllStackTraces().keySet().stream()
                            .filter(thread -> thread.getName().startsWith("holdfast-red"))
                            .count())
                    .as("reader threads of two clients")
                    .isLessThanOrEqualTo(2 * 5);
            held.close();
            for (CompletableFuture<Void> one : done) {
                assertThat(Wait.TIME.await(one, Wait.in(Duration.ofSeconds(5)))).isTrue();
                one.join();
            }
        }
    }

    private static long scripts() {
        return IntStream.range(0, servers.size())
                .mapToLong(node -> servers.counter(node, "commandstats", "cmdstat_evalsha:calls="))
                .sum();
    }

    @Test
    void aSilentNodeDoesNotDelayTheNotification() throws Exception {
        try (ClientLinks from = servers.links();
                LockClient waiter = servers.client()) {
            LockClient holder = from.client();
            Lease held = holder.acquire(LockRequest.of("notify").lease(Duration.ofSeconds(30)));
            servers.awaitQuiet();
            CompletableFuture<Lease> next = Background.start(
                    () -> waiter.acquire(LockRequest.of("notify").waitUpTo(Duration.ofSeconds(20))));
            Wait.until("the waiter has subscribed on all nodes", () -> {
                int subscribed = 0;
                for (int i = 0; i < 5; i++) {
                    subscribed += servers.admin(
                            i,
                            admin -> admin.pubsubChannels(RedisNodes.key("notify"))
                                    .size());
                }
                return subscribed == 5;
            });
            from.to(0).hold();
            long released = Wait.TIME.nanoTime();
            assertThat(held.release()).isEqualTo(ReleaseOutcome.RELEASED);
            assertThat(Wait.TIME.await(next, Wait.in(Duration.ofSeconds(5)))).isTrue();
            assertThat(Wait.since(released)).isLessThan(TimeLimits.since(released, Duration.ofMillis(500)));
            next.join().close();
        }
    }
}
