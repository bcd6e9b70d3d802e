package dev.holdfast.lock.tck.internal.checks;

import static dev.holdfast.lock.tck.internal.fixture.CheckAssertions.assertTrue;
import static dev.holdfast.lock.tck.internal.fixture.CheckAssertions.failure;
import static dev.holdfast.lock.tck.internal.fixture.CheckContext.LONG_WAIT;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.tck.Rule;
import dev.holdfast.lock.tck.internal.catalog.EngineCheck;
import dev.holdfast.lock.tck.internal.catalog.Exclusive;
import dev.holdfast.lock.tck.internal.catalog.Title;
import dev.holdfast.lock.tck.internal.fixture.CheckContext;
import dev.holdfast.lock.tck.internal.fixture.Task;
import dev.holdfast.lock.tck.internal.fixture.TestClient;
import dev.holdfast.lock.tck.internal.trial.LocalWaiters;
import dev.holdfast.lock.tck.internal.trial.ServerEntries;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

/** Checks that an interrupt ends a wait promptly and leaves nothing behind. */
public interface InterruptChecks {

    @Test
    @Rule({"W6", "W8"})
    @Title("An interrupted waiter returns and leaves nothing behind")
    default void W6_interruptedWaiterEndsAndLeavesNothing(CheckContext ctx) throws Exception {
        TestClient a = ctx.newClient();
        TestClient b = ctx.newClient();
        TestClient c = ctx.newClient();
        for (int i = 0; i < ctx.rounds(4, 100); i++) {
            String x = ctx.newLockName();
            Lease held = a.assertAcquires(ctx.requestWithDefaultLease(x));
            Task<Object> first = ctx.startTask(
                    "B's first waiter", () -> b.tryAcquire(ctx.request(x).waitUpTo(LONG_WAIT)));
            // Vary how far the first waiter has come with subscribing or queueing.
            ctx.sleep(Duration.ofNanos(20_000_000L + i * 1_300_000L));
            Task<Object> second =
                    LocalWaiters.start(ctx, b, () -> b.tryAcquire(ctx.request(x).waitUpTo(LONG_WAIT)));

            for (Task<Object> waiter : i % 2 == 0 ? List.of(first, second) : List.of(second, first)) {
                long from = ctx.now();
                waiter.interrupt();
                Throwable thrown = waiter.assertThrowsWithin(Duration.ofSeconds(5));
                assertTrue(
                        thrown instanceof InterruptedException,
                        "an interrupted waiter ended with %s instead of InterruptedException",
                        thrown);
                ctx.timing().assertWithin("ending an interrupted wait", from, waiter.endedAt(), CheckContext.SLACK);
            }
            a.assertReleases(held);
            c.assertReleases(c.assertAcquiresWithin(
                    ctx.handoffLimit(), ctx.request(x), "A released it and both waiters of B were interrupted"));
        }
    }

    @Test
    @Exclusive
    @Rule({"W6", "C5"})
    @Title("Waiters that are interrupted together leave nothing behind")
    default void W6_allWaitersInterruptedAtOnceLeaveNothing(CheckContext ctx) throws Exception {
        TestClient a = ctx.newClient();
        TestClient b = ctx.newClient();
        TestClient c = ctx.newClient();
        String x = ctx.newLockName();
        Lease held = a.assertAcquires(ctx.requestWithDefaultLease(x));
        long before = countEntriesOnceStable(ctx);
        List<Task<Object>> waiters = new ArrayList<>();
        for (int i = 0; i < 10; i++) {
            waiters.add(
                    LocalWaiters.start(ctx, b, () -> b.tryAcquire(ctx.request(x).waitUpTo(Duration.ofSeconds(60)))));
        }
        // These round trips let the first waiter subscribe or queue.
        c.warmUp();
        long from = ctx.now();
        waiters.forEach(Task::interrupt);
        for (Task<Object> waiter : waiters) {
            Throwable thrown = waiter.assertThrowsWithin(Duration.ofSeconds(5));
            assertTrue(
                    thrown instanceof InterruptedException,
                    "one of ten interrupted waiters ended with %s instead of InterruptedException",
                    thrown);
            ctx.timing().assertWithin("ending ten interrupted waits", from, waiter.endedAt(), CheckContext.SLACK);
        }
        long left = ServerEntries.awaitBaseline(ctx, before, Duration.ofSeconds(3));
        assertTrue(
                left == 0,
                "ten waiters were interrupted, and the servers have %d entries more than before they waited",
                left);
        a.assertReleases(held);
        // A request that was in flight at the interrupt can arrive after the release, until B undoes it (rule X3).
        c.assertReleases(c.assertAcquiresWithin(
                ctx.handoffLimit(), ctx.request(x), "A released it and all waiters of B were interrupted"));
    }

    /** A quorum grants a lock before the slowest node has stored it, so the count can still rise after a grant. */
    private static long countEntriesOnceStable(CheckContext ctx) throws Exception {
        long previous;
        long count = ctx.servers().countEntries();
        long from = ctx.now();
        do {
            previous = count;
            ctx.sleep(Duration.ofMillis(100));
            count = ctx.servers().countEntries();
        } while (count > previous && ctx.since(from).compareTo(ctx.lease()) < 0);
        return count;
    }

    @Test
    @EngineCheck
    @Rule("W7")
    @Title("An interrupted caller makes no attempt")
    default void W7_interruptedCallerMakesNoAttempt(CheckContext ctx) throws Exception {
        TestClient a = ctx.newClient();
        TestClient b = ctx.newClient();
        String x = ctx.newLockName();
        ctx.startTask("an interrupted thread", () -> {
                    for (Duration wait : List.of(Duration.ZERO, LONG_WAIT)) {
                        Thread.currentThread().interrupt();
                        long from = ctx.now();
                        try {
                            throw failure(
                                    "an interrupted thread was granted: %s",
                                    a.lockClient().tryAcquire(ctx.request(x).waitUpTo(wait)));
                        } catch (InterruptedException e) {
                            assertTrue(
                                    !Thread.currentThread().isInterrupted(),
                                    "InterruptedException was thrown and the flag is still set");
                        }
                        ctx.timing()
                                .assertWithin("rejecting an interrupted caller", from, ctx.now(), CheckContext.SLACK);
                    }
                    return null;
                })
                .get(Duration.ofSeconds(5));
        b.assertReleases(b.assertAcquires(ctx.request(x)));
    }
}
