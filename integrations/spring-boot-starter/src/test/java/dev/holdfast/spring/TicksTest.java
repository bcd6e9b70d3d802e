package dev.holdfast.spring;

import static java.time.Duration.ofHours;
import static java.time.Duration.ofMillis;
import static java.time.Duration.ofMinutes;
import static java.time.Duration.ofSeconds;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.lock.HoldModel;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.LockProviders;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.LockUnavailableException;
import dev.holdfast.lock.internal.memory.MemoryServer;
import dev.holdfast.lock.memory.VirtualTime;
import dev.holdfast.lock.micrometer.LockMetrics;
import dev.holdfast.spring.recipes.HourlyReport;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import java.time.Duration;
import java.util.List;
import java.util.UUID;
import java.util.concurrent.atomic.AtomicInteger;
import org.aspectj.lang.ProceedingJoinPoint;
import org.aspectj.lang.annotation.Around;
import org.aspectj.lang.annotation.Aspect;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.beans.factory.annotation.Qualifier;
import org.springframework.context.annotation.EnableAspectJAutoProxy;
import org.springframework.core.annotation.Order;
import org.springframework.scheduling.annotation.Scheduled;
import org.springframework.scheduling.concurrent.SimpleAsyncTaskScheduler;
import org.springframework.stereotype.Component;

/** Runs cron jobs in several applications. The lock server has virtual time, and each application its own wall clock. */
class TicksTest {
    private final VirtualTime time = new VirtualTime();
    private final MemoryServer server = MemoryServer.create(time);
    private final AtomicInteger runs = new AtomicInteger();

    abstract static class Job {
        @Autowired
        @Qualifier("action")
        Runnable action;
    }

    static class Hourly extends Job {
        @Scheduled(cron = "0 0 * * * *", zone = "UTC")
        @DistributedLock(name = "job", skipIfBusy = true, holdAtLeast = "0s")
        public void run() {
            action.run();
        }
    }

    static class EachSecond extends Job {
        @Scheduled(cron = "* * * * * *")
        @DistributedLock(name = "job", skipIfBusy = true)
        public void run() {
            action.run();
        }
    }

    static class WithHoldTimes extends Job {
        @Scheduled(cron = "0 0 * * * *", zone = "UTC")
        @DistributedLock(name = "job", skipIfBusy = true, retryFor = "10s", holdAtLeast = "30s", maxHold = "50m")
        public void run() {
            action.run();
        }
    }

    /** Noon in the zone of the scheduler's clock. */
    static class WithoutZone extends Job {
        @Scheduled(cron = "0 45 17 * * *")
        @DistributedLock(name = "job", skipIfBusy = true)
        public void run() {
            action.run();
        }
    }

    static class Reports extends Job implements HourlyReport.Reports {
        @Override
        public void send() {
            action.run();
        }
    }

    static class Sibling extends Hourly {}

    static class Caller {
        @Autowired
        Hourly other;

        @Scheduled(cron = "0 0 * * * *", zone = "UTC")
        public void run() {
            other.run();
        }
    }

    static class OnEachInstance extends Job {
        @Scheduled(cron = "0 0 * * * *", zone = "UTC")
        @DistributedLock(name = "turns", waitUpTo = "10s")
        public void inTurn() {
            action.run();
        }

        @Scheduled(cron = "0 0 * * * *", zone = "UTC")
        @DistributedLock(name = "permits", permits = 2, skipIfBusy = true)
        public void withPermit() {
            action.run();
        }

        @Scheduled(cron = "0 0 * * * *", zone = "UTC")
        @DistributedLock(name = "readers", shared = true, skipIfBusy = true)
        public void asReader() {
            action.run();
        }

        @Scheduled(initialDelay = 3_600_000, fixedDelay = 3_600_000)
        @DistributedLock(name = "poller", skipIfBusy = true, holdAtLeast = "0s")
        public void poll() {
            action.run();
        }
    }

    static class Waiting extends Job {
        @Scheduled(cron = "0 0 * * * *", zone = "UTC")
        @DistributedLock(name = "job", skipIfBusy = true, waitUpTo = "1m")
        public void run() {
            action.run();
        }
    }

    static class ForTenant extends Job {
        @Scheduled(cron = "0 0 * * * *", zone = "UTC")
        @DistributedLock(name = "'job:' + @tenants.current()", skipIfBusy = true)
        public void run() {
            action.run();
        }
    }

    @Aspect
    @Order(0)
    @EnableAspectJAutoProxy
    @Component("tenants")
    public static class EachTenant {
        private String current = "";

        public String current() {
            return current;
        }

        @Around("execution(* dev.holdfast.spring.TicksTest.ForTenant.run())")
        public void repeat(ProceedingJoinPoint call) throws Throwable {
            for (String tenant : List.of("a", "b", "c")) {
                current = tenant;
                call.proceed();
            }
        }
    }

    private LockClient client() {
        return client(HoldModel.LEASE);
    }

    private LockClient client(HoldModel hold) {
        return LockClient.open(JobInstance.shared(server, hold), LockOptions.parse("memory:"), time);
    }

    private JobInstance start(Class<?>... jobs) {
        return new JobInstance(client(), runs::incrementAndGet, jobs);
    }

    private interface Scenario {
        void run(JobInstance first, JobInstance second) throws Exception;
    }

    private void assertRuns(int expected, List<Class<?>> jobs, Scenario scenario) throws Exception {
        time.run(() -> {
            try (JobInstance first = start(jobs.toArray(Class<?>[]::new));
                    JobInstance second = start(jobs.toArray(Class<?>[]::new))) {
                scenario.run(first, second);
            }
            return null;
        });
        assertThat(runs).hasValue(expected);
    }

    @Test
    void theRecipeRunsOncePerTick() throws Exception {
        time.run(() -> {
            for (int i = 0; i < 2; i++) {
                try (JobInstance instance = start(HourlyReport.class, Reports.class)) {
                    instance.tick(Duration.ZERO);
                }
            }
            return null;
        });
        assertThat(runs).hasValue(1);
    }

    @ParameterizedTest
    @ValueSource(classes = {Hourly.class, WithHoldTimes.class, WithoutZone.class})
    void aLateInstanceSkipsTheTick(Class<?> job) throws Exception {
        assertRuns(1, List.of(job), (first, second) -> {
            first.tick(Duration.ZERO);
            first.close();
            time.sleep(ofMinutes(50));
            second.tick(ofMinutes(50));
        });
    }

    @Test
    void clocksMayDifferBySeveralTicks() throws Exception {
        assertRuns(305, List.of(EachSecond.class), (ahead, behind) -> {
            for (int second = 0; second < 300; second++) {
                ahead.tick(ofSeconds(second + 5));
                behind.tick(ofSeconds(second));
                time.sleep(ofSeconds(1));
            }
        });
    }

    @Test
    void aSlightlyEarlyCallHasTheComingTick() throws Exception {
        assertRuns(2, List.of(Hourly.class), (first, second) -> {
            first.tick(Duration.ZERO);
            time.sleep(ofHours(1));
            second.tick(ofHours(1).minusMillis(5));
            assertThat(runs).hasValue(2);
            first.tick(ofHours(1));
        });
    }

    /** A scheduler with a thread per run makes both calls after a pause of the process. */
    @Test
    void twoCallsAtOneTickRunOnce() throws Exception {
        assertRuns(2, List.of(EachSecond.class), (first, paused) -> {
            first.tick(Duration.ZERO);
            paused.tick(ofMillis(1010));
            paused.tick(ofMillis(1020));
        });
    }

    @Test
    void aCallThatFindsTheLockBusyGivesItsTickBack() throws Exception {
        assertRuns(1, List.of(Hourly.class), (first, second) -> {
            first.context.getBean(LockClient.class).run(LockRequest.of("job"), lease -> first.tick(Duration.ZERO));
            assertThat(runs).hasValue(0);
            second.tick(ofSeconds(1));
        });
    }

    @Test
    void aJobThatWaitsForASharedLockRunsOnce() throws Exception {
        assertRuns(1, List.of(Waiting.class), (first, second) -> {
            LockRequest otherJob = LockRequest.of("job").holdAtLeast(ofSeconds(20));
            second.context.getBean(LockClient.class).run(otherJob, lease -> {});
            first.tick(Duration.ZERO);
            assertThat(runs).hasValue(1);
            second.tick(ofSeconds(21));
        });
    }

    @Test
    void eachTenantHasItsOwnMark() throws Exception {
        assertRuns(3, List.of(ForTenant.class, EachTenant.class), (first, late) -> {
            first.tick(Duration.ZERO);
            late.tick(ofSeconds(1));
        });
    }

    @Test
    void aFailedRunIsNotRepeated() throws Exception {
        assertRuns(0, List.of(Hourly.class), (first, second) -> {
            Runnable failing = () -> {
                throw new ArithmeticException();
            };
            try (JobInstance winner = new JobInstance(client(), failing, Hourly.class)) {
                assertThatThrownBy(() -> winner.tick(Duration.ZERO)).isInstanceOf(ArithmeticException.class);
            }
            second.tick(Duration.ZERO);
        });
    }

    @Test
    void aTickOutlastsAShortOutage() throws Exception {
        assertRuns(1, List.of(Hourly.class), (first, second) -> {
            server.kill();
            time.schedule(server::start, time.nanoTime() + ofSeconds(5).toNanos());
            first.tick(Duration.ZERO);
        });
    }

    @Test
    void onlyTheFirstTickOfALongOutageOccupiesTheScheduler() throws Exception {
        assertRuns(0, List.of(Hourly.class, Sibling.class), (first, second) -> {
            server.kill();
            first.setClock(Duration.ZERO);
            long start = time.nanoTime();
            first.tasks().forEach(task -> assertThatThrownBy(task::run).isInstanceOf(LockUnavailableException.class));
            assertThat(Duration.ofNanos(time.nanoTime() - start)).isBetween(ofSeconds(10), ofSeconds(13));
            server.start();
        });
    }

    @Test
    void theSchedulerWithTheDefaultNameGivesTheZone() throws Exception {
        assertRuns(1, List.of(WithoutZone.class, SimpleAsyncTaskScheduler.class), (first, second) -> {
            first.tick(Duration.ZERO);
            second.tick(Duration.ZERO);
        });
    }

    @Test
    void aCallByHandAlwaysRuns() throws Exception {
        assertRuns(4, List.of(Hourly.class), (first, second) -> {
            first.tick(Duration.ZERO);
            first.context.getBean(Hourly.class).run();
            first.tick(ofMinutes(1));
            second.context.getBean(Hourly.class).run();
            second.tick(ofMinutes(1));
        });
    }

    @Test
    void aCallByAnotherJobIsByHand() throws Exception {
        assertRuns(3, List.of(Hourly.class, Caller.class), (first, second) -> {
            first.tick(Duration.ZERO);
            second.setClock(Duration.ZERO);
            second.tasks().filter(task -> task.toString().contains("Caller")).forEach(Runnable::run);
        });
    }

    @Test
    void jobsWithOneLockHaveTheirOwnTicks() throws Exception {
        assertRuns(2, List.of(Hourly.class, Sibling.class), (first, second) -> {
            first.tick(Duration.ZERO);
            second.tick(Duration.ZERO);
        });
    }

    @Test
    void otherKindsOfJobsRunOnEachInstance() throws Exception {
        assertRuns(8, List.of(OnEachInstance.class), (first, second) -> {
            first.tick(Duration.ZERO);
            second.tick(Duration.ZERO);
        });
    }

    /** An instance without marks only takes the job's lock. */
    @Test
    void holdAtLeastStillExcludesAnInstanceWithoutMarks() throws Exception {
        LockRequest old = LockRequest.of("job").holdAtLeast(ofSeconds(30));
        assertRuns(2, List.of(WithHoldTimes.class), (first, second) -> {
            LockClient withoutMarks = second.context.getBean(LockClient.class);
            first.tick(Duration.ZERO);
            withoutMarks.tryRun(old, lease -> runs.incrementAndGet());
            time.sleep(ofHours(1));
            withoutMarks.tryRun(old, lease -> runs.incrementAndGet());
            first.tick(ofHours(1));
        });
    }

    @Test
    void contextsInMemoryShareNoMarks() throws Exception {
        String uri = "memory://" + UUID.randomUUID();
        try (JobInstance cached = new JobInstance(LockProviders.open(uri), runs::incrementAndGet, Hourly.class);
                JobInstance current = new JobInstance(LockProviders.open(uri), runs::incrementAndGet, Hourly.class)) {
            cached.tick(Duration.ZERO);
            current.tick(Duration.ZERO);
        }
        assertThat(runs).hasValue(2);
    }

    @Test
    void aMarkThatNeedsAConnectionEndsSoon() throws Exception {
        time.run(() -> {
            LockClient client = client(HoldModel.CONNECTION);
            try (JobInstance instance = new JobInstance(client, runs::incrementAndGet, Hourly.class)) {
                instance.tick(Duration.ZERO);
                time.sleep(ofSeconds(14));
                assertThat(client.heldLocks().orElseThrow()).hasSize(1);
                time.sleep(ofSeconds(2));
                assertThat(client.heldLocks().orElseThrow()).isEmpty();
            }
            return null;
        });
    }

    @Test
    void metersShowOnlyTheJobsLockAndItsOutage() throws Exception {
        SimpleMeterRegistry meters = new SimpleMeterRegistry();
        assertRuns(1, List.of(Hourly.class), (first, second) -> {
            for (JobInstance each : List.of(first, second)) {
                LockMetrics.of(each.context.getBean(LockClient.class))
                        .groupedBy(name -> name)
                        .bindTo(meters);
                each.tick(Duration.ZERO);
            }
            server.kill();
            assertThatThrownBy(() -> second.tick(ofHours(1))).isInstanceOf(LockUnavailableException.class);
            server.start();
            time.sleep(ofMinutes(1));
        });
        assertThat(meters.getMeters())
                .allMatch(meter -> "job".equals(meter.getId().getTag("lock")));
        for (String outcome : List.of("acquired", "busy", "unavailable")) {
            assertThat(meters.get("holdfast.lock.acquire")
                            .tag("outcome", outcome)
                            .timer()
                            .count())
                    .as(outcome)
                    .isEqualTo(1);
        }
        assertThat(meters.get("holdfast.lock.losses").counters()).allMatch(losses -> losses.count() == 0);
    }
}
