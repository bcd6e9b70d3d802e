package dev.holdfast.spring;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.jdbc.TransactionFence;
import java.time.Duration;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * The owner of a fenced lock, with its claim. Calls that reenter the lock share the owner, so a grant claims once. The
 * scope that claims is the outermost, and ends last.
 */
final class FencedOwner extends CallOwner {
    private final FencedDatabase database;
    private final String name;

    private @Nullable LockScope claimant;
    /** The caller's transaction, if the claim is part of it. */
    private @Nullable OpenTransaction claimedIn;
    /** Null until the claim has succeeded. */
    private @Nullable TransactionFence fence;

    FencedOwner(LockedMethod method, LockRequest request, FencedDatabase database) {
        super(method, request);
        this.database = database;
        this.name = request.name();
    }

    FencedDatabase database() {
        return database;
    }

    /** Claims the fence, unless the scope reenters the lock. */
    void claim(LockScope scope, @Nullable OpenTransaction caller, Duration wait) {
        if (claimant != null) {
            // If the lease was lost, the scope has a new grant, which must not hide that loss.
            claimant.lease(name).ensureHeld();
            var unused = fenceFor(caller);
            return;
        }
        claimant = scope;
        claimedIn = caller;
        Lease lease = scope.lease(name);
        if (caller == null) {
            fence = TransactionFence.claim(scope.client(), lease, database.outsideTransactions(), wait);
        } else if (caller.isReadOnly() || caller.manager() == null) {
            throw refusal("the caller's transaction "
                    + (caller.isReadOnly() ? "is read-only" : "has a manager that is not a bean")
                    + ". Call the method outside that transaction");
        } else {
            fence = TransactionFence.claimInTransaction(scope.client(), lease, database.transactionConnection(), wait);
        }
    }

    /** Verifies the claim in a transaction that is about to commit. */
    void verify(OpenTransaction transaction) {
        // A call that failed before it reached this claim has not run.
        if (claimant != null) {
            fenceFor(transaction).verify(database.transactionConnection());
        }
    }

    /**
     * An uncommitted claim cannot protect a second transaction. If the first rolled back, the previous holder's claim
     * would return, and that holder could overwrite what the second had committed.
     */
    private TransactionFence fenceFor(@Nullable OpenTransaction transaction) {
        if (fence == null) {
            throw refusal("its claim has failed in this transaction. Retry the whole transaction");
        }
        if (claimedIn != null && !claimedIn.equals(transaction)) {
            throw refusal("it was claimed inside a caller's transaction, and cannot protect another one, such as that"
                    + " of REQUIRES_NEW. Name this lock on the outermost transactional method");
        }
        return fence;
    }

    private IllegalStateException refusal(String problem) {
        return new IllegalStateException(
                "Cannot use the fence of " + Objects.requireNonNull(claimant).lease(name) + ": " + problem);
    }

    boolean isClaimedBy(LockScope scope) {
        return scope.equals(claimant);
    }

    void scopeEnded(LockScope scope) {
        if (fence != null && isClaimedBy(scope)) {
            fence.close();
        }
    }
}
