package dev.holdfast.compatibility;

import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockProviders;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.tck.nodes.Node;
import dev.holdfast.lock.testing.Wait;
import dev.holdfast.shedlock.HoldfastLockProvider;
import java.time.Duration;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Runs the manual's scheduled job on three instances, through faults of every backend. */
@Tag("full")
@Timeout(300)
class RecipeTickIT {
    @ParameterizedTest
    @ValueSource(strings = {"redis", "redlock", "zookeeper", "etcd", "mysql", "mysql-named", "postgresql", "mongodb"})
    void eachJobRunsOnceThroughAStallAndARestart(String backend) throws Exception {
        try (Servers servers = Servers.start(backend);
                LockClient first = open(servers);
                LockClient second = open(servers);
                LockClient third = open(servers)) {
            List<Tick.Instance> instances = List.of(recipe(first), recipe(second), recipe(third));
            new Tick("no fault", instances).assertEachJobRanOnce();

            servers.nodes().forEach(Node::pause);
            Tick stalled = new Tick("stall", instances);
            Wait.pass(Duration.ofSeconds(5));
            servers.nodes().forEach(Node::resume);
            stalled.assertEachJobRanOnce();

            // Only one Redlock node restarts, because the restart guard outlasts the retries.
            Node server = servers.nodes().get(0);
            server.kill();
            Tick restarted = new Tick("restart", instances);
            Wait.pass(Duration.ofSeconds(2));
            server.restart();
            restarted.assertEachJobRanOnce();
        }
    }

    /** {@link ShedLockTickIT} covers the SQL servers. */
    @ParameterizedTest
    @ValueSource(strings = {"redis", "etcd", "mongodb"})
    void aKilledInstanceDoesNotBlockTheNextTick(String backend) throws Exception {
        try (Servers servers = Servers.start(backend);
                LockClient survivor = open(servers)) {
            KilledTickMain.assertTheNextTickRuns(
                    servers.uri(), List.of(Tick.shedLock(new HoldfastLockProvider(survivor), Duration.ofSeconds(25))));
        }
    }

    /** {@link ShedLockTickIT} covers the SQL servers. */
    @ParameterizedTest
    @ValueSource(strings = {"zookeeper", "etcd", "mongodb"})
    void aShedLockJobWithoutLockAtLeastForRunsOnceThroughAStall(String backend) throws Exception {
        try (Servers servers = Servers.start(backend);
                LockClient first = open(servers);
                LockClient second = open(servers);
                LockClient third = open(servers)) {
            List<Tick.Instance> instances = Stream.of(first, second, third)
                    .map(client -> Tick.shedLock(new HoldfastLockProvider(client), Duration.ZERO))
                    .toList();
            servers.nodes().forEach(Node::pause);
            Tick stalled = new Tick("stall", instances);
            Wait.pass(Duration.ofSeconds(5));
            servers.nodes().forEach(Node::resume);
            stalled.assertEachJobRanOnce();
        }
    }

    private static LockClient open(Servers servers) throws InterruptedException {
        LockClient client = LockProviders.open(Tick.stableUri(servers).replace("?max-lease=20s", ""));
        // A new Redlock node does not vote at once.
        client.run(LockRequest.of("ready").waitUpTo(Duration.ofMinutes(1)), lease -> {});
        return client;
    }

    private static Tick.Instance recipe(LockClient locks) {
        return job -> locks.tryRun(
                LockRequest.of(job)
                        .retryFor(Duration.ofSeconds(10))
                        .holdAtLeast(Duration.ofSeconds(30))
                        .maxHold(Duration.ofMinutes(50)),
                lease -> {});
    }
}
