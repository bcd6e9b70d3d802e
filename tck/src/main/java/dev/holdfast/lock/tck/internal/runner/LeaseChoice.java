package dev.holdfast.lock.tck.internal.runner;

import dev.holdfast.lock.HoldModel;
import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.tck.Harness;
import dev.holdfast.lock.tck.internal.fixture.CheckContext;
import dev.holdfast.lock.tck.internal.fixture.TestClient;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;

/**
 * The lease of a run whose user has set none. The checks start with the harness's lease, or with twice that lease if the
 * machine is busy or the servers are slow. A check that times out there runs again with twice its lease, up to a limit.
 *
 * <p>Only a measurement lengthens the lease, never a failure alone: a longer lease would hide a defect such as a renewal
 * at a fixed interval, on a machine that could have shown it.
 *
 * @param factor the multiple of the harness's lease with which each check starts
 * @param longest the limit for a lengthened lease
 */
public record LeaseChoice(int factor, Duration longest) {
    /** Keeps the harness's lease. */
    static final LeaseChoice FIXED = new LeaseChoice(1, Duration.ZERO);

    /** Longer leases would make checks exceed their timeouts. */
    private static final Duration MAX_LEASE = Duration.ofSeconds(4);

    /** The checks need the default lease, which may be the backend's maximum, to outlast several short ones. */
    private static final int LEASES_PER_DEFAULT_LEASE = 6;

    /** Servers are slow if fewer acquires and releases fit into a lease. The checks add their own load to this time. */
    private static final int CYCLES_PER_LEASE = 10;

    private static final int SAMPLES = 5;

    /** A harness that overrides {@link Harness#lease()}, but not always with a value of the user's. */
    public interface Adjustable {
        boolean isLeaseAdjustable();
    }

    /** Returns whether the TCK may choose the lease. */
    static boolean applies(CheckContext ctx) throws NoSuchMethodException {
        // A session has one length, and a profile with an allowance is made for busy machines.
        if (ctx.effective().hold() == HoldModel.SESSION
                || !ctx.livenessAllowance().isZero()) {
            return false;
        }
        Harness harness = ctx.harness();
        return harness instanceof Adjustable adjustable
                ? adjustable.isLeaseAdjustable()
                : !ctx.clock().isVirtual()
                        && harness.getClass().getMethod("lease").getDeclaringClass() == Harness.class;
    }

    /** Measures the servers and the machine. */
    static LeaseChoice measure(CheckContext ctx) throws Exception {
        TestClient client = ctx.newLongLivedClient();
        Duration longest = MAX_LEASE;
        List<Duration> cycles = new ArrayList<>();
        for (int i = 0; i < SAMPLES; i++) {
            long from = ctx.now();
            LockRequest request = ctx.requestWithDefaultLease(ctx.newLockName());
            Lease lease = client.assertAcquiresAfterRecovery(request, "the lock is unused");
            client.release(lease);
            cycles.add(ctx.since(from));
            longest = Collections.min(List.of(longest, lease.duration().dividedBy(LEASES_PER_DEFAULT_LEASE)));
        }
        Collections.sort(cycles);
        Duration median = cycles.get(SAMPLES / 2);
        boolean slow = median.multipliedBy(CYCLES_PER_LEASE).compareTo(ctx.lease()) > 0
                || ctx.clock().isMachineBusy();
        return new LeaseChoice(slow && canDouble(ctx, longest) ? 2 : 1, longest);
    }

    /** Returns whether a check that has timed out gets twice its lease. The load may have begun during the run. */
    boolean allowsLongerLease(CheckContext ctx) {
        return canDouble(ctx, longest) && (factor > 1 || ctx.clock().isMachineBusy());
    }

    private static boolean canDouble(CheckContext ctx, Duration longest) {
        return ctx.lease().multipliedBy(2).compareTo(longest) <= 0;
    }
}
