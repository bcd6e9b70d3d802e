package dev.holdfast.lock.tck.internal.trial;

import static dev.holdfast.lock.tck.internal.fixture.CheckAssertions.assertConclusive;
import static dev.holdfast.lock.tck.internal.fixture.CheckAssertions.failure;

import dev.holdfast.lock.LeaseLoss;
import dev.holdfast.lock.LeaseState;
import dev.holdfast.lock.ReleaseOutcome;
import dev.holdfast.lock.Scope;
import dev.holdfast.lock.tck.internal.catalog.Condition;
import dev.holdfast.lock.tck.internal.fixture.CheckContext;
import dev.holdfast.lock.tck.internal.fixture.Violation;
import dev.holdfast.lock.tck.internal.history.ChildStalled;
import dev.holdfast.lock.tck.internal.report.Event;
import dev.holdfast.lock.tck.process.History;
import dev.holdfast.lock.tck.process.TakerProcess;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Semaphore;

/** Starts and drives lock clients in separate JVMs. */
public final class Processes {
    /**
     * Starting a JVM takes seconds of CPU time. More starts than processors would delay the renewals of other checks,
     * and a check that waits here can often reuse the JVM of one that has ended.
     */
    private static final Semaphore STARTING =
            new Semaphore(Math.max(2, Runtime.getRuntime().availableProcessors()), true);

    private static final String HELD = LeaseState.HELD.toString();
    private static final Duration POLL_INTERVAL = Duration.ofMillis(20);

    private Processes() {}

    public static TakerProcess start(CheckContext ctx, String label, History history) throws Exception {
        return start(ctx, label, history, Map.of());
    }

    public static TakerProcess start(CheckContext ctx, String label, History history, Map<String, String> environment)
            throws Exception {
        assumeSupported(ctx);
        TakerProcess process;
        STARTING.acquire();
        try {
            process = TakerProcess.start(label, ctx.harness().uri(), history, environment);
        } finally {
            STARTING.release();
        }
        ctx.onCleanup(process::close);
        ctx.include(history);
        ctx.events().add(label, Event.Kind.NOTE, "is started");
        // The first request loads classes and may connect, which can take longer than a check allows.
        String unused = ctx.newLockName();
        if (process.acquire(unused, LocalWaiters.WAIT, ctx.lease()).startsWith("granted")) {
            process.release(unused);
        }
        if (!environment.isEmpty() && process.wallClockAhead().abs().toMinutes() > 0) {
            ctx.conditions().recordInjection(Condition.CLIENT_CLOCK);
        }
        return process;
    }

    public static void assumeSupported(CheckContext ctx) {
        ctx.assumeApplicable(ctx.effective().scope() != Scope.PROCESS, "the scope is one process");
        ctx.assumeApplicable(!ctx.clock().isVirtual(), "another process needs real time");
    }

    public static TakerProcess.Grant assertAcquires(CheckContext ctx, TakerProcess process, String name, Duration wait)
            throws Exception {
        return assertAcquires(ctx, process, name, wait, false);
    }

    public static TakerProcess.Grant assertAcquires(
            CheckContext ctx, TakerProcess process, String name, Duration wait, boolean shared) throws Exception {
        process.send((shared ? "shared " : "acquire ") + name + " " + wait.toMillis() + " "
                + ctx.lease().toMillis());
        String response = process.finishAcquire(name, wait);
        ctx.log("the process requested " + name + ": " + response);
        assertAvailable(response);
        if (!response.startsWith("granted")) {
            throw Violation.noProgress("another process requested %s, which was free: %s", name, response);
        }
        return TakerProcess.grant(response);
    }

    /** Returns the response of a process, unless that response reports unavailable servers. */
    public static String assertAvailable(String response) {
        ChildStalled.throwIfUnavailable(response, "another process got " + response);
        return response;
    }

    /** Lets the process renew an unused lock. Its first renewal is as slow as its first request, and may come too late. */
    public static void warmUpRenewal(CheckContext ctx, TakerProcess process) throws Exception {
        String name = ctx.newLockName();
        assertAcquires(ctx, process, name, LocalWaiters.WAIT);
        long renewedAfter = process.promisedUntil(name) + ctx.lease().toNanos() / 10;
        while (process.state(name).equals(HELD) && process.promisedUntil(name) - renewedAfter < 0) {
            ctx.sleep(POLL_INTERVAL);
        }
        process.release(name);
    }

    /** Asserts that the process still holds a renewed lease. An expiry is a timeout, because a stall can cause it too. */
    public static void assertHolds(TakerProcess process, String name, String situation) throws Exception {
        if (process.state(name).equals(HELD)) {
            return;
        }
        process.send("loss " + name);
        String cause = process.answer(CheckContext.LONG_WAIT);
        if (cause.equals(LeaseLoss.Cause.EXPIRED.toString())) {
            throw Violation.timeout("a process did not renew %s before its lease expired (%s)", name, situation);
        }
        throw failure("a process lost %s with the cause %s (%s)", name, cause, situation);
    }

    /** Makes each process acquire and release the lock this many times. */
    public static void contend(List<TakerProcess> processes, String x, int rounds) throws Exception {
        // Run one warm-up round first. It is so slow that one process could otherwise finish before the other starts.
        for (int part : List.of(1, rounds - 1)) {
            for (TakerProcess process : processes) {
                process.send("loop " + x + " " + part + " 1");
            }
            for (TakerProcess process : processes) {
                process.finishLoop(x, Duration.ofSeconds(60));
            }
        }
    }

    /** Releases the lock, and returns the outcome. An unknown outcome ends the check without a result. */
    public static String release(TakerProcess process, String name) throws Exception {
        String outcome = process.release(name);
        assertConclusive(
                !outcome.equals(ReleaseOutcome.UNKNOWN.toString()),
                "the outcome of the release of %s in the other process is unknown",
                name);
        return outcome;
    }
}
