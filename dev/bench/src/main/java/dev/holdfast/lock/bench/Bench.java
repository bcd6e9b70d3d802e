package dev.holdfast.lock.bench;

import dev.holdfast.lock.LockConfigurationException;
import dev.holdfast.lock.LockOptions;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.logging.LogManager;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** Runs the benchmarks: Holdfast and other libraries, interleaved on one machine. */
public final class Bench {
    private static final String USAGE = """
            usage: dev/bench/run [--quick] [--only WORKLOAD,... | overload] [BACKEND...]

            BACKEND is %s (each runs in containers), memory, failover (Redis Sentinel and Cluster),
            or the URI of an otherwise idle server. The default is all of them.
            --quick  shorter runs
            --only   measures only these workloads: few, request, busy (these three are in the chart), single, keys,
                     pods, group, permits, reads, replica, replicated
            overload measures only the recovery from an overload
            A complete run without violations updates dev/bench/results.md and docs/benchmarks.svg; any other run writes
            to dev/bench/target/results.""";

    private static final Path DRAFT_TABLES = Path.of("dev/bench/target/results/benchmarks.md");
    private static final Path DRAFT_CHART = Path.of("dev/bench/target/results/benchmarks.svg");

    private final Duration duration;
    private final List<Workload> workloads;
    private final Results results = new Results();
    private final long startedAt = System.nanoTime();

    Bench(Duration duration, List<Workload> workloads) {
        this.duration = duration;
        this.workloads = workloads;
    }

    /** Runs the selected benchmarks. Exits with 1 if a lock or semaphore ever had conflicting holders, and with 2 on bad arguments. */
    public static void main(String[] args) throws Exception {
        LogManager.getLogManager().reset();
        List<String> backends = new ArrayList<>(List.of(args));
        boolean quick = backends.remove("--quick");
        boolean onlyOverload = backends.remove(OverloadRecovery.NAME);
        List<Workload> workloads = onlyOverload ? List.of() : takeWorkloads(backends);
        backends.remove("all");
        boolean memory = backends.isEmpty() || backends.contains(EngineOverhead.NAME);
        boolean failover = backends.contains(FailoverRecovery.NAME)
                || (backends.isEmpty() && workloads.size() == Workload.values().length);
        List<Suite> suites = new ArrayList<>(backends.isEmpty() ? Suite.all() : List.of());
        Map<String, Suite> existing = new LinkedHashMap<>();
        for (String backend : backends) {
            if (backend.contains("://")) {
                existing.put(backend, suiteOf(backend));
            } else if (!backend.equals(EngineOverhead.NAME) && !backend.equals(FailoverRecovery.NAME)) {
                suites.add(suite(backend));
            }
        }
        suites.removeIf(suite -> !onlyOverload
                && workloads.stream().allMatch(workload -> suite.peers(workload).isEmpty()));
        Bench bench = new Bench(Duration.ofMillis(quick ? 200 : 500), workloads);
        boolean complete = backends.isEmpty() && !quick && bench.measuresEverything();
        boolean replicated =
                backends.isEmpty() && workloads.stream().anyMatch(ReplicatedThroughput.WORKLOADS::contains);
        if (suites.isEmpty() && existing.isEmpty() && !memory && !failover) {
            throw exitWithUsage(
                    "These workloads do not run on these backends; name no backend to run them wherever they apply");
        }
        bench.run(suites, existing, memory, replicated, failover, complete);
        System.exit(bench.results.violations() == 0 ? 0 : 1);
    }

    private static List<Workload> takeWorkloads(List<String> arguments) {
        int option = arguments.indexOf("--only");
        if (option < 0) {
            return List.of(Workload.values());
        }
        try {
            arguments.remove(option);
            return Stream.of(arguments.remove(option).toUpperCase(Locale.ROOT).split(",", -1))
                    .map(Workload::valueOf)
                    .distinct()
                    .sorted()
                    .toList();
        } catch (IllegalArgumentException | IndexOutOfBoundsException e) {
            throw exitWithUsage("--only needs a list of the workloads below");
        }
    }

    private static Suite suiteOf(String uri) {
        try {
            LockOptions servers = LockOptions.parse(uri);
            if (servers.hosts(0).stream().anyMatch(host -> host.getPort() == 0)) {
                throw exitWithUsage("The URI needs a port for each host, as in redis://localhost:6379");
            }
            return suite(servers.scheme());
        } catch (LockConfigurationException e) {
            throw exitWithUsage(String.valueOf(e.getMessage()));
        }
    }

    private static Suite suite(String name) {
        return Suite.named(name).orElseThrow(() -> exitWithUsage("Unknown backend or option: " + name));
    }

    private static AssertionError exitWithUsage(String problem) {
        System.err.println(problem);
        System.err.println(USAGE.formatted(Suite.all().stream().map(Suite::name).collect(Collectors.joining(", "))));
        System.exit(2);
        return new AssertionError("unreachable");
    }

    private boolean measuresEverything() {
        return workloads.containsAll(List.of(Workload.values()));
    }

    private void run(
            List<Suite> suites,
            Map<String, Suite> existing,
            boolean memory,
            boolean replicated,
            boolean failover,
            boolean complete)
            throws Exception {
        if (memory && measuresEverything()) {
            log("engine overhead on the memory backend");
            EngineOverhead.measure(duration, results);
        }
        log("starting servers");
        List<Deployment> deployments = Deployment.start(suites);
        try {
            for (Map.Entry<String, Suite> server : existing.entrySet()) {
                deployments.add(Deployment.existing(server.getValue(), server.getKey()));
            }
            for (Deployment deployment : deployments) {
                log(deployment.stats().description());
                measure(deployment);
                if (measuresEverything()) {
                    ColdStart.measure(deployment, results);
                    HeldLocks.measure(deployment, results);
                }
                // A later failure must not lose these results.
                new Report(results, deployments.subList(0, deployments.indexOf(deployment) + 1), workloads)
                        .write(DRAFT_TABLES, DRAFT_CHART);
            }
            if (measuresEverything() && !deployments.isEmpty()) {
                log("killing holders");
                CrashRecovery.measure(deployments, results);
            }
            if (measuresEverything() || workloads.isEmpty()) {
                log("pausing servers under load");
                OverloadRecovery.measure(deployments, results);
            }
            if (replicated) {
                log("locks that wait for a Redis replica");
                ReplicatedThroughput.measure(
                        workloads.stream()
                                .filter(ReplicatedThroughput.WORKLOADS::contains)
                                .toList(),
                        duration,
                        results);
            }
            if (failover) {
                log("killing Redis primaries");
                FailoverRecovery.measure(results);
            }
            boolean publish = complete && results.violations() == 0;
            Path tables = publish ? Path.of("dev/bench/results.md") : DRAFT_TABLES;
            Path chart = publish ? Path.of("docs/benchmarks.svg") : DRAFT_CHART;
            System.out.println(new Report(results, deployments, workloads).write(tables, chart));
            log("results are in " + tables + " and " + chart);
        } finally {
            for (Deployment deployment : deployments) {
                deployment.close();
            }
        }
    }

    Results measure(Deployment deployment) throws Exception {
        for (Workload workload : workloads) {
            List<Peer> peers = deployment.suite().peers(workload);
            if (!peers.isEmpty()) {
                log("  " + workload);
                Rounds.measure(workload, peers, duration, results, (load, peer, seed, length) -> {
                    LoadRun run = new LoadRun(load, seed);
                    Map<Metric, Double> metrics =
                            run.measure(deployment.clients(peer, workload), deployment.stats(), length);
                    results.addViolations(peer, run.violations());
                    return metrics;
                });
            }
            // Closing a client invalidates compiled code, so the clients stay open unless there are many.
            if (workload == Workload.PODS) {
                deployment.disconnect();
            }
        }
        deployment.disconnect();
        return results;
    }

    private void log(String step) {
        System.err.printf(Locale.ROOT, "%4d s  %s%n", (System.nanoTime() - startedAt) / 1_000_000_000, step);
    }
}
