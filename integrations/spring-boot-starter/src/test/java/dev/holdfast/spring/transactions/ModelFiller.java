package dev.holdfast.spring.transactions;

import jakarta.persistence.EntityManager;
import java.lang.reflect.Array;
import java.lang.reflect.Modifier;
import java.math.BigDecimal;
import java.math.BigInteger;
import java.net.MalformedURLException;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.sql.Time;
import java.sql.Timestamp;
import java.time.Duration;
import java.time.Instant;
import java.time.ZoneId;
import java.time.ZonedDateTime;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.Date;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.UUID;
import java.util.function.IntSupplier;
import java.util.stream.Stream;
import org.hibernate.Hibernate;
import org.hibernate.engine.spi.SessionImplementor;
import org.hibernate.persister.collection.CollectionPersister;
import org.hibernate.persister.entity.EntityPersister;
import org.hibernate.type.CollectionType;
import org.hibernate.type.ComponentType;
import org.hibernate.type.EntityType;
import org.hibernate.type.Type;
import org.jspecify.annotations.NullUnmarked;
import org.springframework.beans.BeanUtils;
import org.springframework.objenesis.ObjenesisStd;

/** Creates and changes the entities of any mapping in one session, with values that no earlier call has used. */
@NullUnmarked
final class ModelFiller {
    /** Hibernate itself cannot load the first, cannot store the second on PostgreSQL, and stores the third as null. */
    private static final Set<String> UNUSABLE = Set.of("offspring", "singleCharGender", "Shirt.data");

    /** The maps whose key is an attribute of the element. */
    private static final Map<String, String> MAP_KEYS = Map.of("animals", "serialNumber", "callHistory", "timestamp");

    private final SessionImplementor session;
    private final List<Class<?>> classes;
    private final IntSupplier numbers;

    ModelFiller(EntityManager session, List<Class<?>> classes, IntSupplier numbers) {
        this.session = session.unwrap(SessionImplementor.class);
        this.classes = classes;
        this.numbers = numbers;
    }

    EntityPersister persister(String entityName) {
        return session.getFactory().getMappingMetamodel().getEntityDescriptor(entityName);
    }

    /** Persists a new entity with two elements in each collection, and the entities that it refers to. */
    Object persist(Class<?> type) {
        List<Object> created = new ArrayList<>();
        Object entity = entity(persister(type.getName()), 2, created, Map.of());
        created.forEach(session::persist);
        return entity;
    }

    /** Loads the collections of the entity. */
    void initialize(Object entity) {
        EntityPersister type = persister(entity.getClass().getName());
        for (int i = 0; i < type.getPropertyTypes().length; i++) {
            if (type.getPropertyTypes()[i].isCollectionType() && isUsable(type, i)) {
                Hibernate.initialize(type.getValue(entity, i));
            }
        }
    }

    /** Gives the attribute another value, or takes an element from it. Returns false if that would change no row. */
    boolean change(Object entity, int attribute) {
        EntityPersister owner = persister(entity.getClass().getName());
        Type type = owner.getPropertyTypes()[attribute];
        if (!isUsable(owner, attribute)) {
            return false;
        }
        Object old = owner.getValue(entity, attribute);
        if (type instanceof CollectionType collection) {
            return !role(collection).isInverse() && removeOne(old instanceof Map<?, ?> map ? map.values() : old);
        }
        List<Object> created = new ArrayList<>();
        Object value = owner.getPropertyUpdateability()[attribute] ? value(type, 1, created) : null;
        if (value == null || (old != null && !type.isEntityType() && type.isEqual(old, value))) {
            return false;
        }
        created.forEach(session::persist);
        owner.setValue(entity, attribute, value);
        return true;
    }

    private static boolean removeOne(Object elements) {
        if (elements instanceof List<?> list && !list.isEmpty()) {
            return list.remove(list.size() - 1) != null;
        }
        return elements instanceof Collection<?> others
                && !others.isEmpty()
                && others.remove(others.iterator().next());
    }

    /** Leaves out the version, and Hibernate's own attributes. */
    private static boolean isUsable(EntityPersister type, int attribute) {
        String name = type.getPropertyNames()[attribute];
        return !UNUSABLE.contains(name)
                && !UNUSABLE.contains(type.getMappedClass().getSimpleName() + "." + name)
                && !name.startsWith("_")
                && !(type.isVersioned()
                        && type.getVersionMapping().getVersionAttribute().getStateArrayPosition() == attribute);
    }

    /** Adds the entity to the list, after those that it refers to and before its children. */
    private Object entity(EntityPersister declared, int depth, List<Object> created, Map<String, Object> given) {
        EntityPersister type = concrete(declared);
        Object entity = instantiate(type.getMappedClass());
        if (type.getGenerator().getClass().getSimpleName().equals("Assigned")
                || type.getIdentifierType().isComponentType()) {
            type.setIdentifier(entity, value(type.getIdentifierType(), 0, created), session);
        }
        List<Object> children = new ArrayList<>();
        for (int i = 0; i < type.getPropertyTypes().length; i++) {
            Type part = type.getPropertyTypes()[i];
            Object value;
            if (!isUsable(type, i) || (part instanceof EntityType target && target.isOneToOne())) {
                value = null;
            } else if (part.isEntityType() && given.containsKey(type.getPropertyNames()[i])) {
                value = given.get(type.getPropertyNames()[i]);
            } else if (part instanceof CollectionType collection) {
                value = depth < 2 ? null : collection(collection, entity, created, children);
            } else {
                value = value(part, type.getPropertyNullability()[i] ? depth : Math.max(depth, 1), created);
            }
            if (value != null) {
                type.setValue(entity, i, value);
            }
        }
        created.add(entity);
        created.addAll(children);
        return entity;
    }

    private EntityPersister concrete(EntityPersister type) {
        Class<?> declared = type.getMappedClass();
        return persister(Stream.concat(Stream.of(declared), classes.stream())
                .filter(each -> declared.isAssignableFrom(each) && !Modifier.isAbstract(each.getModifiers()))
                .findFirst()
                .orElseThrow()
                .getName());
    }

    @SuppressWarnings({"removal", "unchecked"})
    private Object collection(CollectionType type, Object owner, List<Object> created, List<Object> children) {
        CollectionPersister role = role(type);
        Class<?> kind = type.getReturnedClass();
        var order = (Comparator<Object>) role.getSortingComparator();
        Map<Object, Object> map = kind == SortedMap.class ? new TreeMap<>(order) : new HashMap<>();
        List<Object> list = new ArrayList<>();
        EntityPersister target = role.getElementType() instanceof EntityType element
                ? persister(element.getAssociatedEntityName())
                : null;
        String mapKey = MAP_KEYS.get(type.getRole().substring(type.getRole().lastIndexOf('.') + 1));
        while (list.size() < (role.isInverse() && !role.isOneToMany() ? 0 : 2)) {
            Object element = role.isInverse()
                    ? entity(target, 1, children, Map.of(role.getMappedByProperty(), owner))
                    : value(role.getElementType(), 1, created);
            list.add(element);
            if (Map.class.isAssignableFrom(kind)) {
                map.put(
                        mapKey == null
                                ? value(role.getIndexType(), 1, created)
                                : target.getPropertyValue(element, mapKey),
                        element);
            }
        }
        if (kind.isArray()) {
            return list.toArray((Object[]) Array.newInstance(kind.getComponentType(), 0));
        }
        if (Set.class.isAssignableFrom(kind)) {
            Set<Object> set = kind == SortedSet.class ? new TreeSet<>(order) : new HashSet<>();
            set.addAll(list);
            return set;
        }
        return Map.class.isAssignableFrom(kind) ? map : list;
    }

    private CollectionPersister role(CollectionType type) {
        return session.getFactory().getMappingMetamodel().getCollectionDescriptor(type.getRole());
    }

    private Object value(Type type, int depth, List<Object> created) {
        if (type instanceof EntityType target) {
            return depth == 0
                    ? null
                    : entity(persister(target.getAssociatedEntityName()), depth - 1, created, Map.of());
        }
        if (type instanceof ComponentType embedded) {
            Object value = instantiate(type.getReturnedClass());
            embedded.setPropertyValues(
                    value,
                    Stream.of(embedded.getSubtypes())
                            .map(part -> part.isCollectionType() ? null : value(part, depth, created))
                            .toArray());
            return value;
        }
        try {
            return basic(type.getReturnedClass(), numbers.getAsInt());
        } catch (ReflectiveOperationException | MalformedURLException e) {
            throw new IllegalStateException(e);
        }
    }

    /** The times and decimals have more digits than their columns. Returns null for a class such as a large object. */
    @SuppressWarnings("JavaUtilDate")
    private static Object basic(Class<?> type, int n) throws ReflectiveOperationException, MalformedURLException {
        if (type.isEnum()) {
            return type.getEnumConstants()[n % type.getEnumConstants().length];
        }
        if (type.getSimpleName().equals("MonetaryAmount")) {
            return Class.forName("org.javamoney.moneta.Money", true, type.getClassLoader())
                    .getMethod("of", Number.class, String.class)
                    .invoke(null, n, "USD");
        }
        if (type.getSimpleName().equals("MutableValue")) {
            return type.getConstructor(String.class).newInstance("v" + n);
        }
        Instant time = Instant.parse("1990-02-03T04:05:06.723456789Z").plusSeconds(n * 90_061L);
        ZonedDateTime zoned = time.atZone(ZoneId.of("Europe/Paris"));
        String text = Integer.toString(n);
        Stream<Object> plain =
                Stream.of(text, n, (long) n, (short) n, (byte) n, n / 3.0, n / 3f, n % 2 == 0, (char) ('a' + n % 26));
        Stream<Object> objects = Stream.of(
                BigInteger.valueOf(n),
                new BigDecimal(n + ".125"),
                new UUID(1, n),
                URI.create("file:/" + n).toURL(),
                text.getBytes(StandardCharsets.UTF_8),
                new String[] {text});
        Stream<Object> times = Stream.of(
                time,
                zoned,
                zoned.toOffsetDateTime(),
                zoned.toOffsetDateTime().toOffsetTime(),
                zoned.toLocalDateTime(),
                zoned.toLocalDate(),
                zoned.toLocalTime(),
                Duration.ofMillis(n),
                Date.from(time),
                Timestamp.from(time),
                new java.sql.Date(time.toEpochMilli()),
                new Time(time.toEpochMilli()));
        return Stream.of(plain, objects, times)
                .flatMap(values -> values)
                .filter(value -> value.getClass() == type)
                .findFirst()
                .orElse(null);
    }

    private static Object instantiate(Class<?> type) {
        return Stream.of(type.getDeclaredConstructors()).anyMatch(constructor -> constructor.getParameterCount() == 0)
                ? BeanUtils.instantiateClass(type)
                : new ObjenesisStd().newInstance(type);
    }
}
