package dev.holdfast.spring.internal.entity;

import java.util.ArrayList;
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

/** Compares a managed entity's loaded state with its row. Each comparison returns what has changed, or null. */
final class StoredRow {
    private static final String DELETED = "its existence";

    private final SessionImplementor session;
    private final Object entity;
    private final EntityEntry entry;
    private final EntityPersister persister;
    private final Type[] types;
    private final Object[] loaded;

    StoredRow(SessionImplementor session, Object entity) {
        this.session = session;
        this.entity = entity;
        entry = session.getPersistenceContextInternal().getEntry(entity);
        persister = entry.getPersister();
        types = persister.getPropertyTypes();
        loaded = loadedState(entity, entry);
    }

    /** Hibernate keeps no loaded state for a read-only entity, and has none for one that Hibernate 6 has reattached. */
    static Object[] loadedState(Object entity, EntityEntry entry) {
        Object[] state = entry.getLoadedState();
        if (state != null) {
            return state;
        }
        return entry.isModifiableEntity() ? new Object[0] : entry.getPersister().getValues(entity);
    }

    /** Compares the columns and the loaded collections. Formulas and columns that the entity never writes are left out. */
    @Nullable
    String changeForFind() {
        String change = change(i -> persister.getPropertyUpdateability()[i] || isInsertOnly(i) || isOtherSide(i));
        for (int i = 0; change == null && i < loaded.length; i++) {
            for (Part part : parts(i)) {
                StoredElements elements = StoredElements.of(session, part.loaded());
                if (elements != null && elements.differ()) {
                    return elements.attribute();
                }
            }
        }
        return change;
    }

    /** Compares the columns that an update to this state overwrites, or all updatable ones for a delete. */
    @Nullable
    String changeForWrite(Object @Nullable [] state) {
        return change(i -> persister.getPropertyUpdateability()[i]
                && (state == null || !updatesOnlyChanges() || types[i].isDirty(loaded[i], state[i], session)));
    }

    private @Nullable String change(IntPredicate compared) {
        if (entry.getLockMode() == LockMode.WRITE && !updatesOnlyChanges()) {
            // This transaction has written the row, so the database has kept other writers out since.
            return null;
        }
        Object[] stored = persister.getDatabaseSnapshot(entry.getId(), session);
        if (stored == null) {
            return DELETED;
        }
        // The snapshot lacks the other side of a one-to-one association and, in Hibernate 7, composite values.
        List<Part> missing = new ArrayList<>();
        StringBuilder from = new StringBuilder(entry.getEntityName() + " o");
        for (int i = 0; i < loaded.length; i++) {
            if (loaded[i] == LazyPropertyInitializer.UNFETCHED_PROPERTY || !compared.test(i)) {
                continue;
            }
            String name = persister.getPropertyNames()[i];
            if (isOtherSide(i)) {
                from.append(" left join o.").append(name).append(" o_").append(name);
                missing.add(new Part("o_" + name, types[i], loaded[i]));
                continue;
            }
            for (Part part : Part.columns(parts(i))) {
                if (isComposite(types[i])) {
                    missing.add(part);
                } else if (!part.matches(stored[i], session)) {
                    return name;
                }
            }
        }
        return missing.isEmpty() ? null : changeIn(missing, from.toString());
    }

    private @Nullable String changeIn(List<Part> parts, String from) {
        List<Object[]> rows = Part.select(session, parts, from, entry.getId(), "");
        if (rows.isEmpty()) {
            return DELETED;
        }
        Part changed = Part.firstChanged(parts, rows.get(0), session);
        return changed == null ? null : changed.path().substring("o.".length());
    }

    private List<Part> parts(int i) {
        return Part.of("o." + persister.getPropertyNames()[i], types[i], loaded[i]);
    }

    private boolean isComposite(Type type) {
        return type instanceof EntityType association
                ? association
                        .getAssociatedEntityPersister(session.getFactory())
                        .getIdentifierType()
                        .isComponentType()
                : type.isComponentType();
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
