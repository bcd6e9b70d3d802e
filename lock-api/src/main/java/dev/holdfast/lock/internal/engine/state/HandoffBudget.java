package dev.holdfast.lock.internal.engine.state;

/**
 * Limits how often in a row a lock is handed to a waiter of the same client, so that other clients are not starved.
 *
 * @param remaining the number of handoffs left before the lock must be released for everyone
 */
public record HandoffBudget(int remaining) {
    /** The budget of a lock that was won in open competition. */
    static final HandoffBudget FULL = new HandoffBudget(4);

    public boolean allowsHandoff() {
        return remaining > 0;
    }

    HandoffBudget afterHandoff() {
        return new HandoffBudget(Math.max(0, remaining - 1));
    }
}
