package dev.holdfast.lock.tck.internal.checks;

import static dev.holdfast.lock.tck.internal.fixture.CheckAssertions.assertEquals;
import static dev.holdfast.lock.tck.internal.fixture.CheckAssertions.assertTrue;
import static dev.holdfast.lock.tck.internal.fixture.Leases.assertNotTakenAway;

import dev.holdfast.lock.Fault;
import dev.holdfast.lock.HoldModel;
import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.tck.Rule;
import dev.holdfast.lock.tck.internal.catalog.Condition;
import dev.holdfast.lock.tck.internal.catalog.Exclusive;
import dev.holdfast.lock.tck.internal.catalog.ForAdapters;
import dev.holdfast.lock.tck.internal.catalog.Title;
import dev.holdfast.lock.tck.internal.catalog.Under;
import dev.holdfast.lock.tck.internal.fixture.CheckContext;
import dev.holdfast.lock.tck.internal.fixture.Describe;
import dev.holdfast.lock.tck.internal.fixture.Task;
import dev.holdfast.lock.tck.internal.fixture.TestClient;
import dev.holdfast.lock.tck.internal.report.UsualCause;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;

/** Checks that no other owner gets a lock while a lease on it is valid. */
public interface ExclusionChecks {
    @Test
    @Rule("E1")
    @Title("A second client cannot acquire a held lock")
    @ForAdapters
    default void E1_secondClientIsRefused(CheckContext ctx) throws Exception {
        TestClient a = ctx.newClient();
        TestClient b = ctx.newClient();
        String x = ctx.newLockName();
        Lease held = a.assertAcquires(ctx.request(x));
        b.assertBusy(ctx.request(x), "A holds it: " + Describe.lease(held));
        b.assertBusyFor(ctx.lease().dividedBy(2), ctx.request(x), "A holds it: " + Describe.lease(held));
        assertNotTakenAway(ctx, held, "A's lease should have stayed held");
    }

    @Test
    @Rule({"E1", "E2"})
    @Title("Simultaneous requests are granted one at a time")
    @ForAdapters
    default void E1_simultaneousRequestsAreGrantedOneAtATime(CheckContext ctx) throws Exception {
        TestClient a = ctx.newClient();
        TestClient b = ctx.newClient();
        for (String x : ctx.newLockNames(ctx.rounds(5, 40))) {

            List<Task<Lease>> tasks = new ArrayList<>();
            for (TestClient client : List.of(a, b, a, b)) {
                tasks.add(ctx.startTask(client + " takes " + x, () -> {
                    Lease lease = client.assertAcquiresWithin(
                            Duration.ofSeconds(10), ctx.request(x), "each holds it for 1 ms only");
                    ctx.sleep(Duration.ofMillis(1));
                    client.release(lease);
                    return lease;
                }));
            }
            for (Task<Lease> task : tasks) {
                task.get(Duration.ofSeconds(15));
            }
            ctx.assertSafe("four callers requested " + x + " at once");
        }
    }

    @Test
    @Exclusive
    @Rule({"E1", "L1"})
    @Title("A lock stays held across a server restart")
    @Under(Condition.SERVER_CRASH)
    default void E1_heldAcrossServerRestart(CheckContext ctx) throws Exception {
        ctx.assumeDeclared(
                ctx.effective().exclusion().contains(Fault.SERVER_RESTART), "exclusion across SERVER_RESTART");
        TestClient a = ctx.newLongLivedClient();
        TestClient b = ctx.newLongLivedClient();
        String x = ctx.newLockName();
        Lease held = a.assertAcquires(ctx.request(x).fixedLease(Duration.ofSeconds(10)));
        long end = ctx.now() + held.remaining().toNanos();
        ctx.servers().restart();
        TestClient c = ctx.newClient("operation-timeout=2s");
        boolean session = ctx.effective().hold() == HoldModel.SESSION;
        boolean kept = held.isHeld();
        ctx.assumeApplicable(
                kept || (!session && ctx.now() - end < 0), "a restart of these servers outlasts A's lease");
        assertTrue(kept, "A lost its lease in the restart: %s", Describe.lease(held));
        Duration limit = ctx.harness().reconnect().plusMillis(600);
        for (TestClient other : List.of(c, b)) {
            LockRequest request = other == b ? ctx.request(x).waitUpTo(limit) : ctx.request(x);
            Optional<Lease> granted = other.tryAcquireOrFail(request);
            // The lease may expire meanwhile. A session's lease may end earlier, and A's client then frees the lock.
            boolean expired = session ? !held.isHeld() : ctx.now() - end >= 0;
            assertTrue(
                    granted.isEmpty() || expired,
                    "%s was granted %s (%s), although A's lease from before the restart is still valid: %s",
                    other,
                    x,
                    granted.map(Describe::lease).orElse(""),
                    Describe.lease(held));
        }
    }

    @Test
    @Rule("E2")
    @Title("A second caller of the same client cannot acquire a held lock")
    @ForAdapters
    default void E2_secondCallerOfTheSameClientIsRefused(CheckContext ctx) throws Exception {
        TestClient a = ctx.newClient();
        TestClient b = ctx.newClient();
        String x = ctx.newLockName();
        Lease held = a.assertAcquires(ctx.request(x));
        String reason = (ctx.isAdapter()
                        ? "another thread of the same client holds it: "
                        : "the same client, and the same thread, holds it without reentrancy: ")
                + Describe.lease(held);
        if (ctx.isAdapter()) {
            // A lock that also admits another client has another defect.
            b.assertBusy(ctx.request(x), "A holds it: " + Describe.lease(held));
        }
        ctx.testFor(UsualCause.SHARED_HOLDER, () -> a.assertBusy(ctx.request(x), reason));
        ctx.startTask("another thread of A", () -> {
                    a.assertBusy(ctx.request(x), "another thread of the same client holds it: " + Describe.lease(held));
                    a.assertBusyFor(
                            Duration.ofMillis(100),
                            ctx.request(x),
                            "another thread of the same client holds it: " + Describe.lease(held));
                    return null;
                })
                .get(Duration.ofSeconds(5));
        a.assertReleases(held);
        b.assertReleases(b.assertAcquires(ctx.request(x)));
    }

    @Test
    @Rule("E3")
    @Title("A released lock is free for every client")
    @ForAdapters
    default void E3_freeForEveryClientAfterRelease(CheckContext ctx) throws Exception {
        TestClient a = ctx.newClient();
        TestClient b = ctx.newClient();
        String x = ctx.newLockName();
        for (TestClient next : List.of(a, b, b, a)) {
            next.assertReleases(next.assertAcquires(ctx.request(x)));
        }
    }

    @Test
    @Rule("E4")
    @Title("Locks with different names do not exclude each other")
    @ForAdapters
    default void E4_differentNamesDoNotExclude(CheckContext ctx) throws Exception {
        TestClient a = ctx.newClient();
        TestClient b = ctx.newClient();
        Lease x = a.assertAcquires(ctx.request(ctx.newLockName()));
        Lease y = a.assertAcquires(ctx.request(ctx.newLockName()));
        Lease z = b.assertAcquires(ctx.request(ctx.newLockName()));
        a.assertReleases(x);
        b.assertBusy(ctx.request(y.name()), "A released only a different lock");
        a.assertBusy(ctx.request(z.name()), "A released only a different lock");
        a.assertReleases(y);
        b.assertReleases(z);
    }

    @Test
    @Rule({"E5", "P6"})
    @Title("A counter that the lock protects loses no update")
    @ForAdapters
    default void E5_counterLosesNoUpdate(CheckContext ctx) throws Exception {
        int rounds = ctx.rounds(4, 60);
        String x = ctx.newLockName();
        AtomicInteger counter = new AtomicInteger();
        AtomicInteger lateUpdates = new AtomicInteger();
        List<Task<Integer>> tasks = new ArrayList<>();
        for (int n = 0; n < 3; n++) {
            TestClient client = ctx.newClient();
            for (int thread = 0; thread < 4; thread++) {
                tasks.add(ctx.startTask("a worker of " + client, () -> {
                    for (int i = 0; i < rounds; i++) {
                        Lease lease = client.assertAcquiresWithin(
                                Duration.ofSeconds(60), ctx.request(x), "every holder releases it immediately");
                        int value = counter.get();
                        ctx.sleep(Duration.ofNanos(500_000));
                        counter.set(value + 1);
                        if (!lease.isHeld()) {
                            lateUpdates.incrementAndGet();
                        }
                        client.assertReleases(lease);
                    }
                    return rounds;
                }));
            }
        }
        for (Task<Integer> task : tasks) {
            task.get(Duration.ofSeconds(90));
        }
        // A holder that stalls until its lease has expired may overwrite later updates.
        if (lateUpdates.get() == 0) {
            assertEquals(
                    "the counter after " + tasks.size() + " times " + rounds + " updates",
                    tasks.size() * rounds,
                    counter.get());
        }
    }
}
