package dev.holdfast.lock.bench;

import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Objects;

/** Measures one workload, with the peers taking turns. */
final class Rounds {
    /** A peer is warm when the JIT compiler works for less than this percentage of its turn. */
    private static final double QUIET_COMPILER = 15;

    private static final int WARM_UP_TURN_LENGTH = 3;

    /** The limit of one stage: a minute for each peer, or less in a quick run. */
    private static final int MAX_WARM_UP_TURNS = 33;

    /** Runs a workload on one peer. All peers of a round get the same seed. */
    @FunctionalInterface
    interface Turn {
        Map<Metric, Double> run(Workload workload, Peer peer, int seed, Duration length) throws Exception;
    }

    private Rounds() {}

    /** Warms up the JIT compiler, and then records the rounds. The unit is the length of the shortest turn. */
    static void measure(Workload workload, List<Peer> peers, Duration unit, Results results, Turn turn)
            throws Exception {
        for (Workload warmUp : workload.warmUps()) {
            warmUp(warmUp, peers, unit.multipliedBy(WARM_UP_TURN_LENGTH), turn);
        }
        List<Peer> order = new ArrayList<>(peers);
        for (int round = 0; round < workload.rounds(); round++) {
            for (Peer peer : order) {
                results.add(peer, workload, turn.run(workload, peer, round, unit.multipliedBy(workload.turnLength())));
            }
            // Otherwise a machine that is getting faster would favour the last peer.
            Collections.reverse(order);
        }
    }

    /** The peers take turns here too, because each can invalidate the compiled code of a driver that they share. */
    private static void warmUp(Workload workload, List<Peer> peers, Duration length, Turn turn) throws Exception {
        List<Peer> cold = new ArrayList<>(peers);
        for (int round = 0; round < MAX_WARM_UP_TURNS; round++) {
            for (Peer peer : List.copyOf(cold)) {
                Map<Metric, Double> metrics = turn.run(workload, peer, round, length);
                if (Objects.requireNonNull(metrics.get(Metric.COMPILER)) < QUIET_COMPILER) {
                    cold.remove(peer);
                }
            }
        }
        cold.forEach(peer -> System.err.println("          the compiler is still busy with " + peer.name()));
    }
}
