package dev.holdfast.spring.internal.entity;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.function.IntPredicate;
import org.hibernate.LockMode;
import org.hibernate.annotations.DynamicUpdate;
import org.hibernate.bytecode.enhance.spi.LazyPropertyInitializer;
import org.hibernate.engine.spi.EntityEntry;
import org.hibernate.engine.spi.SessionImplementor;
import org.hibernate.persister.entity.EntityPersister;
import org.hibernate.type.EntityType;
import org.hibernate.type.Type;
import org.jspecify.annotations.Nullable;

/** One comparison of a managed entity's loaded state with its row. */
final class StoredRow {
    private static final String DELETED = "its existence";

    private final SessionImplementor session;
    private final Object entity;
    private final EntityEntry entry;
    private final EntityPersister persister;
    private final Type[] types;
    private final Object[] loaded;

    private final List<Part> columns = new ArrayList<>();
    private final List<StoredElements> collections = new ArrayList<>();

    /** Is null if the columns need no comparison. */
    private @Nullable RowQuery query;

    private StoredRow(SessionImplementor session, Object entity) {
        this.session = session;
        this.entity = entity;
        entry = session.getPersistenceContextInternal().getEntry(entity);
        persister = entry.getPersister();
        types = persister.getPropertyTypes();
        loaded = loadedState(entity, entry);
    }

    /** Compares the columns and the loaded collections. Formulas and columns that the entity never writes are left out. */
    static StoredRow forFind(SessionImplementor session, Object entity) {
        StoredRow row = new StoredRow(session, entity);
        row.includeColumns(i -> row.isUpdatable(i) || row.isInsertOnly(i) || row.isOtherSide(i));
        row.includeCollections();
        return row;
    }

    /** Compares the columns that an update to this state overwrites, or all updatable ones if the state is null. */
    static StoredRow forWrite(SessionImplementor session, Object entity, Object @Nullable [] state) {
        StoredRow row = new StoredRow(session, entity);
        row.includeColumns(i -> row.isUpdatable(i)
                && (state == null
                        || !row.updatesOnlyChanges()
                        || row.types[i].isDirty(row.loaded[i], state[i], session)));
        return row;
    }

    /** Hibernate keeps no loaded state for a read-only entity, and has none for one that Hibernate 6 has reattached. */
    static Object[] loadedState(Object entity, EntityEntry entry) {
        Object[] state = entry.getLoadedState();
        if (state != null) {
            return state;
        }
        return entry.isModifiableEntity() ? new Object[0] : entry.getPersister().getValues(entity);
    }

    private void includeColumns(IntPredicate compared) {
        if (entry.getLockMode() == LockMode.WRITE && !updatesOnlyChanges()) {
            // This transaction has written the row, so the database has kept other writers out since.
            return;
        }
        for (int i = 0; i < loaded.length; i++) {
            if (loaded[i] != LazyPropertyInitializer.UNFETCHED_PROPERTY && compared.test(i)) {
                columns.addAll(isOtherSide(i) ? parts(i) : Part.columns(parts(i)));
            }
        }
        query = new RowQuery(session, persister, entry.getId(), columns, "", "");
    }

    private void includeCollections() {
        for (int i = 0; i < loaded.length; i++) {
            for (Part part : parts(i)) {
                StoredElements elements = StoredElements.of(session, part.loaded());
                if (elements != null) {
                    collections.add(elements);
                }
            }
        }
    }

    /** Returns the queries that {@link #change} needs, so that the caller can run them with those of other entities. */
    List<RowQuery> queries() {
        List<RowQuery> queries = new ArrayList<>();
        if (query != null) {
            queries.add(query);
        }
        collections.forEach(elements -> queries.add(elements.query()));
        return queries;
    }

    /** Returns what has changed in the database, or null if nothing has. */
    @Nullable
    String change() {
        String column = query == null ? null : changedColumn(query);
        return column != null
                ? column
                : collections.stream()
                        .filter(StoredElements::differ)
                        .map(StoredElements::attribute)
                        .findFirst()
                        .orElse(null);
    }

    private @Nullable String changedColumn(RowQuery query) {
        Object[] stored = storedColumns(query);
        if (stored == null) {
            return DELETED;
        }
        for (int i = 0; i < columns.size(); i++) {
            Part part = columns.get(i);
            if (!part.matches(stored[i], session) && !isMovedChild(part)) {
                return attribute(part);
            }
        }
        return null;
    }

    /** Prefers Hibernate's snapshot to a query of its own, because the snapshot also finds a row that a restriction hides. */
    private Object @Nullable [] storedColumns(RowQuery query) {
        if ((query.hasRun() && !query.rows().isEmpty()) || !fitsSnapshot()) {
            return query.rows().isEmpty() ? null : query.rows().get(0);
        }
        Object[] snapshot = persister.getDatabaseSnapshot(entry.getId(), session);
        List<String> names = Arrays.asList(persister.getPropertyNames());
        return snapshot == null
                ? null
                : columns.stream()
                        .map(part -> snapshot[names.indexOf(attribute(part))])
                        .toArray();
    }

    /** A snapshot joins no target. In Hibernate 7 it leaves embeddables empty, and fails for those that cannot be empty. */
    private boolean fitsSnapshot() {
        for (int i = 0; i < types.length; i++) {
            // The underscore marks Hibernate's own attributes, such as the one for an @IdClass.
            if (types[i].isComponentType() && !persister.getPropertyNames()[i].startsWith("_")) {
                return false;
            }
        }
        return columns.stream().noneMatch(part -> part.needsJoin(session));
    }

    private boolean isMovedChild(Part part) {
        return Part.isOneToOne(part.type())
                && part.hasLeft(entry.getId(), ((EntityType) part.type()).getRHSUniqueKeyPropertyName(), session);
    }

    private List<Part> parts(int i) {
        return Part.of("o." + persister.getPropertyNames()[i], types[i], loaded[i]);
    }

    private static String attribute(Part part) {
        return part.path().substring("o.".length());
    }

    private boolean isUpdatable(int i) {
        return persister.getPropertyUpdateability()[i];
    }

    /** A back reference is Hibernate's own attribute for the foreign key of a unidirectional collection. */
    private boolean isInsertOnly(int i) {
        return persister.getPropertyInsertability()[i] && !persister.getPropertyNames()[i].endsWith("Backref");
    }

    /** Returns whether another table holds this optional one-to-one association, and the application has not set it. */
    private boolean isOtherSide(int i) {
        return Part.isOneToOne(types[i])
                && persister.getPropertyNullability()[i]
                && (loaded[i] == null) == (persister.getValue(entity, i) == null);
    }

    private boolean updatesOnlyChanges() {
        return entity.getClass().isAnnotationPresent(DynamicUpdate.class);
    }
}
