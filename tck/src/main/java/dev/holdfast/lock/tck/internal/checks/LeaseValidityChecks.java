package dev.holdfast.lock.tck.internal.checks;

import static dev.holdfast.lock.tck.internal.fixture.CheckAssertions.assertEquals;
import static dev.holdfast.lock.tck.internal.fixture.CheckAssertions.assertTrue;
import static dev.holdfast.lock.tck.internal.fixture.CheckAssertions.failure;

import dev.holdfast.lock.HoldModel;
import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LeaseLoss;
import dev.holdfast.lock.LeaseLostException;
import dev.holdfast.lock.tck.Rule;
import dev.holdfast.lock.tck.internal.catalog.Condition;
import dev.holdfast.lock.tck.internal.catalog.Title;
import dev.holdfast.lock.tck.internal.catalog.Under;
import dev.holdfast.lock.tck.internal.fixture.CheckContext;
import dev.holdfast.lock.tck.internal.fixture.Describe;
import dev.holdfast.lock.tck.internal.fixture.TestClient;
import dev.holdfast.lock.tck.internal.trial.Clients;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

/** Checks the holder's own view of how long its lease is valid. */
public interface LeaseValidityChecks {

    /** Returns the validity of a lease after the deduction for clock drift. */
    private static Duration validity(Duration lease) {
        return lease.minus(lease.dividedBy(100)).minusMillis(2);
    }

    @Test
    @Rule("L2")
    @Title("The remaining time of a lease falls to zero")
    default void L2_remainingFallsToZero(CheckContext ctx) throws Exception {
        TestClient a = ctx.newClient();
        // Short enough to need no renewal if a session holds the lock.
        Lease held = a.assertAcquires(
                ctx.request(ctx.newLockName()).fixedLease(ctx.lease().dividedBy(2)));
        long from = ctx.now();
        Duration first = held.remaining();
        long latestEnd = ctx.now() + first.plusMillis(10).toNanos();
        Duration before = first;
        // The time is read before the state, so that a stall cannot make the lease seem to last longer.
        for (long at = ctx.now(); held.isHeld(); at = ctx.now()) {
            Duration now = held.remaining();
            assertTrue(
                    now.compareTo(before) <= 0,
                    "remaining() rose from %s to %s without a renewal",
                    Describe.duration(before),
                    Describe.duration(now));
            before = now;
            assertTrue(
                    at - latestEnd < 0,
                    "a fixed lease with %s left is held after %s",
                    Describe.duration(first),
                    Describe.duration(Duration.ofNanos(at - from)));
            ctx.sleep(Duration.ofMillis(5));
        }
        assertEquals("remaining() of a lease that is not held", Duration.ZERO, held.remaining());

        ctx.timing().assertNotBefore("isHeld() turned false", from, ctx.now(), first.minusMillis(1));
    }

    @Test
    @Rule({"L2", "N2"})
    @Title("A lease ends on time without contact to the servers")
    @Under(Condition.CLIENT_PARTITION)
    default void L2_leaseExpiresOnTimeWithoutServers(CheckContext ctx) throws Exception {
        TestClient a = ctx.newImpatientClient().warmUp();
        List<Lease> leases = new ArrayList<>();
        for (String x : ctx.newLockNames(5)) {
            leases.add(a.assertAcquires(ctx.request(x)));
        }
        a.partition();
        long partitionedAt = ctx.now();
        for (Lease lease : leases) {
            CompletableFuture<LeaseLoss> loss = new CompletableFuture<>();
            lease.onLost(loss::complete);
            long from = ctx.now();
            Duration left = lease.remaining();
            // A response from before the partition may still extend the lease, but not beyond its duration.
            while (true) {
                boolean due = ctx.since(partitionedAt).compareTo(lease.duration()) > 0
                        || lease.remaining().isZero();
                if (!lease.isHeld()) {
                    break;
                }
                assertTrue(!due, "isHeld() is true after the end of the lease, although no server responds");
                ctx.sleep(CheckContext.CLOCK_RESOLUTION);
            }
            long lost = ctx.now();
            ctx.timing().waitUntil("A is notified of the loss", CheckContext.SLACK, loss::isDone);
            // A client that closes an unresponsive connection loses that connection's locks early.
            if (ctx.effective().hold() != HoldModel.CONNECTION
                    || loss.join().cause() != LeaseLoss.Cause.SESSION_ENDED) {
                ctx.timing().assertNotBefore("isHeld() turned false", from, lost, left.minusMillis(1));
            }
            assertEquals("remaining()", Duration.ZERO, lease.remaining());
        }
    }

    @Test
    @Rule({"L3", "P2"})
    @Title("Lease validity counts from before the request")
    @Under(Condition.SLOW_NETWORK)
    default void L3_validityCountsFromBeforeTheRequest(CheckContext ctx) throws Exception {
        TestClient a = ctx.newClient("operation-timeout=2s").warmUp();
        Duration oneWay = Clients.latency(ctx);
        a.addLatency(oneWay);
        long requestedAt = ctx.now();
        Lease held = a.acquire(ctx.request(ctx.newLockName()));
        Duration left = held.remaining();
        Duration limit = validity(held.duration())
                .minus(oneWay.multipliedBy(2))
                .plus(ctx.clock().stalls(requestedAt, ctx.now()));
        assertTrue(
                left.compareTo(limit) <= 0,
                "a lease of %s requested with %s of one-way latency is valid for %s after the response; the limit is %s",
                Describe.duration(held.duration()),
                Describe.duration(oneWay),
                Describe.duration(left),
                Describe.duration(limit));
        a.heal();
    }

    @Test
    @Rule({"L3", "P2"})
    @Title("Renewed validity counts from before the renewal request")
    @Under(Condition.SLOW_NETWORK)
    default void L3_renewedValidityCountsFromBeforeTheRenewal(CheckContext ctx) throws Exception {
        TestClient a = ctx.newClient("operation-timeout=2s").warmUp();
        Lease held = a.assertAcquires(ctx.request(ctx.newLockName()));
        Duration oneWay = Clients.renewableLatency(ctx);
        a.addLatency(oneWay);
        long from = ctx.now();
        Duration limit = validity(held.duration())
                .minus(oneWay.multipliedBy(2))
                .plus(ctx.clock().stalls(from, from));
        Duration before = held.remaining();
        int renewals = 0;
        int enough = ctx.rounds(3, 6);
        while (renewals < enough && ctx.since(from).compareTo(ctx.lease().multipliedBy(2)) < 0) {
            ctx.sleep(Duration.ofMillis(3));
            Duration elapsed = ctx.since(from);
            Duration left = held.remaining();
            if (left.compareTo(before) > 0) {
                renewals++;
                // After a stall, a renewal may have been under way when the latency began.
                boolean sentEarlier = elapsed.plus(left).compareTo(validity(held.duration())) < 0;
                assertTrue(
                        sentEarlier || left.compareTo(limit) <= 0,
                        "a renewal with %s of one-way latency made a lease of %s valid for %s after the response; the limit is %s",
                        Describe.duration(oneWay),
                        Describe.duration(held.duration()),
                        Describe.duration(left),
                        Describe.duration(limit));
            }
            before = left;
        }
        assertTrue(renewals > 0, "no renewal was seen in twice the lease: %s", Describe.lease(held));
        a.heal();
    }

    @Test
    @Rule("L3")
    @Title("Lease validity allows for clock drift")
    default void L3_validityAllowsForClockDrift(CheckContext ctx) throws Exception {
        TestClient a = ctx.newClient().warmUp();
        for (long factor : new long[] {1, 10, 100}) {
            long requestedAt = ctx.now();
            Lease held;
            try {
                held = a.assertAcquires(
                        ctx.request(ctx.newLockName()).fixedLease(ctx.lease().multipliedBy(factor)));
            } catch (IllegalArgumentException e) {
                ctx.log("the backend does not grant leases this long: " + e.getMessage());
                break;
            }
            Duration end = ctx.since(requestedAt).plus(held.remaining());
            Duration limit = validity(held.duration()).plus(ctx.since(requestedAt));
            assertTrue(
                    end.compareTo(limit) <= 0,
                    "a lease of %s is valid for %s; 1%% and 2 ms must be deducted for clock drift",
                    Describe.duration(held.duration()),
                    Describe.duration(end));
            a.assertReleases(held);
        }
    }

    @Test
    @Rule("L10")
    @Title("A checkpoint tests the remaining validity without contacting a server")
    @Under(Condition.CLIENT_PARTITION)
    default void L10_checkpointTestsRemainingValidityLocally(CheckContext ctx) throws Exception {
        TestClient a = ctx.newImpatientClient().warmUp();
        Lease held = a.assertAcquires(ctx.request(ctx.newLockName()));
        a.partition();
        Duration left = held.remaining();
        long from = ctx.now();
        held.checkpoint(Duration.ZERO);
        held.checkpoint(left.dividedBy(4));
        assertCheckpointFails(held, left.plusMillis(1));
        ctx.safetyTiming().assertWithin("three checkpoints without a server", from, ctx.now(), CheckContext.SLACK);
        ctx.safetyTiming().waitUntil("the lease expires", left.plusMillis(5), () -> !held.isHeld());
        assertCheckpointFails(held, Duration.ZERO);
    }

    private static void assertCheckpointFails(Lease held, Duration needed) {
        Duration left = held.remaining();
        try {
            held.checkpoint(needed);
        } catch (LeaseLostException e) {
            return;
        }
        throw failure(
                "a checkpoint passed for %s, and %s were left", Describe.duration(needed), Describe.duration(left));
    }
}
