package dev.holdfast.lock.tck.internal.runner;

import dev.holdfast.lock.tck.LockProviderTck;
import java.util.Arrays;
import java.util.Set;
import java.util.TreeSet;
import org.junit.jupiter.api.parallel.ResourceLock;
import org.junit.platform.engine.TestExecutionResult;
import org.junit.platform.engine.support.descriptor.ClassSource;
import org.junit.platform.launcher.LauncherSession;
import org.junit.platform.launcher.LauncherSessionListener;
import org.junit.platform.launcher.TestExecutionListener;
import org.junit.platform.launcher.TestIdentifier;
import org.junit.platform.launcher.TestPlan;

/**
 * Fails the test session if a subclass of {@link LockProviderTck} was disabled. JUnit Jupiter calls no extension for a
 * disabled class, so this listener is registered through {@link java.util.ServiceLoader}.
 */
public final class TckSessions implements LauncherSessionListener {
    private final Set<String> pending = new TreeSet<>();

    /** Called by {@link java.util.ServiceLoader}. */
    public TckSessions() {}

    @Override
    public void launcherSessionOpened(LauncherSession session) {
        session.getLauncher().registerTestExecutionListeners(new TestExecutionListener() {
            @Override
            public void testPlanExecutionStarted(TestPlan plan) {
                plan.accept(new TestPlan.Visitor() {
                    @Override
                    public void visit(TestIdentifier identifier) {
                        if (isTck(identifier)) {
                            pending.add(identifier.getUniqueId());
                        }
                    }
                });
            }

            @Override
            public void executionFinished(TestIdentifier identifier, TestExecutionResult result) {
                pending.remove(identifier.getUniqueId());
            }
        });
    }

    private static boolean isTck(TestIdentifier identifier) {
        return identifier
                .getSource()
                .filter(source ->
                        source instanceof ClassSource of && LockProviderTck.class.isAssignableFrom(of.getJavaClass()))
                .isPresent();
    }

    @Override
    public void launcherSessionClosed(LauncherSession session) {
        if (!pending.isEmpty() && !hasResourceLockProviders()) {
            throw new IllegalStateException("the TCK needs JUnit Jupiter 5.14 or later, but the class path has version "
                    + ResourceLock.class.getPackage().getImplementationVersion()
                    + "; import a newer org.junit:junit-bom before other BOMs. These did not run: " + pending);
        }
        if (!pending.isEmpty()) {
            throw new IllegalStateException(
                    "the TCK was disabled, which is not allowed; these did not run: " + pending);
        }
    }

    /** Returns false on old versions of JUnit, which cannot read the annotations of {@link LockProviderTck}. */
    private static boolean hasResourceLockProviders() {
        return Arrays.stream(ResourceLock.class.getMethods())
                .anyMatch(method -> method.getName().equals("providers"));
    }
}
