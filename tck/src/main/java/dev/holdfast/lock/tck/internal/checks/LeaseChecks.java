package dev.holdfast.lock.tck.internal.checks;

import static dev.holdfast.lock.tck.internal.fixture.CheckAssertions.assertEquals;
import static dev.holdfast.lock.tck.internal.fixture.CheckAssertions.assertTrue;
import static dev.holdfast.lock.tck.internal.fixture.CheckAssertions.failure;
import static dev.holdfast.lock.tck.internal.fixture.CheckContext.CLOCK_RESOLUTION;

import dev.holdfast.lock.HoldModel;
import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LeaseLoss;
import dev.holdfast.lock.LeaseState;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.ReleaseOutcome;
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
import dev.holdfast.lock.tck.internal.trial.LeaseProbe;
import dev.holdfast.lock.tck.internal.trial.LocalWaiters;
import dev.holdfast.lock.tck.internal.trial.Scenarios;
import dev.holdfast.lock.tck.internal.trial.StaleHolder;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import java.util.function.UnaryOperator;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Checks how long the server keeps a lock, and how leases are rounded and ended. */
public interface LeaseChecks {
    @Test
    @Rule("L1")
    @Title("The server keeps a lock for the whole lease")
    @Under(Condition.CLIENT_PARTITION)
    @ForAdapters({LockKind.FIXED_LEASE, LockKind.EXTENSIBLE_LEASE})
    default void L1_serverHoldsForTheWholeLease(CheckContext ctx) throws Exception {
        ctx.assumeApplicable(
                ctx.effective().hold() == HoldModel.LEASE,
                "the client ends a fixed lease if a session or a connection holds the lock");
        TestClient a = ctx.newImpatientClient().warmUp();
        TestClient b = ctx.newClient().warmUp();
        String x = ctx.newLockName();
        long requestedAt = ctx.now();
        Lease held = a.assertAcquires(ctx.request(x).fixedLease(ctx.lease()));
        a.partition();
        Optional<Lease> next = Optional.empty();
        Duration limit = ctx.lease().multipliedBy(3).plus(ctx.livenessAllowance());
        while (next.isEmpty() && ctx.since(requestedAt).compareTo(limit) < 0) {
            next = b.tryAcquire(ctx.request(x));
            ctx.sleep(Duration.ofMillis(5));
        }
        long granted = ctx.now();
        assertTrue(
                next.isPresent(),
                "the lease of %s had expired, but %s was still busy after %s",
                Describe.duration(ctx.lease()),
                x,
                Describe.duration(ctx.since(requestedAt)));
        ctx.timing()
                .assertNotBefore(
                        "B was granted " + x,
                        requestedAt,
                        granted,
                        held.duration().minus(CLOCK_RESOLUTION));
    }

    @Test
    @Rule({"L1", "N1"})
    @Title("The server keeps a lock for the whole lease after a renewal")
    @Under(Condition.CLIENT_PARTITION)
    @ForAdapters(LockKind.EXTENSIBLE_LEASE)
    default void L1_serverHoldsForTheWholeLeaseAfterARenewal(CheckContext ctx) throws Exception {
        TestClient a = ctx.newImpatientClient().warmUp();
        TestClient b = ctx.newClient().warmUp();
        String x = ctx.newLockName();
        Lease held = a.assertAcquires(ctx.request(x));
        long granted = ctx.now() + held.remaining().toNanos();
        ctx.timing()
                .waitUntil(
                        "A's lease is renewed",
                        ctx.lease(),
                        () -> ctx.now() + held.remaining().toNanos() - granted
                                > ctx.lease().dividedBy(8).toNanos());
        a.partition();
        long end = ctx.now() + held.remaining().toNanos();
        ctx.log("A's lease has " + Describe.duration(held.remaining()) + " left");
        while (ctx.now() - end < 0) {
            Optional<Lease> next = b.tryAcquire(ctx.request(x));
            assertTrue(
                    next.isEmpty() || ctx.now() - end >= 0,
                    "B was granted %s (%s) %s before A's renewed lease expired",
                    x,
                    next.map(Describe::lease).orElse(""),
                    Describe.duration(Duration.ofNanos(end - ctx.now())));
            ctx.sleep(Duration.ofMillis(5));
        }
    }

    @Test
    @Rule("L4")
    @Title("A lease below the minimum is rounded up")
    default void L4_leaseBelowTheMinimumIsRoundedUp(CheckContext ctx) throws Exception {
        TestClient a = ctx.newClient().warmUp();
        TestClient b = ctx.newClient().warmUp();
        for (Duration lease : List.of(Duration.ofNanos(1), Duration.ofMillis(1), Duration.ofNanos(1_500_001))) {
            String x = ctx.newLockName();
            // A short stall can outlast the minimum lease. Only a call that waits replaces such an expired grant.
            Lease held = a.assertAcquiresWithin(
                    LocalWaiters.WAIT, LockRequest.of(x).fixedLease(lease), "the lock is unused");
            assertTrue(
                    held.duration().compareTo(lease) >= 0,
                    "a lease of %s was requested, but %s was granted",
                    Describe.duration(lease),
                    Describe.duration(held.duration()));
            Optional<Lease> other = b.tryAcquire(ctx.request(x));
            assertTrue(
                    other.isEmpty() || !held.isHeld(),
                    "B was granted %s while A's lease, rounded up to %s, is held",
                    x,
                    Describe.duration(held.duration()));
            assertTrue(
                    held.duration().compareTo(Duration.ofMillis(2)) > 0,
                    "a lease of %s leaves no validity and must be rounded up",
                    Describe.duration(held.duration()));
        }
    }

    @Test
    @Rule("L4")
    @Title("A request without a lease gets a default lease")
    default void L4_requestWithoutALeaseIsGranted(CheckContext ctx) throws Exception {
        TestClient a = ctx.newClient();
        try {
            a.assertReleases(a.assertAcquires(LockRequest.of(ctx.newLockName())));
        } catch (IllegalArgumentException e) {
            throw failure("a request without a lease was rejected: %s", e.getMessage());
        }
    }

    @Test
    @Rule({"L1", "L4"})
    @Title("A lease is never shorter than requested")
    default void L4_leasesAreNeverShortened(CheckContext ctx) throws Exception {
        TestClient a = ctx.newClient().warmUp();
        Duration odd = ctx.lease().plus(Duration.ofNanos(1));
        for (Duration lease : List.of(odd, ctx.lease().multipliedBy(2).plusMillis(1), Duration.ofSeconds(29))) {
            Lease held;
            try {
                held = a.assertAcquires(LockRequest.of(ctx.newLockName()).fixedLease(lease));
            } catch (IllegalArgumentException e) {
                assertTrue(
                        lease.compareTo(ctx.lease().multipliedBy(3)) > 0, "a lease of %s was rejected: %s", lease, e);
                ctx.log("the backend does not grant leases this long: " + e.getMessage());
                break;
            }
            assertTrue(
                    held.duration().compareTo(lease) >= 0,
                    "a lease of %s was requested, but %s was granted",
                    Describe.duration(lease),
                    Describe.duration(held.duration()));
            a.assertReleases(held);
        }
    }

    @Test
    @EngineCheck
    @Rule("L5")
    @Title("A zero or negative lease is rejected")
    default void L5_zeroOrNegativeLeaseIsRejected(CheckContext ctx) throws Exception {
        LockRequest request = LockRequest.of(ctx.newLockName());
        for (Duration none : List.of(Duration.ZERO, Duration.ofNanos(-1), Duration.ofDays(-1))) {
            for (UnaryOperator<LockRequest> form : List.<UnaryOperator<LockRequest>>of(
                    r -> r.lease(none), r -> r.fixedLease(none), r -> r.maxHold(none))) {
                try {
                    throw failure("a lease of %s was accepted: %s", none, form.apply(request));
                } catch (IllegalArgumentException e) {
                    ctx.log(none + " is rejected: " + e.getMessage());
                }
            }
        }
    }

    @Test
    @Rule("L6")
    @Title("A fixed lease is lost when it ends")
    default void L6_fixedLeaseIsLostAtItsEnd(CheckContext ctx) throws Exception {
        TestClient a = ctx.newClient();
        TestClient b = ctx.newClient();
        String x = ctx.newLockName();
        long requestedAt = ctx.now();
        Lease held = a.assertAcquires(ctx.request(x).fixedLease(ctx.lease()));
        CompletableFuture<LeaseLoss> loss = new CompletableFuture<>();
        held.onLost(loss::complete);
        b.assertBusyFor(
                held.remaining().multipliedBy(3).dividedBy(4),
                ctx.request(x),
                "A's fixed lease has not ended: " + Describe.lease(held));
        b.assertAcquiresWithin(ctx.lease().plus(ctx.handoffLimit()), ctx.request(x), "A's fixed lease has ended");
        ctx.timing()
                .assertWithin(
                        "the end of a fixed lease",
                        requestedAt,
                        ctx.now(),
                        ctx.lease().plus(ctx.handoffLimit()));
        assertEquals("the state of a fixed lease after its end", LeaseState.LOST, held.state());
        ctx.timing().waitUntil("A is notified of the loss", CheckContext.SLACK, loss::isDone);
        assertEquals(
                "the cause of the loss", LeaseLoss.Cause.EXPIRED, loss.join().cause());
        assertEquals("a release after the end", ReleaseOutcome.NOT_HELD, a.release(held));
    }

    @Test
    @Rule("L7")
    @Title("A renewed lease ends at its maximum hold time")
    default void L7_maxHoldEndsARenewedLease(CheckContext ctx) throws Exception {
        TestClient a = ctx.newClient();
        TestClient b = ctx.newClient();
        String x = ctx.newLockName();
        Duration maxHold = ctx.lease().multipliedBy(3).dividedBy(2);
        Lease held = a.assertAcquires(ctx.request(x).maxHold(maxHold));
        long from = ctx.now();
        CompletableFuture<LeaseLoss> loss = new CompletableFuture<>();
        held.onLost(loss::complete);
        b.assertBusyFor(
                ctx.lease().multipliedBy(9).dividedBy(8),
                ctx.request(x),
                "A's lease is renewed: " + Describe.lease(held));
        assertTrue(held.isHeld(), "A lost its lease before maxHold: %s", Describe.lease(held));
        ctx.timing().waitUntil("A's lease is lost by maxHold", ctx.lease(), () -> !held.isHeld());
        ctx.safetyTiming().assertWithin("maxHold", from, ctx.now(), maxHold.plusMillis(10));
        assertEquals("its state", LeaseState.LOST, held.state());
        ctx.timing().waitUntil("A is notified of the loss", CheckContext.SLACK, loss::isDone);
        assertEquals(
                "the cause of the loss", LeaseLoss.Cause.MAX_HOLD, loss.join().cause());
        b.assertReleases(b.assertAcquiresWithin(ctx.handoffLimit(), ctx.request(x), "A reached maxHold"));
    }

    @Test
    @Rule("L8")
    @Title("An unreachable holder blocks others only until its lease expires")
    @Under(Condition.CLIENT_PARTITION)
    @Timeout(300)
    default void L8_deadHolderBlocksForItsLeaseOnly(CheckContext ctx) throws Exception {
        boolean useDefaultLease = ctx.clock().isVirtual() || ctx.rounds(0, 1) == 1;
        TestClient a = ctx.newImpatientClient().warmUp();
        TestClient b = ctx.newClient();
        TestClient c = ctx.newClient();
        Function<String, LockRequest> request =
                useDefaultLease && ctx.effective().hold() != HoldModel.SESSION ? LockRequest::of : ctx::request;
        // If renewals add to the remaining time instead of restarting it, this lock gets several leases.
        Lease renewed = a.assertAcquires(request.apply(ctx.newLockName()));
        ctx.sleep(renewed.duration().multipliedBy(2));
        String unwatched = ctx.newLockName();
        a.assertAcquires(ctx.request(unwatched));
        Lease fresh = a.assertAcquires(request.apply(ctx.newLockName()));
        Duration bound = useDefaultLease ? ctx.effective().orphanBound() : ctx.serverExpiry();
        ctx.log("A dies holding " + Describe.lease(fresh) + " and " + Describe.lease(renewed));
        a.partition();
        Duration limit = bound.plus(ctx.handoffLimit());
        String reason = "its holder died longer than " + bound + " ago";
        Task<Lease> second = ctx.startTask(
                "a caller of " + c, () -> c.assertAcquiresWithin(limit, ctx.request(renewed.name()), reason));
        b.assertAcquiresWithin(limit, ctx.request(fresh.name()), reason);
        second.get(limit.plus(CheckContext.LONG_WAIT));
        LeaseProbe.assertFreeForNewClient(ctx, unwatched);
    }

    @Test
    @Rule("L9")
    @Title("An expired lease is released in the background")
    default void L9_expiredHoldIsReleasedInTheBackground(CheckContext ctx) throws Exception {
        TestClient a = ctx.newClient();
        TestClient b = ctx.newClient();
        String x = ctx.newLockName();
        Lease held = a.assertAcquires(ctx.requestWithDefaultLease(x).maxHold(Duration.ofMillis(200)));
        ctx.sleep(Duration.ofMillis(210));
        assertTrue(!held.isHeld(), "held after maxHold: %s", Describe.lease(held));
        b.assertAcquiresWithin(
                ctx.handoffLimit(),
                ctx.request(x),
                "A's lease ended by its own deadline, and the server should not keep the lock for the rest of its "
                        + Describe.duration(held.duration()));
    }

    @Test
    @Rule({"L9", "R1", "R2"})
    @Title("The release of an expired lease does not free the next holder's lock")
    @Under(Condition.STALE_UNLOCK)
    @ForAdapters
    default void L9_lateReleaseOfAnExpiredHoldChecksTheOwner(CheckContext ctx) throws Exception {
        TestClient rival = ctx.newClient();
        TestClient witness = ctx.newClient();
        Scenarios scenarios = new Scenarios(ctx);
        for (StaleHolder.Next next : StaleHolder.Next.of(ctx)) {
            StaleHolder releasing = new StaleHolder(ctx, rival);
            scenarios.start("a stale release", () -> releasing.release(next, witness));
            // Holdfast's client and a watchdog never renew a lease that they know to have ended.
            if (ctx.isAdapter(LockKind.EXTENSIBLE_LEASE)) {
                StaleHolder renewing = new StaleHolder(ctx, rival);
                scenarios.start("a stale renewal", () -> renewing.renew(next, witness));
            }
        }
        // For a provider, Holdfast's client creates the owner IDs and decides which locks a close releases.
        if (ctx.isAdapter()) {
            StaleHolder closing = new StaleHolder(ctx, rival);
            scenarios.start("a stale close", () -> closing.close(witness));
        }
        if (ctx.isAdapter(LockKind.FIXED_LEASE) || ctx.isAdapter(LockKind.EXTENSIBLE_LEASE)) {
            scenarios.start("a stale release in a process", () -> StaleHolder.releaseInTwinProcess(ctx, witness));
        }
        scenarios.await();
    }
}
