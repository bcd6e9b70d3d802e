package dev.holdfast.lock.tck.internal.runner;

import dev.holdfast.lock.LockRefusedException;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.tck.Harness;
import dev.holdfast.lock.tck.internal.catalog.Check;
import dev.holdfast.lock.tck.internal.fixture.CheckContext;
import dev.holdfast.lock.tck.internal.fixture.Describe;
import dev.holdfast.lock.tck.internal.fixture.TestClient;
import java.time.Duration;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.FutureTask;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/** Explains the failures that a lock's packaging or declarations have caused, and not a broken rule. Thread-safe. */
final class SetupProblems {
    private final Function<Harness, CheckContext> contexts;

    /** Runs once, because it waits for a lease to end. */
    private final AtomicReference<@Nullable FutureTask<Optional<String>>> expiryProbe = new AtomicReference<>();

    private interface Diagnosis {
        Optional<String> probe(CheckContext ctx) throws Exception;
    }

    SetupProblems(Function<Harness, CheckContext> contexts) {
        this.contexts = contexts;
    }

    /** Returns the cause and the remedy, or empty if the setup is not to blame. */
    Optional<String> explain(Check check, CheckContext failed, Throwable failure) throws Exception {
        if (FailureAnalysis.cause(failure, LockRefusedException.class).isPresent()) {
            return diagnose(failed, TokenCounterDiagnosis::probe);
        }
        Optional<String> problem = FailureAnalysis.classPathProblem(failure);
        boolean hadClientFault = !check.isExclusive() && failed.history().faultFreeUntil() < Long.MAX_VALUE;
        if (problem.isPresent() || !failed.isAdapter() || !hadClientFault || !(failure instanceof AssertionError)) {
            return problem;
        }
        expiryProbe.compareAndSet(null, new FutureTask<>(() -> diagnose(failed, SetupProblems::probeExpiry)));
        FutureTask<Optional<String>> probe = Objects.requireNonNull(expiryProbe.get());
        probe.run();
        return probe.get();
    }

    private Optional<String> diagnose(CheckContext failed, Diagnosis diagnosis) throws Exception {
        AtomicReference<Optional<String>> result = new AtomicReference<>(Optional.empty());
        CheckContext ctx = contexts.apply(failed.harness());
        // If the probe fails too, it gives no diagnosis, and the original failure is reported.
        new CheckExecution(ctx, new TimeLimit("the probe", TimeLimit.CLIENTS))
                .run(() -> result.set(diagnosis.probe(ctx)));
        return Objects.requireNonNull(result.get());
    }

    /** Returns the cause and the remedy, if a lock outlasts its holder's partition but not a connection reset. */
    private static Optional<String> probeExpiry(CheckContext ctx) throws Exception {
        TestClient holder = ctx.newImpatientClient();
        TestClient rival = ctx.newClient();
        LockRequest request = ctx.request(ctx.newLockName());
        holder.assertAcquires(request);
        holder.partition();
        Duration silence = ctx.serverExpiry().multipliedBy(2).plus(ctx.livenessAllowance());
        if (rival.tryAcquire(request.waitUpTo(silence)).isPresent()) {
            return Optional.empty();
        }
        holder.resetConnections();
        return rival.tryAcquire(request.waitUpTo(ctx.handoffLimit()))
                .map(
                        freed ->
                                "the lock lives as long as its connection: the server kept it for a client that was silent for "
                                        + Describe.duration(silence)
                                        + ", and freed it at a connection reset. This check needs a lock that expires."
                                        + " Let the server close idle connections (wait_timeout in MySQL, idle_session_timeout in"
                                        + " PostgreSQL), keep them alive with pings, and declare that timeout with AdapterTck.session");
    }
}
