package dev.holdfast.lock;

/**
 * The purpose that a backend's locks are safe for. {@link LockGuarantees#safety()} derives the value; providers cannot
 * declare it.
 */
public enum Safety {
    /**
     * The lock avoids duplicate work. Under some fault, two clients can hold it at once and their tokens do not show
     * which one is stale. A fenced transaction needs no tokens, and still protects its database.
     */
    EFFICIENCY,
    /**
     * The lock protects data <em>if the resource checks the fencing token</em>. Two clients may still both believe that
     * they hold the lock, but their tokens show which one is stale.
     */
    CORRECTNESS
}
