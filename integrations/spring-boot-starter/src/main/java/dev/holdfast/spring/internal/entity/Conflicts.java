package dev.holdfast.spring.internal.entity;

import dev.holdfast.lock.LockRequest;
import dev.holdfast.spring.internal.StarterLog;
import jakarta.persistence.OptimisticLockException;
import java.util.ArrayList;
import java.util.Collections;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import org.hibernate.engine.spi.SessionImplementor;
import org.hibernate.resource.transaction.spi.TransactionObserver;
import org.jspecify.annotations.Nullable;
import org.springframework.orm.jpa.JpaOptimisticLockingFailureException;

/**
 * Fails a session's transaction that has used a stale entity, and warns of a use that contention would fail.
 *
 * <p>A flush or commit throws JPA's exception, as for a version conflict, and Spring translates it. Spring would wrap
 * its own exception in one that reports a failure of the transaction system.
 */
final class Conflicts implements TransactionObserver {
    private static final String REMEDY = "Take the lock before the request or transaction first loads that entity";

    /**
     * A use of an entity that is older than the lock.
     *
     * @param change what differs in the database, or null if nothing does
     */
    record Use(String entityName, String lock, @Nullable String change) {}

    private final SessionImplementor session;
    private final Set<String> warned;

    /** The finds of the current transaction. */
    private final List<Use> finds = new ArrayList<>();

    private final IdentityHashMap<Object, List<Use>> findsByEntity = new IdentityHashMap<>();
    private final Set<Use> settled = Collections.newSetFromMap(new IdentityHashMap<>());

    Conflicts(SessionImplementor session, Set<String> warned) {
        this.session = session;
        this.warned = warned;
    }

    /**
     * Judges the find at the commit, because the application may go on to refresh the entity, or the result that refers
     * to it. Loading a new copy settles nothing, since that often follows a decision on the old one.
     */
    void found(Object result, Object entity, Use use) {
        if (session.isTransactionInProgress()) {
            finds.add(use);
            findsByEntity.computeIfAbsent(result, key -> new ArrayList<>()).add(use);
            findsByEntity.computeIfAbsent(entity, key -> new ArrayList<>()).add(use);
        } else if (use.change() == null) {
            warn(use);
        } else {
            throw new JpaOptimisticLockingFailureException(conflict(use));
        }
    }

    void refreshed(Object entity) {
        settled.addAll(Objects.requireNonNullElse(findsByEntity.remove(entity), List.of()));
    }

    /** Judges the use now. The transaction cannot commit even if the application catches the exception. */
    void used(Use use) {
        if (use.change() != null) {
            session.markForRollbackOnly();
            throw conflict(use);
        }
        warn(use);
    }

    @Override
    public void afterBegin() {}

    @Override
    public void beforeCompletion() {
        finds.stream().filter(use -> !settled.contains(use)).forEach(this::used);
    }

    @Override
    public void afterCompletion(boolean successful, boolean delayed) {
        finds.clear();
        findsByEntity.clear();
        settled.clear();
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
