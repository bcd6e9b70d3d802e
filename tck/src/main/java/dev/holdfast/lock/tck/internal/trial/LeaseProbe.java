package dev.holdfast.lock.tck.internal.trial;

import static dev.holdfast.lock.tck.internal.fixture.CheckAssertions.assertTrue;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockUnavailableException;
import dev.holdfast.lock.tck.internal.catalog.Modes;
import dev.holdfast.lock.tck.internal.fixture.CheckContext;
import dev.holdfast.lock.tck.internal.fixture.Describe;
import dev.holdfast.lock.tck.internal.fixture.TestClient;
import dev.holdfast.lock.tck.internal.fixture.Violation;
import java.time.Duration;
import java.util.Optional;
import java.util.function.BooleanSupplier;

/** Observes a lease: when it is renewed, and whether the servers keep its lock for as long as it is valid. */
public final class LeaseProbe {
    private static final Duration MIN_INTERVAL = Duration.ofMillis(10);

    private LeaseProbe() {}

    /** Returns a condition that becomes true when a renewal has extended the lease, or the lease has ended. */
    public static BooleanSupplier renewedOrLost(CheckContext ctx, Lease lease) {
        // This order of the clock readings keeps a stall between them from looking like a renewal.
        long end = lease.remaining().toNanos() + ctx.now();
        return () -> ctx.now() + lease.remaining().toNanos() - end > MIN_INTERVAL.toNanos() || !lease.isHeld();
    }

    /** Makes one attempt, which may be granted only if the lease has ended. {@code fault} describes the situation. */
    public static void assertExcludes(CheckContext ctx, Lease held, TestClient rival, String fault)
            throws InterruptedException {
        assertExcludes(ctx, Modes.EXCLUSIVE, held, rival, fault);
    }

    /** Like the other method, with an attempt in the mode of the party that does not own the lease. */
    public static void assertExcludes(CheckContext ctx, Modes modes, Lease held, TestClient rival, String fault)
            throws InterruptedException {
        Optional<Lease> next;
        try {
            next = rival.tryAcquire(modes.against(held, ctx.request(held.name())));
        } catch (LockUnavailableException e) {
            return;
        }
        if (next.isPresent()) {
            String first = Describe.lease(held);
            assertTrue(
                    !held.isHeld(),
                    "two holders: %s was granted %s while another client holds %s (%s)",
                    rival,
                    next.get(),
                    first,
                    fault);
            rival.release(next.get());
        }
    }

    /** Replaces a constant lease with a new one, so that it outlasts the next probe. Returns any other lease unchanged. */
    static Lease restartIfConstant(CheckContext ctx, TestClient holder, Lease held) throws InterruptedException {
        if (!ctx.hasConstantLease()) {
            return held;
        }
        holder.release(held);
        return holder.assertAcquiresAfterRecovery(held.name(), "it has just released it");
    }

    /** Keeps a trial from passing if its constant lease has ended before the probe. */
    static void assertProbedInTime(CheckContext ctx, Lease held) {
        if (ctx.hasConstantLease() && !held.isHeld()) {
            throw Violation.timeout(
                    "the lease of %s ended before the TCK could probe it; configure and declare a longer one",
                    held.name());
        }
    }

    /** Repeats {@link #assertExcludes}, more often toward the end of a lease that is no longer renewed. */
    public static void assertExcludesUntilItEnds(CheckContext ctx, Lease held, TestClient rival, String fault)
            throws InterruptedException {
        assertExcludesUntilItEnds(ctx, Modes.EXCLUSIVE, held, rival, fault);
    }

    public static void assertExcludesUntilItEnds(
            CheckContext ctx, Modes modes, Lease held, TestClient rival, String fault) throws InterruptedException {
        while (held.isHeld()) {
            assertExcludes(ctx, modes, held, rival, fault);
            ctx.sleep(held.remaining().dividedBy(2).plus(MIN_INTERVAL));
        }
    }

    /**
     * Asserts that a caller without a wait gets a lock whose dead holder's lease is due to have expired. A slow server
     * may expire the lease late, so the attempt is repeated, each time by a client that has never seen the lock.
     */
    public static void assertFreeForNewClient(CheckContext ctx, String name) throws Exception {
        Duration limit = ctx.serverExpiry().plus(ctx.harness().recovery()).plus(ctx.livenessAllowance());
        long from = ctx.now();
        while (true) {
            boolean last = ctx.since(from).compareTo(limit.plus(ctx.clock().stalls(from, ctx.now()))) > 0;
            TestClient client = Clients.connected(ctx, Clients.LONG_TIMEOUT);
            try {
                if (client.tryAcquire(ctx.request(name)).isPresent()) {
                    return;
                }
            } catch (LockUnavailableException e) {
                if (last) {
                    throw e;
                }
            }
            if (last) {
                throw Violation.noProgress(
                        "new clients without a wait still find %s busy %s after its dead holder's lease has ended;"
                                + " a lock must expire even if no client watches it",
                        name, Describe.duration(ctx.since(from)));
            }
            client.close();
            ctx.sleep(ctx.since(from).plus(CheckContext.SHORT_WAIT).dividedBy(2));
        }
    }
}
