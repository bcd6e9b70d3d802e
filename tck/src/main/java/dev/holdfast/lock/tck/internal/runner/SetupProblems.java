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
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/** Explains the failures that a lock's packaging or declarations have caused, and not a broken rule. Thread-safe. */
final class SetupProblems {
    private final Function<Harness, CheckContext> contexts;

    private volatile Optional<ExpiryDiagnosis> expiry = Optional.empty();
    private volatile Duration measuredExpiry = Duration.ZERO;

    SetupProblems(Function<Harness, CheckContext> contexts) {
        this.contexts = contexts;
    }

    /** Measures when an adapter's lock expires, before any check runs. Returns the failure of the probe, if any. */
    @Nullable
    Throwable measureExpiry(Harness harness) throws Exception {
        CheckContext ctx = contexts.apply(harness);
        return new CheckExecution(ctx, new TimeLimit("the probe", TimeLimit.CLIENTS, ExpiryDiagnosis.patience(ctx)))
                .run(() -> expiry = ExpiryDiagnosis.probe(ctx, kept -> measuredExpiry = kept))
                .failure();
    }

    /** Returns how long the servers kept a silent client's short lease, or zero if no expiry was seen. */
    Duration measuredExpiry() {
        return measuredExpiry;
    }

    /** Returns the cause and the remedy, if an adapter's lock does not expire as described. */
    Optional<String> expiryProblem() {
        return expiry.map(ExpiryDiagnosis::message);
    }

    /** Returns the cause and the remedy, or empty if the setup is not to blame. */
    Optional<String> explain(Check check, CheckContext failed, Throwable failure) throws Exception {
        if (FailureAnalysis.cause(failure, LockRefusedException.class).isPresent()) {
            return diagnoseTokenCounter(failed);
        }
        Optional<String> problem = FailureAnalysis.classPathProblem(failure);
        boolean awaitsExpiry = check.isExclusive()
                ? check.method().getDeclaringClass() == IdleTokenChecks.class
                : failed.history().faultFreeUntil() < Long.MAX_VALUE;
        if (problem.isPresent() || !failed.isAdapter() || !awaitsExpiry || !(failure instanceof AssertionError)) {
            return problem;
        }
        return expiryProblem();
    }

    /** Returns the cause and the remedy, if all the evidence comes from a constant expiry that was not declared. */
    Optional<String> explain(CheckContext ctx, List<Evidence> evidence) {
        if (!ctx.requestsAdaptersLease()
                || evidence.isEmpty()
                || !evidence.stream()
                        .allMatch(each -> ExpiryDiagnosis.followsExpiry(
                                each, ctx.harness().lease()))) {
            return Optional.empty();
        }
        return expiry.filter(diagnosis -> evidence.stream().allMatch(diagnosis::explains))
                .map(ExpiryDiagnosis::message);
    }

    private Optional<String> diagnoseTokenCounter(CheckContext failed) throws Exception {
        AtomicReference<Optional<String>> result = new AtomicReference<>(Optional.empty());
        CheckContext ctx = contexts.apply(failed.harness());
        // If the probe fails too, it gives no diagnosis, and the original failure is reported.
        new CheckExecution(ctx, new TimeLimit("the probe", TimeLimit.CLIENTS))
                .run(() -> result.set(TokenCounterDiagnosis.probe(ctx)));
        return Objects.requireNonNull(result.get());
    }
}
