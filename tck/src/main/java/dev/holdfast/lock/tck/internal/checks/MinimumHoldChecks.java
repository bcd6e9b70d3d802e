package dev.holdfast.lock.tck.internal.checks;

import static dev.holdfast.lock.tck.internal.fixture.CheckAssertions.assertEquals;
import static dev.holdfast.lock.tck.internal.fixture.CheckContext.CLOCK_RESOLUTION;

import dev.holdfast.lock.HoldModel;
import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LeaseState;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.ReleaseOutcome;
import dev.holdfast.lock.tck.Rule;
import dev.holdfast.lock.tck.internal.catalog.Title;
import dev.holdfast.lock.tck.internal.fixture.CheckContext;
import dev.holdfast.lock.tck.internal.fixture.Task;
import dev.holdfast.lock.tck.internal.fixture.TestClient;
import dev.holdfast.lock.tck.internal.trial.LocalWaiters;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;

/** Checks that {@code holdAtLeast} keeps a lock taken for its minimum hold time. */
public interface MinimumHoldChecks {

    @Test
    @Rule("L11")
    @Title("A lock stays taken for its minimum hold time")
    default void L11_lockStaysHeldForItsMinimumHoldTime(CheckContext ctx) throws Exception {
        TestClient a = ctx.newClient().warmUp();
        TestClient b = ctx.newClient().warmUp();
        String x = ctx.newLockName();
        Duration minimum = ctx.lease().dividedBy(2);
        long requestedAt = ctx.now();
        Lease held = a.assertAcquires(ctx.request(x).holdAtLeast(minimum));
        assertEquals("an early release", ReleaseOutcome.DEFERRED, a.release(held));
        assertEquals("the state after an early release", LeaseState.RELEASED, held.state());
        Duration limit = minimum.plus(ctx.handoffLimit().multipliedBy(2));
        List<Task<Long>> waiters = new ArrayList<>();
        for (TestClient next : List.of(b, a)) {
            waiters.add(ctx.startTask(next + " waits", () -> acquireAndRelease(ctx, next, x, limit)));
        }
        Optional<Lease> early = a.tryAcquireOrFail(ctx.request(x));
        if (early.isPresent()) {
            ctx.timing().assertNotBefore("A was granted " + x, requestedAt, ctx.now(), minimum.minus(CLOCK_RESOLUTION));
            a.release(early.get());
        }
        for (Task<Long> waiter : waiters) {
            ctx.timing()
                    .assertNotBefore(
                            "the next was granted " + x,
                            requestedAt,
                            waiter.get(limit.plusSeconds(5)),
                            minimum.minus(CLOCK_RESOLUTION));
        }
    }

    /** A backend that reuses a server lease from earlier locks must not count the minimum from that lease's start. */
    @Test
    @Rule({"L11", "L12"})
    @Title("The minimum hold time is kept by a client that held other locks before")
    default void L11_minimumHoldIsKeptAfterEarlierLocks(CheckContext ctx) throws Exception {
        TestClient b = ctx.newClient().warmUp();
        Duration minimum = ctx.lease();
        Duration limit =
                ctx.serverExpiry().plus(minimum).plus(ctx.handoffLimit().multipliedBy(2));
        List<Task<Boolean>> scenarios = new ArrayList<>();
        for (boolean handoff : List.of(false, true)) {
            // Closing ends the renewals. It frees the lock if a session or a connection holds it.
            for (boolean close : ctx.effective().hold() == HoldModel.LEASE ? List.of(false, true) : List.of(false)) {
                TestClient a = ctx.newClient();
                String x = ctx.newLockName();
                scenarios.add(ctx.startTask(a + " uses holdAtLeast after other locks", () -> {
                    a.warmUp();
                    Lease earlier = a.assertAcquires(ctx.request(handoff ? x : ctx.newLockName()));
                    // Age the earlier lease, but not until its first renewal.
                    ctx.sleep(ctx.lease().dividedBy(5));
                    LockRequest request = ctx.request(x).holdAtLeast(minimum);
                    if (!handoff) {
                        a.assertReleases(earlier);
                    }
                    long requestedAt = ctx.now();
                    Lease held = handoff ? LocalWaiters.handOff(ctx, a, earlier, request) : a.assertAcquires(request);
                    a.release(held);
                    if (close) {
                        a.close();
                    }
                    ctx.timing()
                            .assertNotBefore(
                                    "%s had held other locks before %s, and B was granted it".formatted(a, x),
                                    requestedAt,
                                    acquireAndRelease(ctx, b, x, limit),
                                    minimum.minus(CLOCK_RESOLUTION));
                    return true;
                }));
            }
        }
        for (Task<Boolean> scenario : scenarios) {
            scenario.get(limit.plus(LocalWaiters.WAIT));
        }
    }

    @Test
    @Rule("L12")
    @Title("Closing a client does not shorten the minimum hold time")
    default void L12_closingDoesNotShortenTheMinimumHoldTime(CheckContext ctx) throws Exception {
        ctx.assumeApplicable(
                ctx.effective().hold() == HoldModel.LEASE,
                "closing the client frees locks that a session or a connection holds");
        TestClient a = ctx.newClient().warmUp();
        TestClient b = ctx.newClient().warmUp();
        List<String> names = ctx.newLockNames(2);
        Duration minimum = ctx.lease();
        long requestedAt = ctx.now();
        List<Lease> leases = new ArrayList<>();
        for (String x : names) {
            leases.add(a.assertAcquires(ctx.request(x).holdAtLeast(minimum)));
        }
        assertEquals("an early release", ReleaseOutcome.DEFERRED, a.release(leases.get(0)));
        a.close();
        for (Lease lease : leases) {
            assertEquals("the state after closing", LeaseState.RELEASED, lease.state());
        }
        for (String x : names) {
            long grantedAt = acquireAndRelease(
                    ctx, b, x, ctx.lease().plus(ctx.handoffLimit().multipliedBy(2)));
            ctx.timing().assertNotBefore("B was granted " + x, requestedAt, grantedAt, minimum.minus(CLOCK_RESOLUTION));
        }
    }

    /** Returns the time of the grant. */
    private static long acquireAndRelease(CheckContext ctx, TestClient client, String name, Duration limit)
            throws InterruptedException {
        Lease lease = client.assertAcquiresWithin(limit, ctx.request(name), "its minimum hold time has passed");
        long grantedAt = ctx.now();
        client.assertReleases(lease);
        return grantedAt;
    }
}
