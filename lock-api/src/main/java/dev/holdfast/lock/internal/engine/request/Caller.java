package dev.holdfast.lock.internal.engine.request;

import dev.holdfast.lock.internal.event.EventSequencer;
import org.jspecify.annotations.Nullable;

/**
 * The acquire call on whose behalf a {@code LockAttempt} is made.
 *
 * @param owner the owner for reentrancy, or null if the call is not reentrant
 * @param thread the calling thread, or null if the call belongs to none
 * @param afterHold runs when the hold has ended and its release request has returned; must not block
 */
public record Caller(
        RequestSpec request,
        @Nullable Object owner,
        @Nullable Thread thread,
        EventSequencer events,
        @Nullable Runnable afterHold) {
    public boolean isCurrentThread() {
        return thread == Thread.currentThread();
    }
}
