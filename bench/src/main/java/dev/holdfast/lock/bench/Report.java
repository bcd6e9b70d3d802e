package dev.holdfast.lock.bench;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashMap;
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
    private static final String CHART_TITLE = "Throughput of Holdfast relative to other lock libraries";
    private static final List<Workload> CHART_COLUMNS = List.of(Workload.FEW, Workload.PODS);
    private static final List<Metric> WORKLOAD_METRICS = List.of(
            Metric.THROUGHPUT,
            Metric.PERCENT_OF_LIMIT,
            Metric.ACQUIRE_P50,
            Metric.ACQUIRE_P99,
            Metric.CPU,
            Metric.SERVER_OPERATIONS,
            Metric.FAIRNESS);

    /** The other metrics omit their range, to keep the tables narrow. */
    private static final List<Metric> WITH_RANGE =
            List.of(Metric.THROUGHPUT, Metric.PERMITS_IN_USE, Metric.WRITER_P99, Metric.RECOVERY, Metric.FAILOVER);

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
    String write(Path tables, Path chart, String conditions) throws Exception {
        out.append(
                "# Benchmark results\n\n`bench/run` writes this page, and `docs/benchmarks.md` describes the method.\n\n");
        out.append(machine()).append(' ').append(conditions);
        out.append("\n\nExclusion violations: ").append(results.violations()).append('\n');
        for (Deployment deployment : deployments) {
            workloadTable(deployment);
        }
        semaphoreTable();
        readWriteTable();
        otherTables();

        Files.createDirectories(tables.getParent());
        Files.writeString(tables, out);
        Files.writeString(chart, chart());
        return out.toString();
    }

    /** Divides Holdfast's throughput by that of each library, on each of the workloads. */
    static List<BarChart.Row> chartRows(Results results, Suite suite, List<Workload> columns) {
        List<BarChart.Row> rows = new ArrayList<>();
        for (Library library : suite.libraries()) {
            List<Optional<Series>> ratios = columns.stream()
                    .map(workload -> stableRatio(
                            results.get(suite.holdfast(), workload, Metric.THROUGHPUT),
                            results.get(library.peer(), workload, Metric.THROUGHPUT)))
                    .toList();
            rows.add(new BarChart.Row(library.backend(), library.title(), ratios));
        }
        return rows;
    }

    private static Optional<Series> stableRatio(Series holdfast, Series other) {
        return holdfast.isStable() && other.isStable() ? Optional.of(holdfast.dividedBy(other)) : Optional.empty();
    }

    private String chart() throws IOException {
        List<Workload> columns =
                CHART_COLUMNS.stream().filter(workloads::contains).toList();
        return BarChart.svg(
                CHART_TITLE,
                columns.stream()
                        .map(workload -> workload == Workload.FEW ? "Free locks" : "One contended lock")
                        .toList(),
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

    private void workloadTable(Deployment deployment) throws Exception {
        List<Workload> rows = workloads.stream()
                .filter(workload -> workload != Workload.PERMITS && workload != Workload.READS)
                .toList();
        if (rows.isEmpty()) {
            return;
        }
        Suite suite = deployment.suite();
        out.append("\n## ").append(suite.name()).append("\n\n");
        out.append(deployment.stats().description()).append("\n\n");
        out.append(header(columns(List.of("Workload", "Library"), WORKLOAD_METRICS, metric -> metric.heading)));
        for (Workload workload : rows) {
            for (Peer peer : suite.peers(workload)) {
                out.append(row(columns(
                        List.of(workload.title, peer.toString()), WORKLOAD_METRICS, m -> cell(peer, workload, m))));
            }
        }
    }

    private void semaphoreTable() {
        table(
                "Semaphores with " + Workload.PERMITS.permits() + " permits",
                backends(suite -> suite.peers(Workload.PERMITS)),
                Workload.PERMITS,
                List.of(
                        Metric.PERMITS_IN_USE,
                        Metric.ACQUIRE_P50,
                        Metric.ACQUIRE_P99,
                        Metric.CPU,
                        Metric.SERVER_OPERATIONS,
                        Metric.FAIRNESS));
    }

    private void readWriteTable() {
        table(
                "Read-write locks with " + Workload.READ_PERCENT + "% reads",
                backends(Suite::readWriteLocks),
                Workload.READS,
                List.of(Metric.THROUGHPUT, Metric.WRITER_P99, Metric.READER_P99, Metric.CPU, Metric.SERVER_OPERATIONS));
    }

    /** Maps the selected peers of each suite to the name of their backend. */
    private Map<Peer, String> backends(Function<Suite, List<Peer>> peers) {
        Map<Peer, String> backends = new LinkedHashMap<>();
        for (Deployment deployment : deployments) {
            Suite suite = deployment.suite();
            peers.apply(suite).forEach(peer -> backends.put(peer, suite.name()));
        }
        return backends;
    }

    private void otherTables() {
        table(
                "A fresh JVM runs the workload " + ColdStart.WORKLOAD.title,
                backends(suite -> suite.peers(ColdStart.WORKLOAD)),
                ColdStart.WORKLOAD,
                List.of(Metric.FIRST_GRANT, Metric.COLD_THROUGHPUT));
        Map<Peer, String> backends = backends(Suite::killedHolders);
        EngineOverhead.PEERS.forEach(peer -> backends.put(peer, EngineOverhead.NAME));
        FailoverRecovery.SETUPS.forEach(setup -> setup.peers().forEach(peer -> backends.put(peer, setup.name())));
        table(
                "One client holds " + Series.format(HeldLocks.LOCKS) + " locks",
                backends,
                null,
                List.of(Metric.HEAP, Metric.THREADS, Metric.CONNECTIONS, Metric.RENEWAL_LOAD));
        table("The holder's process is killed", backends, null, List.of(Metric.RECOVERY));
        Map<Peer, String> replicated = new LinkedHashMap<>();
        ReplicatedThroughput.PEERS.forEach(peer -> replicated.put(peer, FailoverRecovery.SENTINEL.name()));
        table(
                "Each grant waits for a Redis replica",
                replicated,
                ReplicatedThroughput.WORKLOAD,
                List.of(Metric.THROUGHPUT, Metric.ACQUIRE_P50, Metric.ACQUIRE_P99, Metric.CPU));
        table("A Redis primary is killed", backends, null, List.of(Metric.FAILOVER));
        table("Engine overhead per acquire and release", backends, null, List.of(Metric.NANOS, Metric.ALLOCATED));
    }

    /** Appends a table of those peers for which the first metric was measured. */
    private void table(String title, Map<Peer, String> backends, @Nullable Workload workload, List<Metric> metrics) {
        StringBuilder rows = new StringBuilder();
        backends.forEach((peer, backend) -> {
            if (results.find(peer, workload, metrics.get(0)).isPresent()) {
                rows.append(row(columns(List.of(backend, peer.toString()), metrics, m -> cell(peer, workload, m))));
            }
        });
        if (!rows.isEmpty()) {
            out.append("\n## ").append(title).append("\n\n");
            out.append(header(columns(List.of("Backend", "Library"), metrics, metric -> metric.heading)));
            out.append(rows);
        }
    }

    private String cell(Peer peer, @Nullable Workload workload, Metric metric) {
        return results.find(peer, workload, metric)
                .map(series -> cell(metric, series))
                .orElse("–");
    }

    static String cell(Metric metric, Series series) {
        if (metric == Metric.THROUGHPUT && !series.isStable()) {
            return series + " *unstable*";
        }
        return WITH_RANGE.contains(metric) ? series.toString() : Series.format(series.median());
    }

    private static List<String> columns(List<String> labels, List<Metric> metrics, Function<Metric, String> cell) {
        return Stream.concat(labels.stream(), metrics.stream().map(cell)).toList();
    }

    private static String header(List<String> cells) {
        return row(cells) + "|---".repeat(cells.size()) + "|\n";
    }

    private static String row(List<String> cells) {
        return "| " + String.join(" | ", cells) + " |\n";
    }
}
