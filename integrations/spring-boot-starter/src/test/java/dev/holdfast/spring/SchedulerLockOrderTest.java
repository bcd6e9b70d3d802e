package dev.holdfast.spring;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.testing.Background;
import dev.holdfast.shedlock.HoldfastLockProvider;
import java.util.concurrent.Executors;
import java.util.concurrent.atomic.AtomicInteger;
import net.javacrumbs.shedlock.spring.annotation.EnableSchedulerLock;
import net.javacrumbs.shedlock.spring.annotation.SchedulerLock;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.context.annotation.Bean;
import org.springframework.jdbc.datasource.DataSourceTransactionManager;
import org.springframework.jdbc.datasource.DriverManagerDataSource;
import org.springframework.transaction.annotation.EnableTransactionManagement;
import org.springframework.transaction.annotation.Transactional;
import org.springframework.transaction.support.TransactionSynchronization;
import org.springframework.transaction.support.TransactionSynchronizationManager;

/** A transactional ShedLock job keeps its lock until the commit, whichever annotation runs first. */
class SchedulerLockOrderTest {
    @EnableTransactionManagement
    static class Application {
        @Bean
        DataSourceTransactionManager transactionManager() {
            return new DataSourceTransactionManager(new DriverManagerDataSource("jdbc:h2:mem:"));
        }

        @Bean
        HoldfastLockProvider lockProvider(LockClient locks) {
            return new HoldfastLockProvider(locks);
        }
    }

    @EnableSchedulerLock(defaultLockAtMostFor = "1m")
    static class DefaultOrder {}

    @EnableSchedulerLock(defaultLockAtMostFor = "1m", order = 0)
    static class LockFirst {}

    static class Job {
        @Transactional
        @SchedulerLock(name = "job")
        public void run(Runnable work) {
            work.run();
        }
    }

    /** Runs the job, and lets a second thread's tick arrive just before its commit. */
    private static int runsOfOneTick(Class<?> order) {
        AtomicInteger runs = new AtomicInteger();
        new ApplicationContextRunner()
                .withUserConfiguration(Application.class, order, HoldfastAutoConfiguration.class)
                .withBean(LockClient.class, new PausableClock()::openClient)
                .withBean(Job.class)
                .run(context -> {
                    Job job = context.getBean(Job.class);
                    job.run(() -> {
                        runs.incrementAndGet();
                        TransactionSynchronizationManager.registerSynchronization(new TransactionSynchronization() {
                            @Override
                            public void beforeCommit(boolean readOnly) {
                                Background.start(Executors.callable(() -> job.run(runs::incrementAndGet)))
                                        .join();
                            }
                        });
                    });
                });
        return runs.get();
    }

    @ParameterizedTest
    @ValueSource(classes = {DefaultOrder.class, LockFirst.class})
    void theTickRunsOnce(Class<?> order) {
        assertThat(runsOfOneTick(order)).isOne();
    }
}
