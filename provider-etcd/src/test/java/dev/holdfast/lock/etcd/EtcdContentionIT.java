package dev.holdfast.lock.etcd;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.tck.internal.catalog.Profile;
import dev.holdfast.lock.tck.nodes.LinkRoute;
import dev.holdfast.lock.testing.Background;
import dev.holdfast.lock.testing.Wait;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Checks delays and server load while many callers contend for one lock. */
@Tag("full")
class EtcdContentionIT extends SingleMemberFixture {
    @Test
    void clientsTakeTurnsWithoutStallsOnASlowNetwork() throws Exception {
        int clientCount = Profile.current().rounds(8, 20);
        Duration length = Duration.ofSeconds(Profile.current().rounds(4, 60));
        LinkRoute route = clients.route(server.nodes());
        route.delay(Duration.ofMillis(10));
        List<CompletableFuture<Long>> worst = new ArrayList<>();
        AtomicInteger grants = new AtomicInteger();
        long end = Wait.in(length);
        for (int i = 0; i < clientCount; i++) {
            LockClient client = clients.open(route);
            worst.add(Background.start(() -> {
                long longest = 0;
                while (Wait.TIME.nanoTime() - end < 0) {
                    long from = Wait.TIME.nanoTime();
                    try (Lease lease = client.acquire(LockRequest.of("turns").waitUpTo(LONG_WAIT))) {
                        longest = Math.max(longest, Wait.TIME.nanoTime() - from);
                        grants.incrementAndGet();
                        assertThat(lease.isHeld()).isTrue();
                    }
                }
                return longest;
            }));
        }
        long longest = 0;
        for (CompletableFuture<Long> one : worst) {
            longest = Math.max(longest, one.get(90, TimeUnit.SECONDS));
        }
        System.out.printf(
                "%d clients at 20 ms: %d grants in %s, longest wait %d ms%n",
                clientCount, grants.get(), length, longest / 1_000_000);
        // A change of holder takes a few round trips. A missed event would stall until the next poll, after two
        // seconds.
        assertThat(Duration.ofNanos(longest)).isLessThan(Duration.ofMillis(250).multipliedBy(clientCount));
    }

    /** A grant costs a few requests, more when leases must be extended. Waking every waiter would cost 16 or more. */
    @Test
    void releaseCausesNoThunderingHerd() throws Exception {
        int clientCount = 16;
        List<LockClient> all = new ArrayList<>();
        for (int i = 0; i < clientCount; i++) {
            all.add(clients.open(server));
        }
        Lease held = all.get(0).acquire(LockRequest.of("herd"));
        long before = requestCount();
        List<CompletableFuture<Lease>> waiters = new ArrayList<>();
        for (int i = 0; i < clientCount * 12; i++) {
            LockClient client = all.get(i % clientCount);
            waiters.add(Background.start(() -> {
                try (Lease lease = client.acquire(LockRequest.of("herd").waitUpTo(LONG_WAIT))) {
                    Wait.pass(Duration.ofMillis(5));
                    return lease;
                }
            }));
        }
        server.awaitContenders("herd", clientCount);
        held.release();
        for (CompletableFuture<Lease> waiter : waiters) {
            waiter.get(60, TimeUnit.SECONDS);
        }
        double perGrant = (requestCount() - before) / (double) waiters.size();
        System.out.printf(
                "requests per grant, with %d waiters in %d clients: %.1f%n", waiters.size(), clientCount, perGrant);
        assertThat(perGrant).isLessThan(10);
    }

    /** Returns the number of requests that the server has received, including the test's own few. */
    private long requestCount() {
        return TestCluster.get(server.node(), "/metrics")
                .lines()
                .filter(line -> line.startsWith("grpc_server_msg_received_total"))
                .mapToLong(line -> (long) Double.parseDouble(line.substring(line.lastIndexOf(' ') + 1)))
                .sum();
    }
}
