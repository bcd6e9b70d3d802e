package dev.holdfast.spring.internal.entity;

import java.lang.reflect.Method;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.WeakHashMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import org.hibernate.SessionEventListener;
import org.hibernate.collection.spi.AbstractPersistentCollection;
import org.hibernate.engine.spi.SessionFactoryImplementor;
import org.hibernate.engine.spi.SessionImplementor;
import org.hibernate.engine.spi.Status;
import org.hibernate.event.service.spi.EventListenerRegistry;
import org.hibernate.event.spi.AbstractCollectionEvent;
import org.hibernate.event.spi.AbstractEvent;
import org.hibernate.event.spi.EventType;
import org.hibernate.event.spi.LoadEventListener;
import org.jspecify.annotations.Nullable;
import org.springframework.orm.jpa.EntityManagerHolder;
import org.springframework.transaction.support.TransactionSynchronizationManager;
import org.springframework.util.ReflectionUtils;

/** Watches each session that has entities from before a lock, until the session closes. Thread-safe. */
public final class StaleEntities {
    private static final Map<Object, SessionWatch> WATCHES = new ConcurrentHashMap<>();

    /** The factories that have the listeners, each with the entity names that have had their warning. */
    private static final Map<SessionFactoryImplementor, Set<String>> WARNED =
            Collections.synchronizedMap(new WeakHashMap<>());

    /** The events before a write return another type in Hibernate 6 than in 7, so a direct call would not link. */
    private static final Method GET_SESSION =
            Objects.requireNonNull(ReflectionUtils.findMethod(AbstractEvent.class, "getSession"));

    private StaleEntities() {}

    /** Marks the loaded entities as older than the lock, if the thread's resource is a Hibernate session. */
    public static void watch(Object resource, String lock, BooleanSupplier underLock) {
        SessionImplementor session = sessionOf(resource);
        if (session != null && session.getPersistenceContextInternal().getNumberOfManagedEntities() > 0) {
            WATCHES.computeIfAbsent(session, key -> newWatch(session)).locked(lock, underLock);
        }
    }

    /** Returns the watches of the current thread's sessions. */
    static List<SessionWatch> onThread() {
        if (WATCHES.isEmpty()) {
            return List.of();
        }
        return TransactionSynchronizationManager.getResourceMap().values().stream()
                .map(StaleEntities::sessionOf)
                .filter(Objects::nonNull)
                .map(WATCHES::get)
                .filter(Objects::nonNull)
                .toList();
    }

    static @Nullable SessionImplementor sessionOf(@Nullable Object resource) {
        try {
            return resource instanceof EntityManagerHolder holder
                            && holder.getEntityManager().getDelegate() instanceof SessionImplementor session
                    ? session
                    : null;
        } catch (IllegalStateException noOpenSession) {
            return null;
        }
    }

    private static SessionWatch newWatch(SessionImplementor session) {
        Set<String> warned = WARNED.computeIfAbsent(session.getFactory(), factory -> {
            listenTo(factory.getServiceRegistry().requireService(EventListenerRegistry.class));
            return ConcurrentHashMap.newKeySet();
        });
        session.getEventListenerManager().addListener(new SessionEventListener() {
            @Override
            public void end() {
                WATCHES.remove(session);
            }
        });
        return new SessionWatch(session, new Conflicts(session, warned));
    }

    /** The listeners before a write return false, because true would skip the statement. */
    private static void listenTo(EventListenerRegistry events) {
        events.appendListeners(EventType.LOAD, (event, type) -> {
            if (type.equals(LoadEventListener.GET)) {
                tell(event.getSession(), watch -> watch.found(Collections.singletonList(event.getResult())));
            }
        });
        events.appendListeners(
                EventType.POST_LOAD, event -> tell(event.getSession(), watch -> watch.current(event.getEntity())));
        events.appendListeners(EventType.PRE_INSERT, event -> {
            tell(sourceOf(event), watch -> watch.current(event.getEntity()));
            return false;
        });
        events.appendListeners(EventType.PRE_UPDATE, event -> {
            tell(sourceOf(event), watch -> watch.updating(event.getEntity(), event.getState()));
            return false;
        });
        // By the time of a DELETE statement, the flush itself may have cleared the row's foreign keys.
        events.appendListeners(EventType.FLUSH_ENTITY, event -> {
            if (event.getEntityEntry().getStatus() == Status.DELETED) {
                tell(event.getSession(), watch -> watch.deleting(event.getEntity()));
            }
        });
        events.appendListeners(EventType.PRE_COLLECTION_UPDATE, StaleEntities::beforeCollectionWrite);
        events.appendListeners(EventType.PRE_COLLECTION_REMOVE, StaleEntities::beforeCollectionWrite);
    }

    /** In Hibernate 7, the event of a stateless session throws when it is asked for its session. */
    private static void beforeCollectionWrite(AbstractCollectionEvent event) {
        Object owner = event.getAffectedOwnerOrNull();
        if (owner != null && event.getCollection() instanceof AbstractPersistentCollection<?> collection) {
            tell(collection.getSession(), watch -> watch.writingElements(owner, collection));
        }
    }

    private static @Nullable Object sourceOf(AbstractEvent event) {
        return ReflectionUtils.invokeMethod(GET_SESSION, event);
    }

    /** The events of a stateless session can lack a source. */
    private static void tell(@Nullable Object session, Consumer<SessionWatch> event) {
        SessionWatch watch = session == null ? null : WATCHES.get(session);
        if (watch != null) {
            event.accept(watch);
        }
    }
}
