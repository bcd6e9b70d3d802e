package dev.holdfast.lock.tck.internal.nemesis;

import static dev.holdfast.lock.tck.internal.fixture.CheckAssertions.assertConclusive;

import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.tck.ServerNode;
import dev.holdfast.lock.tck.internal.catalog.SkipReason;
import dev.holdfast.lock.tck.internal.fault.NodeSelection;
import dev.holdfast.lock.tck.internal.fixture.CheckContext;
import dev.holdfast.lock.tck.internal.fixture.Describe;
import dev.holdfast.lock.tck.internal.fixture.SkippedCheck;
import dev.holdfast.lock.tck.internal.fixture.Task;
import dev.holdfast.lock.tck.internal.fixture.TestClient;
import dev.holdfast.lock.tck.internal.fixture.Violation;
import dev.holdfast.lock.tck.internal.nemesis.NemesisSchedule.Step;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.SplittableRandom;
import java.util.stream.Collectors;

/** Runs workers against a set of locks while a {@link FaultInjector} executes a fault schedule. */
public final class NemesisRun {
    /** How many locks each client must acquire after the faults have ended. */
    private static final int LOCKS_PROBED_PER_CLIENT = 10;

    /** How long the history keeps a lease that has ended. The limit bounds the memory of a long run. */
    private static final Duration RETENTION = Duration.ofSeconds(30);

    private static final Duration TIMEOUT_UNDER_LOAD = Duration.ofSeconds(5);

    private final CheckContext ctx;
    private final Workload workload;
    private final boolean withReaders;
    private final List<ServerNode> nodes;
    private final WorkerLog log;
    private final List<ReopenableClient> clients = new ArrayList<>();
    private final List<String> locks;
    private final FaultInjector injector;
    private volatile boolean stopped;

    /**
     * Opens the clients.
     *
     * @param withReaders whether half of the calls are shared
     * @param keepFirstClient whether the first client is never reopened, so that its leaks accumulate
     */
    public NemesisRun(CheckContext ctx, Workload workload, boolean withReaders, boolean keepFirstClient)
            throws Exception {
        this.withReaders = withReaders;
        this.ctx = ctx;
        this.workload = workload;
        nodes = NodeSelection.nodes(ctx.harness(), ctx.clock());
        // With hundreds of workers on a few processors, calls must end but cannot be punctual.
        log = new WorkerLog(ctx, workload.equals(Workload.HEAVY) ? ctx.harness().recovery() : CheckContext.SLACK);
        locks = ctx.newLockNames(workload.locks());
        for (int i = 0; i < workload.clients(); i++) {
            clients.add(new ReopenableClient(ctx.newClient()));
        }
        injector = new FaultInjector(ctx, nodes, clients, locks, keepFirstClient);
        ctx.onCleanup(injector::healServers);
        ctx.onCleanup(() -> stopped = true);
    }

    public int servers() {
        return nodes.size();
    }

    public WorkerLog log() {
        return log;
    }

    /** Returns a request for a random lock, in a random mode if the run has readers. */
    LockRequest nextRequest(SplittableRandom random) {
        LockRequest request = ctx.request(locks.get(workload.nextLock(random)));
        return withReaders && random.nextBoolean() ? request.shared() : request;
    }

    /** Returns whether the run has failed so far, and otherwise discards the old part of its history. */
    private boolean hasFailed() {
        long old = ctx.events().elapsed() - RETENTION.toNanos();
        if (!log.problems().isEmpty() || !ctx.history().snapshot().violations().isEmpty()) {
            return true;
        }
        ctx.history().forget(old);
        return false;
    }

    /** Sleeps between two calls of a worker; the more workers there are, the longer. */
    public void pause(SplittableRandom random) throws InterruptedException {
        int factor = workload.workers() / Workload.LIGHT.workers();
        ctx.sleep(Duration.ofNanos(NemesisSchedule.randomFraction(random, ctx.lease(), 0.001, 0.05) * factor));
    }

    public boolean isStopped() {
        return stopped;
    }

    /** Runs the schedule of one seed. Afterwards all clients are open and idle. */
    public void run(long seed, Duration length) throws Exception {
        List<Step> steps = NemesisSchedule.of(
                seed, workload, NemesisSchedule.survived(ctx.effective()), nodes.size(), ctx.lease(), length);
        ctx.log("seed " + seed + ": " + steps.size() + " faults in " + Describe.duration(length));
        stopped = false;
        injector.reopenClients();
        List<Task<String>> tasks = new ArrayList<>();
        List<Runnable> interrupters = new ArrayList<>();
        int before = log.grants();
        for (int i = 0; i < workload.workers(); i++) {
            ReopenableClient client = clients.get(i % clients.size());
            NemesisWorker worker = new NemesisWorker(ctx, this, client, client.testClient() + "-" + i, seed + i);
            Task<String> task = ctx.startTask("worker " + i, worker);
            tasks.add(task);
            interrupters.add(() -> {
                worker.expectInterrupt();
                task.interrupt();
            });
            if (workload.equals(Workload.HEAVY)) {
                // Spread the start of the workers over two leases.
                ctx.sleep(ctx.lease().multipliedBy(2).dividedBy(workload.workers()));
            }
        }
        Task<Integer> nemesis =
                ctx.startTask("nemesis", () -> injector.run(steps, length, interrupters, this::hasFailed));
        Duration slowest = ctx.harness().recovery().multipliedBy(2);
        int count;
        try {
            count = nemesis.get(length.plus(slowest.multipliedBy(3)));
            if (ctx.rounds(0, 1) == 1 && !hasFailed()) {
                assertReopensUnderLoad();
            }
        } finally {
            // Workers that overload the machine would also hold up the cleanup.
            stopped = true;
        }
        for (Task<String> task : tasks) {
            task.get(slowest.plus(ctx.lease().multipliedBy(5)));
        }
        if (hasFailed()) {
            log.recentLines().forEach(line -> ctx.log("at " + line));
            ctx.assertSafe("under random faults");
            throw Violation.noProgress("%s", log.problems().stream().limit(3).collect(Collectors.joining("; ")));
        }
        if (count == 0 && !injector.unsupported().isEmpty()) {
            throw new SkippedCheck(
                    SkipReason.NO_HOOK,
                    "seed %d injected no fault, because there is no hook for %s; try another seed"
                            .formatted(seed, injector.unsupported()));
        }
        assertConclusive(count > 0, "not injected: %d faults were planned, but none was injected", steps.size());
        long minimumGrants =
                length.dividedBy(ctx.lease().multipliedBy(2)) * workload.clients() / Workload.LIGHT.clients();
        assertConclusive(
                log.grants() - before >= minimumGrants,
                "%s are too few to prove anything; expected %d",
                log,
                minimumGrants);
        assertClientsRecovered();
    }

    /**
     * Reopens a client while the other clients' workers run. Their load can delay any request, so the client gets a long
     * operation timeout and as long a wait, and is closed again before any worker uses it.
     */
    private void assertReopensUnderLoad() throws InterruptedException {
        ReopenableClient last = clients.get(clients.size() - 1);
        last.close();
        TestClient client = last.testClient();
        Duration recovery = ctx.harness().recovery();
        String timeout = "operation-timeout=" + TIMEOUT_UNDER_LOAD.toSeconds() + "s";
        ctx.timing().waitUntil("a client can be reopened under load", recovery, () -> last.tryOpen(timeout));
        // If the release is not confirmed, the lock must expire before the check counts the remaining entries.
        LockRequest request = ctx.requestWithTripleLease(ctx.newLockName());
        client.assertReleasesOrRetries(
                client.assertAcquiresAfterRecovery(request, TIMEOUT_UNDER_LOAD, "all faults have ended"));
        client.close();
    }

    /** Runs after the workers have stopped, because their load can keep a login from ending within its timeout. */
    private void assertClientsRecovered() throws Exception {
        injector.reopenClients();
        int each = Math.min(locks.size(), LOCKS_PROBED_PER_CLIENT);
        for (int i = 0; i < clients.size(); i++) {
            TestClient testClient = clients.get(i).testClient();
            for (int j = 0; j < each; j++) {
                String name = locks.get((i * each + j) % locks.size());
                testClient.release(testClient.assertAcquiresAfterRecovery(name, "all faults have ended"));
            }
        }
    }

    public void close() {
        clients.forEach(ReopenableClient::close);
    }

    /** Closes all clients except the first, discards the history, and returns the remaining idle client. */
    public TestClient closeAllButFirstClient() {
        clients.subList(1, clients.size()).forEach(ReopenableClient::close);
        ctx.assertSafe("under random faults");
        ctx.history().forget(Long.MAX_VALUE);
        return clients.get(0).testClient();
    }

    /** Summarizes the run for the log. */
    public String summary() {
        return (withReaders ? "with readers, " : "") + log + ", " + injector;
    }
}
