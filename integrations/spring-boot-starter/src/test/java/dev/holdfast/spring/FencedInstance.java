package dev.holdfast.spring;

import com.zaxxer.hikari.HikariDataSource;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockProviders;
import dev.holdfast.spring.shop.Item;
import jakarta.persistence.EntityManagerFactory;
import java.util.List;
import java.util.UUID;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Consumer;
import org.springframework.boot.test.util.TestPropertyValues;
import org.springframework.cache.annotation.Cacheable;
import org.springframework.cache.annotation.EnableCaching;
import org.springframework.cache.concurrent.ConcurrentMapCacheManager;
import org.springframework.context.annotation.AnnotationConfigApplicationContext;
import org.springframework.core.Ordered;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.DataSourceTransactionManager;
import org.springframework.orm.jpa.JpaTransactionManager;
import org.springframework.orm.jpa.LocalContainerEntityManagerFactoryBean;
import org.springframework.orm.jpa.SharedEntityManagerCreator;
import org.springframework.orm.jpa.vendor.HibernateJpaVendorAdapter;
import org.springframework.transaction.ConfigurableTransactionManager;
import org.springframework.transaction.PlatformTransactionManager;
import org.springframework.transaction.TransactionExecution;
import org.springframework.transaction.TransactionExecutionListener;
import org.springframework.transaction.annotation.EnableTransactionManagement;
import org.springframework.transaction.annotation.Propagation;
import org.springframework.transaction.annotation.Transactional;
import org.springframework.transaction.support.TransactionTemplate;

/** An application with a lock server of its own, so that two instances are granted the same lock at the same time. */
final class FencedInstance implements AutoCloseable {
    final HikariDataSource pool = new HikariDataSource();
    final JdbcTemplate jdbc = new JdbcTemplate(pool);
    final LockClient locks = LockProviders.open("memory://" + UUID.randomUUID());
    final AnnotationConfigApplicationContext context = new AnnotationConfigApplicationContext();
    final Calls calls;

    private final boolean jpa;

    @EnableTransactionManagement
    static class Transactions {}

    @EnableCaching(order = Ordered.LOWEST_PRECEDENCE - 1)
    static class Caching {}

    public static class Calls {
        @Transactional
        @DistributedLock(name = "item", fenced = true, waitUpTo = "1m")
        public void fenced(Runnable work) {
            work.run();
        }

        @DistributedLock(name = "#names", fenced = true, waitUpTo = "1m")
        public void around(List<String> names, Runnable work) {
            work.run();
        }

        @Transactional(propagation = Propagation.REQUIRES_NEW)
        @DistributedLock(name = "item", fenced = true)
        public void inNewTransaction(Runnable work) {
            work.run();
        }

        @Transactional
        @DistributedLock(name = "item", fenced = true, waitUpTo = "0")
        public void withoutWaiting(Runnable work) {
            work.run();
        }

        @Transactional
        @DistributedLock(name = "item", fenced = true, skipIfBusy = true)
        public void unlessBusy(Runnable work) {
            work.run();
        }

        @Transactional
        @Cacheable(cacheNames = "results", key = "1")
        @DistributedLock(name = "item", fenced = true)
        public void cached(Runnable work) {
            work.run();
        }

        @Transactional
        @DistributedLock(name = "item")
        public void unfenced(Runnable work) {
            work.run();
        }
    }

    FencedInstance(String url, boolean jpa, Consumer<HikariDataSource> poolSettings, String... properties) {
        this.jpa = jpa;
        pool.setJdbcUrl(url);
        pool.setMinimumIdle(0);
        poolSettings.accept(pool);
        TestPropertyValues.of("holdfast.fence.initialize-schema=always")
                .and(properties)
                .applyTo(context);
        context.registerBean(LockClient.class, () -> locks);
        if (jpa) {
            context.registerBean(LocalContainerEntityManagerFactoryBean.class, this::persistenceUnit);
            context.registerBean(JpaTransactionManager.class, () -> new JpaTransactionManager(entityManagers()));
        } else {
            context.registerBean(DataSourceTransactionManager.class, () -> new DataSourceTransactionManager(pool));
        }
        context.registerBean(ConcurrentMapCacheManager.class, () -> new ConcurrentMapCacheManager());
        context.register(Transactions.class, Caching.class, LockAnnotationConfiguration.class, Calls.class);
        context.refresh();
        calls = context.getBean(Calls.class);
    }

    private LocalContainerEntityManagerFactoryBean persistenceUnit() {
        var unit = new LocalContainerEntityManagerFactoryBean();
        unit.setDataSource(pool);
        unit.setJpaVendorAdapter(new HibernateJpaVendorAdapter());
        unit.setPackagesToScan(Item.class.getPackageName());
        return unit;
    }

    EntityManagerFactory entityManagers() {
        return context.getBean(EntityManagerFactory.class);
    }

    TransactionTemplate template() {
        return new TransactionTemplate(context.getBean(PlatformTransactionManager.class));
    }

    void transaction(Propagation propagation, Runnable work) {
        TransactionTemplate template = template();
        template.setPropagationBehavior(propagation.value());
        template.executeWithoutResult(status -> work.run());
    }

    void transaction(Runnable work) {
        transaction(Propagation.REQUIRED, work);
    }

    void sell() {
        sell(1, () -> {});
    }

    /** Sells one unit, with an action between the read and the write. With JPA, only the flush writes. */
    void sell(long id, Runnable afterRead) {
        if (jpa) {
            Item item = SharedEntityManagerCreator.createSharedEntityManager(entityManagers())
                    .find(Item.class, id);
            afterRead.run();
            item.sell(1);
        } else {
            int stock = stock(id);
            afterRead.run();
            jdbc.update("UPDATE item SET stock = ? WHERE id = ?", stock - 1, id);
        }
    }

    int stock(long id) {
        return jdbc.queryForObject("SELECT stock FROM item WHERE id = ?", Integer.class, id);
    }

    /** Runs an action between the fence's check and the next commit. */
    void beforeNextCommit(Runnable action) {
        AtomicBoolean ran = new AtomicBoolean();
        context.getBean(ConfigurableTransactionManager.class).addListener(new TransactionExecutionListener() {
            @Override
            public void beforeCommit(TransactionExecution transaction) {
                if (!ran.getAndSet(true)) {
                    action.run();
                }
            }
        });
    }

    @Override
    public void close() {
        context.close();
        pool.close();
    }
}
