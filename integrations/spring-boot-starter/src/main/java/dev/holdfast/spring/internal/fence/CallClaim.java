package dev.holdfast.spring.internal.fence;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.jdbc.TransactionFence;
import dev.holdfast.lock.jdbc.internal.GroupFences;
import dev.holdfast.spring.internal.scope.LockScope;
import dev.holdfast.spring.internal.scope.OpenTransaction;
import java.time.Duration;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** The claim of all locks that one call has taken first. The scope that claims is the outermost, and ends last. */
final class CallClaim {
    private final FencedDatabase database;
    private final LockScope claimant;
    private final List<Lease> leases;

    /** The transaction that the claim is part of. Without one, the claim is committed and protects any number. */
    private final @Nullable OpenTransaction caller;

    /** Stays null if the claim fails. */
    private @Nullable TransactionFence fence;

    /** Lets the calls that share this claim and a transaction verify it only once. */
    private @Nullable OpenTransaction lastVerified;

    private @Nullable RowLock rowLock;

    CallClaim(FencedDatabase database, LockScope claimant, List<Lease> leases, @Nullable OpenTransaction caller) {
        this.database = database;
        this.claimant = claimant;
        this.leases = leases;
        this.caller = caller;
    }

    void write(Duration wait) {
        if (caller == null) {
            fence = GroupFences.claim(claimant.client(), leases, database.outsideTransactions(), wait);
        } else if (caller.isReadOnly() || caller.manager() == null) {
            throw refusal(
                    leases.get(0),
                    "the caller's transaction "
                            + (caller.isReadOnly() ? "is read-only" : "has a manager that is not a bean")
                            + ". Call the method outside that transaction");
        } else {
            fence = GroupFences.claimInTransaction(claimant.client(), leases, database.transactionConnection(), wait);
        }
    }

    /** Throws unless the claim protects a later call that reenters one of its locks. */
    void reenter(String name, @Nullable OpenTransaction transaction) {
        Lease lease = claimant.lease(name);
        // If the lease was lost, the later call has a new grant, which must not hide that loss.
        lease.ensureHeld();
        var unused = fenceFor(lease, transaction);
    }

    /** Verifies the claim in a transaction that is about to commit. */
    void verify(OpenTransaction transaction) {
        if (!transaction.equals(lastVerified)) {
            TransactionFence usable = fenceFor(leases.get(0), transaction);
            if (rowLock == null || !rowLock.coversInnerTransactions()) {
                rowLock = new RowLock(transaction, database.transactionConnection());
            }
            usable.verify(rowLock.connection());
            lastVerified = transaction;
        }
    }

    /** Throws if a committed claim that has passed a check is gone now. */
    void verifyAgain() {
        if (lastVerified != null && fence != null && caller == null) {
            fence.inTransaction(connection -> {});
        }
    }

    /**
     * An uncommitted claim cannot protect a second transaction. If the first rolled back, the previous holder's claim
     * would return, and that holder could overwrite what the second had committed.
     */
    private TransactionFence fenceFor(Lease lease, @Nullable OpenTransaction transaction) {
        if (fence == null) {
            throw refusal(lease, "its claim has failed in this transaction. Retry the whole transaction");
        }
        if (caller != null && !caller.equals(transaction)) {
            throw refusal(
                    lease,
                    "it was claimed inside a caller's transaction, and cannot protect another one, such as that"
                            + " of REQUIRES_NEW. Name this lock on the outermost transactional method");
        }
        return fence;
    }

    private static IllegalStateException refusal(Lease lease, String problem) {
        return new IllegalStateException("Cannot use the fence of " + lease + ": " + problem);
    }

    /** Deletes a committed claim. A claim in a transaction has ended with that transaction. */
    void scopeEnded(LockScope scope) {
        if (fence != null && caller == null && claimant.equals(scope)) {
            fence.close();
        }
    }
}
