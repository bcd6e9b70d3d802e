package dev.holdfast.lock.spi;

import dev.holdfast.lock.LeaseLoss;
import java.time.Duration;

/** One acquisition of a lock, as passed to a backend. Only lock-api implements this interface. */
public interface AcquireAttempt {
    /** Returns the lock name: well-formed text of 1 to 1,024 UTF-8 bytes. */
    String name();

    /**
     * Returns the owner ID, which is unguessable and unique to this acquisition. It has at most 64 characters from
     * {@code A-Z a-z 0-9 _ - .}.
     */
    String id();

    /** Returns the lease duration to request, which is at least the result of {@link LockBackend#effectiveLease}. */
    Duration lease();

    /**
     * Returns the {@code holdAtLeast} time of the current request, or zero. A backend whose server expires leases must
     * make the lease last at least this long from the grant. The value can change while the attempt is queued, because
     * another caller may inherit the queue position.
     */
    default Duration minimumHold() {
        return Duration.ZERO;
    }

    /**
     * Returns whether the client will renew the lease. The first renewal is due at most a third of the lease after {@link
     * AcquireResult.Granted#confirmedAt()}, so such a grant may rest on a confirmation that is up to that old. The value
     * can change while the attempt is queued, like {@link #minimumHold()}.
     */
    default boolean renewed() {
        return false;
    }

    /**
     * Returns whether the lock is requested in shared mode, which happens only if the backend's effective guarantees
     * claim {@code sharedLocks}. The value does not change.
     *
     * <p>Each reader has its own lease and token. A writer that waits on the server holds back later readers, also those
     * of its own client and those that do not wait. A client has up to 16 waiting readers of one lock at a time, and
     * no waiting writer beside them unless {@link LockBackend#contendersPerName()} is above 1. {@link HandOver} and
     * {@link QueueNext} never involve a reader.
     */
    default boolean shared() {
        return false;
    }

    /**
     * Returns whether the caller will wait for a busy lock. If so, the backend may join the server's queue or register
     * for a release notification.
     */
    boolean mayQueue();

    /**
     * Registers an action that unblocks the backend when the caller cancels. The action may run on any thread, must not
     * block, and runs immediately if the caller has already cancelled. It replaces any earlier action.
     */
    void onCancel(Runnable action);

    /**
     * Reports that {@link LockBackend#acquire} has repeated a request whose outcome is unknown. Whatever that method
     * returns, the client then undoes the first request in case it arrives late (rule X3).
     */
    default void resent() {}

    /**
     * Reports that the lock of this acquisition was lost, for example because its session expired or its connection
     * closed. This method is thread-safe and idempotent, does not block, and has no effect after the release.
     */
    void lost(LeaseLoss.Cause cause, String detail);
}
