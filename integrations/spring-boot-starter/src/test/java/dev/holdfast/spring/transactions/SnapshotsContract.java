package dev.holdfast.spring.transactions;

import static dev.holdfast.spring.transactions.Instance.ITEM;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.lock.LockRequest;
import dev.holdfast.shedlock.HoldfastLockProvider;
import jakarta.persistence.EntityManager;
import jakarta.persistence.EntityManagerFactory;
import java.sql.Connection;
import java.sql.SQLException;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.Lock;
import java.util.function.Consumer;
import net.javacrumbs.shedlock.core.LockConfiguration;
import net.javacrumbs.shedlock.core.SimpleLock;
import org.apache.ibatis.annotations.Select;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;
import org.mybatis.spring.SqlSessionFactoryBean;
import org.mybatis.spring.SqlSessionTemplate;
import org.springframework.jdbc.datasource.DataSourceTransactionManager;
import org.springframework.jdbc.datasource.DelegatingDataSource;
import org.springframework.jdbc.datasource.LazyConnectionDataSourceProxy;
import org.springframework.orm.jpa.EntityManagerHolder;
import org.springframework.orm.jpa.JpaTransactionManager;
import org.springframework.orm.jpa.LocalContainerEntityManagerFactoryBean;
import org.springframework.orm.jpa.vendor.HibernateJpaVendorAdapter;
import org.springframework.transaction.PlatformTransactionManager;
import org.springframework.transaction.support.TransactionSynchronizationManager;
import org.springframework.transaction.support.TransactionTemplate;

/** A new lock is refused in a transaction whose snapshot may be older. MySQL runs at its default level. */
abstract class SnapshotsContract extends TwoInstances {
    enum Form {
        ANNOTATION,
        FENCED,
        JOB,
        CLIENT,
        MINIMUM_HOLD,
        VIEW,
        SHEDLOCK
    }

    @Override
    void setUp(Instance.Setup setup) {
        if (!database().isMySql()) {
            setup.pool = pool -> pool.setTransactionIsolation("TRANSACTION_REPEATABLE_READ");
        }
    }

    private void underLock(Form form, Work work) throws Exception {
        switch (form) {
            case ANNOTATION -> app.calls.locked(work);
            case FENCED -> app.calls.fenced(work);
            case JOB -> app.calls.job(work);
            case CLIENT -> app.run(work);
            case MINIMUM_HOLD -> app.locks.run(ITEM.holdAtLeast(Duration.ofMinutes(1)), lease -> work.run());
            case VIEW -> {
                Lock view = app.locks.asLock(ITEM);
                view.lock();
                try {
                    work.run();
                } finally {
                    view.unlock();
                }
            }
            case SHEDLOCK -> {
                SimpleLock task = new HoldfastLockProvider(app.locks)
                        .lock(new LockConfiguration(
                                Instant.now(), "item", Duration.ofMinutes(2), Duration.ofMinutes(1)))
                        .orElseThrow();
                work.run();
                task.unlock();
            }
        }
    }

    private static void assertRefused(Work work) {
        assertThatThrownBy(work::run)
                .isInstanceOf(IllegalStateException.class)
                .hasMessageContainingAll("has already run a statement at REPEATABLE READ", "READ_COMMITTED");
    }

    @ParameterizedTest
    @EnumSource
    void anOlderSnapshotIsRefusedAndTheRemedyWorks(Form form) throws Exception {
        AtomicInteger runs = new AtomicInteger();
        Work order = () -> {
            app.stock();
            rivalSells();
            underLock(form, () -> {
                runs.incrementAndGet();
                app.sell();
            });
        };
        assertRefused(() -> app.calls.write(order));
        assertThat(runs).hasValue(0);
        assertSold(1);

        app.calls.readCommitted(order);
        assertThat(rival.stock()).isEqualTo(7);
    }

    @Test
    void aDeclaredLevelCounts() {
        restart(setup -> setup.pool = pool -> pool.setTransactionIsolation("TRANSACTION_READ_COMMITTED"));
        assertRefused(() -> app.calls.repeatableRead(() -> {
            app.stock();
            app.calls.locked(app::sell);
        }));
    }

    @Test
    void aPoolAtReadCommittedNeedsNoDeclaration() throws Exception {
        restart(setup -> setup.pool = pool -> pool.setTransactionIsolation("TRANSACTION_READ_COMMITTED"));
        app.calls.write(() -> {
            app.stock();
            rivalSells();
            app.calls.locked(app::sell);
        });
        assertSold(2);
    }

    @ParameterizedTest
    @EnumSource(names = {"ANNOTATION", "CLIENT"})
    void aCaughtRefusalRecursAndFailsTheCommit(Form form) throws Exception {
        assertRefused(() -> app.calls.write(() -> {
            app.calls.locked(List.of("first record"), app::sell);
            assertRefused(() -> underLock(form, app::sell));
            assertRefused(() -> underLock(form, app::sell));
            assertThat(app.stock()).as("the transaction is not aborted").isEqualTo(9);
        }));
        assertSold(0);
    }

    @Test
    void aTransactionWithoutAStatementIsAdmittedAndKeepsItsSnapshot() throws Exception {
        app.calls.write(() -> {
            rivalSells();
            app.calls.locked(List.of("report"), () -> {
                assertThat(app.stock()).isEqualTo(9);
                rivalSells();
                assertThat(app.stock()).isEqualTo(9);
            });
        });
    }

    @ParameterizedTest
    @CsvSource({"CLIENT, ANNOTATION", "ANNOTATION, CLIENT", "ANNOTATION, ANNOTATION", "VIEW, VIEW", "VIEW, CLIENT"})
    void aKeptLockIsNoNewLock(Form first, Form second) throws Exception {
        app.calls.write(() -> {
            underLock(first, app::sell);
            underLock(second, app::sell);
        });
        assertThat(rival.stock()).isEqualTo(8);
    }

    @ParameterizedTest
    @CsvSource({"VIEW, ANNOTATION", "ANNOTATION, VIEW", "ANNOTATION, ANNOTATION"})
    void reentryIsNoNewLock(Form outer, Form inner) throws Exception {
        underLock(
                outer,
                () -> app.calls.write(() -> {
                    app.stock();
                    underLock(inner, app::sell);
                }));
        assertSold(1);
    }

    @Test
    void aFenceIsNewEvenUnderAKeptLock() {
        assertRefused(() -> app.calls.write(() -> {
            app.run(app::stock);
            app.calls.fenced(app::sell);
        }));
    }

    @Test
    void aReaderAndAMethodWithItsOwnTransactionAreAdmitted() throws Exception {
        app.calls.write(() -> {
            app.stock();
            rivalSells();
            app.calls.lockedSeparately(app::sell);
            app.context.getBean(Reader.class).read(app::stock);
        });
        assertSold(2);
    }

    @Test
    void anIgnoredLockIsAdmitted() throws Exception {
        restart(setup -> setup.properties.put("holdfast.transactions.ignore[0]", "mail:*"));
        app.calls.write(() -> {
            app.sell();
            app.calls.locked(List.of("mail:1"), () -> {});
            app.locks.run(LockRequest.of("mail:2"), lease -> {});
            app.locks.run(ITEM.ignoreTransactions(), lease -> {});
        });
        assertSold(1);
    }

    @Test
    void aManagerThatIsNoBeanIsCheckedToo() {
        TransactionTemplate template = new TransactionTemplate(new DataSourceTransactionManager(app.source));
        assertRefused(() -> template.executeWithoutResult(status -> Work.unchecked(() -> {
            app.stock();
            app.run(app::sell);
        })));
    }

    @Test
    void aLazyProxyChoosesItsRouteOnlyAtTheFirstStatement() throws Exception {
        AtomicInteger borrowed = new AtomicInteger();
        restart(setup -> setup.source = pool -> new LazyConnectionDataSourceProxy(new DelegatingDataSource(pool) {
            @Override
            public Connection getConnection() throws SQLException {
                borrowed.incrementAndGet();
                return super.getConnection();
            }
        }));
        app.stock();
        borrowed.set(0);
        assertRefused(() -> app.calls.write(() -> {
            app.calls.locked(() -> {
                assertThat(borrowed).hasValue(0);
                app.sell();
            });
            app.calls.locked(List.of("second"), () -> {});
        }));
    }

    @Test
    void aJpaTransactionIsRefused() {
        restart(SnapshotsContract::useJpa);
        assertRefused(() -> app.calls.write(() -> {
            app.stock();
            app.calls.locked(app::sell);
        }));
    }

    @Test
    void theSnapshotOfAQueryInAnOpenSessionIsRefused() throws Exception {
        inOpenSession(session -> {
            Work.unchecked(() -> app.calls.locked(app::sell));
            session.createNativeQuery("SELECT stock FROM item").getResultList();
            assertThatThrownBy(() -> app.calls.locked(app::sell))
                    .hasMessageContaining("READ_COMMITTED the isolation level of the connection pool");
        });
        assertSold(1);
    }

    @Test
    void aTransactionThatTheApplicationBeganIsNeverCommitted() throws Exception {
        inOpenSession(session -> {
            session.getTransaction().begin();
            session.createNativeQuery("UPDATE item SET stock = 0").executeUpdate();
            assertThatThrownBy(() -> app.run(() -> {})).hasMessageContaining("REPEATABLE READ");
            session.getTransaction().rollback();
        });
        assertSold(0);
    }

    /** Binds a session as open-in-view does, on a pool without auto-commit. */
    private void inOpenSession(Consumer<EntityManager> request) {
        restart(setup -> {
            useJpa(setup);
            setup.pool = setup.pool.andThen(pool -> pool.setAutoCommit(false));
        });
        EntityManagerFactory factory = app.context.getBean(EntityManagerFactory.class);
        try (EntityManager session = factory.createEntityManager()) {
            TransactionSynchronizationManager.bindResource(factory, new EntityManagerHolder(session));
            request.accept(session);
        } finally {
            TransactionSynchronizationManager.unbindResource(factory);
        }
    }

    private static void useJpa(Instance.Setup setup) {
        setup.beans = app -> {
            var unit = new LocalContainerEntityManagerFactoryBean();
            unit.setDataSource(app.source);
            unit.setJpaVendorAdapter(new HibernateJpaVendorAdapter());
            unit.setPackagesToScan("no.entities");
            app.context.registerBean(LocalContainerEntityManagerFactoryBean.class, () -> unit);
            app.context.registerBean(
                    PlatformTransactionManager.class,
                    () -> new JpaTransactionManager(app.context.getBean(EntityManagerFactory.class)));
        };
    }

    interface Stocks {
        @Select("SELECT stock FROM item WHERE id = 1")
        int stock();
    }

    @ParameterizedTest
    @EnumSource(names = {"ANNOTATION", "CLIENT"})
    void myBatisDoesNotAnswerFromItsCache(Form form) throws Exception {
        SqlSessionFactoryBean factory = new SqlSessionFactoryBean();
        factory.setDataSource(app.source);
        SqlSessionTemplate sessions = new SqlSessionTemplate(Objects.requireNonNull(factory.getObject()));
        sessions.getConfiguration().addMapper(Stocks.class);
        Stocks stocks = sessions.getMapper(Stocks.class);
        app.calls.readCommitted(() -> {
            stocks.stock();
            rivalSells();
            underLock(form, () -> app.store(stocks.stock() - 1));
        });
        assertSold(2);
    }
}
