package dev.holdfast.lock.redis;

import static dev.holdfast.lock.redis.Clients.soon;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.LockUnavailableException;
import dev.holdfast.lock.ReleaseOutcome;
import dev.holdfast.lock.redis.client.RedisNames;
import dev.holdfast.lock.redis.client.RedisTopology;
import dev.holdfast.lock.spi.AcquireAttempt;
import dev.holdfast.lock.spi.AcquireResult;
import dev.holdfast.lock.spi.HoldState;
import dev.holdfast.lock.spi.RenewTogether.Renewal;
import dev.holdfast.lock.testing.Background;
import dev.holdfast.lock.testing.TestAttempt;
import dev.holdfast.lock.testing.Wait;
import dev.holdfast.lock.testing.redis.RedisCluster;
import dev.holdfast.lock.testing.redis.RedisProcess;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.Lock;
import java.util.concurrent.locks.ReadWriteLock;
import java.util.concurrent.locks.ReentrantReadWriteLock;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class RedisClusterIT extends ReplicatedRedisChecks<RedisCluster> {
    private static final Duration SHORT_LEASE = Duration.ofSeconds(2);

    @Override
    RedisCluster start() throws Exception {
        return RedisCluster.start();
    }

    private int slotOfX() {
        return deployment.slotOf(key("x"));
    }

    private static void awaitRenewal(Lease lease) throws Exception {
        long expiry = Wait.in(lease.remaining());
        Wait.until(lease + " is renewed", () -> Wait.in(lease.remaining()) - expiry > SHORT_LEASE.toNanos() / 4);
        assertThat(lease.isHeld()).isTrue();
    }

    @Test
    @Tag("full")
    void theTckFindsNoViolationWhenSlotsMigrate(@TempDir Path reports) {
        assertTckFindsNoViolation(new TopologyChange.SlotMigration(deployment), reports);
    }

    @Test
    void aLockIsRenewedAndReleasedAtEveryStageOfAMigration() throws Exception {
        for (RedisProcess server : deployment.servers()) {
            server.call(
                    ("ACL SETUSER locks on >pw ~holdfast:* resetchannels &holdfast:* +@read +@write +@scripting +@pubsub +time"
                                    + " +ping +client|setname +cluster|slots +asking")
                            .split(" "));
        }
        LockClient client = clients.open(uri("operation-timeout=1s").replace("://", "://locks:pw@"));
        Lease held = client.acquire(X.lease(SHORT_LEASE));
        RedisCluster.Migration migration = deployment.beginMigration(slotOfX());
        try {
            awaitRenewal(held);
            migration.moveKey(key("x"));
            awaitRenewal(held);
            assertThat(held.release()).isEqualTo(ReleaseOutcome.RELEASED);

            // The counter has not moved, so no server has both keys.
            assertThatThrownBy(() -> client.tryAcquire(LockRequest.of("x")))
                    .isInstanceOf(LockUnavailableException.class)
                    .hasMessageContainingAll("TRYAGAIN", "migrating");
        } finally {
            migration.finish();
        }
        assertThat(client.tryAcquire(LockRequest.of("x")).orElseThrow().token()).isGreaterThan(held.token());
    }

    private String readerListOfX() {
        return ReplicatedRedisHarness.keys(deployment, "holdfast").readerList("x");
    }

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    @Tag("full")
    void readersKeepAWaitingWriterOutAtEveryStageOfAMigration(boolean lockMovesFirst) throws Exception {
        LockClient client = clients.open(uri("operation-timeout=500ms"));
        List<Lease> readers = new ArrayList<>();
        for (int i = 0; i < 3; i++) {
            readers.add(client.acquire(X.shared().lease(SHORT_LEASE)));
        }
        Lease last = readers.get(2);
        CompletableFuture<Lease> writer = startWaiter();
        RedisCluster.Migration migration = deployment.beginMigration(slotOfX());
        try {
            awaitRenewal(last);
            assertThat(readers.get(0).release()).isEqualTo(ReleaseOutcome.RELEASED);
            migration.moveKey(lockMovesFirst ? key("x") : readerListOfX());
            assertThatThrownBy(() -> client.sharedHolders("x")).hasMessageContaining("migrating");
            assertThat(client.heldLocks().orElseThrow())
                    .extracting(status -> status.holder().orElseThrow().id())
                    .containsExactly("shared." + readers.get(0).token());
            migration.moveKey(lockMovesFirst ? readerListOfX() : key("x"));
            awaitRenewal(last);
            assertThat(readers.get(1).release()).isEqualTo(ReleaseOutcome.RELEASED);
        } finally {
            migration.finish();
        }
        awaitWaiterAt(primaryOfX());
        awaitRenewal(last);
        assertThat(writer).isNotDone();
        assertThat(last.release()).isEqualTo(ReleaseOutcome.RELEASED);
        assertThat(soon(writer).token()).isGreaterThan(last.token());
    }

    @Test
    @Tag("full")
    void readersInAStuckMigrationCostNoOtherLockItsRenewal() throws Exception {
        String neighbor = IntStream.range(0, 10_000)
                .mapToObj(i -> "n" + i)
                .filter(name -> RedisNames.bucketSlot(name) == slotOfX())
                .findFirst()
                .orElseThrow();
        RedisBackend backend = (RedisBackend)
                new RedisLockProvider().open(RedisSettings.normalize(LockOptions.parse(deployment.uri())), Wait.TIME);
        try {
            List<Renewal> renewals = new ArrayList<>();
            for (int i = 0; i <= 50; i++) {
                AcquireAttempt attempt = i < 50 ? new TestReader() : TestAttempt.of(neighbor, X.lease());
                AcquireResult result = backend.acquire(attempt, Wait.inMillis(10_000));
                renewals.add(new Renewal(((AcquireResult.Granted) result).hold(), X.lease()));
            }
            RedisCluster.Migration migration = deployment.beginMigration(slotOfX());
            try {
                migration.moveKey(key("x"));
                migration.moveKey(key(neighbor));

                List<HoldState> states = backend.renew(renewals, Wait.inMillis(10_000));

                assertThat(states.subList(0, 50)).hasOnlyElementsOfType(HoldState.Unknown.class);
                assertThat(states.get(50)).isInstanceOf(HoldState.Held.class);
            } finally {
                migration.finish();
            }
            assertThat(backend.renew(renewals, Wait.inMillis(10_000))).hasOnlyElementsOfType(HoldState.Held.class);
        } finally {
            backend.close();
        }
    }

    @Test
    void reshardingUnderLoadKeepsReadersAndWritersApart() throws Exception {
        AtomicBoolean stop = new AtomicBoolean();
        ReadWriteLock referee = new ReentrantReadWriteLock();
        AtomicLong lastToken = new AtomicLong();
        AtomicLong lastWrite = new AtomicLong();
        List<CompletableFuture<Integer>> workers = new ArrayList<>();
        for (int i = 0; i < 3; i++) {
            LockClient client = clients.open(uri("tokens=counter"));
            for (boolean shared : List.of(true, true, i > 0)) {
                Lock side = shared ? referee.readLock() : referee.writeLock();
                workers.add(Background.start(() -> {
                    int grants = 0;
                    for (; !stop.get(); grants++) {
                        Lease lease = client.acquire(shared ? X.shared() : X);
                        assertThat(side.tryLock()).as("no conflicting holder").isTrue();
                        long token = lease.token();
                        long highest = lastToken.getAndAccumulate(token, Math::max);
                        assertThat(token).isGreaterThan(shared ? lastWrite.get() : highest);
                        if (!shared) {
                            lastWrite.set(token);
                        }
                        side.unlock();
                        assertThat(lease.release()).isEqualTo(ReleaseOutcome.RELEASED);
                    }
                    return grants;
                }));
            }
        }
        try {
            for (int round = 0; round < 8; round++) {
                long before = lastToken.get();
                Wait.until(
                        "the writer is granted again",
                        () -> lastWrite.get() > before + 20 || workers.stream().anyMatch(CompletableFuture::isDone));
                deployment.migrate(slotOfX());
            }
        } finally {
            stop.set(true);
        }
        for (CompletableFuture<Integer> worker : workers) {
            assertThat(soon(worker)).isPositive();
        }
    }

    /** The source has all keys of the script that releases and grants, so Redis lets that script start. */
    @ParameterizedTest
    @ValueSource(strings = {"fair=true", "layout=redisson"})
    void aHandoffDuringAMigrationReleasesTheLock(String option) throws Exception {
        LockClient client = clients.open(uri("operation-timeout=1s&" + option));
        Lease held = client.acquire(X);
        CompletableFuture<Thread> thread = new CompletableFuture<>();
        CompletableFuture<Lease> waiter = Background.start(() -> {
            thread.complete(Thread.currentThread());
            return client.acquire(X);
        });
        Wait.until("the waiter is queued", () -> soon(thread).getState() == Thread.State.TIMED_WAITING);
        boolean fair = option.equals("fair=true");
        if (fair) {
            // Another client's waiter would have created the queue.
            primaryOfX()
                    .call(
                            "SET",
                            ReplicatedRedisHarness.keys(deployment, "holdfast").queue("x"),
                            "");
        }
        RedisCluster.Migration migration = deployment.beginMigration(fair ? slotOfX() : deployment.slotOf("x"));
        try {
            assertThat(held.release()).isEqualTo(ReleaseOutcome.RELEASED);
        } finally {
            migration.finish();
        }
        assertThat(soon(waiter).token()).isGreaterThan(held.token());
    }

    @Test
    void aWaiterFollowsItsSlot() throws Exception {
        Lease held = open().acquire(X);
        CompletableFuture<Lease> waiter = startWaiter();
        RedisProcess source = primaryOfX();

        deployment.migrate(slotOfX());

        awaitWaiterAt(primaryOfX());
        Wait.until(
                "the old subscription has ended",
                () -> source.list("PUBSUB", "CHANNELS").isEmpty());
        held.close();
        assertThat(soon(waiter).token()).isGreaterThan(held.token());
    }

    /** Tokens come from the counter alone, so a counter that was left behind would lower them. */
    @ParameterizedTest
    @ValueSource(strings = {"fair=false", "fair=true", "wait-replicas=1", "layout=redisson"})
    @Tag("full")
    void reshardingUnderLoadLosesNoLockAndNoWaiter(String option) throws Exception {
        AtomicBoolean stop = new AtomicBoolean();
        AtomicInteger holders = new AtomicInteger();
        AtomicLong lastToken = new AtomicLong();
        List<CompletableFuture<Integer>> workers = new ArrayList<>();
        for (int i = 0; i < 3; i++) {
            LockClient client = clients.open(uri("tokens=counter&" + option));
            for (int thread = 0; thread < 2; thread++) {
                workers.add(Background.start(() -> {
                    int grants = 0;
                    for (; !stop.get(); grants++) {
                        Lease lease = client.acquire(X);
                        assertThat(holders.incrementAndGet()).isOne();
                        assertThat(lease.token()).isGreaterThan(lastToken.getAndSet(lease.token()));
                        holders.decrementAndGet();
                        assertThat(lease.release()).isEqualTo(ReleaseOutcome.RELEASED);
                    }
                    return grants;
                }));
            }
        }
        try {
            for (int round = 0; round < 8; round++) {
                long before = lastToken.get();
                Wait.until(
                        "the lock is granted again",
                        () -> lastToken.get() > before + 20 || workers.stream().anyMatch(CompletableFuture::isDone));
                deployment.migrate(option.equals("layout=redisson") ? deployment.slotOf("x") : slotOfX());
            }
        } finally {
            stop.set(true);
        }
        for (CompletableFuture<Integer> worker : workers) {
            assertThat(soon(worker)).isPositive();
        }
    }

    @Test
    @Tag("full")
    void aSilentPrimaryDoesNotCostTheLeasesOfTheOthers() throws Exception {
        LockClient client = open();
        RedisProcess silent = primaryOfX();
        List<Lease> elsewhere = new ArrayList<>();
        List<Lease> onSilent = new ArrayList<>();
        for (int i = 0; i < 20; i++) {
            Lease lease = client.acquire(LockRequest.of("n" + i).lease(SHORT_LEASE));
            (deployment.primaryOf(key(lease.name())) == silent ? onSilent : elsewhere).add(lease);
        }

        silent.pause();
        try {
            Wait.until("its leases have expired", () -> onSilent.stream().noneMatch(Lease::isHeld));
            assertThat(elsewhere).isNotEmpty().allMatch(Lease::isHeld);
            awaitRenewal(elsewhere.get(0));
        } finally {
            silent.resume();
        }
    }

    /** The engine keeps one limit under overload for each shard (rule X9). */
    @Test
    void locksAreOnTheSameShardIfTheyHaveTheSamePrimary() throws Exception {
        RedisBackend backend = (RedisBackend)
                new RedisLockProvider().open(RedisSettings.normalize(LockOptions.parse(deployment.uri())), Wait.TIME);
        try {
            for (int i = 0; i < 20; i++) {
                String name = "n" + i;
                assertThat(backend.shardOf(name).equals(backend.shardOf("x")))
                        .as(name)
                        .isEqualTo(deployment.primaryOf(key(name)) == primaryOfX());
            }
        } finally {
            backend.close();
        }
    }

    /** A member that knows an unassigned slot considers the Cluster down, as it does when another primary has died. */
    @Test
    void aWaitOutlastsAClusterThatOnlyAllowsReads() throws Exception {
        RedisProcess primary = primaryOfX();
        // Other tests migrate the slot of x. Another primary's slot would be assigned again by its next heartbeat.
        String otherSlot = Integer.toString(IntStream.of(1, 8191, 16383)
                .filter(slot -> deployment.ownerOf(slot) == primary)
                .findFirst()
                .orElseThrow());
        List<InetSocketAddress> seeds = List.of(primary.address());
        try (ApplicationClient lettuce = ApplicationClient.create("Lettuce", RedisTopology.CLUSTER, seeds);
                ApplicationClient redisson = ApplicationClient.create("Redisson", RedisTopology.CLUSTER, seeds);
                LockClient onLettuce = LockClient.open(lettuce.provider(), LockOptions.parse("redis:"));
                LockClient onRedisson = LockClient.open(redisson.provider(), LockOptions.parse("redis:"))) {
            List<LockClient> all = List.of(open(), clients.open(uri("fair=true")), onLettuce, onRedisson);
            List<CompletableFuture<Long>> waits = new ArrayList<>();
            primary.call("CONFIG", "SET", "cluster-allow-reads-when-down", "yes");
            primary.call("CLUSTER", "DELSLOTS", otherSlot);
            try {
                Wait.until(
                        "the Cluster is down",
                        () -> primary.call("CLUSTER", "INFO").contains("cluster_state:fail"));
                for (LockClient client : all) {
                    assertThatThrownBy(() -> client.acquire(X.waitUpTo(Duration.ZERO)))
                            .isInstanceOf(LockUnavailableException.class)
                            .hasMessageContaining("cluster is down");
                    waits.add(Background.start(() -> client.call(X, Lease::token)));
                }
            } finally {
                primary.call("CLUSTER", "ADDSLOTS", otherSlot);
                primary.call("CONFIG", "SET", "cluster-allow-reads-when-down", "no");
            }
            for (CompletableFuture<Long> wait : waits) {
                assertThat(soon(wait)).isPositive();
            }
        }
    }

    @Test
    void anotherTopologyIsNamed() {
        String member = deployment.primaries().get(0).hostAndPort();

        assertMisconfigured("redis://" + member, "member of a Redis Cluster", "redis-cluster://");
        assertMisconfigured("redis-sentinel://" + member + "?master=m", "not a Sentinel", "redis-cluster://");
    }
}
