package dev.holdfast.lock.tck.internal.catalog;

import java.util.Locale;

/**
 * Selects how many rounds the checks run. Set the system property {@value #PROPERTY} to {@code quick} (the default) or
 * {@code full}. The value {@code safety} runs only the checks that can find two holders or a falling token, with the
 * rounds of {@link #QUICK}. The value {@code gate} has those rounds too; it leaves out the checks of lock-api alone,
 * random faults, load, repeated crashes, faults under permits, asynchronous calls and elections, and most client faults
 * with readers, and adds five seconds to each liveness limit. The values {@code smoke} and {@code regression} divide
 * {@code gate} into a few checks of mutual exclusion, node loss and token order, and the rest.
 */
public enum Profile {
    /** A few rounds per check, for every build. */
    QUICK,
    /** All rounds. */
    FULL;

    /** The system property that selects the profile. */
    public static final String PROPERTY = "holdfast.profile";

    /** Returns the profile of this run. */
    public static Profile current() {
        String name = System.getProperty(PROPERTY, "quick");
        return switch (name.toLowerCase(Locale.ROOT)) {
            case "safety", "gate", "smoke", "regression", "quick" -> QUICK;
            case "full" -> FULL;
            default ->
                throw new IllegalArgumentException(
                        PROPERTY + " is \"" + name + "\"; expected safety, gate, smoke, regression, quick or full");
        };
    }

    /** Returns {@code quick} or {@code full}, according to this profile. */
    public int rounds(int quick, int full) {
        return this == QUICK ? quick : full;
    }

    @Override
    public String toString() {
        return name().toLowerCase(Locale.ROOT);
    }
}
