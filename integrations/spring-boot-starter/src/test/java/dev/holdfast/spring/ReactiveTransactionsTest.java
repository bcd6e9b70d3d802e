package dev.holdfast.spring;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LeaseLoss;
import dev.holdfast.lock.LeaseLostException;
import dev.holdfast.lock.LockTimeoutException;
import dev.holdfast.lock.testing.Wait;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.transaction.TransactionDefinition;
import org.springframework.transaction.reactive.TransactionSynchronization;
import org.springframework.transaction.reactive.TransactionSynchronizationManager;
import org.springframework.transaction.reactive.TransactionalOperator;
import org.springframework.transaction.support.DefaultTransactionDefinition;
import reactor.core.Disposable;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;

/** Tests the order of locks and reactive transactions. */
class ReactiveTransactionsTest extends ReactiveFixture {
    private final TransactionalOperator caller = TransactionalOperator.create(transactions);
    private final TransactionalOperator requiresNew = TransactionalOperator.create(
            transactions, new DefaultTransactionDefinition(TransactionDefinition.PROPAGATION_REQUIRES_NEW));

    private static void assertLoss(Mono<?> call, boolean committed) {
        assertThatThrownBy(call::block)
                .isInstanceOfSatisfying(
                        LeaseLostException.class,
                        loss -> assertThat(loss.isRolledBack()).isEqualTo(!committed));
    }

    @Test
    void theTransactionBeginsAfterTheGrant() throws Exception {
        CompletableFuture<Long> call;
        try (Lease busy = hold("x")) {
            call = service.transactional(ReactiveFixture::token).toFuture();
            assertThat(transactions.steps).isEmpty();
        }
        call.get();
        assertThat(transactions.steps).containsExactly("begin", "commit");
        assertThat(isHeld("x")).isFalse();
    }

    @ParameterizedTest
    @ValueSource(strings = {"commit", "rollback"})
    void aCancelledCallKeepsTheLockUntilItsTransactionHasEnded(String end) throws Exception {
        transactions.completion = new CompletableFuture<>();
        CompletableFuture<Void> work = new CompletableFuture<>();
        Disposable call = service.transactional(lease -> Mono.fromFuture(work)).subscribe();
        Wait.until("the work has begun", () -> work.getNumberOfDependents() > 0);
        if (end.equals("commit")) {
            work.complete(null);
            Wait.until("the commit has begun", () -> transactions.steps.contains(end));
        }
        call.dispose();
        Wait.until("the transaction is ending", () -> transactions.steps.contains(end));
        assertStaysHeld("x");
        transactions.completion.complete(null);
        awaitFree("x");
    }

    @Test
    void aCancellationWhileTheTransactionIsSuspendedLeavesNothingHeld() throws Exception {
        transactions.completion = new CompletableFuture<>();
        CompletableFuture<Void> work = new CompletableFuture<>();
        Disposable call = service.transactional(
                        x -> service.mono("y", y -> requiresNew.transactional(Mono.fromFuture(work))))
                .subscribe();
        Wait.until("the work has begun", () -> work.getNumberOfDependents() > 0);
        call.dispose();
        Wait.until("both rollbacks have begun", () -> transactions.steps.size() == 4);
        transactions.completion.complete(null);
        awaitFree("x");
        awaitFree("y");
    }

    @Test
    void aResumedTransactionKeepsTheLockAfterACancellation() throws Exception {
        CompletableFuture<Void> work = new CompletableFuture<>();
        Disposable call = service.transactional(
                        lease -> requiresNew.transactional(Mono.empty()).then(Mono.fromFuture(work)))
                .subscribe();
        Wait.until("the work has begun", () -> work.getNumberOfDependents() > 0);
        transactions.completion = new CompletableFuture<>();
        call.dispose();
        assertStaysHeld("x");
        transactions.completion.complete(null);
        awaitFree("x");
    }

    @Test
    void aFailingAfterCommitCallbackLeavesNothingHeld() throws Exception {
        TransactionSynchronization failing = new TransactionSynchronization() {
            @Override
            public Mono<Void> afterCommit() {
                return Mono.error(new ArithmeticException());
            }
        };
        Mono<Long> call = TransactionSynchronizationManager.forCurrentTransaction()
                .doOnNext(manager -> manager.registerSynchronization(failing))
                .then(service.transactional(ReactiveFixture::token));
        assertThatThrownBy(caller.transactional(call)::block).isInstanceOf(RuntimeException.class);
        assertThat(transactions.steps).containsExactly("begin", "commit");
        assertThat(isHeld("x")).isFalse();
    }

    @Test
    void aLossCancelsACallThatReenteredTheTransactionsLock() {
        Mono<Object> later = service.mono(
                "x",
                lease -> Mono.never().doOnRequest(count -> {
                    clock.pause();
                    assertThat(lease.isHeld()).isFalse();
                }));
        assertLoss(caller.transactional(service.withoutWait(Mono.empty()).then(later)), false);
    }

    @Test
    void onErrorContinueDoesNotRunTheMethodWithoutTheLock() throws Exception {
        try (Lease busy = hold("x")) {
            Flux<Integer> calls = Flux.range(0, 2).concatMap(i -> service.withoutWait(Mono.just(i)));
            assertThat(calls.onErrorContinue((failure, value) -> {})
                            .collectList()
                            .block())
                    .isEmpty();
        }
    }

    @Test
    void onErrorContinueDoesNotCommitAfterALoss() throws Exception {
        Mono<Object> call = service.transactional(lease -> Mono.fromRunnable(clock::pause));
        assertLoss(call.onErrorContinue((failure, value) -> {}), false);
        Wait.until("the rollback", () -> transactions.steps.size() == 2);
        assertThat(transactions.steps).containsExactly("begin", "rollback");
    }

    @Test
    void aLossBeforeTheCommitRollsBack() throws Exception {
        assertLoss(service.transactional(lease -> Mono.fromRunnable(clock::pause)), false);
        Wait.until("the rollback", () -> transactions.steps.size() == 2);
        assertThat(transactions.steps).containsExactly("begin", "rollback");
    }

    @Test
    void aLossDuringTheCommitReturnsTheResult() throws Exception {
        transactions.completion = new CompletableFuture<>();
        CompletableFuture<Lease> granted = new CompletableFuture<>();
        CompletableFuture<LeaseLoss> loss = new CompletableFuture<>();
        CompletableFuture<String> call = service.transactional(lease -> {
                    granted.complete(lease);
                    lease.onLost(loss::complete);
                    return Mono.just("sold");
                })
                .toFuture();
        Wait.until("the commit has begun", () -> transactions.steps.contains("commit"));
        granted.get().reportLoss("a failover");
        loss.get();
        transactions.completion.complete(null);
        assertThat(call.get()).isEqualTo("sold");
    }

    @Test
    void aLossAfterTheCommitOfANestedCallReturnsTheResult() {
        Mono<Long> call = service.mono(
                "x",
                lease -> service.transactional(ReactiveFixture::token)
                        .flatMap(token -> revoke(lease).thenReturn(token)));
        assertThat(call.block()).isPositive();
    }

    @Test
    void aRevokedHolderDoesNotCommit() {
        assertLoss(service.transactional(this::revoke), false);
        assertThat(transactions.steps).containsExactly("begin", "rollback");
    }

    @Test
    void aRevokedHolderDoesNotCommitANestedCallOrItsCallersTransaction() throws Exception {
        assertLoss(
                caller.transactional(service.mono("y", ReactiveFixture::token).then(service.mono("x", this::revoke))),
                false);
        assertLoss(service.mono("y", y -> service.transactional(x -> revoke(y))), true);
        Wait.until("both transactions have ended", () -> transactions.steps.size() == 4);
        assertThat(transactions.steps).containsExactly("begin", "rollback", "begin", "rollback");
    }

    @Test
    void aLossAfterAnInnerCommitIsNotReportedAsRolledBack() {
        assertLoss(
                service.transactional(
                        lease -> requiresNew.transactional(Mono.empty()).then(revoke(lease))),
                true);
        assertThat(transactions.steps).containsExactly("begin", "begin", "commit", "rollback");
    }

    private Mono<Boolean> revoke(Lease lease) {
        return Mono.fromCallable(() -> client.revoke(lease.name(), lease.id()));
    }

    @Test
    void theCallersTransactionKeepsTheLockAndItsLaterCallsReenter() throws Exception {
        transactions.completion = new CompletableFuture<>();
        Mono<Long> call = service.mono("x", ReactiveFixture::token);
        CompletableFuture<List<Long>> tokens =
                caller.transactional(call.repeat(2_000).collectList()).toFuture();
        Wait.until("the commit has begun", () -> transactions.steps.contains("commit"));
        assertStaysHeld("x");
        transactions.completion.complete(null);
        assertThat(tokens.get()).containsOnly(tokens.get().get(0));
        assertThat(isHeld("x")).isFalse();
    }

    @Test
    void concurrentCallsOfOneTransactionDoNotShareTheLock() {
        CompletableFuture<Void> running = new CompletableFuture<>();
        Mono<Object> first = service.mono(
                "x",
                lease -> service.withoutWait(Mono.empty())
                        .then(Mono.fromRunnable(() -> running.complete(null)))
                        .then(Mono.never()));
        Mono<Object> second = Mono.fromFuture(running).then(service.withoutWait(Mono.just(1)));
        Flux<Object> calls = service.withoutWait(Mono.empty()).thenMany(Flux.merge(first, second));
        assertThatThrownBy(caller.transactional(calls)::blockFirst).isInstanceOf(LockTimeoutException.class);
    }

    @Test
    void aLossAfterTheCallRollsTheCallersTransactionBack() {
        assertLoss(caller.transactional(service.withoutWait(Mono.just(1)).doOnNext(value -> clock.pause())), false);
        assertThat(transactions.steps).containsExactly("begin", "rollback");
    }

    @Test
    void aSuspendedTransactionDoesNotKeepTheLock() {
        assertThat(caller.transactional(service.inNewTransaction().repeat(1))
                        .collectList()
                        .block())
                .hasSize(2)
                .doesNotHaveDuplicates();
    }

    @Test
    void aNewTransactionReentersTheLockThatTheSuspendedOneKeeps() {
        Mono<Long> joined = service.transactional(ReactiveFixture::token);
        assertThat(caller.transactional(Flux.concat(joined, service.inNewTransaction(), joined))
                        .distinct()
                        .count()
                        .block())
                .isEqualTo(1);
    }
}
