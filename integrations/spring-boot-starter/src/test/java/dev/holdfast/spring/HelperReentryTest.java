package dev.holdfast.spring;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockProviders;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.LockTimeoutException;
import java.time.Duration;
import java.util.UUID;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.FutureTask;
import java.util.concurrent.locks.Lock;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.springframework.context.annotation.AnnotationConfigApplicationContext;
import org.springframework.jdbc.datasource.embedded.EmbeddedDatabase;
import org.springframework.jdbc.datasource.embedded.EmbeddedDatabaseBuilder;
import org.springframework.jdbc.datasource.embedded.EmbeddedDatabaseType;
import org.springframework.jdbc.support.JdbcTransactionManager;
import org.springframework.transaction.support.TransactionTemplate;
import reactor.core.publisher.Mono;

/** Annotated methods, and helpers that take the same lock through the client. No call waits for a lock. */
@Timeout(60)
class HelperReentryTest {
    private static final LockRequest X = LockRequest.of("x").waitUpTo(Duration.ZERO);

    private final LockClient client = LockProviders.open("memory://" + UUID.randomUUID());
    private final EmbeddedDatabase database = new EmbeddedDatabaseBuilder()
            .generateUniqueName(true)
            .setType(EmbeddedDatabaseType.H2)
            .build();
    private final JdbcTransactionManager transactions = new JdbcTransactionManager(database);
    private final AnnotationConfigApplicationContext context = new AnnotationConfigApplicationContext();
    private final Service service;

    HelperReentryTest() {
        context.registerBean(LockClient.class, () -> client);
        context.registerBean(JdbcTransactionManager.class, () -> transactions);
        context.register(LockAnnotationConfiguration.class, Service.class);
        context.refresh();
        service = context.getBean(Service.class);
    }

    @AfterEach
    void close() {
        context.close();
        database.shutdown();
    }

    static class Service {
        @DistributedLock(
                name = {"a", "x", "z"},
                waitUpTo = "0")
        public <T> T locked(Callable<T> body) throws Exception {
            return body.call();
        }

        @DistributedLock(name = "x", waitUpTo = "0", shared = true)
        public <T> T reading(Callable<T> body) throws Exception {
            return body.call();
        }

        @DistributedLock(name = "x", waitUpTo = "0", fenced = true)
        public <T> T fenced(Callable<T> body) throws Exception {
            return body.call();
        }

        @DistributedLock(name = "x", waitUpTo = "0")
        public CompletableFuture<String> future(CompletableFuture<String> work) {
            return work;
        }

        @DistributedLock(name = "x")
        public Mono<String> reactive(Callable<String> body) throws Exception {
            return Mono.just(body.call());
        }
    }

    enum Helper {
        REENTRANT,
        VIEW
    }

    private <T> T in(Helper helper, Callable<T> body) throws Exception {
        if (helper == Helper.REENTRANT) {
            return client.call(X.reentrant(), lease -> body.call());
        }
        Lock view = client.asLock(X);
        if (!view.tryLock()) {
            throw new LockTimeoutException("The view is busy");
        }
        try {
            return body.call();
        } finally {
            view.unlock();
        }
    }

    private boolean isLocked() throws InterruptedException {
        return client.inspect("x").orElseThrow().holder().isPresent();
    }

    @ParameterizedTest
    @EnumSource
    void methodsAndHelpersReenterEachOther(Helper helper) throws Exception {
        assertThat(service.locked(() -> in(helper, () -> service.locked(this::isLocked)) && isLocked()))
                .isTrue();
        assertThat(in(helper, () -> service.locked(() -> in(helper, this::isLocked)) && isLocked()))
                .isTrue();
        assertThat(in(helper, () -> service.reading(this::isLocked))).isTrue();
        Callable<Boolean> inTransaction = () -> {
            new TransactionTemplate(transactions).executeWithoutResult(status -> {});
            return isLocked();
        };
        assertThat(service.fenced(() -> in(helper, () -> service.fenced(inTransaction))))
                .isTrue();
        assertThat(isLocked()).isFalse();
    }

    @ParameterizedTest
    @EnumSource
    void otherThreadsAndPlainRequestsStayOut(Helper helper) throws Exception {
        assertThatThrownBy(() -> service.locked(() -> onAnotherThread(() -> in(helper, () -> ""))))
                .hasCauseInstanceOf(LockTimeoutException.class);
        assertThatThrownBy(() -> in(helper, () -> onAnotherThread(() -> service.locked(() -> ""))))
                .hasCauseInstanceOf(LockTimeoutException.class);
        assertThat(service.locked(() -> client.tryAcquire(X))).isEmpty();
    }

    private static String onAnotherThread(Callable<String> body) throws Exception {
        FutureTask<String> task = new FutureTask<>(body);
        new Thread(task).start();
        return task.get();
    }

    @ParameterizedTest
    @EnumSource
    void aFutureThatTheSignatureHidesKeepsItsThreadOut(Helper helper) throws Exception {
        CompletableFuture<String> work = new CompletableFuture<>();
        CompletableFuture<String> result = in(helper, () -> service.locked(() -> work));
        assertThatThrownBy(() -> in(helper, () -> "")).isInstanceOf(LockTimeoutException.class);
        work.complete("done");
        assertThat(in(helper, result::join)).isEqualTo("done");
    }

    @ParameterizedTest
    @EnumSource
    void theLockOfATransactionIsReenteredUnlessAFutureNeedsIt(Helper helper) throws Exception {
        var transaction = transactions.getTransaction(null);
        try {
            assertThat(service.locked(this::isLocked) && in(helper, this::isLocked))
                    .isTrue();
            CompletableFuture<String> work = new CompletableFuture<>();
            CompletableFuture<String> result = service.future(work);
            assertRefused(() -> in(helper, () -> ""), "wait for that future");
            work.complete("done");
            assertThat(in(helper, result::join)).isEqualTo("done");
        } finally {
            transactions.commit(transaction);
        }
        assertThat(isLocked()).isFalse();
    }

    @ParameterizedTest
    @EnumSource
    void unsafeReentriesFailWithTheirReason(Helper helper) throws Exception {
        assertRefused(() -> in(helper, () -> service.future(new CompletableFuture<>())), "returned future");
        assertRefused(() -> in(helper, () -> service.fenced(() -> "")), "fenced = true");
        assertRefused(() -> service.reading(() -> in(helper, () -> "")), "cannot be upgraded");
        assertRefused(() -> service.reactive(() -> in(helper, () -> "")).block(), "reactive method");
        assertThat(client.heldLocks().orElseThrow()).isEmpty();
    }

    private static void assertRefused(Callable<?> call, String reason) {
        assertThatThrownBy(call::call).isInstanceOf(IllegalStateException.class).hasMessageContaining(reason);
    }
}
