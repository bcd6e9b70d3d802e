package dev.holdfast.spring;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.lock.LeaseLostException;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.LockUnavailableException;
import dev.holdfast.lock.memory.MemoryLockProvider;
import dev.holdfast.lock.memory.MemoryServer;
import dev.holdfast.lock.memory.VirtualTime;
import dev.holdfast.spring.recipes.HourlyReport;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.ScheduledFuture;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.springframework.context.ApplicationContext;
import org.springframework.context.annotation.AnnotationConfigApplicationContext;
import org.springframework.core.env.MapPropertySource;
import org.springframework.scheduling.Trigger;
import org.springframework.scheduling.annotation.EnableScheduling;
import org.springframework.scheduling.annotation.Scheduled;
import org.springframework.scheduling.concurrent.ThreadPoolTaskScheduler;
import org.springframework.scheduling.config.ScheduledTaskHolder;

/** Runs the scheduled job of docs/spring-recipes.md in two applications, on virtual time. */
class ScheduledRecipeTest {
    private final VirtualTime time = new VirtualTime();
    private final MemoryServer server = MemoryServer.create(time);
    private final AtomicInteger runs = new AtomicInteger();

    @Test
    void runsOncePerTickAlthoughTheClocksDiffer() throws Exception {
        time.run(() -> {
            try (var early = start(runs::incrementAndGet);
                    var late = start(runs::incrementAndGet)) {
                for (int i = 0; i < 6; i++) {
                    tick(early);
                    time.sleep(Duration.ofMillis(100));
                    tick(late);
                    time.sleep(Duration.ofHours(1));
                }
            }
            return null;
        });
        assertThat(runs).hasValue(6);
    }

    @Test
    void aHungRunDoesNotBlockTheNextTick() throws Exception {
        time.run(() -> {
            try (var healthy = start(runs::incrementAndGet);
                    var hung = start(() -> {
                        time.sleep(Duration.ofHours(1));
                        tick(healthy);
                    })) {
                assertThatThrownBy(() -> tick(hung)).isInstanceOf(LeaseLostException.class);
            }
            return null;
        });
        assertThat(runs).hasValue(1);
    }

    @Test
    void onlyTheVariantWithAWaitKeepsItsTickThroughARestart() throws Exception {
        time.run(() -> {
            try (var plain = start(runs::incrementAndGet);
                    var waiting = startWaiting("30s")) {
                server.kill();
                time.schedule(
                        server::start, time.nanoTime() + Duration.ofSeconds(5).toNanos());
                assertThatThrownBy(() -> tick(plain)).isInstanceOf(LockUnavailableException.class);
                tick(waiting);
            }
            return null;
        });
        assertThat(runs).hasValue(1);
    }

    @ParameterizedTest
    @CsvSource({"30s, 15, 1", "20s, 15, 2", "20s, 0, 1", "'', 0, 2"})
    void aLaterContextRunsAgainIfItsWaitOutlastsTheHold(String hold, int secondsLate, int expected) throws Exception {
        time.run(() -> {
            for (int i = 0; i < 2; i++) {
                try (var instance = startWaiting(hold)) {
                    tick(instance);
                }
                time.sleep(Duration.ofSeconds(secondsLate));
            }
            return null;
        });
        assertThat(runs).hasValue(expected);
    }

    /** The variant of docs/patterns.md, with a placeholder for the minimum hold. */
    @EnableScheduling
    static class WaitingReport extends HourlyReport {
        WaitingReport(Reports reports) {
            super(reports);
        }

        @Override
        @Scheduled(cron = "0 0 * * * *", zone = "UTC")
        @DistributedLock(
                name = "report",
                skipIfBusy = true,
                waitUpTo = "10s",
                holdAtLeast = "${jobs.hold:20s}",
                maxHold = "50m")
        public void send() throws InterruptedException {
            super.send();
        }
    }

    private AnnotationConfigApplicationContext startWaiting(String hold) {
        return start(WaitingReport.class, runs::incrementAndGet, Map.of("jobs.hold", hold));
    }

    private AnnotationConfigApplicationContext start(HourlyReport.Reports reports) {
        return start(HourlyReport.class, reports, Map.of());
    }

    private AnnotationConfigApplicationContext start(
            Class<?> job, HourlyReport.Reports reports, Map<String, Object> properties) {
        var context = new AnnotationConfigApplicationContext();
        context.getEnvironment().getPropertySources().addFirst(new MapPropertySource("test", properties));
        context.registerBean(
                LockClient.class,
                () -> LockClient.open(MemoryLockProvider.on(server.link()), LockOptions.parse("memory:"), time));
        context.registerBean(HourlyReport.Reports.class, () -> reports);
        context.register(LockAnnotationConfiguration.class, IdleScheduler.class, job);
        context.refresh();
        return context;
    }

    private static void tick(ApplicationContext context) {
        var tasks = context.getBean(ScheduledTaskHolder.class).getScheduledTasks();
        assertThat(tasks).hasSize(1);
        tasks.forEach(scheduled -> scheduled.getTask().getRunnable().run());
    }

    /** Keeps the wall clock from adding a tick. */
    @SuppressWarnings("serial")
    static class IdleScheduler extends ThreadPoolTaskScheduler {
        @Override
        public @Nullable ScheduledFuture<?> schedule(Runnable task, Trigger trigger) {
            return null;
        }
    }
}
