package dev.holdfast.spring.internal.fence;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.jdbc.TransactionFence;
import dev.holdfast.spring.internal.method.LockedMethod;
import dev.holdfast.spring.internal.scope.CallOwner;
import dev.holdfast.spring.internal.scope.LockScope;
import dev.holdfast.spring.internal.scope.OpenTransaction;
import java.sql.Connection;
import java.time.Duration;
import org.jspecify.annotations.Nullable;

/**
 * The owner of a fenced lock, with its claim. Calls that reenter the lock share the owner, so a grant claims once. The
 * scope that claims is the outermost, and ends last.
 */
final class FencedOwner extends CallOwner {
    private sealed interface State {}

    /** No call has reached the claim. */
    private record Unclaimed() implements State {}

    /** The states in which a scope has tried to claim. */
    private sealed interface Attempt extends State {
        LockScope claimant();
    }

    private record Failed(LockScope claimant) implements Attempt {}

    /** The claim is committed, and protects any number of transactions. */
    private record Committed(LockScope claimant, TransactionFence fence) implements Attempt {}

    /** The claim is part of the caller's transaction. */
    private record InTransaction(LockScope claimant, TransactionFence fence, OpenTransaction caller)
            implements Attempt {}

    private final FencedDatabase database;
    private final String name;

    private State state = new Unclaimed();

    /** Lets the calls that share this owner and a transaction verify the claim only once. */
    private @Nullable OpenTransaction lastVerified;

    private @Nullable RowLock rowLock;

    FencedOwner(LockedMethod method, LockRequest request, FencedDatabase database) {
        super(method, request);
        this.database = database;
        this.name = request.name();
    }

    FencedDatabase database() {
        return database;
    }

    @Override
    protected void requireSafeUnderThreadsHold() {
        throw cannotReenterThreadsHold(
                "the fence would not cover the caller's reads. Take the lock first in a method with fenced = true");
    }

    /** Claims the fence, unless the scope reenters the lock. */
    void claim(LockScope scope, @Nullable OpenTransaction caller, Duration wait) {
        if (state instanceof Attempt earlier) {
            // If the lease was lost, the scope has a new grant, which must not hide that loss.
            earlier.claimant().lease(name).ensureHeld();
            var unused = fenceFor(earlier, caller);
            return;
        }
        // This state remains if the rest of the method throws.
        state = new Failed(scope);
        Lease lease = scope.lease(name);
        if (caller == null) {
            state = new Committed(
                    scope, TransactionFence.claim(scope.client(), lease, database.outsideTransactions(), wait));
        } else if (caller.isReadOnly() || caller.manager() == null) {
            throw refusal(
                    scope,
                    "the caller's transaction "
                            + (caller.isReadOnly() ? "is read-only" : "has a manager that is not a bean")
                            + ". Call the method outside that transaction");
        } else {
            Connection connection = database.transactionConnection();
            state = new InTransaction(
                    scope, TransactionFence.claimInTransaction(scope.client(), lease, connection, wait), caller);
        }
    }

    /** Verifies the claim in a transaction that is about to commit. */
    void verify(OpenTransaction transaction) {
        // A call that failed before it reached this claim has not run.
        if (state instanceof Attempt attempt && !transaction.equals(lastVerified)) {
            TransactionFence fence = fenceFor(attempt, transaction);
            if (rowLock == null || !rowLock.coversInnerTransactions()) {
                rowLock = new RowLock(transaction, database.transactionConnection());
            }
            fence.verify(rowLock.connection());
            lastVerified = transaction;
        }
    }

    /** Throws if a committed claim that has passed a check is gone now. */
    void verifyAgain() {
        if (lastVerified != null && state instanceof Committed committed) {
            committed.fence().inTransaction(connection -> {});
        }
    }

    /**
     * An uncommitted claim cannot protect a second transaction. If the first rolled back, the previous holder's claim
     * would return, and that holder could overwrite what the second had committed.
     */
    private TransactionFence fenceFor(Attempt attempt, @Nullable OpenTransaction transaction) {
        if (attempt instanceof Committed committed) {
            return committed.fence();
        }
        if (!(attempt instanceof InTransaction uncommitted)) {
            throw refusal(attempt.claimant(), "its claim has failed in this transaction. Retry the whole transaction");
        }
        if (!uncommitted.caller().equals(transaction)) {
            throw refusal(
                    attempt.claimant(),
                    "it was claimed inside a caller's transaction, and cannot protect another one, such as that"
                            + " of REQUIRES_NEW. Name this lock on the outermost transactional method");
        }
        return uncommitted.fence();
    }

    private IllegalStateException refusal(LockScope claimant, String problem) {
        return new IllegalStateException("Cannot use the fence of " + claimant.lease(name) + ": " + problem);
    }

    /** Deletes a committed claim. A claim in a transaction has ended with that transaction. */
    void scopeEnded(LockScope scope) {
        if (state instanceof Committed committed && committed.claimant().equals(scope)) {
            committed.fence().close();
        }
    }
}
