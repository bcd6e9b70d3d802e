package dev.holdfast.lock.bench;

import java.lang.management.ManagementFactory;
import java.lang.ref.Reference;
import java.time.Duration;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.LockSupport;

/** Measures the heap, threads, connections and renewal load of a client that holds many locks. */
final class HeldLocks {
    static final int LOCKS = 5_000;

    private static final int CALLERS = 64;

    /** Two renewal rounds, each a third of the lease. */
    private static final Duration OBSERVED = Peer.LEASE.multipliedBy(2).dividedBy(3);

    private HeldLocks() {}

    static void measure(Deployment deployment, Results results) throws Exception {
        Peer peer = deployment.suite().holdfast();
        Set<String> connectionsBefore = deployment.connections().orElse(Set.of());
        Set<Thread> threadsBefore = Thread.getAllStackTraces().keySet();
        long heapBefore = usedHeap();
        Peer.Client client = deployment.openClient(peer);
        AutoCloseable[] leases = new AutoCloseable[LOCKS];
        try {
            acquireAll(client, leases);
            long operationsBefore = deployment.stats().operations();
            LockSupport.parkNanos(OBSERVED.toNanos());
            long operations = deployment.stats().operations() - operationsBefore;

            Map<Metric, Double> metrics = new EnumMap<>(Metric.class);
            metrics.put(Metric.RENEWAL_LOAD, operations * 1e9 / OBSERVED.toNanos());
            metrics.put(Metric.HEAP, (double) (usedHeap() - heapBefore) / LOCKS);
            metrics.put(Metric.THREADS, (double) Thread.getAllStackTraces().keySet().stream()
                    .filter(thread -> !threadsBefore.contains(thread))
                    .count());
            deployment
                    .connections()
                    .ifPresent(now -> metrics.put(Metric.CONNECTIONS, (double) now.stream()
                            .filter(local -> !connectionsBefore.contains(local))
                            .count()));
            results.add(peer, null, metrics);
        } finally {
            // The client would release leases that become garbage.
            Reference.reachabilityFence(leases);
            client.close();
        }
    }

    private static void acquireAll(Peer.Client client, AutoCloseable[] leases) throws Exception {
        AtomicInteger next = new AtomicInteger();
        List<CompletableFuture<Void>> callers = new ArrayList<>();
        for (int i = 0; i < CALLERS; i++) {
            callers.add(Threads.start(() -> {
                for (int n; (n = next.getAndIncrement()) < LOCKS; ) {
                    leases[n] = client.lock("held-" + n);
                }
            }));
        }
        Threads.join(callers);
    }

    /** Returns the minimum of several samples, because renewals allocate in the background. */
    private static long usedHeap() {
        long min = Long.MAX_VALUE;
        for (int sample = 0; sample < 5; sample++) {
            LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(100));
            System.gc();
            min = Math.min(
                    min,
                    ManagementFactory.getMemoryMXBean().getHeapMemoryUsage().getUsed());
        }
        return min;
    }
}
