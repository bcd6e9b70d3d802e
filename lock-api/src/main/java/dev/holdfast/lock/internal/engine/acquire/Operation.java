package dev.holdfast.lock.internal.engine.acquire;

import dev.holdfast.lock.Lease;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/**
 * An effort to get a lease, divided into steps. A blocking call runs the steps on the caller's thread, and an
 * {@code AsyncCall} runs them on pools and waits without a thread. One thread at a time uses an operation.
 */
public interface Operation {
    /** What a step may block on. */
    enum Step {
        /** Nothing. */
        LOCAL,
        /** Requests, which have deadlines. */
        REQUEST,
        /** A position in the server's queue, for as long as the call waits. */
        SERVER_QUEUE
    }

    /** A wait between two steps, until the signal completes or the deadline passes. Closing the client signals it. */
    record Pause(CompletableFuture<?> signal, long deadline) {}

    /** Returns the kind of the next step, or null if the operation is done. */
    @Nullable
    Step next();

    /** Runs the next step. Returns the pause that must follow it, if any. */
    @Nullable
    Pause step() throws InterruptedException;

    /** Returns the lease of an operation that is done, or null if the lock stayed busy. */
    @Nullable
    Lease lease();

    /** Returns whether a wait that ends now counts as busy, because a recent request found the lock so (rule X1). */
    boolean wasBusy();

    /** Leaves the client's own queue. Returns whether {@link #end} will then not block. */
    boolean leaveLocally();

    /** Gives back everything except the lease. Must be called last, after any step. Never throws. */
    void end();
}
