package dev.holdfast.lock.bench;

import java.time.Duration;
import java.util.List;
import java.util.Map;

/** Measures one workload, with the peers taking turns. */
final class Rounds {
    static final int COUNT = 5;

    /** Runs the workload on one peer. */
    @FunctionalInterface
    interface Turn {
        Map<Metric, Double> run(Peer peer, Duration length) throws Exception;
    }

    private Rounds() {}

    /**
     * Warms up the JIT compiler, and then records the rounds. If any peer's throughput is {@linkplain Series#isStable()
     * unstable}, all peers repeat the rounds once, because only the figures of the same round are comparable.
     */
    static void measure(
            Workload workload, List<Peer> peers, Duration warmUp, Duration length, Results results, Turn turn)
            throws Exception {
        for (Peer peer : peers) {
            turn.run(peer, warmUp);
        }
        record(workload, peers, length, results, turn);
        if (!peers.stream()
                .allMatch(peer -> results.get(peer, workload, Metric.THROUGHPUT).isStable())) {
            System.err.println("        repeating the unstable workload " + workload.title);
            peers.forEach(peer -> results.discard(peer, workload));
            record(workload, peers, length, results, turn);
        }
    }

    private static void record(Workload workload, List<Peer> peers, Duration length, Results results, Turn turn)
            throws Exception {
        for (int round = 0; round < COUNT; round++) {
            for (Peer peer : peers) {
                results.add(peer, workload, turn.run(peer, length));
            }
        }
    }
}
