package dev.holdfast.lock.tck.internal.trial;

import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.Scope;
import dev.holdfast.lock.tck.internal.fixture.CheckContext;
import dev.holdfast.lock.tck.process.History;

/** A lock holder that a check can crash or pause. It is a separate process if the backend allows that. */
public interface Victim {
    /** Acquires the lock with the short lease, and returns its token, or 0 if the backend has no tokens. */
    long acquire(LockRequest request) throws Exception;

    /** Returns an instant until which the lease is certain to be valid. */
    long validUntil() throws Exception;

    /** Crashes the holder and returns a description of the fault. */
    String crash() throws Exception;

    String pause() throws Exception;

    void resume() throws Exception;

    boolean believesItHolds() throws Exception;

    static Victim of(CheckContext ctx) throws Exception {
        return ctx.clock().isVirtual() || ctx.effective().scope() == Scope.PROCESS
                ? new PartitionedVictim(ctx)
                : new ProcessVictim(ctx, Processes.start(ctx, "P", new History()));
    }
}
