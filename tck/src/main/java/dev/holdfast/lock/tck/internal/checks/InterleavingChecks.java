package dev.holdfast.lock.tck.internal.checks;

import dev.holdfast.lock.Fencing;
import dev.holdfast.lock.HoldModel;
import dev.holdfast.lock.tck.Rule;
import dev.holdfast.lock.tck.internal.catalog.Condition;
import dev.holdfast.lock.tck.internal.catalog.ForAdapters;
import dev.holdfast.lock.tck.internal.catalog.LockKind;
import dev.holdfast.lock.tck.internal.catalog.Modes;
import dev.holdfast.lock.tck.internal.catalog.Title;
import dev.holdfast.lock.tck.internal.catalog.Under;
import dev.holdfast.lock.tck.internal.catalog.WithReaders;
import dev.holdfast.lock.tck.internal.fixture.CheckContext;
import dev.holdfast.lock.tck.internal.trial.Clients;
import dev.holdfast.lock.tck.internal.trial.InterleavingSweep;
import dev.holdfast.lock.tck.internal.trial.InterleavingTrial.Rival;
import dev.holdfast.lock.tck.internal.trial.RequestFault;
import dev.holdfast.lock.tck.internal.trial.SweptOperation;
import org.junit.jupiter.api.Test;

/**
 * Checks that each operation is safe however its requests interleave with an expiry, a revocation and another client's
 * grant, and whichever of them fails. Revocations have their own checks, because they need a hook of the harness.
 */
public interface InterleavingChecks {
    @Test
    @Rule({"G8", "E1", "F1", "L8"})
    @Title("A delayed acquire does not harm the next holder")
    @Under(Condition.DELAYED_REQUEST)
    @ForAdapters
    @WithReaders
    default void G8_acquireRacesWithExpiry(CheckContext ctx) throws Exception {
        InterleavingSweep sweep = new InterleavingSweep(ctx).add(SweptOperation.ACQUIRE, Rival.WAITS, Rival.OVERTAKES);
        if (ctx.effective().hold() == HoldModel.LEASE) {
            sweep.add(SweptOperation.TAKEOVER, Rival.WAITS);
        }
        // The TCK waits for an adapter's lock by repeating the plain acquire.
        if (!ctx.isAdapter()) {
            sweep.add(SweptOperation.WAIT, Rival.WAITS);
        }
        sweep.run();
    }

    @Test
    @Rule({"G8", "F1", "E1"})
    @Title("A delayed acquire does not harm the next holder after a revocation")
    @Under(Condition.REVOCATION)
    @WithReaders
    default void G8_acquireRacesWithRevocation(CheckContext ctx) throws Exception {
        new InterleavingSweep(ctx)
                .add(SweptOperation.ACQUIRE, Rival.REVOKES)
                .add(SweptOperation.WAIT, Rival.REVOKES)
                .run();
    }

    @Test
    @Rule({"G8", "P3", "X3"})
    @Title("A delayed retry or cleanup after a lost response does not harm the next holder")
    @Under(Condition.TIMED_OUT_REQUEST)
    @WithReaders
    default void G8_recoveryFromALostResponseRacesWithExpiry(CheckContext ctx) throws Exception {
        new InterleavingSweep(ctx)
                .add(SweptOperation.RETRY, Rival.WAITS)
                .add(SweptOperation.ABANDON, Rival.WAITS)
                .run();
    }

    @Test
    @Rule({"G8", "N4", "E1"})
    @Title("A delayed renewal does not harm the next holder")
    @Under(Condition.DELAYED_REQUEST)
    @ForAdapters({LockKind.EXTENSIBLE_LEASE, LockKind.WATCHDOG, LockKind.SESSION})
    @WithReaders(gate = Modes.SHARED_HOLDER)
    default void G8_renewalRacesWithExpiry(CheckContext ctx) throws Exception {
        new InterleavingSweep(ctx).add(SweptOperation.RENEW, Rival.WAITS).run();
    }

    @Test
    @Rule({"G8", "N4", "R9"})
    @Title("A delayed renewal neither recreates a revoked lock nor harms the next holder")
    @Under(Condition.REVOCATION)
    @WithReaders
    default void G8_renewalRacesWithRevocation(CheckContext ctx) throws Exception {
        Rival[] rivals = ctx.effective().hold() == HoldModel.LEASE
                ? new Rival[] {Rival.REVOKES, Rival.REVOKES_AND_CRASHES, Rival.REVOKES_AND_OVERTAKES}
                : new Rival[] {Rival.REVOKES};
        new InterleavingSweep(ctx).add(SweptOperation.RENEW, rivals).run();
    }

    @Test
    @Rule({"G8", "R1", "R2"})
    @Title("A delayed release does not free the next holder's lock")
    @Under(Condition.DELAYED_REQUEST)
    @ForAdapters
    @WithReaders(gate = Modes.SHARED_HOLDER)
    default void G8_releaseRacesWithExpiry(CheckContext ctx) throws Exception {
        InterleavingSweep sweep = new InterleavingSweep(ctx).add(SweptOperation.RELEASE, Rival.WAITS);
        if (ctx.expiresLate() && (ctx.isAdapter(LockKind.FIXED_LEASE) || ctx.isAdapter(LockKind.EXTENSIBLE_LEASE))) {
            sweep.add(SweptOperation.RELEASE_NEAR_EXPIRY, Rival.WAITS);
        }
        sweep.run();
    }

    @Test
    @Rule({"G8", "R1", "R9"})
    @Title("A delayed release does not free the next holder's lock after a revocation")
    @Under(Condition.REVOCATION)
    @WithReaders
    default void G8_releaseRacesWithRevocation(CheckContext ctx) throws Exception {
        new InterleavingSweep(ctx).add(SweptOperation.RELEASE, Rival.REVOKES).run();
    }

    @Test
    @Rule({"G8", "R1", "O8"})
    @Title("A request that outlives its timeout does not harm the same caller's next lease")
    @Under(Condition.TIMED_OUT_REQUEST)
    @ForAdapters
    @WithReaders
    default void G8_timedOutRequestRacesWithTheSameCaller(CheckContext ctx) throws Exception {
        Rival[] rivals = Clients.ownerMayDependOnLease(ctx)
                ? new Rival[] {Rival.SAME_CALLER, Rival.SAME_CALLER_AND_LEASE}
                : new Rival[] {Rival.SAME_CALLER};
        new InterleavingSweep(ctx)
                .add(SweptOperation.RELEASE, rivals)
                .add(SweptOperation.ACQUIRE, rivals)
                .run();
    }

    /** The late request finds the lock free, as it would have without the rival, but its own state is outdated. */
    @Test
    @Rule({"G8", "F1", "E1"})
    @Title("A delayed request does not bring back an old token after a rival has come and gone")
    @Under(Condition.DELAYED_REQUEST)
    @ForAdapters
    @WithReaders
    default void G8_requestArrivesAfterAnotherHoldersRelease(CheckContext ctx) throws Exception {
        ctx.assumeDeclared(ctx.effective().fencing().compareTo(Fencing.ORDERED) >= 0, "token order");
        InterleavingSweep sweep = new InterleavingSweep(ctx).add(SweptOperation.RELEASE, Rival.OVERTAKES);
        if (ctx.effective().hold() == HoldModel.LEASE) {
            sweep.add(SweptOperation.TAKEOVER, Rival.OVERTAKES);
        }
        if (!ctx.isAdapter()) {
            sweep.add(SweptOperation.RENEW, Rival.OVERTAKES)
                    .add(SweptOperation.HANDOFF, Rival.OVERTAKES)
                    .add(SweptOperation.RETRY, Rival.OVERTAKES);
        }
        sweep.run();
    }

    @Test
    @Rule({"G8", "P6", "E1"})
    @Title("A delayed handoff does not harm the next holder")
    @Under(Condition.DELAYED_REQUEST)
    @WithReaders
    default void G8_handoffRacesWithExpiry(CheckContext ctx) throws Exception {
        new InterleavingSweep(ctx).add(SweptOperation.HANDOFF, Rival.WAITS).run();
    }

    @Test
    @Rule({"G8", "P6", "F1"})
    @Title("A delayed handoff does not harm the next holder after a revocation")
    @Under(Condition.REVOCATION)
    @WithReaders
    default void G8_handoffRacesWithRevocation(CheckContext ctx) throws Exception {
        new InterleavingSweep(ctx).add(SweptOperation.HANDOFF, Rival.REVOKES).run();
    }

    @Test
    @Rule({"G1", "G2"})
    @Title("The lock stays safe when a connection is reset at any request")
    @Under(Condition.CONNECTION_RESET)
    @ForAdapters
    @WithReaders
    default void G1_underConnectionResetAtEachRequest(CheckContext ctx) throws Exception {
        injectAtEachRequest(ctx, RequestFault.RESET);
    }

    @Test
    @Rule({"G1", "G2"})
    @Title("The lock stays safe when the response to any request is lost or late")
    @Under(Condition.LOST_RESPONSE)
    @ForAdapters
    @WithReaders
    default void G1_underReplyLostAtEachRequest(CheckContext ctx) throws Exception {
        injectAtEachRequest(ctx, RequestFault.LOST_RESPONSE, RequestFault.LATE_RESPONSE);
    }

    private static void injectAtEachRequest(CheckContext ctx, RequestFault... faults) throws Exception {
        InterleavingSweep sweep = new InterleavingSweep(ctx, faults)
                .add(SweptOperation.ACQUIRE)
                .add(SweptOperation.CONTEND)
                .add(SweptOperation.RELEASE);
        if (ctx.effective().hold() == HoldModel.LEASE) {
            sweep.add(SweptOperation.TAKEOVER);
        }
        if (!ctx.isAdapter(LockKind.FIXED_LEASE)) {
            sweep.add(SweptOperation.RENEW);
        }
        if (!ctx.isAdapter()) {
            sweep.add(SweptOperation.WAIT);
        }
        sweep.run();
    }
}
