package dev.holdfast.spring;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.LockTimeoutException;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.cache.annotation.Cacheable;
import org.springframework.cache.annotation.EnableCaching;
import org.springframework.cache.concurrent.ConcurrentMapCacheManager;
import org.springframework.resilience.annotation.EnableResilientMethods;
import org.springframework.resilience.annotation.Retryable;
import org.springframework.scheduling.annotation.Async;
import org.springframework.scheduling.annotation.EnableAsync;

/** Tests the order of the lock, caching, retries and {@code @Async} that docs/spring-boot.md states. */
class AdviceOrderTest {
    private final ApplicationContextRunner application = new ApplicationContextRunner()
            .withUserConfiguration(LockAnnotationConfiguration.class)
            .withBean(LockClient.class, new PausableClock()::openClient)
            .withBean(ConcurrentMapCacheManager.class)
            .withBean(Service.class);

    @EnableCaching
    static class Caching {}

    @EnableCaching(order = 0)
    static class CachingFirst {}

    @EnableResilientMethods
    static class Retries {}

    @EnableAsync
    static class Asynchronous {}

    static class Service {
        @Async
        @DistributedLock(name = "x", waitUpTo = "0")
        public CompletableFuture<Boolean> holdsLater() {
            return CompletableFuture.completedFuture(CurrentLock.lease().isHeld());
        }

        @Cacheable("prices")
        @DistributedLock(name = "x", waitUpTo = "0")
        public int price() {
            return 7;
        }

        @Retryable(delay = 1)
        @DistributedLock(name = "x")
        public void failOnce(List<Long> tokens) {
            tokens.add(CurrentLock.lease().token());
            if (tokens.size() == 1) {
                throw new ArithmeticException();
            }
        }
    }

    @Test
    void aCacheHitNeedsTheLock() {
        application.withUserConfiguration(Caching.class).run(context -> {
            Service service = context.getBean(Service.class);
            service.price();
            try (Lease busy = context.getBean(LockClient.class).acquire(LockRequest.of("x"))) {
                assertThatThrownBy(service::price).isInstanceOf(LockTimeoutException.class);
            }
        });
    }

    @Test
    void aCacheHitSkipsTheLockIfCachingIsOrderedFirst() {
        application.withUserConfiguration(CachingFirst.class).run(context -> {
            Service service = context.getBean(Service.class);
            service.price();
            try (Lease busy = context.getBean(LockClient.class).acquire(LockRequest.of("x"))) {
                assertThat(service.price()).isEqualTo(7);
            }
        });
    }

    @Test
    void anAsyncMethodLocksOnTheExecutorsThread() {
        application.withUserConfiguration(Asynchronous.class).run(context -> {
            Service service = context.getBean(Service.class);
            assertThat(service.holdsLater().join()).isTrue();
            try (Lease busy = context.getBean(LockClient.class).acquire(LockRequest.of("x"))) {
                CompletableFuture<Boolean> result = service.holdsLater();
                assertThatThrownBy(result::join).hasCauseInstanceOf(LockTimeoutException.class);
            }
        });
    }

    @Test
    void eachAttemptOfARetryAcquiresTheLock() {
        application.withUserConfiguration(Retries.class).run(context -> {
            List<Long> tokens = new ArrayList<>();
            context.getBean(Service.class).failOnce(tokens);
            assertThat(tokens).hasSize(2).doesNotHaveDuplicates();
        });
    }
}
