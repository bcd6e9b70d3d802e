package dev.holdfast.spring;

import static java.time.Duration.ofHours;
import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.lock.HoldModel;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockEvent;
import dev.holdfast.lock.LockListener;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.LockProviders;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.internal.memory.MemoryServer;
import dev.holdfast.lock.testing.Wait;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import org.aopalliance.intercept.MethodInterceptor;
import org.aopalliance.intercept.MethodInvocation;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.aop.framework.ProxyFactory;
import org.springframework.beans.factory.config.BeanPostProcessor;
import org.springframework.resilience.annotation.Retryable;
import org.springframework.scheduling.annotation.Async;
import org.springframework.scheduling.annotation.Scheduled;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;

/** Runs each form of a cron job in two applications. */
@Timeout(60)
class TickShapesTest {
    private static final String HOURLY = "0 45 * * * *";

    private final MemoryServer server = MemoryServer.create();
    private final AtomicInteger runs = new AtomicInteger();
    private final AtomicInteger skips = new AtomicInteger();

    static class OnExecutor extends TicksTest.Job {
        @Async
        @Scheduled(cron = HOURLY)
        @DistributedLock(name = "job", skipIfBusy = true)
        public void run() {
            action.run();
        }
    }

    static class AsMono extends TicksTest.Job {
        @Scheduled(cron = HOURLY)
        @DistributedLock(name = "job", skipIfBusy = true)
        public Mono<Void> run() {
            return Mono.fromRunnable(action);
        }
    }

    static class AsFlux extends TicksTest.Job {
        @Scheduled(cron = HOURLY)
        @DistributedLock(name = "job", skipIfBusy = true)
        public Flux<Integer> run() {
            return Flux.just(1).doOnNext(one -> action.run());
        }
    }

    static class FromFuture extends TicksTest.Job {
        @Scheduled(cron = HOURLY)
        @DistributedLock(name = "job", skipIfBusy = true)
        public Mono<Void> run() {
            return Mono.fromFuture(() -> CompletableFuture.runAsync(action));
        }
    }

    static class TwoNames extends TicksTest.Job {
        @Scheduled(cron = HOURLY)
        @DistributedLock(
                name = {"job", "other"},
                skipIfBusy = true)
        public void run() {
            action.run();
        }
    }

    @Retention(RetentionPolicy.RUNTIME)
    @Scheduled(cron = "#{'${cron:" + HOURLY + "}'}")
    @DistributedLock(name = "job", skipIfBusy = true)
    @interface HourlyJob {}

    static class Composed extends TicksTest.Job {
        @HourlyJob
        void run() {
            action.run();
        }
    }

    interface Task {
        @DistributedLock(name = "job", skipIfBusy = true)
        void run();
    }

    static class BehindJdkProxy extends TicksTest.Job implements Task {
        @Override
        @Scheduled(cron = HOURLY)
        public void run() {
            action.run();
        }
    }

    abstract static class FailsFirst extends TicksTest.Job {
        private final AtomicInteger attempts = new AtomicInteger();

        void attempt() {
            if (attempts.incrementAndGet() % 2 == 1) {
                throw new ArithmeticException();
            }
            action.run();
        }
    }

    static class Retried extends FailsFirst {
        @Retryable(delay = 1)
        @Scheduled(cron = HOURLY)
        @DistributedLock(name = "job", skipIfBusy = true)
        public void run() {
            attempt();
        }
    }

    static class RetriedMono extends FailsFirst {
        @Retryable(delay = 1)
        @Scheduled(cron = HOURLY)
        @DistributedLock(name = "job", skipIfBusy = true)
        public Mono<Void> run() {
            return Mono.fromRunnable(this::attempt);
        }
    }

    static class TwoSchedules extends TicksTest.Job {
        @Scheduled(cron = "0 45 17 * * *")
        @Scheduled(cron = "0 45 18 * * *")
        @DistributedLock(name = "job", skipIfBusy = true)
        public void run() {
            action.run();
        }
    }

    /** Puts a second proxy around each job, as some libraries do. */
    static class Wrapping implements BeanPostProcessor {
        @Override
        public Object postProcessAfterInitialization(Object bean, String name) {
            if (!(bean instanceof TicksTest.Job)) {
                return bean;
            }
            ProxyFactory outer = new ProxyFactory(bean);
            outer.setProxyTargetClass(true);
            outer.addAdvice((MethodInterceptor) MethodInvocation::proceed);
            return outer.getProxy();
        }
    }

    private JobInstance start(Class<?>... beans) {
        LockClient client =
                LockProviders.open(JobInstance.shared(server, HoldModel.LEASE), LockOptions.parse("memory:"));
        client.addListener(new LockListener() {
            @Override
            public void failed(LockEvent event, Failure why) {
                skips.incrementAndGet();
            }
        });
        return new JobInstance(client, runs::incrementAndGet, beans);
    }

    /** Makes one call, and waits until it has ended. */
    private void call(JobInstance instance, int hour) throws Exception {
        int before = runs.get() + skips.get();
        instance.setClock(ofHours(hour));
        instance.tasks().findFirst().orElseThrow().run();
        Wait.until("the call has run or skipped", () -> runs.get() + skips.get() > before);
    }

    private void assertOneRunPerTick(Class<?>... beans) throws Exception {
        try (JobInstance first = start(beans);
                JobInstance second = start(beans)) {
            LockClient locks = first.context.getBean(LockClient.class);
            for (int hour = 0; hour < 2; hour++) {
                for (JobInstance each : List.of(first, second)) {
                    call(each, hour);
                    Wait.until(
                            "the lock is free",
                            () -> locks.inspect("job").orElseThrow().holder().isEmpty());
                    assertThat(runs).hasValue(hour + 1);
                }
            }
        }
    }

    @ParameterizedTest
    @ValueSource(
            classes = {
                OnExecutor.class,
                AsMono.class,
                AsFlux.class,
                FromFuture.class,
                TwoNames.class,
                Composed.class,
                BehindJdkProxy.class,
                Retried.class,
                RetriedMono.class,
                TwoSchedules.class
            })
    void runsOncePerTick(Class<?> job) throws Exception {
        assertOneRunPerTick(job);
    }

    @Test
    @Tag("full")
    void aSuspendingFunctionRunsOncePerTick() throws Exception {
        assertOneRunPerTick(Class.forName("dev.holdfast.spring.SuspendingJob"));
    }

    @Test
    void runsOncePerTickBehindAnotherProxy() throws Exception {
        assertOneRunPerTick(TicksTest.Hourly.class, Wrapping.class);
    }

    @Test
    void aMonoThatFindsTheLockBusyGivesItsTickBack() throws Exception {
        try (JobInstance first = start(AsMono.class);
                JobInstance second = start(AsMono.class)) {
            LockClient locks = first.context.getBean(LockClient.class);
            locks.run(LockRequest.of("job"), lease -> call(first, 0));
            Wait.until("the mark is free", () -> locks.heldLocks().orElseThrow().isEmpty());
            call(second, 0);
            assertThat(runs).hasValue(1);
        }
    }
}
