package dev.holdfast.spring.internal.entity;

import jakarta.persistence.EntityManager;
import jakarta.persistence.FlushModeType;
import java.sql.Blob;
import java.sql.Clob;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Collectors;
import org.hibernate.Hibernate;
import org.hibernate.bytecode.enhance.spi.LazyPropertyInitializer;
import org.hibernate.engine.spi.EntityEntry;
import org.hibernate.engine.spi.SessionImplementor;
import org.hibernate.metamodel.mapping.JdbcMapping;
import org.hibernate.type.ComponentType;
import org.hibernate.type.EntityType;
import org.hibernate.type.Type;
import org.jspecify.annotations.Nullable;

/** A loaded value that has no embedded values of its own, with the HQL path that reads it again. */
record Part(String path, Type type, @Nullable Object loaded) {
    /** Takes a value apart. */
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
            Object inner = value == null ? null : embedded.getPropertyValue(value, i);
            parts.addAll(of(path + "." + names[i], embedded.getSubtypes()[i], inner));
        }
        return parts;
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

    /** Reads the parts of the entity with the alias {@code o}. The query neither flushes nor loads an entity. */
    static List<Object[]> select(EntityManager session, List<Part> parts, String from, Object id, String order) {
        String paths = parts.stream()
                .map(part -> part.type.isEntityType() ? "id(" + part.path + ")" : part.path)
                .collect(Collectors.joining(", "));
        return session.createQuery("select " + paths + " from " + from + " where id(o) = ?1" + order, Object[].class)
                .setParameter(1, id)
                .setFlushMode(FlushModeType.COMMIT)
                .getResultList();
    }

    static @Nullable Part firstChanged(List<Part> parts, Object[] row, SessionImplementor session) {
        for (int i = 0; i < parts.size(); i++) {
            if (!parts.get(i).matches(row[i], session)) {
                return parts.get(i);
            }
        }
        return null;
    }

    /** Takes the value from the database, which for an association is the key. */
    boolean matches(@Nullable Object stored, SessionImplementor session) {
        if (isOneToOne(type)) {
            return stored == null
                    ? loaded == null || isDeleted(session)
                    : loaded != null || isInSession(stored, session);
        }
        if (!type.isModified(stored, loaded, new boolean[] {true}, session)) {
            return true;
        }
        return !type.isEntityType() && Rounding.couldStore(plain(loaded, session), plain(stored, session));
    }

    /** Returns whether this part is an entity that the session itself has deleted. */
    boolean isDeleted(SessionImplementor session) {
        if (!type.isEntityType() || loaded == null || !Hibernate.isInitialized(loaded)) {
            return false;
        }
        EntityEntry entry = session.getPersistenceContextInternal().getEntry(Hibernate.unproxy(loaded));
        return entry == null || entry.getStatus().isDeletedOrGone();
    }

    /** Returns whether the session has the entity of this part's type with that ID, as after its own insert. */
    boolean isInSession(@Nullable Object id, SessionImplementor session) {
        return id != null
                && type instanceof EntityType entity
                && session.getPersistenceContextInternal()
                        .containsEntity(session.generateEntityKey(
                                id, entity.getAssociatedEntityPersister(session.getFactory())));
    }

    /** Returns the value as it is written, because a converted or JSON value may lack {@code equals}. */
    private @Nullable Object plain(@Nullable Object value, SessionImplementor session) {
        return type instanceof JdbcMapping column && column.getValueConverter() != null
                ? column.convertToRelationalValue(value)
                : type.disassemble(value, session, null);
    }
}
