package dev.holdfast.lock.mongodb;

import static org.assertj.core.api.Assertions.assertThat;

import com.mongodb.client.MongoClient;
import com.mongodb.client.MongoClients;
import com.mongodb.client.MongoDatabase;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockProviders;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.LockUnavailableException;
import dev.holdfast.lock.tck.nodes.Node;
import dev.holdfast.lock.testing.Background;
import dev.holdfast.lock.testing.Wait;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.bson.Document;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Checks token order while clients keep locking names whose documents are being deleted, and the servers fail. */
@Tag("full")
class MongoSweepFaultsIT {
    private static final String DATABASE = "sweeps";
    private static final int NAMES = 10;
    /** Exceeds the operation timeout of the test's clients. */
    private static final Duration INTERVAL = Duration.ofMillis(1500);

    private final AtomicInteger generation = new AtomicInteger();
    private final Map<String, Long> highest = new ConcurrentHashMap<>();
    private final Set<String> grants = ConcurrentHashMap.newKeySet();
    private volatile boolean stopped;

    private interface Step {
        void run() throws Exception;
    }

    @Test
    void tokensRiseAcrossFailovers() throws Exception {
        try (TestServers servers = TestServers.replicaSet(Duration.ofSeconds(2), node -> node, "", "", "")) {
            Step killPrimary = () -> {
                Node primary = servers.primary();
                primary.kill();
                servers.primary();
                primary.restart();
                servers.awaitHealthy();
            };
            Step pausePrimary = () -> {
                Node primary = servers.primary();
                primary.pause();
                servers.primary();
                primary.resume();
                servers.awaitHealthy();
            };
            assertTokensRise(servers, List.of(killPrimary, pausePrimary));
        }
    }

    @Test
    void tokensRiseAcrossClockJumps() throws Exception {
        try (TestServers servers = TestServers.standalone(MongoHarness::withClock)) {
            Node node = servers.primary();
            assertTokensRise(
                    servers, List.of(() -> node.shiftClock(Duration.ofHours(1)), () -> node.shiftClock(Duration.ZERO)));
        }
    }

    private void assertTokensRise(TestServers servers, List<Step> faults) throws Exception {
        String uri = servers.uri(DATABASE);
        // Another namespace keeps the collection large enough for sweeps.
        servers.database(DATABASE)
                .getCollection(LockCollection.NAME)
                .insertMany(IntStream.range(0, LockCollection.BATCH_SIZE)
                        .mapToObj(i -> new Document("_id", "other:" + i).append("token", 1L))
                        .toList());
        try (MongoClient client = MongoClients.create(uri)) {
            MongoDatabase database = client.getDatabase(DATABASE).withTimeout(5, TimeUnit.SECONDS);
            List<CompletableFuture<Boolean>> workers = Stream.generate(() -> new Sweeper(
                            MongoDurabilityIT.withoutPeriodicProbes(client, database),
                            database,
                            failure -> MongoErrors.translate(failure, client.getClusterDescription()),
                            Wait.TIME,
                            INTERVAL))
                    .limit(3)
                    .map(sweeper -> Background.start(() -> lockAndSweep(uri, sweeper)))
                    .toList();
            try {
                switchToDeletedNames(servers, workers);
                for (Step fault : faults) {
                    fault.run();
                    switchToDeletedNames(servers, workers);
                    switchToDeletedNames(servers, workers);
                }
            } finally {
                stopped = true;
                workers.forEach(CompletableFuture::join);
            }
        }
    }

    /** Waits until a sweep has deleted most of the idle names, and then lets the workers use those names. */
    private void switchToDeletedNames(TestServers servers, List<CompletableFuture<Boolean>> workers) throws Exception {
        Document idle = Document.parse("{_id: /^holdfast:%d-/}".formatted((generation.get() + 1) % 2));
        int target = grants.size() + 50;
        Wait.until(
                "the workers lock, and idle names are deleted",
                () -> workers.stream().anyMatch(CompletableFuture::isDone)
                        || (grants.size() >= target
                                && servers.database(DATABASE)
                                                .getCollection(LockCollection.NAME)
                                                .countDocuments(idle)
                                        < NAMES / 2));
        generation.incrementAndGet();
    }

    private boolean lockAndSweep(String uri, Sweeper sweeper) throws InterruptedException {
        try (LockClient locks = LockProviders.open(uri + "&operation-timeout=1s")) {
            for (int i = 0; !stopped; i++) {
                String name = generation.get() % 2 + "-" + i % NAMES;
                long before = highest.getOrDefault(name, 0L);
                sweeper.sweepIfDue();
                try {
                    locks.tryAcquire(LockRequest.of(name).fixedLease(Duration.ofSeconds(2)))
                            .ifPresent(lease -> {
                                assertThat(lease.token()).as(name).isGreaterThan(before);
                                assertThat(grants.add(name + " " + lease.token()))
                                        .as("the token of %s is new", name)
                                        .isTrue();
                                highest.merge(name, lease.token(), Math::max);
                                lease.release();
                            });
                } catch (LockUnavailableException duringFault) {
                    // The next acquire tries again.
                }
            }
            return true;
        } finally {
            sweeper.close();
        }
    }
}
