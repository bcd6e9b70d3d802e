package dev.holdfast.compatibility;

import dev.holdfast.lock.LockClient;
import dev.holdfast.shedlock.HoldfastLockProvider;
import dev.holdfast.spring.integration.HoldfastLockRegistry;
import java.time.Duration;
import java.time.Instant;
import java.util.concurrent.locks.Lock;
import net.javacrumbs.shedlock.core.LockConfiguration;
import net.javacrumbs.shedlock.core.SimpleLock;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.context.annotation.Bean;
import org.springframework.integration.support.locks.LockRegistry;

/** Runs on an application's class path: starts Spring Boot with both adapters. Exits with 0 if they share a lock. */
// Spring Boot 3 connects to localhost as soon as it finds the MongoDB driver.
@EnableAutoConfiguration(excludeName = "org.springframework.boot.autoconfigure.mongo.MongoAutoConfiguration")
final class IntegrationsMain {
    @Bean
    HoldfastLockProvider lockProvider(LockClient locks) {
        return new HoldfastLockProvider(locks);
    }

    @Bean
    HoldfastLockRegistry lockRegistry(LockClient locks) {
        return new HoldfastLockRegistry(locks);
    }

    public static void main(String[] arguments) {
        try (var context = SpringApplication.run(IntegrationsMain.class, "--holdfast.uri=memory:")) {
            Duration hour = Duration.ofHours(1);
            SimpleLock job = context.getBean(HoldfastLockProvider.class)
                    .lock(new LockConfiguration(Instant.now(), "job", hour, Duration.ZERO))
                    .flatMap(lock -> lock.extend(hour, Duration.ZERO))
                    .orElseThrow();
            Lock lock = context.getBean(LockRegistry.class).obtain("job");
            if (lock.tryLock()) {
                throw new AssertionError("Both adapters hold the lock");
            }
            job.unlock();
            if (!lock.tryLock()) {
                throw new AssertionError("The lock is still held");
            }
            lock.unlock();
        }
    }
}
