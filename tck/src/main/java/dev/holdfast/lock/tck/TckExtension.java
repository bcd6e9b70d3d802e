package dev.holdfast.lock.tck;

import dev.holdfast.lock.tck.internal.catalog.Check;
import dev.holdfast.lock.tck.internal.catalog.Modes;
import dev.holdfast.lock.tck.internal.catalog.Profile;
import dev.holdfast.lock.tck.internal.catalog.Suite;
import dev.holdfast.lock.tck.internal.fixture.CheckContext;
import dev.holdfast.lock.tck.internal.fixture.SkippedCheck;
import dev.holdfast.lock.tck.internal.report.Report;
import dev.holdfast.lock.tck.internal.runner.Catalog;
import dev.holdfast.lock.tck.internal.runner.HarnessPool;
import dev.holdfast.lock.tck.internal.runner.RepeatCommand;
import dev.holdfast.lock.tck.internal.runner.TckRun;
import java.lang.reflect.Method;
import java.nio.file.Path;
import java.util.Objects;
import java.util.Optional;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.extension.AfterAllCallback;
import org.junit.jupiter.api.extension.AfterEachCallback;
import org.junit.jupiter.api.extension.BeforeAllCallback;
import org.junit.jupiter.api.extension.BeforeEachCallback;
import org.junit.jupiter.api.extension.ConditionEvaluationResult;
import org.junit.jupiter.api.extension.ExecutionCondition;
import org.junit.jupiter.api.extension.ExtensionContext;
import org.junit.jupiter.api.extension.InvocationInterceptor;
import org.junit.jupiter.api.extension.ParameterContext;
import org.junit.jupiter.api.extension.ParameterResolver;
import org.junit.jupiter.api.extension.ReflectiveInvocationContext;
import org.junit.jupiter.api.extension.TestWatcher;

/** Connects JUnit's lifecycle to the {@link TckRun} of a {@link LockProviderTck} subclass. */
final class TckExtension
        implements ExecutionCondition,
                BeforeAllCallback,
                AfterAllCallback,
                BeforeEachCallback,
                AfterEachCallback,
                ParameterResolver,
                InvocationInterceptor,
                TestWatcher {
    private static final ExtensionContext.Namespace NAMESPACE = ExtensionContext.Namespace.create(TckExtension.class);
    /** The JUnit configuration parameter, or system property, that fails a guarantee which cannot be tested. */
    static final String STRICT_PROPERTY = "holdfast.tck.strict";

    @Override
    public void beforeAll(ExtensionContext context) throws Exception {
        if (!isTck(context)) {
            return;
        }
        Path directory = Path.of(
                context.getConfigurationParameter(Report.DIRECTORY_PROPERTY).orElse("target/holdfast-tck"));
        Suite suite = Catalog.suite(
                context.getConfigurationParameter(Profile.PROPERTY).orElse("quick"));
        boolean strict = context.getConfigurationParameter(STRICT_PROPERTY)
                .map(Boolean::valueOf)
                .orElse(false);
        TckRun run =
                new TckRun(context.getRequiredTestClass().getName(), suite, strict, directory, MissingHook::reason);
        context.getStore(NAMESPACE).put(TckRun.class, run);
        if (!(context.getTestInstance().orElse(null) instanceof LockProviderTck tck)) {
            throw new AssertionError(
                    context.getRequiredTestClass().getName() + " must keep the PER_CLASS lifecycle of LockProviderTck");
        }
        context.getConfigurationParameter(RepeatCommand.ONLY_PROPERTY)
                .filter(list -> !list.isEmpty())
                .ifPresent(run::select);
        context.getConfigurationParameter(Modes.PROPERTY)
                .filter(value -> !value.isEmpty())
                .ifPresent(run::selectModes);
        tck.configure(run);
        run.open(tck::harness, harness -> harness.clock().delegate());
    }

    @Override
    public void afterAll(ExtensionContext context) throws Exception {
        if (!isTck(context)) {
            return;
        }
        try {
            run(context).close();
        } finally {
            if (context.getTestInstance().orElse(null) instanceof LockProviderTck tck) {
                tck.publishReport(run(context));
            }
        }
    }

    @Override
    public ConditionEvaluationResult evaluateExecutionCondition(ExtensionContext context) {
        Check check = check(context);
        return Optional.ofNullable(check)
                .flatMap(c -> run(context)
                        .suite()
                        .omission(c)
                        .or(() -> deselection(run(context), c))
                        .or(run(context)::stopReason))
                .map(ConditionEvaluationResult::disabled)
                .orElse(ConditionEvaluationResult.enabled(null));
    }

    private static Optional<String> deselection(TckRun run, Check check) {
        return run.selected().contains(check)
                ? Optional.empty()
                : Optional.of("not selected by " + RepeatCommand.ONLY_PROPERTY + " or " + Modes.PROPERTY);
    }

    private static boolean isTck(ExtensionContext context) {
        return context.getTestClass()
                .filter(LockProviderTck.class::isAssignableFrom)
                .isPresent();
    }

    private static TckRun run(ExtensionContext context) {
        return Objects.requireNonNull(
                context.getStore(NAMESPACE).get(TckRun.class, TckRun.class), "the run has not started");
    }

    private static @Nullable Check check(ExtensionContext context) {
        return context.getTestMethod().map(Catalog::check).orElse(null);
    }

    /** Borrows a harness here, so that waiting for one does not count against the check's timeout. */
    @Override
    public void beforeEach(ExtensionContext context) throws Exception {
        context.getStore(NAMESPACE)
                .put(HarnessPool.Loan.class, run(context).harnesses().borrow(check(context)));
    }

    @Override
    public void afterEach(ExtensionContext context) {
        HarnessPool.Loan loan = context.getStore(NAMESPACE).get(HarnessPool.Loan.class, HarnessPool.Loan.class);
        if (loan != null) {
            run(context).harnesses().release(loan);
        }
    }

    @Override
    public boolean supportsParameter(ParameterContext parameter, ExtensionContext context) {
        return parameter.getParameter().getType() == CheckContext.class;
    }

    @Override
    public Object resolveParameter(ParameterContext parameter, ExtensionContext context) {
        Check check = check(context);
        HarnessPool.Loan loan = Objects.requireNonNull(
                context.getStore(NAMESPACE).get(HarnessPool.Loan.class, HarnessPool.Loan.class),
                "the check has no harness");
        CheckContext ctx = run(context).newContext(check, loan.harness());
        context.getStore(NAMESPACE).put(CheckContext.class, ctx);
        return ctx;
    }

    @Override
    public void interceptTestMethod(
            Invocation<@Nullable Void> invocation,
            ReflectiveInvocationContext<Method> invocationContext,
            ExtensionContext context)
            throws Throwable {
        Check check = check(context);
        if (check == null) {
            invocation.proceed();
            return;
        }
        CheckContext ctx = Objects.requireNonNull(
                context.getStore(NAMESPACE).get(CheckContext.class, CheckContext.class), "the check has no context");
        run(context).execute(check, ctx, invocation::proceed);
    }

    @Override
    public void testDisabled(ExtensionContext context, Optional<String> reason) {
        Check check = check(context);
        if (check != null) {
            run(context).recordNotStarted(check, "disabled: " + reason.orElse("no reason given"));
        }
    }

    @Override
    public void testAborted(ExtensionContext context, @Nullable Throwable cause) {
        Check check = check(context);
        if (check != null && !(cause instanceof SkippedCheck)) {
            run(context).recordNotStarted(check, "aborted before it started: " + cause);
        }
    }

    @Override
    public void testFailed(ExtensionContext context, @Nullable Throwable cause) {
        Check check = check(context);
        if (check != null) {
            run(context).recordNotStarted(check, "failed before it started: " + cause);
        }
    }
}
