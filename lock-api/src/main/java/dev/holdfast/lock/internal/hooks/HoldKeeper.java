package dev.holdfast.lock.internal.hooks;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockListener;
import dev.holdfast.lock.LockRequest;
import java.util.List;

/**
 * A listener that lets a thread's transactions keep the exclusive locks of its blocking calls. A
 * client has at most one keeper, which receives no other events.
 *
 * <p>The keeper does not see readers, semaphores with several permits, the requests of a {@link ThreadOwner}, or those
 * with {@link LockRequest#ignoreTransactions()}.
 */
public interface HoldKeeper extends LockListener {
    /** The hold of one lease. It does not keep that lease reachable. */
    interface Offer {
        /** Returns the name of the lock. */
        String name();

        /** Returns the hold's {@linkplain Lease#id() owner ID}. */
        String id();

        /** Returns whether the lease has begun the hold, and is not released yet. */
        boolean isNew();

        /** Returns whether the current thread is inside the lease's body or {@code Lock} view. */
        boolean coversCurrentThread();

        /**
         * Returns whether the current thread has acquired the lease outside a body or view, and still holds it. A fixed
         * lease does not count, nor does one with a loss listener.
         */
        boolean isPlainLeaseOfCurrentThread();

        /** Returns whether the lease is released, and did not just reenter the lock under other work. */
        boolean hasEndedWork();

        /** Returns whether the hold was released, by its last lease or at the limit of {@link Lease#closeWithin}. */
        boolean isReleased();

        /** Returns the lease, in order to check it. Only the application may release it. */
        Lease lease();

        /**
         * Returns a further lease of the hold for the current thread. While only such leases remain, that thread's next
         * blocking request takes the hold over.
         *
         * @param reason a sentence for the timeouts of other callers, which says why the lock is still held
         */
        Lease keep(String reason);
    }

    /** Returns whether a transaction of the current thread would keep this lock. */
    boolean wouldKeep(String name);

    /** Runs before a call returns, with its new holds. If this method throws, the call fails and holds nothing. */
    void granted(List<Offer> holds);

    /** Offers a hold: on the acquiring thread before the call returns, and again on the thread that releases its lease. */
    void offer(Offer hold);
}
