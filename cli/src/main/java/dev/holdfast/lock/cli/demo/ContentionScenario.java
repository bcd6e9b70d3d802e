package dev.holdfast.lock.cli.demo;

import dev.holdfast.lock.cli.demo.CounterWorkload.LoggedGrant;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.stream.Collectors;

/** The demo's first part: clients increment a shared counter, first without a lock and then with one. */
final class ContentionScenario {
    private static final int THREADS = 2;
    private static final int ROUNDS = 6;
    private static final int MAX_GRANTS_PER_LINE = 9;
    private static final int LINE_WIDTH = 110;

    private final DemoEnvironment environment;
    private final DemoReport report;

    ContentionScenario(DemoEnvironment environment, DemoReport report) {
        this.environment = environment;
        this.report = report;
    }

    void run(List<DemoClient> clients) throws InterruptedException {
        long expected = (long) clients.size() * THREADS * ROUNDS;
        report.print("");
        report.print(
                "1. Contention: %d clients x %d threads increment one counter, %d times each",
                clients.size(), THREADS, ROUNDS);
        long unlocked = runWorkload(clients, "", "unlocked").counterValue();
        report.print("   without a lock: %d of %d; the threads overwrote each other's updates", unlocked, expected);

        CounterWorkload locked = runWorkload(clients, environment.lockName("counter"), "locked");
        List<LoggedGrant> grants = locked.grants();
        report.print(
                "   with the lock, in order of grant (%s):",
                environment.hasFencing() ? "token and thread" : "thread; this backend has no tokens");
        printGrants(grants);
        long count = locked.counterValue();
        report.print(
                "   final count: %d of %d%s", count, expected, report.check(count == expected, "updates were lost"));
        if (environment.hasFencing()) {
            boolean rising = tokensRise(grants);
            report.print(
                    "   tokens strictly rising: %s%s",
                    rising ? "yes" : "no", report.check(rising, "tokens do not rise from grant to grant"));
        } else {
            report.print("   tokens strictly rising: this backend has none");
        }
    }

    private CounterWorkload runWorkload(List<DemoClient> clients, String lock, String fileSuffix)
            throws InterruptedException {
        Path counter = environment.newFile("counter-" + fileSuffix);
        CounterWorkload workload =
                new CounterWorkload(lock, THREADS, ROUNDS, counter, environment.newFile("grants-" + fileSuffix));
        List<Callable<Void>> tasks = new ArrayList<>();
        for (DemoClient client : clients) {
            tasks.add(() -> {
                client.run(workload);
                return null;
            });
        }
        CounterWorkload.runConcurrently(tasks);
        return workload;
    }

    private void printGrants(List<LoggedGrant> grants) {
        int tokenWidth =
                grants.stream().mapToInt(grant -> grant.token().length()).max().orElse(1);
        int perLine = Math.min(MAX_GRANTS_PER_LINE, LINE_WIDTH / (tokenWidth + 6));
        for (int i = 0; i < grants.size(); i += perLine) {
            report.print(
                    "     %s",
                    grants.subList(i, Math.min(grants.size(), i + perLine)).stream()
                            .map(grant -> ("%" + tokenWidth + "s %s").formatted(grant.token(), grant.thread()))
                            .collect(Collectors.joining("   ")));
        }
    }

    private static boolean tokensRise(List<LoggedGrant> grants) {
        long last = 0;
        for (LoggedGrant grant : grants) {
            if (grant.token().equals(CounterWorkload.NO_TOKEN) || Long.parseLong(grant.token()) <= last) {
                return false;
            }
            last = Long.parseLong(grant.token());
        }
        return true;
    }
}
