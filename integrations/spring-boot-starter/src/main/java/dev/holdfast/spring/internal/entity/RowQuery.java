package dev.holdfast.spring.internal.entity;

import jakarta.persistence.EntityManager;
import jakarta.persistence.FlushModeType;
import java.lang.reflect.TypeVariable;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import org.hibernate.engine.spi.EntityKey;
import org.hibernate.engine.spi.SessionImplementor;
import org.hibernate.metamodel.mapping.AttributeMapping;
import org.hibernate.persister.entity.EntityPersister;
import org.jspecify.annotations.Nullable;

/**
 * Reads the stored values of some parts of one entity, in their order. The query neither flushes nor loads an entity.
 *
 * <p>The paths begin with {@code o} for the entity, or with {@code e} for an element of one of its collections.
 */
final class RowQuery {
    /** Keeps the parameters of a statement, also for composite IDs, within the limits of the databases. */
    private static final int MAX_IDS = 500;

    /** The HQL that is the same for all entities of a class. Each selection ends with a comma. */
    private record Text(EntityPersister owner, String selections, String joins, String order) {}

    private final SessionImplementor session;
    private final Text text;
    private final Object id;
    private @Nullable List<Object[]> rows;

    RowQuery(
            SessionImplementor session, EntityPersister owner, Object id, List<Part> parts, String join, String order) {
        StringBuilder selections = new StringBuilder();
        StringBuilder joins = new StringBuilder(join);
        this.session = session;
        parts.forEach(part -> selections.append(selection(owner, part, joins)).append(", "));
        this.text = new Text(owner, selections.toString(), joins.toString(), order);
        this.id = id;
    }

    /** Returns the HQL for the part's value or its target's ID, and adds the join that it needs. */
    private String selection(EntityPersister owner, Part part, StringBuilder joins) {
        String path = part.path();
        if (!part.type().isEntityType()) {
            return path;
        }
        if (!path.equals("e")) {
            if (!part.needsJoin(session) && !isGeneric(owner, path) && !hasGenericId(part.target(session))) {
                // A path to the target's ID can cause a join, which misses a hidden row.
                // Hibernate selects fk() only as the argument of a function.
                String key = "fk(" + fromDeclaringClass(owner, path, joins) + ")";
                return "coalesce(" + key + ", " + key + ")";
            }
            path = leftJoin(joins, path);
        }
        EntityPersister target = part.target(session);
        if (!target.hasIdentifierProperty()) {
            // Hibernate selects an @IdClass reliably only from an entity that is joined by its name.
            String association = path;
            path = leftJoin(joins, target.getEntityName());
            joins.append(" on " + path + " = " + association);
        }
        return idOf(path, target);
    }

    /** Joins the superclass whose table has the path's column, because Hibernate omits a table that only {@code fk} uses. */
    private static String fromDeclaringClass(EntityPersister owner, String path, StringBuilder joins) {
        String[] steps = path.split("\\.", -1);
        if (!steps[0].equals("o")
                || !(owner.findAttributeMapping(steps[1]).getDeclaringType() instanceof EntityPersister declaring)
                || declaring.getPropertySpaces().length == owner.getPropertySpaces().length) {
            return path;
        }
        String alias = "s" + declaring.getPropertySpaces().length;
        String join = " join " + declaring.getEntityName() + " " + alias + " on " + idOf(alias, declaring) + " = "
                + idOf("o", owner);
        if (joins.indexOf(join) < 0) {
            joins.append(join);
        }
        return alias + path.substring("o".length());
    }

    /** Returns the alias of the new join. */
    private static String leftJoin(StringBuilder joins, String target) {
        String alias = "j" + joins.length();
        joins.append(" left join " + target + " " + alias);
        return alias;
    }

    /** In Hibernate 6.4, the function {@code fk} fails for an attribute whose type is a type variable. */
    private static boolean isGeneric(EntityPersister owner, String path) {
        return path.startsWith("o.") && isGeneric(owner.findAttributeMapping(path.substring(2)));
    }

    /** The function {@code fk} loses the type of such an ID, as of Spring Data's {@code AbstractPersistable}. */
    private static boolean hasGenericId(EntityPersister target) {
        return target.getIdentifierMapping() instanceof AttributeMapping id && isGeneric(id);
    }

    private static boolean isGeneric(@Nullable AttributeMapping attribute) {
        return attribute != null && attribute.getPropertyAccess().getGetter().getReturnType() instanceof TypeVariable;
    }

    /**
     * Returns whether the entity's row is known to be missing, or hidden by a soft delete or a restriction. A filter would
     * hide it from this query, but not from a load.
     */
    @SuppressWarnings("removal") // Hibernate 6.4 has only this form of the test for filters.
    static boolean isHidden(SessionImplementor session, EntityPersister type, Object id) {
        return !type.isAffectedByEnabledFilters(session.getLoadQueryInfluencers())
                && new RowQuery(session, type, id, List.of(), "", "").rows().isEmpty();
    }

    /** Runs the queries that differ only in their ID as one. The others run when they are asked for their rows. */
    static void runTogether(List<RowQuery> queries) {
        for (List<RowQuery> alike : queries.stream()
                .filter(query -> canSelectId(query.text.owner()))
                .collect(Collectors.groupingBy(query -> query.text))
                .values()) {
            for (int first = 0; first < alike.size() - 1; first += MAX_IDS) {
                alike.get(first).runFor(alike.subList(first, Math.min(first + MAX_IDS, alike.size())));
            }
        }
    }

    private void runFor(List<RowQuery> queries) {
        Map<EntityKey, List<Object[]>> byOwner = new HashMap<>();
        queries.forEach(query -> byOwner.put(key(query.id), new ArrayList<>()));
        List<Object> ids = queries.stream().map(query -> query.id).toList();
        for (Object[] row : select(idOf("o", text.owner()), " in (?1)", ids)) {
            List<Object[]> owned = byOwner.get(key(row[row.length - 1]));
            if (owned == null) {
                // The database spells an ID differently, as in a column that pads or ignores case.
                return;
            }
            owned.add(row);
        }
        queries.forEach(query -> query.rows = byOwner.get(key(query.id)));
    }

    boolean hasRun() {
        return rows != null;
    }

    List<Object[]> rows() {
        if (rows == null) {
            rows = select("1", " = ?1", id);
        }
        return rows;
    }

    private List<Object[]> select(String last, String condition, Object parameter) {
        String hql =
                "select " + text.selections() + last + " from " + text.owner().getEntityName() + " o" + text.joins()
                        + " where " + idOf("o", text.owner()) + condition + text.order();
        return ((EntityManager) session)
                .createQuery(hql, Object[].class)
                .setParameter(1, parameter)
                .setFlushMode(FlushModeType.COMMIT)
                .getResultList();
    }

    private EntityKey key(Object ownerId) {
        return session.generateEntityKey(ownerId, text.owner());
    }

    /** In Hibernate 6.4, the function {@code id} fails for an entity whose mapped superclass has no ID. */
    private static String idOf(String alias, EntityPersister type) {
        return type.hasIdentifierProperty() ? alias + "." + type.getIdentifierPropertyName() : "id(" + alias + ")";
    }

    /** Returns whether {@link #idOf} works in every version of Hibernate. */
    private static boolean canSelectId(EntityPersister type) {
        return type.hasIdentifierProperty() || type.getMappedClass().getSuperclass() == Object.class;
    }
}
