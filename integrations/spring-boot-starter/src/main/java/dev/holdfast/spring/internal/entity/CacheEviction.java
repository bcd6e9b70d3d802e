package dev.holdfast.spring.internal.entity;

import org.hibernate.engine.spi.EntityEntry;
import org.hibernate.engine.spi.SessionFactoryImplementor;
import org.hibernate.engine.spi.SessionImplementor;
import org.hibernate.persister.collection.CollectionPersister;
import org.hibernate.persister.entity.EntityPersister;
import org.hibernate.type.CollectionType;

/** Removes a stale entity from Hibernate's caches, which would hand the same copy to every retry. */
final class CacheEviction {
    private CacheEviction() {}

    /** Also evicts the entity's collections, and the cached queries of its tables. */
    static void evict(SessionImplementor session, Object entity) {
        SessionFactoryImplementor factory = session.getFactory();
        EntityEntry entry = session.getPersistenceContextInternal().getEntry(entity);
        EntityPersister type = entry.getPersister();
        // The methods of Hibernate's Cache know no tenants.
        String tenant = session.getTenantIdentifier();
        if (type.canWriteToCache()) {
            var cache = type.getCacheAccessStrategy();
            cache.evict(cache.generateCacheKey(entry.getId(), type, factory, tenant));
        }
        if (factory.getSessionFactoryOptions().isQueryCacheEnabled()) {
            factory.getCache().getTimestampsCache().invalidate(type.getPropertySpaces(), session);
        }
        for (int i = 0; i < type.getPropertyTypes().length; i++) {
            for (Part part : Part.of("o", type.getPropertyTypes()[i], null)) {
                if (part.type() instanceof CollectionType collection) {
                    CollectionPersister role =
                            factory.getMappingMetamodel().getCollectionDescriptor(collection.getRole());
                    if (role.hasCache()) {
                        var cache = role.getCacheAccessStrategy();
                        cache.evict(cache.generateCacheKey(
                                collection.getKeyOfOwner(entity, session), role, factory, tenant));
                    }
                }
            }
        }
    }
}
