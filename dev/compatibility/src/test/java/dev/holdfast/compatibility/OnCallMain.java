package dev.holdfast.compatibility;

import dev.holdfast.spring.DistributedLock;
import java.time.Instant;
import java.util.concurrent.CompletableFuture;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.scheduling.annotation.EnableScheduling;
import org.springframework.scheduling.annotation.Scheduled;

/** An instance of a web application with a healthy job, and one whose first run never ends. It prints each run. */
@EnableScheduling
@EnableAutoConfiguration
class OnCallMain {
    public static void main(String[] arguments) {
        SpringApplication.run(OnCallMain.class, arguments);
    }

    @Scheduled(cron = "*/2 * * * * *")
    @DistributedLock(name = "healthy", skipIfBusy = true)
    public void healthy() {
        System.out.println("ran healthy");
    }

    @Scheduled(cron = "*/2 * * * * *")
    @DistributedLock(name = "stuck", skipIfBusy = true)
    public CompletableFuture<Void> stuck() {
        System.out.println("ran stuck at " + Instant.now());
        return new CompletableFuture<>();
    }
}
