package dev.holdfast.spring.internal.entity;

import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.hibernate.collection.spi.PersistentCollection;
import org.hibernate.engine.spi.CollectionEntry;
import org.hibernate.engine.spi.SessionImplementor;
import org.hibernate.persister.collection.CollectionPersister;
import org.hibernate.type.Type;
import org.jspecify.annotations.Nullable;

/** Compares the elements that a collection was loaded with to those in the database. Entities are compared by ID. */
final class StoredElements {
    private final SessionImplementor session;
    private final PersistentCollection<?> collection;
    private final CollectionPersister persister;
    private final Type elementType;
    private final @Nullable Type keyType;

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
        return persister.getRole().substring(ownerName().length() + 1);
    }

    boolean differ() {
        List<Part> columns = parts(null, null);
        if (columns.isEmpty()) {
            return false;
        }
        boolean ordered = collection instanceof List && persister.hasIndex() && haveOwnTable();
        String from = ownerName() + " o join o." + attribute() + " e";
        Object ownerId = session.getPersistenceContextInternal()
                .getEntry(collection.getOwner())
                .getId();
        List<Object[]> rows =
                new ArrayList<>(Part.select(session, columns, from, ownerId, ordered ? " order by index(e)" : ""));
        for (List<Part> element : elements(collection.getStoredSnapshot())) {
            int match = indexOf(element, rows);
            if (match >= 0) {
                rows.remove(match);
            }
            if (match < 0 ? haveOwnTable() || !element.get(0).isDeleted(session) : ordered && match > 0) {
                return true;
            }
        }
        // An application often inserts or deletes a child without changing the parent's collection.
        return rows.stream().anyMatch(row -> haveOwnTable() || !columns.get(0).isInSession(row[0], session));
    }

    private int indexOf(List<Part> element, List<Object[]> rows) {
        for (int i = 0; i < rows.size(); i++) {
            if (Part.firstChanged(element, rows.get(i), session) == null) {
                return i;
            }
        }
        return -1;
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

    private String ownerName() {
        return persister.getOwnerEntityPersister().getEntityName();
    }
}
