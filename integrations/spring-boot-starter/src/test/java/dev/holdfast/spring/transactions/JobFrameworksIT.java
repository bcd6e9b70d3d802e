package dev.holdfast.spring.transactions;

import static java.time.Duration.ofMillis;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.catchThrowable;
import static org.jobrunr.server.BackgroundJobServerConfiguration.usingStandardBackgroundJobServerConfiguration;

import dev.holdfast.lock.LeaseLostException;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.testing.Wait;
import dev.holdfast.shedlock.HoldfastLockProvider;
import dev.holdfast.spring.CurrentLock;
import dev.holdfast.spring.DistributedLock;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import net.javacrumbs.shedlock.spring.annotation.EnableSchedulerLock;
import net.javacrumbs.shedlock.spring.annotation.SchedulerLock;
import org.jobrunr.configuration.JobRunr;
import org.jobrunr.scheduling.JobScheduler;
import org.jobrunr.storage.InMemoryStorageProvider;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.context.annotation.Bean;
import org.springframework.transaction.annotation.EnableTransactionManagement;
import org.springframework.transaction.annotation.Transactional;

/** Runs the jobs of Spring Batch, ShedLock and JobRunr under locks. */
@Tag("full")
class JobFrameworksIT extends TwoInstances {
    @AutoClose
    private static final Database DATABASE = Database.postgres();

    @Override
    Database database() {
        return DATABASE;
    }

    private void restartWith(Class<?>... beans) {
        restart(setup -> setup.beans = setup.beans.andThen(instance -> instance.context.register(beans)));
    }

    @ParameterizedTest
    @CsvSource({"ANNOTATION,false", "ANNOTATION,true", "CLIENT,false", "CLIENT,true"})
    void aBatchJobThatLosesItsLeaseFailsAndCanRestart(Way way, boolean chunk) throws Exception {
        BatchJobs jobs = new BatchJobs(app, false);
        Throwable failure = catchThrowable(() -> way.lock(
                app,
                () -> jobs.launch(chunk, () -> {
                    app.sell();
                    revoke();
                })));
        assertThat(jobs.statuses()).containsExactly("FAILED");
        assertThat(failure).isInstanceOf(LeaseLostException.class);
        assertSold(0);

        way.lock(app, () -> jobs.launch(chunk, app::sell));
        assertThat(jobs.statuses()).containsExactly("FAILED", "COMPLETED");
        assertSold(chunk ? 2 : 1);
    }

    @ParameterizedTest
    @CsvSource({"ANNOTATION,false", "ANNOTATION,true", "CLIENT,false", "CLIENT,true"})
    void aBatchStepWithoutADatabaseTransactionStopsToo(Way way, boolean chunk) throws Exception {
        BatchJobs jobs = new BatchJobs(app, true);
        AtomicInteger runs = new AtomicInteger();
        Throwable failure = catchThrowable(() -> way.lock(
                app,
                () -> jobs.launch(chunk, () -> {
                    if (runs.getAndIncrement() == 0) {
                        revoke();
                    }
                })));
        assertThat(jobs.statuses()).containsExactly("FAILED");
        assertThat(runs).hasValue(1);
        assertThat(failure).isInstanceOf(LeaseLostException.class);

        way.lock(app, () -> jobs.launch(chunk, () -> {}));
        assertThat(jobs.statuses()).containsExactly("FAILED", "COMPLETED");
    }

    static class Reminders {
        @Transactional(rollbackFor = Exception.class)
        @SchedulerLock(name = "item", lockAtMostFor = "500ms")
        public void brief(Work work) throws Exception {
            work.run();
        }

        @Transactional(rollbackFor = Exception.class)
        @SchedulerLock(name = "item")
        public void patient(Work work) throws Exception {
            work.run();
        }

        @Bean
        static HoldfastLockProvider lockProvider(LockClient locks) {
            return new HoldfastLockProvider(locks);
        }
    }

    @EnableTransactionManagement(order = 0)
    @EnableSchedulerLock(defaultLockAtMostFor = "1m")
    static class TransactionFirst {}

    @EnableSchedulerLock(defaultLockAtMostFor = "1m", order = 0)
    static class LockFirst {}

    @ParameterizedTest
    @ValueSource(classes = {TransactionFirst.class, LockFirst.class})
    void aShedLockJobThatOutlastsLockAtMostForCommits(Class<?> order) throws Exception {
        restartWith(order, Reminders.class);
        app.context.getBean(Reminders.class).brief(() -> {
            app.sell();
            Wait.until("the lock is free", () -> isFree("item"));
        });
        assertSold(1);
    }

    @Test
    void aRevokedShedLockJobRollsBack() throws Exception {
        restartWith(TransactionFirst.class, Reminders.class);
        assertThatThrownBy(() -> app.context.getBean(Reminders.class).patient(() -> {
                    app.sell();
                    revoke();
                }))
                .isInstanceOf(LeaseLostException.class);
        assertSold(0);
    }

    public static class Customers {
        private final CompletableFuture<String> syncedUnder = new CompletableFuture<>();

        public CompletableFuture<String> syncLater(JobScheduler jobs, int id) {
            jobs.enqueue(() -> sync(id));
            return syncedUnder;
        }

        @DistributedLock(name = "'customer:' + #p0")
        public void sync(int id) {
            syncedUnder.complete(CurrentLock.lease().name());
        }
    }

    @Test
    void jobRunrCallsTheBeanOfALambda() throws Exception {
        restartWith(Customers.class);
        JobScheduler jobs = JobRunr.configure()
                .useJobActivator(app.context::getBean)
                .useStorageProvider(new InMemoryStorageProvider())
                .useBackgroundJobServer(
                        usingStandardBackgroundJobServerConfiguration().andPollInterval(ofMillis(200)))
                .initialize()
                .getJobScheduler();
        try {
            CompletableFuture<String> lock =
                    app.context.getBean(Customers.class).syncLater(jobs, 7);
            assertThat(lock.get(1, TimeUnit.MINUTES)).isEqualTo("customer:7");
        } finally {
            JobRunr.destroy();
        }
    }
}
