package dev.holdfast.lock.tck.internal.checks;

import static dev.holdfast.lock.tck.internal.fixture.CheckAssertions.assertTrue;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.ReleaseOutcome;
import dev.holdfast.lock.tck.Rule;
import dev.holdfast.lock.tck.internal.catalog.Condition;
import dev.holdfast.lock.tck.internal.catalog.Title;
import dev.holdfast.lock.tck.internal.catalog.Under;
import dev.holdfast.lock.tck.internal.fixture.CheckContext;
import dev.holdfast.lock.tck.internal.fixture.Task;
import dev.holdfast.lock.tck.internal.fixture.TestClient;
import dev.holdfast.lock.tck.internal.trial.LocalWaiters;
import java.util.concurrent.Callable;
import java.util.concurrent.atomic.AtomicReference;
import org.junit.jupiter.api.Test;

/** Checks that the server confirms a handoff between callers of the same client like any other grant. */
public interface HandoffChecks {
    @Test
    @Rule({"E7", "E1", "F1"})
    @Title("A handoff after a revocation does not take the lock from its new holder")
    @Under(Condition.REVOCATION)
    default void E7_handoffAfterARevocationRespectsTheNewHolder(CheckContext ctx) throws Exception {
        TestClient b = ctx.newClient().warmUp();
        for (int round = 0; round < ctx.rounds(2, 10); round++) {
            // A revocation may end the holder's session, so each round has its own client.
            TestClient a = ctx.newClient();
            LockRequest request = ctx.requestWithDefaultLease(ctx.newLockName());
            Lease revoked = a.assertAcquires(request);
            AtomicReference<Lease> heldByB = new AtomicReference<>();
            Callable<ReleaseOutcome> wait = () -> {
                Lease lease = a.assertAcquiresWithin(LocalWaiters.WAIT, request, "B released it");
                Lease other = heldByB.get();
                assertTrue(
                        other == null || !other.isHeld() || !lease.isHeld(),
                        "A's waiter was granted %s after a revocation, while B holds %s",
                        lease,
                        other);
                return a.release(lease);
            };
            // A waiter from before the revocation may rightly get the lock before B does. Only for a waiter from after
            // the revocation can the history rule out that its own grant was revoked.
            Task<ReleaseOutcome> early = round % 2 == 1 ? LocalWaiters.start(ctx, a, wait) : null;
            ctx.servers().revoke(request.name());
            Lease next = b.assertAcquiresWithin(ctx.handoffLimit().multipliedBy(2), request, "A's lease was revoked");
            heldByB.set(next);
            Task<ReleaseOutcome> waiter = early != null ? early : LocalWaiters.start(ctx, a, wait);
            a.release(revoked);
            ctx.clock().await(waiter.future(), CheckContext.SHORT_WAIT);
            b.assertReleases(next);
            waiter.get(LocalWaiters.WAIT);
        }
    }

    @Test
    @Rule("E7")
    @Title("A handoff needs the server's confirmation")
    @Under(Condition.CLIENT_PARTITION)
    default void E7_noHandoffWithoutTheServers(CheckContext ctx) throws Exception {
        TestClient a = ctx.newImpatientClient().warmUp();
        LockRequest request = ctx.requestWithDefaultLease(ctx.newLockName());
        Lease held = a.assertAcquires(request);
        Task<Boolean> waiter = LocalWaiters.start(ctx, a, () -> {
            a.assertBusyOrUnavailable(
                    request.waitUpTo(ctx.lease()), "A is partitioned, so no server can have confirmed the grant");
            return true;
        });
        a.partition();
        a.release(held);
        waiter.get(LocalWaiters.WAIT);
    }
}
