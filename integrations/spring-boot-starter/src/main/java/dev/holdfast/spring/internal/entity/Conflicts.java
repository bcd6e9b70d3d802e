package dev.holdfast.spring.internal.entity;

import dev.holdfast.lock.LockRequest;
import dev.holdfast.spring.internal.StarterLog;
import jakarta.persistence.OptimisticLockException;
import java.util.Set;
import org.hibernate.engine.spi.SessionImplementor;
import org.jspecify.annotations.Nullable;
import org.springframework.orm.jpa.JpaOptimisticLockingFailureException;

/**
 * Fails a session's transaction that has used a stale entity, and warns of a use that contention would fail.
 *
 * <p>A flush or commit throws JPA's exception, as for a version conflict, and Spring translates it. Spring would wrap
 * its own exception in one that reports a failure of the transaction system. Nothing translates the exception of a find,
 * so a find throws Spring's. The transaction cannot commit even if the application catches either.
 */
final class Conflicts {
    private static final String REMEDY = "Take the lock before the request or transaction first loads that entity";

    /**
     * A use of an entity that is older than the lock.
     *
     * @param change what differs in the database, or null if nothing does
     */
    record Use(String entityName, String lock, @Nullable String change) {}

    private final SessionImplementor session;
    private final Set<String> warned;

    Conflicts(SessionImplementor session, Set<String> warned) {
        this.session = session;
        this.warned = warned;
    }

    /** Throws at once for a stale entity, because a rollback cannot undo a call that the application bases on it. */
    void found(Use use) {
        if (isRefused(use)) {
            throw new JpaOptimisticLockingFailureException(conflict(use));
        }
    }

    void writing(Use use) {
        if (isRefused(use)) {
            throw conflict(use);
        }
    }

    private boolean isRefused(Use use) {
        if (use.change() == null) {
            warn(use);
            return false;
        }
        if (session.isTransactionInProgress()) {
            session.markForRollbackOnly();
        }
        return true;
    }

    private static OptimisticLockException conflict(Use use) {
        return new OptimisticLockException(
                describe(use) + ", and is stale: " + use.change() + " has changed in the database since. " + REMEDY);
    }

    private void warn(Use use) {
        if (warned.add(use.entityName())) {
            StarterLog.LOG.log(
                    System.Logger.Level.WARNING,
                    describe(use) + ", so the transaction will fail whenever the row has changed in between. " + REMEDY
                            + ". This warning is logged once per entity class");
        }
    }

    private static String describe(Use use) {
        return "An entity " + use.entityName() + " that is used under " + LockRequest.of(use.lock())
                + " was loaded before that lock";
    }
}
