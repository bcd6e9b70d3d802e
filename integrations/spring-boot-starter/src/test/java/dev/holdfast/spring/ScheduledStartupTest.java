package dev.holdfast.spring;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Lazy;
import org.springframework.scheduling.TaskScheduler;
import org.springframework.scheduling.annotation.EnableScheduling;
import org.springframework.scheduling.annotation.Scheduled;
import org.springframework.scheduling.concurrent.ThreadPoolTaskScheduler;

/** Tests which {@code @Scheduled} methods must say whether one instance or each runs them. */
class ScheduledStartupTest {
    @EnableScheduling
    static class Scheduling {}

    static class ByCron {
        @Scheduled(cron = "${cron}")
        @DistributedLock(name = "job", waitUpTo = "${wait:}")
        public void run() {}
    }

    static class ByRate {
        @Scheduled(fixedRate = 3_600_000)
        @DistributedLock(name = "job", holdAtLeast = "1s")
        public void run() {}
    }

    static class ByDelay {
        @Scheduled(fixedDelayString = "PT1H")
        @DistributedLock(name = "job")
        public void run() {}
    }

    static class Unambiguous {
        @Scheduled(initialDelay = 3_600_000)
        @DistributedLock(name = "once")
        public void once() {}

        @Scheduled(cron = "@yearly")
        @DistributedLock(name = "permits", permits = 2)
        public void withPermit() {}

        @Scheduled(cron = "@yearly")
        @DistributedLock(name = "readers", shared = true)
        public void asReader() {}

        @Scheduled(cron = "0 0 0 31 2 *")
        @DistributedLock(name = "never", skipIfBusy = true)
        public void never() {}
    }

    static class Circular {
        @Autowired
        Circular self;

        @Scheduled(cron = "${cron:@yearly}")
        @DistributedLock(name = "job", skipIfBusy = true)
        public void run() {}
    }

    static class LazilyCircular {
        @Autowired
        @Lazy
        LazilyCircular self;

        @Scheduled(cron = "@yearly")
        @DistributedLock(name = "job", skipIfBusy = true)
        public void run() {}

        @Bean
        TaskScheduler taskScheduler() {
            return new ThreadPoolTaskScheduler();
        }
    }

    @ParameterizedTest
    @ValueSource(classes = {ByCron.class, ByRate.class, ByDelay.class})
    void aRepeatingJobMustChoose(Class<?> job) {
        assertThat(Startups.refusal(Startups.with(Scheduling.class, job).withPropertyValues("cron=@yearly")))
                .contains(".run", "skipIfBusy", "waitUpTo");
    }

    @Test
    void otherJobsStart() {
        ApplicationContextRunner application = Startups.with(Scheduling.class, ByCron.class, Unambiguous.class);
        application
                .withPropertyValues("cron=-")
                .run(context -> assertThat(context).hasNotFailed());
        application
                .withPropertyValues("cron=@yearly", "wait=0s")
                .run(context -> assertThat(context).hasNotFailed());
        Startups.with(ByCron.class, ByRate.class)
                .run(withoutScheduling -> assertThat(withoutScheduling).hasNotFailed());
    }

    @Test
    void aJobInACircularReferenceIsRefused() {
        assertThat(Startups.refusal(
                        Startups.with(Scheduling.class, Circular.class).withAllowCircularReferences(true)))
                .contains("without its proxy", "@Lazy");
        Startups.with(Scheduling.class, Circular.class)
                .withAllowCircularReferences(true)
                .withPropertyValues("cron=-")
                .run(disabled -> assertThat(disabled).hasNotFailed());
        Startups.with(Scheduling.class, LazilyCircular.class)
                .run(context -> assertThat(context).hasNotFailed());
    }
}
