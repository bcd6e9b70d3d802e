package dev.holdfast.lock;

/** The state of a {@link Lease}. {@code LOST} and {@code RELEASED} are terminal. */
public enum LeaseState {
    /** The lease is valid. */
    HELD,
    /** The lease ended without being released. */
    LOST,
    /** The holder released the lease, or closing the client did. */
    RELEASED
}
