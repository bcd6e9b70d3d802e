package dev.holdfast.lock.etcd;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.ReleaseOutcome;
import dev.holdfast.lock.memory.VirtualTime;
import dev.holdfast.lock.spi.Hold;
import dev.holdfast.lock.spi.LockBackend;
import dev.holdfast.lock.tck.nodes.LinkRoute;
import dev.holdfast.lock.testing.Background;
import dev.holdfast.lock.testing.TestAttempt;
import dev.holdfast.lock.testing.Wait;
import io.etcd.jetcd.Client;
import io.etcd.jetcd.KeyValue;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Checks that concurrent callers share transactions and leases, and that none of them affects another. */
class EtcdBatchingIT extends SingleMemberFixture {
    private static final EtcdNames NAMES = new EtcdNames("", "holdfast");

    private final List<Long> leases = new ArrayList<>();
    private boolean onSharedServer;
    private LinkRoute route;
    private MemberConnection connection;

    private void connect(TestCluster to) {
        onSharedServer = to.equals(server);
        route = clients.route(to.nodes());
        Client client = Client.builder()
                .target(MemberSelector.target(
                        LockOptions.show(route.links().get(0).address())))
                .build();

        // No timer runs, so only the end of a transaction sends the next batch.
        connection = new MemberConnection(Clients.member(client), null, new VirtualTime());
    }

    @AfterEach
    void removeKeys() throws Exception {
        if (onSharedServer) {
            for (long lease : leases) {
                get(LeaseRequests.revoke(connection.client(), lease));
            }
        }
        if (connection != null) {
            connection.client().jetcd().close();
        }
    }

    @Test
    void concurrentContendersGetDifferentTokens() throws Exception {
        connect(server);
        List<QueueView> views = inOneBatch(contenders("unique-a", "unique-b", "unique-c"), this::enqueue);
        assertThat(views).extracting(QueueView::token).doesNotHaveDuplicates();
    }

    @Test
    void concurrentReadsGetTheirOwnQueues() throws Exception {
        connect(server);
        Contender holder = enqueued("read-busy").get(0);
        List<Contender> readers = enqueued("read-a", "read-busy", "read-b");
        assertThat(inOneBatch(readers, reader -> QueueRequests.readQueue(connection, reader, reader.token())))
                .allMatch(view -> view.status() == QueueView.Status.FOUND)
                .extracting(QueueView::predecessors)
                .containsExactly(List.of(), List.of(holder.key()), List.of());
    }

    @Test
    void releaseAndItsRepeatDoNotBothSucceed() throws Exception {
        connect(server);
        Contender holder = enqueued("twice").get(0);
        assertThat(inOneBatch(List.of(holder, holder), this::release)).containsExactlyInAnyOrder(true, false);
    }

    @Test
    void readersOfOneLockAreReleasedInOneTransaction() throws Exception {
        connect(server);
        List<Contender> readers = new ArrayList<>();
        for (int i = 0; i < 4; i++) {
            readers.add(contender("together", LockMode.SHARED));
            assertThat(get(enqueue(readers.get(i))).isFirst()).isTrue();
        }
        long before = revision();
        assertThat(inOneBatch(readers, this::release)).containsOnly(true);
        assertThat(revision()).isEqualTo(before + 1);
    }

    @Test
    void concurrentReadsOfOneLockGetThePredecessorsOfTheirModes() throws Exception {
        connect(server);
        List<Contender> queue = new ArrayList<>();
        for (LockMode mode : List.of(LockMode.SHARED, LockMode.SHARED, LockMode.EXCLUSIVE, LockMode.SHARED)) {
            Contender contender = contender("mixed", mode);
            get(enqueue(contender));
            queue.add(contender);
        }
        assertThat(inOneBatch(queue, contender -> QueueRequests.readQueue(connection, contender, contender.token())))
                .extracting(view -> Set.copyOf(view.predecessors()))
                .containsExactly(
                        Set.of(),
                        Set.of(),
                        Set.of(queue.get(0).key(), queue.get(1).key()),
                        Set.of(queue.get(2).key()));
    }

    @Test
    void releaseOfALostLockDoesNotAffectItsBatchOrTheNextHolder() throws Exception {
        connect(server);
        List<Contender> holders = enqueued("freed-a", "freed-lost", "freed-b");
        server.evictHolder("freed-lost");
        Contender next = enqueued("freed-lost").get(0);
        assertThat(inOneBatch(holders, this::release)).containsExactly(true, false, true);
        assertThat(server.keysWithPrefix("holdfast/lock/freed-"))
                .extracting(KeyValue::getKey)
                .containsExactly(next.key());
    }

    @Test
    void releasesAreMergedWithinMaxTxnOps() throws Exception {
        try (TestCluster own = TestCluster.of(1, "--max-txn-ops=5")) {
            connect(own);
            String[] names = IntStream.range(0, 16).mapToObj(i -> "few" + i).toArray(String[]::new);
            List<Contender> holders = enqueued(names);
            long before = revision();
            assertThat(inOneBatch(holders, this::release)).hasSize(16).containsOnly(true);
            assertThat(revision()).isEqualTo(before + 4);
        }
    }

    @Test
    void callersThatGiveUpDoNotAffectOtherReleasesAndLeaveNothingLocked() throws Exception {
        LinkRoute link = clients.route(server.nodes());
        LockBackend backend = clients.backend(new EtcdLockProvider(), Clients.options(link, "operation-timeout=20s"));
        List<Hold> impatient = acquireAll(backend, "gave-up", 4);
        List<Hold> patient = acquireAll(backend, "gave-up-not", 8);
        link.hold();
        List<CompletableFuture<ReleaseOutcome>> others = patient.stream()
                .map(hold -> Background.start(() -> hold.release(Wait.inMillis(20_000))))
                .toList();
        for (Hold hold : impatient.subList(0, 3)) {
            assertThatThrownBy(() -> hold.release(Wait.inMillis(5))).hasMessageContaining("outcome is unknown");
        }
        Thread.currentThread().interrupt();
        assertThatThrownBy(() -> impatient.get(3).release(Wait.inMillis(20_000)))
                .isInstanceOf(InterruptedException.class);
        link.mend();
        for (var other : others) {
            assertThat(get(other)).isEqualTo(ReleaseOutcome.RELEASED);
        }
        Wait.until(
                "no key is left",
                () -> server.keysWithPrefix("holdfast/lock/gave-up").isEmpty());
    }

    @Test
    @Tag("full")
    void leasesOfManyConcurrentHoldsAreAllReused() throws Exception {
        LockBackend backend = clients.backend(new EtcdLockProvider(), server.options("?lock-delay=false"));
        List<Hold> first = acquireAll(backend, "burst", 50);
        List<Long> granted = leasesOf("burst");
        releaseAll(first);
        List<Hold> second = acquireAll(backend, "burst", 50);
        assertThat(leasesOf("burst")).hasSize(50).containsExactlyInAnyOrderElementsOf(granted);
        releaseAll(second);
    }

    private List<Long> leasesOf(String namePrefix) {
        return server.keysWithPrefix("holdfast/lock/" + namePrefix).stream()
                .map(KeyValue::getLease)
                .toList();
    }

    private static List<Hold> acquireAll(LockBackend backend, String namePrefix, int count) throws Exception {
        List<Hold> holds = new ArrayList<>();
        for (int i = 0; i < count; i++) {
            holds.add(Clients.granted(backend, TestAttempt.of(namePrefix + i)));
        }
        return holds;
    }

    private static void releaseAll(List<Hold> holds) throws Exception {
        for (Hold hold : holds) {
            assertThat(hold.release(Wait.inMillis(5000))).isEqualTo(ReleaseOutcome.RELEASED);
        }
    }

    /** Submits a request for each contender while other requests of the same kind occupy the connection. */
    private <T> List<T> inOneBatch(List<Contender> contenders, Function<Contender, CompletableFuture<T>> request)
            throws Exception {
        List<Contender> all = new ArrayList<>();
        for (int i = 0; i < TransactionBatcher.MAX_IN_FLIGHT; i++) {
            Contender blocker = contender("blocker-" + UUID.randomUUID());
            // No key has this create revision, so a release of the blocker changes nothing.
            blocker.enqueued(1);
            all.add(blocker);
        }
        all.addAll(contenders);
        route.hold();
        List<CompletableFuture<T>> responses = all.stream().map(request).toList();
        route.mend();
        List<T> results = new ArrayList<>();
        for (CompletableFuture<T> response : responses) {
            results.add(get(response));
        }
        return results.subList(TransactionBatcher.MAX_IN_FLIGHT, results.size());
    }

    private CompletableFuture<QueueView> enqueue(Contender contender) {
        return QueueRequests.enqueue(connection, contender, null).thenApply(view -> {
            contender.enqueued(view.token());
            return view;
        });
    }

    private CompletableFuture<Boolean> release(Contender holder) {
        return QueueRequests.deleteIfCreatedAt(
                connection, holder.key(), holder.token(), holder.storedKeys(), List.of());
    }

    private long revision() throws Exception {
        return get(connection.client().jetcd().getKVClient().get(NAMES.probeKey()))
                .getHeader()
                .getRevision();
    }

    private List<Contender> enqueued(String... names) throws Exception {
        List<Contender> contenders = contenders(names);
        for (Contender contender : contenders) {
            get(enqueue(contender));
        }
        return contenders;
    }

    private List<Contender> contenders(String... names) throws Exception {
        List<Contender> contenders = new ArrayList<>();
        for (String name : names) {
            contenders.add(contender(name));
        }
        return contenders;
    }

    private Contender contender(String name) throws Exception {
        return contender(name, LockMode.EXCLUSIVE);
    }

    private Contender contender(String name, LockMode mode) throws Exception {
        long lease = get(LeaseRequests.grant(connection.client(), 60)).getID();
        leases.add(lease);
        var idle = new LeasePool.IdleLease(lease, Duration.ofSeconds(60), 0);
        return new Contender(NAMES.keys(name), UUID.randomUUID().toString(), mode, idle, null, 0);
    }

    private static <T> T get(CompletableFuture<T> future) throws Exception {
        return future.get(20, TimeUnit.SECONDS);
    }
}
