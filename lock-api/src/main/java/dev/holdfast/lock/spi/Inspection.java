package dev.holdfast.lock.spi;

import dev.holdfast.lock.LockStatus;
import java.util.List;
import java.util.Optional;

/** Optional capability of a {@link LockBackend}: reports the holder and waiters of a lock, and revokes it. */
public interface Inspection {
    /**
     * Returns the state of a lock without changing it. Of several readers, the one with the lowest token is the holder,
     * and the others are not waiters.
     *
     * @throws BackendException if the servers do not respond or refuse the request
     */
    LockStatus inspect(String name, long deadline) throws BackendException, InterruptedException;

    /** Lists the readers that hold a lock, in any order, each with the owner ID of its attempt. */
    default List<LockStatus.Holder> sharedHolders(String name, long deadline)
            throws BackendException, InterruptedException {
        return List.of();
    }

    /**
     * Lists the held locks of the namespace, in any order and not necessarily as of one instant. Where the server stores
     * only a hash of a long name, the status has the name {@code sha256:HEX}.
     *
     * @param deadline the deadline for the whole listing
     * @return empty if the backend cannot enumerate its locks
     */
    default Optional<List<LockStatus>> heldLocks(long deadline) throws BackendException, InterruptedException {
        return Optional.empty();
    }

    /**
     * Frees a lock if the given holder has it, as if that holder had released it, so that the next waiter gets it. The
     * former holder learns of the loss at its next renewal or check, which must not restore the lock. Other readers
     * keep the lock.
     *
     * @param holder the {@linkplain LockStatus.Holder#id owner ID} of the holder
     * @return true if this call freed the lock, false if the given holder did not have it
     * @throws BackendException with kind UNCLEAR if the lock may have been freed, or with kind REFUSED for a lease's ID
     *     if the backend reports IDs of its own instead
     */
    boolean revoke(String name, String holder, long deadline) throws BackendException, InterruptedException;

    /**
     * Lists the other locks that {@link #revoke} would free as a side effect, on a backend that can only end the
     * holder's whole session. Changes nothing.
     *
     * @return one line of text per lock, or a line that says why they cannot be listed; empty if no other lock is
     *     affected
     */
    default List<String> locksRevokedWith(String name, String holder, long deadline)
            throws BackendException, InterruptedException {
        return List.of();
    }
}
