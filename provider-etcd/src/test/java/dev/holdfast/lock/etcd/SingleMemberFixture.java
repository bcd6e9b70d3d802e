package dev.holdfast.lock.etcd;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.tck.internal.catalog.Profile;
import dev.holdfast.lock.testing.Background;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;

/** Gives tests the shared single-member cluster, and closes their clients. */
abstract class SingleMemberFixture {
    static final Duration LONG_WAIT = Duration.ofMinutes(1);

    final TestCluster server = TestCluster.one();
    final Clients clients = new Clients();

    @AfterEach
    void closeClients() {
        clients.close();
    }

    static CompletableFuture<Lease> startWaiter(LockClient client, String name) {
        return Background.start(() -> client.acquire(LockRequest.of(name).waitUpTo(LONG_WAIT)));
    }

    /** Returns a tight time limit in the full run, and ten times as much in the gate. */
    static Duration limit(Duration tight) {
        return tight.multipliedBy(Profile.current().rounds(10, 1));
    }

    static Lease awaitGrant(CompletableFuture<Lease> waiter, Duration tightLimit) throws Exception {
        return waiter.get(limit(tightLimit).toMillis(), TimeUnit.MILLISECONDS);
    }

    /** The full run waits for less than the poll interval, so that the grant must come from a watch event. */
    static Lease awaitGrant(CompletableFuture<Lease> waiter) throws Exception {
        return awaitGrant(waiter, Duration.ofSeconds(1));
    }
}
