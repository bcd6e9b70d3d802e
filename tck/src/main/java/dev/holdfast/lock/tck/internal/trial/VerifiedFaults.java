package dev.holdfast.lock.tck.internal.trial;

import static dev.holdfast.lock.tck.internal.fixture.CheckAssertions.assertConclusive;

import dev.holdfast.lock.Fault;
import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.LockUnavailableException;
import dev.holdfast.lock.ReleaseOutcome;
import dev.holdfast.lock.tck.Injection;
import dev.holdfast.lock.tck.internal.catalog.Condition;
import dev.holdfast.lock.tck.internal.catalog.Modes;
import dev.holdfast.lock.tck.internal.fixture.Action;
import dev.holdfast.lock.tck.internal.fixture.CheckContext;
import dev.holdfast.lock.tck.internal.fixture.TestClient;
import dev.holdfast.lock.tck.internal.history.HistoryRecorder.Disruption;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Function;

/** Verifies that faults take effect, because any lock survives a fault that does nothing. */
public final class VerifiedFaults {
    /** How often to retry a fault that may hit a background request instead of the intended one. */
    private static final int MAX_INJECTIONS = 5;

    private VerifiedFaults() {}

    /** Injects the fault, verifies that it is active, and returns an idempotent action that heals it. */
    public static Action inject(CheckContext ctx, Fault fault, Injection injection) throws Exception {
        return inject(ctx, fault, injection, () -> {});
    }

    /** Like the other method, and runs an action before the verification, which can outlast a leader's step-down. */
    public static Action inject(CheckContext ctx, Fault fault, Injection injection, Action atOnce) throws Exception {
        AtomicBoolean healed = new AtomicBoolean();
        Disruption disruption = ctx.history().beginFault(fault);
        Action heal = () -> {
            if (!healed.getAndSet(true)) {
                injection.heal();
                disruption.end();
                ctx.events().healed(injection.name() + ": healed");
            }
        };
        ctx.onCleanup(heal);
        assertConclusive(!injection.hasStruck(), "not proved: the servers show a fault that was not injected yet");
        injection.strike(() -> injection);
        ctx.events().fault(injection.name());
        atOnce.run();
        assertConclusive(
                injection.hasStruck(), "not injected: the servers show nothing of the fault: %s", injection.name());
        ctx.conditions().recordInjection(Condition.of(fault));
        return heal;
    }

    /**
     * Returns a lease whose release was hit by the fault. Retries with a new lease if the fault hit a background
     * request.
     */
    public static Lease releaseWithoutResponse(
            CheckContext ctx, TestClient client, Function<String, LockRequest> request, Runnable fault)
            throws InterruptedException {
        for (int i = 1; ; i++) {
            Lease lease = client.warmUp().assertAcquires(request.apply(ctx.newLockName()));
            long before = disturbedBytes(ctx, client);
            fault.run();
            ReleaseOutcome outcome = client.release(lease);
            if (outcome == ReleaseOutcome.UNKNOWN || disturbedBytes(ctx, client) > before) {
                return lease;
            }
            assertConclusive(i < MAX_INJECTIONS, "not injected: %s's release got a response: %s", client, outcome);
            client.heal();
        }
    }

    /** Verifies that the fault is active, so that the client gets no response. */
    public static void assertActive(CheckContext ctx, TestClient client) throws InterruptedException {
        assertActive(ctx, Modes.EXCLUSIVE, client, ctx.newLockName());
    }

    public static void assertActive(CheckContext ctx, Modes modes, TestClient client, String x)
            throws InterruptedException {
        try {
            // Another library may leave a grant of unknown outcome to expire, and may report an error as busy.
            Optional<Lease> lease =
                    client.tryAcquire(ctx.isAdapter() ? ctx.request(x) : modes.holder(ctx.requestWithDefaultLease(x)));
            assertConclusive(
                    ctx.isAdapter() && (lease.isEmpty() || disturbedBytes(ctx, client) > 0),
                    "not injected: %s still got a response: %s",
                    client,
                    lease);
            lease.ifPresent(client::release);
        } catch (LockUnavailableException e) {
            ctx.log("the fault is active: " + e.getMessage());
        }
    }

    /**
     * Returns how many bytes an adapter's proxies have dropped or held back, because a library may hide an error or repeat
     * its request. Returns 0 for a provider, which must report an unknown outcome.
     */
    private static long disturbedBytes(CheckContext ctx, TestClient client) {
        return ctx.isAdapter()
                ? client.proxies().links().stream()
                        .mapToLong(link -> link.droppedBytes() + link.delayedBytes())
                        .sum()
                : 0;
    }
}
