package dev.holdfast.lock.internal.engine.state;

import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/** A caller that waits in the client for its turn to contend at the server. */
public final class Waiter implements Admission {
    /** Why the local wait ended. */
    public enum Signal {
        TURN,
        CLOSED
    }

    private final LockEntry entry;
    private final LockAttempt attempt;
    private final long deadline;
    private final CompletableFuture<Signal> signal = new CompletableFuture<>();
    /** Written before the signal completes, and read afterwards. */
    private @Nullable QueuePosition inherited;

    Waiter(LockEntry entry, LockAttempt attempt, long deadline) {
        this.entry = entry;
        this.attempt = attempt;
        this.deadline = deadline;
    }

    public LockEntry entry() {
        return entry;
    }

    public LockAttempt attempt() {
        return attempt;
    }

    /** Returns the end of the caller's wait. */
    public long deadline() {
        return deadline;
    }

    public CompletableFuture<Signal> signal() {
        return signal;
    }

    /** Wakes the waiter with its turn and, optionally, a position in the server's queue. */
    public void giveTurn(@Nullable QueuePosition position) {
        inherited = position;
        signal.complete(Signal.TURN);
    }

    /** Returns the position in the server's queue that came with the turn, or null. */
    public @Nullable QueuePosition inherited() {
        return inherited;
    }
}
