package dev.holdfast.spring.internal.transaction;

import dev.holdfast.spring.internal.OptionalLibraries;
import dev.holdfast.spring.internal.entity.CacheBypass;
import dev.holdfast.spring.internal.entity.StaleEntities;
import dev.holdfast.spring.internal.scope.OpenTransaction;
import java.util.List;
import java.util.function.BooleanSupplier;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;
import org.mybatis.spring.SqlSessionHolder;
import org.springframework.transaction.support.TransactionSynchronizationManager;

/** Keeps the reads under a new exclusive lock from returning data that is older than the lock. Thread-safe. */
public final class StaleReads {
    private final Predicate<String> ignored;
    private final @Nullable Snapshots snapshots = OptionalLibraries.JDBC ? new Snapshots() : null;

    /** Takes the test for the lock names of {@code holdfast.transactions.ignore}. */
    public StaleReads(Predicate<String> ignored) {
        this.ignored = ignored;
    }

    public boolean guardsData(String lock) {
        return !ignored.test(lock);
    }

    /** Throws if one of the transactions that are about to keep the lock may read from a snapshot that is older. */
    public void requireNoSnapshot(String lock, List<OpenTransaction> transactions) {
        if (snapshots != null) {
            snapshots.requireNone(lock, transactions);
        }
    }

    /** Decides whether the session of a new transaction may read the second-level cache. */
    static void transactionBegun(OpenTransaction transaction) {
        if (OptionalLibraries.HIBERNATE) {
            CacheBypass.adjustResource(transaction.resource());
        }
    }

    /**
     * Makes the thread's MyBatis and Hibernate sessions treat their loaded data, and the second-level cache, as older than
     * the lock.
     *
     * @param suspended the resources of the transaction that the locked method is about to suspend
     * @param underLock tells whether the application or a transaction still holds the lock
     */
    public void distrustSessions(String lock, List<Object> suspended, BooleanSupplier underLock) {
        if (OptionalLibraries.HIBERNATE) {
            CacheBypass.locked(underLock);
        }
        for (Object resource :
                List.copyOf(TransactionSynchronizationManager.getResourceMap().values())) {
            if (OptionalLibraries.MYBATIS && resource instanceof SqlSessionHolder holder) {
                holder.getSqlSession().clearCache();
            } else if (OptionalLibraries.HIBERNATE && !suspended.contains(resource)) {
                CacheBypass.adjustResource(resource);
                StaleEntities.watch(resource, lock, underLock);
            }
        }
    }
}
