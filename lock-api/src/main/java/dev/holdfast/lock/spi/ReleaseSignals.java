package dev.holdfast.lock.spi;

/**
 * Optional capability of a {@link LockBackend}: notifies waiters that a lock may be free. Notifications are hints, so a
 * lost one delays a waiter but never affects safety.
 */
public interface ReleaseSignals {
    /**
     * Subscribes to the releases of a lock. Only releases after this method returns are certain to be reported, so the
     * client retries once before it waits. Two subscriptions of one client to the same lock can overlap, so closing one
     * must not end the other.
     *
     * <p>A backend may notify just one client of a release. That client must have had a {@linkplain
     * AcquireAttempt#mayQueue() waiting} attempt rejected as busy, and no notification since.
     *
     * @param mayBeFree called for each notification, and whenever notifications may have been missed; it may be called
     *     on any thread and does not block
     */
    Subscription subscribe(String name, Runnable mayBeFree, long deadline)
            throws BackendException, InterruptedException;

    /** A subscription to the releases of one lock. */
    interface Subscription {
        /** Ends the subscription without blocking. */
        void close();
    }
}
