package dev.holdfast.lock.tck.internal.report;

import java.util.List;

/**
 * Describes the failure of a check.
 *
 * @param rules one line for each rule in question; empty if the setup is to blame
 * @param observation the check's own account of the failure; empty if only its history shows a violation
 */
public record Finding(Kind kind, List<String> rules, String observation) {
    /** The ways in which a check fails. */
    public enum Kind {
        /** The lock has broken a rule, or a call has failed. */
        VIOLATION,
        /** An operation was only late. */
        TIMEOUT,
        /** The check reached no result, for example because its fault had no effect. */
        INCONCLUSIVE,
        /** The lock cannot be tested as it is packaged or declared. */
        SETUP
    }
}
