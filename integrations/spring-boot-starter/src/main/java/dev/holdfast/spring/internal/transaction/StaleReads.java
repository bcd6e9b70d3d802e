package dev.holdfast.spring.internal.transaction;

import dev.holdfast.spring.internal.OptionalLibraries;
import dev.holdfast.spring.internal.method.MethodLog;
import dev.holdfast.spring.internal.scope.LockScope;
import dev.holdfast.spring.internal.scope.OpenTransaction;
import java.sql.Connection;
import java.sql.SQLException;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.apache.ibatis.session.LocalCacheScope;
import org.jspecify.annotations.Nullable;
import org.mybatis.spring.SqlSessionHolder;
import org.springframework.jdbc.datasource.ConnectionHolder;
import org.springframework.transaction.TransactionManager;
import org.springframework.transaction.support.TransactionSynchronizationManager;

/**
 * Warns if the database or a framework on the current thread would answer reads under a lock with data from before that
 * lock. Naming the lock on the outermost method works at every isolation level.
 */
public final class StaleReads {
    private static final String LOCK_OUTERMOST = "Name this lock on the outermost transactional method";
    private static final String SNAPSHOT =
            "the call joins a transaction at REPEATABLE READ. If that transaction has read anything, the method sees"
                    + " the data from before the lock, and can lose updates, even with a fence. " + LOCK_OUTERMOST
                    + ". If that method cannot name it, as in Spring Batch, run the transaction at READ COMMITTED";
    private static final String SESSION_SNAPSHOT =
            "an open JPA session has kept a connection at REPEATABLE READ without auto-commit. If it has made a query outside"
                    + " a transaction, the method sees the data from before the lock, and can lose updates. Set"
                    + " spring.jpa.open-in-view=false";
    private static final String LOADED_ENTITIES =
            "the persistence context has entities that were loaded before the lock was acquired. JPA does not"
                    + " reload them, so changing one can overwrite the previous holder's update. " + LOCK_OUTERMOST
                    + ", pass it IDs instead of entities, and set spring.jpa.open-in-view=false";
    private static final String OPEN_MYBATIS_SESSION =
            "the caller's transaction has used MyBatis before the lock was acquired. MyBatis answers a repeated query from"
                    + " its session cache, so the method can overwrite the previous holder's update. " + LOCK_OUTERMOST;

    /** The manager is null for a session without a transaction. */
    private record DefaultLevel(MethodLog method, @Nullable TransactionManager manager) {}

    /** The default isolation levels that have been read. Most drivers send a query to find one. */
    private final Set<DefaultLevel> checked = ConcurrentHashMap.newKeySet();

    /** Takes the resources of the transaction that the method is about to suspend, together with its MyBatis sessions. */
    public void warnOfCaches(MethodLog log, List<Object> suspended) {
        if (OptionalLibraries.HIBERNATE && PersistenceContexts.haveEntities(suspended)) {
            log.warnOfStaleReads(LOADED_ENTITIES);
        }
        if (OptionalLibraries.MYBATIS && suspended.isEmpty() && MyBatis.hasCachingSession()) {
            log.warnOfStaleReads(OPEN_MYBATIS_SESSION);
        }
    }

    /** Warns if the call joins a database transaction at REPEATABLE READ. */
    public void warnOfSnapshots(MethodLog log, LockScope scope) {
        for (OpenTransaction transaction : OpenTransaction.active()) {
            if (!OptionalLibraries.JDBC || !transaction.keeps(scope)) {
                continue;
            }
            Integer declared = transaction.declaredIsolation();
            if (declared == null) {
                checkOnce(new DefaultLevel(log, transaction.manager()), connectionOf(transaction), SNAPSHOT);
            } else if (declared == Connection.TRANSACTION_REPEATABLE_READ) {
                log.warnOfStaleReads(SNAPSHOT);
            }
        }
        if (OptionalLibraries.HIBERNATE && !TransactionSynchronizationManager.isActualTransactionActive()) {
            for (Object resource :
                    TransactionSynchronizationManager.getResourceMap().values()) {
                checkOnce(new DefaultLevel(log, null), PersistenceContexts.heldConnection(resource), SESSION_SNAPSHOT);
            }
        }
    }

    private void checkOnce(DefaultLevel level, @Nullable Connection connection, String warning) {
        if (connection == null || checked.contains(level)) {
            return;
        }
        try {
            if (!connection.getAutoCommit()
                    && connection.getTransactionIsolation() == Connection.TRANSACTION_REPEATABLE_READ) {
                level.method().warnOfStaleReads(warning);
            }
            checked.add(level);
        } catch (SQLException brokenTransaction) {
            // The transaction's next statement reports the failure, and the next call repeats the check.
        }
    }

    private static @Nullable Connection connectionOf(OpenTransaction transaction) {
        if (transaction.resource() instanceof ConnectionHolder holder) {
            return holder.getConnection();
        }
        return OptionalLibraries.JPA ? PersistenceContexts.connectionOf(transaction) : null;
    }

    /** Loaded only if MyBatis is present. */
    private static final class MyBatis {
        /** A transaction opens its session at the first statement. The session does not tell what it has cached. */
        static boolean hasCachingSession() {
            return TransactionSynchronizationManager.getResourceMap().values().stream()
                    .anyMatch(resource -> resource instanceof SqlSessionHolder holder
                            && holder.getSqlSession().getConfiguration().getLocalCacheScope()
                                    == LocalCacheScope.SESSION);
        }
    }
}
