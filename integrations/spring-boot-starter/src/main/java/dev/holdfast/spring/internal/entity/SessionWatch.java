package dev.holdfast.spring.internal.entity;

import dev.holdfast.spring.internal.entity.Conflicts.Use;
import java.util.ArrayDeque;
import java.util.Collection;
import java.util.Deque;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.BooleanSupplier;
import org.hibernate.Hibernate;
import org.hibernate.collection.spi.PersistentCollection;
import org.hibernate.engine.spi.EntityEntry;
import org.hibernate.engine.spi.PersistenceContext;
import org.hibernate.engine.spi.SessionImplementor;
import org.hibernate.type.Type;
import org.jspecify.annotations.Nullable;

/**
 * Checks those entities of one session that are older than a held lock, when they are used.
 *
 * <p>The locks are numbered, and an entity records the newest lock under which it was current. A new lock therefore
 * makes all entities old without visiting any. Only the session's thread uses this class.
 */
final class SessionWatch {
    /** Spreads the cost of forgetting detached entities over many loads. */
    private static final int DETACHED_SLACK = 1000;

    private record Lock(String name, long number, BooleanSupplier held) {}

    private final SessionImplementor session;
    private final PersistenceContext context;
    private final Conflicts conflicts;

    /** Newest first. */
    private final Deque<Lock> locks = new ArrayDeque<>();

    private final IdentityHashMap<Object, Long> currentUnder = new IdentityHashMap<>();
    private long lockCount;

    SessionWatch(SessionImplementor session, Conflicts conflicts) {
        this.session = session;
        this.context = session.getPersistenceContextInternal();
        this.conflicts = conflicts;
    }

    void locked(String name, BooleanSupplier held) {
        dropReleasedLocks();
        locks.push(new Lock(name, ++lockCount, held));
    }

    /** Notes that the entity has been loaded, refreshed or inserted. */
    void current(Object entity) {
        conflicts.refreshed(entity);
        if (currentUnder.size() > 2 * context.getNumberOfManagedEntities() + DETACHED_SLACK) {
            currentUnder.keySet().removeIf(each -> context.getEntry(each) == null);
        }
        currentUnder.put(entity, lockCount);
    }

    /** Checks the result of a find or query, and the loaded entities that it refers to directly. Ignores other values. */
    void found(@Nullable Object result) {
        Object entity = loaded(result);
        EntityEntry entry = entity == null ? null : context.getEntry(entity);
        if (entity == null || entry == null) {
            return;
        }
        check(entity, entity);
        Object[] state = StoredRow.loadedState(entity, entry);
        Type[] types = entry.getPersister().getPropertyTypes();
        for (int i = 0; i < state.length; i++) {
            if (types[i].isAssociationType()) {
                for (Object value : elements(state[i])) {
                    Object referenced = loaded(value);
                    if (referenced != null) {
                        check(entity, referenced);
                    }
                }
            }
        }
    }

    /** Returns the elements of a loaded collection, or else the value itself. */
    private static Collection<?> elements(@Nullable Object value) {
        if (value == null || !Hibernate.isInitialized(value)) {
            return List.of();
        }
        if (value instanceof Map<?, ?> map) {
            return map.values();
        }
        return value instanceof Collection<?> collection ? collection : List.of(value);
    }

    private void check(Object result, Object entity) {
        Lock lock = lockNewerThan(entity);
        if (lock != null) {
            String change = new StoredRow(session, entity).changeForFind();
            if (change == null) {
                currentUnder.put(entity, lockCount);
            }
            conflicts.found(result, entity, use(entity, lock, change));
        }
    }

    /** Checks the entity before an update to this state, or before a delete if the state is null. */
    void writing(@Nullable Object entity, Object @Nullable [] state) {
        Lock lock = lockNewerThan(entity);
        if (entity != null && lock != null) {
            conflicts.used(use(entity, lock, new StoredRow(session, entity).changeForWrite(state)));
        }
    }

    void writingElements(@Nullable Object owner, @Nullable PersistentCollection<?> collection) {
        Lock lock = lockNewerThan(owner);
        StoredElements elements = lock == null ? null : StoredElements.of(session, collection);
        if (owner != null && lock != null && elements != null && elements.haveOwnTable()) {
            conflicts.used(use(owner, lock, elements.differ() ? elements.attribute() : null));
        }
    }

    private Use use(Object entity, Lock lock, @Nullable String change) {
        return new Use(context.getEntry(entity).getEntityName(), lock.name(), change);
    }

    /** Returns a held lock that was taken after the entity's row was read, or null if there is none. */
    private @Nullable Lock lockNewerThan(@Nullable Object entity) {
        dropReleasedLocks();
        Lock newest = locks.peek();
        if (entity == null || newest == null || currentUnder.getOrDefault(entity, 0L) >= newest.number()) {
            return null;
        }
        EntityEntry entry = context.getEntry(entity);
        return entry != null && entry.isExistsInDatabase() ? newest : null;
    }

    private void dropReleasedLocks() {
        while (!locks.isEmpty() && !locks.getFirst().held().getAsBoolean()) {
            locks.pop();
        }
    }

    /** Returns the object behind a proxy, or null if that would load it. */
    private static @Nullable Object loaded(@Nullable Object value) {
        return value != null && Hibernate.isInitialized(value) ? Hibernate.unproxy(value) : null;
    }
}
