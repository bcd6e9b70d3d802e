package dev.holdfast.lock.bench;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/** Collects the measurements of all rounds. */
final class Results {
    /** Stands in place of an empty {@link #speedUp}. */
    static final String TOO_NOISY = "too noisy to measure";

    private record Key(Peer peer, @Nullable Workload workload, Metric metric) {}

    private final Map<Key, List<Double>> rounds = new HashMap<>();
    private int violations;

    /** Adds one round. The workload is null for measurements that use none. */
    void add(Peer peer, @Nullable Workload workload, Map<Metric, Double> round) {
        round.forEach(
                (metric, value) -> rounds.computeIfAbsent(new Key(peer, workload, metric), key -> new ArrayList<>())
                        .add(value));
    }

    Optional<Series> find(Peer peer, @Nullable Workload workload, Metric metric) {
        return Optional.ofNullable(rounds.get(new Key(peer, workload, metric))).map(Series::new);
    }

    Series get(Peer peer, @Nullable Workload workload, Metric metric) {
        return find(peer, workload, metric)
                .orElseThrow(() -> new IllegalArgumentException(
                        metric + " was not measured for " + peer.name() + " on workload " + workload));
    }

    /**
     * Returns how many times as fast as the other peer Holdfast was in each round. The result is empty if the rounds
     * disagree on the winner, and differ by more than a factor of two.
     */
    Optional<Series> speedUp(Peer holdfast, Peer other, Workload workload) {
        Metric metric = workload.metrics().get(0);
        Series ours = get(holdfast, workload, metric);
        Series theirs = get(other, workload, metric);
        return Optional.of(metric.isRate() ? ours.dividedBy(theirs) : theirs.dividedBy(ours))
                .filter(ratio -> ratio.min() > 1 || ratio.max() < 1 || ratio.max() <= 2 * ratio.min());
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
