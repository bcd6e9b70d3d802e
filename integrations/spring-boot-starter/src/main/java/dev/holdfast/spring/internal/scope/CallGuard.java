package dev.holdfast.spring.internal.scope;

import dev.holdfast.lock.LockRequest;
import dev.holdfast.spring.internal.method.LockedMethod;
import java.time.Duration;
import org.jspecify.annotations.Nullable;

/**
 * Adds checks to one blocking call. The default methods add nothing.
 */
public interface CallGuard {
    CallGuard NONE = new CallGuard() {};

    /**
     * Returns the owner for one of the call's locks, before any of them is acquired.
     *
     * @param holder the scope that the call would reenter
     */
    default Object owner(LockedMethod method, LockRequest request, @Nullable LockScope holder) {
        return holder == null ? new CallOwner(method, request) : holder.owner(request.name());
    }

    /**
     * Announces a transaction that keeps the call's locks. Returns whether the guard has added a check to its commit that
     * rejects an overtaken holder.
     */
    default boolean transactionJoined(OpenTransaction transaction) {
        return false;
    }

    /** Runs under the locks, before the method. Returns false if the method is to be skipped. */
    default boolean admit(LockScope scope, Duration remainingWait) {
        return true;
    }

    /** Runs after the method has returned, and throws if the guard has not protected it. */
    default void methodReturned() {}

    /** Runs after the method or its commit has failed, and throws if a lost lease explains the failure. */
    default void methodFailed(RuntimeException failure) {}

    /** Runs after the method and its transactions have ended, and their locks have been released. */
    default void scopeEnded(LockScope scope) {}
}
