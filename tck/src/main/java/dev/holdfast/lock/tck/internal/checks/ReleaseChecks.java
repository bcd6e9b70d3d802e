package dev.holdfast.lock.tck.internal.checks;

import static dev.holdfast.lock.tck.internal.fixture.CheckAssertions.assertEquals;
import static dev.holdfast.lock.tck.internal.fixture.CheckAssertions.assertTrue;
import static dev.holdfast.lock.tck.internal.fixture.CheckAssertions.failure;
import static dev.holdfast.lock.tck.internal.fixture.Leases.assertNotTakenAway;

import dev.holdfast.lock.Fault;
import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LeaseLostException;
import dev.holdfast.lock.LockException;
import dev.holdfast.lock.Property;
import dev.holdfast.lock.ReleaseOutcome;
import dev.holdfast.lock.tck.Rule;
import dev.holdfast.lock.tck.internal.catalog.Condition;
import dev.holdfast.lock.tck.internal.catalog.EngineCheck;
import dev.holdfast.lock.tck.internal.catalog.Title;
import dev.holdfast.lock.tck.internal.catalog.Under;
import dev.holdfast.lock.tck.internal.fixture.CheckContext;
import dev.holdfast.lock.tck.internal.fixture.Describe;
import dev.holdfast.lock.tck.internal.fixture.Task;
import dev.holdfast.lock.tck.internal.fixture.TestClient;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

/** Checks releases that are timely, late, repeated, interrupted or unconfirmed. */
public interface ReleaseChecks {
    @Test
    @Rule({"R1", "R2"})
    @Title("The release of a revoked lease does not free the next holder's lock")
    @Under(Condition.STALE_UNLOCK)
    default void R1_releaseFreesOnlyItsOwnAcquisition(CheckContext ctx) throws Exception {
        TestClient a = ctx.newClient();
        TestClient b = ctx.newClient();
        TestClient c = ctx.newClient();
        String x = ctx.newLockName();
        Lease held = a.assertAcquires(ctx.requestWithDefaultLease(x));
        ctx.servers().revoke(x);
        Lease next =
                b.assertAcquiresWithin(ctx.handoffLimit(), ctx.requestWithDefaultLease(x), "A's lease was revoked");
        assertEquals("A's release of a lock that B now holds", ReleaseOutcome.NOT_HELD, a.release(held));
        ctx.conditions().recordInjection(Condition.STALE_UNLOCK);
        c.assertBusy(ctx.request(x), "B holds it, and only A has released: " + Describe.lease(next));
        ctx.sleep(ctx.lease().dividedBy(2));
        c.assertBusy(ctx.request(x), "B holds it, and only A has released: " + Describe.lease(next));
        assertNotTakenAway(ctx, next, "B lost its lease when A released");
        b.assertReleases(next);
    }

    @Test
    @Rule({"R1", "R3"})
    @Title("The release of an earlier lease does not free the same client's next lease")
    @Under(Condition.STALE_UNLOCK)
    default void R1_ownerIdIsPerAcquisitionNotPerClient(CheckContext ctx) throws Exception {
        TestClient a = ctx.newImpatientClient().warmUp();
        TestClient c = ctx.newClient();
        String x = ctx.newLockName();
        Lease first = a.assertAcquires(ctx.requestWithDefaultLease(x));
        releaseWhileDisconnected(ctx, a, first);
        ctx.servers().revoke(x);
        a.heal();
        Lease second = a.assertAcquiresWithin(
                ctx.handoffLimit(), ctx.requestWithDefaultLease(x), "its first lease was released and revoked");
        // Meanwhile A repeats the release of its first hold in the background.
        ctx.sleep(ctx.lease().multipliedBy(2).dividedBy(3));
        c.assertBusy(
                ctx.request(x),
                "A holds it by its second acquisition, and has released the first: " + Describe.lease(second));
        assertNotTakenAway(ctx, second, "the release of the first lease ended the second");
        a.assertReleases(second);
    }

    /** Releases while disconnected. The client retries the release in the background once it is healed. */
    private static void releaseWhileDisconnected(CheckContext ctx, TestClient a, Lease held)
            throws InterruptedException {
        a.resetConnections();
        assertUnconfirmed(ctx, a.release(held));
        ctx.sleep(Duration.ofMillis(120));
    }

    /** If a connection holds the lock, a client that has detected the reset may report NOT_HELD. */
    private static void assertUnconfirmed(CheckContext ctx, ReleaseOutcome outcome) {
        if (ctx.effective().survives(Property.EXCLUSION, Fault.CONNECTION_RESET)
                || outcome != ReleaseOutcome.NOT_HELD) {
            assertEquals("a release without a server", ReleaseOutcome.UNKNOWN, outcome);
        }
    }

    @Test
    @Rule("R2")
    @Title("A repeated release does not free the next holder's lock")
    default void R2_releaseIsIdempotent(CheckContext ctx) throws Exception {
        TestClient a = ctx.newClient();
        TestClient b = ctx.newClient();
        TestClient c = ctx.newClient();
        String x = ctx.newLockName();
        Lease held = a.assertAcquires(ctx.request(x));
        a.assertReleases(held);
        assertEquals("a second release", ReleaseOutcome.NOT_HELD, a.release(held));
        Lease next = b.assertAcquires(ctx.request(x));
        assertEquals("a third release", ReleaseOutcome.NOT_HELD, a.release(held));
        held.close();
        c.assertBusy(ctx.request(x), "B holds it, and A only repeated an old release: " + Describe.lease(next));
        assertNotTakenAway(ctx, next, "B lost its lease by A's repeated release");
    }

    @Test
    @Rule({"R2", "R3"})
    @Title("A release that is retried in the background does not free the next holder's lock")
    @Under(Condition.STALE_UNLOCK)
    default void R2_retriedReleaseSparesTheNextHolder(CheckContext ctx) throws Exception {
        TestClient a = ctx.newImpatientClient().warmUp();
        TestClient b = ctx.newClient();
        TestClient c = ctx.newClient();
        String x = ctx.newLockName();
        Lease held = a.assertAcquires(ctx.requestWithDefaultLease(x));
        releaseWhileDisconnected(ctx, a, held);
        ctx.servers().revoke(x);
        Lease next = b.assertAcquiresWithin(
                ctx.handoffLimit(), ctx.requestWithDefaultLease(x), "A released it, and it was revoked");
        a.heal();
        // Meanwhile A repeats its release in the background.
        ctx.sleep(ctx.lease().multipliedBy(2).dividedBy(3));
        c.assertBusy(
                ctx.request(x),
                "B holds it, and A only repeats the release of its earlier lease: " + Describe.lease(next));
        assertNotTakenAway(ctx, next, "B lost its lease by A's repeated release");
        b.assertReleases(next);
    }

    @Test
    @Rule("R3")
    @Title("A release whose response is lost reports an unknown outcome and frees the lock")
    @Under(Condition.LOST_RESPONSE)
    default void R3_releaseWithALostResponseReportsUnknownAndFreesTheLock(CheckContext ctx) throws Exception {
        TestClient a = ctx.newImpatientClient().warmUp();
        TestClient b = ctx.newClient();
        String x = ctx.newLockName();
        Lease held = a.assertAcquires(ctx.requestWithDefaultLease(x));
        a.dropNextReply();
        long from = ctx.now();
        assertEquals("a release whose response is lost", ReleaseOutcome.UNKNOWN, a.release(held));
        ctx.timing().assertWithin("a release without a response", from, ctx.now(), releaseLimit(ctx));
        b.assertReleases(b.assertAcquiresWithin(
                ctx.handoffLimit(), ctx.request(x), "A's release was executed and only its response was lost"));
    }

    @Test
    @Rule("R3")
    @Title("An unconfirmed release is retried")
    @Under(Condition.CONNECTION_RESET)
    default void R3_unconfirmedReleaseIsRetried(CheckContext ctx) throws Exception {
        TestClient a = ctx.newImpatientClient().warmUp();
        TestClient b = ctx.newClient();
        String x = ctx.newLockName();
        Lease held = a.assertAcquires(ctx.requestWithDefaultLease(x));
        a.resetConnections();
        long from = ctx.now();
        assertUnconfirmed(ctx, a.release(held));
        ctx.timing().assertWithin("a release without a server", from, ctx.now(), releaseLimit(ctx));
        a.heal();
        b.assertAcquiresWithin(
                Duration.ofSeconds(2).plus(ctx.handoffLimit()),
                ctx.request(x),
                "A released it, has reconnected, and must retry the release until it is confirmed");
    }

    private static Duration releaseLimit(CheckContext ctx) {
        return ctx.operationTimeout().multipliedBy(2).plus(CheckContext.SLACK);
    }

    @Test
    @EngineCheck
    @Rule({"R4", "R3"})
    @Title("Closing a lease throws nothing and hides no exception")
    @Under(Condition.CONNECTION_RESET)
    default void R4_closeNeitherThrowsNorHidesAnException(CheckContext ctx) throws Exception {
        TestClient a = ctx.newImpatientClient().warmUp();
        String x = ctx.newLockName();
        Lease held = a.assertAcquires(ctx.request(x).fixedLease(ctx.lease().dividedBy(4)));
        ctx.timing().waitUntil("a short lease has ended", Duration.ofSeconds(5), () -> !held.isHeld());
        try {
            held.close();
        } catch (IllegalStateException | LockException e) {
            throw failure("closing a lease that was lost threw %s", e);
        }
        IllegalStateException own = new IllegalStateException("the body's own");
        try {
            a.lockClient().run(ctx.request(ctx.newLockName()), lease -> {
                a.resetConnections();
                throw own;
            });
        } catch (IllegalStateException e) {
            assertTrue(Objects.equals(e, own), "the body's exception was replaced by %s", e);
            a.heal();
            assertTryWithResourcesKeepsException(ctx, own);
            return;
        } catch (LockException e) {
            throw failure("the body's exception was hidden by that of the release: %s", e);
        }
        throw failure("the body's exception was swallowed");
    }

    private static void assertTryWithResourcesKeepsException(CheckContext ctx, IllegalStateException own)
            throws Exception {
        TestClient b = ctx.newImpatientClient().warmUp();
        try (Lease lease = b.assertAcquires(ctx.request(ctx.newLockName()))) {
            b.resetConnections();
            assertTrue(lease.isHeld(), "not held immediately after the disconnect: %s", Describe.lease(lease));
            throw own;
        } catch (IllegalStateException e) {
            assertTrue(Objects.equals(e, own), "the body's exception was replaced by %s", e);
            for (Throwable suppressed : e.getSuppressed()) {
                ctx.log("suppressed: " + suppressed);
            }
        }
    }

    @Test
    @Rule("R5")
    @Title("A release works on an interrupted thread")
    default void R5_releaseWorksOnAnInterruptedThread(CheckContext ctx) throws Exception {
        TestClient a = ctx.newClient();
        TestClient b = ctx.newClient();
        ctx.startTask("an interrupted holder", () -> {
                    for (String x : ctx.newLockNames(ctx.rounds(10, 500))) {
                        Lease held = a.assertAcquires(ctx.requestWithDefaultLease(x));
                        Thread.currentThread().interrupt();
                        ReleaseOutcome outcome = a.release(held);
                        assertTrue(Thread.interrupted(), "the release cleared the thread's interrupt flag");
                        assertEquals("a release on an interrupted thread", ReleaseOutcome.RELEASED, outcome);
                        b.assertReleases(b.assertAcquires(ctx.request(x)));
                    }
                    return null;
                })
                .get(Duration.ofSeconds(60));
    }

    @Test
    @Rule("R5")
    @Title("An interrupt does not stop a release")
    @Under(Condition.SLOW_NETWORK)
    default void R5_interruptDuringAReleaseDoesNotStopIt(CheckContext ctx) throws Exception {
        TestClient a = ctx.newClient().warmUp();
        TestClient b = ctx.newClient();
        Duration oneWay = Duration.ofMillis(25);
        for (int i = 0; i < ctx.rounds(4, 200); i++) {
            String x = ctx.newLockName();
            Lease held = a.assertAcquires(ctx.requestWithDefaultLease(x));
            a.addLatency(oneWay);
            CompletableFuture<Boolean> interruptSent = new CompletableFuture<>();
            Task<Boolean> holder = ctx.startTask("a holder of A", () -> {
                ReleaseOutcome outcome = a.release(held);
                assertTrue(
                        outcome == ReleaseOutcome.RELEASED || outcome == ReleaseOutcome.UNKNOWN,
                        "a release of a held lease was interrupted, and the outcome is %s",
                        outcome);
                try {
                    // On a busy machine, the release can end before the interrupt is sent.
                    ctx.clock().await(interruptSent, Duration.ofSeconds(5));
                    return Thread.interrupted();
                } catch (InterruptedException e) {
                    return true;
                }
            });
            ctx.sleep(Duration.ofMillis(5 + i * 13L % 40));
            holder.interrupt();
            interruptSent.complete(true);
            assertTrue(holder.get(Duration.ofSeconds(5)), "the release cleared the thread's interrupt flag");
            a.heal();
            b.assertReleases(b.assertAcquires(ctx.request(x)));
        }
    }

    @Test
    @Rule({"R6", "R3"})
    @Title("A client can acquire a lock again after a failed release")
    @Under(Condition.CONNECTION_RESET)
    default void R6_sameClientCanAcquireAfterAFailedRelease(CheckContext ctx) throws Exception {
        TestClient a = ctx.newImpatientClient().warmUp();
        String x = ctx.newLockName();
        Lease held = a.assertAcquires(ctx.requestWithDefaultLease(x));
        a.resetConnections();
        assertUnconfirmed(ctx, a.release(held));
        a.heal();
        a.assertAcquiresWithin(
                Duration.ofSeconds(2).plus(ctx.handoffLimit()),
                ctx.request(x),
                "it released it, and only the server's confirmation was missing");
    }

    @Test
    @Rule("R6")
    @Title("A client can acquire a lock again after losing it")
    @Under(Condition.STALE_UNLOCK)
    default void R6_sameClientCanAcquireAfterALoss(CheckContext ctx) throws Exception {
        TestClient a = ctx.newClient();
        for (boolean releasedFirst : List.of(false, true)) {
            String x = ctx.newLockName();
            Lease held = a.assertAcquires(ctx.request(x).fixedLease(ctx.lease().dividedBy(2)));
            ctx.timing().waitUntil("a fixed lease has ended", ctx.lease(), () -> !held.isHeld());
            if (releasedFirst) {
                assertEquals("the release of the lost lease", ReleaseOutcome.NOT_HELD, a.release(held));
            }
            Duration limit = ctx.handoffLimit().plusMillis(20);
            Lease again = releasedFirst
                    ? ctx.startTask(
                                    "another thread",
                                    () -> a.assertAcquiresWithin(limit, ctx.request(x), "its earlier lease has ended"))
                            .get(limit.plusSeconds(5))
                    : a.assertAcquiresWithin(limit, ctx.request(x), "its earlier lease has ended");
            assertEquals("the release of the lost lease", ReleaseOutcome.NOT_HELD, a.release(held));
            a.assertReleases(again);
        }
    }

    @Test
    @Rule("R7")
    @Title("Any thread can release a lease")
    default void R7_anyThreadCanRelease(CheckContext ctx) throws Exception {
        TestClient a = ctx.newClient();
        TestClient b = ctx.newClient();
        for (String x : ctx.newLockNames(3)) {
            Lease held = a.assertAcquires(ctx.request(x));
            ctx.startTask("another thread", () -> {
                        a.assertReleases(held);
                        return null;
                    })
                    .get(Duration.ofSeconds(5));
            for (TestClient next : List.of(b, a)) {
                next.assertReleases(next.assertAcquires(ctx.request(x)));
            }
        }
    }

    @Test
    @EngineCheck
    @Rule("R8")
    @Title("Running a body under a lock reports a lost lease, unless the body threw")
    default void R8_runReportsALossUnlessItsBodyThrew(CheckContext ctx) throws Exception {
        TestClient a = ctx.newClient().warmUp();
        IOException own = new IOException("the body's own");
        for (boolean fails : List.of(false, true)) {
            Exception thrown = null;
            try {
                a.lockClient()
                        .<Exception>run(
                                ctx.request(ctx.newLockName())
                                        .fixedLease(ctx.lease().dividedBy(4)),
                                lease -> {
                                    ctx.timing()
                                            .waitUntil(
                                                    "a short lease has ended",
                                                    Duration.ofSeconds(5),
                                                    () -> !lease.isHeld());
                                    if (fails) {
                                        throw own;
                                    }
                                });
            } catch (LeaseLostException | IOException e) {
                thrown = e;
            }
            assertTrue(
                    fails ? Objects.equals(thrown, own) : thrown instanceof LeaseLostException,
                    "the lease was lost while the body ran, which %s; run threw %s",
                    fails ? "threw " + own : "ended normally",
                    thrown);
        }
        assertEquals("the result of a body", 7, a.lockClient().call(ctx.request(ctx.newLockName()), lease -> 7));
    }
}
