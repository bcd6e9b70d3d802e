package dev.holdfast.lock.bench;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockException;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.LockProviders;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.tck.internal.fixture.TestClock;
import dev.holdfast.lock.tck.internal.trial.OverloadTrial;
import dev.holdfast.lock.tck.nodes.LinkRoute;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.function.BooleanSupplier;
import org.redisson.Redisson;
import org.redisson.api.RLock;
import org.redisson.api.RedissonClient;
import org.redisson.client.RedisException;
import org.redisson.config.Config;

/** Runs the TCK's {@link OverloadTrial} with default settings, for one client and for four that share the capacity. */
final class OverloadRecovery {
    static final String NAME = "overload";

    static final List<Metric> METRICS = List.of(
            Metric.RECOVERED_ALONE,
            Metric.LAST_FAILURE_ALONE,
            Metric.LOST_ALONE,
            Metric.RECOVERED_SHARED,
            Metric.LAST_FAILURE_SHARED,
            Metric.LOST_SHARED);

    private static final int HELD_PER_CLIENT = 3;

    private OverloadRecovery() {}

    private interface Client extends AutoCloseable {
        /** Acquires and releases a lock without a wait, and returns whether it was granted. */
        boolean call(String name) throws InterruptedException;

        /** Acquires a lock, and returns whether it is still held. */
        BooleanSupplier hold(String name);

        @Override
        void close();
    }

    /** Measures all backends side by side, because the route's rate and not the machine limits them. */
    static void measure(List<Deployment> deployments, Results results) throws Exception {
        measure(deployments, 1, METRICS.subList(0, 3), results);
        measure(deployments, 4, METRICS.subList(3, 6), results);
    }

    private static void measure(List<Deployment> deployments, int clients, List<Metric> metrics, Results results)
            throws Exception {
        List<CompletableFuture<Void>> trials = new ArrayList<>();
        for (Deployment deployment : deployments) {
            for (Peer peer : deployment.suite().overloaded()) {
                trials.add(Threads.start(() -> {
                    Map<Metric, Double> round = measure(LockOptions.parse(deployment.uri()), peer, clients, metrics);
                    synchronized (results) {
                        results.add(peer, null, round);
                    }
                }));
            }
        }
        Threads.join(trials);
    }

    private static Map<Metric, Double> measure(LockOptions servers, Peer peer, int count, List<Metric> metrics)
            throws InterruptedException {
        List<InetSocketAddress> hosts = servers.hosts(0).stream()
                .map(host -> new InetSocketAddress(host.getHostString(), host.getPort()))
                .toList();
        String prefix = UUID.randomUUID() + "-";
        List<Client> clients = new ArrayList<>();
        // The clients find their own provider, so the route's is not used.
        try (LinkRoute route =
                LinkRoute.toServers(LockProviders.all().get(0), hosts, proxies -> Peer.withHosts(servers, proxies))) {
            try {
                List<BooleanSupplier> held = new ArrayList<>();
                while (clients.size() < count) {
                    Client client = peer.isHoldfast() ? holdfast(route.options(), peer) : redisson(route.options());
                    clients.add(client);
                    for (int i = 0; i < HELD_PER_CLIENT; i++) {
                        held.add(client.hold(prefix + "held-" + held.size()));
                    }
                }
                OverloadTrial trial = new OverloadTrial(
                        TestClock.real(),
                        route,
                        call -> clients.get(call % count).call(prefix + call));
                OverloadTrial.Result result = trial.run(trial.measureCapacity());
                route.mend();
                long lost = held.stream().filter(lease -> !lease.getAsBoolean()).count();
                return Map.of(
                        metrics.get(0), result.percentAfterRecovery(),
                        metrics.get(1), result.secondsToLastFailure(),
                        metrics.get(2), (double) lost);
            } finally {
                clients.forEach(Client::close);
            }
        }
    }

    private static Client holdfast(LockOptions.Builder options, Peer peer) {
        // The other options of the benchmarks shorten the lease.
        peer.options().keySet().stream()
                .filter("lease-table"::equals)
                .forEach(mode -> options.option(mode, peer.options().getOrDefault(mode, "")));
        LockClient locks =
                LockProviders.open(options.option("close-timeout", "0s").build());
        return new Client() {
            @Override
            public boolean call(String name) throws InterruptedException {
                try {
                    return locks.tryRun(LockRequest.of(name), lease -> {});
                } catch (LockException e) {
                    return false;
                }
            }

            @Override
            public BooleanSupplier hold(String name) {
                Lease lease = locks.acquireAsync(LockRequest.of(name).waitUpTo(Duration.ofMinutes(1)))
                        .join();
                return lease::isHeld;
            }

            @Override
            public void close() {
                locks.close();
            }
        };
    }

    private static Client redisson(LockOptions.Builder options) {
        Config config = new Config();
        config.useSingleServer()
                .setAddress(
                        "redis://" + LockOptions.show(options.build().hosts(0).get(0)));
        RedissonClient redisson = Redisson.create(config);
        return new Client() {
            @Override
            public boolean call(String name) {
                RLock lock = redisson.getLock(name);
                boolean granted = false;
                try {
                    granted = lock.tryLock();
                    if (granted) {
                        lock.unlock();
                    }
                } catch (RedisException | IllegalMonitorStateException e) {
                    // As with Holdfast, a release that fails does not fail the call.
                }
                return granted;
            }

            @Override
            public BooleanSupplier hold(String name) {
                RLock lock = redisson.getLock(name);
                lock.lockAsync().toCompletableFuture().join();
                return lock::isLocked;
            }

            @Override
            public void close() {
                redisson.shutdown();
            }
        };
    }
}
