package dev.holdfast.lock.bench;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.stream.DoubleStream;
import org.junit.jupiter.api.Test;

/** Tests the warm-up and the order of the turns. */
class RoundsTest {
    private static final Peer WARM = Peer.holdfast("warm", Map.of());
    private static final Peer COLD = Peer.holdfast("cold", Map.of());

    private final Results results = new Results();
    private double turns;

    @Test
    void eachPeerWarmsUpUntilTheCompilerIsQuietAndThenTheOrderAlternates() throws Exception {
        measure(DoubleStream.iterate(60, percent -> percent / 2));

        assertThat(results.get(WARM, Workload.PODS, Metric.THROUGHPUT)).isEqualTo(Series.of(5, 8, 9, 12, 13));
        assertThat(results.get(COLD, Workload.PODS, Metric.THROUGHPUT)).isEqualTo(Series.of(6, 7, 10, 11, 14));
    }

    @Test
    void theWarmUpEndsEvenIfTheCompilerStaysBusy() throws Exception {
        measure(DoubleStream.generate(() -> 90).limit(50));

        assertThat(results.get(COLD, Workload.PODS, Metric.COMPILER)).hasToString("90.0");
    }

    /** Reports the number of each turn as its throughput. The values are the compiler's shares of the cold peer's turns. */
    private void measure(DoubleStream values) throws Exception {
        Iterator<Double> compiler = values.iterator();
        Rounds.measure(
                Workload.PODS,
                List.of(WARM, COLD),
                Duration.ZERO,
                results,
                (workload, peer, seed, length) ->
                        Map.of(Metric.THROUGHPUT, turns++, Metric.COMPILER, peer.equals(WARM) ? 0 : compiler.next()));
    }
}
