package dev.holdfast.lock.tck.internal.runner;

import dev.holdfast.lock.tck.MissingHook;
import dev.holdfast.lock.tck.internal.catalog.Check;
import dev.holdfast.lock.tck.internal.checks.IdleTokenChecks;
import dev.holdfast.lock.tck.internal.checks.NemesisChecks;
import dev.holdfast.lock.tck.internal.fixture.CheckContext;
import dev.holdfast.lock.tck.internal.fixture.SkippedCheck;
import dev.holdfast.lock.tck.internal.fixture.Violation;
import dev.holdfast.lock.tck.internal.history.CheckHistory;
import dev.holdfast.lock.tck.internal.runner.FailureAnalysis.Ending;
import java.lang.reflect.InvocationHandler;
import java.lang.reflect.Method;
import java.lang.reflect.Proxy;
import java.time.Duration;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.stream.Stream;
import org.junit.jupiter.api.function.Executable;

/** Runs the body of one check, takes its history and cleans up, all within time limits. */
final class CheckExecution {

    private final CheckContext ctx;
    private final TimeLimit limit;
    private final AtomicBoolean finishing = new AtomicBoolean();

    /** The latest known state, which keeps the evidence if a later step blocks. */
    private volatile Ending ending = new Ending(null, CheckHistory.EMPTY, false, "");

    private volatile boolean serversRestored;

    CheckExecution(CheckContext ctx, TimeLimit limit) {
        this.ctx = ctx;
        this.limit = limit;
    }

    /** Starts the limit of a check. For most checks of a provider JUnit's timeout decides, which a subclass may change. */
    static TimeLimit limitOf(Check check, CheckContext ctx) {
        if (check.method().getDeclaringClass() == IdleTokenChecks.class) {
            return new TimeLimit(
                    "the check",
                    TimeLimit.SERVERS,
                    ctx.clock().isVirtual() ? Duration.ZERO : IdleTokenChecks.idleTime(ctx));
        }
        if (ctx.isAdapter()) {
            return new TimeLimit(
                    "the check",
                    Duration.ofMinutes(3)
                            .plus((ctx.expiresLate() ? ctx.actualExpiry() : ctx.lease()).multipliedBy(60)));
        }
        if (!check.family().equals(Check.Family.Nemesis.name())) {
            return new TimeLimit("the check", Duration.ofDays(1));
        }
        // Each of these checks runs its workload up to four times.
        Duration workloads = Stream.of(NemesisChecks.DURATION_PROPERTY, NemesisChecks.LOAD_PROPERTY)
                .map(property ->
                        NemesisChecks.length(System.getProperty(property, "1m")).multipliedBy(4))
                .reduce(Duration.ZERO, Duration::plus);
        return new TimeLimit("the check", TimeLimit.SERVERS, workloads);
    }

    /** Calls a check, which is a default method of an interface without state. */
    static void invoke(Method check, CheckContext ctx) throws Throwable {
        Class<?> family = check.getDeclaringClass();
        Object instance = Proxy.newProxyInstance(
                family.getClassLoader(), new Class<?>[] {family}, InvocationHandler::invokeDefault);
        InvocationHandler.invokeDefault(instance, check, ctx);
    }

    static boolean isSkip(Throwable failure) {
        return failure instanceof SkippedCheck || failure instanceof MissingHook;
    }

    /** Returns whether the check's own thread has ended all its server faults. */
    boolean hasRestoredServers() {
        return serversRestored;
    }

    Ending run(Executable body) throws Exception {
        try {
            // A provider's threads inherit the daemon status, and one check must see those that do not set their own.
            return limit.call(
                    () -> ctx.clock().run(() -> runAndFinish(body)),
                    ctx.isAdapter() || Thread.currentThread().isDaemon());
        } catch (TimeLimit.Exceeded e) {
            boolean interrupted = Thread.interrupted();
            if (!finishing.getAndSet(true)) {
                finishAbandoned(e);
            }
            if (interrupted) {
                Thread.currentThread().interrupt();
            }
            Ending last = ending;
            if (last.failure() != null) {
                e.addSuppressed(last.failure());
            }
            return new Ending(e, last.history(), false, "");
        }
    }

    private Ending runAndFinish(Executable body) {
        Throwable failure = null;
        ctx.begin();
        try {
            body.execute();
        } catch (Throwable e) {
            failure = e;
        }
        if (limit.isExceeded() || finishing.getAndSet(true)) {
            return ending;
        }
        boolean unused = Thread.interrupted();
        boolean failed = failure != null && !isSkip(failure);
        String stacks = failed && !ctx.clock().isVirtual() ? limit.stacks() : "";
        try {
            boolean unexplainedExpiry = failed && ctx.hasUnexplainedExpiry();
            ending = new Ending(failure, ctx.finalHistory(failed), unexplainedExpiry, stacks);
        } catch (InterruptedException e) {
            ending = new Ending(failure, ctx.history().snapshot(), false, stacks);
        }
        try {
            ctx.close(() -> {
                serversRestored = !limit.isExceeded();
                limit.restart("closing the check's clients", TimeLimit.CLIENTS);
            });
        } catch (Exception | AssertionError e) {
            AssertionError cleanupFailure = Violation.inconclusive("cleanup after the check failed: %s", e);
            cleanupFailure.initCause(e);
            if (failure == null || isSkip(failure)) {
                return ending.with(cleanupFailure);
            }
            failure.addSuppressed(cleanupFailure);
        }
        return ending;
    }

    /** Takes the history and cleans up on another thread. A blocked thread stops virtual time, and so any cleanup on it. */
    private void finishAbandoned(Exception failure) {
        TimeLimit cleanup = new TimeLimit("the cleanup", TimeLimit.CLIENTS);
        try {
            cleanup.call(() -> {
                ending = new Ending(null, ctx.history().snapshot(), false, "");
                if (!ctx.clock().isVirtual()) {
                    ctx.close(() -> {});
                }
                return ending;
            });
        } catch (Exception | AssertionError e) {
            failure.addSuppressed(e);
        }
    }
}
