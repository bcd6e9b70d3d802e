package dev.holdfast.spring.internal.entity;

import dev.holdfast.spring.internal.entity.Conflicts.Use;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.Deque;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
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

    /** The deleted entities that have been compared under the newest lock. */
    private final Set<Object> deletesChecked = identitySet();

    SessionWatch(SessionImplementor session, Conflicts conflicts) {
        this.session = session;
        this.context = session.getPersistenceContextInternal();
        this.conflicts = conflicts;
    }

    void locked(String name, BooleanSupplier held) {
        dropReleasedLocks();
        deletesChecked.clear();
        locks.push(new Lock(name, ++lockCount, held));
    }

    /** Notes that the entity has been loaded, refreshed or inserted. */
    void current(Object entity) {
        if (currentUnder.size() > 2 * context.getNumberOfManagedEntities() + DETACHED_SLACK) {
            currentUnder.keySet().removeIf(each -> context.getEntry(each) == null);
        }
        currentUnder.put(entity, lockCount);
    }

    /** Checks the results of a find or query, and the loaded entities that they refer to directly. Ignores other values. */
    void found(List<?> results) {
        Lock lock = newestLock();
        if (lock == null) {
            return;
        }
        Set<Object> seen = identitySet();
        List<Object> old = results.stream()
                .flatMap(result -> withReferenced(result).stream())
                .filter(entity -> isOlder(entity, lock) && seen.add(entity))
                .toList();
        List<StoredRow> rows =
                old.stream().map(entity -> StoredRow.forFind(session, entity)).toList();
        RowQuery.runTogether(
                rows.stream().flatMap(row -> row.queries().stream()).toList());
        // All are compared before the first is refused, so that one retry finds none of them in the cache.
        List<Use> uses = new ArrayList<>();
        for (int i = 0; i < old.size(); i++) {
            String change = rows.get(i).change();
            if (change == null) {
                currentUnder.put(old.get(i), lockCount);
            }
            uses.add(use(old.get(i), lock, change));
        }
        uses.forEach(conflicts::found);
    }

    private List<Object> withReferenced(@Nullable Object result) {
        Object entity = loaded(result);
        EntityEntry entry = entity == null ? null : context.getEntry(entity);
        if (entity == null || entry == null) {
            return List.of();
        }
        List<Object> entities = new ArrayList<>(List.of(entity));
        Object[] state = StoredRow.loadedState(entity, entry);
        Type[] types = entry.getPersister().getPropertyTypes();
        for (int i = 0; i < state.length; i++) {
            if (types[i].isAssociationType()) {
                for (Object value : elements(state[i])) {
                    Object referenced = loaded(value);
                    if (referenced != null) {
                        entities.add(referenced);
                    }
                }
            }
        }
        return entities;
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

    /** Checks the entity before an update to this state. */
    void updating(Object entity, Object[] state) {
        Lock lock = lockNewerThan(entity);
        if (lock == null || deletesChecked.contains(entity)) {
            return;
        }
        // The update can be a soft delete, after which no query finds the entity's collections.
        if (isRestricted(entity) && StoredRow.forFind(session, entity).change() == null) {
            currentUnder.put(entity, lockCount);
            conflicts.writing(use(entity, lock, null));
        } else {
            writing(entity, lock, state);
        }
    }

    /** Checks the entity when a flush is planned. Each query can plan one, so the entity is compared only once. */
    void deleting(Object entity) {
        Lock lock = lockNewerThan(entity);
        if (lock != null && !deletesChecked.contains(entity)) {
            writing(entity, lock, null);
            deletesChecked.add(entity);
        }
    }

    private void writing(Object entity, Lock lock, Object @Nullable [] state) {
        String change = StoredRow.forWrite(session, entity, state).change();
        conflicts.writing(use(entity, lock, change));
    }

    /** Checks a collection before it is written. That of a hidden owner cannot be compared, and so counts as changed. */
    void writingElements(Object owner, PersistentCollection<?> collection) {
        Lock lock = lockNewerThan(owner);
        StoredElements elements = lock == null ? null : StoredElements.of(session, collection);
        if (lock != null && elements != null && elements.haveOwnTable()) {
            boolean changed = elements.differ() || (isRestricted(owner) && elements.lackVisibleOwner());
            conflicts.writing(use(owner, lock, changed ? elements.attribute() : null));
        }
    }

    private boolean isRestricted(Object entity) {
        return context.getEntry(entity).getPersister().hasWhereRestrictions();
    }

    private Use use(Object entity, Lock lock, @Nullable String change) {
        if (change != null) {
            CacheEviction.evict(session, entity);
        }
        return new Use(context.getEntry(entity).getEntityName(), lock.name(), change);
    }

    /** Returns whether the entity's row was read before the lock was taken. */
    private boolean isOlder(Object entity, Lock lock) {
        if (currentUnder.getOrDefault(entity, 0L) >= lock.number()) {
            return false;
        }
        EntityEntry entry = context.getEntry(entity);
        return entry != null && entry.isExistsInDatabase();
    }

    /** Returns the newest held lock, or null if there is none or the entity's row was read under it. */
    private @Nullable Lock lockNewerThan(Object entity) {
        Lock lock = newestLock();
        return lock != null && isOlder(entity, lock) ? lock : null;
    }

    private @Nullable Lock newestLock() {
        dropReleasedLocks();
        return locks.peek();
    }

    private void dropReleasedLocks() {
        while (!locks.isEmpty() && !locks.getFirst().held().getAsBoolean()) {
            locks.pop();
        }
    }

    private static Set<Object> identitySet() {
        return Collections.newSetFromMap(new IdentityHashMap<>());
    }

    /** Returns the object behind a proxy, or null if that would load it. */
    private static @Nullable Object loaded(@Nullable Object value) {
        return value != null && Hibernate.isInitialized(value) ? Hibernate.unproxy(value) : null;
    }
}
