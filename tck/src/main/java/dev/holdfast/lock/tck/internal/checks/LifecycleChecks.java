package dev.holdfast.lock.tck.internal.checks;

import static dev.holdfast.lock.tck.internal.fixture.CheckAssertions.assertEquals;
import static dev.holdfast.lock.tck.internal.fixture.CheckAssertions.assertTrue;
import static dev.holdfast.lock.tck.internal.fixture.CheckAssertions.failure;
import static dev.holdfast.lock.tck.internal.fixture.Leases.assertNotTakenAway;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LeaseState;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.tck.Rule;
import dev.holdfast.lock.tck.internal.catalog.Condition;
import dev.holdfast.lock.tck.internal.catalog.Title;
import dev.holdfast.lock.tck.internal.catalog.Under;
import dev.holdfast.lock.tck.internal.fixture.CheckContext;
import dev.holdfast.lock.tck.internal.fixture.Describe;
import dev.holdfast.lock.tck.internal.fixture.Task;
import dev.holdfast.lock.tck.internal.fixture.TestClient;
import dev.holdfast.lock.tck.internal.trial.LocalWaiters;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import org.junit.jupiter.api.Test;

/** Checks the effects of closing a client. */
public interface LifecycleChecks {
    /** The time that disconnecting may add to the close timeout. */
    Duration DISCONNECT = Duration.ofMillis(500);

    @Test
    @Rule("C1")
    @Title("Closing a client ends its waiters")
    default void C1_closingEndsWaiters(CheckContext ctx) throws Exception {
        TestClient a = ctx.newClient();
        TestClient b = ctx.newClient();
        TestClient c = ctx.newClient();
        String x = ctx.newLockName();
        Lease held = a.assertAcquires(ctx.requestWithDefaultLease(x));
        List<Task<Object>> waiters = new ArrayList<>();
        for (int i = 0; i < 6; i++) {
            int number = i;
            waiters.add(LocalWaiters.start(
                    ctx,
                    b,
                    () -> number % 2 == 0
                            ? b.tryAcquire(ctx.request(x).waitUpTo(Duration.ofSeconds(60)))
                            : b.lockClient().acquire(ctx.request(x).waitForever())));
        }
        // These round trips let the first waiter subscribe or queue.
        c.warmUp();
        long from = ctx.now();
        b.close();
        for (Task<Object> waiter : waiters) {
            Throwable thrown = waiter.assertThrowsWithin(Duration.ofSeconds(5));
            assertTrue(
                    thrown instanceof IllegalStateException,
                    "a waiter of a closed client ended with %s instead of IllegalStateException",
                    thrown);
            ctx.timing()
                    .assertWithin("ending the waiters of a closed client", from, waiter.endedAt(), CheckContext.SLACK);
        }
        a.assertReleases(held);
        c.assertReleases(c.assertAcquiresWithin(ctx.handoffLimit(), ctx.request(x), "A released it and B is closed"));
    }

    @Test
    @Rule("C2")
    @Title("Closing a client releases its locks")
    default void C2_closingReleasesHeldLocks(CheckContext ctx) throws Exception {
        TestClient a = ctx.newClient().watchReleases();
        TestClient b = ctx.newClient();
        List<Lease> leases = new ArrayList<>();
        for (String x : ctx.newLockNames(ctx.rounds(20, 200))) {
            leases.add(a.assertAcquires(ctx.requestWithDefaultLease(x)));
        }
        a.close();
        for (Lease lease : leases) {
            assertEquals("the state of a lease of a closed client", LeaseState.RELEASED, lease.state());
            b.assertReleases(b.assertAcquires(ctx.request(lease.name())));
        }
    }

    @Test
    @Rule("C2")
    @Title("Closing a client takes a bounded time without servers")
    @Under(Condition.CLIENT_PARTITION)
    default void C2_closingIsBoundedWithoutServers(CheckContext ctx) throws Exception {
        TestClient a =
                ctx.newClient("close-timeout=600ms", "operation-timeout=5s").warmUp();
        for (String x : ctx.newLockNames(40)) {
            Lease lease = a.assertAcquires(ctx.requestWithDefaultLease(x));
            assertTrue(lease.isHeld(), "not held: %s", x);
            // With this listener, closing waits for the servers instead of this thread.
            lease.onLost(loss -> lease.close());
        }
        a.partition();
        long from = ctx.now();
        ctx.startTask("A closes", () -> {
                    a.close();
                    return null;
                })
                .get(Duration.ofSeconds(30));
        ctx.timing()
                .assertWithin(
                        "closing with a close timeout of 600 ms",
                        from,
                        ctx.now(),
                        Duration.ofMillis(600).plus(DISCONNECT));
    }

    @Test
    @Rule("S9")
    @Title("Closing a client keeps the lock of running code")
    default void S9_closingKeepsTheLockOfARunningBody(CheckContext ctx) throws Exception {
        TestClient a = ctx.newClient("close-timeout=5m").watchReleases();
        TestClient b = ctx.newClient();
        String x = ctx.newLockName();
        Task<Object> closing = a.lockClient().call(ctx.request(x), lease -> {
            Task<Object> started = ctx.startTask("A closes", () -> {
                a.close();
                return null;
            });
            ctx.sleep(ctx.lease().multipliedBy(9).dividedBy(8));
            assertTrue(lease.isHeld(), "A's lease is not renewed while A is closing: %s", Describe.lease(lease));
            b.assertBusy(ctx.request(x), "A's body is still running: " + Describe.lease(lease));
            return started;
        });
        closing.assertEndsWithin(CheckContext.LONG_WAIT);
        b.assertReleases(b.assertAcquires(ctx.request(x)));
    }

    @Test
    @Rule("C3")
    @Title("Closing a client is idempotent")
    default void C3_closingIsIdempotent(CheckContext ctx) throws Exception {
        TestClient a = ctx.newClient().watchReleases();
        TestClient b = ctx.newClient();
        String x = ctx.newLockName();
        Lease held = a.assertAcquires(ctx.request(x));
        a.close();
        Lease next = b.assertAcquires(ctx.request(x));
        a.close();
        held.close();
        a.close();
        assertNotTakenAway(ctx, next, "B lost its lease when A was closed again");
        ctx.newClient().assertBusy(ctx.request(x), "B holds it, and A was closed before: " + Describe.lease(next));
    }

    @Test
    @Rule("C4")
    @Title("A closed client rejects every call")
    default void C4_closedClientRefusesEveryCall(CheckContext ctx) throws Exception {
        TestClient a = ctx.newClient();
        Lease held = a.assertAcquires(ctx.request(ctx.newLockName()));
        LockClient locks = a.lockClient();
        a.close();
        LockRequest request = ctx.request(ctx.newLockName());
        List<Callable<Object>> calls = List.of(
                () -> locks.tryAcquire(request),
                () -> locks.tryAcquire(request.waitUpTo(Duration.ofSeconds(5))),
                () -> locks.acquire(request),
                () -> locks.acquire(ctx.request(held.name()).reentrant()),
                () -> locks.call(request, lease -> lease));
        for (Callable<Object> call : calls) {
            long from = ctx.now();
            try {
                throw failure("a closed client answered %s", call.call());
            } catch (IllegalStateException e) {
                ctx.timing().assertWithin("rejecting a call on a closed client", from, ctx.now(), CheckContext.SLACK);
            }
        }
        assertEquals("the state of its lease", LeaseState.RELEASED, held.state());
        ctx.log("a release after closing: " + held.release());
    }

    @Test
    @Rule("C6")
    @Title("Closing a client does not affect other clients")
    default void C6_closingOneClientLeavesOthersAlone(CheckContext ctx) throws Exception {
        TestClient a = ctx.newClient();
        TestClient b = ctx.newClient();
        TestClient c = ctx.newClient();
        String x = ctx.newLockName();
        Lease held = b.assertAcquires(ctx.request(x));
        Task<Lease> waiter = LocalWaiters.start(
                ctx, c, () -> c.assertAcquiresWithin(Duration.ofSeconds(30), ctx.request(x), "B released it"));
        Lease own = a.assertAcquires(ctx.request(ctx.newLockName()));

        a.close();
        assertEquals("the state of A's own lease", LeaseState.RELEASED, own.state());
        ctx.sleep(ctx.lease().multipliedBy(9).dividedBy(8));
        assertTrue(held.isHeld(), "B's lease is not renewed after A was closed: %s", Describe.lease(held));
        assertTrue(!waiter.isDone(), "C's waiter ended when A was closed");
        b.assertReleases(held);
        c.assertReleases(waiter.get(ctx.handoffLimit().plusSeconds(1)));
    }
}
