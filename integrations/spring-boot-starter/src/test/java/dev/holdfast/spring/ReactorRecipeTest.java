package dev.holdfast.spring;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LeaseLostException;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.testing.Wait;
import dev.holdfast.spring.recipes.ReactorLocks;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.Test;
import org.springframework.transaction.reactive.TransactionalOperator;
import reactor.core.Disposable;
import reactor.core.publisher.Mono;
import reactor.util.context.Context;

/** Runs the Reactor recipe of docs/spring-boot.md. */
class ReactorRecipeTest extends ReactiveFixture {
    private static final String X = "x";

    private final ReactorLocks locks = context.getBean(ReactorLocks.class);
    private final CompletableFuture<Lease> started = new CompletableFuture<>();
    private final AtomicBoolean cancelled = new AtomicBoolean();

    ReactorRecipeTest() {
        super(ReactorLocks.class);
    }

    @Test
    void keepsTheTraceIdAndReleasesBeforeTheResult() throws Exception {
        Mono<String> traceId = Mono.deferContextual(view -> Mono.just(view.getOrDefault("traceId", "none")));
        Mono<String> call = locks.withLock(X, lease -> traceId).contextWrite(Context.of("traceId", "7"));
        assertThat(call.block()).isEqualTo("7");
        assertThat(isHeld("x")).isFalse();
    }

    @Test
    void aWriteRollsBackWithItsCallersTransaction() {
        var operator = TransactionalOperator.create(transactions);
        Mono<Void> write = operator.transactional(Mono.fromRunnable(() -> transactions.steps.add("write")));
        Mono<Void> caller = locks.withLock(X, lease -> write).then(Mono.error(new ArithmeticException()));
        assertThatThrownBy(operator.transactional(caller)::block).isInstanceOf(ArithmeticException.class);
        assertThat(transactions.steps).containsExactly("begin", "write", "rollback");
    }

    @Test
    void aCancellationLetsTheWorkFinishUnderTheLock() throws Exception {
        CompletableFuture<Void> work = new CompletableFuture<>();
        Disposable call = locks.withLock(X, lease -> Mono.fromFuture(work)).subscribe();
        Wait.until("the work has begun", () -> work.getNumberOfDependents() > 0);
        call.dispose();
        assertStaysHeld("x");
        assertThat(work.complete(null)).isTrue();
        awaitFree("x");
    }

    @Test
    void aCancelledWaiterNeverRuns() throws Exception {
        client.run(
                LockRequest.of(X),
                held -> locks.withLock(X, this::endlessWork).subscribe().dispose());
        assertThat(locks.withLock(X, ReactiveFixture::token).block()).isPositive();
        assertThat(started).isNotDone();
    }

    @Test
    void aLossStopsTheWork() throws Exception {
        CompletableFuture<Void> call = locks.withLock(X, this::endlessWork).toFuture();
        Lease lease = started.get();
        clock.pause();
        assertThat(lease.isHeld()).isFalse();
        Wait.until("the work is cancelled", cancelled::get);
        assertThatThrownBy(call::get).hasCauseInstanceOf(LeaseLostException.class);
    }

    private Mono<Void> endlessWork(Lease lease) {
        started.complete(lease);
        return Mono.<Void>never().doOnCancel(() -> cancelled.set(true));
    }
}
