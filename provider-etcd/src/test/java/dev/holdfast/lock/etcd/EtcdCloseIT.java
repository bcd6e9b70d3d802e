package dev.holdfast.lock.etcd;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.LockUnavailableException;
import dev.holdfast.lock.tck.nodes.LinkRoute;
import dev.holdfast.lock.testing.Background;
import dev.holdfast.lock.testing.Wait;
import io.etcd.jetcd.Client;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Checks which resources closing a client frees. */
class EtcdCloseIT extends SingleMemberFixture {
    @Test
    @Tag("full")
    void closeLeavesNoKeysWatchesConnectionsOrThreads() throws Exception {
        long keys = server.keys();
        Set<Thread> before = Thread.getAllStackTraces().keySet();
        LinkRoute route = clients.route(server.nodes());
        LockClient a = clients.open(route);
        LockClient b = clients.open(server);
        // Resources that a failed call creates must be closed too.
        route.cut();
        assertThatThrownBy(() -> a.tryAcquire(LockRequest.of("cut"))).isInstanceOf(LockUnavailableException.class);
        route.mend();
        List<Lease> held = new ArrayList<>();
        List<CompletableFuture<Lease>> waiters = new ArrayList<>();
        for (int i = 0; i < 10; i++) {
            held.add(b.acquire(LockRequest.of("left" + i)));
            waiters.add(startWaiter(a, "left" + i));
        }
        server.awaitContenders("left9", 2);
        Wait.until("all watches have started", () -> server.metric("etcd_debugging_mvcc_watcher_total") >= 10);
        long from = Wait.TIME.nanoTime();
        a.close();
        for (CompletableFuture<Lease> waiter : waiters) {
            assertThatThrownBy(() -> waiter.get(20, TimeUnit.SECONDS)).hasCauseInstanceOf(IllegalStateException.class);
        }
        assertThat(Wait.since(from)).isLessThan(Wait.limit(from, limit(Duration.ofSeconds(2))));
        assertThat(held).allMatch(Lease::isHeld);
        b.close();
        Wait.until("no watcher is left", () -> server.metric("etcd_debugging_mvcc_watcher_total") == 0);
        Wait.until("no stream is left", () -> server.metric("etcd_debugging_mvcc_watch_stream_total") == 0);
        Wait.until("no connection is left", () -> route.connections() == 0);
        assertThat(server.keys()).isEqualTo(keys);
        try {
            Wait.until("no thread is left", () -> newThreads(before).isEmpty());
        } catch (AssertionError e) {
            throw new AssertionError(e.getMessage() + ": " + newThreads(before), e);
        }
    }

    private static Set<String> newThreads(Set<Thread> before) {
        return Thread.getAllStackTraces().keySet().stream()
                .filter(thread -> !before.contains(thread) && thread.isAlive())
                .map(Thread::getName)
                .filter(name -> !name.startsWith("tck-") && !name.matches("holdfast-(?!etcd).*"))
                .filter(name -> !name.startsWith("test-") && !name.startsWith("link-"))
                .collect(Collectors.toSet());
    }

    @Test
    void sharedJetcdClientStaysOpen() throws Exception {
        try (Client own = server.sharedClient()) {
            LockOptions options = LockOptions.builder("etcd").build();
            LockClient a = LockClient.open(EtcdLockProvider.on(own), options);
            LockClient b = LockClient.open(EtcdLockProvider.on(own), options);
            Lease held = a.acquire(LockRequest.of("shared"));
            CompletableFuture<Lease> waiter = startWaiter(b, "shared");
            server.awaitContenders("shared", 2);
            a.close();
            Lease next = awaitGrant(waiter);
            assertThat(next.token()).isGreaterThan(held.token());
            b.close();
            assertThat(own.getKVClient()
                            .get(TestCluster.bytes("shared"))
                            .get(5, TimeUnit.SECONDS)
                            .getKvs())
                    .isEmpty();
        }
        Wait.until("no watcher is left", () -> server.metric("etcd_debugging_mvcc_watcher_total") == 0);
    }

    /** A probe can still have the connection that another thread closes. */
    @Test
    void statusRequestOnAClosedConnectionDoesNotMakeGrpcPanic() throws Exception {
        Set<Thread> before = Thread.getAllStackTraces().keySet();
        FailoverSelector members =
                new FailoverSelector(EtcdSettings.read(server.options("?operation-timeout=20s")), Wait.TIME);
        MemberClient client = members.current().client();
        String target = members.targets().get(0);
        client.status(target).get(20, TimeUnit.SECONDS);
        members.close();
        Wait.until(
                "the I/O thread has ended",
                () -> newThreads(before).stream().noneMatch(name -> name.startsWith("holdfast-etcd")));

        assertThatThrownBy(() -> client.status(target).get(20, TimeUnit.SECONDS))
                .hasStackTraceContaining("UNAVAILABLE: Channel");
    }

    @ParameterizedTest(name = "shared: {0}")
    @ValueSource(booleans = {false, true})
    void lockOfABodyThatOutlastsTheCloseTimeoutStays(boolean shared) throws Exception {
        LockRequest write = LockRequest.of("running-" + shared).lease(LONG_WAIT);
        LockClient closing = clients.open(server.options("?close-timeout=100ms"));
        CompletableFuture<Lease> running = new CompletableFuture<>();
        CompletableFuture<Boolean> testEnded = new CompletableFuture<>();
        var unused = Background.start(() -> closing.call(shared ? write.shared() : write, lease -> {
            running.complete(lease);
            return testEnded.join();
        }));
        try {
            Lease held = running.get(20, TimeUnit.SECONDS);

            closing.close();

            assertThat(held.isHeld()).isFalse();
            assertThat(clients.open(server).tryAcquire(write)).isEmpty();
            assertThat(server.contenders(write.name()))
                    .singleElement()
                    .satisfies(key -> assertThat(key.getCreateRevision()).isEqualTo(held.token()));
            server.evictHolder(write.name());
        } finally {
            testEnded.complete(true);
        }
    }
}
