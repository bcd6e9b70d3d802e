package dev.holdfast.lock.bench;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.ByteArrayInputStream;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import javax.xml.parsers.DocumentBuilderFactory;
import org.junit.jupiter.api.Test;
import org.w3c.dom.Element;

/** Tests medians, ratios and the chart. */
class ReportTest {
    @Test
    void theChartHasARowForEachLibraryAndNoneForHandWrittenLocks() {
        Suite suite = new PostgresSuite();
        Results results = new Results();
        Map<String, Double> free = Map.of("Holdfast", 100.0, "ShedLock JDBC", 125.0, "Spring Integration JDBC", 50.0);
        for (Peer peer : suite.peers(Workload.FEW)) {
            results.add(peer, Workload.FEW, Map.of(Metric.THROUGHPUT, free.getOrDefault(peer.name(), 1.0)));
            results.add(peer, Workload.BUSY, Map.of(Metric.WAIT_P99, peer.isHoldfast() ? 10.0 : 30.0));
        }
        assertThat(Report.chartRows(results, suite, List.of(Workload.FEW, Workload.BUSY)))
                .extracting(BarChart.Row::cells)
                .containsExactly(
                        List.of(cell(Optional.of(Series.of(0.8))), new BarChart.Cell(Optional.empty(), "cannot wait")),
                        ratios(Series.of(2), Series.of(3)));
    }

    @Test
    void theChartLeavesOutANoisyMeasurement() {
        Suite suite = new PostgresSuite();
        Results results = new Results();
        for (Peer peer : suite.peers(Workload.FEW)) {
            results.add(peer, Workload.FEW, Map.of(Metric.THROUGHPUT, 10.0));
            results.add(
                    peer, Workload.FEW, Map.of(Metric.THROUGHPUT, peer.name().equals("ShedLock JDBC") ? 21.0 : 10.0));
        }
        List<BarChart.Row> rows = Report.chartRows(results, suite, List.of(Workload.FEW));
        assertThat(rows)
                .extracting(BarChart.Row::cells)
                .containsExactly(List.of(cell(Optional.empty())), ratios(Series.of(1, 1)));
        assertThat(BarChart.svg("ratios", List.of("free"), rows, "")).containsOnlyOnce(">too noisy to measure<");
    }

    @Test
    void aBarIsColouredOnlyIfAllRoundsAgree() {
        assertThat(chartOf(Series.of(1.5, 1.5, 0.9), Series.of(0.6, 0.6, 1.1)))
                .doesNotContain("class=\"win\"", "class=\"loss\"");
    }

    @Test
    void aWhiskerBeyondTheAxisEndsInAnArrow() {
        assertThat(chartOf(Series.of(1.5, 1.5, 2), Series.of(0.6, 0.6, 0.5))).doesNotContain("class=\"clipped\"");
        assertThat(chartOf(Series.of(1.5, 50, 60), Series.of(0.6, 0.6, 0.2)))
                .containsSubsequence("class=\"clipped\"", " l5 ", "&gt;10×", "class=\"clipped\"", " l-5 ");
    }

    private static String chartOf(Series free, Series contended) {
        BarChart.Row row = new BarChart.Row("Redis", "a lock", ratios(free, contended));
        return BarChart.svg("ratios", List.of("free", "contended"), List.of(row), "");
    }

    private static BarChart.Cell cell(Optional<Series> ratio) {
        return new BarChart.Cell(ratio, Results.TOO_NOISY);
    }

    private static List<BarChart.Cell> ratios(Series... columns) {
        return Stream.of(columns).map(Optional::of).map(ReportTest::cell).toList();
    }

    @Test
    void eachLibraryOfTheChartIsMeasuredAndHasAVersion() {
        for (Suite suite : Suite.all()) {
            for (Library library : suite.libraries()) {
                assertThat(Workload.CHARTED)
                        .allMatch(workload ->
                                suite.peers(workload).contains(library.peer()) == library.supports(workload))
                        .allMatch(workload -> suite.peers(workload).contains(library.holdfast()));
                assertThat(library.title()).matches(library.name() + " [0-9.]+");
            }
        }
    }

    @Test
    void seriesShowsMedianAndRange() {
        assertThat(Series.of(5, 1, 100, 3, 4)).hasToString("4.00 [1.00–100]");
        assertThat(Series.of(4, 1, 2, 100).median()).isEqualTo(3);
        assertThat(Series.of(1234.4, 1234.6)).hasToString("1,235 [1,234–1,235]");
        assertThat(Series.of(5, 1, 100, 3, 4, 2, 6)).hasToString("4.00 [2.00–6.00]");
        assertThat(Series.of(2, 2)).hasToString("2.00");
    }

    @Test
    void ratiosAreComputedWithinRounds() {
        assertThat(Series.of(100, 10, 200).dividedBy(Series.of(50, 5, 20))).isEqualTo(Series.of(2, 2, 10));
    }

    @Test
    void chartShowsALossAsLargeAsTheSameWin() throws Exception {
        String svg = BarChart.svg(
                "ratios",
                List.of("free", "contended"),
                List.of(
                        new BarChart.Row("Redis", "a <lock> & more", ratios(Series.of(4, 5, 3), Series.of(0.25))),
                        new BarChart.Row("Redis", "another", ratios(Series.of(1.1), Series.of(0.9)))),
                "a machine");
        var bars = DocumentBuilderFactory.newInstance()
                .newDocumentBuilder()
                .parse(new ByteArrayInputStream(svg.getBytes(StandardCharsets.UTF_8)))
                .getElementsByTagName("rect");
        List<Element> shapes = IntStream.range(0, bars.getLength())
                .mapToObj(i -> (Element) bars.item(i))
                .toList();
        assertThat(shapes)
                .extracting(shape -> shape.getAttribute("class"))
                .containsExactly("page", "noise", "noise", "win", "loss", "tie", "tie");
        assertThat(shapes.get(4).getAttribute("width")).isEqualTo(shapes.get(3).getAttribute("width"));
        assertThat(svg).contains(">0.5×<", ">1×<", ">4×<").containsOnlyOnce(">Redis<");
        assertThat(svg).contains("prefers-color-scheme: dark").contains(">a &lt;lock&gt; &amp; more<");
    }
}
