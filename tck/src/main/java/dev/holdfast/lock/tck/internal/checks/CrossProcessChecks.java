package dev.holdfast.lock.tck.internal.checks;

import static dev.holdfast.lock.Fault.CLIENT_PAUSE;
import static dev.holdfast.lock.tck.internal.fixture.CheckAssertions.assertEquals;
import static dev.holdfast.lock.tck.internal.fixture.CheckAssertions.assertTrue;
import static dev.holdfast.lock.tck.internal.fixture.CheckAssertions.failure;
import static dev.holdfast.lock.tck.internal.fixture.Leases.assertNotTakenAway;

import dev.holdfast.lock.FencedResource;
import dev.holdfast.lock.Fencing;
import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LeaseState;
import dev.holdfast.lock.ReleaseOutcome;
import dev.holdfast.lock.StaleTokenException;
import dev.holdfast.lock.tck.Rule;
import dev.holdfast.lock.tck.internal.catalog.Condition;
import dev.holdfast.lock.tck.internal.catalog.Exclusive;
import dev.holdfast.lock.tck.internal.catalog.Title;
import dev.holdfast.lock.tck.internal.catalog.Under;
import dev.holdfast.lock.tck.internal.fixture.CheckContext;
import dev.holdfast.lock.tck.internal.fixture.Describe;
import dev.holdfast.lock.tck.internal.fixture.Task;
import dev.holdfast.lock.tck.internal.fixture.TestClient;
import dev.holdfast.lock.tck.internal.report.Event;
import dev.holdfast.lock.tck.internal.trial.LeaseProbe;
import dev.holdfast.lock.tck.internal.trial.LocalWaiters;
import dev.holdfast.lock.tck.internal.trial.Processes;
import dev.holdfast.lock.tck.process.History;
import dev.holdfast.lock.tck.process.TakerProcess;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;

/** Checks exclusion between separate JVMs, including holders that are stopped or killed. */
public interface CrossProcessChecks {
    @Test
    @Rule({"E1", "E3"})
    @Title("Separate processes exclude each other")
    default void E1_processesExcludeEachOther(CheckContext ctx) throws Exception {
        TakerProcess process = Processes.start(ctx, "P", new History());
        TestClient a = ctx.newClient();
        String x = ctx.newLockName();
        Processes.assertAcquires(ctx, process, x, Duration.ZERO);
        for (Duration wait : List.of(Duration.ZERO, ctx.lease())) {
            Optional<Lease> granted = a.tryAcquireOrFail(ctx.request(x).waitUpTo(wait));
            assertTrue(
                    granted.isEmpty() || hasLost(process, x),
                    "A was granted %s, although another process holds it and renews it",
                    x);
            granted.ifPresent(a::release);
        }
        assertReleasesUnlessLost(process, x);

        Lease own = a.assertAcquiresWithin(
                ctx.serverExpiry(), ctx.requestWithDefaultLease(x), "the other process has released it");
        String response = Processes.assertAvailable(process.acquire(x, CheckContext.RESPONSE_LIMIT, ctx.lease()));
        assertTrue(
                response.equals("busy"),
                "another process got \"%s\" while A holds it: %s",
                response,
                Describe.lease(own));
        a.assertReleases(own);
        Processes.assertAcquires(ctx, process, x, Duration.ZERO);
        process.finish();
        assertTrue(
                process.ends(Duration.ofSeconds(5)),
                "a process has closed its client and returned from main, and still runs after 5 s");
        a.assertReleases(a.assertAcquires(ctx.request(x)));
    }

    @Test
    @Rule({"E5", "F1"})
    @Title("Contending processes never hold the lock together")
    default void E5_contendingProcessesNeverOverlap(CheckContext ctx) throws Exception {
        History history = new History();
        String x = ctx.newLockName();
        int rounds = ctx.rounds(40, 500);
        List<TakerProcess> processes = new ArrayList<>();
        for (String label : List.of("P", "Q")) {
            processes.add(Processes.start(ctx, label, history));
        }
        Processes.contend(processes, x, rounds);
        long holds =
                history.holds().stream().filter(hold -> hold.name().equals(x)).count();
        assertEquals("the number of holds", 2L * rounds, holds);
        ctx.assertSafe("the merged history of two processes is wrong");
    }

    /** Merges the observations of a holder, a contender and an observer, each in its own JVM, into one history. */
    @Test
    @Rule({"E1", "S4", "F1"})
    @Title("A paused process's lease ends before another process gets the lock")
    @Under(Condition.CLIENT_PAUSE)
    default void S4_leaseOfAPausedProcessEndsBeforeTheNextGrant(CheckContext ctx) throws Exception {
        assertOneHolderAtATime(ctx, (holder, held) -> {
            ctx.history().clientFault(CLIENT_PAUSE, "P");
            holder.stop();
            ctx.conditions().recordInjection(Condition.CLIENT_PAUSE);
            ctx.events().add("P", Event.Kind.CUT, "is stopped");
            ctx.sleep(ctx.lease().plus(ctx.lease().dividedBy(2)));
            holder.cont();
            ctx.events().add("P", Event.Kind.MENDED, "resumes");
        });
    }

    @Test
    @Exclusive
    @Rule({"E1", "S4", "F1"})
    @Title("When the servers pause, a lease ends before another process gets the lock")
    @Under(Condition.SERVER_PAUSE)
    default void S4_leaseOnPausedServersEndsBeforeTheNextGrant(CheckContext ctx) throws Exception {
        assertOneHolderAtATime(ctx, (holder, held) -> {
            ctx.servers().pause();
            assertTrue(
                    holder.endsHolding(
                            ctx.serverExpiry().plus(ctx.handoffLimit()).plus(ctx.livenessAllowance())),
                    "the servers have been paused for more than a lease, but P believes that it holds %s",
                    held);
            ctx.servers().resume();
        });
    }

    /** A stall can make a process lose its short lease. The history shows whether that lease overlapped another. */
    private static boolean hasLost(TakerProcess process, String x) throws Exception {
        return process.state(x).equals(LeaseState.LOST.toString());
    }

    private static void assertReleasesUnlessLost(TakerProcess process, String x) throws Exception {
        long validUntil = process.promisedUntil(x);
        String outcome = Processes.release(process, x);
        assertTrue(
                outcome.equals(ReleaseOutcome.RELEASED.toString()) || System.nanoTime() - validUntil >= 0,
                "the release in the other process should be RELEASED but is %s",
                outcome);
    }

    interface Fault {
        void inject(TakerProcess holder, String held) throws Exception;
    }

    private static void assertOneHolderAtATime(CheckContext ctx, Fault fault) throws Exception {
        History history = new History();
        String x = ctx.newLockName();
        TakerProcess holder = Processes.start(ctx, "P", history);
        TakerProcess contender = Processes.start(ctx, "Q", history);
        TakerProcess observer = Processes.start(ctx, "O", history);
        Processes.assertAcquires(ctx, holder, x, Duration.ZERO);
        holder.watch(x);
        Duration wait = ctx.lease().multipliedBy(10);
        contender.sendAcquire(x, wait, ctx.lease());
        observer.send("sample " + x + " " + ctx.rounds(200, 1000));
        fault.inject(holder, x);
        String response = Processes.assertAvailable(contender.finishAcquire(x, wait));
        ctx.log("Q requested " + x + ": " + response);
        assertTrue(response.startsWith("granted"), "Q waited for %s, which its holder had lost: %s", x, response);
        if (contender.promisedUntil(x) - ctx.now() < ctx.lease().dividedBy(2).toNanos()) {
            // The lease counts from a request that the paused servers delayed, so too little of it remains.
            contender.release(x);
            Processes.assertAcquires(ctx, contender, x, wait);
        }
        contender.watch(x);
        observer.finishLoop(x, Duration.ofSeconds(60));
        assertEquals("the state in P, whose lease has ended", LeaseState.LOST.toString(), holder.state(x));
        assertReleasesUnlessLost(contender, x);
        assertTrue(contender.endsHolding(Duration.ofSeconds(5)), "Q has released %s but believes that it holds it", x);
        ctx.assertSafe("the merged history of a holder, a contender and an observer is wrong");
    }

    @Test
    @Rule({"S4", "F1", "S5"})
    @Title("A paused holder loses its lease, and its late write is rejected")
    @Under(Condition.CLIENT_PAUSE)
    default void S4_pausedHoldersLateWriteIsRejected(CheckContext ctx) throws Exception {
        History history = new History();
        TakerProcess process = Processes.start(ctx, "P", history);
        TestClient a = ctx.newClient();
        String x = ctx.newLockName();
        TakerProcess.Grant late = Processes.assertAcquires(ctx, process, x, Duration.ZERO);
        ctx.history().clientFault(CLIENT_PAUSE, "P");
        process.stop();
        ctx.conditions().recordInjection(Condition.CLIENT_PAUSE);
        ctx.events().add("P", Event.Kind.CUT, "is stopped");
        long stopped = ctx.now();
        Lease next = a.assertAcquiresWithin(
                ctx.serverExpiry().multipliedBy(2).plus(ctx.handoffLimit()),
                ctx.requestWithDefaultLease(x),
                "its holder is stopped for longer than its lease");
        ctx.timing()
                .assertWithin(
                        "granting the lock of a stopped process",
                        stopped,
                        ctx.now(),
                        ctx.serverExpiry().plus(ctx.handoffLimit()));
        boolean tokens = ctx.effective().fencing().compareTo(Fencing.ORDERED) >= 0;
        FencedResource table = FencedResource.inMemory("table");
        AtomicInteger writes = new AtomicInteger();
        if (tokens) {
            assertTrue(
                    next.token() > late.token().orElseThrow(),
                    "the token after the pause is %d, and the stopped holder has %s",
                    next.token(),
                    late.token());
            table.admit(next, writes::incrementAndGet);
        }
        process.cont();
        ctx.events().add("P", Event.Kind.MENDED, "resumes");
        assertEquals("the state in the process that was stopped", LeaseState.LOST.toString(), process.state(x));
        if (tokens) {
            try {
                table.admit(late.token().orElseThrow(), late.id(), writes::incrementAndGet);
                throw failure("the late write of the stopped holder was admitted");
            } catch (StaleTokenException e) {
                ctx.log("its late write is rejected: " + e.getMessage());
            }
            assertEquals("the number of writes", 1, writes.get());
        }
        ctx.sleep(ctx.lease().dividedBy(2));
        assertNotTakenAway(ctx, next, "A lost its lease when the stopped process resumed");
        assertEquals(
                "the release in the process that was stopped", ReleaseOutcome.NOT_HELD.toString(), process.release(x));
        a.assertReleases(next);
    }

    @Test
    @Rule({"L8", "W5"})
    @Title("A killed holder blocks others only until its lease expires")
    @Under(Condition.CLIENT_CRASH)
    default void L8_killedHolderBlocksForItsLeaseOnly(CheckContext ctx) throws Exception {
        TakerProcess process = Processes.start(ctx, "P", new History());
        TestClient a = ctx.newClient();
        String x = ctx.newLockName();
        String unwatched = ctx.newLockName();
        Processes.assertAcquires(ctx, process, unwatched, Duration.ZERO);
        TakerProcess.Grant before = Processes.assertAcquires(ctx, process, x, Duration.ZERO);
        ctx.sleep(ctx.lease().dividedBy(2));
        process.kill();
        ctx.events().add("P", Event.Kind.ENDED, "is killed");
        Lease next = a.assertAcquiresWithin(
                ctx.serverExpiry().plus(ctx.handoffLimit()), ctx.request(x), "its holder was killed");
        LeaseProbe.assertFreeForNewClient(ctx, unwatched);
        if (ctx.effective().fencing().compareTo(Fencing.ORDERED) >= 0) {
            assertTrue(
                    next.token() > before.token().orElseThrow(),
                    "the token after a crash is %d, and the killed holder had %s",
                    next.token(),
                    before.token());
        }
    }

    @Test
    @Rule({"W8", "W5"})
    @Title("A killed waiter does not block the waiters behind it")
    @Under(Condition.CLIENT_CRASH)
    default void W8_killedWaiterDoesNotBlockTheQueue(CheckContext ctx) throws Exception {
        TakerProcess process = Processes.start(ctx, "P", new History());
        TestClient a = ctx.newClient();
        TestClient b = ctx.newClient();
        TestClient c = ctx.newClient();
        String x = ctx.newLockName();
        Lease held = a.assertAcquires(ctx.requestWithDefaultLease(x));
        process.send("acquire " + x + " 60000 " + ctx.lease().toMillis());
        ctx.sleep(Duration.ofMillis(300));
        Duration limit = ctx.serverExpiry().plus(ctx.handoffLimit().multipliedBy(2));
        List<Task<Object>> waiters = new ArrayList<>();
        for (TestClient behind : List.of(b, c)) {
            waiters.add(LocalWaiters.start(ctx, behind, () -> {
                Lease lease = behind.assertAcquiresWithin(
                        limit.plusSeconds(2), ctx.request(x), "the waiter before it was killed");
                behind.assertReleases(lease);
                return x;
            }));
        }
        process.kill();
        ctx.events().add("P", Event.Kind.ENDED, "is killed while first in the queue");
        a.assertReleases(held);
        long freed = ctx.now();
        for (Task<Object> waiter : waiters) {
            waiter.get(limit.plusSeconds(5));
            ctx.timing()
                    .assertWithin(
                            "granting the lock to the waiters behind a killed waiter", freed, waiter.endedAt(), limit);
        }
    }

    @Test
    @Rule("C7")
    @Title("A process can exit without closing its client")
    default void C7_processEndsWithoutClosing(CheckContext ctx) throws Exception {
        TakerProcess process = Processes.start(ctx, "P", new History());
        Processes.assertAcquires(ctx, process, ctx.newLockName(), Duration.ZERO);
        process.send("leave");
        assertTrue(
                process.ends(Duration.ofSeconds(5)),
                "the main method of a process with an open client has returned, and the process still runs after 5 s");
    }
}
