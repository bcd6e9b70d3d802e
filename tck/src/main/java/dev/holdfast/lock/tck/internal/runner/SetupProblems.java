package dev.holdfast.lock.tck.internal.runner;

import dev.holdfast.lock.LockRefusedException;
import dev.holdfast.lock.tck.Harness;
import dev.holdfast.lock.tck.internal.catalog.Check;
import dev.holdfast.lock.tck.internal.checks.IdleTokenChecks;
import dev.holdfast.lock.tck.internal.fixture.CheckContext;
import dev.holdfast.lock.tck.internal.history.Evidence;
import java.time.Duration;
import java.util.List;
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
    private final AtomicReference<@Nullable FutureTask<Optional<ExpiryDiagnosis>>> expiryProbe =
            new AtomicReference<>();

    private interface Diagnosis<T> {
        Optional<T> probe(CheckContext ctx) throws Exception;
    }

    SetupProblems(Function<Harness, CheckContext> contexts) {
        this.contexts = contexts;
    }

    /** Returns the cause and the remedy, or empty if the setup is not to blame. */
    Optional<String> explain(Check check, CheckContext failed, Throwable failure) throws Exception {
        if (FailureAnalysis.cause(failure, LockRefusedException.class).isPresent()) {
            return diagnose(failed, Duration.ZERO, TokenCounterDiagnosis::probe);
        }
        Optional<String> problem = FailureAnalysis.classPathProblem(failure);
        boolean awaitsExpiry = check.isExclusive()
                ? check.method().getDeclaringClass() == IdleTokenChecks.class
                : failed.history().faultFreeUntil() < Long.MAX_VALUE;
        if (problem.isPresent() || !failed.isAdapter() || !awaitsExpiry || !(failure instanceof AssertionError)) {
            return problem;
        }
        return expiry(failed).map(ExpiryDiagnosis::message);
    }

    /** Returns the cause and the remedy, if all the evidence comes from a constant expiry that was not declared. */
    Optional<String> explain(CheckContext ctx, List<Evidence> evidence) throws Exception {
        if (!ctx.requestsAdaptersLease()
                || evidence.isEmpty()
                || !evidence.stream()
                        .allMatch(each -> ExpiryDiagnosis.followsExpiry(
                                each, ctx.harness().lease()))) {
            return Optional.empty();
        }
        return expiry(ctx)
                .filter(diagnosis -> evidence.stream().allMatch(diagnosis::explains))
                .map(ExpiryDiagnosis::message);
    }

    private Optional<ExpiryDiagnosis> expiry(CheckContext failed) throws Exception {
        expiryProbe.compareAndSet(
                null,
                new FutureTask<>(() -> diagnose(failed, ExpiryDiagnosis.patience(failed), ExpiryDiagnosis::probe)));
        FutureTask<Optional<ExpiryDiagnosis>> probe = Objects.requireNonNull(expiryProbe.get());
        probe.run();
        return probe.get();
    }

    private <T> Optional<T> diagnose(CheckContext failed, Duration wait, Diagnosis<T> diagnosis) throws Exception {
        AtomicReference<Optional<T>> result = new AtomicReference<>(Optional.empty());
        CheckContext ctx = contexts.apply(failed.harness());
        // If the probe fails too, it gives no diagnosis, and the original failure is reported.
        new CheckExecution(ctx, new TimeLimit("the probe", TimeLimit.CLIENTS, wait))
                .run(() -> result.set(diagnosis.probe(ctx)));
        return Objects.requireNonNull(result.get());
    }
}
