package dev.holdfast.lock.tck.internal.checks;

import dev.holdfast.lock.Fault;
import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.Property;
import dev.holdfast.lock.tck.Injection;
import dev.holdfast.lock.tck.MissingHook;
import dev.holdfast.lock.tck.Rule;
import dev.holdfast.lock.tck.ServerNode;
import dev.holdfast.lock.tck.internal.catalog.Condition;
import dev.holdfast.lock.tck.internal.catalog.Exclusive;
import dev.holdfast.lock.tck.internal.catalog.Modes;
import dev.holdfast.lock.tck.internal.catalog.Title;
import dev.holdfast.lock.tck.internal.catalog.Under;
import dev.holdfast.lock.tck.internal.catalog.WithReaders;
import dev.holdfast.lock.tck.internal.fault.NodePartition;
import dev.holdfast.lock.tck.internal.fault.NodePause;
import dev.holdfast.lock.tck.internal.fault.NodeSelection;
import dev.holdfast.lock.tck.internal.fixture.Action;
import dev.holdfast.lock.tck.internal.fixture.CheckContext;
import dev.holdfast.lock.tck.internal.fixture.Describe;
import dev.holdfast.lock.tck.internal.fixture.TestClient;
import dev.holdfast.lock.tck.internal.history.Claims;
import dev.holdfast.lock.tck.internal.trial.Clients;
import dev.holdfast.lock.tck.internal.trial.LeaseProbe;
import dev.holdfast.lock.tck.internal.trial.Scenarios;
import dev.holdfast.lock.tck.internal.trial.VerifiedFaults;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.BooleanSupplier;
import java.util.function.Function;
import org.junit.jupiter.api.Test;

/** Checks exclusion under faults that their victim does not notice: freezes, and connections that fall silent. */
public interface GrayFailureChecks {

    /** A resumed leader may expire leases that its successor has renewed, before it learns that it was replaced. */
    @Test
    @Exclusive
    @Rule({"G1", "G4"})
    @Title("The lock stays safe when the leader is frozen for longer than a lease")
    @Under(Condition.NODE_LOSS)
    @WithReaders(gate = Modes.SHARED_HOLDER)
    default void G1_leaderIsFrozenForLongerThanALease(CheckContext ctx) throws Exception {
        ctx.assumeApplicable(ctx.harness().nodes().size() > 2, "replacing a leader needs at least three servers");
        ctx.assumeDeclared(
                Claims.cover(ctx.effective(), Property.EXCLUSION, Fault.NODE_LOSS),
                "exclusion under " + Fault.NODE_LOSS);
        List<TestClient> holders = Clients.several(ctx);
        for (int round = 0; round < ctx.rounds(1, 4); round++) {
            // Three times the short lease outlasts an election.
            Map<Lease, Modes> leases = acquireInEachMode(ctx, holders, ctx::requestWithTripleLease);
            Duration freeze = leases.keySet()
                    .iterator()
                    .next()
                    .duration()
                    .plus(ctx.serverExpiry().minus(ctx.lease()))
                    .plusSeconds(1);
            String fault = Fault.NODE_LOSS + ": the leader was frozen for " + Describe.duration(freeze);
            TestClient rival = Clients.connected(ctx);
            Action resume = VerifiedFaults.inject(
                    ctx,
                    Fault.NODE_LOSS,
                    new NodePause(ctx.clock(), List.of(ctx.harness().leader())));
            assertExcludedFor(ctx, freeze, leases, rival, fault);
            resume.run();
            ctx.log(leases.keySet().stream().filter(Lease::isHeld).count() + " of " + leases.size()
                    + " leases outlasted the freeze");
            assertExcludedFor(ctx, ctx.serverExpiry(), leases, rival, fault + " and has resumed");
            leases.keySet().forEach(Lease::close);
            rival.assertReleasesOrRetries(
                    rival.assertAcquiresAfterRecovery(ctx.newLockName(), "the leader has resumed"));
        }
    }

    /**
     * A renewal after a pause proves that the lock is still held, but perhaps not that its expiry has moved: a server may
     * report a session's activity to the leader only later. Withholding all traffic simulates the pause.
     */
    @Test
    @Exclusive
    @Rule({"G1", "S4"})
    @Title("The lock stays safe when its holder is paused and then partitioned")
    @Under(Condition.CLIENT_PARTITION)
    @WithReaders
    default void G1_clientIsPausedAndThenPartitioned(CheckContext ctx) throws Exception {
        ctx.assumeDeclared(
                ctx.effective().survives(Property.EXCLUSION, Fault.CLIENT_PAUSE)
                        && ctx.effective().survives(Property.EXCLUSION, Fault.CLIENT_PARTITION),
                "exclusion under " + Fault.CLIENT_PAUSE + " and " + Fault.CLIENT_PARTITION);
        TestClient rival = Clients.connected(ctx);
        for (int round = 0; round < ctx.rounds(1, 4); round++) {
            List<TestClient> holders = Clients.several(ctx);
            Map<Lease, Modes> leases = acquireInEachMode(ctx, holders, ctx::request);
            // The pauses last from 30% to 60% of the lease, and end together.
            Duration tenth = leases.keySet().iterator().next().duration().dividedBy(10);
            for (TestClient holder : holders) {
                holder.partition();
                ctx.sleep(tenth);
            }
            ctx.sleep(tenth.multipliedBy(2));
            List<BooleanSupplier> renewals = leases.keySet().stream()
                    .map(lease -> LeaseProbe.renewedOrLost(ctx, lease))
                    .toList();
            holders.forEach(holder -> holder.route().mend());
            ctx.timing()
                    .waitUntil(
                            "a lease is renewed or lost after the pause",
                            tenth.multipliedBy(20),
                            () -> renewals.stream().anyMatch(BooleanSupplier::getAsBoolean));
            ctx.sleep(tenth.dividedBy(4));
            holders.forEach(TestClient::partition);
            Action rejoin = isolateFollowers(ctx);
            String fault = Fault.CLIENT_PAUSE + " followed by " + Fault.CLIENT_PARTITION;
            Scenarios scenarios = new Scenarios(ctx);
            leases.forEach((lease, modes) -> scenarios.start(
                    fault, () -> LeaseProbe.assertExcludesUntilItEnds(ctx, modes, lease, rival, fault)));
            scenarios.await();
            rejoin.run();
            rival.assertReleasesOrRetries(
                    rival.assertAcquiresAfterRecovery(ctx.newLockName(), "the servers are connected"));
        }
    }

    @Test
    @Rule({"G1", "S4"})
    @Title("The lock stays safe when its holder's connections are dropped silently")
    @Under(Condition.CLIENT_PARTITION)
    @WithReaders
    default void G1_holdersConnectionIsDroppedSilently(CheckContext ctx) throws Exception {
        ctx.assumeDeclared(
                ctx.effective().survives(Property.EXCLUSION, Fault.CLIENT_PARTITION),
                "exclusion under " + Fault.CLIENT_PARTITION);
        TestClient a = Clients.connected(ctx);
        TestClient b = Clients.connected(ctx);
        Map<Lease, Modes> leases = acquireInEachMode(ctx, List.of(a), ctx::request);
        a.route().dropConnections();
        String fault = Fault.CLIENT_PARTITION + ": the holder's connections were dropped silently, and new ones work";
        ctx.log(fault);
        assertExcludedFor(ctx, ctx.serverExpiry().plus(ctx.handoffLimit()), leases, b, fault);
    }

    /** Gives each holder one lock for each of the check's modes. */
    private static Map<Lease, Modes> acquireInEachMode(
            CheckContext ctx, List<TestClient> holders, Function<String, LockRequest> request)
            throws InterruptedException {
        Map<Lease, Modes> leases = new LinkedHashMap<>();
        for (Modes modes : ctx.modes()) {
            for (TestClient holder : holders) {
                LockRequest unused = modes.holder(request.apply(ctx.newLockName()));
                leases.put(holder.assertAcquiresAfterRecovery(unused, "the lock is unused"), modes);
            }
        }
        return leases;
    }

    private static void assertExcludedFor(
            CheckContext ctx, Duration period, Map<Lease, Modes> leases, TestClient rival, String fault)
            throws InterruptedException {
        long from = ctx.now();
        do {
            for (Map.Entry<Lease, Modes> held : leases.entrySet()) {
                LeaseProbe.assertExcludes(ctx, held.getValue(), held.getKey(), rival, fault);
            }
            ctx.sleep(ctx.lease().dividedBy(10));
        } while (ctx.since(from).compareTo(period) < 0);
    }

    /** Isolates a minority without the leader, if the provider claims to survive that. Returns the action to heal it. */
    private static Action isolateFollowers(CheckContext ctx) throws Exception {
        List<ServerNode> nodes = NodeSelection.leaderFirst(ctx.harness(), ctx.clock());
        if (nodes.size() > 2 && Claims.cover(ctx.effective(), Property.EXCLUSION, Fault.NODE_PARTITION)) {
            Injection partition = new NodePartition(nodes.subList(1, 1 + (nodes.size() - 1) / 2));
            try {
                return VerifiedFaults.inject(ctx, Fault.NODE_PARTITION, partition);
            } catch (MissingHook e) {
                ctx.log("only the clients are partitioned: " + e.getMessage());
            }
        }
        return () -> {};
    }
}
