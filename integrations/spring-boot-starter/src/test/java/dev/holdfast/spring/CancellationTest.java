package dev.holdfast.spring;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LeaseLostException;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockProviders;
import dev.holdfast.lock.testing.LoggedWarnings;
import dev.holdfast.lock.testing.Wait;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.Isolated;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.transaction.annotation.Transactional;
import org.springframework.transaction.reactive.TransactionalOperator;
import reactor.core.Disposable;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;

/** Tests {@link DistributedLock#onCancel}. */
@Isolated("other applications log to the same logger, and reset it")
class CancellationTest extends ReactiveFixture {
    private final Jobs jobs = context.getBean(Jobs.class);
    private final CompletableFuture<String> work = new CompletableFuture<>();
    private final ApplicationContextRunner application = new ApplicationContextRunner()
            .withBean(LockClient.class, () -> LockProviders.open("memory://cancellation"))
            .withUserConfiguration(LockAnnotationConfiguration.class, Jobs.class);

    @AutoClose
    private final LoggedWarnings warnings = new LoggedWarnings(DistributedLock.class);

    CancellationTest() {
        super(Jobs.class);
    }

    static class Jobs {
        @Transactional
        @DistributedLock(name = "x", waitUpTo = "1h", onCancel = "finish")
        public Mono<String> finishing(CompletableFuture<String> work) {
            return Mono.fromFuture(work);
        }

        @DistributedLock(name = "long", lease = "1h", onCancel = "finish")
        public Mono<String> withLongLease(CompletableFuture<String> work) {
            return Mono.fromFuture(work);
        }

        @DistributedLock(name = "x", onCancel = "cancel")
        public Mono<String> cancelling(CompletableFuture<String> work) {
            return Mono.fromFuture(work);
        }

        @DistributedLock(name = "x")
        public Mono<String> unset(CompletableFuture<String> work) {
            return Mono.fromFuture(work);
        }
    }

    static class FinishingFlux {
        @DistributedLock(name = "x", onCancel = "finish")
        public Flux<String> run() {
            return Flux.never();
        }
    }

    private CompletableFuture<String> cancelOnceStarted(Function<CompletableFuture<String>, Mono<String>> method)
            throws Exception {
        CompletableFuture<String> running = new CompletableFuture<>();
        Disposable call = method.apply(running).subscribe();
        Wait.until("the work has begun", () -> running.getNumberOfDependents() > 0);
        call.dispose();
        return running;
    }

    @Test
    void startedWorkCommitsUnderItsLock() throws Exception {
        var running = cancelOnceStarted(jobs::finishing);
        assertStaysHeld("x");
        running.complete("done");
        awaitFree("x");
        assertThat(transactions.steps).containsExactly("begin", "commit");
        assertThat(warnings.messages()).isEmpty();
    }

    @Test
    void aFailureWithoutACallerIsLogged() throws Exception {
        cancelOnceStarted(jobs::finishing).completeExceptionally(new ArithmeticException());
        Wait.until("the failure is logged", () -> !warnings.messages().isEmpty());
        assertThat(warnings.messages()).singleElement().asString().contains("finishing failed");
    }

    @Test
    void aWaitingCallNeverStarts() throws Exception {
        try (Lease busy = hold("x")) {
            jobs.finishing(work).subscribe().dispose();
        }
        assertThat(jobs.finishing(CompletableFuture.completedFuture("next")).block())
                .isEqualTo("next");
        assertThat(transactions.steps).containsExactly("begin", "commit");
    }

    @Test
    void workInACallersTransactionIsCancelled() throws Exception {
        var running = cancelOnceStarted(
                each -> TransactionalOperator.create(transactions).transactional(jobs.finishing(each)));
        awaitFree("x");
        assertThat(running).isCancelled();
        assertThat(transactions.steps).containsExactly("begin", "rollback");
    }

    @Test
    void theLossOfAnEnclosingLockCancelsTheWork() throws Exception {
        CompletableFuture<Lease> outer = new CompletableFuture<>();
        var call = service.mono("x", lease -> {
                    outer.complete(lease);
                    return jobs.withLongLease(work);
                })
                .toFuture();
        Wait.until("the work has begun", () -> work.getNumberOfDependents() > 0);
        clock.pause();
        assertThat(outer.get().isHeld()).isFalse();
        assertThatThrownBy(call::get).hasCauseInstanceOf(LeaseLostException.class);
        Wait.until("the work is cancelled", work::isCancelled);
    }

    @Test
    void byDefaultStartedWorkFinishesUnderItsLock() throws Exception {
        var running = cancelOnceStarted(jobs::unset);
        assertStaysHeld("x");
        assertThat(running.complete("done")).isTrue();
        awaitFree("x");
        assertThat(warnings.messages()).isEmpty();
    }

    @Test
    void byDefaultATransactionRollsBack() throws Exception {
        var running = cancelOnceStarted(each -> service.transactional(lease -> Mono.fromFuture(each)));
        awaitFree("x");
        assertThat(running).isCancelled();
        assertThat(transactions.steps).containsExactly("begin", "rollback");
    }

    @Test
    @Tag("full")
    void byDefaultWorkThatNeverEndsIsStopped() throws Exception {
        var running = cancelOnceStarted(jobs::unset);
        assertThatThrownBy(running::get).isInstanceOf(CancellationException.class);
        awaitFree("x");
        assertThat(warnings.messages()).singleElement().asString().contains("unset was stopped 30 s after");
    }

    @Test
    void thePropertyIsTheDefault() throws Exception {
        application.withPropertyValues("holdfast.on-cancel=cancel").run(started -> {
            Jobs bean = started.getBean(Jobs.class);
            assertThat(cancelOnceStarted(bean::withLongLease).complete("done")).isTrue();
            assertThat(cancelOnceStarted(bean::unset)).isCancelled();
        });
        assertThat(cancelOnceStarted(jobs::cancelling)).isCancelled();
    }

    @Test
    void startupRefusesAnInvalidSetting() {
        application
                .withPropertyValues("holdfast.on-cancel=true")
                .run(failed -> assertThat(failed).getFailure().hasMessageContaining("use finish or cancel"));
        application
                .withBean(FinishingFlux.class)
                .run(failed -> assertThat(failed).getFailure().hasMessageContaining("return a Mono"));
    }
}
