package dev.holdfast.spring.internal.method;

import java.time.Duration;
import java.util.List;

/**
 * The merged attributes of a method's annotations.
 *
 * @param statesWait whether an annotation sets {@code waitUpTo}
 * @param statesMinimumHold whether an annotation sets {@code holdAtLeast}, which may be zero or a blank property
 * @param onCancel either "finish" or "cancel", or empty if the application has not chosen
 * @param client the name of the client's bean, or empty for the only or primary client
 */
record MethodSettings(
        List<NamedLock> locks,
        Duration waitUpTo,
        boolean statesWait,
        boolean statesMinimumHold,
        Duration retryFor,
        boolean skipIfBusy,
        int permits,
        boolean fenced,
        String onCancel,
        String client) {
    boolean hasSharedLock() {
        return locks.stream().anyMatch(NamedLock::shared);
    }

    /** Throws if an attribute does not support this number of distinct names. */
    void checkNameCount(int names) {
        if (!retryFor.isZero() && names > 1) {
            throw new IllegalArgumentException(
                    "retryFor needs one name, but name has " + names + " values; use waitUpTo, which also retries");
        }
        if (permits > 1 && names > 1) {
            throw new IllegalArgumentException("permits = " + permits + " needs one name, but name has " + names
                    + " values; take the other locks in a nested method");
        }
    }
}
