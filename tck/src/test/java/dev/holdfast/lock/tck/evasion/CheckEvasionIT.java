package dev.holdfast.lock.tck.evasion;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.junit.platform.engine.discovery.DiscoverySelectors.selectClass;
import static org.junit.platform.engine.discovery.DiscoverySelectors.selectNestedMethod;

import dev.holdfast.lock.tck.Clock;
import dev.holdfast.lock.tck.Harness;
import dev.holdfast.lock.tck.LockProviderTck;
import dev.holdfast.lock.tck.MemoryHarness;
import dev.holdfast.lock.tck.Route;
import java.lang.reflect.Method;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Assumptions;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Disabled;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.extension.ConditionEvaluationResult;
import org.junit.jupiter.api.extension.ExecutionCondition;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.extension.ExtensionContext;
import org.junit.jupiter.api.extension.InvocationInterceptor;
import org.junit.jupiter.api.extension.ReflectiveInvocationContext;
import org.junit.jupiter.api.io.TempDir;
import org.junit.platform.engine.DiscoverySelector;
import org.junit.platform.engine.TestExecutionResult;
import org.junit.platform.launcher.LauncherSession;
import org.junit.platform.launcher.TestExecutionListener;
import org.junit.platform.launcher.TestIdentifier;
import org.junit.platform.launcher.core.LauncherDiscoveryRequestBuilder;
import org.junit.platform.launcher.core.LauncherFactory;

/** Verifies that every way of evading a check fails the run. */
@Tag("full")
class CheckEvasionIT {
    @TempDir
    Path reports = Path.of("");

    private final List<String> failures = new ArrayList<>();

    /** Runs the tests in a launcher session, as a build does, and collects the failures. */
    private void run(DiscoverySelector selector) {
        try (LauncherSession session = LauncherFactory.openSession()) {
            var request = LauncherDiscoveryRequestBuilder.request()
                    .selectors(selector)
                    // Do not inherit the parallel settings of the enclosing run.
                    .enableImplicitConfigurationParameters(false)
                    .configurationParameter("holdfast.report.dir", reports.toString())
                    .build();
            session.getLauncher().execute(request, new TestExecutionListener() {
                @Override
                public void executionFinished(TestIdentifier identifier, TestExecutionResult result) {
                    if (result.getStatus() == TestExecutionResult.Status.FAILED) {
                        result.getThrowable()
                                .ifPresent(e -> failures.add(identifier.getDisplayName() + ": " + e.getMessage()));
                    }
                }
            });
        }
    }

    private void assertRunFails(Class<?> subclass, String... fragments) throws Exception {
        run(selectClass(subclass));
        assertThat(failures).isNotEmpty();
        for (String fragment : fragments) {
            assertThat(failures).anySatisfy(f -> assertThat(f).contains(fragment));
        }
        assertThat(Files.readString(reports.resolve(subclass.getName() + ".json")))
                .doesNotContain("\"missing\": 0,")
                .contains("\"missing\": ");
    }

    abstract static class OnMemory extends LockProviderTck {
        @Override
        protected Harness harness() {
            return new MemoryHarness(true);
        }
    }

    static class Plain extends OnMemory {}

    @Test
    void plainSubclassPasses() throws Exception {
        run(selectClass(Plain.class));
        assertThat(failures).isEmpty();
        assertThat(Files.readString(reports.resolve(Plain.class.getName() + ".json")))
                .contains("\"missing\": 0");
    }

    static class HidesAFamily extends OnMemory {
        @Nested
        class Discovery {}
    }

    @Test
    void hidingAFamilyFails() throws Exception {
        assertRunFails(
                HidesAFamily.class, "Discovery.D1_schemeHasExactlyOneProvider (hidden, filtered or never reached)");
    }

    static class ReplacesACheck extends OnMemory {
        @Nested
        class Exclusion {
            @Test
            void E1_secondClientIsRefused() {}
        }
    }

    @Test
    void replacingACheckFails() throws Exception {
        assertRunFails(ReplacesACheck.class, "Exclusion.E1_secondClientIsRefused (hidden");
    }

    @Disabled("not today")
    static class IsDisabled extends OnMemory {}

    @Test
    void disablingTheClassFails() {
        assertThatThrownBy(() -> run(selectClass(IsDisabled.class)))
                .hasMessageContaining("disabled, which is not allowed")
                .hasMessageContaining("IsDisabled");
        assertThat(reports).isEmptyDirectory();
    }

    @ExtendWith(DisablesFencing.Condition.class)
    static class DisablesFencing extends OnMemory {
        static final class Condition implements ExecutionCondition {
            @Override
            public ConditionEvaluationResult evaluateExecutionCondition(ExtensionContext context) {
                return context.getDisplayName().contains("F1")
                        ? ConditionEvaluationResult.disabled("known to fail")
                        : ConditionEvaluationResult.enabled("fine");
            }
        }
    }

    @Test
    void disablingSomeChecksFails() throws Exception {
        assertRunFails(DisablesFencing.class, "F1_tokensRiseAcrossClients (disabled: known to fail)");
    }

    @ExtendWith(SkipsInvocations.Skip.class)
    static class SkipsInvocations extends OnMemory {
        static final class Skip implements InvocationInterceptor {
            @Override
            public void interceptTestMethod(
                    Invocation<@Nullable Void> invocation,
                    ReflectiveInvocationContext<Method> method,
                    ExtensionContext context)
                    throws Throwable {
                if (context.getDisplayName().contains("E5")) {
                    invocation.skip();
                } else {
                    invocation.proceed();
                }
            }
        }
    }

    @Test
    void skippingTheBodyOfACheckFails() {
        run(selectClass(SkipsInvocations.class));
        assertThat(failures).anySatisfy(f -> assertThat(f).contains("its invocation was skipped"));
    }

    static class AssumesInSetUp extends OnMemory {
        @BeforeEach
        void assume() {
            Assumptions.abort("no server today");
        }
    }

    @Test
    void abortingInSetUpFails() throws Exception {
        assertRunFails(AssumesInSetUp.class, "aborted before it started", "no server today");
    }

    static class AssumesInAHook extends LockProviderTck {
        @Override
        protected Harness harness() {
            MemoryHarness memory = new MemoryHarness(true);
            return new Harness() {
                private int routes;

                @Override
                public Route route() {
                    Assumptions.assumeTrue(++routes < 40, "enough");
                    return memory.route();
                }

                @Override
                public Clock clock() {
                    return memory.clock();
                }
            };
        }
    }

    @Test
    void abortingInAHookFails() throws Exception {
        run(selectClass(AssumesInAHook.class));
        assertThat(failures).anySatisfy(f -> assertThat(f).contains("cannot be skipped by an assumption"));
        assertThat(Files.readString(reports.resolve(AssumesInAHook.class.getName() + ".json")))
                .contains("\"outcome\": \"aborted\"");
    }

    @TestInstance(TestInstance.Lifecycle.PER_METHOD)
    static class ChangesTheLifecycle extends OnMemory {}

    @Test
    void changingTheLifecycleFails() throws Exception {
        assertRunFails(ChangesTheLifecycle.class, "must keep the PER_CLASS lifecycle");
    }

    static class HasNoServers extends LockProviderTck {
        @Override
        protected Harness harness() {
            throw new IllegalStateException("no container engine");
        }
    }

    @Test
    void throwingHarnessFails() throws Exception {
        assertRunFails(HasNoServers.class, "no container engine");
    }

    static class FailsWhilePausing extends LockProviderTck {
        @Override
        protected Harness harness() {
            return new MemoryHarness(true) {
                @Override
                public void pause() throws Exception {
                    super.pause();
                    throw new IllegalStateException("one more cannot be paused");
                }
            };
        }
    }

    @Test
    void partiallyPausedServersAreResumedForTheNextCheck() {
        run(selectClass(FailsWhilePausing.class));
        assertThat(failures).isNotEmpty().allSatisfy(f -> assertThat(f).contains("one more cannot be paused"));
    }

    @Test
    void partialRunFails() throws Exception {
        Class<?> family = Class.forName(LockProviderTck.class.getName() + "$Exclusion");
        Method check = family.getMethod(
                "E4_differentNamesDoNotExclude", Class.forName("dev.holdfast.lock.tck.internal.fixture.CheckContext"));
        run(selectNestedMethod(List.of(Plain.class), family, check));
        assertThat(failures)
                .singleElement()
                .satisfies(f -> assertThat(f).contains("did not run, which is not allowed"));
    }
}
