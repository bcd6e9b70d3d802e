package dev.holdfast.lock.tck.kill;

import static org.junit.platform.engine.discovery.DiscoverySelectors.selectNestedMethod;

import dev.holdfast.lock.Property;
import dev.holdfast.lock.tck.internal.catalog.Check;
import dev.holdfast.lock.tck.internal.catalog.Profile;
import dev.holdfast.lock.tck.internal.runner.Catalog;
import java.lang.reflect.Method;
import java.nio.file.Path;
import java.util.Collection;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Collectors;
import org.junit.platform.engine.DiscoverySelector;
import org.junit.platform.engine.TestExecutionResult;
import org.junit.platform.testkit.engine.EngineTestKit;

/** Runs selected TCK checks in a nested JUnit engine. */
final class CheckRunner {
    /** Appears in the message of a check that found a rule violation, as opposed to one that crashed. */
    static final String VIOLATION = " is broken: ";

    /** Appears in the message of a check that noticed that it could not reach a result. */
    static final String INCONCLUSIVE = " could not be checked: ";

    /** Appears in the message of a check in which an operation was late. */
    static final String TIMED_OUT = " was being checked when an operation timed out: ";

    private CheckRunner() {}

    /** Returns whether a check stated its failure, as opposed to having crashed. */
    static boolean isFinding(String message) {
        return message.contains(VIOLATION) || message.contains(INCONCLUSIVE) || message.contains(TIMED_OUT);
    }

    static List<String> allChecks() {
        return Catalog.checks().stream().map(Check::name).toList();
    }

    /** Returns the safety properties against which a failure message gives evidence. */
    static Set<Property> violated(String message) {
        return message.lines()
                .filter(line -> line.startsWith("  evidence: "))
                .map(line -> line.contains("tokens out of order") ? Property.TOKEN_ORDER : Property.EXCLUSION)
                .collect(Collectors.toSet());
    }

    /** Runs the checks of a direct subclass of {@code LockProviderTck}, and returns the failure messages by check. */
    static Map<String, String> failures(Class<?> tck, Collection<String> checks, Path reports, Profile profile) {
        Map<String, String> failures = new TreeMap<>();
        if (checks.isEmpty()) {
            return failures;
        }
        EngineTestKit.engine("junit-jupiter")
                .selectors(checks.stream().map(check -> select(tck, check)).toArray(DiscoverySelector[]::new))
                .configurationParameter("holdfast.report.dir", reports.toString())
                .configurationParameter(Profile.PROPERTY, profile.name().toLowerCase(Locale.ROOT))
                .execute()
                .testEvents()
                .failed()
                .stream()
                .forEach(event -> failures.put(
                        event.getTestDescriptor().getDisplayName().replace("(CheckContext)", ""),
                        String.valueOf(event.getRequiredPayload(TestExecutionResult.class)
                                .getThrowable()
                                .orElseThrow()
                                .getMessage())));
        return failures;
    }

    /** Uses reflection instead of the check catalog, because a mutant's classes have their own class loader. */
    private static DiscoverySelector select(Class<?> tck, String check) {
        for (Class<?> family : tck.getSuperclass().getDeclaredClasses()) {
            for (Method method : family.getMethods()) {
                if (method.getName().equals(check)) {
                    return selectNestedMethod(List.of(tck), family, method);
                }
            }
        }
        throw new IllegalArgumentException("There is no check named " + check);
    }
}
