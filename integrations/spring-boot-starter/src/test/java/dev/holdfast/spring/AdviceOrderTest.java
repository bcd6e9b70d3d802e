package dev.holdfast.spring;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LeaseLostException;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.LockTimeoutException;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.resilience.annotation.EnableResilientMethods;
import org.springframework.resilience.annotation.Retryable;
import org.springframework.scheduling.annotation.Async;
import org.springframework.scheduling.annotation.EnableAsync;

/** Tests the order of the lock, retries and {@code @Async} that docs/spring-boot.md states. */
class AdviceOrderTest {
    private final ApplicationContextRunner application = new ApplicationContextRunner()
            .withUserConfiguration(LockAnnotationConfiguration.class)
            .withBean(LockClient.class, new PausableClock()::openClient)
            .withBean(Service.class);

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

        @Retryable(delay = 1, excludes = LeaseLostException.class)
        @DistributedLock(name = "x")
        public void loseTheLease(AtomicInteger runs) {
            runs.incrementAndGet();
            CurrentLock.lease().reportLoss("a test");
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
    void finishedWorkIsNotRetriedAfterALoss() {
        application.withUserConfiguration(Retries.class).run(context -> {
            AtomicInteger runs = new AtomicInteger();
            assertThatThrownBy(() -> context.getBean(Service.class).loseTheLease(runs))
                    .isInstanceOf(LeaseLostException.class);
            assertThat(runs).hasValue(1);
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
