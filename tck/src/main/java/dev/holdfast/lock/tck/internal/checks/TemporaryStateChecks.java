package dev.holdfast.lock.tck.internal.checks;

import static dev.holdfast.lock.tck.internal.fixture.CheckAssertions.assertConclusive;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockException;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.tck.Injection;
import dev.holdfast.lock.tck.MissingHook;
import dev.holdfast.lock.tck.Rule;
import dev.holdfast.lock.tck.internal.catalog.Condition;
import dev.holdfast.lock.tck.internal.catalog.Exclusive;
import dev.holdfast.lock.tck.internal.catalog.Title;
import dev.holdfast.lock.tck.internal.catalog.Under;
import dev.holdfast.lock.tck.internal.fixture.CheckContext;
import dev.holdfast.lock.tck.internal.fixture.Task;
import dev.holdfast.lock.tck.internal.fixture.TestClient;
import dev.holdfast.lock.tck.internal.fixture.Violation;
import dev.holdfast.lock.tck.internal.history.HistoryRecorder.Disruption;
import dev.holdfast.lock.tck.internal.trial.LocalWaiters;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Checks that waits outlast the server states that end without any change to the client's configuration. */
public interface TemporaryStateChecks {
    @Test
    @Rule({"X8", "X2"})
    @Exclusive
    @Timeout(600)
    @Title("A temporary server state does not end a wait")
    @Under(Condition.SERVER_PAUSE)
    default void required_X8_temporaryServerStateEndsNoWait(CheckContext ctx) throws Exception {
        List<Injection> states = ctx.harness().temporaryStates();
        if (states.isEmpty()) {
            throw new MissingHook("temporaryStates");
        }
        for (Injection state : states) {
            try (state) {
                state.prepare();
                waitThrough(ctx, state);
            }
        }
    }

    private static void waitThrough(CheckContext ctx, Injection state) throws Exception {
        TestClient holder = ctx.newClient();
        TestClient early = ctx.newClient();
        TestClient late = ctx.newClient();
        String x = ctx.newLockName();
        Lease held = holder.acquire(ctx.requestWithTripleLease(x));
        Task<?> queued = LocalWaiters.start(ctx, early, () -> waitForever(ctx, early, x, state));
        assertConclusive(!state.hasStruck(), "the harness reports \"%s\" before it has begun", state.name());
        Task<?> arriving;
        Disruption disruption = ctx.history().beginUnclaimed(state.name());
        try {
            state.strike(() -> true);
            assertConclusive(state.hasStruck(), "the harness did not bring about \"%s\"", state.name());
            ctx.events().fault(state.name());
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
