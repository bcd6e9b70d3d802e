package dev.holdfast.lock.tck.internal.checks;

import static dev.holdfast.lock.tck.internal.fixture.CheckAssertions.assertEquals;
import static dev.holdfast.lock.tck.internal.fixture.CheckAssertions.assertTrue;
import static dev.holdfast.lock.tck.internal.fixture.CheckContext.LONG_WAIT;

import dev.holdfast.lock.Fairness;
import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockEvent;
import dev.holdfast.lock.LockListener;
import dev.holdfast.lock.Waiting;
import dev.holdfast.lock.tck.Rule;
import dev.holdfast.lock.tck.internal.catalog.Condition;
import dev.holdfast.lock.tck.internal.catalog.Title;
import dev.holdfast.lock.tck.internal.catalog.Under;
import dev.holdfast.lock.tck.internal.fixture.CheckContext;
import dev.holdfast.lock.tck.internal.fixture.Describe;
import dev.holdfast.lock.tck.internal.fixture.Task;
import dev.holdfast.lock.tck.internal.fixture.TestClient;
import dev.holdfast.lock.tck.internal.trial.LocalWaiters;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;

/** Checks that waiters are woken promptly, in the declared order, and are not starved. */
public interface WaitingChecks {
    @Test
    @Rule("W5")
    @Title("A waiter gets the lock soon after its release")
    default void W5_grantedSoonAfterRelease(CheckContext ctx) throws Exception {
        TestClient a = ctx.newClient();
        TestClient b = ctx.newClient();
        String x = ctx.newLockName();
        for (int i = 0; i < ctx.rounds(8, 200); i++) {
            TestClient holder = i % 2 == 0 ? a : b;
            Lease held = a.assertAcquires(ctx.requestWithDefaultLease(x));
            Task<Lease> waiter = ctx.startTask(
                    holder + " waits", () -> holder.assertAcquiresWithin(LONG_WAIT, ctx.request(x), "A released it"));
            // Release at about the time when the waiter requests, subscribes or enqueues, where wake-ups tend to get
            // lost.
            ctx.sleep(Duration.ofNanos(i % 4 == 3 ? 60_000_000 : i * 700_000L));
            a.assertReleases(held);
            long freed = ctx.now();
            Lease got = waiter.get(LONG_WAIT);
            ctx.timing()
                    .assertWithin("granting the lock after its release", freed, waiter.endedAt(), ctx.handoffLimit());
            holder.assertReleases(got);
        }
    }

    @Test
    @Rule({"W5", "L8"})
    @Title("A waiter gets the lock soon after the lease expires")
    @Under(Condition.CLIENT_PARTITION)
    default void W5_grantedSoonAfterTheLeaseEnds(CheckContext ctx) throws Exception {
        TestClient a = ctx.newImpatientClient().warmUp();
        TestClient b = ctx.newClient();
        TestClient c = ctx.newClient();
        List<Task<Lease>> waiters = new ArrayList<>();
        for (String x : ctx.newLockNames(6)) {
            TestClient waiter = waiters.size() % 2 == 0 ? b : c;
            Lease held = a.assertAcquires(ctx.request(x));
            ctx.log("A is about to be partitioned, holding " + Describe.lease(held));
            waiters.add(LocalWaiters.start(
                    ctx,
                    waiter,
                    () -> waiter.assertAcquiresWithin(
                            LONG_WAIT, ctx.request(x), "its holder A was partitioned for longer than its lease")));
        }

        a.partition();
        long gone = ctx.now();
        for (Task<Lease> waiter : waiters) {
            waiter.get(ctx.serverExpiry().multipliedBy(3));
            ctx.timing()
                    .assertWithin(
                            "granting the lock after its holder was partitioned",
                            gone,
                            waiter.endedAt(),
                            ctx.serverExpiry().plus(ctx.handoffLimit()));
        }
    }

    @Test
    @Rule("W8")
    @Title("A waiter that gives up does not block the waiters behind it")
    default void W8_waiterThatGivesUpDoesNotBlockTheQueue(CheckContext ctx) throws Exception {
        TestClient a = ctx.newClient();
        TestClient quitting = ctx.newClient();
        TestClient both = ctx.newClient();
        TestClient last = ctx.newClient();
        String x = ctx.newLockName();
        Lease held = a.assertAcquires(ctx.requestWithDefaultLease(x));
        // Three waiters time out: its client's only waiter, one whose client has another waiter, and the last in the
        // queue.
        List<Task<Optional<Lease>>> quitters = new ArrayList<>();
        quitters.add(LocalWaiters.start(
                ctx, quitting, () -> quitting.tryAcquire(ctx.request(x).waitUpTo(CheckContext.SHORT_WAIT))));

        quitters.add(LocalWaiters.start(
                ctx, both, () -> both.tryAcquire(ctx.request(x).waitUpTo(CheckContext.SHORT_WAIT))));

        Task<Lease> behind = LocalWaiters.start(
                ctx,
                both,
                () -> both.assertAcquiresWithin(LONG_WAIT, ctx.request(x), "the waiters ahead of it are done"));

        Task<Lease> end = LocalWaiters.start(
                ctx,
                last,
                () -> last.assertAcquiresWithin(LONG_WAIT, ctx.request(x), "the waiters ahead of it are done"));

        quitters.add(ctx.startTask(
                quitting + " waits again",
                () -> quitting.tryAcquire(ctx.request(x).waitUpTo(CheckContext.SHORT_WAIT))));
        for (Task<Optional<Lease>> quitter : quitters) {
            assertTrue(
                    quitter.get(Duration.ofSeconds(2)).isEmpty(),
                    "a waiter was granted %s while A held it: %s",
                    x,
                    Describe.lease(held));
        }
        ctx.sleep(Duration.ofMillis(50));
        a.assertReleases(held);
        ctx.timing()
                .waitUntil(
                        "a waiter behind the timed-out waiters gets the lock",
                        ctx.handoffLimit(),
                        () -> behind.isDone() || end.isDone());
        boolean behindFirst = behind.isDone();
        (behindFirst ? both : last).assertReleases((behindFirst ? behind : end).get(LONG_WAIT));
        (behindFirst ? last : both).assertReleases((behindFirst ? end : behind).get(ctx.handoffLimit()));
    }

    @Test
    @Rule("W9")
    @Title("Waiters are served in order of arrival")
    default void W9_servedInOrderOfArrival(CheckContext ctx) throws Exception {
        ctx.assumeDeclared(ctx.effective().fairness() == Fairness.FIFO, "fairness FIFO");
        String x = ctx.newLockName();
        TestClient holder = ctx.newClient();
        List<TestClient> clients = List.of(ctx.newClient(), ctx.newClient(), ctx.newClient());
        Lease held = holder.assertAcquires(ctx.requestWithDefaultLease(x));
        List<String> served = new CopyOnWriteArrayList<>();
        List<Task<Object>> waiters = new ArrayList<>();
        AtomicInteger queued = new AtomicInteger();
        for (TestClient client : clients) {
            client.lockClient().addListener(new LockListener() {
                @Override
                public void contended(LockEvent event) {
                    queued.incrementAndGet();
                }
            });
        }
        for (int turn = 1; turn <= 3; turn++) {
            for (TestClient client : clients) {
                String label = client + "" + turn;
                waiters.add(ctx.startTask(label, () -> {
                    Lease lease = client.assertAcquiresWithin(
                            LONG_WAIT, ctx.requestWithDefaultLease(x), "the waiters ahead of it are done");
                    served.add(label);
                    ctx.sleep(Duration.ofMillis(3));
                    client.assertReleases(lease);
                    return label;
                }));
                ctx.timing().waitUntil(label + " is queued", LONG_WAIT, () -> queued.get() >= waiters.size());
            }
        }
        holder.assertReleases(held);
        for (Task<Object> waiter : waiters) {
            waiter.get(LONG_WAIT);
        }
        assertEquals("the order of the clients' first waiters", List.of("B1", "C1", "D1"), served.subList(0, 3));
        for (TestClient client : clients) {
            assertEquals(
                    "the order of " + client + "'s waiters",
                    List.of(client + "1", client + "2", client + "3"),
                    served.stream().filter(w -> w.startsWith(client.toString())).toList());
        }
    }

    @Test
    @Rule("W11")
    @Title("A busy client does not starve other clients")
    default void W11_busyClientDoesNotStarveOthers(CheckContext ctx) throws Exception {
        ctx.assumeDeclared(ctx.effective().waiting() == Waiting.NOTIFIED, "waiting NOTIFIED");
        TestClient a = ctx.newClient();
        TestClient b = ctx.newClient();
        String x = ctx.newLockName();
        int turns = 10;
        int maxGrantsPerTurn = 100;
        AtomicInteger grants = new AtomicInteger();
        AtomicBoolean served = new AtomicBoolean();
        List<Task<Object>> callers = new ArrayList<>();
        for (int i = 0; i < 4; i++) {
            callers.add(ctx.startTask("a caller of A", () -> {
                while (!served.get() && grants.get() < turns * maxGrantsPerTurn) {
                    Lease lease =
                            a.assertAcquiresWithin(LONG_WAIT, ctx.request(x), "every holder releases it immediately");
                    grants.incrementAndGet();
                    ctx.sleep(Duration.ofMillis(1));
                    a.assertReleases(lease);
                }
                return "ended";
            }));
        }
        ctx.timing().waitUntil("A's callers take turns", LONG_WAIT, () -> grants.get() >= callers.size());
        int worst = 0;
        for (int i = 0; i < turns; i++) {
            int before = grants.get();
            Lease lease = b.assertAcquiresWithin(LONG_WAIT, ctx.request(x), "A's callers release it repeatedly");
            worst = Math.max(worst, grants.get() - before);
            b.assertReleases(lease);
        }
        served.set(true);
        for (Task<Object> caller : callers) {
            caller.get(LONG_WAIT);
        }
        assertTrue(worst < maxGrantsPerTurn, "B was granted %s after %d grants to callers of A", x, worst);
    }
}
