package dev.holdfast.lock.redis;

import static dev.holdfast.lock.redis.Clients.soon;
import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.ReleaseOutcome;
import dev.holdfast.lock.redis.client.RedisTopology;
import dev.holdfast.lock.testing.Background;
import dev.holdfast.lock.testing.Wait;
import dev.holdfast.lock.testing.redis.RedisCluster;
import dev.holdfast.lock.testing.redis.RedisDeployment;
import dev.holdfast.lock.testing.redis.RedisProcess;
import dev.holdfast.lock.testing.redis.RedisSentinels;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.function.UnaryOperator;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** Takes every kind of lock with {@code wait-replicas=auto} through each library, and replaces the primary. */
class RedisFailoverTrialIT {
    private static final int LOCKS = 8;
    private static final String CONTROL = "control";

    /**
     * A client with its own namespace, and a rival in that namespace.
     *
     * @param wanted the requests of the client
     * @param conflicting the rival's requests for the same locks
     * @param free requests for other locks
     */
    private record Subject(
            String namespace,
            LockClient client,
            LockClient rival,
            List<LockRequest> wanted,
            List<LockRequest> conflicting,
            List<LockRequest> free) {}

    private final Deque<AutoCloseable> resources = new ArrayDeque<>();
    private final List<Subject> subjects = new ArrayList<>();
    private RedisDeployment deployment;
    private RedisProcess primary;
    private Duration leaseTime = Duration.ofMinutes(10);

    @AfterEach
    void close() throws Exception {
        for (AutoCloseable resource : resources) {
            resource.close();
        }
    }

    @Test
    void sentinelPromotesAStalledReplicaAndNoLockIsGrantedTwice() throws Exception {
        promoteAStalledReplica(RedisTopology.SENTINEL);
    }

    @Test
    @Tag("full")
    void aClusterPromotesAStalledReplicaAndNoLockIsGrantedTwice() throws Exception {
        promoteAStalledReplica(RedisTopology.CLUSTER);
    }

    private void promoteAStalledReplica(RedisTopology topology) throws Exception {
        start(topology);
        add(CONTROL, open(CONTROL, "wait-replicas=0"), "", UnaryOperator.identity());
        deployment.stallReplication(primary, key("x"));
        List<CompletableFuture<Lease>> calls = acquireAll();
        for (Subject subject : subjects) {
            Wait.until(
                    subject.namespace + " has reached the primary",
                    () -> !primary.list("KEYS", "*" + subject.namespace + "*").isEmpty());
        }
        for (CompletableFuture<Lease> control : calls.subList(calls.size() - LOCKS, calls.size())) {
            soon(control);
        }

        deployment.replaceStalledPrimary(primary);

        for (CompletableFuture<Lease> call : calls) {
            soon(call);
        }
        Map<String, Integer> grantedTwice = new LinkedHashMap<>();
        for (Subject subject : subjects) {
            assertThat(countGrants(subject.client, subject.free))
                    .as("free locks of %s", subject.namespace)
                    .isEqualTo(LOCKS);
            assertThat(countGrants(subject.rival, subject.free)).isEqualTo(LOCKS);
            grantedTwice.put(subject.namespace, countGrants(subject.rival, subject.conflicting));
        }
        assertThat(grantedTwice)
                .allSatisfy((name, count) -> assertThat(count)
                        .as("locks of %s that were granted twice", name)
                        .isEqualTo(name.equals(CONTROL) ? LOCKS : 0));
    }

    @ParameterizedTest
    @EnumSource(names = {"SENTINEL", "CLUSTER"})
    @Tag("full")
    void leasesSurviveAReplicasRestartAndAPlannedFailover(RedisTopology topology) throws Exception {
        leaseTime = Duration.ofSeconds(15);
        start(topology);
        List<Lease> leases = new ArrayList<>();
        for (CompletableFuture<Lease> call : acquireAll()) {
            leases.add(soon(call));
        }

        deployment.partnerOf(primary).kill();
        awaitRenewals(leases);
        deployment.heal();
        awaitRenewals(leases);
        deployment.failOver(primary);
        awaitRenewals(leases);
        deployment.heal();

        assertThat(leases).allMatch(lease -> lease.release() == ReleaseOutcome.RELEASED);
    }

    private static void awaitRenewals(List<Lease> leases) throws Exception {
        long start = Wait.TIME.nanoTime();
        List<Duration> before = leases.stream().map(Lease::remaining).toList();
        for (int i = 0; i < leases.size(); i++) {
            Lease lease = leases.get(i);
            Duration unrenewed = before.get(i).plusSeconds(1);
            Wait.until(
                    lease + " is renewed",
                    () -> lease.isHeld()
                            && lease.remaining().plus(Wait.since(start)).compareTo(unrenewed) > 0);
        }
    }

    private void start(RedisTopology topology) throws Exception {
        boolean cluster = topology == RedisTopology.CLUSTER;
        deployment = keep(cluster ? RedisCluster.start() : RedisSentinels.start());
        primary = deployment.primaryOf(key("x"));
        primary.call("SET", key("x"), "");
        deployment.awaitAcknowledgement(primary);
        for (String layout : List.of("holdfast", "redisson")) {
            addByUri(layout + "-layout", "layout=" + layout, UnaryOperator.identity());
        }
        addByUri("fair-lock", "fair=true", UnaryOperator.identity());
        addByUri("read-lock", "", LockRequest::shared);
        addByUri("semaphore", "", request -> request.permits(2));
        for (String type : List.of("Lettuce", "Redisson", cluster ? "RedisClusterClient" : "RedisSentinelClient")) {
            ApplicationClient application = keep(ApplicationClient.create(
                    type,
                    topology,
                    deployment.seeds().stream().map(RedisProcess::address).toList()));
            LockOptions options = LockOptions.parse("redis://?wait-replicas=auto&namespace=" + type);
            add(type, keep(LockClient.open(application.provider(), options)), "", UnaryOperator.identity());
        }
    }

    private void addByUri(String namespace, String options, UnaryOperator<LockRequest> kind) {
        add(namespace, open(namespace, "wait-replicas=auto&" + options), options, kind);
    }

    private void add(String namespace, LockClient client, String options, UnaryOperator<LockRequest> kind) {
        boolean plainKeys = options.equals("layout=redisson");
        List<LockRequest> locks = IntStream.iterate(0, i -> i + 1)
                .mapToObj(i -> namespace + i)
                .filter(name -> deployment.primaryOf(plainKeys ? name : key(name)) == primary)
                .limit(2 * LOCKS)
                .map(name -> LockRequest.of(name).lease(leaseTime).waitUpTo(Duration.ofSeconds(60)))
                .toList();
        List<LockRequest> wanted = locks.subList(0, LOCKS).stream().map(kind).toList();
        List<LockRequest> conflicting = locks.subList(0, LOCKS);
        if (namespace.equals("semaphore")) {
            wanted = wanted.stream()
                    .limit(LOCKS / 2)
                    .flatMap(request -> Stream.of(request, request))
                    .toList();
            conflicting = wanted;
        }
        subjects.add(new Subject(
                namespace,
                client,
                open(namespace, "wait-replicas=auto&" + options),
                wanted,
                conflicting.stream()
                        .map(request -> request.waitUpTo(Duration.ZERO))
                        .toList(),
                locks.subList(LOCKS, 2 * LOCKS)));
    }

    private LockClient open(String namespace, String options) {
        String uri = deployment.uri() + (deployment.uri().contains("?") ? "&" : "?");
        return keep(LockClient.open(
                new RedisLockProvider(), LockOptions.parse(uri + "namespace=" + namespace + "&" + options)));
    }

    private <T extends AutoCloseable> T keep(T resource) {
        resources.push(resource);
        return resource;
    }

    private String key(String name) {
        return ReplicatedRedisHarness.keys(deployment, "holdfast").lock(name);
    }

    private List<CompletableFuture<Lease>> acquireAll() {
        return subjects.stream()
                .flatMap(subject ->
                        subject.wanted.stream().map(request -> Background.start(() -> subject.client.acquire(request))))
                .toList();
    }

    private static int countGrants(LockClient client, List<LockRequest> requests) throws InterruptedException {
        int granted = 0;
        for (LockRequest request : requests) {
            granted += client.tryRun(request, lease -> {}) ? 1 : 0;
        }
        return granted;
    }
}
