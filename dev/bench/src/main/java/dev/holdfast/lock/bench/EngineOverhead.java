package dev.holdfast.lock.bench;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockProviders;
import dev.holdfast.lock.LockRequest;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import org.openjdk.jmh.annotations.Benchmark;
import org.openjdk.jmh.annotations.BenchmarkMode;
import org.openjdk.jmh.annotations.Mode;
import org.openjdk.jmh.annotations.OutputTimeUnit;
import org.openjdk.jmh.annotations.Param;
import org.openjdk.jmh.annotations.Scope;
import org.openjdk.jmh.annotations.Setup;
import org.openjdk.jmh.annotations.State;
import org.openjdk.jmh.annotations.TearDown;
import org.openjdk.jmh.infra.BenchmarkParams;
import org.openjdk.jmh.profile.GCProfiler;
import org.openjdk.jmh.results.IterationResult;
import org.openjdk.jmh.results.RunResult;
import org.openjdk.jmh.runner.Runner;
import org.openjdk.jmh.runner.RunnerException;
import org.openjdk.jmh.runner.options.OptionsBuilder;
import org.openjdk.jmh.runner.options.TimeValue;
import org.openjdk.jmh.runner.options.VerboseMode;

/** Measures the time and allocation of one acquire and release on the memory backend, with JMH. */
@SuppressWarnings("NullAway.Init") // JMH calls open() first.
@State(Scope.Benchmark)
@BenchmarkMode(Mode.AverageTime)
@OutputTimeUnit(TimeUnit.NANOSECONDS)
public class EngineOverhead {
    static final String NAME = "memory";

    private static final Peer FAIR = Peer.holdfast("Holdfast, `fair=true`", Map.of());
    private static final Peer UNFAIR = Peer.holdfast("Holdfast, `fair=false`", Map.of());
    static final List<Peer> PEERS = List.of(FAIR, UNFAIR);

    /** The memory backend's {@code fair} option. */
    @Param({"true", "false"})
    public String fair = "true";

    private final LockRequest[] requests = new LockRequest[16];
    private LockClient client;
    private int next;

    /** Opens the client. */
    @Setup
    public void open() {
        client = LockProviders.open("memory://bench?fair=" + fair);
        for (int i = 0; i < requests.length; i++) {
            requests[i] = LockRequest.of("name-" + i);
        }
    }

    /** Closes the client. */
    @TearDown
    public void close() {
        client.close();
    }

    /** Acquires and releases one of sixteen free locks. */
    @Benchmark
    public long acquireAndRelease() throws InterruptedException {
        try (Lease lease = client.acquire(requests[next++ & 15])) {
            return lease.token();
        }
    }

    /** Runs the benchmark in a separate JVM. */
    static void measure(Duration duration, Results results) throws RunnerException {
        var runs = new Runner(new OptionsBuilder()
                        .include("^" + EngineOverhead.class.getName().replace(".", "\\.") + "\\.")
                        .addProfiler(GCProfiler.class)
                        .forks(1)
                        .warmupIterations(8)
                        // A shorter warm-up would measure the JIT compiler.
                        .warmupTime(TimeValue.seconds(1))
                        .measurementIterations(5)
                        .measurementTime(TimeValue.nanoseconds(duration.toNanos()))
                        .verbosity(VerboseMode.SILENT)
                        .build())
                .run();
        for (RunResult run : runs) {
            BenchmarkParams params = run.getParams();
            Peer peer = Boolean.parseBoolean(params.getParam("fair")) ? FAIR : UNFAIR;
            for (IterationResult round :
                    run.getBenchmarkResults().iterator().next().getIterationResults()) {
                results.add(
                        peer,
                        null,
                        Map.of(
                                Metric.NANOS,
                                round.getPrimaryResult().getScore(),
                                Metric.ALLOCATED,
                                Objects.requireNonNull(
                                                round.getSecondaryResults().get("gc.alloc.rate.norm"))
                                        .getScore()));
            }
        }
    }
}
