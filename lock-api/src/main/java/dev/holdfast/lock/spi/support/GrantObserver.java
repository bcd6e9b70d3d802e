package dev.holdfast.lock.spi.support;

import dev.holdfast.lock.LockListener;
import java.util.function.BooleanSupplier;

/**
 * For integrations only: a listener that the client calls on the acquiring thread, and that receives no other events.
 * The Spring Boot starter uses it to find a lock that is released before its caller's transaction commits.
 */
@FunctionalInterface
public interface GrantObserver extends LockListener {
    /**
     * Reports that a blocking call has been granted an exclusive lock. The client does not report reentries, permits,
     * requests with a minimum hold time, or those of a {@link ThreadOwner}. This method must not block or call the
     * client. If it throws, the acquire call fails and holds nothing.
     *
     * @param released tells whether the application has released all leases of this hold; false after a loss, and if
     *     the call has failed and given the lock back
     */
    void granted(String name, BooleanSupplier released);
}
