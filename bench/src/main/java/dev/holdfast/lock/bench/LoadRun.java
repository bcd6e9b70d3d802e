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
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.LongAdder;
import java.util.concurrent.locks.LockSupport;

/** Runs one workload on one peer: a warm-up, then a measured interval. */
final class LoadRun {
    private static final int REUSED_NAMES = 16;
    private static final int MAX_SAMPLES = 1 << 20;

    private final Workload workload;
    private final String lockName;
    private final AtomicInteger holders = new AtomicInteger();
    private final AtomicInteger readers = new AtomicInteger();
    private final ReadWriteLog waits = new ReadWriteLog();
    private final AtomicInteger violations = new AtomicInteger();
    private final AtomicInteger grants = new AtomicInteger();
    private final LongAdder allGrants = new LongAdder();
    private final long[] latencies = new long[MAX_SAMPLES];
    private final long[] grantsPerThread;
    private volatile boolean measuring;
    private volatile boolean stopped;

    /** Creates a run whose lock names start with {@code lockName}, which no other run may use. */
    LoadRun(Workload workload, String lockName) {
        this.workload = workload;
        this.lockName = lockName;
        this.grantsPerThread = new long[workload.threads()];
    }

    /**
     * Warms up for a third of {@code duration}, then measures for {@code duration}. Without contention, each phase
     * also lasts until there has been a grant per thread, so that a long queue of callers is measured in its steady
     * state.
     */
    Map<Metric, Double> measure(List<Peer.Client> clients, ServerStats server, Duration duration) throws Exception {
        List<CompletableFuture<Void>> threads = startThreads(clients);
        runPhase(duration.dividedBy(3), threads);

        long operationsBefore = server.operations();
        long cpuBefore = cpuNanos();
        long start = System.nanoTime();
        measuring = true;
        runPhase(duration, threads);
        measuring = false;
        long end = System.nanoTime();
        long cpu = cpuNanos() - cpuBefore;
        long operations = server.operations() - operationsBefore;
        stopped = true;
        Threads.join(threads);
        return metrics(start, end, cpu, operations);
    }

    /** Returns the locks per second from the first call on. */
    double throughputWithoutWarmUp(List<Peer.Client> clients, Duration duration) throws Exception {
        long start = System.nanoTime();
        List<CompletableFuture<Void>> threads = startThreads(clients);
        runPhase(duration, threads);
        double throughput = allGrants.sum() * 1e9 / (System.nanoTime() - start);
        stopped = true;
        Threads.join(threads);
        return throughput;
    }

    private List<CompletableFuture<Void>> startThreads(List<Peer.Client> clients) throws ReflectiveOperationException {
        List<CompletableFuture<Void>> threads = new ArrayList<>();
        CountDownLatch allStarted = new CountDownLatch(1);
        for (int i = 0; i < workload.threads(); i++) {
            int thread = i;
            threads.add(Threads.start(workload == Workload.KEYS_TIMES_TEN, () -> {
                allStarted.await();
                loop(clients.get(thread % clients.size()), thread);
            }));
        }
        allStarted.countDown();
        return threads;
    }

    private void runPhase(Duration duration, List<CompletableFuture<Void>> threads) {
        long grantsNeeded = allGrants.sum() + (workload.names == Workload.Names.SHARED ? 0 : threads.size());
        LockSupport.parkNanos(duration.toNanos());
        // A thread ends early only if it has failed.
        while (allGrants.sum() < grantsNeeded && threads.stream().noneMatch(CompletableFuture::isDone)) {
            LockSupport.parkNanos(duration.toNanos() / 10);
        }
    }

    /** Returns how often a thread was granted the common lock or a permit beside a conflicting holder. */
    int violations() {
        return violations.get();
    }

    private void loop(Peer.Client client, int thread) throws Exception {
        Peer.Locker locker = switch (workload) {
            case PERMITS -> client.semaphore();
            case GROUP -> client.group();
            default -> client.locker();
        };
        // Every peer gets the same sequence of reads and writes.
        SplittableRandom random = new SplittableRandom(thread);
        for (long call = 0; !stopped; call++) {
            boolean reads = workload == Workload.READS && random.nextInt(100) < Workload.READ_PERCENT;
            String name = switch (workload.names) {
                case UNIQUE -> lockName + "-" + thread + "-" + call;
                case REUSED -> lockName + "-" + call % REUSED_NAMES;
                case SHARED -> lockName;
            };
            long start = System.nanoTime();
            try (AutoCloseable lock = (reads ? client.reader() : locker).lock(name)) {
                allGrants.increment();
                if (measuring) {
                    latencies[grants.getAndIncrement() % MAX_SAMPLES] = System.nanoTime() - start;
                    grantsPerThread[thread]++;
                }
                if (workload == Workload.READS) {
                    waits.add(reads, start, System.nanoTime());
                }
                if (workload.names == Workload.Names.SHARED) {
                    hold(reads);
                } else if (workload.holdMillis() > 0) {
                    work();
                }
            }
        }
    }

    /** A thread counts itself before it looks for others, so at least one of two conflicting holders sees the other. */
    private void hold(boolean reads) {
        AtomicInteger own = reads ? readers : holders;
        int count = own.incrementAndGet();
        if (reads ? holders.get() > 0 : (count > workload.permits() || readers.get() > 0)) {
            violations.incrementAndGet();
        }
        work();
        own.decrementAndGet();
    }

    private void work() {
        // A lock library may leave an unpark pending that ends the first park at once.
        long end = System.nanoTime() + TimeUnit.MILLISECONDS.toNanos(workload.holdMillis());
        for (long left; (left = end - System.nanoTime()) > 0; ) {
            LockSupport.parkNanos(left);
        }
    }

    private Map<Metric, Double> metrics(long startNanos, long endNanos, long cpuNanos, long operations) {
        double seconds = (endNanos - startNanos) / 1e9;
        int count = grants.get();
        Map<Metric, Double> metrics = new EnumMap<>(Metric.class);
        metrics.put(Metric.THROUGHPUT, count / seconds);
        if (workload == Workload.READS) {
            metrics.putAll(waits.metrics(startNanos, endNanos));
        } else if (workload == Workload.PERMITS) {
            metrics.put(Metric.PERMITS_IN_USE, count / seconds * workload.holdMillis() / 1e3);
        } else if (workload.roundTripMillis > 0) {
            metrics.put(Metric.PERCENT_OF_LIMIT, 100 * count / seconds / workload.throughputLimit());
        }
        long[] sorted = Arrays.copyOf(latencies, Math.min(count, MAX_SAMPLES));
        Arrays.sort(sorted);
        metrics.put(Metric.ACQUIRE_P50, percentileMillis(sorted, 0.5));
        metrics.put(Metric.ACQUIRE_P99, percentileMillis(sorted, 0.99));
        metrics.put(Metric.CPU, cpuNanos / 1e3 / count);
        metrics.put(Metric.SERVER_OPERATIONS, (double) operations / count);
        if (workload.names == Workload.Names.SHARED) {
            LongSummaryStatistics perThread = Arrays.stream(grantsPerThread).summaryStatistics();
            metrics.put(Metric.FAIRNESS, (double) perThread.getMin() / perThread.getMax());
        }
        return metrics;
    }

    private static double percentileMillis(long[] sorted, double fraction) {
        return sorted.length == 0 ? Double.NaN : sorted[(int) (fraction * (sorted.length - 1))] / 1e6;
    }

    private static long cpuNanos() {
        return ManagementFactory.getPlatformMXBean(OperatingSystemMXBean.class).getProcessCpuTime();
    }
}
