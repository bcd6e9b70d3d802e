package dev.holdfast.spring.internal.entity;

import java.util.BitSet;
import org.hibernate.boot.Metadata;
import org.hibernate.boot.spi.BootstrapContext;
import org.hibernate.engine.spi.EntityEntry;
import org.hibernate.engine.spi.EntityEntryExtraState;
import org.hibernate.engine.spi.SessionFactoryImplementor;
import org.hibernate.event.service.spi.EventListenerRegistry;
import org.hibernate.event.spi.EventType;
import org.hibernate.event.spi.FlushEntityEvent;
import org.hibernate.integrator.spi.Integrator;
import org.hibernate.metamodel.mapping.AttributeMapping;
import org.hibernate.service.spi.SessionFactoryServiceRegistry;
import org.jspecify.annotations.Nullable;

/**
 * Remembers which attributes of an entity its session has changed, which Hibernate forgets at each flush. Thread-safe.
 *
 * <p>Hibernate finds this class as a service, because the change can precede the first lock. The record belongs to the
 * session's entry for the entity, so it ends when the entity is refreshed or detached.
 */
public final class OwnChanges implements Integrator {
    @Override
    public void integrate(Metadata metadata, BootstrapContext bootstrap, SessionFactoryImplementor factory) {
        factory.getServiceRegistry()
                .requireService(EventListenerRegistry.class)
                .appendListeners(EventType.FLUSH_ENTITY, OwnChanges::remember);
    }

    @Override
    public void disintegrate(SessionFactoryImplementor factory, SessionFactoryServiceRegistry services) {}

    private static void remember(FlushEntityEvent event) {
        int[] dirty = event.getDirtyProperties();
        if (dirty == null) {
            return;
        }
        Flushed flushed = event.getEntityEntry().getExtraState(Flushed.class);
        if (flushed == null) {
            flushed = new Flushed();
            event.getEntityEntry().addExtraState(flushed);
        }
        for (int position : dirty) {
            flushed.positions.set(position);
        }
    }

    /** Returns whether the application has changed the attribute since the entity was loaded or refreshed. */
    @SuppressWarnings("ReferenceEquality")
    static boolean include(Object entity, EntityEntry entry, AttributeMapping attribute) {
        Flushed flushed = entry.getExtraState(Flushed.class);
        return (flushed != null && flushed.positions.get(attribute.getStateArrayPosition()))
                || entry.getLoadedValue(attribute.getAttributeName()) != attribute.getValue(entity);
    }

    /** Hibernate keeps the extra states of an entry in a chain, which each state must continue. */
    private static final class Flushed implements EntityEntryExtraState {
        private final BitSet positions = new BitSet();
        private @Nullable EntityEntryExtraState next;

        @Override
        public void addExtraState(EntityEntryExtraState state) {
            if (next == null) {
                next = state;
            } else {
                next.addExtraState(state);
            }
        }

        @Override
        public <T extends EntityEntryExtraState> @Nullable T getExtraState(Class<T> type) {
            if (next == null) {
                return null;
            }
            return type.isInstance(next) ? type.cast(next) : next.getExtraState(type);
        }
    }
}
