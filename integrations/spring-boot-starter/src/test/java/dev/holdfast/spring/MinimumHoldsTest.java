package dev.holdfast.spring;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.spring.ScheduledStartupTest.Scheduling;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.context.annotation.Lazy;
import org.springframework.scheduling.annotation.Scheduled;

/** Tests which jobs must state {@code holdAtLeast}, because their lock cannot know the tick. */
class MinimumHoldsTest {
    static class ByRate {
        @Scheduled(initialDelay = 1, fixedRate = 24, timeUnit = TimeUnit.HOURS)
        @DistributedLock(name = "job", skipIfBusy = true)
        public void run() {}
    }

    static class ByDelay {
        @Scheduled(initialDelay = 3_600_000, fixedDelayString = "${delay:3000}")
        @DistributedLock(name = "job", skipIfBusy = true)
        public void run() {}
    }

    static class Stated {
        @Scheduled(initialDelay = 3_600_000, fixedDelay = 3_600_000)
        @DistributedLock(name = "job", skipIfBusy = true, holdAtLeast = "${hold}")
        public void run() {}
    }

    static class ThroughOwnProxy {
        @Autowired
        @Lazy
        ThroughOwnProxy self;

        @Scheduled(cron = "@hourly")
        public void run() {
            self.work();
        }

        @DistributedLock(name = "job", skipIfBusy = true)
        public void work() {}
    }

    interface Reports {
        void send();
    }

    static class LockedReports implements Reports {
        @Override
        @DistributedLock(name = "report", skipIfBusy = true)
        public void send() {}
    }

    static class OtherReports implements Reports {
        @Override
        public void send() {}
    }

    abstract static class Caller {
        @Autowired
        Reports lockedReports;
    }

    static class Facade extends Caller {
        @Scheduled(cron = "${cron:0 0 1,3 * * *}")
        public void run() {
            lockedReports.send();
        }
    }

    static class Unambiguous extends Caller {
        @Autowired
        LockClient locks;

        @Scheduled(cron = "@yearly")
        @DistributedLock(name = "job", skipIfBusy = true)
        public void withTicks() {
            lockedReports.send();
        }

        @Scheduled(cron = "@yearly")
        public void withTheClient() throws InterruptedException {
            if (locks.tryAcquire(LockRequest.of("job")).isPresent()) {
                lockedReports.send();
            }
        }

        @Scheduled(initialDelay = 3_600_000)
        public void once() {
            lockedReports.send();
        }

        public void byHand() {
            lockedReports.send();
        }

        @Scheduled(initialDelay = 3_600_000, fixedRate = 1000)
        @DistributedLock(name = "permits", permits = 2, skipIfBusy = true)
        public void withPermit() {}
    }

    private static ApplicationContextRunner application(Class<?> job) {
        return Startups.with(Scheduling.class, job).withBean("lockedReports", LockedReports.class);
    }

    private static void assertStarts(ApplicationContextRunner application) {
        application.run(context -> assertThat(context).hasNotFailed());
    }

    @ParameterizedTest
    @CsvSource({
        "dev.holdfast.spring.MinimumHoldsTest$ByRate, 3000, 21h",
        "dev.holdfast.spring.MinimumHoldsTest$ByDelay, 3000, 2700ms",
        "dev.holdfast.spring.MinimumHoldsTest$ByDelay, PT1M, 54s",
        "dev.holdfast.spring.MinimumHoldsTest$ByDelay, PT1H, 54m",
        "dev.holdfast.spring.MinimumHoldsTest$ThroughOwnProxy, 3000, 54m",
        "dev.holdfast.spring.MinimumHoldsTest$Facade, 3000, 108m"
    })
    void theRefusalOffersMostOfTheInterval(Class<?> job, String delay, String most) {
        ApplicationContextRunner application = application(job).withPropertyValues("delay=" + delay);
        assertThat(Startups.refusal(application)).contains("holdAtLeast = \"" + most + "\"", "holdAtLeast = \"0s\"");
        assertStarts(application(Stated.class).withPropertyValues("hold=" + most));
    }

    @ParameterizedTest
    @ValueSource(strings = {"0s", ""})
    void zeroAndABlankPropertyCountAsStated(String hold) {
        assertStarts(application(Stated.class).withPropertyValues("hold=" + hold));
    }

    @Test
    void theRefusalOfAFacadeNamesBothMethods() {
        assertThat(Startups.refusal(application(Facade.class))).contains("LockedReports.send", "Facade.run");
    }

    @ParameterizedTest
    @ValueSource(strings = {"-", "0 0 0 31 2 *"})
    void aScheduleWithoutTicksIsExempt(String cron) {
        assertStarts(application(Facade.class).withPropertyValues("cron=" + cron));
    }

    @Test
    void otherCallersStart() {
        assertStarts(application(Unambiguous.class));
        assertStarts(application(ByDelay.class).withPropertyValues("delay=" + Long.MAX_VALUE));
        assertStarts(application(Facade.class).withBean(OtherReports.class));
        assertStarts(Startups.with(ByRate.class, LockedReports.class, Facade.class));
    }
}
