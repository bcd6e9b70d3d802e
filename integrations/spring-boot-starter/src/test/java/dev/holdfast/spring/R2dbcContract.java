package dev.holdfast.spring;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.springframework.transaction.TransactionDefinition.ISOLATION_READ_COMMITTED;
import static org.springframework.transaction.TransactionDefinition.ISOLATION_REPEATABLE_READ;

import dev.holdfast.lock.LeaseLostException;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockProviders;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.spring.recipes.ReactorLocks;
import io.r2dbc.spi.ConnectionFactories;
import io.r2dbc.spi.ConnectionFactory;
import java.time.Duration;
import java.util.Map;
import java.util.UUID;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.springframework.context.annotation.AnnotationConfigApplicationContext;
import org.springframework.core.env.MapPropertySource;
import org.springframework.r2dbc.connection.R2dbcTransactionManager;
import org.springframework.r2dbc.core.DatabaseClient;
import org.springframework.transaction.reactive.TransactionalOperator;
import org.springframework.transaction.support.DefaultTransactionDefinition;
import reactor.core.publisher.Mono;
import reactor.core.scheduler.Schedulers;

/** Tests locks in a caller's R2DBC transaction, with a rival at the chosen moment. The stock begins at 10. */
@Timeout(60)
abstract class R2dbcContract {
    private final LockClient client = LockProviders.open("memory://" + UUID.randomUUID());

    @AutoClose
    private final AnnotationConfigApplicationContext context = new AnnotationConfigApplicationContext();

    private final R2dbcTransactionManager manager;
    private final DatabaseClient sql;
    private final ReactiveFixture.Service service;
    private final ReactorLocks locks;
    private final int repeatableRead;

    /** Takes the isolation level with which a transaction of this database runs at REPEATABLE READ. */
    R2dbcContract(String url, int repeatableRead) {
        this.repeatableRead = repeatableRead;
        ConnectionFactory connections = ConnectionFactories.get(url);
        manager = new R2dbcTransactionManager(connections);
        sql = DatabaseClient.create(connections);
        execute("DROP TABLE IF EXISTS item")
                .then(execute("CREATE TABLE item (stock INT)"))
                .then(execute("INSERT INTO item VALUES (10)"))
                .block();
        context.getEnvironment()
                .getPropertySources()
                .addFirst(new MapPropertySource("test", Map.of("holdfast.transactions.ignore", "mail:*")));
        context.registerBean(LockClient.class, () -> client);
        context.registerBean(R2dbcTransactionManager.class, () -> manager);
        context.register(LockAnnotationConfiguration.class, ReactiveFixture.Transactions.class);
        context.register(ReactiveFixture.Service.class, ReactorLocks.class);
        context.refresh();
        service = context.getBean(ReactiveFixture.Service.class);
        locks = context.getBean(ReactorLocks.class);
    }

    @Test
    void withLockKeepsARivalOutUntilTheCallerHasCommitted() {
        Mono<Boolean> rivalGetsTheLock = Mono.fromCallable(() -> client.tryCall(
                                LockRequest.of("x").waitUpTo(Duration.ofMillis(50)), lease -> stock().block())
                        .isPresent())
                .subscribeOn(Schedulers.boundedElastic());
        Mono<Boolean> caller = locks.withLock("x", lease -> sell()).then(rivalGetsTheLock);
        assertThat(at(ISOLATION_READ_COMMITTED, caller).block()).isFalse();
        rivalSells().block();
        assertThat(stock().block()).isEqualTo(8);
    }

    @Test
    void aSnapshotFromBeforeTheLockIsRefused() {
        Mono<Void> caller = stock().then(rivalSells()).then(service.transactional(lease -> sell()));
        assertRefused(at(repeatableRead, caller));
        assertThat(stock().block()).isEqualTo(9);
    }

    @Test
    void aCaughtRefusalFailsTheCommit() throws Exception {
        Mono<Void> caller = sell().then(locks.withLock("x", lease -> sell()).onErrorComplete());
        assertRefused(at(repeatableRead, caller));
        assertThat(stock().block()).isEqualTo(10);
        assertThat(client.tryAcquire(LockRequest.of("x"))).hasValueSatisfying(lease -> lease.close());
    }

    @Test
    void readCommittedSeesTheRivalsCommit() {
        at(ISOLATION_READ_COMMITTED, stock().then(rivalSells()).then(service.transactional(lease -> sell())))
                .block();
        assertThat(stock().block()).isEqualTo(8);
    }

    @Test
    void aLockBeforeTheFirstStatementAndItsReentryAreAdmitted() {
        Mono<Void> sale = service.transactional(lease -> sell());
        at(ISOLATION_REPEATABLE_READ, rivalSells().then(sale).then(sale)).block();
        assertThat(stock().block()).isEqualTo(7);
    }

    @Test
    void anIgnoredLockAPermitAndANewTransactionAreAdmitted() {
        Mono<Long> calls = service.mono("mail:1", ReactiveFixture::token).then(service.inNewTransaction());
        at(repeatableRead, sell().then(calls).then(service.permit(lease -> Mono.empty())))
                .block();
        assertThat(stock().block()).isEqualTo(9);
    }

    @Test
    void aRevokedHolderRollsBack() {
        Mono<Boolean> call =
                service.transactional(lease -> sell().then(Mono.fromCallable(() -> client.revoke("x", lease.id()))));
        assertThatThrownBy(call::block)
                .isInstanceOfSatisfying(
                        LeaseLostException.class,
                        loss -> assertThat(loss.isRolledBack()).isTrue());
        assertThat(stock().block()).isEqualTo(10);
    }

    private static void assertRefused(Mono<?> call) {
        assertThatThrownBy(call::block)
                .isInstanceOf(IllegalStateException.class)
                .hasMessageContaining("Run that transaction at READ_COMMITTED");
    }

    private <T> Mono<T> at(int isolation, Mono<T> work) {
        DefaultTransactionDefinition definition = new DefaultTransactionDefinition();
        definition.setIsolationLevel(isolation);
        return TransactionalOperator.create(manager, definition).transactional(work);
    }

    /** The future detaches the sale from the subscriber's transaction. */
    private Mono<Void> rivalSells() {
        return Mono.fromFuture(() -> service.transactional(lease -> sell()).toFuture());
    }

    private Mono<Void> sell() {
        return stock().flatMap(stock -> execute("UPDATE item SET stock = " + (stock - 1)));
    }

    private Mono<Integer> stock() {
        return sql.sql("SELECT stock FROM item").mapValue(Integer.class).one();
    }

    private Mono<Void> execute(String statement) {
        return sql.sql(statement).then();
    }
}
