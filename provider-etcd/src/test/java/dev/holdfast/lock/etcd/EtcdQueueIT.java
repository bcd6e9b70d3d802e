package dev.holdfast.lock.etcd;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.tck.internal.catalog.Profile;
import dev.holdfast.lock.tck.nodes.LinkRoute;
import dev.holdfast.lock.testing.Background;
import dev.holdfast.lock.testing.Wait;
import io.etcd.jetcd.Client;
import io.etcd.jetcd.KeyValue;
import io.etcd.jetcd.options.CompactOption;
import io.etcd.jetcd.options.PutOption;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** Checks how waiters join, keep and leave the queue. */
class EtcdQueueIT extends SingleMemberFixture {
    @Test
    void timedOutWaiterLeavesNoKey() throws Exception {
        LockClient a = clients.open(server);
        LockClient b = clients.open(server);
        LockClient c = clients.open(server);
        Lease held = b.acquire(LockRequest.of("given up"));
        assertThat(a.tryAcquire(LockRequest.of("given up").waitUpTo(Duration.ofMillis(500))))
                .isEmpty();
        server.awaitContenders("given up", 1);
        CompletableFuture<Lease> waiter = startWaiter(c, "given up");
        server.awaitContenders("given up", 2);
        held.release();
        awaitGrant(waiter).release();
        assertThat(server.contenders("given up")).isEmpty();
    }

    @Test
    void ownLeavingWaiterDoesNotMakeAFreeLockLookBusy() throws Exception {
        CompletableFuture<Void> revocationsAllowed = new CompletableFuture<>();
        try (Client jetcd = server.sharedClient();
                LockClient a = LockClient.open(
                        EtcdLockProvider.on(delayingRevocations(jetcd, revocationsAllowed)),
                        LockOptions.builder("etcd").build())) {
            Lease held = clients.open(server).acquire(LockRequest.of("slow"));
            assertThat(a.tryAcquire(LockRequest.of("slow").waitUpTo(Duration.ofMillis(200))))
                    .isEmpty();
            assertThat(server.contenders("slow")).hasSize(2);
            held.release();
            CompletableFuture<Thread> caller = new CompletableFuture<>();
            CompletableFuture<Optional<Lease>> next = Background.start(() -> {
                caller.complete(Thread.currentThread());
                return a.tryAcquire(LockRequest.of("slow"));
            });
            Wait.until(
                    "the attempt has ended or waits for the leaving waiter",
                    () -> next.isDone()
                            || Stream.of(caller.join().getStackTrace())
                                    .anyMatch(frame -> frame.getMethodName().equals("awaitIdle")));
            revocationsAllowed.complete(null);
            assertThat(next.get(20, TimeUnit.SECONDS)).isPresent();
        }
    }

    private static Client delayingRevocations(Client real, CompletableFuture<Void> allowed) {
        io.etcd.jetcd.Lease leases = real.getLeaseClient();
        return Proxies.withService(
                real,
                "getLeaseClient",
                Proxies.overrideAsync(
                        io.etcd.jetcd.Lease.class,
                        leases,
                        "revoke",
                        arguments -> allowed.thenCompose(ready -> leases.revoke((Long) arguments[0]))));
    }

    @Test
    void waiterIsNotGrantedOnARevokedLease() throws Exception {
        LockClient a = clients.open(server);
        LockClient b = clients.open(server);
        for (int i = 0; i < Profile.current().rounds(5, 100); i++) {
            String name = "revoked" + i;
            Lease held = b.acquire(LockRequest.of(name));
            CompletableFuture<Lease> waiter = startWaiter(a, name);
            server.awaitContenders(name, 2);
            KeyValue dead = server.contenders(name).get(1);
            server.admin(client -> client.getLeaseClient().revoke(dead.getLease()));
            held.release();
            Lease granted = awaitGrant(waiter, Duration.ofSeconds(5));
            KeyValue first = server.contenders(name).get(0);
            assertThat(granted.token()).isEqualTo(first.getCreateRevision()).isGreaterThan(dead.getCreateRevision());
            assertThat(first.getLease()).isNotEqualTo(dead.getLease());
            granted.release();
        }
    }

    @Test
    void waiterQueuesAgainAfterItsKeyIsDeleted() throws Exception {
        LockClient a = clients.open(server);
        LockClient b = clients.open(server);
        Lease held = b.acquire(LockRequest.of("deleted"));
        CompletableFuture<Lease> waiter = startWaiter(a, "deleted");
        server.awaitContenders("deleted", 2);
        KeyValue gone = server.contenders("deleted").get(1);
        server.admin(client -> client.getKVClient().delete(gone.getKey()));
        Wait.until(
                "the waiter has a new key", () -> server.contenders("deleted").size() == 2);
        held.release();
        assertThat(awaitGrant(waiter, Duration.ofSeconds(5)).token()).isGreaterThan(gone.getCreateRevision());
    }

    @Test
    void waiterIsNotGrantedOnAnExpiredKey() throws Exception {
        LinkRoute route = clients.route(server.nodes());
        LockClient a = clients.open(route, "operation-timeout=500ms");
        LockClient b = clients.open(server);
        Lease held = b.acquire(LockRequest.of("starved"));
        CompletableFuture<Lease> waiter = Background.start(() ->
                a.acquire(LockRequest.of("starved").lease(Duration.ofSeconds(2)).waitUpTo(LONG_WAIT)));
        server.awaitContenders("starved", 2);
        long dead = server.contenders("starved").get(1).getCreateRevision();
        route.hold();
        server.awaitContenders("starved", 1);
        held.release();
        assertThat(waiter).isNotDone();
        route.mend();
        Lease granted = waiter.get(10, TimeUnit.SECONDS);
        assertThat(granted.token())
                .isEqualTo(server.contenders("starved").get(0).getCreateRevision())
                .isGreaterThan(dead);
        assertThat(granted.isHeld()).isTrue();
    }

    @Test
    void compactionDoesNotDisturbAWaiter() throws Exception {
        LockClient a = clients.open(server);
        LockClient b = clients.open(server);
        Lease held = b.acquire(LockRequest.of("compacted"));
        CompletableFuture<Lease> waiter = startWaiter(a, "compacted");
        server.awaitContenders("compacted", 2);
        Wait.until("the watch has started", () -> server.metric("etcd_debugging_mvcc_watcher_total") > 0);
        for (int i = 0; i < 3; i++) {
            long revision = server.admin(client -> client.getKVClient()
                            .put(TestCluster.bytes("noise"), TestCluster.bytes("noise"), PutOption.DEFAULT))
                    .getHeader()
                    .getRevision();
            server.admin(client -> client.getKVClient()
                    .compact(
                            revision,
                            CompactOption.builder().withCompactPhysical(true).build()));
        }
        assertThat(waiter).isNotDone();
        held.release();
        awaitGrant(waiter).release();
    }

    @Test
    void waiterReadsAgainAfterMissingCompactedEvents() throws Exception {
        // The holder releases while the waiter is disconnected, and the delete event is compacted away.
        LinkRoute route = clients.route(server.nodes());
        LockClient a = clients.open(route);
        LockClient b = clients.open(server);
        Lease held = b.acquire(LockRequest.of("missed"));
        CompletableFuture<Lease> waiter = startWaiter(a, "missed");
        server.awaitContenders("missed", 2);
        route.cut();
        held.release();
        long revision = server.admin(client -> client.getKVClient()
                        .put(TestCluster.bytes("noise"), TestCluster.bytes("noise"), PutOption.DEFAULT))
                .getHeader()
                .getRevision();
        server.admin(client -> client.getKVClient().compact(revision));
        route.mend();
        awaitGrant(waiter, Duration.ofSeconds(3)).release();
    }

    @Test
    void waiterPollsWhenItsWatchStalls() throws Exception {
        // Requests reach the server, but the delete event is dropped, so only polling can find the turn.
        LinkRoute route = clients.route(server.nodes());
        LockClient a = clients.open(route, "operation-timeout=1s");
        LockClient b = clients.open(server);
        Lease held = b.acquire(LockRequest.of("silent"));
        CompletableFuture<Lease> waiter = startWaiter(a, "silent");
        server.awaitContenders("silent", 2);
        route.dropNextReply();
        held.release();
        awaitGrant(waiter, Duration.ofSeconds(4)).release();
    }
}
