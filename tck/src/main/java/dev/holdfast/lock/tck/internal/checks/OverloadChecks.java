package dev.holdfast.lock.tck.internal.checks;

import static dev.holdfast.lock.tck.internal.fixture.CheckAssertions.assertTrue;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockException;
import dev.holdfast.lock.tck.Rule;
import dev.holdfast.lock.tck.internal.catalog.Condition;
import dev.holdfast.lock.tck.internal.catalog.Exclusive;
import dev.holdfast.lock.tck.internal.catalog.Soak;
import dev.holdfast.lock.tck.internal.catalog.Title;
import dev.holdfast.lock.tck.internal.catalog.Under;
import dev.holdfast.lock.tck.internal.fixture.CheckContext;
import dev.holdfast.lock.tck.internal.fixture.Describe;
import dev.holdfast.lock.tck.internal.fixture.TestClient;
import dev.holdfast.lock.tck.internal.trial.OverloadTrial;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;

/** Checks that a client lets overloaded servers recover. */
public interface OverloadChecks {

    @Test
    @Rule({"X9", "N6"})
    @Soak
    @Exclusive(inProcess = true)
    @Title("An overload ends with its cause")
    @Under(Condition.TIMED_OUT_REQUEST)
    default void X9_overloadEndsWithItsCause(CheckContext ctx) throws Exception {
        ctx.assumeApplicable(
                ctx.rounds(0, 1) > 0 || ctx.clock().isVirtual(),
                "the check takes 45 s, so only the full profile has it");
        TestClient a = ctx.newLongLivedClient().warmUp();
        LockClient locks = a.lockClient();
        OverloadTrial trial = new OverloadTrial(ctx.clock(), a.route(), call -> {
            try {
                Optional<Lease> lease = locks.tryAcquire(ctx.requestWithDefaultLease(ctx.newLockName()));
                lease.ifPresent(Lease::close);
                return lease.isPresent();
            } catch (LockException e) {
                return false;
            }
        });
        int capacity = trial.measureCapacity();
        List<Lease> held = new ArrayList<>();
        for (String name : ctx.newLockNames(3)) {
            held.add(a.assertAcquires(ctx.requestWithDefaultLease(name)));
        }
        // No client can save a lease that the pause itself outlasts.
        Duration needed = OverloadTrial.PAUSE.multipliedBy(3).dividedBy(2);
        held.removeIf(lease -> lease.remaining().compareTo(needed) < 0);

        ctx.conditions().recordInjection(Condition.TIMED_OUT_REQUEST);
        double succeeded = trial.run(capacity).percentAfterRecovery();

        assertTrue(
                succeeded >= OverloadTrial.TARGET_PERCENT,
                "only %.0f%% of the calls succeeded %s after a pause of servers that can serve %d requests a second",
                succeeded,
                Describe.duration(OverloadTrial.RECOVERY),
                capacity);
        for (Lease lease : held) {
            assertTrue(lease.isHeld(), "the overload cost a lease: %s", Describe.lease(lease));
        }
        a.heal();
    }
}
