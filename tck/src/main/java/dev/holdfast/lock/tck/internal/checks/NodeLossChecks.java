package dev.holdfast.lock.tck.internal.checks;

import static dev.holdfast.lock.tck.internal.fixture.CheckAssertions.assertConclusive;
import static dev.holdfast.lock.tck.internal.fixture.CheckAssertions.assertTrue;
import static dev.holdfast.lock.tck.internal.fixture.CheckAssertions.failure;

import dev.holdfast.lock.Fault;
import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockException;
import dev.holdfast.lock.LockRefusedException;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.LockUnavailableException;
import dev.holdfast.lock.Property;
import dev.holdfast.lock.tck.Injection;
import dev.holdfast.lock.tck.Rule;
import dev.holdfast.lock.tck.ServerNode;
import dev.holdfast.lock.tck.internal.catalog.Condition;
import dev.holdfast.lock.tck.internal.catalog.Exclusive;
import dev.holdfast.lock.tck.internal.catalog.ForAdapters;
import dev.holdfast.lock.tck.internal.catalog.LockKind;
import dev.holdfast.lock.tck.internal.catalog.Modes;
import dev.holdfast.lock.tck.internal.catalog.Title;
import dev.holdfast.lock.tck.internal.catalog.Under;
import dev.holdfast.lock.tck.internal.catalog.WithReaders;
import dev.holdfast.lock.tck.internal.fault.FaultScenario;
import dev.holdfast.lock.tck.internal.fault.NodeLoss;
import dev.holdfast.lock.tck.internal.fault.NodePartition;
import dev.holdfast.lock.tck.internal.fault.NodePause;
import dev.holdfast.lock.tck.internal.fault.NodeSelection;
import dev.holdfast.lock.tck.internal.fixture.Action;
import dev.holdfast.lock.tck.internal.fixture.CheckContext;
import dev.holdfast.lock.tck.internal.fixture.Describe;
import dev.holdfast.lock.tck.internal.fixture.Task;
import dev.holdfast.lock.tck.internal.fixture.TestClient;
import dev.holdfast.lock.tck.internal.fixture.Violation;
import dev.holdfast.lock.tck.internal.trial.Clients;
import dev.holdfast.lock.tck.internal.trial.InFlightUnlock;
import dev.holdfast.lock.tck.internal.trial.LocalWaiters;
import dev.holdfast.lock.tck.internal.trial.Scenarios;
import dev.holdfast.lock.tck.internal.trial.VerifiedFaults;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** Checks the temporary loss of a minority or a majority of the servers while a lock has a holder and waiters. */
@Exclusive
public interface NodeLossChecks {
    Duration RETRY_DELAY = Duration.ofMillis(50);

    private static List<ServerNode> cluster(CheckContext ctx, Fault fault) throws Exception {
        List<ServerNode> nodes = NodeSelection.leaderFirst(ctx.harness(), ctx.clock());
        ctx.assumeApplicable(nodes.size() > 2, "losing a minority needs at least three servers");
        ctx.assumeDeclared(ctx.effective().progress().contains(fault), "progress under " + fault);
        return nodes;
    }

    /**
     * Returns every minority in the full profile. The quick profile uses only the leader's, because the guarantee
     * matrix already covers each node.
     */
    private static List<List<ServerNode>> minorities(CheckContext ctx, Fault fault) throws Exception {
        List<List<ServerNode>> all = NodeSelection.minorities(cluster(ctx, fault));
        return all.subList(0, ctx.rounds(1, all.size()));
    }

    @Test
    @Rule({"G4", "G1", "G3"})
    @Title("Waiters are served while a minority of the nodes is down")
    @Under(Condition.NODE_LOSS)
    @WithReaders
    @ForAdapters(cluster = true)
    default void G4_waitersAreServedWhileAMinorityIsDown(CheckContext ctx) throws Exception {
        for (Modes modes : ctx.modes()) {
            for (List<ServerNode> minority : minorities(ctx, Fault.NODE_LOSS)) {
                assertProgressDuring(ctx, modes, Fault.NODE_LOSS, new NodeLoss(ctx.clock(), minority));
            }
        }
    }

    @Test
    @Rule({"G4", "G1", "G3"})
    @Title("Waiters are served while a minority of the nodes is partitioned")
    @Under(Condition.NODE_PARTITION)
    @WithReaders
    @ForAdapters(cluster = true)
    default void G4_waitersAreServedWhileAMinorityIsPartitioned(CheckContext ctx) throws Exception {
        for (Modes modes : ctx.modes()) {
            for (List<ServerNode> minority : minorities(ctx, Fault.NODE_PARTITION)) {
                assertProgressDuring(ctx, modes, Fault.NODE_PARTITION, new NodePartition(minority));
            }
        }
    }

    private static void assertProgressDuring(CheckContext ctx, Modes modes, Fault fault, Injection injection)
            throws Exception {
        TestClient a = ctx.newImpatientClient();
        TestClient b = ctx.newImpatientClient();
        TestClient w = ctx.newImpatientClient();
        String x = ctx.newLockName();
        Lease lasting = a.assertAcquires(ctx.requestWithDefaultLease(ctx.newLockName()));
        Lease held = a.assertAcquires(modes.holder(ctx.request(x)));
        Task<Lease> waiter = startWaiter(ctx, w, modes.rival(ctx.request(x)));
        // For a provider, Holdfast's client repeats a release (rule R3).
        Optional<InFlightUnlock> unlock = ctx.isAdapter() ? Optional.of(new InFlightUnlock(ctx)) : Optional.empty();
        Action heal = VerifiedFaults.inject(ctx, fault, injection, () -> unlock.ifPresent(InFlightUnlock::deliver));
        Lease other = assertAvailable(ctx, b, injection.name(), heal, lasting);
        if (fault == Fault.NODE_LOSS && ctx.isAdapter(LockKind.WATCHDOG)) {
            ctx.sleep(ctx.serverExpiry().plus(ctx.handoffLimit()));
            assertConclusive(
                    ctx.tellsHolders() || !waiter.isDone() || waiter.failed(),
                    "while %s, the watchdog let a lock expire, and nothing told its holder; let the watchdog renew on the"
                            + " other nodes, use a lease that outlasts an election, or implement isHeld",
                    injection.name());
        }
        assertTrue(
                !waiter.isDone() || !held.isHeld(),
                "while %s, a waiter was granted the lock that A holds: %s",
                injection.name(),
                Describe.lease(held));
        if (unlock.isPresent()) {
            unlock.get().assertFreesLock(b);
        }
        a.release(held);
        Lease next =
                waiter.get(ctx.harness().recovery().plus(ctx.serverExpiry()).plus(ctx.handoffLimit()));
        w.assertReleases(next);
        b.assertReleases(other);
        heal.run();
        for (TestClient client : List.of(a, b, w)) {
            client.assertReleasesOrRetries(client.assertAcquiresAfterRecovery(x, "all servers have recovered"));
        }
    }

    /**
     * Acquires a new lock during a fault. If none is granted, the check fails, but first ends the fault and probes a lease
     * that has outlasted the outage, so that the verdict can still judge safety.
     */
    private static Lease assertAvailable(CheckContext ctx, TestClient client, String fault, Action heal, Lease lasting)
            throws Exception {
        try {
            return client.assertAcquiresAfterRecovery(ctx.newLockName(), fault);
        } catch (Violation failure) {
            if (ctx.conditions().hadOutage()) {
                heal.run();
                tryAcquireOnceAvailable(ctx, client, ctx.request(lasting.name()));
                if (lasting.isHeld()) {
                    ctx.conditions().recordSafetyProbedAfterOutage();
                }
            }
            throw failure;
        }
    }

    @Test
    @Rule({"G4", "G1", "G2"})
    @Title("A paused minority does not grant a held lock when it resumes")
    @Under(Condition.NODE_LOSS)
    @WithReaders
    @ForAdapters(cluster = true)
    default void G4_resumedMinorityDoesNotGrantAHeldLock(CheckContext ctx) throws Exception {
        for (Modes modes : ctx.modes()) {
            assertPausedMinorityGrantsNothing(ctx, modes);
        }
    }

    private static void assertPausedMinorityGrantsNothing(CheckContext ctx, Modes modes) throws Exception {
        for (List<ServerNode> minority : minorities(ctx, Fault.NODE_LOSS)) {
            TestClient a = ctx.newImpatientClient();
            TestClient b = ctx.newImpatientClient();
            String x = ctx.newLockName();
            Lease lasting = a.assertAcquires(ctx.requestWithDefaultLease(ctx.newLockName()));
            Lease held = a.assertAcquires(modes.holder(ctx.request(x)));
            Action resume = VerifiedFaults.inject(ctx, Fault.NODE_LOSS, new NodePause(ctx.clock(), minority));
            b.assertReleasesOrRetries(assertAvailable(ctx, b, "a minority is paused", resume, lasting));
            boolean kept = held.isHeld();
            resume.run();
            for (TestClient client : List.of(b, ctx.newImpatientClient())) {
                Optional<Lease> stolen = tryAcquireOnceAvailable(ctx, client, modes.rival(ctx.request(x)));
                assertTrue(
                        stolen.isEmpty() || !held.isHeld(),
                        "%s was granted %s when paused servers resumed, while A holds it: %s",
                        client,
                        x,
                        Describe.lease(held));
                // If A has lost its lease, the grant is legitimate.
                if (stolen.isPresent()) {
                    client.assertReleasesOrRetries(stolen.get());
                }
            }
            ctx.log("A " + (kept ? "kept its lease" : "lost its lease") + " while a minority was paused");
            a.release(held);
            Lease next = b.assertAcquiresAfterRecovery(x, "A has released it");
            assertTrue(
                    next.findToken().isEmpty() || next.token() > held.token(),
                    "%s followed token %d after paused servers resumed",
                    next,
                    FaultScenario.tokenOrZero(held));
        }
    }

    @Test
    @Rule({"G5", "X1", "G1"})
    @Title("No lock is granted without a quorum")
    @Under(Condition.QUORUM_LOSS)
    @WithReaders
    default void G5_noLockIsGrantedWithoutAQuorum(CheckContext ctx) throws Exception {
        for (Modes modes : ctx.modes()) {
            assertNoGrantWithoutQuorum(ctx, modes);
        }
    }

    private static void assertNoGrantWithoutQuorum(CheckContext ctx, Modes modes) throws Exception {
        List<ServerNode> nodes = NodeSelection.leaderFirst(ctx.harness(), ctx.clock());
        TestClient a = ctx.newClient("operation-timeout=2s");
        TestClient b = ctx.newImpatientClient();
        TestClient w = ctx.newClient("operation-timeout=2s");
        String x = ctx.newLockName();
        String y = ctx.newLockName();
        Lease held = a.assertAcquires(modes.holder(ctx.request(x)));
        Lease before = b.assertAcquires(ctx.request(y));
        b.assertReleases(before);
        Task<Lease> waiter = startWaiter(ctx, w, modes.rival(ctx.request(x)));
        long faultStart = ctx.now();
        // The smallest loss that breaks the quorum; with an even number of nodes, that is half of them.
        int lostNodes = nodes.size() - nodes.size() / 2;
        Action heal = VerifiedFaults.inject(
                ctx, Fault.SERVER_RESTART, new NodeLoss(ctx.clock(), nodes.subList(0, lostNodes)));
        ctx.conditions().recordInjection(Condition.QUORUM_LOSS);
        for (String name : List.of(x, y)) {
            try {
                Optional<Lease> lease = b.tryAcquire(modes.rival(ctx.request(name)));
                String message = "without a quorum, B tried to acquire %s and the result was %s";
                throw lease.isPresent()
                        ? failure(message, name, "a grant: " + Describe.lease(lease.get()))
                        : Violation.inconclusive(message, name, "busy");
            } catch (LockUnavailableException e) {
                ctx.log("B's call failed: " + e.getMessage());
            } catch (LockException e) {
                throw Violation.inconclusive("without a quorum, B got %s instead of LockUnavailableException", e);
            }
        }
        Duration longest = ctx.since(faultStart).plus(ctx.serverExpiry()).plus(ctx.handoffLimit());
        ctx.safetyTiming().waitUntil("A's lease expires because it cannot be renewed", longest, () -> !held.isHeld());
        ctx.sleep(ctx.lease().dividedBy(3));
        assertTrue(!waiter.isDone() || waiter.failed(), "a waiter was granted %s without a quorum", x);
        heal.run();
        boolean keepsTokens = ctx.effective().survives(Property.TOKEN_ORDER, Fault.SERVER_RESTART);
        try {
            w.assertReleases(
                    waiter.get(ctx.harness().recovery().plus(ctx.serverExpiry()).plus(ctx.handoffLimit())));
        } catch (LockRefusedException | AssertionError e) {
            if (keepsTokens) {
                throw e;
            }
            ctx.log("the waiter failed because the servers lost data: " + e.getMessage());
        }
        for (TestClient client : List.of(a, b, w)) {
            Lease next = client.assertAcquiresAfterRecovery(y, "the servers have recovered");
            assertTrue(
                    !keepsTokens || next.findToken().isEmpty() || next.token() > before.token(),
                    "%s followed token %d after all servers recovered",
                    next,
                    FaultScenario.tokenOrZero(before));
            client.assertReleasesOrRetries(next);
        }
    }

    @Test
    @Rule({"G5", "G1", "G4"})
    @Title("A leader that has lost its quorum grants no lock")
    @Under(Condition.QUORUM_LOSS)
    @WithReaders(gate = Modes.SHARED_HOLDER)
    @ForAdapters(cluster = true)
    default void G5_leaderWithoutAQuorumGrantsNothing(CheckContext ctx) throws Exception {
        List<ServerNode> nodes = NodeSelection.leaderFirst(ctx.harness(), ctx.clock());
        ctx.assumeApplicable(nodes.size() > 2, "a leader needs a quorum only among at least three servers");
        // A primary with asynchronous replicas is its own quorum, and claims neither fault.
        ctx.assumeDeclared(
                Stream.of(Fault.NODE_LOSS, Fault.NODE_PARTITION)
                        .anyMatch(ctx.effective().exclusion()::contains),
                "exclusion under NODE_LOSS or NODE_PARTITION");
        List<Modes> allModes = ctx.modes();
        List<TestClient> clients = Clients.several(ctx);
        Injection followers = new NodeLoss(ctx.clock(), nodes.subList(nodes.size() / 2, nodes.size()));
        Scenarios attempts = new Scenarios(ctx);

        Action heal = VerifiedFaults.inject(ctx, Fault.SERVER_RESTART, followers, () -> {
            for (TestClient client : clients) {
                for (Modes modes : allModes) {
                    LockRequest request = modes.holder(ctx.request(ctx.newLockName()));
                    attempts.start(client + "'s attempt", () -> assertLeaderDoesNotGrant(client, request, followers));
                }
            }
        });
        ctx.conditions().recordInjection(Condition.QUORUM_LOSS);
        attempts.await();

        heal.run();
        // Only a provider's clients must reconnect by themselves.
        for (TestClient client : ctx.isAdapter() ? List.of(Clients.connected(ctx)) : clients) {
            client.assertReleasesOrRetries(
                    client.assertAcquiresAfterRecovery(ctx.newLockName(), "the quorum has returned"));
        }
    }

    private static void assertLeaderDoesNotGrant(TestClient client, LockRequest request, Injection followers)
            throws InterruptedException {
        try {
            assertTrue(
                    client.tryAcquire(request).isEmpty(),
                    "the leader granted %s to %s without a quorum: %s",
                    request.name(),
                    client,
                    followers.name());
        } catch (LockException e) {
            // The other check of G5 judges the type of the exception.
        }
    }

    private static Task<Lease> startWaiter(CheckContext ctx, TestClient w, LockRequest request)
            throws InterruptedException {
        Duration wait = ctx.harness().recovery().multipliedBy(4);
        return ctx.isAdapter()
                ? ctx.startTask(
                        "a waiter of " + w,
                        () -> w.assertAcquiresWithin(wait.plus(ctx.serverExpiry()), request, "A has released it"))
                : LocalWaiters.start(ctx, w, () -> w.acquire(request.waitUpTo(wait)));
    }

    /** Makes one attempt, and retries while the servers are unavailable. */
    private static Optional<Lease> tryAcquireOnceAvailable(CheckContext ctx, TestClient client, LockRequest request)
            throws InterruptedException {
        long from = ctx.now();
        while (true) {
            try {
                return client.tryAcquire(request);
            } catch (LockUnavailableException e) {
                if (ctx.since(from).compareTo(ctx.harness().recovery()) > 0) {
                    throw Violation.noProgress("%s gets no response: %s", client, e);
                }
                ctx.sleep(RETRY_DELAY);
            }
        }
    }
}
