package dev.holdfast.lock.redis;

import static dev.holdfast.lock.redis.Clients.soon;
import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.LockUnavailableException;
import dev.holdfast.lock.redis.client.RedisTopology;
import dev.holdfast.lock.testing.Background;
import dev.holdfast.lock.testing.Wait;
import dev.holdfast.lock.testing.redis.RedisCluster;
import dev.holdfast.lock.testing.redis.RedisDeployment;
import dev.holdfast.lock.testing.redis.RedisProcess;
import dev.holdfast.lock.testing.redis.RedisSentinels;
import java.net.Socket;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** Tests {@code wait-replicas=auto} through each library during planned failovers, and beside a silent replica. */
class RedisMaintenanceIT {
    private static final String AUTO = "wait-replicas=auto&operation-timeout=10s";
    private static final Duration SHORT_LEASE = Duration.ofSeconds(6);
    private static final String JEDIS_ON_SENTINEL = "RedisSentinelClient";

    private final Deque<AutoCloseable> resources = new ArrayDeque<>();
    private final Map<String, LockClient> clients = new LinkedHashMap<>();
    private final List<Lease> granted = new CopyOnWriteArrayList<>();
    private final List<LockUnavailableException> failures = new CopyOnWriteArrayList<>();
    private RedisDeployment deployment;
    private RedisProcess primary;

    @AfterEach
    void close() throws Exception {
        for (AutoCloseable resource : resources) {
            resource.close();
        }
    }

    @Test
    void aRollingRestartOfThreeServersLosesNoLock() throws Exception {
        start(RedisSentinels.startWithSecondReplica());
        RedisProcess replica = deployment.servers().get(2);
        startJobsDuring(Duration.ZERO, () -> {
            replica.kill();
            awaitMoreJobs();
            replica.restart();
            deployment.awaitAcknowledgement(primary);
            // The clients' readings of the replicas must age.
            Wait.pass(Duration.ofSeconds(1));
            awaitMoreJobs();
            assertThat(failures).isEmpty();
            return failOver();
        });
        assertNoLockIsFree();
    }

    /** Such a wait ends before the Sentinels name the new primary. */
    @Test
    void aFailoverToTheOnlyReplicaLosesNoLockOfACallWithAShortWait() throws Exception {
        start(RedisSentinels.start());
        addClient(JEDIS_ON_SENTINEL);
        startJobsDuring(Duration.ofMillis(500), this::failOver);
        assertNoLockIsFree();
    }

    @Test
    @Tag("full")
    void aFailoverWithPausedWritesLosesNoLockAndFailsNoCall() throws Exception {
        start(RedisSentinels.startWithSecondReplica());
        addClient(JEDIS_ON_SENTINEL);
        startJobsDuring(Duration.ZERO, () -> {
            primary.call("CLIENT", "PAUSE", "10000", "WRITE");
            return failOver();
        });
        assertNoLockIsFree();
        assertThat(failures).isEmpty();
    }

    /** After the promotion, the replica that was behind acknowledges in place of the promoted one. */
    @Test
    @Tag("full")
    void aFailoverBesideAReplicaThatCatchesUpLosesNoLock() throws Exception {
        start(RedisSentinels.start());
        RedisProcess healthy = deployment.partnerOf(primary);
        LaggingReplica.attach(keep(new Socket(primary.address().getHostString(), primary.port())), healthy::isPrimary);
        Wait.until(
                "the lagging replica has reported",
                () -> primary.call("INFO", "replication").contains("online,offset=1,"));
        startJobsDuring(Duration.ofMillis(800), () -> {
            // The clients' readings of the replicas must age.
            Wait.pass(Duration.ofSeconds(3));
            awaitMoreJobs();
            return failOver();
        });
        assertNoLockIsFree();
    }

    @Test
    void leasesOutliveASilentReplicaOnlyWhileMostSentinelsRespond() throws Exception {
        start(RedisSentinels.start());
        assertLeasesNeedTheMajority(deployment.seeds().subList(0, 2));
    }

    @Test
    @Tag("full")
    void leasesOutliveASilentReplicaOnlyWhileMostPrimariesRespond() throws Exception {
        start(RedisCluster.start());
        addClient("RedisClusterClient");
        assertLeasesNeedTheMajority(
                deployment.primaries().stream().filter(each -> each != primary).toList());
    }

    /** Pauses the replica and one of three voters, and then a second, which cuts off the clients with their primary. */
    private void assertLeasesNeedTheMajority(List<RedisProcess> voters) throws Exception {
        holdLocks();
        pause(voters.get(0));
        pause(deployment.partnerOf(primary));
        Wait.pass(SHORT_LEASE);
        assertThat(granted).allMatch(Lease::isHeld);

        pause(voters.get(1));
        Wait.until("the leases have ended", () -> granted.stream().noneMatch(Lease::isHeld));
    }

    @ParameterizedTest
    @EnumSource(names = {"SENTINEL", "CLUSTER"})
    @Tag("full")
    void noLeaseIsExtendedOnceItsPrimaryIsCutOff(RedisTopology topology) throws Exception {
        boolean cluster = topology == RedisTopology.CLUSTER;
        start(cluster ? RedisCluster.start() : RedisSentinels.start());
        addClient(cluster ? "RedisClusterClient" : JEDIS_ON_SENTINEL);
        holdLocks();
        RedisProcess replica = deployment.partnerOf(primary);
        for (RedisProcess process : deployment.processes()) {
            if (process != primary && process != replica) {
                pause(process);
            }
        }
        pause(replica);
        Wait.pass(SHORT_LEASE);
        assertThat(granted).isNotEmpty().noneMatch(Lease::isHeld);
    }

    private void start(RedisDeployment started) throws Exception {
        deployment = keep(started);
        primary = deployment.primaryOf(key("x"));
        primary.call("SET", key("x"), "");
        deployment.awaitAcknowledgement(primary);
        clients.put("URI", openByUri());
        addClient("Lettuce");
        addClient("Redisson");
    }

    private LockClient openByUri() {
        String uri = deployment.uri() + (deployment.uri().contains("?") ? "&" : "?") + AUTO;
        return keep(LockClient.open(new RedisLockProvider(), LockOptions.parse(uri)));
    }

    private void addClient(String type) throws Exception {
        ApplicationClient application = keep(ApplicationClient.create(
                type,
                deployment instanceof RedisCluster ? RedisTopology.CLUSTER : RedisTopology.SENTINEL,
                deployment.seeds().stream().map(RedisProcess::address).toList()));
        clients.put(type, keep(LockClient.open(application.provider(), LockOptions.parse("redis://?" + AUTO))));
    }

    private void holdLocks() throws InterruptedException {
        for (var client : clients.entrySet()) {
            List<String> names = IntStream.iterate(0, i -> i + 1)
                    .mapToObj(i -> client.getKey() + "-held-" + i)
                    .filter(name -> deployment.primaryOf(key(name)) == primary)
                    .limit(8)
                    .toList();
            for (String name : names) {
                granted.add(client.getValue().acquire(LockRequest.of(name).lease(SHORT_LEASE)));
            }
        }
    }

    /** Starts ten jobs a second through each client. A job takes a lock of its own and keeps it. */
    private void startJobsDuring(Duration wait, Callable<?> maintenance) throws Exception {
        CompletableFuture<?> done = Background.start(() -> {
            awaitMoreJobs();
            Object result = maintenance.call();
            awaitMoreJobs();
            return result;
        });
        List<CompletableFuture<?>> jobs = new ArrayList<>();
        while (!done.isDone()) {
            clients.forEach((type, client) -> {
                LockRequest request = LockRequest.of(type + "-" + jobs.size())
                        .lease(Duration.ofMinutes(10))
                        .waitUpTo(wait);
                jobs.add(Background.start(() -> {
                    try {
                        return granted.add(client.acquire(request));
                    } catch (LockUnavailableException e) {
                        return failures.add(e);
                    }
                }));
            });
            Wait.pass(Duration.ofMillis(100));
        }
        soon(done);
        soon(CompletableFuture.allOf(jobs.toArray(CompletableFuture<?>[]::new)));
    }

    private void awaitMoreJobs() throws Exception {
        int before = granted.size();
        for (String type : clients.keySet()) {
            Wait.until(
                    type + " has started more jobs",
                    () -> granted.stream()
                                    .skip(before)
                                    .filter(lease -> lease.name().startsWith(type + "-"))
                                    .count()
                            > 3);
        }
    }

    private RedisProcess failOver() throws Exception {
        RedisProcess promoted = deployment.failOver(primary);
        deployment.awaitAdvertised(promoted);
        return promoted;
    }

    private void assertNoLockIsFree() throws InterruptedException {
        LockClient rival = openByUri();
        List<String> grantedTwice = new ArrayList<>();
        for (Lease lease : granted) {
            if (rival.tryAcquire(LockRequest.of(lease.name())).isPresent()) {
                grantedTwice.add(lease.name());
            }
        }
        assertThat(grantedTwice)
                .as("the locks that a rival got, of %d", granted.size())
                .isEmpty();
    }

    private void pause(RedisProcess process) throws Exception {
        process.pause();
        resources.push(process::resume);
    }

    private <T extends AutoCloseable> T keep(T resource) {
        resources.push(resource);
        return resource;
    }

    private String key(String name) {
        return ReplicatedRedisHarness.keys(deployment, "holdfast").lock(name);
    }
}
