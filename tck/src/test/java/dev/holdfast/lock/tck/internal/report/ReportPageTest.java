package dev.holdfast.lock.tck.internal.report;

import static dev.holdfast.lock.tck.internal.report.Reports.MILLI;
import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.lock.Fault;
import dev.holdfast.lock.Property;
import dev.holdfast.lock.tck.internal.catalog.Check;
import dev.holdfast.lock.tck.internal.catalog.Profile;
import dev.holdfast.lock.tck.internal.report.Event.Kind;
import dev.holdfast.lock.tck.internal.runner.Catalog;
import java.io.StringReader;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.OptionalLong;
import java.util.Set;
import java.util.stream.IntStream;
import javax.xml.parsers.DocumentBuilderFactory;
import javax.xml.xpath.XPathConstants;
import javax.xml.xpath.XPathFactory;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.w3c.dom.Document;
import org.w3c.dom.Element;
import org.w3c.dom.NodeList;
import org.xml.sax.InputSource;

/** Tests the HTML report, its timelines and the index page. */
class ReportPageTest {
    /** Markup and control characters that would change the page unless they are escaped. */
    private static final String HOSTILE =
            "<script>alert('1')</script> & \"]]>\u0000\u001b\u202e\ud800<img src='x'/> %s %n";

    private static final String SHOWN =
            "<script>alert('1')</script> & \"]]>\ufffd\ufffd\ufffd\ufffd<img src='x'/> %s %n";

    private static Document parsed(String markup) throws Exception {
        return DocumentBuilderFactory.newInstance()
                .newDocumentBuilder()
                .parse(new InputSource(new StringReader(markup)));
    }

    private static List<Element> all(Document page, String path) throws Exception {
        NodeList found = (NodeList) XPathFactory.newInstance().newXPath().evaluate(path, page, XPathConstants.NODESET);
        return IntStream.range(0, found.getLength())
                .mapToObj(i -> (Element) found.item(i))
                .toList();
    }

    private static List<String> texts(Document page, String path) throws Exception {
        return all(page, path).stream().map(Element::getTextContent).toList();
    }

    private static Event event(long ms, String source, Kind kind, String text) {
        return Event.of(ms * MILLI, ms * MILLI, source, kind, text);
    }

    private static Event granted(long requestedAt, long at, String source, String lease, long token) {
        return new Event(
                requestedAt * MILLI, at * MILLI, source, Kind.GRANTED, lease, OptionalLong.of(token), "acquired x");
    }

    private static Event ended(long ms, String source, Kind kind, String lease) {
        return new Event(ms * MILLI, ms * MILLI, source, kind, lease, OptionalLong.empty(), "lost or released x");
    }

    private static final List<Event> EVENTS = List.of(
            granted(0, 10, "A", "a.1", 7),
            event(20, "B", Kind.BUSY, "found x busy"),
            event(30, "", Kind.FAULT, "node 1 is down"),
            event(40, "A", Kind.CUT, "is cut off"),
            ended(50, "A", Kind.LOST, "a.1"),
            granted(20, 60, "B", "b.1", 8),
            event(80, "", Kind.HEALED, "node 1 is back"),
            ended(100, "B", Kind.RELEASED, "b.1"));

    @Test
    void timelineShowsHoldsWaitsAndFaults() throws Exception {
        Document timeline = parsed(Timeline.svg(EVENTS));
        assertThat(texts(timeline, "//text[@class='who']")).containsExactly("servers", "A", "B");
        assertThat(texts(timeline, "//text[@class='token']")).containsExactly("7", "8");
        assertThat(all(timeline, "//path[@class='lost']")).hasSize(1);
        assertThat(all(timeline, "//path[@class='busy']")).hasSize(1);
        assertThat(texts(timeline, "//text[@class='fault-label']")).containsExactly("node 1 is down");
        List<Element> holds = all(timeline, "//rect[@class='hold']");
        assertThat(holds).hasSize(2);
        // Both take 40 of 100 ms, and the first is over before the second begins.
        assertThat(number(holds.get(0), "width")).isEqualTo(number(holds.get(1), "width"));
        assertThat(number(holds.get(0), "x") + number(holds.get(0), "width")).isLessThan(number(holds.get(1), "x"));
        Element fault = all(timeline, "//rect[@class='fault']").get(0);
        assertThat(number(fault, "width")).isGreaterThan(number(holds.get(0), "width"));
        assertThat(all(timeline, "//rect[@class='wait']")).hasSize(2);
        // A fault that is never healed extends to the end.
        Element cut = all(timeline, "//rect[@class='cut']").get(0);
        assertThat(number(cut, "x") + number(cut, "width")).isGreaterThan(number(holds.get(1), "x"));
    }

    private static double number(Element element, String attribute) {
        return Double.parseDouble(element.getAttribute(attribute));
    }

    @Test
    void untrustedTextIsEscaped() throws Exception {
        Report report = Reports.empty("a.B", HOSTILE);
        Check check = Catalog.checks().get(0);
        report.add(check, new CheckResult(CheckResult.Outcome.FAILED, null, HOSTILE, 1));
        report.add(check, List.of(event(1, HOSTILE, Kind.FAILED, HOSTILE), event(2, "", Kind.FAULT, HOSTILE)), true);
        Document page = parsed(ReportPage.of(report));
        assertThat(all(page, "//script | //img")).isEmpty();
        assertThat(texts(page, "//h1")).containsExactly("memory, " + SHOWN);
        assertThat(texts(page, "//dd[1][../@class='facts']")).containsExactly(SHOWN);
        assertThat(texts(page, "//text[@class='who']")).containsExactly("servers", SHOWN);
        assertThat(texts(page, "//ol/li"))
                .hasSize(2)
                .allSatisfy(line -> assertThat(line).endsWith(SHOWN));
    }

    @Test
    void failedChecksAreCountedAndExpanded() throws Exception {
        assertThat(texts(parsed(ReportPage.of(Reports.passing("a.B", "one"))), "//p[@class='verdict good']"))
                .singleElement()
                .asString()
                .contains(Catalog.checks().size() + " passed, 0 failed");
        Report failing = Reports.passing("a.B", "one");
        Check check = Catalog.checks().get(5);
        failing.add(check, new CheckResult(CheckResult.Outcome.FAILED, null, "X9 is broken", 1));
        failing.add(check, EVENTS, true);
        failing.add(new MatrixCell(
                Property.EXCLUSION,
                Fault.CLOCK_JUMP,
                false,
                MatrixCell.Evidence.WITNESSED,
                List.of("an hour"),
                "two hold",
                false));
        failing.add(new MatrixCell(
                Property.TOKEN_ORDER,
                Fault.FAILOVER,
                false,
                MatrixCell.Evidence.WITNESSED,
                List.of("a replica"),
                "",
                true));
        Document page = parsed(ReportPage.of(failing));
        assertThat(texts(page, "//p[@class='verdict bad']"))
                .singleElement()
                .asString()
                .contains("1 failed");
        assertThat(texts(page, "//details[@open]/summary"))
                .anySatisfy(open -> assertThat(open).contains(check.title()));
        assertThat(all(page, "//details[@open]//*[local-name()='svg']")).hasSize(1);
        assertThat(texts(page, "//section[h2='Violations observed']//li"))
                .containsExactly("exclusion under clock jump: two hold");
        assertThat(texts(page, "//section[h2='Not claimed, no violation observed']//li"))
                .containsExactly("token order under failover");
        assertThat(texts(page, "//td[@class='witnessed seen']"))
                .singleElement()
                .asString()
                .contains("no claim, violated", "an hour", "two hold");
    }

    @Test
    void pageOpensWithTheHeadlinesAndThenTheFailures() throws Exception {
        Report report = Reports.passing("a.B", "one");
        Check early = Catalog.checks().get(0);
        Check late = Catalog.checks().get(Catalog.checks().size() - 1);
        report.add(early, new CheckResult(CheckResult.Outcome.FAILED, null, "late", 1, Set.of(Property.PROGRESS)));
        report.add(late, new CheckResult(CheckResult.Outcome.FAILED, null, "twice", 1, Set.of(Property.EXCLUSION)));
        Document page = parsed(ReportPage.of(report));
        assertThat(texts(page, "//header/ul/li/b"))
                .containsExactly(
                        "\u2718 Mutual exclusion: FAILED",
                        "\u2013 Node-loss tolerance: not tested",
                        "\u2714 Token monotonicity: passed");
        assertThat(texts(page, "//main/section[1]//span[@class='tag']"))
                .containsExactly("SAFETY, mutual exclusion", "liveness");
    }

    @Test
    void untestedClaimsAndAssumptionsAreListed(@TempDir Path directory) throws Exception {
        Report report = Reports.passing("a.B", "one");
        report.setAssumptions(List.of("the disk honours fsync"));
        report.add(new MatrixCell(
                Property.EXCLUSION, Fault.POWER_LOSS, true, MatrixCell.Evidence.ARGUED, List.of("no root"), "", false));
        Document page = parsed(Files.readString(report.write(directory)));
        assertThat(texts(page, "//p[@class='verdict untested']"))
                .singleElement()
                .asString()
                .contains("some claims were not tested");
        assertThat(texts(page, "//header/ul/li[1]"))
                .singleElement()
                .asString()
                .contains("claimed but not tested under power loss");
        assertThat(texts(page, "//section[h2='Claimed, but not tested']//li"))
                .containsExactly("exclusion under power loss: no root");
        assertThat(texts(page, "//section[h2='Assumed, not tested']//li")).containsExactly("the disk honours fsync");
        assertThat(all(parsed(Files.readString(directory.resolve(IndexPage.FILE))), "//td[@class='verdict untested']"))
                .hasSize(1);
    }

    @Test
    void partialRunHasItsOwnVerdict(@TempDir Path directory) throws Exception {
        Report part = new Report("a.Part", Catalog.all(Profile.QUICK));
        part.add(Catalog.checks().get(0), new CheckResult(CheckResult.Outcome.PASSED, null, "", 1));
        Catalog.checks().stream()
                .skip(1)
                .forEach(check -> part.add(check, new CheckResult(CheckResult.Outcome.MISSING, null, "", 0)));
        assertThat(texts(parsed(ReportPage.of(part)), "//p[@class='verdict part']"))
                .singleElement()
                .asString()
                .contains("Partial run", "1 passed, 0 failed");
        part.write(directory);
        assertThat(texts(parsed(Files.readString(directory.resolve(IndexPage.FILE))), "//td[@class='verdict part']"))
                .containsExactly("\u2013 1of " + Catalog.checks().size());
    }

    @Test
    void longEventLogsAreTruncatedInTheMiddle() throws Exception {
        Report report = Reports.passing("a.B", "one");
        List<Event> many = new ArrayList<>();
        for (int i = 0; i < 10_000; i++) {
            many.add(event(i, "A", Kind.BUSY, "number " + i + " is here"));
        }
        Catalog.checks().forEach(check -> report.add(check, many, false));
        String page = ReportPage.of(report);
        assertThat(page.length()).isLessThan(20_000 * Catalog.checks().size());
        assertThat(page).contains("number 0 is here", "number 9999 is here", "9940 events omitted");
    }

    @Test
    void theIndexShowsAllReportsOfADirectory(@TempDir Path directory) throws Exception {
        Files.writeString(directory.resolve("other.json"), "{\"provider\": \"none of ours\"}");
        Reports.passing("a.One", "first").write(directory);
        Report failing = Reports.passing("a.Two", "second");
        failing.add(Catalog.checks().get(0), new CheckResult(CheckResult.Outcome.FAILED, null, "", 1));
        failing.add(new MatrixCell(
                Property.EXCLUSION,
                Fault.NODE_LOSS,
                false,
                MatrixCell.Evidence.WITNESSED,
                List.of(),
                "two hold",
                false));
        Path page = failing.write(directory);
        assertThat(page).isEqualTo(directory.resolve("a.Two.html")).exists();
        Document index = parsed(Files.readString(directory.resolve(IndexPage.FILE)));
        assertThat(all(index, "//th/a").stream().map(a -> a.getAttribute("href")))
                .containsExactly("a.One.html", "a.Two.html");
        assertThat(texts(index, "//th/a")).containsExactly("memoryfirst", "memorysecond");
        assertThat(all(index, "//td[@class='verdict good']")).hasSize(1);
        assertThat(texts(index, "//td[@class='verdict bad']"))
                .containsExactly("\u2718 1of " + Catalog.checks().size());
        assertThat(texts(index, "//td[@class='witnessed seen']")).containsExactly("\u25b3");
        assertThat(all(index, "//td[@class='tested']")).isNotEmpty();
    }
}
