package dev.holdfast.lock.tck.internal.checks;

import static dev.holdfast.lock.tck.internal.fixture.CheckAssertions.assertTrue;
import static dev.holdfast.lock.tck.internal.fixture.Leases.assertNotTakenAway;

import dev.holdfast.lock.Fault;
import dev.holdfast.lock.HoldModel;
import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LeaseLoss;
import dev.holdfast.lock.Property;
import dev.holdfast.lock.tck.Rule;
import dev.holdfast.lock.tck.internal.catalog.Condition;
import dev.holdfast.lock.tck.internal.catalog.EngineCheck;
import dev.holdfast.lock.tck.internal.catalog.ForAdapters;
import dev.holdfast.lock.tck.internal.catalog.LockKind;
import dev.holdfast.lock.tck.internal.catalog.Title;
import dev.holdfast.lock.tck.internal.catalog.Under;
import dev.holdfast.lock.tck.internal.fixture.CheckContext;
import dev.holdfast.lock.tck.internal.fixture.Describe;
import dev.holdfast.lock.tck.internal.fixture.Task;
import dev.holdfast.lock.tck.internal.fixture.TestClient;
import dev.holdfast.lock.tck.internal.fixture.Violation;
import dev.holdfast.lock.tck.internal.trial.Clients;
import dev.holdfast.lock.tck.internal.trial.RequestCounter;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;

/** Checks that renewals keep a lease valid, and that they stop when they must. */
public interface RenewalChecks {
    int CONCURRENT_HOLDERS = 12;

    @Test
    @Rule({"N1", "E1"})
    @Title("A renewed lease stays valid")
    @ForAdapters({LockKind.WATCHDOG, LockKind.SESSION})
    default void N1_renewedLeaseIsKept(CheckContext ctx) throws Exception {
        TestClient a = ctx.newClient();
        TestClient b = ctx.newClient();
        List<Lease> leases = new ArrayList<>();
        // An adapter may keep a connection for each lock, and common pools have ten.
        for (String x : ctx.newLockNames(ctx.isAdapter() ? 3 : ctx.rounds(10, 50))) {
            leases.add(a.assertAcquires(ctx.request(x)));
        }
        List<LeaseLoss> losses = new CopyOnWriteArrayList<>();
        leases.forEach(l -> l.onLost(losses::add));
        if (ctx.isAdapter()) {
            // Neither a refused caller of the same client nor the release of another lock may stop the renewals.
            a.assertBusy(ctx.request(leases.get(0).name()), "another caller of A holds it");
            a.warmUp();
        }
        long from = ctx.now();
        while (ctx.since(from).compareTo(ctx.lease().multipliedBy(3)) < 0) {
            for (Lease lease : leases) {
                b.assertBusy(ctx.request(lease.name()), "A holds and renews it: " + Describe.lease(lease));
            }
            ctx.sleep(ctx.lease().dividedBy(8));
        }
        assertTrue(losses.isEmpty(), "A lost leases that were renewed: %s", losses);
        for (Lease lease : leases) {
            assertTrue(
                    lease.isHeld(), "A lost a renewed lease within three lease durations: %s", Describe.lease(lease));
            a.assertReleases(lease);
        }
    }

    @Test
    @Rule("N2")
    @Title("Unconfirmed renewals do not extend a lease")
    @Under(Condition.CONNECTION_RESET)
    default void N2_unconfirmedRenewalsExtendNoLease(CheckContext ctx) throws Exception {
        TestClient a = ctx.newImpatientClient().warmUp();
        Lease held = a.assertAcquires(ctx.request(ctx.newLockName()));
        List<LeaseLoss> notifications = new CopyOnWriteArrayList<>();
        held.onLost(notifications::add);
        a.resetConnections();
        long from = ctx.now();
        Duration left = held.remaining();
        while (held.isHeld()) {
            Duration now = held.remaining();
            Duration limit =
                    left.minus(ctx.since(from)).plusMillis(5).plus(ctx.clock().stalls(from, ctx.now()));
            assertTrue(
                    now.compareTo(limit) <= 0,
                    "no renewal can have been confirmed, but the lease was extended: %s left after %s, from %s at the disconnect",
                    Describe.duration(now),
                    Describe.duration(ctx.since(from)),
                    Describe.duration(left));
            ctx.sleep(Duration.ofMillis(5));
        }
        ctx.timing().waitUntil("A is notified of the loss", CheckContext.SLACK, () -> notifications.size() == 1);
    }

    @Test
    @Rule("N3")
    @Title("A lease survives a short outage")
    @Under(Condition.CLIENT_PARTITION)
    default void N3_leaseSurvivesAShortOutage(CheckContext ctx) throws Exception {
        TestClient a = ctx.newImpatientClient().warmUp();
        List<Lease> leases = new ArrayList<>();
        List<LeaseLoss> losses = new CopyOnWriteArrayList<>();
        for (String x : ctx.newLockNames(3)) {
            Lease lease = a.assertAcquires(ctx.request(x));
            lease.onLost(losses::add);
            leases.add(lease);
        }
        // The outage covers the first renewal, due after a third of the lease, and ends with half of the lease left.
        ctx.sleep(ctx.lease().dividedBy(4));
        // If a connection holds the lock, a reset loses it, so the outage must be a partition.
        if (ctx.effective().survives(Property.EXCLUSION, Fault.CONNECTION_RESET)) {
            a.resetConnections();
        } else {
            a.partition();
        }
        ctx.sleep(ctx.lease().dividedBy(4));
        a.heal();
        // By then, a lease that was not renewed after the outage has expired.
        ctx.sleep(ctx.lease().multipliedBy(5).dividedBy(8));
        assertTrue(losses.isEmpty(), "an outage of a quarter of the lease caused a loss: %s", losses);
        for (Lease lease : leases) {
            assertTrue(lease.isHeld(), "not held after an outage of a quarter of the lease: %s", Describe.lease(lease));
        }
    }

    @Test
    @Rule({"N4", "S3"})
    @Title("Renewal stops when the server rejects it")
    @Under(Condition.STALE_RENEWAL)
    default void N4_firstRefusalEndsRenewal(CheckContext ctx) throws Exception {
        TestClient a = ctx.newClient();
        TestClient b = ctx.newClient();
        TestClient c = ctx.newClient();
        String x = ctx.newLockName();
        Lease held = a.assertAcquires(ctx.request(x));
        ctx.servers().revoke(x);
        Lease next = b.assertAcquiresWithin(ctx.handoffLimit(), ctx.request(x), "A's lease was revoked");
        ctx.timing()
                .waitUntil(
                        "A detects the revocation",
                        ctx.lease().dividedBy(3).plus(ctx.operationTimeout()).plus(CheckContext.SLACK),
                        () -> !held.isHeld());
        ctx.conditions().recordInjection(Condition.STALE_RENEWAL);
        ctx.sleep(ctx.lease().multipliedBy(2).dividedBy(3));
        assertNotTakenAway(ctx, next, "B lost its lease after A's renewal was rejected");
        c.assertBusy(ctx.request(x), "B holds it: " + Describe.lease(next));
        b.assertReleases(next);
        c.assertReleases(c.assertAcquires(ctx.request(x)));
    }

    @Test
    @Rule("N4")
    @Title("A rejected renewal does not extend the next holder's lock")
    @Under(Condition.STALE_RENEWAL)
    default void N4_rejectedRenewalDoesNotExtendTheNextHoldersLease(CheckContext ctx) throws Exception {
        TestClient a = ctx.newClient();
        TestClient b = ctx.newImpatientClient().warmUp();
        TestClient c = ctx.newClient();
        String x = ctx.newLockName();
        Lease held = a.assertAcquires(ctx.request(x));
        ctx.servers().revoke(x);
        Lease next = b.assertAcquiresWithin(ctx.handoffLimit(), ctx.request(x), "A's lease was revoked");
        ctx.log("B is about to be partitioned, holding " + Describe.lease(next));
        // B can neither renew nor release now. If A's renewals affected the lock, it would stay held.
        b.partition();
        Duration bound = ctx.serverExpiry().plus(ctx.handoffLimit());
        c.assertAcquiresWithin(
                bound,
                ctx.request(x),
                "the holder B has been partitioned for longer than its lease, and A's revoked lease has nothing to renew: "
                        + held);
    }

    @Test
    @Rule("N5")
    @Title("A released lease is not renewed")
    default void N5_noRenewalAfterRelease(CheckContext ctx) throws Exception {
        TestClient a = ctx.newClient();
        for (int round = 0; round < ctx.rounds(1, 16); round++) {
            // Spread the releases around the time of the first renewal.
            holdAndRelease(ctx, a, Duration.ofMillis(-20), Duration.ofMillis(20));
        }
    }

    @Test
    @Rule("N5")
    @Title("A release during a renewal ends the lease")
    @Under(Condition.SLOW_NETWORK)
    default void N5_releaseDuringARenewalEndsTheLease(CheckContext ctx) throws Exception {
        TestClient a = ctx.newClient("operation-timeout=2s").warmUp();
        // A renewal is in flight for twice the one-way latency.
        Duration oneWay = Clients.renewableLatency(ctx);
        a.addLatency(oneWay);
        for (int round = 0; round < ctx.rounds(1, 10); round++) {
            holdAndRelease(ctx, a, oneWay.multipliedBy(-2), oneWay);
        }
    }

    /**
     * Makes concurrent calls until they no longer wait for each other, or for at most the recovery time. A pool that
     * connects on demand could otherwise delay renewals and releases until the leases expire.
     */
    private static void fillConnectionPool(CheckContext ctx, TestClient client) throws Exception {
        long start = ctx.now();
        client.warmUp();
        // A pool may have fewer connections than there are callers, so that some calls always wait for one other.
        Duration unqueued = ctx.since(start).multipliedBy(2).plus(CheckContext.SLACK);
        Duration recovery = ctx.harness().recovery();
        long round;
        do {
            round = ctx.now();
            List<Task<Object>> calls = new ArrayList<>();
            for (String x : ctx.newLockNames(CONCURRENT_HOLDERS)) {
                calls.add(ctx.startTask(
                        client + " opens a connection",
                        () -> client.release(
                                client.assertAcquiresWithin(recovery, ctx.requestWithDefaultLease(x), "it is free"))));
            }
            for (Task<Object> call : calls) {
                call.get(recovery.multipliedBy(2));
            }
        } while (ctx.since(round).compareTo(unqueued) > 0 && ctx.since(start).compareTo(recovery) < 0);
    }

    /** Releases locks at about the time of their first renewal, and checks that they become and stay free. */
    private static void holdAndRelease(CheckContext ctx, TestClient a, Duration from, Duration to) throws Exception {
        TestClient b = ctx.newClient().warmUp();
        fillConnectionPool(ctx, a);
        long spread = to.minus(from).toMillis();
        List<Task<Object>> tasks = new ArrayList<>();
        for (String x : ctx.newLockNames(CONCURRENT_HOLDERS)) {
            Duration hold = ctx.lease().dividedBy(3).plus(from).plusMillis(tasks.size() * 7L % spread);
            tasks.add(ctx.startTask("A holds and releases " + x, () -> {
                Lease lease = a.assertAcquiresWithin(ctx.lease().multipliedBy(2), ctx.request(x), "it is free");
                ctx.sleep(hold);
                a.assertReleases(lease);
                b.assertReleases(b.assertAcquires(ctx.request(x)));
                return x;
            }));
        }
        List<String> released = new ArrayList<>();
        for (Task<Object> task : tasks) {
            released.add(String.valueOf(task.get(ctx.lease().multipliedBy(5))));
        }
        ctx.sleep(ctx.lease().dividedBy(2));
        for (String x : released) {
            b.assertReleases(b.assertAcquires(ctx.request(x)));
        }
    }

    @Test
    @Rule("N5")
    @Title("A late renewal does not restore a released lock")
    @Under(Condition.STALE_RENEWAL)
    default void N5_lateRenewalDoesNotRestoreAReleasedLock(CheckContext ctx) throws Exception {
        TestClient a = ctx.newImpatientClient().warmUp();
        TestClient b = ctx.newClient();
        String x = ctx.newLockName();
        Lease held = a.assertAcquires(ctx.request(x));
        RequestCounter requests = RequestCounter.start(ctx, a);
        a.delayNextRequest();
        // The first renewal is due after a third of the lease. Earlier requests are heartbeats.
        ctx.sleep(ctx.lease().dividedBy(3));
        requests.awaitMoreThan(0, () -> !held.isHeld(), Duration.ofMillis(20));
        a.release(held);
        a.deliverDelayed();
        // These round trips let the late renewal go first, and the pause lets A react to its result.
        b.warmUp();
        ctx.sleep(Duration.ofMillis(30));
        b.assertReleases(b.assertAcquiresWithin(
                ctx.handoffLimit(), ctx.request(x), "A released it; its late renewal must not restore the lock"));
    }

    @Test
    @Rule("N6")
    @Title("A hanging renewal does not delay other renewals")
    @Under(Condition.DELAYED_REQUEST)
    default void N6_hangingRenewalDelaysNoOther(CheckContext ctx) throws Exception {
        ctx.assumeApplicable(
                ctx.effective().hold() == HoldModel.LEASE || !ctx.harness().holdsShareConnections(),
                "locks that share a session or connection are lost together");
        TestClient a = ctx.newImpatientClient().warmUp();
        // A backend may put two locks on one connection while another is still opening, so open them beforehand.
        for (int round = 0; round < 2; round++) {
            List<Lease> warmUp = new ArrayList<>();
            for (String x : ctx.newLockNames(6)) {
                warmUp.add(a.assertAcquires(ctx.request(x)));
            }
            warmUp.forEach(Lease::close);
        }
        List<Lease> leases = new ArrayList<>();
        for (String x : ctx.newLockNames(6)) {
            leases.add(a.assertAcquires(ctx.request(x)));
            // Renewals that are due within a thirtieth of the lease would share one request, and hang together.
            ctx.sleep(ctx.lease().dividedBy(15));
        }
        long lostEarly = leases.stream().filter(lease -> !lease.isHeld()).count();
        if (lostEarly > 1) {
            throw Violation.timeout(
                    "%d leases were lost before the check delayed a renewal; a stall may be the cause", lostEarly);
        }
        // The next renewal hangs until the operation timeout.
        a.delayNextRequestInUse();
        ctx.sleep(ctx.lease().multipliedBy(3).dividedBy(2));
        List<String> lost = leases.stream()
                .filter(lease -> !lease.isHeld())
                .map(Describe::lease)
                .toList();
        assertTrue(lost.size() <= 1, "while one renewal hung, %d leases were lost: %s", lost.size(), lost);
        a.heal();
    }

    @Test
    @Rule({"N4", "E1", "S4"})
    @Title("A renewal that arrives as the lease expires creates no second holder")
    @Under(Condition.STALE_RENEWAL)
    default void N4_renewalAtExpiryIsAtomic(CheckContext ctx) throws Exception {
        TestClient a = ctx.newImpatientClient().warmUp();
        // B polls heavily, which may slow the servers; this check is about ownership, not speed.
        TestClient b = ctx.newClient("operation-timeout=2s").warmUp();
        TestClient c = ctx.newClient().warmUp();
        for (int round = 0; round < ctx.rounds(1, 6); round++) {
            Map<Lease, AtomicInteger> notifications = new LinkedHashMap<>();
            Map<String, Lease> next = new ConcurrentHashMap<>();
            List<Task<Object>> contenders = new ArrayList<>();
            long first = ctx.now();
            for (String x : ctx.newLockNames(ctx.rounds(12, 25))) {
                Lease held = a.assertAcquires(ctx.request(x));
                AtomicInteger losses = new AtomicInteger();
                held.onLost(loss -> losses.incrementAndGet());
                notifications.put(held, losses);
                ctx.sleep(Duration.ofMillis(2));
            }
            // Withhold all renewals and their retries until the leases are about to expire.
            a.partition();
            long end = (first + ctx.now()) / 2 + ctx.lease().toNanos();
            for (Lease held : notifications.keySet()) {
                contenders.add(ctx.startTask("B waits for " + held.name(), () -> {
                    ctx.sleep(Duration.ofNanos(end - ctx.now()).minusMillis(40));
                    while (ctx.now() - end < ctx.lease().toNanos() && !next.containsKey(held.name())) {
                        Optional<Lease> lease = b.tryAcquire(ctx.request(held.name()));
                        if (lease.isPresent()) {
                            next.put(held.name(), lease.get());
                            assertTrue(
                                    !held.isHeld(),
                                    "B was granted %s while A holds it: %s",
                                    lease.get(),
                                    Describe.lease(held));
                        } else {
                            ctx.sleep(Duration.ofMillis(2));
                        }
                    }
                    return held;
                }));
            }
            ctx.sleep(Duration.ofNanos(end - ctx.now()).plusMillis(round % 5 - 2));
            a.heal();
            for (Task<Object> contender : contenders) {
                contender.get(ctx.serverExpiry().multipliedBy(4));
            }
            for (Map.Entry<Lease, AtomicInteger> entry : notifications.entrySet()) {
                Lease held = entry.getKey();
                Lease other = next.get(held.name());
                if (other == null) {
                    if (!held.isHeld()) {
                        // The server may have applied a renewal whose response came too late for A. That lease can
                        // outlast B's polling.
                        b.assertReleases(
                                b.assertAcquiresWithin(ctx.serverExpiry(), ctx.request(held.name()), "A has lost it"));
                    }
                } else {
                    assertNotTakenAway(ctx, other, "B lost its lease when A's renewals came late");
                    ctx.timing()
                            .waitUntil(
                                    "A is notified that its lease was lost",
                                    CheckContext.SLACK,
                                    () -> entry.getValue().get() == 1);
                    c.assertBusy(ctx.request(held.name()), "B holds it: " + Describe.lease(other));
                }
            }
            ctx.log(next.size() + " of " + notifications.size() + " renewals came too late");
            notifications.keySet().forEach(a::release);
            for (Lease lease : next.values()) {
                b.assertReleases(lease);
            }
        }
    }

    @Test
    @EngineCheck
    @Rule({"N6", "S5"})
    @Title("Hanging renewals do not delay loss notifications")
    @Under(Condition.CLIENT_PARTITION)
    default void N6_hangingRenewalsDelayNoLossSignal(CheckContext ctx) throws Exception {
        TestClient a = ctx.newClient("operation-timeout=5s", "close-timeout=0s").warmUp();
        List<Long> notifications = new CopyOnWriteArrayList<>();
        List<Lease> leases = new ArrayList<>();
        for (String x : ctx.newLockNames(24)) {
            Lease lease = a.assertAcquires(ctx.request(x));
            lease.onLost(loss -> notifications.add(ctx.now()));
            leases.add(lease);
        }
        a.partition();
        long last = 0;
        for (Lease lease : leases) {
            last = Math.max(last, ctx.now() + lease.remaining().toNanos());
        }
        long end = last;
        ctx.log("the last lease expires in " + Describe.duration(Duration.ofNanos(end - ctx.now())));
        ctx.sleep(Duration.ofNanos(end - ctx.now()));
        ctx.timing()
                .waitUntil(
                        "every loss listener is called",
                        CheckContext.SLACK,
                        () -> notifications.size() == leases.size());
    }
}
