package dev.holdfast.compatibility;

import dev.holdfast.spring.DistributedLock;
import dev.holdfast.spring.HoldfastAutoConfiguration;
import java.time.Clock;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.ScheduledFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import org.jspecify.annotations.Nullable;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.SpringBootVersion;
import org.springframework.boot.autoconfigure.ImportAutoConfiguration;
import org.springframework.boot.autoconfigure.context.PropertyPlaceholderAutoConfiguration;
import org.springframework.context.annotation.Bean;
import org.springframework.scheduling.Trigger;
import org.springframework.scheduling.annotation.Async;
import org.springframework.scheduling.annotation.EnableAsync;
import org.springframework.scheduling.annotation.EnableScheduling;
import org.springframework.scheduling.annotation.Scheduled;
import org.springframework.scheduling.concurrent.ThreadPoolTaskScheduler;
import reactor.core.publisher.Mono;

/**
 * An instance of a Spring Boot application with one job of each form. It prints each run with the number of its tick. The
 * property {@code ahead} sets its clock ahead, and {@code late} delays each call of its scheduler.
 */
@EnableScheduling
@EnableAsync
@ImportAutoConfiguration({HoldfastAutoConfiguration.class, PropertyPlaceholderAutoConfiguration.class})
class JobsMain {
    static final List<String> FREQUENT_JOBS = List.of("plain", "async", "mono", "two");
    static final Duration FREQUENT = Duration.ofSeconds(3);
    static final Duration RARE = Duration.ofSeconds(12);

    private static final String EVERY_TICK = "*/3 * * * * *";
    private static final Clock CLOCK = Clock.offset(Clock.systemUTC(), Duration.ofSeconds(Long.getLong("ahead", 0)));

    public static void main(String[] arguments) {
        SpringApplication.run(JobsMain.class, arguments);
        System.out.println("ready on Spring Boot " + SpringBootVersion.getVersion());
    }

    @Bean
    @SuppressWarnings("serial")
    static ThreadPoolTaskScheduler taskScheduler() {
        ThreadPoolTaskScheduler scheduler = new ThreadPoolTaskScheduler() {
            @Override
            public @Nullable ScheduledFuture<?> schedule(Runnable task, Trigger trigger) {
                return super.schedule(() -> runLate(task), trigger);
            }
        };
        scheduler.setClock(CLOCK);
        scheduler.setPoolSize(12);
        return scheduler;
    }

    private static void runLate(Runnable task) {
        LockSupport.parkNanos(TimeUnit.SECONDS.toNanos(Long.getLong("late", 0)));
        task.run();
    }

    @Scheduled(cron = EVERY_TICK)
    @DistributedLock(name = "plain", skipIfBusy = true)
    public void plain() {
        print("plain", FREQUENT);
    }

    @Async
    @Scheduled(cron = EVERY_TICK)
    @DistributedLock(name = "async", skipIfBusy = true)
    public void async() {
        print("async", FREQUENT);
    }

    @Scheduled(cron = EVERY_TICK)
    @DistributedLock(name = "mono", skipIfBusy = true)
    public Mono<Void> mono() {
        return Mono.fromRunnable(() -> print("mono", FREQUENT));
    }

    @Scheduled(cron = "0/6 * * * * *")
    @Scheduled(cron = "3/6 * * * * *")
    @DistributedLock(name = "two", skipIfBusy = true)
    public void two() {
        print("two", FREQUENT);
    }

    @Scheduled(cron = "*/12 * * * * *")
    @DistributedLock(name = "rare", skipIfBusy = true)
    public void rare() {
        print("rare", RARE);
    }

    private static void print(String job, Duration interval) {
        System.out.println("ran " + job + " " + tickAt(CLOCK.millis(), interval));
    }

    /** Allows for a call that is slightly early. */
    static long tickAt(long millis, Duration interval) {
        return (millis + 100) / interval.toMillis();
    }
}
