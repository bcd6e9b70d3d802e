package dev.holdfast.spring.internal.entity;

import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.stream.IntStream;
import org.hibernate.collection.spi.PersistentCollection;
import org.hibernate.engine.spi.CollectionEntry;
import org.hibernate.engine.spi.SessionImplementor;
import org.hibernate.persister.collection.CollectionPersister;
import org.hibernate.persister.entity.EntityPersister;
import org.hibernate.type.Type;
import org.jspecify.annotations.Nullable;

/** Compares the elements that a collection was loaded with to those in the database. Entities are compared by ID. */
final class StoredElements {
    private final SessionImplementor session;
    private final PersistentCollection<?> collection;
    private final CollectionPersister persister;
    private final Type elementType;
    private final @Nullable Type keyType;
    private final Object ownerId;
    private final List<Part> columns;
    private final boolean ordered;
    private final RowQuery query;

    /** Hibernate 6.4 and 7 share no other way to the type of a map's keys. */
    @SuppressWarnings("removal")
    private StoredElements(
            SessionImplementor session, PersistentCollection<?> collection, CollectionPersister persister) {
        this.session = session;
        this.collection = collection;
        this.persister = persister;
        elementType = persister.getElementType();
        keyType =
                collection instanceof Map && !persister.getIndexType().isEntityType() ? persister.getIndexType() : null;
        ownerId = session.getPersistenceContextInternal()
                .getEntry(collection.getOwner())
                .getId();
        columns = parts(null, null);
        ordered = collection instanceof List && persister.hasIndex() && haveOwnTable();
        String join = " join o." + attribute() + " e";
        query = new RowQuery(session, ownerType(), ownerId, columns, join, ordered ? " order by index(e)" : "");
    }

    /** Returns null unless the value is a collection whose elements have been loaded or flushed. */
    static @Nullable StoredElements of(SessionImplementor session, @Nullable Object value) {
        if (!(value instanceof PersistentCollection<?> collection)
                || !collection.wasInitialized()
                || !(collection.getStoredSnapshot() instanceof Collection
                        || collection.getStoredSnapshot() instanceof Map)) {
            return null;
        }
        CollectionEntry entry = session.getPersistenceContextInternal().getCollectionEntry(collection);
        CollectionPersister persister = entry == null ? null : entry.getLoadedPersister();
        return persister == null ? null : new StoredElements(session, collection, persister);
    }

    /** Returns whether a flush writes the elements as a collection. It writes the others as entities. */
    boolean haveOwnTable() {
        return !persister.isOneToMany() && !persister.isInverse();
    }

    String attribute() {
        return persister.getRole().substring(ownerType().getEntityName().length() + 1);
    }

    RowQuery query() {
        return query;
    }

    boolean differ() {
        if (columns.isEmpty()) {
            return false;
        }
        List<Object[]> rows = new ArrayList<>(query.rows());
        // Hibernate joins soft-deletable entities by an outer join.
        rows.removeIf(row -> elementType.isEntityType() && row[0] == null);
        List<List<Part>> elements = new ArrayList<>(elements(collection.getStoredSnapshot()));
        if (!ordered) {
            // If both sides have the same order, each search ends at the first row.
            rows.sort(Comparator.comparingInt(row -> Objects.hashCode(row[0])));
            elements.sort(Comparator.comparingInt(element -> element.get(0).storedHash(session)));
        }
        for (List<Part> element : elements) {
            int match = indexOf(element, rows);
            if (match >= 0) {
                rows.remove(match);
            }
            if (match < 0 ? !isRemovedBySession(element.get(0)) : ordered && hasUnknown(rows.subList(0, match))) {
                return true;
            }
        }
        return hasUnknown(rows);
    }

    boolean lackVisibleOwner() {
        return query.rows().isEmpty() && RowQuery.isHidden(session, ownerType(), ownerId);
    }

    /** An application often deletes, moves or hides a child without changing the parent's collection. */
    private boolean isRemovedBySession(Part child) {
        String mappedBy = persister.isOneToMany() ? persister.getMappedByProperty() : null;
        return (!haveOwnTable() && (child.isDeleted(session) || child.hasLeft(ownerId, mappedBy, session)))
                || child.isHiddenBySession(session);
    }

    /** Takes rows that the collection lacks, and removes the session's own new children and those that a load skips. */
    private boolean hasUnknown(List<Object[]> rows) {
        Part element = columns.get(0);
        while (!rows.isEmpty()) {
            Object id = rows.remove(rows.size() - 1)[0];
            if (!elementType.isEntityType()
                    || !((!haveOwnTable() && element.isInSession(id, session)) || element.isHidden(id, session))) {
                return true;
            }
        }
        return false;
    }

    private int indexOf(List<Part> element, List<Object[]> rows) {
        for (int i = 0; i < rows.size(); i++) {
            if (matches(element, rows.get(i))) {
                return i;
            }
        }
        return -1;
    }

    private boolean matches(List<Part> element, Object[] row) {
        return IntStream.range(0, element.size()).allMatch(i -> element.get(i).matches(row[i], session));
    }

    /** The snapshot of a set is a map too. Hibernate stores no row for a null element. */
    private List<List<Part>> elements(Object container) {
        if (container instanceof Map<?, ?> map) {
            return map.entrySet().stream()
                    .filter(each -> each.getValue() != null)
                    .map(each -> parts(each.getKey(), each.getValue()))
                    .toList();
        }
        return ((Collection<?>) container)
                .stream()
                        .filter(Objects::nonNull)
                        .map(each -> parts(null, each))
                        .toList();
    }

    private List<Part> parts(@Nullable Object key, @Nullable Object element) {
        List<Part> parts = new ArrayList<>(Part.of("e", elementType, element));
        if (keyType != null) {
            parts.addAll(Part.of("key(e)", keyType, key));
        }
        return Part.columns(parts);
    }

    private EntityPersister ownerType() {
        return persister.getOwnerEntityPersister();
    }
}
