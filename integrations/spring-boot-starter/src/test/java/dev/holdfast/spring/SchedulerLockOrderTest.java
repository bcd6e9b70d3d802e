package dev.holdfast.spring;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.testing.Background;
import dev.holdfast.lock.testing.LoggedWarnings;
import dev.holdfast.shedlock.HoldfastLockProvider;
import java.util.concurrent.Executors;
import java.util.concurrent.atomic.AtomicInteger;
import net.javacrumbs.shedlock.spring.annotation.EnableSchedulerLock;
import net.javacrumbs.shedlock.spring.annotation.SchedulerLock;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.Isolated;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.context.annotation.Bean;
import org.springframework.jdbc.datasource.DataSourceTransactionManager;
import org.springframework.jdbc.datasource.DriverManagerDataSource;
import org.springframework.transaction.annotation.EnableTransactionManagement;
import org.springframework.transaction.annotation.Transactional;
import org.springframework.transaction.support.TransactionSynchronization;
import org.springframework.transaction.support.TransactionSynchronizationManager;

/** Tests the remedy for a transactional ShedLock job that releases its lock before the commit. */
@Isolated("other applications log to the same logger, and reset it")
class SchedulerLockOrderTest {
    @AutoClose
    private final LoggedWarnings warnings = new LoggedWarnings(DistributedLock.class);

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

    @Test
    void theWarningNamesTheOrder() {
        assertThat(runsOfOneTick(DefaultOrder.class)).isEqualTo(2);
        assertThat(warnings.messages()).anyMatch(text -> text.contains("@EnableSchedulerLock(order = 0)"));
    }

    @Test
    void withThatOrderTheTickRunsOnce() {
        assertThat(runsOfOneTick(LockFirst.class)).isOne();
        assertThat(warnings.messages()).noneMatch(text -> text.contains("early-release"));
    }
}
