package dev.holdfast.lock.tck.internal.history;

import dev.holdfast.lock.Fault;
import dev.holdfast.lock.LockGuarantees;
import dev.holdfast.lock.Property;

/** Decides what the TCK holds a provider to. */
public final class Claims {
    private Claims() {}

    /**
     * Returns whether a violation under the fault counts against the provider. A fault that is declared impossible counts
     * as claimed, or that declaration would be the cheapest way to CORRECTNESS.
     */
    public static boolean cover(LockGuarantees guarantees, Property property, Fault fault) {
        return guarantees.faults(property).contains(fault)
                || guarantees.impossible().contains(fault);
    }
}
