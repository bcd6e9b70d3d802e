package dev.holdfast.lock.tck.internal.trial;

import static dev.holdfast.lock.tck.internal.fixture.CheckAssertions.assertTrue;

import dev.holdfast.lock.Fault;
import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockException;
import dev.holdfast.lock.LockGuarantees;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.LockUnavailableException;
import dev.holdfast.lock.Property;
import dev.holdfast.lock.tck.Harness;
import dev.holdfast.lock.tck.Injection;
import dev.holdfast.lock.tck.ServerNode;
import dev.holdfast.lock.tck.internal.catalog.Modes;
import dev.holdfast.lock.tck.internal.fault.FaultScenario;
import dev.holdfast.lock.tck.internal.fault.NodePartition;
import dev.holdfast.lock.tck.internal.fixture.Action;
import dev.holdfast.lock.tck.internal.fixture.CheckContext;
import dev.holdfast.lock.tck.internal.fixture.Hooks;
import dev.holdfast.lock.tck.internal.fixture.LockDriver;
import dev.holdfast.lock.tck.internal.fixture.Task;
import dev.holdfast.lock.tck.internal.fixture.TestClient;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicBoolean;

/**
 * Injects a node fault under {@link FaultTraffic}, and lets rivals request the same locks during and after the fault. A
 * write that was confirmed but not replicated then shows in the history as two holders, or as tokens out of order.
 *
 * <p>Each round has a new rival. An older client may still use the stale leader, and would reject a fallen token (rule
 * F5) before the history records it.
 */
public final class NodeFaultTrial {
    private static final int RIVALS_PER_RECOVERY = 10;

    /** No trial starts after this time, so that a long recovery time does not exhaust the check's limit. */
    private static final Duration LAST_START = Duration.ofMinutes(3);

    /** A library may wait for the silent node in every call. The contest after the fault then covers the other locks. */
    private static final Duration ADAPTER_CONTEST_LIMIT = Duration.ofSeconds(2);

    private final CheckContext ctx;
    private final FaultTraffic traffic;

    private final TestClient backendClient;

    private NodeFaultTrial(CheckContext ctx) throws Exception {
        this.ctx = ctx;
        traffic = new FaultTraffic(ctx);
        backendClient = BackendDriver.newClient(ctx, Duration.ZERO);
    }

    public static void run(FaultScenario scenario, Fault fault) throws Exception {
        CheckContext ctx = scenario.context();
        long from = ctx.now();
        for (Injection injection : injections(ctx, fault)) {
            if (ctx.since(from).compareTo(LAST_START) > 0) {
                ctx.log("no time is left for a trial in which " + injection.name());
                continue;
            }
            AtomicBoolean closed = new AtomicBoolean();
            Action close = () -> {
                if (!closed.getAndSet(true)) {
                    injection.close();
                }
            };
            ctx.onCleanup(close);
            injection.prepare();
            new NodeFaultTrial(ctx).inject(scenario, fault, injection);
            close.run();
        }
    }

    /** Returns the harness's first injections, which begin with the leader, or partitions that cover an unknown leader. */
    private static List<Injection> injections(CheckContext ctx, Fault fault) throws Exception {
        List<Injection> listed = ctx.harness().injections(fault);
        boolean knowsLeader = ctx.harness() instanceof LockDriver.AdapterFactory adapter
                ? adapter.knowsLeader()
                : Hooks.isOverridden(Harness.class, "leader", ctx.harness());
        if (knowsLeader || listed.isEmpty() || !(listed.get(0) instanceof NodePartition)) {
            return listed.subList(0, Math.min(ctx.rounds(1, 3), listed.size()));
        }
        List<ServerNode> nodes = List.copyOf(ctx.harness().nodes());
        int minority = Math.max(1, (nodes.size() - 1) / 2);
        List<Injection> partitions = new ArrayList<>();
        for (int i = 0; i < nodes.size(); i += minority) {
            partitions.add(new NodePartition(nodes.subList(i, Math.min(i + minority, nodes.size()))));
        }
        return partitions;
    }

    private void inject(FaultScenario scenario, Fault fault, Injection injection) throws Exception {
        LockGuarantees claims = backendClient.guarantees();
        scenario.beginFault(injection.name() + " while clients acquire and renew", claims);
        traffic.start(claims.sharedLocks() ? ctx.modes() : List.of(Modes.EXCLUSIVE));
        Lease unrenewed = backendClient.assertAcquiresAfterRecovery(ctx.newLockName(), "the lock is unused");
        Action heal = VerifiedFaults.inject(ctx, fault, injection, traffic::onStrike);

        // A response does not prove that the election is over, because an isolated leader may have sent it.
        Duration period = fault == Fault.NODE_PARTITION ? ctx.harness().recovery() : Duration.ZERO;
        List<Lease> checked =
                scenario.isClaimed(Property.EXCLUSION) && !ctx.isAdapter() ? List.of(unrenewed) : List.of();
        contestFor(period, checked);
        traffic.stop();
        heal.run();
        contestFor(Duration.ZERO, List.of());
        traffic.closeClients();
        backendClient.close();
    }

    /** Runs rounds for the period, and then until a rival gets all its responses or the recovery time has passed. */
    private void contestFor(Duration period, List<Lease> checked) throws Exception {
        long from = ctx.now();
        while (ctx.since(from).compareTo(period.plus(ctx.harness().recovery())) < 0) {
            boolean last = ctx.since(from).compareTo(period) >= 0;
            if (contestWithNewRival(checked) && last) {
                return;
            }
        }
    }

    /** Returns whether the servers responded to each request for the later grants. */
    private boolean contestWithNewRival(List<Lease> checked) throws Exception {
        Duration round = ctx.harness().recovery().dividedBy(RIVALS_PER_RECOVERY);
        long from = ctx.now();
        TestClient rival;
        try {
            rival = ctx.newImpatientClient();
        } catch (LockException e) {
            ctx.log("a new client cannot be opened: " + e.getMessage());
            ctx.sleep(round.minus(ctx.since(from)));
            return false;
        }
        Task<Boolean> grants =
                ctx.startTask(rival + " contends", () -> isServed(rival) && contest(rival, traffic.againstGrants()));
        do {
            ctx.sleep(ctx.lease().dividedBy(5));
            contest(rival, traffic.againstRenewals());
        } while (!grants.isDone() || ctx.since(from).compareTo(round) < 0);
        for (Lease lease : checked) {
            assertNotConfirmedOnceTaken(rival, lease);
        }
        rival.close();
        return grants.get(Duration.ZERO);
    }

    /** An adapter may report an error as a busy lock, so only a grant shows that the servers respond to it. */
    private boolean isServed(TestClient rival) throws InterruptedException {
        try {
            return !ctx.isAdapter()
                    || rival.tryAcquire(ctx.request(ctx.newLockName())).isPresent();
        } catch (LockUnavailableException e) {
            return false;
        }
    }

    /** Makes one attempt for each request, and returns false as soon as the servers are unavailable. */
    private boolean contest(TestClient rival, List<LockRequest> requests) throws InterruptedException {
        long from = ctx.now();
        for (LockRequest request : requests) {
            if (ctx.isAdapter() && ctx.since(from).compareTo(ADAPTER_CONTEST_LIMIT) > 0) {
                break;
            }
            try {
                rival.tryAcquire(request).ifPresent(rival::release);
            } catch (LockUnavailableException e) {
                return false;
            } catch (LockException | UnsupportedOperationException refused) {
                // A refusal is safe, and a client may withdraw its claim of shared locks after a fault.
            }
        }
        return true;
    }

    /** Calls the backend directly, because a client's checks never extend a lease and so leave no evidence. */
    private void assertNotConfirmedOnceTaken(TestClient rival, Lease lease) throws InterruptedException {
        Optional<Lease> next;
        try {
            next = rival.tryAcquire(ctx.request(lease.name()));
        } catch (LockException e) {
            return;
        }
        if (next.isPresent()) {
            rival.release(next.get());
            assertTrue(
                    !((BackendDriver) backendClient.driver()).check(lease),
                    "Hold.check confirmed that %s owns %s after %s was granted it; a stale node has responded",
                    backendClient,
                    lease.name(),
                    rival);
        }
    }
}
