package dev.holdfast.spring.transactions;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.testing.Wait;
import jakarta.persistence.CollectionTable;
import jakarta.persistence.ElementCollection;
import jakarta.persistence.Entity;
import jakarta.persistence.Id;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Stream;
import org.hibernate.CacheMode;
import org.hibernate.Hibernate;
import org.hibernate.Session;
import org.hibernate.annotations.Cache;
import org.hibernate.annotations.CacheConcurrencyStrategy;
import org.jspecify.annotations.NullUnmarked;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Named;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.ValueSource;

/** The application has a local second-level cache, which does not see the commits of its rival. */
abstract class SecondLevelCacheContract extends EntityFixture {
    @NullUnmarked
    static final class Cached {
        private Cached() {}

        @Entity(name = "shelf")
        @Cache(usage = CacheConcurrencyStrategy.READ_WRITE)
        static class Shelf {
            @Id
            long id;

            int stock = 10;

            @ElementCollection
            @CollectionTable(name = "brands")
            @Cache(usage = CacheConcurrencyStrategy.READ_WRITE)
            Set<String> brands = new HashSet<>(Set.of("first"));
        }
    }

    private long id;

    @Override
    List<Class<?>> entityHolders() {
        return List.of(Cached.class);
    }

    @Override
    Map<String, Object> jpaProperties() {
        return Map.of(
                "hibernate.cache.region.factory_class",
                new MapRegionFactory(),
                "hibernate.cache.use_query_cache",
                true);
    }

    @BeforeEach
    void fillTheCache() throws Exception {
        Cached.Shelf shelf = new Cached.Shelf();
        shelf.id = ++id;
        save(shelf);
        awaitCached(this::queried);
        awaitCached(() -> Hibernate.initialize(shelf().brands));
    }

    /** The cache serves an entry only to a transaction that begins in a later millisecond. */
    private void awaitCached(Work read) throws Exception {
        Wait.until("the cache serves the read", () -> {
            queries.set(0);
            caller(read);
            return queries.get() == 0;
        });
    }

    private Cached.Shelf shelf() {
        return jpa.find(Cached.Shelf.class, id);
    }

    private Cached.Shelf queried() {
        return jpa.createQuery("FROM shelf WHERE id = ?1", Cached.Shelf.class)
                .setParameter(1, id)
                .setHint("org.hibernate.cacheable", true)
                .getSingleResult();
    }

    private void rivalTakesOne() throws Exception {
        rivalRuns("UPDATE shelf SET stock = stock - 1 WHERE id = ?", id);
    }

    private void rivalAddsABrand() throws Exception {
        rivalRuns("INSERT INTO brands (shelf_id, brands) VALUES (?, 'second')", id);
    }

    Stream<Named<Around>> writingLocks() {
        return Stream.of(
                Named.of("the annotation", this::locked),
                Named.of("the annotation in a request", work -> request(() -> locked(work))),
                Named.of("the annotation in a transaction", work -> caller(() -> locked(work))),
                Named.of("a new transaction", work -> caller(() -> app.calls.lockedSeparately(work))),
                Named.of("the client in a transaction", work -> caller(() -> app.run(work))),
                Named.of("the client around a transaction", work -> app.run(() -> caller(work))),
                Named.of("a plain lease", work -> {
                    try (Lease lease = app.locks.acquire(Instance.ITEM)) {
                        caller(work);
                        lease.ensureHeld();
                    }
                }));
    }

    @ParameterizedTest
    @MethodSource("writingLocks")
    void aFindUnderALockSeesThePreviousHoldersCommit(Around lock) throws Exception {
        rivalTakesOne();
        rivalAddsABrand();
        lock.run(() -> {
            shelf().stock--;
            assertThat(shelf().brands).hasSize(2);
        });
        assertThat(count("shelf WHERE stock = 8 AND id = " + id)).isOne();
    }

    @ParameterizedTest
    @MethodSource("writingLocks")
    void aCacheableQueryUnderALockSeesThePreviousHoldersCommit(Around lock) throws Exception {
        rivalTakesOne();
        lock.run(() -> queried().stock--);
        assertThat(count("shelf WHERE stock = 8 AND id = " + id)).isOne();
    }

    @Test
    void aCacheableQueryOutsideATransactionSeesThePreviousHoldersCommit() throws Exception {
        rivalTakesOne();
        app.run(() -> {
            Cached.Shelf shelf = queried();
            shelf.stock--;
            app.calls.write(() -> jpa.merge(shelf));
        });
        assertThat(count("shelf WHERE stock = 8 AND id = " + id)).isOne();
    }

    @Test
    void aReadWithoutAWritingTransactionBypassesTheCacheToo() throws Exception {
        rivalTakesOne();
        Work read = () -> assertThat(shelf().stock).isEqualTo(9);
        app.run(read);
        app.run(() -> app.calls.read(read));
        request(() -> app.run(read));
    }

    @Test
    void aReadWithoutALockHitsTheCacheAndSeesTheInstancesOwnWrite() throws Exception {
        locked(() -> shelf().stock--);
        awaitCached(() -> assertThat(shelf().stock).isEqualTo(9));
        queries.set(0);
        app.calls.locked(List.of("ignored"), this::shelf);
        locked(() -> Work.elsewhere(() -> caller(this::shelf)));
        assertThat(queries).hasValue(0);
    }

    @Test
    void theBypassEndsWithTheLock() throws Exception {
        for (Work read : List.<Work>of(() -> Hibernate.initialize(shelf().brands), () -> caller(this::queried))) {
            request(() -> {
                locked(this::item);
                queries.set(0);
                read.run();
                assertThat(queries).hasValue(0);
            });
        }
    }

    @Test
    void theSessionGetsItsOwnCacheModeBack() throws Exception {
        request(() -> {
            Session session = jpa.unwrap(Session.class);
            session.setCacheMode(CacheMode.GET);
            locked(() -> assertThat(session.getCacheMode()).isEqualTo(CacheMode.IGNORE));
            caller(() -> assertThat(session.getCacheMode()).isEqualTo(CacheMode.GET));
        });
    }

    @ParameterizedTest
    @ValueSource(strings = {"entity", "collection", "query"})
    void theRetryAfterAStaleCopyFromTheCacheSucceeds(String cached) throws Exception {
        if (cached.equals("collection")) {
            rivalAddsABrand();
        } else {
            rivalTakesOne();
        }
        Work request = () -> caller(() -> {
            Hibernate.initialize((cached.equals("query") ? queried() : shelf()).brands);
            locked(() -> shelf().stock = 0);
        });
        assertRefused(Cached.Shelf.class, cached.equals("collection") ? "brands" : "stock", request);
        request.run();
        assertThat(count("shelf WHERE stock = 0 AND id = " + id)).isOne();
    }
}
