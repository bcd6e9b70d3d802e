package dev.holdfast.lock.tck.internal.runner;

import dev.holdfast.lock.tck.LockProviderTck;
import dev.holdfast.lock.tck.Rule;
import dev.holdfast.lock.tck.internal.catalog.Category;
import dev.holdfast.lock.tck.internal.catalog.Check;
import dev.holdfast.lock.tck.internal.catalog.LockKind;
import dev.holdfast.lock.tck.internal.catalog.Profile;
import dev.holdfast.lock.tck.internal.catalog.Suite;
import java.lang.reflect.Method;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.Test;

/** Finds the checks of {@link LockProviderTck} and groups them into suites. */
public final class Catalog {
    /** These checks tolerate a lease that expires on a busy machine. None of them fills the guarantee matrix. */
    private static final Set<String> SMOKE_CHECKS = Set.of(
            "E1_secondClientIsRefused",
            "E1_simultaneousRequestsAreGrantedOneAtATime",
            "E5_counterLosesNoUpdate",
            "F1_tokensRiseAcrossClients",
            "F1_tokensRiseInOrderOfGrantUnderContention",
            "G4_waitersAreServedWhileAMinorityIsDown",
            "G5_noLockIsGrantedWithoutAQuorum");

    private static final List<Check> ALL = find();
    private static final Map<Method, Check> BY_METHOD =
            ALL.stream().collect(Collectors.toUnmodifiableMap(Check::method, Function.identity()));

    private Catalog() {}

    /** Returns all checks, ordered by family and name. */
    public static List<Check> checks() {
        return ALL;
    }

    /** Returns the check for a test method, or null if the method is not part of the TCK. */
    public static @Nullable Check check(Method method) {
        return BY_METHOD.get(method);
    }

    /** Returns the suite that the system property {@link Profile#PROPERTY} selects. */
    public static Suite currentSuite() {
        return suite(System.getProperty(Profile.PROPERTY, "quick"));
    }

    /** Returns the checks and rounds that a value of {@link Profile#PROPERTY} selects. */
    public static Suite suite(String name) {
        return switch (name.toLowerCase(Locale.ROOT)) {
            case Suite.SAFETY -> safety();
            case Suite.GATE -> gate();
            case Suite.SMOKE -> partOfGate(Suite.SMOKE, Catalog::isSmoke);
            case Suite.REGRESSION -> partOfGate(Suite.REGRESSION, check -> !isSmoke(check));
            case "quick" -> all(Profile.QUICK);
            case "full" -> all(Profile.FULL);
            default ->
                throw new IllegalArgumentException(Profile.PROPERTY + " is \"" + name
                        + "\"; expected safety, gate, smoke, regression, quick or full");
        };
    }

    /** Returns the suite of all checks. */
    public static Suite all(Profile rounds) {
        return new Suite(rounds.toString(), rounds, ALL);
    }

    /** Returns the suite of the safety checks. */
    public static Suite safety() {
        return new Suite(
                Suite.SAFETY,
                Profile.QUICK,
                ALL.stream()
                        .filter(check -> check.category() == Category.SAFETY)
                        .toList());
    }

    /** Returns the suite that judges the order and outcome of events on real servers. */
    public static Suite gate() {
        return new Suite(
                Suite.GATE,
                Profile.QUICK,
                ALL.stream()
                        .filter(check -> !check.isEngineCheck() && !check.isSoak())
                        .toList());
    }

    /** Returns the suite of the checks that hold for any lock of this kind. Such a lock promises no time limits. */
    public static Suite adapter(LockKind kind, boolean cluster) {
        return new Suite(
                Suite.ADAPTER,
                Profile.QUICK,
                ALL.stream().filter(check -> check.appliesTo(kind, cluster)).toList());
    }

    private static Suite partOfGate(String name, Predicate<Check> included) {
        return new Suite(
                name, Profile.QUICK, gate().checks().stream().filter(included).toList());
    }

    private static boolean isSmoke(Check check) {
        return SMOKE_CHECKS.contains(check.name());
    }

    private static List<Check> find() {
        List<Check> all = new ArrayList<>();
        for (Class<?> family : LockProviderTck.class.getDeclaredClasses()) {
            if (family.isAnnotationPresent(Nested.class)) {
                for (Method method : family.getMethods()) {
                    if (method.isAnnotationPresent(Test.class)) {
                        Rule rule = method.getAnnotation(Rule.class);
                        all.add(new Check(
                                family.getSimpleName(),
                                method,
                                rule == null ? List.of() : List.copyOf(Arrays.asList(rule.value()))));
                    }
                }
            }
        }
        all.sort(Comparator.comparing((Check c) -> Check.Family.valueOf(c.family()))
                .thenComparing(Check::name));
        return List.copyOf(all);
    }
}
