package dev.holdfast.lock;

/**
 * Thrown when a lease is no longer held, or will not be held for long enough. {@link Lease#ensureHeld()} and
 * {@link Lease#checkpoint} throw it, and so do {@link LockClient#run} and {@link LockClient#call} if the lease was lost
 * while the body ran.
 */
public final class LeaseLostException extends LockException {
    private static final long serialVersionUID = 2L;

    private enum Outcome {
        UNKNOWN,
        ROLLED_BACK,
        COMMITTED
    }

    private final Outcome outcome;

    /** Creates an exception with this message. */
    public LeaseLostException(String message) {
        super(message, null);
        outcome = Outcome.UNKNOWN;
    }

    private LeaseLostException(String message, LeaseLostException loss, Outcome outcome) {
        super(message, loss);
        this.outcome = outcome;
    }

    /**
     * Returns true only if a retry is known to repeat no transaction: the call's transaction has rolled back, and none has
     * committed under the lock. Work outside of transactions is not undone.
     *
     * <p>Only code that observes the transactions can know this, such as the Spring Boot starter and
     * {@code TransactionFence.inTransaction}. Exceptions from {@link Lease} and {@link LockClient} return false.
     */
    public boolean isRolledBack() {
        return outcome == Outcome.ROLLED_BACK;
    }

    /** For integrations only: returns the same loss as rolled back, unless {@link #asCommitted()} has marked it. */
    public LeaseLostException asRolledBack() {
        return outcome == Outcome.UNKNOWN
                ? new LeaseLostException(String.valueOf(getMessage()), this, Outcome.ROLLED_BACK)
                : this;
    }

    /** For integrations only: returns the same loss with the note that earlier work may have been committed. */
    public LeaseLostException asCommitted() {
        return outcome == Outcome.COMMITTED
                ? this
                : new LeaseLostException(
                        getMessage() + ". Earlier work was already committed, so a retry would repeat it",
                        this,
                        Outcome.COMMITTED);
    }
}
