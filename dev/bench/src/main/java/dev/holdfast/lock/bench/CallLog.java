package dev.holdfast.lock.bench;

import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.stream.Stream;

/** Records the times of calls, and computes their percentiles. This class is thread-safe. */
final class CallLog {
    private record Call(boolean reader, long arrivalNanos, long grantNanos, long releasedNanos) {
        long waitNanos() {
            return grantNanos - arrivalNanos;
        }
    }

    private final Queue<Call> calls = new ConcurrentLinkedQueue<>();

    void add(boolean reader, long arrivalNanos, long grantNanos, long releasedNanos) {
        calls.add(new Call(reader, arrivalNanos, grantNanos, releasedNanos));
    }

    /**
     * Returns the percentiles of the calls that waited at any time in the interval. A call that was granted only after
     * the interval counts with its whole wait, so that starvation shows.
     */
    Map<Metric, Double> metrics(long fromNanos, long toNanos) {
        List<Call> waited = calls.stream()
                .filter(call -> call.grantNanos - fromNanos >= 0 && call.arrivalNanos - toNanos < 0)
                .toList();
        return Map.of(
                Metric.CALL_P50,
                millis(50, waited.stream().map(call -> call.releasedNanos - call.arrivalNanos)),
                Metric.WAIT_MEAN,
                waited.stream().mapToLong(Call::waitNanos).average().orElse(Double.NaN) / 1e6,
                Metric.WAIT_P50,
                millis(50, waited.stream().map(Call::waitNanos)),
                Metric.WAIT_P99,
                millis(99, waited.stream().map(Call::waitNanos)),
                Metric.WRITER_P99,
                millis(99, waited.stream().filter(call -> !call.reader).map(Call::waitNanos)),
                Metric.READER_P99,
                millis(99, waited.stream().filter(Call::reader).map(Call::waitNanos)));
    }

    /** Rounds the rank up, so that the 99th percentile of fewer than 100 values is the largest. */
    private static double millis(int percentile, Stream<Long> nanos) {
        List<Long> sorted = nanos.sorted().toList();
        int rank = sorted.size() - sorted.size() * (100 - percentile) / 100;
        return sorted.isEmpty() ? Double.NaN : sorted.get(rank - 1) / 1e6;
    }
}
