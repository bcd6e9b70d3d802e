package dev.holdfast.lock.tck.internal.checks;

import static dev.holdfast.lock.tck.internal.fixture.CheckAssertions.assertTrue;
import static dev.holdfast.lock.tck.internal.fixture.CheckAssertions.failure;
import static dev.holdfast.lock.tck.internal.fixture.CheckContext.CLEANUP_LIMIT;
import static dev.holdfast.lock.tck.internal.fixture.Leases.assertNotTakenAway;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.tck.Rule;
import dev.holdfast.lock.tck.internal.catalog.Condition;
import dev.holdfast.lock.tck.internal.catalog.Title;
import dev.holdfast.lock.tck.internal.catalog.Under;
import dev.holdfast.lock.tck.internal.fixture.CheckContext;
import dev.holdfast.lock.tck.internal.fixture.Describe;
import dev.holdfast.lock.tck.internal.fixture.Task;
import dev.holdfast.lock.tck.internal.fixture.TestClient;
import dev.holdfast.lock.tck.internal.trial.RequestCounter;
import java.time.Duration;
import java.util.Optional;
import org.junit.jupiter.api.Test;

/** Checks the recovery from acquire requests whose outcome the client does not know. */
public interface UnknownOutcomeChecks {

    private static Lease acquireWithLostResponse(CheckContext ctx, TestClient a, LockRequest request)
            throws InterruptedException {
        a.dropNextReply();
        return a.assertAcquiresWithin(
                ctx.operationTimeout().multipliedBy(3).plusSeconds(2),
                request,
                "only A has requested it: the first request was executed and its response was lost");
    }

    @Test
    @Rule({"X2", "P3"})
    @Title("A retried acquire recognizes its own lock")
    @Under(Condition.LOST_RESPONSE)
    default void P3_retriedAcquireRecognizesItsOwnerId(CheckContext ctx) throws Exception {
        TestClient a = ctx.newImpatientClient().warmUp();
        TestClient b = ctx.newClient();
        String x = ctx.newLockName();
        Lease held = acquireWithLostResponse(ctx, a, ctx.requestWithDefaultLease(x));
        b.assertBusy(ctx.request(x), "A holds it: " + Describe.lease(held));
        a.assertReleases(held);
        b.assertReleases(b.assertAcquiresWithin(
                ctx.handoffLimit(), ctx.request(x), "A released the lock that it had requested twice"));
    }

    /** The retry finds a lock that the first request created earlier, and must restart its lease. */
    @Test
    @Rule({"L1", "P3"})
    @Title("A retried acquire gets a full lease")
    @Under(Condition.LOST_RESPONSE)
    default void P3_retriedAcquireGetsAFullLease(CheckContext ctx) throws Exception {
        TestClient a = ctx.newImpatientClient().warmUp();
        TestClient b = ctx.newClient();
        String x = ctx.newLockName();
        Lease held = acquireWithLostResponse(ctx, a, ctx.request(x).fixedLease(ctx.lease()));
        Lease next = b.assertAcquiresWithin(
                held.remaining().plus(ctx.serverExpiry()).plus(ctx.handoffLimit()),
                ctx.request(x),
                "A's fixed lease ends meanwhile");
        assertTrue(
                !held.isHeld(),
                "B was granted %s while A's lease, which it requested twice, is held: %s",
                x,
                Describe.lease(held));
        b.assertReleases(next);
    }

    @Test
    @Rule({"X3", "P4"})
    @Title("An acquire with an unknown outcome does not leave the lock held")
    @Under(Condition.LOST_RESPONSE)
    default void X3_acquireWithUnknownOutcomeHoldsNothing(CheckContext ctx) throws Exception {
        TestClient a = ctx.newImpatientClient().warmUp();
        TestClient b = ctx.newClient();
        String x = ctx.newLockName();
        a.dropNextReply();
        a.assertUnavailable(ctx.requestWithDefaultLease(x), "the response to its only request was lost");
        Lease next = b.assertAcquiresWithin(
                CLEANUP_LIMIT, ctx.requestWithDefaultLease(x), "A must undo a request whose outcome is unknown");
        // Meanwhile A keeps releasing, in case its request is still in flight.
        ctx.sleep(ctx.lease());
        a.heal();
        a.assertBusy(ctx.request(x), "B holds it, and A may undo only its own attempt: " + Describe.lease(next));
        assertNotTakenAway(ctx, next, "B lost its lease while A cleaned up its own attempt");
        b.assertReleases(next);
        a.assertReleases(a.assertAcquires(ctx.request(x)));
    }

    @Test
    @Rule({"X3", "W6"})
    @Title("An interrupted acquire does not leave the lock held")
    @Under(Condition.SLOW_NETWORK)
    default void X3_interruptedRequestHoldsNothing(CheckContext ctx) throws Exception {
        TestClient a = ctx.newClient().warmUp();
        TestClient b = ctx.newClient();
        Duration oneWay = Duration.ofMillis(60);
        for (int i = 0; i < ctx.rounds(4, 200); i++) {
            String x = ctx.newLockName();
            a.addLatency(oneWay);
            RequestCounter requests = RequestCounter.start(ctx, a);
            Task<Optional<Lease>> caller =
                    ctx.startTask("A's caller", () -> a.tryAcquire(ctx.requestWithDefaultLease(x)));
            // Interrupt at each of the first requests: once on its way to the server, and once on its way back.
            int earlier = i / 2 % 3;
            requests.awaitMoreThan(
                    earlier, caller::isDone, oneWay.multipliedBy(2L * earlier).plusMillis(10));
            if (i % 2 == 1) {
                ctx.sleep(oneWay.multipliedBy(4).dividedBy(3));
            }
            caller.interrupt();
            long from = ctx.now();
            caller.assertEndsWithin(ctx.operationTimeout().plus(CheckContext.SLACK));
            ctx.timing().assertWithin("ending an interrupted request", from, caller.endedAt(), ctx.operationTimeout());
            a.heal();
            if (!caller.failed()) {
                a.assertReleases(
                        caller.get(Duration.ZERO).orElseThrow(() -> failure("%s is free but was reported busy", x)));
            }
            b.assertReleases(b.assertAcquiresWithin(
                    CLEANUP_LIMIT, ctx.request(x), "A's caller was interrupted and has no lease"));
        }
    }

    @Test
    @Rule({"X4", "X3", "P4"})
    @Title("An acquire that arrives after its timeout holds the lock for at most one lease")
    @Under(Condition.TIMED_OUT_REQUEST)
    default void X4_lateRequestHoldsTheLockForAtMostOneLease(CheckContext ctx) throws Exception {
        TestClient a = ctx.newImpatientClient().warmUp();
        TestClient b = ctx.newClient();
        String x = ctx.newLockName();
        a.delayNextRequest();
        a.assertUnavailable(ctx.requestWithTripleLease(x), "its only request was delayed");
        a.deliverDelayed();
        long delivered = ctx.now();
        // These round trips let the late request go first. Whether it does or not, its lock must be gone soon.
        b.warmUp();
        b.assertAcquiresWithin(
                ctx.serverExpiry().multipliedBy(3).plus(ctx.handoffLimit()),
                ctx.request(x),
                "A gave up before its request arrived, and the late grant is not renewed");
        ctx.timing()
                .assertWithin(
                        "freeing the lock that a late request took",
                        delivered,
                        ctx.now(),
                        ctx.serverExpiry().multipliedBy(3).plus(ctx.handoffLimit()));
    }

    @Test
    @Rule({"X4", "X3"})
    @Title("An acquire that arrives after its timeout is undone in the background")
    @Under(Condition.TIMED_OUT_REQUEST)
    default void X4_lateRequestIsUndoneInTheBackground(CheckContext ctx) throws Exception {
        TestClient a = ctx.newImpatientClient().warmUp();
        TestClient b = ctx.newClient();
        String x = ctx.newLockName();
        RequestCounter requests = RequestCounter.start(ctx, a);
        a.delayNextRequest();
        a.assertUnavailable(ctx.requestWithDefaultLease(x), "its only request was delayed");
        // Let a cleanup release go first; it proves nothing about a request in flight. A backend may need none.
        long gaveUp = ctx.now();
        Duration patience = Duration.ofMillis(700);
        requests.awaitMoreThan(requests.seen(), () -> ctx.since(gaveUp).compareTo(patience) > 0, patience);
        // The first request may only set up a connection. B's round trips give the release time to follow.
        b.warmUp();
        a.deliverDelayed();
        b.warmUp();
        b.assertAcquiresWithin(
                CLEANUP_LIMIT,
                ctx.request(x),
                "A gave up before its request arrived, and must repeat the release until that request's lease has passed");
    }
}
