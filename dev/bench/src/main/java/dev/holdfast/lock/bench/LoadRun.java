package dev.holdfast.lock.bench;

import com.sun.management.OperatingSystemMXBean;
import java.lang.management.ManagementFactory;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.EnumMap;
import java.util.List;
import java.util.LongSummaryStatistics;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.LongAdder;
import java.util.concurrent.locks.LockSupport;

/** Runs one turn of a workload on one peer: a lead-in, then a measured interval. */
final class LoadRun {
    private static final int REUSED_NAMES = 4;

    private final Workload workload;
    private final int seed;
    private final String lockName = "bench-" + Long.toString(System.nanoTime(), Character.MAX_RADIX);
    private final AtomicInteger holders = new AtomicInteger();
    private final AtomicInteger readers = new AtomicInteger();
    private final CallLog calls = new CallLog();
    private final AtomicInteger violations = new AtomicInteger();
    private final LongAdder allGrants = new LongAdder();
    private final long[] grantsPerThread;
    private volatile boolean measuring;
    private volatile boolean stopped;

    /** Creates a run on new lock names. The seed determines the arrival times, and which calls read. */
    LoadRun(Workload workload, int seed) {
        this.workload = workload;
        this.seed = seed;
        this.grantsPerThread = new long[workload.threads];
    }

    /**
     * Runs for a fifth of {@code duration}, then measures for {@code duration}. Without contention, each phase
     * also lasts until there has been a grant per thread, so that a long queue of callers is measured in its steady
     * state.
     */
    Map<Metric, Double> measure(List<Peer.Client> clients, ServerStats server, Duration duration) throws Exception {
        Duration leadIn = duration.dividedBy(5);
        // Reading the counter takes some servers many milliseconds, so no call may be running.
        long operationsBefore = server.operations();
        List<CompletableFuture<Void>> threads = startThreads(clients, leadIn.plus(duration));
        runPhase(leadIn, threads);

        long cpuBefore = cpuNanos();
        long compilerBefore = compilerMillis();
        long start = System.nanoTime();
        measuring = true;
        runPhase(duration, threads);
        measuring = false;
        long end = System.nanoTime();
        long cpu = cpuNanos() - cpuBefore;
        long compiler = compilerMillis() - compilerBefore;
        stopped = true;
        Threads.join(threads);

        double millis = (end - start) / 1e6;
        LongSummaryStatistics grants = Arrays.stream(grantsPerThread).summaryStatistics();
        Map<Metric, Double> metrics = new EnumMap<>(calls.metrics(start, end));
        metrics.put(Metric.THROUGHPUT, grants.getSum() * 1e3 / millis);
        metrics.put(Metric.PERMITS_IN_USE, grants.getSum() / millis * workload.holdMillis);
        metrics.put(Metric.FAIRNESS, (double) grants.getMin() / grants.getMax());
        metrics.put(Metric.CPU, cpu / 1e3 / grants.getSum());
        metrics.put(Metric.COMPILER, 100 * compiler / millis);
        metrics.put(Metric.SERVER_OPERATIONS, (double) (server.operations() - operationsBefore) / allGrants.sum());
        return metrics;
    }

    /** Returns the locks per second from the first call on. */
    double throughputWithoutWarmUp(List<Peer.Client> clients, Duration duration) throws Exception {
        long start = System.nanoTime();
        List<CompletableFuture<Void>> threads = startThreads(clients, duration);
        runPhase(duration, threads);
        double throughput = allGrants.sum() * 1e9 / (System.nanoTime() - start);
        stopped = true;
        Threads.join(threads);
        return throughput;
    }

    private List<CompletableFuture<Void>> startThreads(List<Peer.Client> clients, Duration duration) {
        List<CompletableFuture<Void>> threads = new ArrayList<>();
        CompletableFuture<Long> start = new CompletableFuture<>();
        long count = duration.toMillis() * Workload.ARRIVALS_PER_SECOND / 1000;
        long[] arrivals = new SplittableRandom(seed)
                .longs(count, 0, duration.toNanos())
                .sorted()
                .toArray();
        for (int i = 0; i < workload.threads; i++) {
            int thread = i;
            Peer.Client client = clients.get(thread % clients.size());
            threads.add(Threads.start(() -> {
                long startNanos = start.get();
                if (workload == Workload.BUSY) {
                    serve(client, thread, startNanos, arrivals);
                } else {
                    loop(client, thread);
                }
            }));
        }
        start.complete(System.nanoTime());
        return threads;
    }

    private void runPhase(Duration duration, List<CompletableFuture<Void>> threads) {
        long grantsNeeded = allGrants.sum() + (workload.names == Workload.Names.SHARED ? 0 : threads.size());
        Threads.sleepUntil(System.nanoTime() + duration.toNanos());
        // A thread ends early only if it has failed.
        while (allGrants.sum() < grantsNeeded && threads.stream().noneMatch(CompletableFuture::isDone)) {
            LockSupport.parkNanos(duration.toNanos() / 10);
        }
    }

    /** Returns how often a thread was granted the common lock or a permit beside a conflicting holder. */
    int violations() {
        return violations.get();
    }

    /** Serves the thread's share of the arrivals. A call that starts late still waits from its arrival. */
    private void serve(Peer.Client client, int thread, long startNanos, long[] arrivals) throws Exception {
        for (int i = thread; i < arrivals.length; i += workload.threads) {
            Threads.sleepUntil(startNanos + arrivals[i]);
            call(client, thread, lockName, false, startNanos + arrivals[i]);
        }
    }

    private void loop(Peer.Client client, int thread) throws Exception {
        SplittableRandom random = new SplittableRandom((long) seed * workload.threads + thread);
        for (long call = 0; !stopped; call++) {
            boolean reads = workload == Workload.READS && random.nextInt(100) < Workload.READ_PERCENT;
            String name = switch (workload.names) {
                case UNIQUE -> lockName + "-" + thread + "-" + call;
                case REUSED -> lockName + "-" + call % REUSED_NAMES;
                case SHARED -> lockName;
            };
            call(client, thread, name, reads, System.nanoTime());
            Threads.sleep(workload.pauseMillis());
        }
    }

    private void call(Peer.Client client, int thread, String name, boolean reads, long arrivalNanos) throws Exception {
        Peer.Locker locker = switch (workload) {
            case PERMITS -> client.semaphore();
            case GROUP -> client.group();
            default -> reads ? client.reader() : client.locker();
        };
        long grantNanos;
        try (AutoCloseable lock = locker.lock(name)) {
            grantNanos = System.nanoTime();
            allGrants.increment();
            if (measuring) {
                grantsPerThread[thread]++;
            }
            if (workload.names == Workload.Names.SHARED) {
                hold(reads);
            }
        }
        calls.add(reads, arrivalNanos, grantNanos, System.nanoTime());
    }

    /** A thread counts itself before it looks for others, so at least one of two conflicting holders sees the other. */
    private void hold(boolean reads) {
        AtomicInteger own = reads ? readers : holders;
        int count = own.incrementAndGet();
        if (reads ? holders.get() > 0 : (count > workload.permits() || readers.get() > 0)) {
            violations.incrementAndGet();
        }
        Threads.sleep(workload.holdMillis);
        own.decrementAndGet();
    }

    private static long cpuNanos() {
        return ManagementFactory.getPlatformMXBean(OperatingSystemMXBean.class).getProcessCpuTime();
    }

    private static long compilerMillis() {
        return ManagementFactory.getCompilationMXBean().getTotalCompilationTime();
    }
}
