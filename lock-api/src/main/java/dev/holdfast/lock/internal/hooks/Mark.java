package dev.holdfast.lock.internal.hooks;

import dev.holdfast.lock.LockRequest;

/**
 * The {@linkplain LockRequest#owner owner} of a lock that guards no work, and only records for its
 * {@linkplain LockRequest#holdAtLeast minimum hold time} that work has begun. The Spring Boot starter marks a job's ticks
 * with it.
 *
 * <p>The minimum hold time applies only after {@link #keep}, and may exceed the backend's longest lease. Listeners see only
 * a request that fails, as a request for the work's own lock. A closing client leaves the mark to the server for as long as
 * the backend allows, without a warning. This class is thread-safe.
 */
public final class Mark {
    private final String lockName;
    private volatile boolean kept;

    /** Creates the owner of one mark for work under the named lock. */
    public Mark(String lockName) {
        this.lockName = lockName;
    }

    /** Returns the name of the work's own lock. */
    public String lockName() {
        return lockName;
    }

    /** Records that the work begins. A release before this call frees the mark at once. */
    public void keep() {
        kept = true;
    }

    /** Returns whether {@link #keep} was called. */
    public boolean isKept() {
        return kept;
    }
}
