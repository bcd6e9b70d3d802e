package dev.holdfast.lock.redlock;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.LockUnavailableException;
import dev.holdfast.lock.ReleaseOutcome;
import dev.holdfast.lock.tck.internal.catalog.Profile;
import dev.holdfast.lock.testing.Background;
import dev.holdfast.lock.testing.Wait;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;

/** Concurrent callers, connection resets and full servers. */
class RedlockLoadIT extends SharedNodes {
    @BeforeAll
    static void start() {
        servers = RedisNodes.shared(3);
    }

    @Test
    void fullNodesRefuseLocksAndAcceptReleases() throws Exception {
        LockClient client = links.client();
        Lease held = client.acquire(LockRequest.of("y"));
        for (int i = 0; i < 3; i++) {
            servers.admin(i, admin -> admin.configSet("maxmemory", "1"));
        }
        try {
            assertThatThrownBy(() -> client.acquire(LockRequest.of("x").waitUpTo(Duration.ofMillis(300))))
                    .isInstanceOf(LockUnavailableException.class)
                    .hasMessageContaining("OOM");
            assertThat(held.release()).isEqualTo(ReleaseOutcome.RELEASED);
        } finally {
            for (int i = 0; i < 3; i++) {
                servers.admin(i, admin -> admin.configSet("maxmemory", "0"));
            }
        }
    }

    @Test
    void connectionResetsNeverMismatchResponses() throws Exception {
        LockClient client = links.client();
        List<CompletableFuture<Integer>> workers = new ArrayList<>();
        CompletableFuture<Void> stop = new CompletableFuture<>();
        AtomicInteger grants = new AtomicInteger();
        for (int i = 0; i < 50; i++) {
            String name = "mixed-" + i;
            workers.add(Background.start(() -> {
                int done = 0;
                while (!stop.isDone()) {
                    try (Lease lease = client.acquire(
                            LockRequest.of(name).lease(Duration.ofSeconds(2)).waitUpTo(Duration.ofSeconds(5)))) {
                        if (!lease.isHeld() || !lease.name().equals(name)) {
                            throw new AssertionError(lease + " for " + name);
                        }
                        done++;
                        grants.incrementAndGet();
                    }
                }
                return done;
            }));
        }
        for (int i = 0; i < Profile.current().rounds(8, 60); i++) {
            int node = i % 3;
            awaitGrants(grants, 200);
            Wait.until("the node is connected", () -> links.to(node).connections() > 0);
            links.to(node).cut();
            awaitGrants(grants, 50);
            links.to(node).mend();
        }
        stop.complete(null);
        for (CompletableFuture<Integer> worker : workers) {
            assertThat(Wait.TIME.await(worker, Wait.in(Duration.ofSeconds(10)))).isTrue();
            assertThat(worker.join()).isPositive();
        }
        Wait.until(
                "all nodes are empty",
                () -> servers.admin(0, admin -> admin.dbSize()) == 0
                        && servers.admin(1, admin -> admin.dbSize()) == 0
                        && servers.admin(2, admin -> admin.dbSize()) == 0);
        Wait.until(
                "each node has one connection for requests and at most one for notifications",
                () -> links.to(0).connections()
                                + links.to(1).connections()
                                + links.to(2).connections()
                        <= 6);
        client.close();
        Wait.until("no connection is left", () -> links.to(0).connections() == 0);
    }

    private static void awaitGrants(AtomicInteger grants, int more) throws Exception {
        int target = grants.get() + more;
        Wait.until(more + " more locks are granted", () -> grants.get() >= target);
    }

    @Test
    void everyKeyHasATimeToLive() throws Exception {
        LockClient client = links.client();
        CompletableFuture<Void> stop = new CompletableFuture<>();
        for (int i = 0; i < 4; i++) {
            int worker = i;
            Wait.TIME.execute(() -> {
                for (int round = 0; !stop.isDone(); round++) {
                    try {
                        client.acquire(LockRequest.of("end-" + worker + "-" + round % 10))
                                .close();
                    } catch (InterruptedException | RuntimeException e) {
                        stop.completeExceptionally(e);
                    }
                }
            });
        }
        Object keyWithoutTtl = servers.admin(0, admin -> {
            long from = Wait.TIME.nanoTime();
            while (Wait.since(from).compareTo(Duration.ofMillis(500)) < 0) {
                Object found = admin.eval("for _, k in ipairs(redis.call('KEYS', '*')) do"
                        + " if redis.call('PTTL', k) == -1 then return k end end");
                if (found != null) {
                    return found;
                }
            }
            return null;
        });
        assertThat(stop).isNotDone();
        stop.complete(null);
        assertThat(keyWithoutTtl).isNull();
    }
}
