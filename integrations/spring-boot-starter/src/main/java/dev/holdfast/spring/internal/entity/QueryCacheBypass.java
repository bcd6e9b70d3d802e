package dev.holdfast.spring.internal.entity;

import java.util.Collection;
import org.hibernate.boot.registry.StandardServiceRegistryBuilder;
import org.hibernate.cache.internal.TimestampsCacheEnabledImpl;
import org.hibernate.cache.spi.TimestampsCacheFactory;
import org.hibernate.cache.spi.TimestampsRegion;
import org.hibernate.cfg.CacheSettings;
import org.hibernate.engine.spi.SharedSessionContractImplementor;
import org.hibernate.service.spi.ServiceContributor;

/**
 * Makes every cached query result count as outdated for a thread that holds a lock. Thread-safe.
 *
 * <p>Outside a transaction, Spring opens a session for each query, and no event lets {@link CacheBypass} switch that
 * session in time. Hibernate finds this class as a service, and uses its timestamps only if the query cache is enabled.
 */
public final class QueryCacheBypass implements ServiceContributor {
    @Override
    public void contribute(StandardServiceRegistryBuilder registry) {
        if (!registry.getSettings().containsKey(CacheSettings.QUERY_CACHE_FACTORY)) {
            TimestampsCacheFactory timestamps = (cache, region) -> new Timestamps(region);
            registry.applySetting(CacheSettings.QUERY_CACHE_FACTORY, timestamps);
        }
    }

    private static final class Timestamps extends TimestampsCacheEnabledImpl {
        Timestamps(TimestampsRegion region) {
            super(region);
        }

        @Override
        public boolean isUpToDate(String[] tables, Long cachedAt, SharedSessionContractImplementor session) {
            return !CacheBypass.isUnderLock() && super.isUpToDate(tables, cachedAt, session);
        }

        @Override
        public boolean isUpToDate(Collection<String> tables, Long cachedAt, SharedSessionContractImplementor session) {
            return !CacheBypass.isUnderLock() && super.isUpToDate(tables, cachedAt, session);
        }
    }
}
