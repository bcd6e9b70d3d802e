package dev.holdfast.spring;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LeaseLostException;
import dev.holdfast.lock.LockEvent;
import dev.holdfast.lock.LockListener;
import dev.holdfast.lock.LockTimeoutException;
import dev.holdfast.lock.testing.Wait;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import org.aspectj.lang.annotation.Aspect;
import org.aspectj.lang.annotation.Before;
import org.junit.jupiter.api.Test;
import org.reactivestreams.Subscription;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.context.annotation.EnableAspectJAutoProxy;
import reactor.core.Disposable;
import reactor.core.publisher.BaseSubscriber;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;
import reactor.core.scheduler.Schedulers;

/** Tests annotated methods that return a Mono or Flux. */
class ReactiveLockTest extends ReactiveFixture {
    ReactiveLockTest() {
        super(Audit.class, SelfInjected.class);
    }

    @Aspect
    @EnableAspectJAutoProxy
    static class Audit {
        final List<String> names = new CopyOnWriteArrayList<>();

        @Before("execution(* dev.holdfast.spring.ReactiveFixture.Service.mono(..)) && args(name, ..)")
        void record(String name) {
            names.add(name);
        }
    }

    static class SelfInjected {
        @Autowired
        SelfInjected self;

        @DistributedLock(name = "x")
        public Mono<String> name() {
            return Mono.just(CurrentLock.lease().name());
        }
    }

    @Test
    void eachSubscriptionAcquiresTheLockAndFindsItReleased() throws Exception {
        List<Long> tokens = new CopyOnWriteArrayList<>();
        Mono<String> call = service.mono("x", lease -> {
            tokens.add(lease.token());
            return tokens.size() == 1 ? Mono.error(new ArithmeticException()) : Mono.just("done");
        });
        assertThat(isHeld("x")).isFalse();
        assertThat(tokens).isEmpty();
        assertThat(call.retry(1).block()).isEqualTo("done");
        assertThat(isHeld("x")).isFalse();
        assertThat(call.block()).isEqualTo("done");
        assertThat(tokens).hasSize(3).doesNotHaveDuplicates();
        assertThat(context.getBean(Audit.class).names).containsExactly("x", "x", "x");
    }

    @Test
    void anExceptionOfTheMethodBecomesAnErrorAfterTheRelease() throws Exception {
        Mono<Object> call = service.mono("x", lease -> {
            throw new ArithmeticException();
        });
        assertThatThrownBy(call::block).isInstanceOf(ArithmeticException.class);
        assertThat(isHeld("x")).isFalse();
    }

    @Test
    void subscriptionsOfOneThreadExcludeEachOther() {
        AtomicInteger running = new AtomicInteger();
        Mono<Integer> call = service.mono(
                "x",
                lease -> Mono.just(running.incrementAndGet())
                        .publishOn(Schedulers.parallel())
                        .doOnNext(count -> running.decrementAndGet()));
        assertThat(Flux.range(0, 50).flatMap(i -> call).collectList().block())
                .hasSize(50)
                .containsOnly(1);
    }

    @Test
    void aFluxKeepsTheLockAndFollowsTheDemand() throws Exception {
        List<Long> requests = new CopyOnWriteArrayList<>();
        List<Integer> received = new CopyOnWriteArrayList<>();
        BaseSubscriber<Integer> subscriber = service.flux(Flux.range(0, 3).doOnRequest(requests::add))
                .doOnNext(received::add)
                .subscribeWith(new BaseSubscriber<>() {
                    @Override
                    protected void hookOnSubscribe(Subscription subscription) {
                        request(1);
                    }
                });
        Wait.until("the first element", () -> !received.isEmpty());
        assertStaysHeld("x");
        assertThat(requests).containsExactly(1L);
        subscriber.request(2);
        awaitFree("x");
        assertThat(received).containsExactly(0, 1, 2);
    }

    @Test
    void aCancelledWaiterLeavesTheQueue() throws Exception {
        AtomicBoolean ran = new AtomicBoolean();
        CompletableFuture<Void> withdrawn = new CompletableFuture<>();
        client.addListener(new LockListener() {
            @Override
            public void failed(LockEvent event, Failure why) {
                withdrawn.complete(null);
            }
        });
        CompletableFuture<Long> next;
        try (Lease busy = hold("x")) {
            Disposable cancelled =
                    service.mono("x", lease -> Mono.just(ran.getAndSet(true))).subscribe();
            next = service.mono("x", ReactiveFixture::token).toFuture();
            cancelled.dispose();
            withdrawn.get();
            assertThat(next).isNotDone();
        }
        assertThat(next.get()).isEqualTo(hold("x").token() - 1);
        assertThat(ran).isFalse();
    }

    @Test
    void aCancellationAtAnyMomentLeavesNothingHeld() throws Exception {
        for (int round = 0; round < 200; round++) {
            Lease busy = hold("x");
            Disposable call = service.transactional(lease -> Mono.never()).subscribe();
            busy.close();
            for (int spin = 0; spin < round * 20; spin++) {
                Thread.onSpinWait();
            }
            call.dispose();
        }
        assertThat(hold("x").isHeld()).isTrue();
    }

    @Test
    void aCancellationStopsTheWorkBeforeTheRelease() throws Exception {
        CompletableFuture<Boolean> heldAtCancel = new CompletableFuture<>();
        CompletableFuture<Void> started = new CompletableFuture<>();
        Disposable call = service.mono(
                        "x",
                        lease -> Mono.never()
                                .doOnRequest(count -> started.complete(null))
                                .doOnCancel(() -> heldAtCancel.complete(lease.isHeld())))
                .subscribe();
        started.get();
        call.dispose();
        assertThat(heldAtCancel.get()).isTrue();
        awaitFree("x");
    }

    @Test
    void aMethodThatIsStillRunningKeepsTheLockAfterACancellation() throws Exception {
        CompletableFuture<Void> started = new CompletableFuture<>();
        CompletableFuture<Void> finish = new CompletableFuture<>();
        Mono<Void> nested = service.mono("x", lease -> {
            started.complete(null);
            return Mono.justOrEmpty(finish.join());
        });
        Disposable call =
                service.flux(nested.subscribeOn(Schedulers.boundedElastic())).subscribe();
        started.get();
        call.dispose();
        assertStaysHeld("x");
        finish.complete(null);
        awaitFree("x");
    }

    @Test
    void aBusyLockTimesOutOrSkips() throws Exception {
        try (Lease busy = hold("x")) {
            assertThatThrownBy(service.withoutWait(Mono.just(1))::block).isInstanceOf(LockTimeoutException.class);
            assertThat(service.skipped(Mono.just(1)).block()).isNull();
        }
        assertThat(service.skipped(Mono.just(1)).block()).isEqualTo(1);
        assertThatThrownBy(service.skipped(Mono.error(new LockTimeoutException("of another lock")))::block)
                .hasMessage("of another lock");
    }

    @Test
    void aLostLeaseCancelsTheWork() throws Exception {
        CompletableFuture<Lease> started = new CompletableFuture<>();
        CompletableFuture<Void> cancelled = new CompletableFuture<>();
        CompletableFuture<Object> call = service.mono(
                        "x",
                        lease -> Mono.never()
                                .doOnRequest(count -> started.complete(lease))
                                .doOnCancel(() -> cancelled.complete(null)))
                .toFuture();
        Lease lease = started.get();
        clock.pause();
        assertThat(lease.isHeld()).isFalse();
        assertThatThrownBy(call::get).hasCauseInstanceOf(LeaseLostException.class);
        cancelled.get();
    }

    @Test
    void aLostLeaseReplacesTheValue() {
        assertThatThrownBy(service.withoutWait(Mono.just(1).doOnNext(value -> clock.pause()))::block)
                .isInstanceOfSatisfying(
                        LeaseLostException.class,
                        loss -> assertThat(loss.isRolledBack()).isFalse());
    }

    @Test
    void aNestedCallReentersOnAnyThreadAndSeesTheContext() throws Exception {
        Mono<String> nested = service.mono(
                "x", lease -> Mono.deferContextual(view -> Mono.just(view.get("user") + " " + lease.token())));
        List<String> tokens = service.mono(
                        "x",
                        lease -> service.mono("y", other -> nested.subscribeOn(Schedulers.parallel()))
                                .map(inner -> List.of(inner, "ann " + lease.token(), "held " + lease.isHeld())))
                .contextWrite(view -> view.put("user", "ann"))
                .block();
        assertThat(tokens).containsExactly(tokens.get(1), tokens.get(1), "held true");
        assertThat(isHeld("x")).isFalse();
    }

    @Test
    void anUnrelatedSubscriptionOnTheHoldersThreadDoesNotReenter() {
        Mono<Integer> unrelated = service.skipped(Mono.just(1)).defaultIfEmpty(0);
        assertThat(service.mono("x", lease -> Mono.fromFuture(unrelated.toFuture()))
                        .block())
                .isZero();
    }

    @Test
    void aBlockingCallInTheBodyIsTheInnermost() {
        assertThat(service.mono("x", lease -> Mono.just(service.blocking())).block())
                .isEqualTo("blocking in x");
    }

    @Test
    void repeatedAnnotationsLockInTheOrderOfTheNames() throws Exception {
        try (Lease busy = hold("y")) {
            Disposable call = service.both().subscribe();
            Wait.until("x is held", () -> isHeld("x"));
            call.dispose();
            awaitFree("x");
        }
        assertThat(service.both().block()).isEqualTo("xy");
        assertThat(isHeld("x") || isHeld("y")).isFalse();
    }

    @Test
    void permitsLimitTheSubscriptionsAndNestedCallsShareOne() throws Exception {
        List<Integer> permits = new CopyOnWriteArrayList<>();
        Mono<Object> call = service.permit(outer -> service.permit(lease -> {
            permits.add(lease.permit().orElseThrow());
            return Mono.never();
        }));
        Disposable first = call.subscribe();
        Wait.until("the first permit is taken", () -> permits.size() == 1);
        Disposable second = call.subscribe();
        Wait.until("both permits are taken", () -> permits.size() == 2);
        assertThat(call.block()).isNull();
        assertThat(permits).containsExactlyInAnyOrder(0, 1);
        first.dispose();
        second.dispose();
        assertThatThrownBy(service.mono("x", lease -> call)::block)
                .hasMessageContainingAll("permits = 2", "permits = 1");
    }

    @Test
    void closingEndsWaitersAndWaitsForRunningWork() throws Exception {
        CompletableFuture<String> work = new CompletableFuture<>();
        CompletableFuture<String> holder =
                service.mono("x", lease -> Mono.fromFuture(work)).toFuture();
        Wait.until("the work has begun", () -> work.getNumberOfDependents() > 0);
        CompletableFuture<Long> waiter =
                service.mono("x", ReactiveFixture::token).toFuture();
        CompletableFuture<Void> closed = CompletableFuture.runAsync(client::close);
        assertThatThrownBy(waiter::get).hasCauseInstanceOf(IllegalStateException.class);
        work.complete("done");
        assertThat(holder.get()).isEqualTo("done");
        closed.get();
    }

    @Test
    void aBeanInACircularReferenceHasItsLease() {
        assertThat(context.getBean(SelfInjected.class).name().block()).isEqualTo("x");
    }
}
