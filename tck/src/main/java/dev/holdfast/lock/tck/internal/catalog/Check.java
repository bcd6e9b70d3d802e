package dev.holdfast.lock.tck.internal.catalog;

import dev.holdfast.lock.Property;
import java.lang.reflect.Method;
import java.util.List;
import java.util.Locale;
import java.util.Set;

/**
 * Identifies one check of the TCK.
 *
 * @param family the simple name of the nested class of {@code LockProviderTck}
 * @param method the test method
 * @param rules the identifiers of the rules that the check verifies
 */
public record Check(String family, Method method, List<String> rules) {
    /** The name of the check that kills a minority of the nodes. */
    public static final String MINORITY_LOSS = "G4_waitersAreServedWhileAMinorityIsDown";

    private static final Set<String> TOKEN_RULES = Set.of("F1", "F2", "F4", "F5", "F6", "G2", "H3");

    public String name() {
        return method.getName();
    }

    /** Returns whether the selector is the check's family, one of its rules, or its name. */
    public boolean matches(String selector) {
        return family.equalsIgnoreCase(selector)
                || rules.contains(selector.toUpperCase(Locale.ROOT))
                || name().equals(selector);
    }

    /** Returns the {@link Title}, or the name if the check has none. */
    public String title() {
        Title title = method.getAnnotation(Title.class);
        return title == null ? name() : title.value();
    }

    /** Returns the condition that the check creates; see {@link Under}. */
    public Condition condition() {
        Under under = method.getAnnotation(Under.class);
        return under == null ? Condition.NO_FAULT : under.value();
    }

    public Category category() {
        Classified classified = method.getAnnotation(Classified.class);
        return classified == null ? Category.of(rules) : classified.value();
    }

    /** Returns the safety properties that the check verifies, its main subject first. */
    public List<Property> safetyProperties() {
        if (category() != Category.SAFETY) {
            return List.of();
        }
        if (TOKEN_RULES.contains(rules.get(0))) {
            return List.of(Property.TOKEN_ORDER);
        }
        return rules.contains("F1") || rules.contains("G2")
                ? List.of(Property.EXCLUSION, Property.TOKEN_ORDER)
                : List.of(Property.EXCLUSION);
    }

    /** Returns whether the check is an {@link EngineCheck}. */
    public boolean isEngineCheck() {
        return method.isAnnotationPresent(EngineCheck.class);
    }

    /** Returns whether adapters for this kind of lock run the check; see {@link ForAdapters}. */
    public boolean appliesTo(LockKind kind, boolean cluster) {
        ForAdapters marked = method.getAnnotation(ForAdapters.class);
        return marked != null && List.of(marked.value()).contains(kind) && (cluster || !marked.cluster());
    }

    /** Returns whether the check belongs to the family of shared locks, or runs {@link WithReaders}. */
    public boolean hasReaders() {
        return family.equals(Family.Shared.name()) || method.isAnnotationPresent(WithReaders.class);
    }

    /** Returns whether the check is a {@link Soak} check. */
    public boolean isSoak() {
        return method.isAnnotationPresent(Soak.class);
    }

    /** Returns whether the check needs exclusive use of its servers. */
    public boolean isExclusive() {
        return method.isAnnotationPresent(Exclusive.class)
                || method.getDeclaringClass().isAnnotationPresent(Exclusive.class);
    }

    /** Returns whether the check must be the only one running in the JVM. */
    public boolean isExclusiveInProcess() {
        Exclusive exclusive = method.getAnnotation(Exclusive.class);
        return exclusive != null && exclusive.inProcess();
    }

    /** The check families, in report order. */
    public enum Family {
        Discovery,
        Exclusion,
        Waiting,
        Lease,
        Renewal,
        Release,
        Reentrancy,
        Fencing,
        Loss,
        Names,
        Errors,
        Lifecycle,
        Shared,
        Permits,
        Async,
        Election,
        Interleaving,
        Guarantees,
        NodeLoss,
        GrayFailure,
        CrossProcess,
        Nemesis
    }
}
