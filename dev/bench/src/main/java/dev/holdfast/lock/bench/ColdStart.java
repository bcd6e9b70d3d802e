package dev.holdfast.lock.bench;

import dev.holdfast.lock.LockOptions;
import java.io.BufferedReader;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.logging.LogManager;
import java.util.stream.Collectors;

/** Measures each peer in a fresh JVM. The servers and the proxy are already warm. */
public final class ColdStart {
    static final Workload WORKLOAD = Workload.FEW;

    private static final Duration DURATION = Duration.ofSeconds(2);

    private ColdStart() {}

    static void measure(Deployment deployment, Results results) throws Exception {
        String proxies = deployment.proxies().stream()
                .map(LockOptions::show)
                .collect(Collectors.joining(",", deployment.suite().name() + "://", ""));
        for (Peer peer : deployment.suite().peers(WORKLOAD)) {
            Process child = ChildJvm.start(ColdStart.class, List.of(deployment.uri(), proxies, peer.name()));
            try (BufferedReader output = child.inputReader(StandardCharsets.UTF_8)) {
                String firstGrant = output.readLine();
                String throughput = output.readLine();
                if (throughput == null) {
                    throw new IllegalStateException("The fresh JVM for " + peer.name() + " failed; its error is above");
                }
                results.add(
                        peer,
                        null,
                        Map.of(
                                Metric.FIRST_GRANT,
                                Double.valueOf(firstGrant),
                                Metric.COLD_THROUGHPUT,
                                Double.valueOf(throughput)));
            } finally {
                child.destroyForcibly().waitFor();
            }
        }
    }

    /** Runs the child process. Prints the milliseconds to the first grant, then the locks per second. */
    public static void main(String[] args) {
        try {
            LogManager.getLogManager().reset();
            List<String> arguments = ChildJvm.arguments();
            LockOptions servers = Peer.withHosts(
                            LockOptions.parse(arguments.get(0)),
                            LockOptions.parse(arguments.get(1)).hosts(0))
                    .build();
            Peer peer = Suite.named(servers.scheme()).orElseThrow().peers(WORKLOAD).stream()
                    .filter(candidate -> candidate.name().equals(arguments.get(2)))
                    .findFirst()
                    .orElseThrow();
            run(peer, servers, "cold-" + ProcessHandle.current().pid());
            System.exit(0);
        } catch (Throwable e) {
            // A library's threads would keep the process alive.
            e.printStackTrace();
            System.exit(1);
        }
    }

    private static void run(Peer peer, LockOptions servers, String lockName) throws Exception {
        long start = System.nanoTime();
        List<Peer.Client> clients = new ArrayList<>(List.of(peer.opener().open(servers)));
        try (AutoCloseable lock = clients.get(0).lock(lockName)) {
            long elapsed = System.nanoTime() - start;
            System.out.println(elapsed / 1e6);
        }
        while (clients.size() < WORKLOAD.clients) {
            clients.add(peer.opener().open(servers));
        }
        System.out.println(new LoadRun(WORKLOAD, 0).throughputWithoutWarmUp(clients, DURATION));
    }
}
