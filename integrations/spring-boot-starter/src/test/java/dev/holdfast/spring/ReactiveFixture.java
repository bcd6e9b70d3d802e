package dev.holdfast.spring;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.testing.Wait;
import java.time.Duration;
import java.util.function.Function;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Timeout;
import org.reactivestreams.Publisher;
import org.springframework.context.annotation.AnnotationConfigApplicationContext;
import org.springframework.transaction.annotation.EnableTransactionManagement;
import org.springframework.transaction.annotation.Propagation;
import org.springframework.transaction.annotation.Transactional;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;

/** An application with reactive annotated methods, whose work each test supplies. */
@Timeout(60)
abstract class ReactiveFixture {
    final PausableClock clock = new PausableClock();
    final LockClient client = clock.openClient();
    final ManualTransactions transactions = new ManualTransactions();
    final AnnotationConfigApplicationContext context = new AnnotationConfigApplicationContext();
    final Service service;

    ReactiveFixture(Class<?>... beans) {
        context.registerBean(LockClient.class, () -> client);
        context.registerBean(ManualTransactions.class, () -> transactions);
        context.register(LockAnnotationConfiguration.class, Transactions.class, Service.class);
        for (Class<?> bean : beans) {
            context.register(bean);
        }
        context.refresh();
        service = context.getBean(Service.class);
    }

    @EnableTransactionManagement
    static class Transactions {}

    interface Work<T> extends Function<Lease, Mono<T>> {}

    static class Service {
        @DistributedLock(name = "#name", waitUpTo = "1h", onCancel = "cancel")
        public <T> Mono<T> mono(String name, Work<T> work) {
            return work.apply(CurrentLock.lease());
        }

        @DistributedLock(name = "x", waitUpTo = "1h")
        public <T> Flux<T> flux(Publisher<T> work) {
            return Flux.from(work);
        }

        @DistributedLock(name = "x", waitUpTo = "0")
        public <T> Mono<T> withoutWait(Mono<T> work) {
            return work;
        }

        @DistributedLock(name = "x", skipIfBusy = true)
        public <T> Mono<T> skipped(Mono<T> work) {
            return work;
        }

        @DistributedLock(name = "y", waitUpTo = "1h")
        @DistributedLock(name = "x")
        public Mono<String> both() {
            return Mono.just(
                    CurrentLock.lease("x").name() + CurrentLock.lease("y").name());
        }

        @DistributedLock(name = "x", permits = 2, skipIfBusy = true, onCancel = "cancel")
        public <T> Mono<T> permit(Work<T> work) {
            return work.apply(CurrentLock.lease());
        }

        @DistributedLock(name = "blocking")
        public String blocking() {
            return CurrentLock.lease().name() + " in " + CurrentLock.lease("x").name();
        }

        @Transactional
        @DistributedLock(name = "x", waitUpTo = "1h")
        public <T> Mono<T> transactional(Work<T> work) {
            return work.apply(CurrentLock.lease());
        }

        @Transactional(propagation = Propagation.REQUIRES_NEW)
        @DistributedLock(name = "x", waitUpTo = "1h")
        public Mono<Long> inNewTransaction() {
            return token(CurrentLock.lease());
        }
    }

    static Mono<Long> token(Lease lease) {
        return Mono.just(lease.token());
    }

    @AfterEach
    void close() {
        context.close();
    }

    Lease hold(String name) throws InterruptedException {
        return client.acquire(LockRequest.of(name));
    }

    boolean isHeld(String name) throws InterruptedException {
        return client.inspect(name).orElseThrow().holder().isPresent();
    }

    /** Waits a little, because a wrong release would be asynchronous. */
    void assertStaysHeld(String name) throws InterruptedException {
        assertThat(client.tryAcquire(LockRequest.of(name).waitUpTo(Duration.ofMillis(50))))
                .isEmpty();
    }

    void awaitFree(String name) throws Exception {
        Wait.until(name + " is free", () -> !isHeld(name));
    }
}
