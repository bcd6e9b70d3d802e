package dev.holdfast.lock.tck.internal.catalog;

/** The ways in which the lock of an adapter is kept, and ends. */
public enum LockKind {
    /** The lock has the requested or a constant lease, which cannot be extended. */
    FIXED_LEASE,
    /** The lock has the requested or a constant lease, and the TCK renews it through the adapter. */
    EXTENSIBLE_LEASE,
    /** All locks have the same lease, which the library renews in the background. */
    WATCHDOG,
    /** The lock lasts as long as the client's session. */
    SESSION;

    /** Returns whether the library keeps a lock alive by itself, and so ignores the requested lease. */
    public boolean isKeptAlive() {
        return this == WATCHDOG || this == SESSION;
    }
}
