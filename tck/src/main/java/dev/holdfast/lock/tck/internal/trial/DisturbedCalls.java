package dev.holdfast.lock.tck.internal.trial;

import static dev.holdfast.lock.tck.internal.fixture.CheckAssertions.assertConclusive;
import static dev.holdfast.lock.tck.internal.fixture.CheckAssertions.assertTrue;
import static dev.holdfast.lock.tck.internal.fixture.CheckContext.LONG_WAIT;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockException;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.tck.internal.fixture.CheckContext;
import dev.holdfast.lock.tck.internal.fixture.Task;
import dev.holdfast.lock.tck.internal.fixture.TestClient;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.BiConsumer;

/** Disturbs an acquire call at each of its requests and responses in turn, and checks that it leaves nothing held. */
public final class DisturbedCalls {
    private static final Duration ONE_WAY = Duration.ofMillis(30);
    private static final int MAX_TRIALS = 40;

    private DisturbedCalls() {}

    /** A call in progress, which releases the lease if it gets one, and the action that disturbs it. */
    public record Call(CompletableFuture<?> ended, Runnable disturbance) {}

    /** Starts a call. */
    public interface Caller {
        Call start(TestClient client, LockRequest request);
    }

    /** Returns a caller that blocks on a thread of its own. */
    public static Caller blocking(CheckContext ctx, BiConsumer<TestClient, Task<?>> disturbance) {
        return (client, request) -> {
            Task<?> task = ctx.startTask(
                    client + "'s caller", () -> client.tryAcquire(request).map(client::release));
            return new Call(task.future(), () -> disturbance.accept(client, task));
        };
    }

    /** Disturbs each call one network delay later than the last, until the calls end first. */
    public static void sweep(CheckContext ctx, int permits, String disturbed, Caller caller) throws Exception {
        TestClient a = ctx.newClient().warmUp();
        TestClient b = ctx.newClient();
        boolean endedFirst = false;
        for (int trial = 0; trial < MAX_TRIALS && !endedFirst; trial++) {
            Duration delay = ONE_WAY.multipliedBy(trial).plus(ONE_WAY.dividedBy(2));
            String reason = "A's call " + disturbed + " after " + delay.toMillis() + " ms, and has ended";
            endedFirst = true;
            // The scan starts at a random permit. If none is taken, its first request is always granted.
            for (int taken = 0; taken < permits; taken++) {
                // A leaked lock with the default lease outlasts the wait, even if it is not renewed.
                LockRequest lock = ctx.requestWithDefaultLease(ctx.newLockName());
                LockRequest request = permits > 1 ? lock.permits(permits) : lock;
                List<Lease> held = acquire(ctx, b, taken, request, "nobody has requested it");
                a.addLatency(ONE_WAY);
                Call call = caller.start(a, request.waitUpTo(ctx.harness().recovery()));
                endedFirst &= ctx.clock().await(call.ended(), delay);
                assertConclusive(!call.ended().isCompletedExceptionally(), "A's call failed before it %s", disturbed);
                call.disturbance().run();
                // A fault must last until the next request, and a request in flight must arrive before B's.
                ctx.sleep(ONE_WAY.multipliedBy(2));
                a.heal();
                ctx.timing().waitUntil("A's call ends after it " + disturbed, LONG_WAIT, call.ended()::isDone);
                Throwable thrown =
                        call.ended().handle((value, failure) -> failure).join();
                assertTrue(!(thrown instanceof LockException), "%s with %s before its wait limit", reason, thrown);
                held.forEach(b::release);
                for (TestClient next : List.of(b, a)) {
                    acquire(ctx, next, permits, request, reason).forEach(next::release);
                }
            }
        }
    }

    private static List<Lease> acquire(
            CheckContext ctx, TestClient client, int count, LockRequest request, String reason)
            throws InterruptedException {
        List<Lease> held = new ArrayList<>();
        while (held.size() < count) {
            held.add(client.assertAcquiresWithin(ctx.harness().recovery(), request, reason));
        }
        return held;
    }
}
