package dev.holdfast.spring.internal.transaction;

import dev.holdfast.spring.internal.OptionalLibraries;
import dev.holdfast.spring.internal.method.MethodLog;
import java.util.List;
import org.apache.ibatis.session.LocalCacheScope;
import org.mybatis.spring.SqlSessionHolder;
import org.springframework.transaction.support.TransactionSynchronizationManager;

/** Warns if a framework on the current thread would answer reads under a lock with data from before that lock. */
public final class StaleCaches {
    private static final String LOADED_ENTITIES =
            "the persistence context has entities that were loaded before the lock was acquired. JPA does not"
                    + " reload them, so changing one can overwrite the previous holder's update. Set"
                    + " spring.jpa.open-in-view=false, load entities only under the lock, or call"
                    + " EntityManager.refresh on them";
    private static final String OPEN_MYBATIS_SESSION =
            "the caller's transaction has used MyBatis before the lock was acquired. MyBatis answers a repeated query from"
                    + " its session cache, so the method can overwrite the previous holder's update. Set"
                    + " mybatis.configuration.local-cache-scope=statement, or take the lock before the transaction begins";

    private StaleCaches() {}

    /** Takes the resources of the transaction that the method is about to suspend, together with its MyBatis sessions. */
    public static void warn(MethodLog log, List<Object> suspended) {
        if (OptionalLibraries.HIBERNATE && PersistenceContexts.haveEntities(suspended)) {
            log.warnOnce(LOADED_ENTITIES);
        }
        if (OptionalLibraries.MYBATIS && suspended.isEmpty() && MyBatis.hasCachingSession()) {
            log.warnOnce(OPEN_MYBATIS_SESSION);
        }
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
