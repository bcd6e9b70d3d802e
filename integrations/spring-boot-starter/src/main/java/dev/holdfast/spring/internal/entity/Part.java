package dev.holdfast.spring.internal.entity;

import java.sql.Blob;
import java.sql.Clob;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import org.hibernate.Hibernate;
import org.hibernate.LockMode;
import org.hibernate.bytecode.enhance.spi.LazyPropertyInitializer;
import org.hibernate.engine.spi.EntityEntry;
import org.hibernate.engine.spi.SessionImplementor;
import org.hibernate.metamodel.mapping.AttributeMapping;
import org.hibernate.metamodel.mapping.JdbcMapping;
import org.hibernate.persister.entity.EntityPersister;
import org.hibernate.type.ComponentType;
import org.hibernate.type.EntityType;
import org.hibernate.type.Type;
import org.jspecify.annotations.Nullable;

/** A loaded value that has no embedded values of its own, with the HQL path that reads it again. */
record Part(String path, Type type, @Nullable Object loaded) {
    /** Takes a value apart. Leaves out the formulas and read-only columns of an embeddable. */
    static List<Part> of(String path, Type type, @Nullable Object value) {
        if (value == LazyPropertyInitializer.UNFETCHED_PROPERTY) {
            return List.of();
        }
        if (!(type instanceof ComponentType embedded)) {
            return List.of(new Part(path, type, value));
        }
        List<Part> parts = new ArrayList<>();
        String[] names = embedded.getPropertyNames();
        for (int i = 0; i < names.length; i++) {
            Type inner = embedded.getSubtypes()[i];
            if (inner.isCollectionType() || inner.isComponentType() || isWritten(embedded, names[i])) {
                parts.addAll(
                        of(path + "." + names[i], inner, value == null ? null : embedded.getPropertyValue(value, i)));
            }
        }
        return parts;
    }

    private static boolean isWritten(ComponentType embedded, String name) {
        var attribute = embedded.getMappingModelPart()
                .getEmbeddableTypeDescriptor()
                .findAttributeMapping(name)
                .getAttributeMetadata();
        return attribute.isInsertable() || attribute.isUpdatable();
    }

    /** Returns the parts whose columns can be compared. Reading a large object's stream would use it up. */
    static List<Part> columns(List<Part> parts) {
        return parts.stream()
                .filter(part -> !part.type.isCollectionType()
                        && !part.type.isAnyType()
                        && !isOneToOne(part.type)
                        && !Blob.class.isAssignableFrom(part.type.getReturnedClass())
                        && !Clob.class.isAssignableFrom(part.type.getReturnedClass()))
                .toList();
    }

    /** Returns whether the type is a one-to-one association without a column of its own. */
    static boolean isOneToOne(Type type) {
        return type instanceof EntityType association && association.isOneToOne();
    }

    /** Returns whether this is an association whose target's ID is not in one column of the referring row. */
    boolean needsJoin(SessionImplementor session) {
        return type instanceof EntityType association
                && (association.isOneToOne()
                        || !association.isReferenceToPrimaryKey()
                        || target(session).getIdentifierType().isComponentType());
    }

    EntityPersister target(SessionImplementor session) {
        return ((EntityType) type).getAssociatedEntityPersister(session.getFactory());
    }

    /** Takes the value from the database, which for an association is the target's ID. */
    boolean matches(@Nullable Object stored, SessionImplementor session) {
        if (isOneToOne(type)) {
            return stored == null
                    ? loaded == null || isDeleted(session)
                    : loaded != null || isInSession(stored, session);
        }
        if (type.isEntityType()) {
            if (loaded == null || stored == null) {
                return loaded == null && (stored == null || isHidden(stored, session));
            }
            return target(session).getIdentifierType().isEqual(stored, idOf(loaded, session), session.getFactory());
        }
        return !type.isModified(stored, loaded, new boolean[] {true}, session)
                || Rounding.couldStore(plain(loaded, session), plain(stored, session));
    }

    /** Returns the hash code that a matching stored value usually has. */
    int storedHash(SessionImplementor session) {
        return Objects.hashCode(type.isEntityType() && loaded != null ? idOf(loaded, session) : loaded);
    }

    private Object idOf(Object entity, SessionImplementor session) {
        Object id = session.getContextEntityIdentifier(entity);
        return id != null ? id : target(session).getIdentifier(entity, session);
    }

    /** Returns whether a load skips the entity of this part's type with that ID. */
    boolean isHidden(@Nullable Object id, SessionImplementor session) {
        return id != null && type.isEntityType() && RowQuery.isHidden(session, target(session), id);
    }

    /** Returns whether this part is an entity that the session itself has deleted. */
    boolean isDeleted(SessionImplementor session) {
        Object entity = entity();
        EntityEntry entry =
                entity == null ? null : session.getPersistenceContextInternal().getEntry(entity);
        return entity != null && (entry == null || entry.getStatus().isDeletedOrGone());
    }

    /** Returns whether this part is an entity that the current transaction has hidden, as by a flag for a soft delete. */
    boolean isHiddenBySession(SessionImplementor session) {
        Object entity = entity();
        EntityEntry entry =
                entity == null ? null : session.getPersistenceContextInternal().getEntry(entity);
        return entry != null && entry.getLockMode() == LockMode.WRITE && isHidden(entry.getId(), session);
    }

    /** Returns whether this part is a child that the session itself has moved away from the parent with that ID. */
    boolean hasLeft(Object parentId, @Nullable String mappedBy, SessionImplementor session) {
        Object child = entity();
        AttributeMapping reference = mappedBy == null ? null : target(session).findAttributeMapping(mappedBy);
        if (child == null || reference == null) {
            return false;
        }
        EntityEntry entry = session.getPersistenceContextInternal().getEntry(child);
        if (entry != null && !OwnChanges.include(child, entry, reference)) {
            // The child may have been loaded or refreshed after a rival's move.
            return false;
        }
        // The attribute can be the parent or its ID.
        Object parent = reference.getValue(child);
        return parent == null
                || !(parentId.equals(parent) || parentId.equals(session.getContextEntityIdentifier(parent)));
    }

    /** Returns whether the session has the entity of this part's type with that ID, as after its own insert. */
    boolean isInSession(@Nullable Object id, SessionImplementor session) {
        return id != null
                && type.isEntityType()
                && session.getPersistenceContextInternal()
                        .containsEntity(session.generateEntityKey(id, target(session)));
    }

    /** Returns the entity behind this part, or null if the part is another value or an unloaded proxy. */
    private @Nullable Object entity() {
        return type.isEntityType() && loaded != null && Hibernate.isInitialized(loaded)
                ? Hibernate.unproxy(loaded)
                : null;
    }

    /** Returns the value as it is written, because a converted or JSON value may lack {@code equals}. */
    private @Nullable Object plain(@Nullable Object value, SessionImplementor session) {
        return type instanceof JdbcMapping column && column.getValueConverter() != null
                ? column.convertToRelationalValue(value)
                : type.disassemble(value, session, null);
    }
}
