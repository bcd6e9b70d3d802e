package dev.holdfast.lock.internal.hooks;

import dev.holdfast.lock.internal.Names;
import java.util.List;
import java.util.function.BooleanSupplier;

/** A keeper that keeps nothing, and instead refuses each new exclusive lock that a transaction would outlast. */
public final class TransactionRefusal implements HoldKeeper {
    private final BooleanSupplier inTransaction;

    /** @param inTransaction returns whether the current thread has an active transaction that no test has begun */
    public TransactionRefusal(BooleanSupplier inTransaction) {
        this.inTransaction = inTransaction;
    }

    @Override
    public void granted(List<Offer> holds) {
        if (!holds.isEmpty() && inTransaction.getAsBoolean()) {
            throw new IllegalStateException(
                    "Cannot acquire lock " + Names.quoted(holds.get(0).name())
                            + " inside a transaction, because the next holder could read before that transaction commits."
                            + " Take the lock before the transaction begins");
        }
    }

    @Override
    public boolean wouldKeep(String name) {
        return false;
    }

    @Override
    public void offer(Offer hold) {}
}
