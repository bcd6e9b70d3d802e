package dev.holdfast.lock.bench;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.tck.nodes.Node;
import dev.holdfast.lock.testing.Wait;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.Lock;
import java.util.concurrent.locks.LockSupport;
import java.util.concurrent.locks.ReadWriteLock;
import java.util.concurrent.locks.ReentrantLock;
import java.util.concurrent.locks.ReentrantReadWriteLock;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests the measurement loop on the memory backend. */
class BenchTest {
    private static final Peer HOLDFAST = Peer.holdfast("Holdfast", Map.of());
    private static final Peer NO_LOCK = new Peer("no lock", servers -> new Peer.Client(name -> () -> {}, () -> {}));

    /** A suite without servers, whose operation counter rises by three with each read. */
    private static final class MemorySuite implements Suite, ServerStats {
        private final AtomicLong operations = new AtomicLong();

        @Override
        public String name() {
            return "memory";
        }

        @Override
        public List<Node> nodes() {
            return List.of();
        }

        @Override
        public ServerStats prepare(LockOptions servers) {
            return this;
        }

        @Override
        public Peer holdfast() {
            return HOLDFAST;
        }

        @Override
        public List<Peer> others(Workload workload) {
            return List.of(NO_LOCK);
        }

        @Override
        public List<Peer> readWriteLocks() {
            return List.of(NO_LOCK);
        }

        @Override
        public String description() {
            return "memory";
        }

        @Override
        public long operations() {
            return operations.addAndGet(3);
        }
    }

    @Test
    void measuresTheRoundsOfEachSelectedWorkload() throws Exception {
        try (Deployment deployment = Deployment.existing(new MemorySuite(), "memory://bench-test")) {
            Results results = new Bench(Duration.ofMillis(5), List.of(Workload.REQUEST)).measure(deployment);
            Series throughput = results.get(HOLDFAST, Workload.REQUEST, Metric.THROUGHPUT);
            assertThat(throughput.rounds()).hasSize(7);
            assertThat(throughput.max()).isPositive();
            assertThat(results.get(HOLDFAST, Workload.REQUEST, Metric.SERVER_OPERATIONS)
                            .min())
                    .isPositive()
                    .isLessThanOrEqualTo(3);
            assertThat(results.find(HOLDFAST, Workload.PODS, Metric.THROUGHPUT)).isEmpty();
        }
    }

    @Test
    void countsViolationsOnlyForALockThatDoesNotExclude() throws Exception {
        assertThat(violations(HOLDFAST, Workload.PODS)).isZero();
        assertThat(violations(NO_LOCK, Workload.PODS)).isPositive();
    }

    @Test
    void countsViolationsOnlyForASemaphoreThatAdmitsTooManyHolders() throws Exception {
        assertThat(violations(HOLDFAST, Workload.PERMITS)).isZero();

        Wait.until("the holders outnumber the permits", () -> violations(NO_LOCK, Workload.PERMITS) > 0);
    }

    @Test
    void holdfastClientTakesPermitsForTheSemaphoreWorkload() throws Exception {
        Peer.Client client = HOLDFAST.opener().open(LockOptions.parse("memory://bench-permits"));
        try (AutoCloseable resources = client.resources();
                Lease first = (Lease) client.semaphore().lock("pool");
                Lease second = (Lease) client.semaphore().lock("pool")) {
            assertThat(first.permit()).isPresent().isNotEqualTo(second.permit());
        }
    }

    @Test
    void countsAWriterBesideAReaderOrAWriterAsAViolation() throws Exception {
        assertThat(violations(HOLDFAST, Workload.READS)).isZero();
        Lock writers = new ReentrantLock();
        Peer.Client freeReaders = Peer.Client.readWrite(name -> () -> {}, name -> Peer.acquire(writers), () -> {});
        Wait.until(
                "a writer meets a reader", () -> violations(new Peer("", servers -> freeReaders), Workload.READS) > 0);
        // The lock has the two roles reversed, so only writers overlap.
        ReadWriteLock lock = new ReentrantReadWriteLock();
        Peer.Client freeWriters = Peer.Client.readWrite(
                name -> Peer.acquire(lock.writeLock()), name -> Peer.acquire(lock.readLock()), () -> {});
        Wait.until("two writers meet", () -> violations(new Peer("", servers -> freeWriters), Workload.READS) > 0);
    }

    @Test
    void holdfastClientReadsWithSharedLeases() throws Exception {
        Peer.Client client = HOLDFAST.opener().open(LockOptions.parse("memory://bench-reads"));
        try (AutoCloseable resources = client.resources();
                Lease reader = (Lease) client.reader().lock("catalog")) {
            assertThat(reader.isShared()).isTrue();
        }
    }

    @Test
    void aWriterThatStillWaitsAtTheEndCounts() {
        long milli = 1_000_000;
        CallLog log = new CallLog();
        log.add(false, -9_000 * milli, -milli, 0);
        log.add(false, 0, milli, milli);
        log.add(false, 10 * milli, 510 * milli, 510 * milli);
        log.add(false, 101 * milli, 9_000 * milli, 9_000 * milli);
        LongStream.rangeClosed(1, 200).forEach(wait -> log.add(true, 0, wait * milli, (wait + 2) * milli));

        assertThat(log.metrics(0, 100 * milli))
                .containsEntry(Metric.WRITER_P99, 500.0)
                .containsEntry(Metric.READER_P99, 198.0)
                .containsEntry(Metric.WAIT_P50, 100.0)
                .containsEntry(Metric.CALL_P50, 102.0);
    }

    @Test
    void reportHasATableOfTheReadWriteLocks(@TempDir Path directory) throws Exception {
        try (Deployment deployment = Deployment.existing(new MemorySuite(), "memory://bench-test")) {
            Results results = new Results();
            results.add(
                    HOLDFAST,
                    Workload.READS,
                    Map.of(Metric.THROUGHPUT, 900.0, Metric.WRITER_P99, 70.0, Metric.READER_P99, 60.0));
            results.add(NO_LOCK, Workload.READS, Map.of(Metric.THROUGHPUT, 1800.0));
            new Report(results, List.of(deployment), List.of(Workload.READS))
                    .write(directory.resolve("benchmarks.md"), directory.resolve("chart.svg"));
            assertThat(directory.resolve("benchmarks.md"))
                    .content()
                    .containsSubsequence(
                            "(reads)",
                            "writer p99 ms",
                            "| **Holdfast** |  | 900 | 70.0 | 60.0 |",
                            "| no lock | 0.50 | 1,800 |");
        }
    }

    private static int violations(Peer peer, Workload workload) throws Exception {
        try (Deployment deployment = Deployment.existing(new MemorySuite(), "memory://bench-test")) {
            LoadRun run = new LoadRun(workload, 0);
            run.measure(deployment.clients(peer, workload), deployment.stats(), Duration.ofMillis(200));
            return run.violations();
        }
    }

    @Test
    void runLastsUntilSlowCallersHaveBeenGranted() throws Exception {
        Peer.Client slow = new Peer.Client(
                name -> {
                    LockSupport.parkNanos(Duration.ofMillis(200).toNanos());
                    return () -> {};
                },
                () -> {});
        Map<Metric, Double> metrics =
                new LoadRun(Workload.KEYS, 0).measure(List.of(slow), new MemorySuite(), Duration.ofMillis(3));
        assertThat(metrics.get(Metric.THROUGHPUT)).isPositive();
        assertThat(metrics.get(Metric.CPU)).isFinite();
    }

    @Test
    void aStalledLockDelaysTheCallsThatNoThreadHasStarted() throws Exception {
        AtomicLong calls = new AtomicLong();
        Peer.Client stalled = new Peer.Client(
                name -> {
                    calls.incrementAndGet();
                    Threads.sleep(2_000);
                    return () -> {};
                },
                () -> {});

        // A thread's second call arrives about 1.3 s after its first, so it starts 0.7 s late.
        Map<Metric, Double> metrics =
                new LoadRun(Workload.BUSY, 0).measure(List.of(stalled), new MemorySuite(), Duration.ofMillis(1_500));

        assertThat(calls).hasValue(90);
        assertThat(metrics.get(Metric.WAIT_P99)).isGreaterThan(2_300);
    }

    @Test
    void theProxyDelaysRequestsAndForwardsTheEndOfAConnection() throws Exception {
        try (ServerSocket listener = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
            NetworkDelay.Proxy proxy =
                    NetworkDelay.start(List.of((InetSocketAddress) listener.getLocalSocketAddress()));
            try (Socket client = new Socket(
                    InetAddress.getLoopbackAddress(), proxy.addresses().get(0).getPort())) {
                try (Socket server = listener.accept()) {
                    for (int message = 0; message < 50; message++) {
                        long start = System.nanoTime();
                        client.getOutputStream().write(message);
                        server.getOutputStream().write(server.getInputStream().read());
                        assertThat(client.getInputStream().read()).isEqualTo(message);
                        assertThat(Duration.ofNanos(System.nanoTime() - start)).isGreaterThan(Duration.ofMillis(1));
                    }
                }
                assertThat(client.getInputStream().read()).isEqualTo(-1);
            } finally {
                proxy.process().destroy();
            }
        }
    }
}
