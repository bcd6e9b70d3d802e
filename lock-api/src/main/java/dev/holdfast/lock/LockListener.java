package dev.holdfast.lock;

/**
 * Receives the lock events of a {@link LockClient}, for metrics, logging and auditing. Every method does nothing by
 * default. Register a listener with {@link LockClient#addListener}.
 *
 * <p><b>Events.</b> For each acquire call that begins while the listener is registered, it receives {@link #contended} at
 * most once, and then either {@link #failed} or {@link #acquired}. After {@code acquired} come {@link #elected} for a
 * leader, any number of {@link #renewed} and {@link #renewalFailed} events, and finally exactly one {@link #lost} or
 * {@link #released}. When two exclusive calls of one client get the same lock, the end of the first hold is delivered
 * before the second grant. A reentrant acquire produces no events, because it shares the outer hold. A grant that arrives
 * after the client was closed is reported as acquired and released.
 *
 * <p><b>Threads.</b> Events are delivered in the background, one at a time per listener. A listener may block without
 * delaying locks, renewals or other listeners, and its exceptions are logged. A listener that falls {@value
 * #MOST_BEHIND} events behind misses renewal events and all events of new calls until it catches up; this is logged.
 * {@link LockClient#close} waits for pending events, up to the close timeout.
 *
 * <p><b>Cost.</b> There is none without listeners. With a listener, each event allocates an object and passes it to
 * another thread.
 */
public interface LockListener {
    /** The backlog, in events, at which a listener starts to miss events. */
    int MOST_BEHIND = 10_000;

    /** Called when an acquire call starts to wait for another owner. */
    default void contended(LockEvent event) {}

    /** Called when the lock is granted. */
    default void acquired(LockEvent event) {}

    /** Called after {@link #acquired} if the lock is held for a term of an {@link Election}, which has no expected end. */
    default void elected(LockEvent event) {}

    /** Called when an acquire call ends without a lease. */
    default void failed(LockEvent event, Failure why) {}

    /** Called when the server confirms a renewal. */
    default void renewed(LockEvent event) {}

    /** Called when a renewal gets no response. The client retries while the lease is valid. */
    default void renewalFailed(LockEvent event, Throwable cause) {}

    /**
     * Called when the lease is lost. That includes a release that finds the lock gone, and closing the client under a
     * running body.
     */
    default void lost(LockEvent event, LeaseLoss loss) {}

    /** Called when the holder releases the lock or closing the client does. */
    default void released(LockEvent event, ReleaseOutcome outcome) {}

    /** The reason why an acquire call ended without a lease. */
    enum Failure {
        /** Other owners held the lock until the wait limit. */
        BUSY,
        /** The servers were unavailable; see {@link LockUnavailableException}. */
        UNAVAILABLE,
        /** A server refused the request or no longer meets the requirements; see {@link LockRefusedException}. */
        REFUSED,
        /** The thread was interrupted, or the future of an asynchronous call was cancelled or completed. */
        INTERRUPTED,
        /** The client was closed during the call. */
        CLOSED,
        /** Any other failure, which indicates a bug in this library or in the backend. */
        ERROR
    }

    /** The registration of a listener with a client. */
    interface Registration extends AutoCloseable {
        /**
         * Removes the listener. A delivery in progress completes, but no further event is delivered. This method is
         * idempotent and does not block.
         */
        @Override
        void close();
    }
}
