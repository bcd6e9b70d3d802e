package dev.holdfast.lock.tck.internal.checks;

import static dev.holdfast.lock.tck.internal.fixture.CheckAssertions.assertEquals;
import static dev.holdfast.lock.tck.internal.fixture.CheckAssertions.assertTrue;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LeaseLoss;
import dev.holdfast.lock.LeaseState;
import dev.holdfast.lock.tck.Rule;
import dev.holdfast.lock.tck.internal.catalog.Condition;
import dev.holdfast.lock.tck.internal.catalog.EngineCheck;
import dev.holdfast.lock.tck.internal.catalog.Title;
import dev.holdfast.lock.tck.internal.catalog.Under;
import dev.holdfast.lock.tck.internal.fixture.CheckContext;
import dev.holdfast.lock.tck.internal.fixture.Describe;
import dev.holdfast.lock.tck.internal.fixture.Task;
import dev.holdfast.lock.tck.internal.fixture.TestClient;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Test;

/** Checks that a holder detects the loss of its lease in time. */
public interface LossChecks {
    private static Duration detectionLimit(CheckContext ctx) {
        return ctx.lease().dividedBy(3).plus(ctx.operationTimeout()).plus(CheckContext.SLACK);
    }

    @Test
    @Rule("S3")
    @Title("A revoked lease is reported lost in time")
    @Under(Condition.REVOCATION)
    default void S3_revokedHoldIsLostInTime(CheckContext ctx) throws Exception {
        TestClient a = ctx.newClient();
        List<Lease> leases = new ArrayList<>();
        List<Lease> fixed = new ArrayList<>();
        List<LeaseLoss> notifications = new CopyOnWriteArrayList<>();
        for (String x : ctx.newLockNames(4)) {
            leases.add(a.assertAcquires(ctx.request(x)));
        }
        for (String x : ctx.newLockNames(2)) {
            fixed.add(a.assertAcquires(ctx.request(x).fixedLease(ctx.lease().multipliedBy(3))));
        }
        leases.forEach(l -> l.onLost(notifications::add));
        Lease untouched = leases.remove(0);
        Map<Lease, Long> revoked = new HashMap<>();
        for (Lease lease : leases) {
            ctx.servers().revoke(lease.name());
            revoked.put(lease, ctx.now());
        }
        for (Lease lease : fixed) {
            ctx.servers().revoke(lease.name());
            revoked.put(lease, ctx.now());
        }
        for (Lease lease : leases) {
            ctx.timing()
                    .waitUntil(
                            "A detects that " + lease.name() + " was revoked",
                            detectionLimit(ctx).minus(ctx.since(revoked.getOrDefault(lease, 0L))),
                            () -> !lease.isHeld());
            assertEquals("the state of a revoked lease", LeaseState.LOST, lease.state());
        }
        ctx.timing()
                .waitUntil(
                        "A is notified of each of " + leases.size() + " losses",
                        detectionLimit(ctx),
                        () -> notifications.size() >= leases.size());
        for (LeaseLoss loss : notifications) {
            assertTrue(
                    loss.cause() == LeaseLoss.Cause.REVOKED || loss.cause() == LeaseLoss.Cause.SESSION_ENDED,
                    "a revocation is reported as %s",
                    loss);
        }
        // A fixed lease is checked on the same schedule as a renewed one.
        for (Lease lease : fixed) {
            ctx.timing()
                    .waitUntil(
                            "A detects that " + lease.name() + ", a fixed lease, was revoked",
                            ctx.lease()
                                    .plus(ctx.operationTimeout())
                                    .plus(CheckContext.SLACK)
                                    .minus(ctx.since(revoked.getOrDefault(lease, 0L))),
                            () -> !lease.isHeld());
        }
        if (untouched.isHeld()) {
            assertEquals("the number of loss notifications", leases.size(), notifications.size());
        } else {
            // If a revocation ends a session, other locks in that session may be lost too.
            assertTrue(
                    notifications.stream().allMatch(loss -> loss.cause() == LeaseLoss.Cause.SESSION_ENDED),
                    "another lock was revoked, but A also lost this lease: %s",
                    Describe.lease(untouched));
        }
    }

    @Test
    @Rule({"S4", "L3"})
    @Title("A partitioned holder's lease ends before another client gets the lock")
    @Under(Condition.CLIENT_PARTITION)
    default void S4_partitionedHoldersLeaseEndsBeforeTheNextGrant(CheckContext ctx) throws Exception {
        TestClient a = ctx.newImpatientClient().warmUp();
        TestClient b = ctx.newClient();
        Map<String, Lease> leases = new LinkedHashMap<>();
        for (String x : ctx.newLockNames(ctx.rounds(8, 50))) {
            leases.put(x, a.assertAcquires(ctx.request(x)));
        }
        // The waits begin only now, so that slow grants do not use up their limit.
        List<Task<Lease>> waiters = new ArrayList<>();
        for (Map.Entry<String, Lease> entry : leases.entrySet()) {
            String x = entry.getKey();
            Lease held = entry.getValue();
            waiters.add(ctx.startTask("B waits for " + x, () -> {
                Lease next = b.assertAcquiresWithin(
                        ctx.serverExpiry().multipliedBy(5),
                        ctx.request(x),
                        "its holder was partitioned for longer than its lease");
                assertTrue(
                        !held.isHeld(),
                        "B was granted %s (%s), but the partitioned A believes that it holds it: %s",
                        x,
                        next,
                        Describe.lease(held));
                return next;
            }));
        }
        ctx.sleep(ctx.lease().dividedBy(2));
        a.partition();
        for (Task<Lease> waiter : waiters) {
            waiter.get(ctx.serverExpiry().multipliedBy(6));
        }
    }

    @Test
    @EngineCheck
    @Rule("S5")
    @Title("A loss is reported when the lease ends")
    default void S5_lossIsReportedWhenTheLeaseEnds(CheckContext ctx) throws Exception {
        TestClient a = ctx.newClient().warmUp();
        List<AtomicLong> notifications = new ArrayList<>();
        List<Long> ends = new ArrayList<>();
        for (String x : ctx.newLockNames(10)) {
            Lease held = a.assertAcquires(ctx.request(x).fixedLease(ctx.lease().dividedBy(2)));
            AtomicLong at = new AtomicLong(Long.MIN_VALUE);
            held.onLost(loss -> at.set(ctx.now()));
            ends.add(ctx.now() + held.remaining().toNanos());
            notifications.add(at);
        }
        for (int i = 0; i < ends.size(); i++) {
            AtomicLong at = notifications.get(i);
            ctx.timing()
                    .waitUntil(
                            "A is notified of a loss",
                            Duration.ofNanos(ends.get(i) - ctx.now()).plus(CheckContext.SLACK),
                            () -> at.get() != Long.MIN_VALUE);
            ctx.timing().assertWithin("notifying A of its loss", ends.get(i), at.get(), CheckContext.SLACK);
            assertTrue(
                    at.get() - ends.get(i) >= -2_000_000,
                    "A was notified of its loss %s before its lease expired",
                    Describe.duration(Duration.ofNanos(ends.get(i) - at.get())));
        }
    }
}
