package shop;

import io.micronaut.context.annotation.Requires;
import io.micronaut.scheduling.annotation.Scheduled;
import jakarta.inject.Singleton;
import java.util.concurrent.CountDownLatch;

/** Two jobs that keep their scheduler threads until the process ends. */
@Singleton
@Requires(property = "slow-jobs")
class SlowJobs {
    private final CountDownLatch never = new CountDownLatch(1);

    @Scheduled(fixedDelay = "1h")
    void first() throws InterruptedException {
        System.out.println("first slow job started");
        never.await();
    }

    @Scheduled(fixedDelay = "1h")
    void second() throws InterruptedException {
        System.out.println("second slow job started");
        never.await();
    }
}
