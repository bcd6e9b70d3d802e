package dev.holdfast.lock.tck.internal.checks;

import static dev.holdfast.lock.tck.internal.fixture.CheckAssertions.assertTrue;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.tck.Rule;
import dev.holdfast.lock.tck.internal.catalog.Condition;
import dev.holdfast.lock.tck.internal.catalog.ForAdapters;
import dev.holdfast.lock.tck.internal.catalog.LockKind;
import dev.holdfast.lock.tck.internal.catalog.Title;
import dev.holdfast.lock.tck.internal.catalog.Under;
import dev.holdfast.lock.tck.internal.fixture.CheckContext;
import dev.holdfast.lock.tck.internal.fixture.TestClient;
import dev.holdfast.lock.tck.internal.trial.BackendDriver;
import dev.holdfast.lock.tck.internal.trial.Clients;
import dev.holdfast.lock.tck.internal.trial.LocalWaiters;
import java.time.Duration;
import org.junit.jupiter.api.Test;

/** Checks renewals that reach the servers after their lease has ended. */
public interface StaleRenewalChecks {
    /**
     * Calls the backend directly, because a client ignores the response to a renewal that comes so late. The same
     * request arrives in time after a revocation or a jump of the server's clock.
     */
    @Test
    @Title("A renewal does not retake a free lock that another client has held meanwhile")
    @Under(Condition.STALE_RENEWAL)
    @ForAdapters(LockKind.EXTENSIBLE_LEASE)
    @Rule({"N4", "F1"})
    default void N4_expiredLeaseIsNotRenewedAfterAnotherHoldersRelease(CheckContext ctx) throws Exception {
        TestClient a = BackendDriver.newClient(ctx, Duration.ZERO);
        TestClient rival = Clients.connected(ctx, Clients.LONG_TIMEOUT);
        String name = ctx.newLockName();
        Lease stale = a.assertAcquiresWithin(
                LocalWaiters.WAIT, LockRequest.of(name).fixedLease(ctx.lease()), "the lock is unused");
        // A backend may keep its session alive by itself.
        a.partition();
        rival.release(rival.assertAcquiresWithin(
                LocalWaiters.WAIT.plus(ctx.serverExpiry()),
                ctx.requestWithDefaultLease(name),
                "its holder is partitioned"));
        a.route().mend();
        assertTrue(
                a.renewEnded(stale).isEmpty(),
                "%s renewed its old lease on %s after %s had held and released the lock",
                a,
                name,
                rival);
    }
}
