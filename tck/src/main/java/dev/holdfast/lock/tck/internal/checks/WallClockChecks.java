package dev.holdfast.lock.tck.internal.checks;

import static dev.holdfast.lock.tck.internal.fixture.CheckAssertions.assertConclusive;
import static dev.holdfast.lock.tck.internal.fixture.CheckAssertions.assertEquals;
import static dev.holdfast.lock.tck.internal.fixture.CheckAssertions.assertTrue;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.ReleaseOutcome;
import dev.holdfast.lock.tck.Rule;
import dev.holdfast.lock.tck.internal.catalog.Condition;
import dev.holdfast.lock.tck.internal.catalog.ForAdapters;
import dev.holdfast.lock.tck.internal.catalog.SkipReason;
import dev.holdfast.lock.tck.internal.catalog.Title;
import dev.holdfast.lock.tck.internal.catalog.Under;
import dev.holdfast.lock.tck.internal.clock.JvmClock;
import dev.holdfast.lock.tck.internal.fixture.CheckContext;
import dev.holdfast.lock.tck.internal.fixture.Describe;
import dev.holdfast.lock.tck.internal.fixture.SkippedCheck;
import dev.holdfast.lock.tck.internal.fixture.Task;
import dev.holdfast.lock.tck.internal.fixture.TestClient;
import dev.holdfast.lock.tck.internal.report.UsualCause;
import dev.holdfast.lock.tck.internal.trial.LocalWaiters;
import dev.holdfast.lock.tck.internal.trial.Processes;
import dev.holdfast.lock.tck.process.History;
import dev.holdfast.lock.tck.process.TakerProcess;
import java.nio.file.Files;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

/** Checks that a client's wall clock has no effect on its locks. */
public interface WallClockChecks {

    /** Creates an adjustable wall clock for a process that is started with its environment. */
    private static JvmClock wallClock(CheckContext ctx) throws Exception {
        Processes.assumeSupported(ctx);
        // The option -javaagent ends its path at the first equals sign.
        if (Runtime.version().feature() > JvmClock.NEWEST_JAVA
                || System.getProperty("java.io.tmpdir").contains("=")) {
            throw new SkippedCheck(
                    SkipReason.NOT_INJECTABLE,
                    "shifting a client's clock needs Java " + JvmClock.NEWEST_JAVA
                            + " or older, and a java.io.tmpdir without \"=\"");
        }
        JvmClock clock = new JvmClock(Files.createTempDirectory("tck-clock"));
        ctx.onCleanup(clock::close);
        return clock;
    }

    private static void jump(CheckContext ctx, JvmClock clock, Duration by) {
        clock.shift(by);
        ctx.log("the process's wall clock is shifted by " + by + " from the real time");
    }

    private static void assertClockOffset(TakerProcess process, Duration by) throws Exception {
        Duration ahead = process.wallClockAhead();
        assertConclusive(
                ahead.minus(by).abs().compareTo(Duration.ofMinutes(1)) < 0,
                "the fault was not injected: the wall clock is %s ahead, and should be %s",
                ahead,
                by);
    }

    @Test
    @Rule({"E5", "F1", "L2"})
    @Title("Processes with different wall clocks exclude each other")
    @Under(Condition.CLIENT_CLOCK)
    @ForAdapters
    default void E5_wallClocksThatDifferDoNotMatter(CheckContext ctx) throws Exception {
        History history = new History();
        String x = ctx.newLockName();
        int rounds = ctx.rounds(40, 500);
        List<TakerProcess> processes = new ArrayList<>();
        for (int minutes : List.of(10, -10)) {
            JvmClock clock = wallClock(ctx);
            Duration by = Duration.ofMinutes(minutes);
            // The clock is set before the start, because a later step back would break ID generators that reject one.
            jump(ctx, clock, by);
            TakerProcess process = Processes.start(ctx, minutes > 0 ? "P" : "Q", history, clock.environment());
            assertClockOffset(process, by);
            processes.add(process);
        }
        // This comes first, because a lock that trusts the clocks can block the contention for minutes.
        assertExcludes(ctx, processes.get(0), processes.get(1), "a process whose clock is 20 minutes behind");
        ctx.testFor(
                UsualCause.CLIENT_CLOCK,
                () -> assertExcludes(
                        ctx, processes.get(1), processes.get(0), "a process whose clock is 20 minutes ahead"));
        Processes.contend(processes, x, rounds);
        ctx.assertSafe("the merged history of two processes, whose wall clocks are 20 minutes apart, is wrong");
    }

    private static void assertAcquires(TakerProcess process, String x, Duration lease) throws Exception {
        String response = Processes.assertAvailable(process.acquire(x, LocalWaiters.WAIT, lease));
        assertTrue(response.startsWith("granted"), "a process requested %s, which was free: %s", x, response);
    }

    private static void assertExcludes(CheckContext ctx, TakerProcess holder, TakerProcess rival, String description)
            throws Exception {
        String x = ctx.newLockName();
        // An adapter's lease may be impossible to renew, and the first renewal of a process is slow.
        Duration lease = ctx.isAdapter()
                ? CheckContext.LONG_WAIT
                : ctx.requestWithTripleLease(x).lease();
        assertAcquires(holder, x, lease);
        holder.watch(x);
        // The wait outlasts a renewal, but not a lease that cannot be lengthened.
        Duration wait = ctx.lease().multipliedBy(ctx.hasConstantLease() ? 1 : 5).dividedBy(4);
        String response = rival.acquire(x, wait, lease);
        Processes.assertHolds(holder, x, description + " got \"" + response + "\"");
        Processes.assertAvailable(response);
        assertTrue(response.equals("busy"), "%s is held, but %s got \"%s\"", x, description, response);
        holder.release(x);
    }

    @Test
    @Rule({"L2", "N1", "W2", "W5"})
    @Title("A jump of a client's wall clock does not affect leases or waits")
    @Under(Condition.CLIENT_CLOCK)
    default void L2_jumpsOfTheWallClockChangeNothing(CheckContext ctx) throws Exception {
        JvmClock clock = wallClock(ctx);
        TakerProcess process = Processes.start(ctx, "P", new History(), clock.environment());
        TestClient a = ctx.newClient();
        String x = ctx.newLockName();
        String y = ctx.newLockName();
        Lease held = a.assertAcquires(ctx.requestWithDefaultLease(y));
        Processes.warmUpRenewal(ctx, process);
        // A stall can end a short lease. Each wait outlasts the longer one, so it still needs renewals after the jump.
        Duration lease = ctx.requestWithTripleLease(x).lease();
        assertAcquires(process, x, lease);
        Duration limit = lease.multipliedBy(5).dividedBy(4);
        for (Duration by : List.of(Duration.ofHours(1), Duration.ofHours(-1))) {
            long from = ctx.now();
            process.send(
                    "acquire " + y + " " + limit.toMillis() + " " + ctx.lease().toMillis());
            ctx.sleep(Duration.ofMillis(100));
            jump(ctx, clock, by);
            Task<String> rival = ctx.startTask(a + " waits for " + x, () -> {
                a.assertBusyFor(
                        limit.minusMillis(150),
                        ctx.request(x),
                        "a process holds and renews it, and only its wall clock has jumped by " + by);
                return x;
            });
            String response = process.answer(limit.plusSeconds(10));
            long to = ctx.now();
            rival.assertEndsWithin(CheckContext.LONG_WAIT);
            // This comes first, because the rival is rightly granted a lock whose lease has expired.
            Processes.assertHolds(process, x, "its wall clock had jumped by " + by);
            rival.get(Duration.ZERO);
            assertEquals("the result of a wait across a wall clock jump", "busy", Processes.assertAvailable(response));
            ctx.timing().assertNotBefore("the wait ended", from, to, limit);
            ctx.timing()
                    .assertWithin("its wait of " + Describe.duration(limit), from, to, limit.plus(CheckContext.SLACK));
            assertClockOffset(process, by);
        }
        process.send("acquire " + y + " 20000 " + ctx.lease().toMillis());
        ctx.sleep(Duration.ofMillis(100));
        jump(ctx, clock, Duration.ofHours(1));
        long freed = ctx.now();
        a.assertReleases(held);
        String response = Processes.assertAvailable(process.answer(Duration.ofSeconds(21)));
        assertTrue(response.startsWith("granted"), "A released %s, but a waiting process got \"%s\"", y, response);
        ctx.timing().assertWithin("granting the lock after its release", freed, ctx.now(), ctx.handoffLimit());
        Processes.assertHolds(process, x, "its wall clock had jumped three times");
        assertEquals(
                "the release of the lock that it held throughout",
                ReleaseOutcome.RELEASED.toString(),
                Processes.release(process, x));
    }
}
