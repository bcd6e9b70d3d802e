package dev.holdfast.lock.bench;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Function;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Writes the results as Markdown tables and a chart. */
final class Report {
    private static final String CHART_TITLE = "Speed of Holdfast relative to other lock libraries";
    private static final Map<Workload, String> CHART_HEADINGS = Map.of(
            Workload.REQUEST,
            "Free lock: time per request",
            Workload.BUSY,
            "Busy lock: p99 of the wait",
            Workload.FEW,
            "Free locks: peak throughput");
    private static final List<Metric> COSTS = List.of(Metric.CPU, Metric.SERVER_OPERATIONS, Metric.COMPILER);

    /** The rows of one backend in a table. The first peer is Holdfast. */
    private record Backend(String name, List<Peer> peers) {}

    private final Results results;
    private final List<Deployment> deployments;
    private final List<Workload> workloads;
    private final StringBuilder out = new StringBuilder();

    Report(Results results, List<Deployment> deployments, List<Workload> workloads) {
        this.results = results;
        this.deployments = deployments;
        this.workloads = workloads;
    }

    /** Writes both files, and returns the text of the tables. */
    String write(Path tables, Path chart) throws Exception {
        out.append(
                "# Benchmark results\n\n`dev/bench/run` writes this page, and `docs/benchmarks.md` describes the method.\n\n");
        out.append(machine()).append("\n\n");
        for (Deployment deployment : deployments) {
            out.append("- ").append(deployment.stats().description()).append('\n');
        }
        out.append("\nExclusion violations: ").append(results.violations()).append('\n');
        workloads.forEach(this::workloadTable);
        otherTables();

        Files.createDirectories(tables.getParent());
        Files.writeString(tables, out);
        Files.writeString(chart, chart());
        return out.toString();
    }

    /** Compares Holdfast with each library, on each of the workloads. */
    static List<BarChart.Row> chartRows(Results results, Suite suite, List<Workload> columns) {
        List<BarChart.Row> rows = new ArrayList<>();
        for (Library library : suite.libraries()) {
            List<BarChart.Cell> cells = columns.stream()
                    .map(workload -> library.supports(workload)
                            ? new BarChart.Cell(
                                    results.speedUp(library.holdfast(), library.peer(), workload), Results.TOO_NOISY)
                            : new BarChart.Cell(Optional.empty(), "cannot wait"))
                    .toList();
            rows.add(new BarChart.Row(library.backend(), library.title(), cells));
        }
        return rows;
    }

    private String chart() throws IOException {
        List<Workload> columns =
                Workload.CHARTED.stream().filter(workloads::contains).toList();
        return BarChart.svg(
                CHART_TITLE,
                columns.stream().map(CHART_HEADINGS::get).toList(),
                deployments.stream()
                        .flatMap(each -> chartRows(results, each.suite(), columns).stream())
                        .toList(),
                machine());
    }

    private static String machine() throws IOException {
        Path cpus = Path.of("/proc/cpuinfo");
        Matcher model =
                Pattern.compile("model name\\s*: (.+)").matcher(Files.exists(cpus) ? Files.readString(cpus) : "");
        return "Java " + Runtime.version().feature() + ", "
                + Runtime.getRuntime().availableProcessors() + " processors ("
                + (model.find() ? model.group(1) : System.getProperty("os.arch"))
                + ") shared by servers, clients and the proxy.";
    }

    private void workloadTable(Workload workload) {
        table(
                workload.title + " (" + workload + ")",
                ReplicatedThroughput.WORKLOADS.contains(workload)
                        ? List.of(new Backend(FailoverRecovery.SENTINEL.name(), ReplicatedThroughput.PEERS))
                        : backends(suite -> suite.peers(workload)),
                workload,
                Stream.concat(workload.metrics().stream(), COSTS.stream()).toList());
    }

    private List<Backend> backends(Function<Suite, List<Peer>> peers) {
        return deployments.stream()
                .map(Deployment::suite)
                .map(suite -> new Backend(suite.name(), peers.apply(suite)))
                .toList();
    }

    private void otherTables() {
        table(
                "A fresh JVM runs the workload " + ColdStart.WORKLOAD,
                backends(suite -> suite.peers(ColdStart.WORKLOAD)),
                null,
                List.of(Metric.FIRST_GRANT, Metric.COLD_THROUGHPUT));
        List<Backend> backends = new ArrayList<>(backends(Suite::killedHolders));
        backends.add(new Backend(EngineOverhead.NAME, EngineOverhead.PEERS));
        FailoverRecovery.SETUPS.forEach(setup -> backends.add(new Backend(setup.name(), setup.peers())));
        table(
                "One client holds " + Series.format(HeldLocks.LOCKS) + " locks",
                backends,
                null,
                List.of(Metric.HEAP, Metric.THREADS, Metric.CONNECTIONS, Metric.RENEWAL_LOAD));
        table("The holder's process is killed", backends, null, List.of(Metric.RECOVERY));
        table("The servers pause for 10 s under load", backends, null, OverloadRecovery.METRICS);
        table("A Redis primary is killed", backends, null, List.of(Metric.FAILOVER));
        table("Engine overhead per acquire and release", backends, null, List.of(Metric.NANOS, Metric.ALLOCATED));
    }

    /** Appends a table of those peers for which the first metric was measured. */
    private void table(String title, List<Backend> backends, @Nullable Workload workload, List<Metric> metrics) {
        StringBuilder rows = new StringBuilder();
        for (Backend backend : backends) {
            for (Peer peer : backend.peers) {
                if (results.find(peer, workload, metrics.get(0)).isPresent()) {
                    rows.append(row(cells(backend, peer, workload, metrics)));
                }
            }
        }
        if (rows.isEmpty()) {
            return;
        }
        List<String> headings = new ArrayList<>(List.of("Backend", "Library"));
        if (workload != null) {
            headings.add("Holdfast's relative speed");
        }
        metrics.forEach(metric -> headings.add(metric.heading));
        out.append("\n## ").append(title).append("\n\n").append(row(headings));
        out.append("|---".repeat(headings.size())).append("|\n").append(rows);
    }

    /** Only the first metric shows its range, to keep the tables narrow. */
    private List<String> cells(Backend backend, Peer peer, @Nullable Workload workload, List<Metric> metrics) {
        List<String> cells = new ArrayList<>(List.of(backend.name, peer.toString()));
        if (workload != null) {
            cells.add(
                    peer.isHoldfast()
                            ? ""
                            : results.speedUp(backend.peers.get(0), peer, workload)
                                    .map(Series::toString)
                                    .orElse(Results.TOO_NOISY));
        }
        for (Metric metric : metrics) {
            cells.add(results.find(peer, workload, metric)
                    .map(series -> metric == metrics.get(0) ? series.toString() : Series.format(series.median()))
                    .orElse("–"));
        }
        return cells;
    }

    private static String row(List<String> cells) {
        return "| " + String.join(" | ", cells) + " |\n";
    }
}
