package dev.holdfast.lock.tck.internal.trial;

import static dev.holdfast.lock.tck.internal.fixture.CheckAssertions.assertTrue;
import static dev.holdfast.lock.tck.internal.fixture.CheckContext.CLEANUP_LIMIT;
import static dev.holdfast.lock.tck.internal.fixture.CheckContext.LONG_WAIT;
import static dev.holdfast.lock.tck.internal.fixture.CheckContext.SHORT_WAIT;
import static dev.holdfast.lock.tck.internal.fixture.CheckContext.SLACK;
import static dev.holdfast.lock.tck.internal.fixture.Leases.assertNotTakenAway;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.tck.internal.fixture.CheckContext;
import dev.holdfast.lock.tck.internal.fixture.Task;
import dev.holdfast.lock.tck.internal.fixture.TestClient;
import java.time.Duration;
import java.util.Optional;

/** The requests and steps that the checks of shared locks have in common. */
public final class Readers {
    private static final Duration PROBE_INTERVAL = Duration.ofMillis(20);

    private Readers() {}

    /** Returns a shared request whose lease outlasts the check. */
    public static LockRequest lasting(CheckContext ctx, String name) {
        return ctx.requestWithDefaultLease(name).shared();
    }

    /** Acquires a lock that is free or held by readers, and that no writer waits for. */
    public static Lease join(TestClient client, LockRequest shared) throws InterruptedException {
        Lease lease = client.assertAcquiresWithin(CLEANUP_LIMIT, shared, "no writer holds it or waits for it");
        assertTrue(lease.isShared(), "a shared request was granted the exclusive lease %s", lease);
        return lease;
    }

    /** Starts a reader that waits for a writer, with a lease that outlasts the check. */
    public static Task<Lease> startWaiting(CheckContext ctx, TestClient reader, String name)
            throws InterruptedException {
        return LocalWaiters.start(
                ctx, reader, () -> reader.assertAcquiresWithin(LONG_WAIT, lasting(ctx, name), "the writer has left"));
    }

    /** Starts a writer that waits for readers, and returns once it holds back a reader of the probing client. */
    public static Task<Lease> queueWriter(CheckContext ctx, TestClient writer, LockRequest request, TestClient probe)
            throws InterruptedException {
        Task<Lease> waiter = LocalWaiters.start(
                ctx, writer, () -> writer.assertAcquiresWithin(LONG_WAIT, request, "its readers have released it"));
        awaitHeldBack(ctx, request.name(), probe);
        return waiter;
    }

    /** Waits until a reader of each client in turn is refused. A writer may need several requests to queue. */
    public static void awaitHeldBack(CheckContext ctx, String name, TestClient... probes) throws InterruptedException {
        long from = ctx.now();
        for (int refused = 0; refused < probes.length; ) {
            TestClient probe = probes[refused];
            Optional<Lease> lease = probe.tryAcquireOrFail(lasting(ctx, name));
            if (lease.isEmpty()) {
                refused++;
                continue;
            }
            refused = 0;
            probe.release(lease.get());
            ctx.timing()
                    .assertWithin(
                            "holding back " + probe + "'s readers of " + name + " for a waiting writer",
                            from,
                            ctx.now(),
                            CLEANUP_LIMIT);
            ctx.sleep(PROBE_INTERVAL);
        }
    }

    /** Returns the lease of a waiter whose lock has just become free. */
    public static Lease assertWoken(CheckContext ctx, Task<Lease> waiter) throws Exception {
        long freed = ctx.now();
        Lease lease = waiter.get(LONG_WAIT);
        ctx.timing().assertWithin("waking the waiter for " + lease.name(), freed, waiter.endedAt(), ctx.handoffLimit());
        return lease;
    }

    /** Gives a waiting writer the time to be granted the lock wrongly, and fails if it was. */
    public static void assertStaysOut(CheckContext ctx, Task<Lease> writer, String situation)
            throws InterruptedException {
        ctx.clock().await(writer.future(), SHORT_WAIT);
        ctx.assertSafe(situation);
    }

    /** Waits for the next renewal of a lease, which shows that the servers still have it. */
    public static void assertIsRenewed(CheckContext ctx, Lease lease, String message) throws InterruptedException {
        ctx.timing()
                .waitUntil(lease + " is renewed", lease.duration().plus(SLACK), LeaseProbe.renewedOrLost(ctx, lease));
        assertNotTakenAway(ctx, lease, message);
    }
}
