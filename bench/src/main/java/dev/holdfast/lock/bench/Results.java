package dev.holdfast.lock.bench;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/** Collects the measurements of all rounds. */
final class Results {
    private record Key(Peer peer, @Nullable Workload workload, Metric metric) {}

    private final Map<Key, List<Double>> rounds = new HashMap<>();
    private int violations;

    /** Adds one round. The workload is null for measurements that use none. */
    void add(Peer peer, @Nullable Workload workload, Map<Metric, Double> round) {
        round.forEach(
                (metric, value) -> rounds.computeIfAbsent(new Key(peer, workload, metric), key -> new ArrayList<>())
                        .add(value));
    }

    /** Removes the peer's rounds of the workload. The violations that occurred in them still count. */
    void discard(Peer peer, Workload workload) {
        rounds.keySet().removeIf(key -> key.peer.equals(peer) && key.workload == workload);
    }

    Optional<Series> find(Peer peer, @Nullable Workload workload, Metric metric) {
        return Optional.ofNullable(rounds.get(new Key(peer, workload, metric))).map(Series::new);
    }

    Series get(Peer peer, @Nullable Workload workload, Metric metric) {
        return find(peer, workload, metric)
                .orElseThrow(() -> new IllegalArgumentException(
                        metric + " was not measured for " + peer.name() + " on workload " + workload));
    }

    /** Records how often a lock or semaphore had conflicting holders. */
    void addViolations(Peer peer, int count) {
        if (count > 0) {
            System.err.println("        exclusion violations of " + peer.name() + ": " + count);
        }
        violations += count;
    }

    int violations() {
        return violations;
    }
}
