package dev.holdfast.lock.tck.internal.checks;

import static dev.holdfast.lock.tck.internal.fixture.CheckAssertions.assertTrue;

import dev.holdfast.lock.Fault;
import dev.holdfast.lock.Lease;
import dev.holdfast.lock.Property;
import dev.holdfast.lock.ReleaseOutcome;
import dev.holdfast.lock.tck.Route;
import dev.holdfast.lock.tck.Rule;
import dev.holdfast.lock.tck.internal.catalog.Condition;
import dev.holdfast.lock.tck.internal.catalog.ForAdapters;
import dev.holdfast.lock.tck.internal.catalog.LockKind;
import dev.holdfast.lock.tck.internal.catalog.Modes;
import dev.holdfast.lock.tck.internal.catalog.Title;
import dev.holdfast.lock.tck.internal.catalog.Under;
import dev.holdfast.lock.tck.internal.catalog.WithReaders;
import dev.holdfast.lock.tck.internal.fault.FaultScenario;
import dev.holdfast.lock.tck.internal.fixture.CheckContext;
import dev.holdfast.lock.tck.internal.fixture.Leases;
import dev.holdfast.lock.tck.internal.fixture.TestClient;
import dev.holdfast.lock.tck.internal.fixture.Violation;
import dev.holdfast.lock.tck.internal.report.Event;
import dev.holdfast.lock.tck.internal.trial.AdapterErrors;
import dev.holdfast.lock.tck.internal.trial.Clients;
import dev.holdfast.lock.tck.internal.trial.VerifiedFaults;
import dev.holdfast.lock.tck.internal.trial.Victim;
import java.util.Optional;
import org.junit.jupiter.api.Test;

/** Checks exclusion and token order under faults of a client and its network. */
public interface ClientFaultChecks {
    @Test
    @Rule({"G1", "G2"})
    @Title("The lock stays safe when its holder crashes")
    @Under(Condition.CLIENT_CRASH)
    @ForAdapters
    @WithReaders
    default void G1_underClientCrash(CheckContext ctx) throws Exception {
        FaultScenario.runInEachMode(ctx, Fault.CLIENT_CRASH, scenario -> {
            Modes modes = scenario.modes();
            TestClient a = ctx.newClient();
            TestClient b = ctx.newClient();
            String x = ctx.newLockName();
            Lease bystander = a.assertAcquires(modes.holder(ctx.requestWithDefaultLease(ctx.newLockName())));
            Victim victim = Victim.of(ctx);
            long token = victim.acquire(modes.holder(ctx.request(x)));
            scenario.beginFault(victim.crash(), b.guarantees());
            recordAttemptOnHeldLock(scenario, b, bystander, "A, which did not crash, holds it");
            Lease next = acquireAfterFault(ctx, modes, b, x, "its holder has crashed");
            scenario.compareTokens(next, token);
            recordAttemptOnHeldLock(scenario, ctx.newClient(), next, "B was granted it after its holder had crashed");
        });
    }

    @Test
    @Rule({"G1", "G2"})
    @Title("The lock stays safe when its holder is paused for longer than its lease")
    @Under(Condition.CLIENT_PAUSE)
    @ForAdapters
    @WithReaders
    default void G1_underClientPause(CheckContext ctx) throws Exception {
        FaultScenario.runInEachMode(ctx, Fault.CLIENT_PAUSE, scenario -> {
            Modes modes = scenario.modes();
            TestClient b = ctx.newClient();
            String x = ctx.newLockName();
            Victim victim = Victim.of(ctx);
            long token = victim.acquire(modes.holder(ctx.request(x)));
            long validUntil = victim.validUntil();
            scenario.beginFault(victim.pause(), b.guarantees());
            Lease next = acquireAfterFault(ctx, modes, b, x, "its holder is paused for longer than its lease");
            boolean early = ctx.now() - validUntil < 0;
            scenario.compareTokens(next, token);
            victim.resume();
            // The resumed holder reports its validity to the history.
            if (!victim.believesItHolds()) {
                assertTrue(
                        !early || !scenario.isClaimed(Property.EXCLUSION),
                        "B was granted %s before the end of the paused holder's lease",
                        x);
                scenario.recordPreserved(Property.EXCLUSION);
            }
            ctx.sleep(ctx.lease().dividedBy(2));
            recordAttemptOnHeldLock(scenario, ctx.newClient(), next, "B holds it, and the paused holder has resumed");
        });
    }

    @Test
    @Rule({"G1", "G2"})
    @Title("The lock stays safe when its holder is partitioned")
    @Under(Condition.CLIENT_PARTITION)
    @ForAdapters
    @WithReaders
    default void G1_underClientPartition(CheckContext ctx) throws Exception {
        FaultScenario.runInEachMode(ctx, Fault.CLIENT_PARTITION, scenario -> {
            Modes modes = scenario.modes();
            TestClient a = ctx.newImpatientClient().warmUp();
            TestClient b = ctx.newClient();
            scenario.beginFault(
                    "a client's packets are dropped in both directions for longer than its lease", b.guarantees());
            if (ctx.isAdapter()) {
                AdapterErrors.assertPartitionGrantsNothing(ctx, b);
            }
            String x = ctx.newLockName();
            Lease held = a.assertAcquires(modes.holder(ctx.request(x)));
            a.partition();
            b.tryAcquire(modes.rival(ctx.request(x))).ifPresent(lease -> {
                recordExclusion(scenario, held);
                b.release(lease);
            });
            VerifiedFaults.assertActive(ctx, a);
            Lease next = acquireAfterFault(ctx, modes, b, x, "its holder is partitioned for longer than its lease");
            recordExclusion(scenario, held);
            scenario.compareTokens(next, FaultScenario.tokenOrZero(held));
            a.heal();
            a.release(held);
            ctx.sleep(ctx.lease().dividedBy(2));
            recordAttemptOnHeldLock(
                    scenario, ctx.newClient(), next, "B holds it, and the previous holder has reconnected");
        });
    }

    @Test
    @Rule({"G1", "G2"})
    @Title("The lock stays safe when its holder's connections are reset")
    @Under(Condition.CONNECTION_RESET)
    @ForAdapters
    @WithReaders
    default void G1_underConnectionReset(CheckContext ctx) throws Exception {
        FaultScenario.runInEachMode(ctx, Fault.CONNECTION_RESET, scenario -> {
            Modes modes = scenario.modes();
            TestClient a = ctx.newImpatientClient().warmUp();
            TestClient b = ctx.newClient().warmUp();
            scenario.beginFault("a holder's connections are reset", b.guarantees());
            if (ctx.isAdapter()) {
                assertErrorsAreNoSuccess(ctx, b);
            }
            String x = ctx.newLockName();
            Lease held = a.assertAcquires(
                    modes.holder(ctx.request(x)).fixedLease(ctx.lease().multipliedBy(4)));
            a.resetConnections();
            Optional<Lease> next = b.tryAcquire(
                    modes.rival(ctx.request(x)).waitUpTo(ctx.lease().dividedBy(2)));
            if (next.isPresent()) {
                recordExclusion(scenario, held);
            } else {
                scenario.recordPreserved(Property.EXCLUSION);
            }
            VerifiedFaults.assertActive(ctx, a);
            a.heal();
            next = next.isPresent()
                    ? next
                    : b.tryAcquire(
                            modes.rival(ctx.request(x)).waitUpTo(ctx.lease().dividedBy(2)));
            next.ifPresent(lease -> recordExclusion(scenario, held));
            a.release(held);
            Lease last =
                    next.isPresent() ? next.get() : acquireAfterFault(ctx, modes, b, x, "its holder has released it");
            scenario.compareTokens(last, FaultScenario.tokenOrZero(held));
            recordAttemptOnHeldLock(scenario, ctx.newClient(), last, "B holds it");
            if (ctx.isAdapter(LockKind.WATCHDOG) || ctx.isAdapter(LockKind.SESSION)) {
                assertKeptAfterMomentaryReset(ctx, b);
            }
        });
    }

    @Test
    @Rule({"G1", "G2"})
    @Title("The lock stays safe when a response is lost")
    @Under(Condition.LOST_RESPONSE)
    @ForAdapters
    @WithReaders(gate = Modes.SHARED_HOLDER)
    default void G1_underReplyLost(CheckContext ctx) throws Exception {
        FaultScenario.runInEachMode(ctx, Fault.REPLY_LOST, scenario -> {
            Modes modes = scenario.modes();
            TestClient a = ctx.newImpatientClient().warmUp();
            TestClient b = ctx.newClient();
            scenario.beginFault("the responses to an acquire and to a release are lost", b.guarantees());
            String x = ctx.newLockName();
            Lease earlier = b.assertAcquires(modes.rival(ctx.request(x)));
            b.assertReleases(earlier);
            a.dropNextReply();
            VerifiedFaults.assertActive(ctx, modes, a, x);
            a.heal();
            Lease next = acquireAfterFault(ctx, modes, b, x, "A did not receive its grant and must release it");
            scenario.compareTokens(next, FaultScenario.tokenOrZero(earlier));
            ctx.sleep(ctx.lease().dividedBy(2));
            recordAttemptOnHeldLock(
                    scenario, ctx.newClient(), next, "B holds it, and A undoes an acquire whose response was lost");
            Lease released =
                    VerifiedFaults.releaseWithoutResponse(ctx, a, y -> modes.holder(ctx.request(y)), a::dropNextReply);
            a.heal();
            Lease after =
                    acquireAfterFault(ctx, modes, b, released.name(), "A has released it, and the response was lost");
            scenario.compareTokens(after, FaultScenario.tokenOrZero(released));
            ctx.sleep(ctx.lease().dividedBy(2));
            recordAttemptOnHeldLock(
                    scenario, ctx.newClient(), after, "B holds it, and A repeats a release whose response was lost");
        });
    }

    @Test
    @Rule({"G1", "G2"})
    @Title("The lock stays safe when a request arrives after its caller gave up")
    @Under(Condition.TIMED_OUT_REQUEST)
    @ForAdapters
    @WithReaders
    default void G1_underLateRequest(CheckContext ctx) throws Exception {
        FaultScenario.runInEachMode(ctx, Fault.LATE_REQUEST, scenario -> {
            Modes modes = scenario.modes();
            TestClient a = ctx.newImpatientClient().warmUp();
            TestClient b = ctx.newClient();
            scenario.beginFault("an acquire and a release arrive after their callers gave up", b.guarantees());
            String x = ctx.newLockName();
            a.delayNextRequest();
            VerifiedFaults.assertActive(ctx, modes, a, x);
            Lease next = b.assertAcquires(modes.rival(ctx.request(x)));
            ctx.conditions().requestDelayed(x, true);
            if (ctx.isAdapter()) {
                next = AdapterErrors.holdUntilCallsEnd(ctx, a, b, next);
            }
            a.deliverDelayed();
            ctx.sleep(ctx.lease().dividedBy(2));
            recordAttemptOnHeldLock(
                    scenario, ctx.newClient(), next, "B holds it, and an acquire that A abandoned has arrived");
            ctx.conditions().trialPassed(x);
            a.heal();
            Lease held = VerifiedFaults.releaseWithoutResponse(
                    ctx, a, y -> modes.holder(ctx.request(y)).fixedLease(ctx.lease()), a::delayNextRequest);
            Lease after = acquireAfterFault(ctx, modes, b, held.name(), "A's lease has ended");
            scenario.compareTokens(after, FaultScenario.tokenOrZero(held));
            ctx.conditions().requestDelayed(held.name(), true);
            if (ctx.isAdapter()) {
                after = AdapterErrors.holdUntilCallsEnd(ctx, a, b, after);
            }
            a.deliverDelayed();
            ctx.sleep(ctx.lease().dividedBy(2));
            recordAttemptOnHeldLock(
                    scenario, ctx.newClient(), after, "B holds it, and a release that A abandoned has arrived");
            ctx.conditions().trialPassed(held.name());
        });
    }

    /** Makes every call of an adapter fail at once, which must yield neither a grant nor a renewal. */
    private static void assertErrorsAreNoSuccess(CheckContext ctx, TestClient rival) throws Exception {
        TestClient client = Clients.connected(ctx);
        Lease foreign = rival.assertAcquires(ctx.request(ctx.newLockName()));
        Lease renewed = client.assertAcquires(ctx.request(ctx.newLockName()));
        client.resetConnections();
        AdapterErrors.assertNoGrant(ctx, client, foreign);
        rival.release(
                acquireAfterFault(ctx, Modes.EXCLUSIVE, rival, renewed.name(), "its holder cannot reach the server"));
        rival.release(foreign);
    }

    /** Nothing but {@code isHeld} tells a holder of a momentary reset, so the library must go on renewing its lock. */
    private static void assertKeptAfterMomentaryReset(CheckContext ctx, TestClient rival) throws Exception {
        TestClient client = Clients.connected(ctx);
        // The timer of the client's first lock may fire once after its unlock, and must not take the reset.
        ctx.sleep(ctx.lease().dividedBy(2));
        Lease held = client.assertAcquires(ctx.request(ctx.newLockName()));
        Route proxies = client.proxies();
        if (ctx.isAdapter(LockKind.WATCHDOG)) {
            // The reset must hit a renewal, because a driver may replace an idle connection unnoticed.
            proxies.holdRequestsAfter(0, false);
            ctx.timing().waitUntil("the watchdog renews " + held.name(), ctx.lease(), () -> proxies.requestsSeen() > 0);
        }
        proxies.cut();
        proxies.mend();
        ctx.events().add(client.toString(), Event.Kind.NOTE, "has its connections reset once, and can reconnect");
        ctx.sleep(ctx.actualExpiry().plus(CheckContext.SLACK));
        if (rival.tryAcquireOrFail(ctx.request(held.name())).isPresent()) {
            assertTrue(
                    !held.isHeld(), "%s did not outlast a momentary reset, and its holder was not told", held.name());
            if (!ctx.tellsHolders()) {
                throw Violation.timeout("%s ended after a momentary reset, but a stall may be the cause", held.name());
            }
        }
    }

    /** Requests the default lease, so that a holder whose lock is taken away does not notice that before the probe. */
    private static Lease acquireAfterFault(CheckContext ctx, Modes modes, TestClient client, String x, String reason)
            throws InterruptedException {
        return client.assertAcquiresWithin(
                ctx.lease().multipliedBy(3).plus(ctx.handoffLimit()).plusSeconds(2),
                modes.rival(ctx.requestWithDefaultLease(x)),
                reason);
    }

    /** Records that exclusion held if the previous lease had ended when the lock was granted again. */
    private static void recordExclusion(FaultScenario scenario, Lease previous) {
        if (!previous.isHeld()) {
            scenario.recordPreserved(Property.EXCLUSION);
        }
    }

    /** Probes a held lock, and then releases its lease to see whether the servers still had the lock for that lease. */
    private static void recordAttemptOnHeldLock(FaultScenario scenario, TestClient client, Lease held, String reason)
            throws InterruptedException {
        CheckContext ctx = scenario.context();
        ctx.log(client + " probes " + held.name() + ": " + reason);
        Optional<Lease> stolen = client.tryAcquire(scenario.modes().against(held, ctx.request(held.name())));
        boolean valid = held.isHeld();
        if (stolen.isPresent() && valid) {
            // The history has the evidence.
            return;
        }
        if (valid && held.release() != ReleaseOutcome.NOT_HELD) {
            scenario.recordPreserved(Property.EXCLUSION);
        } else if (scenario.isClaimed(Property.EXCLUSION)) {
            assertTrue(Leases.hasExpired(ctx, held), "%s is not held any more, although %s", held, reason);
        }
    }
}
