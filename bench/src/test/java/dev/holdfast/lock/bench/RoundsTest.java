package dev.holdfast.lock.bench;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.stream.DoubleStream;
import org.junit.jupiter.api.Test;

/** Tests when a workload is repeated. */
class RoundsTest {
    private static final Peer STEADY = Peer.holdfast("steady", Map.of());
    private static final Peer VARYING = Peer.holdfast("varying", Map.of());

    private final Results results = new Results();
    private double steadyTurns;

    @Test
    void aRangeOfAFactorOfTwoIsKeptAndTheWarmUpIsIgnored() throws Exception {
        measure(1, 10, 20, 15, 15, 15);
        assertThat(throughput(VARYING)).isEqualTo(Series.of(10, 20, 15, 15, 15));
    }

    @Test
    void allPeersRepeatAWorkloadThatWasUnstableForOne() throws Exception {
        measure(1, 10, 21, 15, 15, 15, 16, 17, 16, 17, 16);
        assertThat(throughput(VARYING)).isEqualTo(Series.of(16, 17, 16, 17, 16));
        assertThat(throughput(STEADY)).isEqualTo(Series.of(106, 107, 108, 109, 110));
    }

    @Test
    void aWorkloadThatStaysUnstableIsMarked() throws Exception {
        measure(1, 10, 21, 15, 15, 15, 10, 90, 15, 15, 15);
        assertThat(Report.cell(Metric.THROUGHPUT, throughput(VARYING))).isEqualTo("15.0 [10.0–90.0] *unstable*");
        assertThat(Report.cell(Metric.THROUGHPUT, throughput(STEADY))).isEqualTo("108 [106–110]");
    }

    /** Measures two peers; the values are the throughputs of the second, starting with its warm-up. */
    private void measure(double... values) throws Exception {
        Iterator<Double> varying = DoubleStream.of(values).iterator();
        Rounds.measure(
                Workload.FEW,
                List.of(STEADY, VARYING),
                Duration.ZERO,
                Duration.ZERO,
                results,
                (peer, length) ->
                        Map.of(Metric.THROUGHPUT, peer.equals(STEADY) ? 100 + steadyTurns++ : varying.next()));
    }

    private Series throughput(Peer peer) {
        return results.get(peer, Workload.FEW, Metric.THROUGHPUT);
    }
}
