package dev.holdfast.lock.internal.engine.state;

/** The result of a caller's arrival at the {@link LockTable}. A {@link Waiter} is a place in the local queue. */
public sealed interface Admission permits Admission.Turn, Admission.Reentered, Admission.Rejected, Waiter {
    /** The caller may contend at the server now. */
    record Turn(LockEntry entry) implements Admission {}

    /** The caller's owner already holds the lock. */
    record Reentered(LeaseHandle handle) implements Admission {}

    /** The caller gets neither a turn nor a place. */
    enum Rejected implements Admission {
        /** The caller may not wait, and this client holds the lock. */
        BUSY,
        /** The client is closed. */
        CLOSED
    }
}
