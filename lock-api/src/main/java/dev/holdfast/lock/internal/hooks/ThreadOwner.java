package dev.holdfast.lock.internal.hooks;

import dev.holdfast.lock.LockRequest;
import org.jspecify.annotations.Nullable;

/**
 * An {@linkplain LockRequest#owner owner} that acts for a thread during part of its hold. The
 * Spring Boot starter uses it for a call whose work can outlast the thread's part, so that only code inside or around
 * the call shares the lock.
 */
@FunctionalInterface
public interface ThreadOwner {
    /**
     * Returns whether this owner and the thread's {@linkplain LockRequest#reentrant() reentrant} requests count as one
     * owner now. The client asks when one of the two requests a lock that the other holds. It can ask on any thread, and
     * under its own mutex, so this method must not block or call the client.
     *
     * @throws IllegalStateException to fail the request, if reentering is unsafe and waiting would never end
     */
    boolean actsFor(Thread thread);

    /**
     * Returns why the lock is still held if this owner's work has ended and only a transaction keeps its leases, or else
     * null. Any blocking request of that thread then takes the hold over. The client asks as for {@link #actsFor}.
     */
    default @Nullable String keptBecause() {
        return null;
    }

    /**
     * Runs before a blocking call returns a lease that begins an exclusive hold for this owner. If this method throws,
     * the call fails and holds nothing.
     */
    default void granted() {}
}
