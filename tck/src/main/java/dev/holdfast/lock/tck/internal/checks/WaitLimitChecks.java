package dev.holdfast.lock.tck.internal.checks;

import static dev.holdfast.lock.tck.internal.fixture.CheckAssertions.assertTrue;
import static dev.holdfast.lock.tck.internal.fixture.CheckAssertions.failure;
import static dev.holdfast.lock.tck.internal.fixture.CheckContext.LONG_WAIT;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.LockTimeoutException;
import dev.holdfast.lock.LockUnavailableException;
import dev.holdfast.lock.tck.Rule;
import dev.holdfast.lock.tck.internal.catalog.Condition;
import dev.holdfast.lock.tck.internal.catalog.EngineCheck;
import dev.holdfast.lock.tck.internal.catalog.Title;
import dev.holdfast.lock.tck.internal.catalog.Under;
import dev.holdfast.lock.tck.internal.fixture.CheckContext;
import dev.holdfast.lock.tck.internal.fixture.Describe;
import dev.holdfast.lock.tck.internal.fixture.Task;
import dev.holdfast.lock.tck.internal.fixture.TestClient;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;

/** Checks that a wait ends at its limit, and how a busy lock is reported. */
public interface WaitLimitChecks {
    @Test
    @Rule("W1")
    @Title("A short wait acquires a free lock")
    @Under(Condition.SLOW_NETWORK)
    default void W1_shortWaitGetsAFreeLock(CheckContext ctx) throws Exception {
        TestClient a = ctx.newClient().warmUp();
        a.addLatency(Duration.ofMillis(50));
        try {
            if (a.tryAcquire(ctx.request(ctx.newLockName()).waitUpTo(Duration.ofMillis(5)))
                    .isEmpty()) {
                throw failure("a wait shorter than the round trip reported a free lock as busy");
            }
        } catch (LockUnavailableException e) {
            throw failure("a wait shorter than the round trip failed on a free lock: %s", e);
        }
        a.heal();
    }

    @Test
    @Rule("W1")
    @Title("A zero wait makes one attempt")
    default void W1_zeroWaitMakesOneAttempt(CheckContext ctx) throws Exception {
        TestClient a = ctx.newClient();
        TestClient b = ctx.newClient();
        String x = ctx.newLockName();
        for (int i = 0; i < ctx.rounds(20, 1000); i++) {
            a.assertReleases(a.assertAcquires(ctx.request(x).waitUpTo(Duration.ZERO)));
        }
        Lease held = a.assertAcquires(ctx.request(x));
        long from = ctx.now();
        b.assertBusy(ctx.request(x).waitUpTo(Duration.ZERO), "A holds it: " + Describe.lease(held));
        ctx.timing().assertWithin("a zero wait for a busy lock", from, ctx.now(), CheckContext.SLACK);
    }

    @Test
    @Rule("W1")
    @Title("A zero wait acquires a free lock despite latency")
    @Under(Condition.SLOW_NETWORK)
    default void W1_latencyDoesNotCountAgainstZeroWait(CheckContext ctx) throws Exception {
        TestClient a = ctx.newClient().warmUp();
        a.addLatency(Duration.ofMillis(50));
        Lease held = a.assertAcquires(ctx.request(ctx.newLockName()).waitUpTo(Duration.ZERO));
        assertTrue(held.isHeld(), "a lease granted over a slow link is not held: %s", Describe.lease(held));
        a.heal();
    }

    @Test
    @Rule("W2")
    @Title("A wait for a busy lock ends at its limit")
    default void W2_waitForABusyLockEndsAtItsLimit(CheckContext ctx) throws Exception {
        TestClient a = ctx.newClient();
        TestClient b = ctx.newClient().warmUp();
        Lease held = a.assertAcquires(ctx.requestWithDefaultLease(ctx.newLockName()));
        Lease heldLong = a.assertAcquires(ctx.requestWithDefaultLease(ctx.newLockName()));
        Task<Object> longer = ctx.startTask("B waits longer than a lease", () -> {
            assertWaitTimesOut(ctx, b, heldLong, Duration.ofMillis(1400));
            return heldLong;
        });
        // The shortest wait comes last, so that a second connection is already open for it.
        for (int millis : List.of(400, 60, 1)) {
            assertWaitTimesOut(ctx, b, held, Duration.ofMillis(millis));
        }
        longer.get(Duration.ofSeconds(10));
        int many = ctx.rounds(0, 50);
        for (int i = 0; i < many; i++) {
            assertWaitTimesOut(ctx, b, held, Duration.ofMillis(50));
        }
        // The longer waits overlap, with staggered starts and ends.
        List<Lease> leases = new ArrayList<>();
        for (String x : ctx.newLockNames(many)) {
            leases.add(a.assertAcquires(ctx.requestWithDefaultLease(x)));
        }
        for (int millis : List.of(500, 3000)) {
            List<Task<Object>> waiters = new ArrayList<>();
            for (Lease lease : leases) {
                waiters.add(ctx.startTask("B waits " + millis + " ms for " + lease.name(), () -> {
                    assertWaitTimesOut(ctx, b, lease, Duration.ofMillis(millis));
                    return lease;
                }));
                ctx.sleep(Duration.ofMillis(20));
            }
            for (Task<Object> waiter : waiters) {
                waiter.get(Duration.ofSeconds(10));
            }
        }
    }

    private static void assertWaitTimesOut(CheckContext ctx, TestClient b, Lease held, Duration limit)
            throws InterruptedException {
        LockRequest request = ctx.request(held.name()).waitUpTo(limit);
        String reason = "A holds it: " + Describe.lease(held);
        long from = ctx.now();
        if (limit.compareTo(CheckContext.SHORT_WAIT) < 0 && !ctx.clock().isVirtual()) {
            b.assertBusyOrUnavailable(request, reason);
        } else {
            b.assertBusy(request, reason);
        }
        long to = ctx.now();
        ctx.timing().assertNotBefore("B gave up", from, to, limit);
        ctx.timing().assertWithin("B's wait of " + Describe.duration(limit), from, to, limit.plus(CheckContext.SLACK));
    }

    @Test
    @Rule("W2")
    @Title("Waiters of one client each keep their own limit")
    default void W2_waitersInOneClientEachKeepTheirLimit(CheckContext ctx) throws Exception {
        TestClient a = ctx.newClient();
        TestClient b = ctx.newClient().warmUp();
        Lease held = a.assertAcquires(ctx.requestWithDefaultLease(ctx.newLockName()));
        List<Task<Object>> tasks = new ArrayList<>();
        for (int millis : List.of(600, 500, 250, 120, 40)) {
            tasks.add(ctx.startTask("B waits " + millis + " ms", () -> {
                assertWaitTimesOut(ctx, b, held, Duration.ofMillis(millis));
                return "ended";
            }));
        }
        for (Task<Object> task : tasks) {
            task.get(Duration.ofSeconds(5));
        }
    }

    /** The wait limit may fall during a request or long after the last response; both cases must end as busy. */
    @Test
    @Rule({"W2", "X1"})
    @Title("A slow network is not reported as unavailable")
    @Under(Condition.SLOW_NETWORK)
    default void W2_slowNetworkIsNotReportedAsUnavailable(CheckContext ctx) throws Exception {
        int waits = ctx.clock().isVirtual() ? 48 : 12;
        TestClient a = ctx.newClient();
        TestClient b = ctx.newClient("operation-timeout=2s").warmUp();
        List<Lease> leases = new ArrayList<>();
        for (String x : ctx.newLockNames(waits)) {
            leases.add(a.assertAcquires(ctx.requestWithDefaultLease(x)));
        }
        List<Task<Object>> tasks = new ArrayList<>();
        // Open all the connections that the concurrent waits need.
        for (Lease held : leases) {
            tasks.add(ctx.startTask("B waits for " + held.name(), () -> {
                b.assertBusyOrUnavailable(ctx.request(held.name()).waitUpTo(Duration.ofMillis(500)), "A holds it");
                return held;
            }));
        }
        for (Task<Object> task : tasks) {
            task.get(Duration.ofSeconds(10));
        }
        tasks.clear();
        b.addLatency(Duration.ofMillis(80));
        for (int i = 0; i < waits; i++) {
            Lease held = leases.get(i);
            Duration limit = Duration.ofMillis(2200 + 720L * i / waits);
            Duration left = Duration.ofMillis(i * 37L % 200);
            boolean released = i % 2 == 1;
            tasks.add(ctx.startTask("B waits " + Describe.duration(limit), () -> {
                if (!released) {
                    assertWaitTimesOut(ctx, b, held, limit);
                    return "busy";
                }
                // The release comes so late that both a grant and busy are correct.
                Optional<Lease> next =
                        b.tryAcquireOrFail(ctx.request(held.name()).waitUpTo(limit));
                if (next.isPresent()) {
                    b.assertReleases(next.get());
                }
                return next;
            }));
            if (released) {
                tasks.add(ctx.startTask("A releases " + held.name(), () -> {
                    ctx.sleep(limit.minus(left));
                    a.assertReleases(held);
                    return "released";
                }));
            }
        }
        for (Task<Object> task : tasks) {
            task.get(Duration.ofSeconds(10));
        }
        b.heal();
    }

    /** A missing response must not extend a wait past its limit, whether the client or the server does the waiting. */
    @Test
    @Rule("W2")
    @Title("Waits end in time when the servers stop responding")
    @Under(Condition.CLIENT_PARTITION)
    default void W2_waitsEndInTimeWhenServersStopResponding(CheckContext ctx) throws Exception {
        TestClient a = ctx.newClient();
        TestClient partitioned = ctx.newImpatientClient().warmUp();
        TestClient delayed = ctx.newImpatientClient().warmUp();
        List<Task<Object>> tasks = new ArrayList<>();
        for (TestClient b : List.of(partitioned, delayed)) {
            for (int millis : List.of(700, 1100, 1300, 1600, 2000)) {
                Lease held = a.assertAcquires(ctx.requestWithDefaultLease(ctx.newLockName()));
                Duration limit = Duration.ofMillis(millis);
                tasks.add(ctx.startTask("a waiter for " + millis + " ms", () -> {
                    long from = ctx.now();
                    b.assertBusyOrUnavailable(
                            ctx.request(held.name()).waitUpTo(limit), "A holds it: " + Describe.lease(held));
                    ctx.timing()
                            .assertWithin(
                                    "a wait of " + Describe.duration(limit) + " for unresponsive servers",
                                    from,
                                    ctx.now(),
                                    limit.plus(CheckContext.SLACK));
                    return "ended";
                }));
            }
        }
        ctx.sleep(Duration.ofMillis(200));
        partitioned.partition();
        // This client still receives the end of a server-side wait, but its next request gets no response.
        delayed.delayNextRequest();
        for (Task<Object> task : tasks) {
            task.get(Duration.ofSeconds(5));
        }
    }

    @Test
    @EngineCheck
    @Rule({"W3", "L5"})
    @Title("A negative wait is rejected")
    default void W3_negativeWaitIsRefused(CheckContext ctx) throws Exception {
        LockRequest request = ctx.request(ctx.newLockName());
        for (Duration wait : List.of(Duration.ofNanos(-1), Duration.ofSeconds(-5))) {
            try {
                throw failure("a wait of %s was accepted: %s", wait, request.waitUpTo(wait));
            } catch (IllegalArgumentException e) {
                ctx.log("a wait of " + wait + " is rejected: " + e.getMessage());
            }
        }
    }

    @Test
    @Rule("W4")
    @Title("An acquire of a busy lock ends with a timeout exception")
    default void W4_acquireReportsBusyAsTimeout(CheckContext ctx) throws Exception {
        TestClient a = ctx.newClient();
        TestClient b = ctx.newClient();
        Lease held = a.assertAcquires(ctx.request(ctx.newLockName()));
        // The first response must arrive within the wait.
        LockRequest request = ctx.request(held.name())
                .waitUpTo(CheckContext.SHORT_WAIT.plus(ctx.livenessAllowance().dividedBy(5)));
        try {
            Lease wrong = b.acquireOrThrow(request);
            throw failure("B acquired %s while A holds it: %s", wrong, Describe.lease(held));
        } catch (LockTimeoutException e) {
            String message = String.valueOf(e.getMessage());
            assertTrue(message.contains(held.name()), "the message does not name the lock: %s", message);
        }
        Optional<Lease> empty = b.tryAcquire(request);
        assertTrue(empty.isEmpty(), "B acquired %s while A holds it: %s", empty, Describe.lease(held));
    }

    @Test
    @Rule("W10")
    @Title("Acquiring two locks in opposite order ends within the wait limits")
    default void W10_oppositeOrderEndsWithinTheLimits(CheckContext ctx) throws Exception {
        TestClient a = ctx.newClient();
        TestClient b = ctx.newClient();
        String x = ctx.newLockName();
        String y = ctx.newLockName();
        Lease ax = a.assertAcquires(ctx.request(x));
        Lease by = b.assertAcquires(ctx.request(y));
        Duration limit = Duration.ofMillis(600);
        long from = ctx.now();
        Task<Optional<Lease>> one = ctx.startTask(
                "A waits for " + y, () -> a.tryAcquire(ctx.request(y).waitUpTo(limit)));
        Task<Optional<Lease>> two = ctx.startTask(
                "B waits for " + x, () -> b.tryAcquire(ctx.request(x).waitUpTo(limit)));
        assertTrue(
                one.get(limit.multipliedBy(10)).isEmpty()
                        && two.get(limit.multipliedBy(10)).isEmpty(),
                "one of two deadlocked clients was granted the other's lock: %s, %s",
                ax,
                by);
        ctx.timing().assertWithin("A's wait in a deadlock", from, one.endedAt(), limit.plus(CheckContext.SLACK));
        ctx.timing().assertWithin("B's wait in a deadlock", from, two.endedAt(), limit.plus(CheckContext.SLACK));
        // With different limits, the first client to give up lets the other proceed.
        Task<Lease> longerWaiter = ctx.startTask(
                "B waits for " + x + " with a longer limit",
                () -> b.assertAcquiresWithin(LONG_WAIT, ctx.request(x), "A gave up and released it"));
        a.assertBusyFor(CheckContext.SHORT_WAIT, ctx.request(y), "B holds it: " + Describe.lease(by));
        a.assertReleases(ax);
        b.assertReleases(longerWaiter.get(ctx.handoffLimit()));
        b.assertReleases(by);
        for (String free : List.of(x, y)) {
            a.assertReleases(a.assertAcquires(ctx.request(free)));
        }
    }
}
