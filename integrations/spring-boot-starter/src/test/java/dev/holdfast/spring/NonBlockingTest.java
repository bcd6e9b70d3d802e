package dev.holdfast.spring;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.internal.memory.MemoryLockProvider;
import dev.holdfast.lock.spi.AcquireResult;
import dev.holdfast.lock.spi.Hold;
import dev.holdfast.lock.spi.LockBackend;
import dev.holdfast.lock.spi.LockProvider;
import dev.holdfast.lock.spi.ReleaseSignals;
import dev.holdfast.lock.spi.TimeSource;
import dev.holdfast.lock.testing.Wait;
import java.lang.reflect.Proxy;
import java.time.Duration;
import java.util.List;
import java.util.UUID;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.springframework.aop.support.AopUtils;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;
import reactor.core.scheduler.Schedulers;

/**
 * Does the job of BlockHound without an agent in the shared JVM. The client blocks only in those methods of its time
 * source and backend that declare {@link InterruptedException}, and this test records their calls on an event loop.
 */
class NonBlockingTest {
    private final List<String> violations = new CopyOnWriteArrayList<>();
    private final LockClient client = LockClient.open(
            watch(LockProvider.class, new MemoryLockProvider()),
            LockOptions.parse("memory://" + UUID.randomUUID()),
            watch(TimeSource.class, Wait.TIME));

    private <T> T watch(Class<T> type, T target, Class<?>... more) {
        Class<?>[] types = Stream.concat(Stream.of(type), Stream.of(more)).toArray(Class<?>[]::new);
        return type.cast(Proxy.newProxyInstance(type.getClassLoader(), types, (proxy, method, arguments) -> {
            if (Schedulers.isInNonBlockingThread()
                    && List.of(method.getExceptionTypes()).contains(InterruptedException.class)) {
                violations.add(method.getName());
            }
            return watchResult(AopUtils.invokeJoinpointUsingReflection(target, method, arguments));
        }));
    }

    private Object watchResult(Object result) {
        if (result instanceof LockBackend backend) {
            return watch(LockBackend.class, backend, ReleaseSignals.class);
        } else if (result instanceof AcquireResult.Granted granted) {
            return new AcquireResult.Granted(watch(Hold.class, granted.hold()), granted.confirmedAt());
        } else if (result instanceof AcquireResult.Queued queued) {
            return new AcquireResult.Queued(watch(AcquireResult.Place.class, queued.place()));
        }
        return result;
    }

    private static <T> T onEventLoop(Mono<T> call) {
        return call.subscribeOn(Schedulers.single()).block(Duration.ofSeconds(60));
    }

    @Test
    void acquiringReleasingAndCancellingDoNotBlockTheEventLoop() {
        new ApplicationContextRunner()
                .withUserConfiguration(LockAnnotationConfiguration.class, ReactiveFixture.Transactions.class)
                .withBean(LockClient.class, () -> client)
                .withBean(ReactiveFixture.Service.class)
                .withBean(ManualTransactions.class)
                .run(context -> {
                    var service = context.getBean(ReactiveFixture.Service.class);
                    // The holders need the only event loop to finish, while the other calls wait for them.
                    Mono<Integer> work = Mono.just(1).publishOn(Schedulers.single());
                    Mono<Integer> completed = service.mono("x", lease -> work);
                    Mono<Integer> cancelled =
                            service.flux(work.concatWith(Mono.never())).next();
                    assertThat(onEventLoop(Flux.range(0, 10)
                                    .flatMap(i -> Flux.merge(completed, cancelled))
                                    .count()))
                            .isEqualTo(20);
                    assertThat(onEventLoop(service.<Integer>permit(lease -> work)))
                            .isEqualTo(1);
                    assertThat(onEventLoop(service.<Integer>transactional(lease -> work)))
                            .isEqualTo(1);
                    assertThat(violations).isEmpty();

                    onEventLoop(Mono.fromCallable(() -> client.call(LockRequest.of("free"), lease -> 1)));
                    assertThat(violations).as("violations of a blocking call").contains("acquire", "release");
                });
    }
}
