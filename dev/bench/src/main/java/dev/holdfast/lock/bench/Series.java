package dev.holdfast.lock.bench;

import java.util.Arrays;
import java.util.DoubleSummaryStatistics;
import java.util.List;
import java.util.Locale;
import java.util.stream.IntStream;

/** The values of one metric, one per round. */
record Series(List<Double> rounds) {
    Series {
        rounds = List.copyOf(rounds);
    }

    static Series of(double... rounds) {
        return new Series(Arrays.stream(rounds).boxed().toList());
    }

    double median() {
        List<Double> sorted = rounds.stream().sorted().toList();
        return (sorted.get((sorted.size() - 1) / 2) + sorted.get(sorted.size() / 2)) / 2;
    }

    /** Returns the lower end of the range. From seven rounds on, the range omits the highest and the lowest value. */
    double min() {
        return range().getMin();
    }

    double max() {
        return range().getMax();
    }

    private DoubleSummaryStatistics range() {
        int outliers = rounds.size() / 7;
        return rounds.stream()
                .mapToDouble(value -> value)
                .sorted()
                .limit(rounds.size() - outliers)
                .skip(outliers)
                .summaryStatistics();
    }

    /** Divides round by round, so that other load on the machine affects both sides of a ratio alike. */
    Series dividedBy(Series other) {
        return new Series(IntStream.range(0, Math.min(rounds.size(), other.rounds.size()))
                .mapToObj(i -> rounds.get(i) / other.rounds.get(i))
                .toList());
    }

    /** Returns the median, followed by the range if the rounds differ. */
    @Override
    public String toString() {
        String min = format(min());
        String max = format(max());
        return format(median()) + (min.equals(max) ? "" : " [" + min + "–" + max + "]");
    }

    static String format(double value) {
        return String.format(
                Locale.ROOT, Math.abs(value) >= 99.95 ? "%,.0f" : Math.abs(value) >= 9.995 ? "%.1f" : "%.2f", value);
    }
}
