package dev.holdfast.lock;

/**
 * Thrown when a lease is no longer held, or will not be held for long enough. {@link Lease#ensureHeld()} and
 * {@link Lease#checkpoint} throw it, and so do {@link LockClient#run} and {@link LockClient#call} if the lease was lost
 * while the body ran.
 */
public final class LeaseLostException extends LockException {
    private static final long serialVersionUID = 1L;

    private final boolean committed;

    /** Creates an exception with this message. */
    public LeaseLostException(String message) {
        super(message, null);
        committed = false;
    }

    private LeaseLostException(LeaseLostException loss) {
        super(loss.getMessage() + ". Work under the lock was already committed, so a retry would repeat it", loss);
        committed = true;
    }

    /**
     * Returns whether work under the lock was committed, so that a retry would repeat it. Only code that observes the
     * transactions can know this, such as the Spring Boot starter's {@code @DistributedLock}. Exceptions from
     * {@link Lease} and {@link LockClient} always return false, <b>even though {@link LockClient#run} and {@link
     * LockClient#call} throw after their body has finished</b>. For those exceptions, false does not make a retry safe.
     */
    public boolean isCommitted() {
        return committed;
    }

    /** For integrations only: returns an exception for the same loss whose {@link #isCommitted()} is true. */
    public LeaseLostException asCommitted() {
        return committed ? this : new LeaseLostException(this);
    }
}
