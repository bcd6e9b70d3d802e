package dev.holdfast.spring;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.lock.LeaseLostException;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockOptions;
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
    void keepsItsTickThroughARestart() throws Exception {
        time.run(() -> {
            try (var instance = start(runs::incrementAndGet)) {
                server.kill();
                time.schedule(
                        server::start, time.nanoTime() + Duration.ofSeconds(5).toNanos());
                tick(instance);
            }
            return null;
        });
        assertThat(runs).hasValue(1);
    }

    @ParameterizedTest
    @CsvSource({"30s, 25, 1", "20s, 25, 2", "'', 0, 2"})
    void aLaterContextRunsAgainOnlyAfterTheHold(String hold, int secondsLate, int expected) throws Exception {
        time.run(() -> {
            for (int i = 0; i < 2; i++) {
                try (var instance = startWithHold(hold)) {
                    tick(instance);
                }
                time.sleep(Duration.ofSeconds(secondsLate));
            }
            return null;
        });
        assertThat(runs).hasValue(expected);
    }

    /** The recipe, with a placeholder for the minimum hold. */
    @EnableScheduling
    static class ConfigurableReport extends HourlyReport {
        ConfigurableReport(Reports reports) {
            super(reports);
        }

        @Override
        @Scheduled(cron = "0 0 * * * *", zone = "UTC")
        @DistributedLock(
                name = "report",
                skipIfBusy = true,
                retryFor = "10s",
                holdAtLeast = "${jobs.hold:30s}",
                maxHold = "50m")
        public void send() throws InterruptedException {
            super.send();
        }
    }

    private AnnotationConfigApplicationContext startWithHold(String hold) {
        return start(ConfigurableReport.class, runs::incrementAndGet, Map.of("jobs.hold", hold));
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
