package dev.holdfast.lock.bench;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.ByteArrayInputStream;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Map;
import javax.xml.parsers.DocumentBuilderFactory;
import org.junit.jupiter.api.Test;
import org.w3c.dom.Element;

/** Tests medians, ratios, the page and the chart. */
class ReportTest {
    @Test
    void theChartComparesWithTheFastestOtherLibrary() {
        Suite suite = new RedisSuite();
        Results results = new Results();
        Map<String, Double> throughput = Map.of("Holdfast", 100.0, "Redisson `RLock`", 20.0, "ShedLock", 125.0);
        for (Peer peer : suite.peers(Workload.KEYS)) {
            results.add(peer, Workload.KEYS, Map.of(Metric.THROUGHPUT, throughput.getOrDefault(peer.name(), 1.0)));
        }
        assertThat(Report.bar(results, suite, Workload.KEYS))
                .isEqualTo(new BarChart.Bar("keys: ShedLock", Series.of(0.8)));
    }

    @Test
    void theChartComparesADatabaseWithALockThatCommitsAToken() {
        Map<String, Double> throughput = Map.of("Holdfast", 100.0, MinimalTokenLocks.NAME, 125.0);
        for (Suite suite : List.of(new PostgresSuite(), new MySqlSuite())) {
            Results results = new Results();
            for (Peer peer : suite.peers(Workload.FEW)) {
                results.add(peer, Workload.FEW, Map.of(Metric.THROUGHPUT, throughput.getOrDefault(peer.name(), 500.0)));
            }
            assertThat(Report.bar(results, suite, Workload.FEW))
                    .isEqualTo(new BarChart.Bar("few: minimal token lock", Series.of(0.8)));
        }
    }

    @Test
    void aLibraryThatRunsOnFreeLocksAlsoRunsUnderContention() {
        for (Suite suite : Suite.all()) {
            assertThat(suite.peers(Workload.PODS)).containsAll(suite.peers(Workload.FEW));
        }
    }

    @Test
    void seriesShowsMedianAndRange() {
        assertThat(Series.of(5, 1, 100, 3, 4)).hasToString("4.00 [1.00–100]");
        assertThat(Series.of(4, 1, 2, 100).median()).isEqualTo(3);
        assertThat(Series.of(1234.4, 1234.6)).hasToString("1,235 [1,234–1,235]");
        assertThat(Series.of(2, 2)).hasToString("2.00");
    }

    @Test
    void ratiosAreComputedWithinRounds() {
        assertThat(Series.of(100, 10, 200).dividedBy(Series.of(50, 5, 20))).isEqualTo(Series.of(2, 2, 10));
    }

    @Test
    void keepsTheTextAroundTheGeneratedPart() {
        String page = "before\n" + Report.BEGIN + "old figures\n" + Report.END + "after\n";
        assertThat(Report.replaceGenerated(page, "new figures\n"))
                .isEqualTo("before\n" + Report.BEGIN + "\nnew figures\n\n" + Report.END + "after\n");
    }

    @Test
    void chartShowsALossAsLargeAsTheSameWin() throws Exception {
        String svg = BarChart.svg(
                "ratios",
                List.of(new BarChart.Group(
                        "a `<lock>` & more",
                        List.of(
                                new BarChart.Bar("keys", Series.of(4, 5, 3)),
                                new BarChart.Bar("hot", Series.of(0.25))))));
        var bars = DocumentBuilderFactory.newInstance()
                .newDocumentBuilder()
                .parse(new ByteArrayInputStream(svg.getBytes(StandardCharsets.UTF_8)))
                .getElementsByTagName("rect");
        Element win = (Element) bars.item(0);
        Element loss = (Element) bars.item(1);
        assertThat(win.getAttribute("class")).isEqualTo("win");
        assertThat(loss.getAttribute("class")).isEqualTo("loss");
        assertThat(loss.getAttribute("width")).isEqualTo(win.getAttribute("width"));
        assertThat(svg).contains("prefers-color-scheme: dark").contains(">a &lt;lock&gt; &amp; more<");
    }
}
