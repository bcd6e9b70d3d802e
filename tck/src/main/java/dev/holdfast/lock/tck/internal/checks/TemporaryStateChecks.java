package dev.holdfast.lock.tck.internal.checks;

import static dev.holdfast.lock.tck.internal.fixture.CheckAssertions.assertConclusive;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockException;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.ReleaseOutcome;
import dev.holdfast.lock.tck.Injection;
import dev.holdfast.lock.tck.MissingHook;
import dev.holdfast.lock.tck.Rule;
import dev.holdfast.lock.tck.ServerNode;
import dev.holdfast.lock.tck.internal.catalog.Condition;
import dev.holdfast.lock.tck.internal.catalog.Exclusive;
import dev.holdfast.lock.tck.internal.catalog.SkipReason;
import dev.holdfast.lock.tck.internal.catalog.Title;
import dev.holdfast.lock.tck.internal.catalog.Under;
import dev.holdfast.lock.tck.internal.fixture.CheckContext;
import dev.holdfast.lock.tck.internal.fixture.Parallel;
import dev.holdfast.lock.tck.internal.fixture.SkippedCheck;
import dev.holdfast.lock.tck.internal.fixture.Task;
import dev.holdfast.lock.tck.internal.fixture.TestClient;
import dev.holdfast.lock.tck.internal.fixture.Violation;
import dev.holdfast.lock.tck.internal.history.HistoryRecorder.Disruption;
import dev.holdfast.lock.tck.internal.trial.BackendDriver;
import dev.holdfast.lock.tck.internal.trial.LeaseProbe;
import dev.holdfast.lock.tck.internal.trial.LocalWaiters;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Checks waits and leases in the server states that end without any change to the client's configuration. */
public interface TemporaryStateChecks {
    @Test
    @Rule({"X8", "X2"})
    @Exclusive
    @Timeout(600)
    @Title("A temporary server state does not end a wait")
    @Under(Condition.SERVER_PAUSE)
    default void X8_temporaryServerStateEndsNoWait(CheckContext ctx) throws Exception {
        for (Injection state : states(ctx)) {
            try (state) {
                state.prepare();
                waitThrough(ctx, state);
            }
        }
    }

    @Test
    @Rule("N2")
    @Exclusive
    @Timeout(600)
    @Title("An error response to a renewal does not extend the lease")
    @Under(Condition.ERROR_RESPONSE)
    default void N2_errorResponseExtendsNoLease(CheckContext ctx) throws Exception {
        boolean rejected = false;
        for (Injection state : states(ctx)) {
            try (state) {
                state.prepare();
                rejected |= rejectsRenewals(ctx, state);
            }
        }
        ctx.assumeApplicable(rejected, "no temporary state rejects renewals with an error and keeps the locks");
        ctx.conditions().recordInjection(Condition.ERROR_RESPONSE);
    }

    private static List<Injection> states(CheckContext ctx) throws Exception {
        List<Injection> states = ctx.harness().temporaryStates();
        if (states.isEmpty()) {
            throw new MissingHook("temporaryStates");
        }
        return states;
    }

    /**
     * Lets a holder renew during the state, and asserts that the servers keep any time that those renewals have added.
     * The holder is partitioned before its lock can expire, because a store that checks the owner first would report the
     * loss even in this state.
     *
     * @return whether the servers responded to a renewal with an error
     */
    private static boolean rejectsRenewals(CheckContext ctx, Injection state) throws Exception {
        TestClient holder = ctx.newImpatientClient();
        TestClient rival = ctx.newClient();
        TestClient direct = BackendDriver.newClient(ctx, Duration.ZERO);
        Lease control = direct.assertAcquires(ctx.requestWithDefaultLease(ctx.newLockName()));
        Lease held = holder.assertAcquires(ctx.requestWithTripleLease(ctx.newLockName()));
        Duration lastPart = held.duration().dividedBy(6);
        Task<Boolean> rejected;
        boolean extended;
        try {
            strike(ctx, state);
            rejected = ctx.startTask(direct + " renews", () -> isRejected(ctx, direct, control));
            ctx.sleep(held.remaining().minus(lastPart));
            holder.partition();
            extended = held.remaining().compareTo(lastPart.multipliedBy(2)) > 0;
        } finally {
            state.heal();
        }
        ctx.events().healed("the state has ended");
        // A state that ends with a restart may drop every lock, which is not the fault of a renewal.
        ReleaseOutcome controlOutcome = direct.release(control);
        if (extended && controlOutcome == ReleaseOutcome.UNKNOWN) {
            throw new SkippedCheck(SkipReason.NOT_INJECTABLE, "the servers did not say whether they kept the locks");
        }
        boolean keptLocks = controlOutcome != ReleaseOutcome.NOT_HELD;
        if (extended && keptLocks) {
            rival.release(rival.assertAcquiresAfterRecovery(ctx.newLockName(), "the state has ended"));
            if (!held.isHeld()) {
                throw new SkippedCheck(
                        SkipReason.NOT_INJECTABLE, "the lease ended before the servers granted locks again");
            }
            LeaseProbe.assertExcludesUntilItEnds(ctx, held, rival, "it was renewed while " + state.name());
        }
        boolean sawError = rejected.get(CheckContext.LONG_WAIT);
        holder.heal();
        Parallel.forEach(ctx.clock(), List.of(holder, rival, direct), TestClient::close);
        return sawError && keptLocks;
    }

    /** A timeout, or a server that is down, is no error response. */
    private static boolean isRejected(CheckContext ctx, TestClient direct, Lease lease) throws InterruptedException {
        long from = ctx.now();
        return !direct.renew(lease, lease.duration())
                && ctx.since(from).compareTo(ctx.operationTimeout()) < 0
                && ctx.harness().nodes().stream().allMatch(ServerNode::answers);
    }

    private static void strike(CheckContext ctx, Injection state) throws Exception {
        assertConclusive(!state.hasStruck(), "the harness reports \"%s\" before it has begun", state.name());
        state.strike(() -> true);
        assertConclusive(state.hasStruck(), "the harness did not bring about \"%s\"", state.name());
        ctx.events().fault(state.name());
    }

    private static void waitThrough(CheckContext ctx, Injection state) throws Exception {
        TestClient holder = ctx.newClient();
        TestClient early = ctx.newClient();
        TestClient late = ctx.newClient();
        String x = ctx.newLockName();
        Lease held = holder.acquire(ctx.requestWithTripleLease(x));
        Task<?> queued = LocalWaiters.start(ctx, early, () -> waitForever(ctx, early, x, state));
        Task<?> arriving;
        Disruption disruption = ctx.history().beginUnclaimed(state.name());
        try {
            strike(ctx, state);
            arriving = ctx.startTask(late + " waits", () -> waitForever(ctx, late, ctx.newLockName(), state));
            // Outlasts the pauses between the requests of a waiter.
            ctx.sleep(Duration.ofSeconds(1));
            holder.release(held);
            ctx.sleep(Duration.ofMillis(500));
        } finally {
            state.heal();
        }
        disruption.end();
        ctx.events().healed("the state has ended");
        Duration limit = ctx.harness().recovery().plus(ctx.serverExpiry().multipliedBy(3));
        arriving.get(limit);
        queued.get(limit);
        holder.close();
        early.close();
        late.close();
    }

    private static Object waitForever(CheckContext ctx, TestClient client, String name, Injection state)
            throws InterruptedException {
        LockRequest request = ctx.request(name).waitForever();
        try {
            return client.release(client.tryAcquire(request).orElseThrow());
        } catch (LockException e) {
            throw Violation.noProgress("%s's wait without a limit ended while %s: %s", client, state.name(), e);
        }
    }
}
