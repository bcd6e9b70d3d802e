package dev.holdfast.lock.tck.internal.catalog;

import java.util.List;
import java.util.Locale;
import java.util.Set;

/** The kind of requirement that a check verifies, most severe first. */
public enum Category {
    /** A violation can lead to two holders, or to a fencing token that does not rise. */
    SAFETY,
    /** A violation delays or blocks callers, or leaks resources. */
    LIVENESS,
    /** A violation gives a wrong result, exception, notification or message. */
    API_CONTRACT;

    private static final Set<String> SAFETY_RULES = Set.of(
            "E1", "E2", "E5", "E7", "L1", "L2", "L3", "L6", "L7", "L10", "L11", "L12", "N2", "N4", "R1", "R2", "R9",
            "O2", "O3", "O4", "O5", "O6", "O8", "F1", "F2", "F4", "F5", "F6", "S4", "G1", "G2", "G8", "P2", "P6", "K1",
            "T2", "H1", "H2", "H3");

    private static final Set<String> LIVENESS_RULES = Set.of(
            "E3", "E4", "W2", "W5", "W6", "W8", "W9", "W10", "W11", "W12", "L8", "L9", "N1", "N3", "N5", "N6", "R3",
            "R6", "S3", "S5", "S6", "X2", "X3", "X4", "X5", "X6", "C1", "C2", "C5", "C6", "C7", "C8", "G3", "G4", "G5",
            "G7", "W13", "N7", "X7", "X8", "X9", "P1", "P3", "P5", "K2", "A1", "A2", "T1", "H4");

    /** Classifies a check as safety if it cites any safety rule, and otherwise by its first rule. */
    static Category of(List<String> rules) {
        if (rules.stream().anyMatch(SAFETY_RULES::contains)) {
            return SAFETY;
        }
        return !rules.isEmpty() && LIVENESS_RULES.contains(rules.get(0)) ? LIVENESS : API_CONTRACT;
    }

    /** Returns the name for readers of a report. */
    public String label() {
        return this == API_CONTRACT ? "API contract" : toString();
    }

    /** Returns the value in the JSON report. */
    @Override
    public String toString() {
        return name().toLowerCase(Locale.ROOT).replace('_', '-');
    }
}
