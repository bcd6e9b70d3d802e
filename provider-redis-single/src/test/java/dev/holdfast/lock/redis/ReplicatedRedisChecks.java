package dev.holdfast.lock.redis;

import static dev.holdfast.lock.redis.Clients.soon;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.lock.Fault;
import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LeaseLoss;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockConfigurationException;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.LockStatus;
import dev.holdfast.lock.LockUnavailableException;
import dev.holdfast.lock.Property;
import dev.holdfast.lock.ReleaseOutcome;
import dev.holdfast.lock.Safety;
import dev.holdfast.lock.spi.AcquireResult;
import dev.holdfast.lock.spi.HoldState;
import dev.holdfast.lock.spi.LockBackend;
import dev.holdfast.lock.spi.RenewTogether;
import dev.holdfast.lock.spi.RenewTogether.Renewal;
import dev.holdfast.lock.tck.FaultCheck;
import dev.holdfast.lock.tck.Harness;
import dev.holdfast.lock.tck.Injection;
import dev.holdfast.lock.testing.Background;
import dev.holdfast.lock.testing.TestAttempt;
import dev.holdfast.lock.testing.Wait;
import dev.holdfast.lock.testing.redis.RedisDeployment;
import dev.holdfast.lock.testing.redis.RedisProcess;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;
import redis.clients.jedis.Jedis;
import redis.clients.jedis.Protocol.Command;

/** The tests that apply to both Sentinel and Cluster. All tests of a subclass share one deployment. */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@Execution(ExecutionMode.SAME_THREAD)
abstract class ReplicatedRedisChecks<D extends RedisDeployment> {
    /** Its lease is so long that no renewal or periodic check can notice a loss during a test. */
    static final LockRequest X =
            LockRequest.of("x").lease(Duration.ofMinutes(10)).waitUpTo(Duration.ofSeconds(30));

    final Clients clients = new Clients();
    D deployment;

    abstract D start() throws Exception;

    @BeforeAll
    void startDeployment() throws Exception {
        deployment = start();
    }

    @AfterEach
    void reset() throws Exception {
        clients.close();
        deployment.heal();
        deployment.primaries().forEach(primary -> primary.call("FLUSHALL"));
    }

    @AfterAll
    void stopDeployment() throws Exception {
        deployment.close();
    }

    String uri(String options) {
        return deployment.uri() + (deployment.uri().contains("?") ? "&" : "?") + options;
    }

    LockClient open() {
        return clients.open(deployment.uri());
    }

    String key(String name) {
        return ReplicatedRedisHarness.keys(deployment, "holdfast").lock(name);
    }

    RedisProcess primaryOfX() {
        return deployment.primaryOf(key("x"));
    }

    /** Starts a waiter for the held lock x, and returns when the lock's primary has queued it. */
    CompletableFuture<Lease> startWaiter() throws Exception {
        LockClient client = open();
        CompletableFuture<Lease> waiter = Background.start(() -> client.acquire(X));
        awaitWaiterAt(primaryOfX());
        return waiter;
    }

    void awaitWaiterAt(RedisProcess primary) throws Exception {
        Wait.until(
                "the waiter is subscribed and queued at " + primary,
                () -> !primary.list("PUBSUB", "CHANNELS", "*:lock:x:*").isEmpty()
                        && primary.call("GET", key("x")).contains(","));
    }

    /** Runs the TCK's failover check with one injection, as if the provider claimed both safety properties. */
    void assertTckFindsNoViolation(Injection injection, Path reports) {
        Harness harness = new ReplicatedRedisHarness(deployment) {
            @Override
            public List<Injection> injections(Fault fault) {
                return List.of(injection);
            }
        };
        Harness claiming = FaultCheck.claiming(
                FaultCheck.claiming(harness, Property.EXCLUSION, Fault.FAILOVER), Property.TOKEN_ORDER, Fault.FAILOVER);
        assertThat(FaultCheck.run(claiming, Fault.FAILOVER, reports)).isEmpty();
    }

    @Test
    @Tag("full")
    void theTckPassesFailoversAndReportsTwoHolders(@TempDir Path reports) throws Exception {
        assertThat(FaultCheck.run(new ReplicatedRedisHarness(deployment), Fault.FAILOVER, reports))
                .isEmpty();

        StringBuilder report = new StringBuilder();
        try (Stream<Path> files = Files.list(reports)) {
            for (Path file :
                    files.filter(each -> each.toString().endsWith(".json")).toList()) {
                report.append(Files.readString(file));
            }
        }
        // The report has one counterexample, and a planned failover of the Sentinels can lose a grant in flight too.
        assertThat(report).containsPattern("lease left when .* was granted .*(lagging replica|has caught up)");
    }

    @Test
    void failoverIsNotSurvivedWhateverTheOptions() {
        LockClient client = clients.open(uri("wait-replicas=1&assume=no-failover,appendfsync-always"));

        assertThat(client.guarantees().safety()).isEqualTo(Safety.EFFICIENCY);
        assertThat(client.guarantees().impossible()).isEmpty();
        assertThat(client.guarantees().exclusion()).doesNotContain(Fault.FAILOVER, Fault.SERVER_RESTART);
        assertThat(client.guarantees().tokenOrder()).doesNotContain(Fault.FAILOVER, Fault.SERVER_RESTART);
        assertThat(client.observations()).anyMatch(line -> line.contains("replication is asynchronous"));
        assertThatThrownBy(() -> clients.open(uri("require=correctness")))
                .isInstanceOf(LockConfigurationException.class);
    }

    @Test
    void evictionOnAnyPrimaryLowersTheGuarantees() {
        assertThat(open().guarantees().exclusion()).contains(Fault.MEMORY_PRESSURE);
        for (RedisProcess primary : deployment.primaries()) {
            primary.call("CONFIG", "SET", "maxmemory", "1gb", "maxmemory-policy", "allkeys-lru");
            try {
                assertThat(open().guarantees().exclusion()).doesNotContain(Fault.MEMORY_PRESSURE);
            } finally {
                primary.call("CONFIG", "SET", "maxmemory", "0", "maxmemory-policy", "noeviction");
            }
        }
    }

    @Test
    void aPlannedFailoverKeepsTheLockAndItsWaiter() throws Exception {
        Lease held = open().acquire(X);
        CompletableFuture<Lease> waiter = startWaiter();
        RedisProcess former = primaryOfX();
        deployment.awaitReplication(former);

        RedisProcess promoted = deployment.failOver(former);

        awaitWaiterAt(promoted);
        deployment.heal();
        assertThat(waiter).isNotDone();
        assertThat(held.release()).isEqualTo(ReleaseOutcome.RELEASED);
        Lease next = soon(waiter);
        assertThat(next.token()).isGreaterThan(held.token());
        assertThat(promoted.call("GET", key("x"))).startsWith(next.id());
    }

    @Test
    @Tag("full")
    void aFailoverKeepsTheReplicatedReadersAndRepeatsTheirReleases() throws Exception {
        LockClient client = open();
        RedisProcess former = primaryOfX();
        Lease kept = client.acquire(X.shared());
        Lease released = client.acquire(X.shared());
        deployment.awaitReplication(former);
        deployment.partnerOf(former).stopReplicating();
        released.close();
        Lease missing = client.acquire(X.shared());
        CompletableFuture<Lease> writer = startWaiter();

        RedisProcess promoted = deployment.killPrimary(former);

        Wait.until("the reader that the new primary lacks is lost", () -> !missing.isHeld());
        awaitWaiterAt(promoted);
        assertThat(writer).isNotDone();
        assertThat(kept.release()).isEqualTo(ReleaseOutcome.RELEASED);
        assertThat(soon(writer).token()).isGreaterThan(missing.token());
    }

    @Test
    @Tag("full")
    void withWaitReplicasAnUnacknowledgedReaderIsUndoneAlone() throws Exception {
        RedisProcess primary = primaryOfX();
        deployment.awaitReplication(primary);
        LockClient client = clients.open(uri("wait-replicas=1"));
        Lease reader = client.acquire(X.shared());
        LockClient demanding = clients.open(uri("wait-replicas=2&operation-timeout=600ms"));

        assertThatThrownBy(() -> demanding.acquire(X.shared().waitUpTo(Duration.ZERO)))
                .isInstanceOf(LockUnavailableException.class);

        Wait.until(
                "the unacknowledged reader is undone",
                () -> client.sharedHolders("x").size() == 1);
        assertThat(reader.release()).isEqualTo(ReleaseOutcome.RELEASED);
    }

    @Test
    void aLockThatTheNewPrimaryLacksIsReportedLostAndGoesToTheWaiter() throws Exception {
        LockClient client = open();
        RedisProcess former = primaryOfX();
        String neighbor = IntStream.range(0, 100)
                .mapToObj(i -> "n" + i)
                .filter(name -> deployment.primaryOf(key(name)) == former)
                .findFirst()
                .orElseThrow();
        Lease replicated = client.acquire(LockRequest.of(neighbor).lease(X.lease()));
        deployment.awaitReplication(former);
        deployment.partnerOf(former).stopReplicating();
        Lease held = client.acquire(X);
        CompletableFuture<LeaseLoss> loss = new CompletableFuture<>();
        held.onLost(loss::complete);
        CompletableFuture<Lease> waiter = startWaiter();

        deployment.killPrimary(former);

        assertThat(soon(loss).cause()).isEqualTo(LeaseLoss.Cause.REVOKED);
        assertThat(soon(waiter).token()).isGreaterThan(held.token());
        assertThat(replicated.release()).isEqualTo(ReleaseOutcome.RELEASED);
    }

    /** A counter ahead of the clock stands for a former primary whose clock was ahead of its successor's. */
    @Test
    @Tag("full")
    void tokensRiseWhenALaggingReplicaWithAnEarlierClockIsPromoted() throws Exception {
        LockClient client = open();
        RedisProcess former = primaryOfX();
        deployment.partnerOf(former).stopReplicating();
        client.raiseTokensAbove(4_000_000_000_000_000L);
        long highest = client.call(X, Lease::token);

        deployment.killPrimary(former);

        assertThat(client.acquire(X).token()).isGreaterThan(highest);
    }

    @Test
    @Tag("full")
    void releasesAreRepeatedOnceAndOnlyAtTheNewPrimary() throws Exception {
        LockClient client = open();
        RedisProcess former = primaryOfX();
        int atFormer = 0;
        for (int i = 0; i < 150; i++) {
            client.acquire(LockRequest.of("n" + i).lease(X.lease())).close();
            atFormer += deployment.primaryOf(key("n" + i)) == former ? 1 : 0;
        }
        Lease last = client.acquire(X);
        last.close();
        former.call("SET", key("x"), last.id() + ":1", "PX", "600000");
        deployment.awaitReplication(former);
        deployment.servers().forEach(server -> server.call("CONFIG", "RESETSTAT"));

        RedisProcess promoted = deployment.failOver(former);
        Wait.until("the lock is free", () -> promoted.call("EXISTS", key("x")).equals("0"));
        client.acquire(X).close();
        deployment.heal();

        int scripts = deployment.servers().stream()
                .map(server ->
                        server.call("INFO", "commandstats").replaceAll("(?s).*cmdstat_get:calls=(\\d+).*|.+", "$1"))
                .mapToInt(calls -> Integer.parseInt("0" + calls))
                .sum();
        assertThat(scripts).isBetween(atFormer, atFormer + 20);
    }

    @Test
    void aPatternSubscriberDoesNotKeepTheLockReserved() throws Exception {
        LockClient client = open();
        Lease held = client.acquire(X);
        RedisProcess primary = primaryOfX();
        try (Jedis monitoringTool = new Jedis("127.0.0.1", primary.port())) {
            monitoringTool.sendCommand(Command.PSUBSCRIBE, "*");
            primary.call("APPEND", key("x"), ",departed");
            held.close();

            RedisDepartedWaitersIT.assertAcquiredDespiteFrequentRequests(client);
        }
    }

    @Test
    void aFairWaitersPollReplicatesOnlyItsOwnEntry() throws Exception {
        RedisProcess primary = primaryOfX();
        String queueKey = ReplicatedRedisHarness.keys(deployment, "holdfast").queue("x");
        String others = ",other.1;other;99999999999999".repeat(900);
        primary.call("SET", queueKey, others);
        LockClient client = clients.open(uri("fair=true"));
        var unused = Background.start(() -> client.acquire(X.lease(Duration.ofSeconds(1))));
        Wait.until("the waiter is queued", () -> !primary.call("GET", queueKey).equals(others));
        long before = Long.parseLong(primary.info("master_repl_offset"));

        for (int poll = 0; poll < 2; poll++) {
            String queue = primary.call("GET", queueKey);
            Wait.until(
                    "the entry is extended",
                    () -> !primary.call("GET", queueKey).equals(queue));
        }

        assertThat(Long.parseLong(primary.info("master_repl_offset")) - before).isLessThan(others.length());
        assertThat(primary.call("GET", queueKey).substring(others.length())).matches(",[^,;]+;[^,;]+;\\d{13}");
    }

    @Test
    void withWaitReplicasARejectedRenewalCostsNoOtherLease() throws Exception {
        RedisLockProvider provider = new RedisLockProvider();
        LockBackend backend = provider.open(provider.normalize(LockOptions.parse(uri("wait-replicas=1"))), Wait.TIME);
        try {
            List<Renewal> renewals = new ArrayList<>();
            for (int i = 0; i < 20; i++) {
                AcquireResult grant = backend.acquire(TestAttempt.of("n" + i), Wait.inMillis(5000));
                renewals.add(new Renewal(((AcquireResult.Granted) grant).hold(), Duration.ofSeconds(30)));
            }
            RedisProcess primary = deployment.primaryOf(key("n0"));
            primary.call("DEL", key("n0"));
            primary.call("HSET", key("n0"), "of", "another application");

            List<HoldState> states = ((RenewTogether) backend).renew(renewals, Wait.inMillis(5000));

            assertThat(states.get(0)).isNotInstanceOf(HoldState.Held.class);
            assertThat(states.subList(1, 20)).hasOnlyElementsOfType(HoldState.Held.class);
        } finally {
            backend.close();
        }
    }

    @Test
    @Tag("full")
    void fairWaitersKeepTheirOrderOverAPlannedFailover() throws Exception {
        Lease held = clients.open(uri("fair=true")).acquire(X);
        RedisProcess former = primaryOfX();
        List<CompletableFuture<Long>> tokens = new ArrayList<>();
        while (tokens.size() < 3) {
            LockClient client = clients.open(uri("fair=true"));
            tokens.add(Background.start(() -> client.call(X, Lease::token)));
            Wait.until(
                    "the waiter is queued",
                    () -> former.list("PUBSUB", "CHANNELS", "*:lock:x:*").size() == tokens.size());
        }
        deployment.awaitReplication(former);

        RedisProcess promoted = deployment.failOver(former);
        Wait.until(
                "the waiters have followed",
                () -> promoted.list("PUBSUB", "CHANNELS", "*:lock:x:*").size() == tokens.size());
        deployment.heal();
        held.close();

        assertThat(List.of(held.token(), soon(tokens.get(0)), soon(tokens.get(1)), soon(tokens.get(2))))
                .isSorted();
    }

    @Test
    @Tag("full")
    void aFrozenPrimaryIsReplaced() throws Exception {
        LockClient client = clients.open(uri("operation-timeout=5m"));
        RedisProcess former = primaryOfX();
        former.pause();
        try {
            CompletableFuture<Lease> stuck = Background.start(() -> client.acquire(X));
            RedisProcess promoted = deployment.awaitPromotion(deployment.partnerOf(former));

            assertThat(soon(stuck).id()).isSubstringOf(promoted.call("GET", key("x")));
        } finally {
            former.resume();
        }
    }

    @Test
    void withWaitReplicasAGrantIsOnTheReplicaOrUndone() throws Exception {
        LockClient client = clients.open(uri("wait-replicas=1&operation-timeout=1s"));
        RedisProcess primary = primaryOfX();
        RedisProcess replica = deployment.partnerOf(primary);
        try (Lease lease = client.acquire(X)) {
            assertThat(replica.list("KEYS", "*")).as("keys for %s", lease).contains(key("x"));
        }
        Lease renewed = client.acquire(LockRequest.of("x").lease(Duration.ofSeconds(2)));

        replica.stopReplicating();

        Wait.until("the lease is lost for lack of acknowledged renewals", () -> !renewed.isHeld());
        Wait.until("its key is gone", () -> primary.call("EXISTS", key("x")).equals("0"));
        assertThatThrownBy(() -> client.tryAcquire(X.waitUpTo(Duration.ZERO)))
                .isInstanceOf(LockUnavailableException.class)
                .hasMessageContaining("Only 0 of 1 required replicas");
        Wait.until("the grant is undone", () -> primary.call("EXISTS", key("x")).equals("0"));
    }

    @Test
    void withWaitReplicasAWaiterGetsNoUnacknowledgedGrant() throws Exception {
        Lease held = open().acquire(X);
        LockClient client = clients.open(uri("wait-replicas=1&operation-timeout=1s"));
        CompletableFuture<Lease> waiter = Background.start(() -> client.acquire(X.waitUpTo(Duration.ofSeconds(2))));
        RedisProcess primary = primaryOfX();
        awaitWaiterAt(primary);

        deployment.partnerOf(primary).stopReplicating();
        held.close();

        assertThatThrownBy(() -> soon(waiter)).hasMessageContaining("Only 0 of 1 required replicas");
        Wait.until("the grant is undone", () -> primary.call("EXISTS", key("x")).equals("0"));
    }

    @Test
    void operatorsListRevokeAndRaiseTokensOnAllPrimaries() throws Exception {
        LockClient application = open();
        LockClient operator = open();
        long floor = 4_000_000_000_000_000L;
        operator.raiseTokensAbove(floor);
        List<Lease> leases = new ArrayList<>();
        for (int i = 0; i < 30; i++) {
            leases.add(application.acquire(LockRequest.of("lock-" + i)));
        }

        assertThat(leases).allMatch(lease -> lease.token() > floor);
        assertThat(deployment.primaries())
                .noneMatch(primary -> primary.list("KEYS", "*:lock:*").isEmpty());
        assertThat(operator.heldLocks().orElseThrow().stream().map(LockStatus::name))
                .containsExactlyInAnyOrderElementsOf(
                        leases.stream().map(Lease::name).toList());
        for (Lease lease : leases) {
            assertThat(operator.inspect(lease.name()).orElseThrow().holder()).isPresent();
            assertThat(operator.revoke(lease.name(), lease.id())).isTrue();
        }
        assertThat(operator.heldLocks().orElseThrow()).isEmpty();
    }

    @Test
    void anUnreachableAnnouncedAddressIsNamed() {
        String unreachable = "127.0.0.1:" + TestServer.freePort();
        List<String> map = deployment.primaries().stream()
                .map(primary -> primary.hostAndPort() + "=" + unreachable)
                .toList();

        assertThatThrownBy(() -> clients.open(uri("address-map=" + String.join(",", map))))
                .isInstanceOf(LockUnavailableException.class)
                .hasMessageContainingAll(unreachable + ": cannot connect", "announced this address", "announce-ip");
    }

    @Test
    void unreachableSeedsAreSkippedOrNamed() throws Exception {
        String unreachable = "127.0.0.1:" + TestServer.freePort();
        LockClient client = clients.open(deployment.uri().replace("://", "://" + unreachable + ","));
        assertThat(client.tryAcquire(X)).isPresent();

        assertThatThrownBy(() -> clients.open(deployment.uri().replaceFirst("//[^?]*", "//" + unreachable)))
                .isInstanceOf(LockUnavailableException.class)
                .hasMessageContaining(unreachable + ": cannot connect");
    }

    void assertMisconfigured(String uri, String... problems) {
        assertThatThrownBy(() -> LockClient.open(new RedisLockProvider(), LockOptions.parse(uri)))
                .isInstanceOf(LockConfigurationException.class)
                .hasMessageContainingAll(problems);
    }
}
