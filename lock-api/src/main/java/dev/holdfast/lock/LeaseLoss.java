package dev.holdfast.lock;

import java.util.Objects;

/**
 * The reason why a lease was lost.
 *
 * @param cause the kind of loss
 * @param detail a human-readable description
 */
public record LeaseLoss(Cause cause, String detail) {
    /** The kinds of loss. */
    public enum Cause {
        /** The lease expired before a renewal was confirmed, or a fixed lease reached its end. */
        EXPIRED,
        /** {@link LockRequest#maxHold} was reached. */
        MAX_HOLD,
        /** The server, or {@linkplain Lease#reportLoss a resource}, reports that this acquisition no longer owns the lock. */
        REVOKED,
        /** The session or connection that held the lock has ended, or the client was closed. */
        SESSION_ENDED,
        /** The servers no longer provide the guarantees that were required when the client was opened. */
        GUARANTEES_LOWERED
    }

    /** Rejects null components. */
    public LeaseLoss {
        Objects.requireNonNull(cause, "cause");
        Objects.requireNonNull(detail, "detail");
    }
}
