package dev.holdfast.sample;

import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.context.annotation.Profile;
import org.springframework.scheduling.annotation.Scheduled;
import org.springframework.scheduling.concurrent.SimpleAsyncTaskScheduler;

/** Adds a job with a fixed delay, on the scheduler that Spring Boot uses for virtual threads. */
@Configuration(proxyBeanMethods = false)
@Profile("poller")
class Poller {
    @Bean
    static SimpleAsyncTaskScheduler taskScheduler() {
        return new SimpleAsyncTaskScheduler();
    }

    @Scheduled(fixedDelay = 60_000)
    void poll() {}
}
