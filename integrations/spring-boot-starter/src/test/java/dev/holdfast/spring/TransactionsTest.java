package dev.holdfast.spring;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.catchThrowableOfType;

import com.sun.management.ThreadMXBean;
import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LeaseLostException;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.LockTimeoutException;
import dev.holdfast.lock.testing.Background;
import dev.holdfast.lock.testing.Wait;
import dev.holdfast.spring.internal.transaction.ClientLocks;
import dev.holdfast.spring.internal.transaction.StaleReads;
import java.lang.management.ManagementFactory;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.BiConsumer;
import java.util.function.IntConsumer;
import java.util.function.Supplier;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.context.annotation.AnnotationConfigApplicationContext;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.DataSourceTransactionManager;
import org.springframework.jdbc.datasource.DriverManagerDataSource;
import org.springframework.transaction.PlatformTransactionManager;
import org.springframework.transaction.TransactionDefinition;
import org.springframework.transaction.TransactionStatus;
import org.springframework.transaction.annotation.EnableTransactionManagement;
import org.springframework.transaction.annotation.Propagation;
import org.springframework.transaction.annotation.Transactional;
import org.springframework.transaction.support.TransactionSynchronization;
import org.springframework.transaction.support.TransactionSynchronizationManager;
import org.springframework.transaction.support.TransactionTemplate;

/** Tests when a lock is released and what a loss does, for each kind of transaction, with two H2 databases. */
class TransactionsTest {
    private final PausableClock clock = new PausableClock();
    private final LockClient client = clock.openClient();
    private final Database orders = new Database();
    private final Database audit = new Database();

    private AnnotationConfigApplicationContext context;
    private Service service;

    @EnableTransactionManagement
    static class DefaultOrder {}

    @EnableTransactionManagement(order = 0)
    static class TransactionsOutsideLocks {}

    static class Service {
        @DistributedLock(name = "#name")
        public void plain(String name, Runnable body) {
            body.run();
        }

        @Transactional
        @DistributedLock(name = "x")
        public void required(Runnable body) {
            body.run();
        }

        @Transactional(readOnly = true)
        @DistributedLock(name = "x")
        public void readOnly(Runnable body) {
            body.run();
        }

        @Transactional(propagation = Propagation.SUPPORTS)
        @DistributedLock(name = "x")
        public void supports(Runnable body) {
            body.run();
        }

        @Transactional(propagation = Propagation.MANDATORY)
        @DistributedLock(name = "x")
        public void mandatory(Runnable body) {
            body.run();
        }

        @Transactional(propagation = Propagation.NESTED)
        @DistributedLock(name = "x")
        public void nested(Runnable body) {
            body.run();
        }

        @Transactional(propagation = Propagation.REQUIRES_NEW)
        @DistributedLock(name = "x")
        public void requiresNew(Runnable body) {
            body.run();
        }

        @Transactional(propagation = Propagation.NOT_SUPPORTED)
        @DistributedLock(name = "x")
        public void notSupported(Runnable body) {
            body.run();
        }

        @Transactional(propagation = Propagation.NEVER)
        @DistributedLock(name = "x")
        public void never(Runnable body) {
            body.run();
        }

        @Transactional(transactionManager = "audit", propagation = Propagation.REQUIRES_NEW)
        @DistributedLock(name = "x")
        public void requiresNewOnAudit(Runnable body) {
            body.run();
        }

        @Transactional
        @DistributedLock(name = "x", waitUpTo = "0")
        public CompletableFuture<String> async(Supplier<CompletableFuture<String>> body) {
            return body.get();
        }

        @DistributedLock(name = "x", shared = true, lease = "10h", maxHold = "15m")
        public void limitedReader(Runnable body) {
            body.run();
        }

        @DistributedLock(name = "long", lease = "1h")
        public void longLease() {}

        @DistributedLock(name = "x", waitUpTo = "1m")
        public void patient(Runnable body) {
            body.run();
        }
    }

    private static final class Database {
        final DriverManagerDataSource dataSource =
                new DriverManagerDataSource("jdbc:h2:mem:" + UUID.randomUUID() + ";DB_CLOSE_DELAY=-1");
        final DataSourceTransactionManager manager = new DataSourceTransactionManager(dataSource);
        final JdbcTemplate jdbc = new JdbcTemplate(dataSource);

        Database() {
            jdbc.execute("CREATE TABLE entry (n INT)");
        }

        void insert() {
            jdbc.update("INSERT INTO entry VALUES (1)");
        }

        int rows() {
            return jdbc.queryForObject("SELECT COUNT(*) FROM entry", Integer.class);
        }

        void transaction(Runnable body) {
            new TransactionTemplate(manager).executeWithoutResult(status -> body.run());
        }

        void transaction(Propagation propagation, Runnable body) {
            TransactionTemplate template = new TransactionTemplate(manager);
            template.setPropagationBehavior(propagation.value());
            template.executeWithoutResult(status -> body.run());
        }
    }

    @BeforeEach
    void start() {
        start(DefaultOrder.class);
    }

    private void start(Class<?> transactions) {
        context = new AnnotationConfigApplicationContext();
        context.getBeanFactory().registerSingleton("client", client);
        client.addListener(new ClientLocks(client, new StaleReads(name -> false)));
        context.registerBean(
                "orders", PlatformTransactionManager.class, () -> orders.manager, bean -> bean.setPrimary(true));
        context.registerBean("audit", PlatformTransactionManager.class, () -> audit.manager);
        context.register(LockAnnotationConfiguration.class, transactions, Service.class);
        context.refresh();
        service = context.getBean(Service.class);
    }

    @AfterEach
    void everyLockIsReleased() throws Exception {
        try (client) {
            Wait.until("no lock is held", () -> client.heldLocks().orElseThrow().isEmpty());
            assertThatThrownBy(() -> CurrentLock.lease("x")).isInstanceOf(IllegalStateException.class);
        } finally {
            context.close();
        }
    }

    private boolean isLocked() {
        try {
            return client.inspect("x").orElseThrow().holder().isPresent();
        } catch (InterruptedException e) {
            throw new AssertionError(e);
        }
    }

    private void call(String method, Runnable body) {
        switch (method) {
            case "client" -> runWithClient("x", body);
            case "plain" -> service.plain("x", body);
            case "required" -> service.required(body);
            case "readOnly" -> service.readOnly(body);
            case "supports" -> service.supports(body);
            case "mandatory" -> service.mandatory(body);
            case "nested" -> service.nested(body);
            case "requiresNew" -> service.requiresNew(body);
            case "notSupported" -> service.notSupported(body);
            case "never" -> service.never(body);
            case "requiresNewOnAudit" -> service.requiresNewOnAudit(body);
            default -> throw new AssertionError(method);
        }
    }

    private void runWithClient(String name, Runnable body) {
        try {
            client.run(LockRequest.of(name), lease -> body.run());
        } catch (InterruptedException e) {
            throw new AssertionError(e);
        }
    }

    private static LeaseLostException lossOf(ThrowingCallable call) {
        LeaseLostException loss = catchThrowableOfType(LeaseLostException.class, call);
        assertThat(loss).as("the loss").isNotNull();
        return loss;
    }

    private static void afterCommit(Runnable action) {
        TransactionSynchronizationManager.registerSynchronization(new TransactionSynchronization() {
            @Override
            public void afterCommit() {
                action.run();
            }
        });
    }

    @ParameterizedTest
    @CsvSource({
        "client,false",
        "plain,false",
        "required,false",
        "readOnly,false",
        "supports,false",
        "mandatory,false",
        "nested,false",
        "requiresNewOnAudit,true"
    })
    void aMethodThatCanWriteInTheCallersTransactionKeepsTheLock(String method, boolean committed) {
        LeaseLostException loss = lossOf(() -> orders.transaction(() -> {
            call(method, orders::insert);
            assertThat(isLocked()).isTrue();
            clock.pause();
        }));
        assertThat(orders.rows()).isZero();
        assertThat(loss.isRolledBack()).isEqualTo(!committed);
    }

    @ParameterizedTest
    @ValueSource(strings = {"requiresNew", "notSupported"})
    void aMethodThatSuspendsTheCallersTransactionReleasesAtItsEnd(String method) {
        orders.transaction(() -> {
            orders.insert();
            call(method, orders::insert);
            assertThat(isLocked()).isFalse();
            clock.pause();
        });
        assertThat(orders.rows()).isEqualTo(2);
    }

    @Test
    void requiresNewCommitsUnderTheLockIfTransactionsAreOrderedFirst() {
        context.close();
        start(TransactionsOutsideLocks.class);
        List<Boolean> lockedAtCommit = new ArrayList<>();
        orders.transaction(() -> {
            service.requiresNew(() -> afterCommit(() -> lockedAtCommit.add(isLocked())));
            assertThat(isLocked()).isFalse();
        });
        assertThat(lockedAtCommit).containsExactly(true);
    }

    @ParameterizedTest
    @ValueSource(strings = {"plain", "client"})
    void aSuspendedTransactionDoesNotKeepTheLock(String method) {
        orders.transaction(() -> {
            orders.transaction(Propagation.REQUIRES_NEW, () -> call(method, orders::insert));
            assertThat(isLocked()).isFalse();
            orders.transaction(Propagation.NOT_SUPPORTED, () -> call(method, orders::insert));
            assertThat(isLocked()).isFalse();
        });
    }

    @ParameterizedTest
    @CsvSource({"required,true", "required,false", "client,true", "client,false"})
    void anOuterTransactionOfAnotherManagerKeepsTheLock(String method, boolean innerSynchronizes) {
        audit.manager.setTransactionSynchronization(
                innerSynchronizes
                        ? DataSourceTransactionManager.SYNCHRONIZATION_ALWAYS
                        : DataSourceTransactionManager.SYNCHRONIZATION_NEVER);
        lossOf(() -> orders.transaction(() -> {
            audit.transaction(() -> call(method, orders::insert));
            assertThat(isLocked()).isTrue();
            clock.pause();
        }));
        assertThat(orders.rows()).isZero();
    }

    @Test
    void aManagerWithoutSynchronizationRollsBackAfterALoss() {
        orders.manager.setTransactionSynchronization(DataSourceTransactionManager.SYNCHRONIZATION_NEVER);
        lossOf(() -> service.required(() -> {
            orders.insert();
            clock.pause();
        }));
        assertThat(orders.rows()).isZero();
    }

    @ParameterizedTest
    @ValueSource(strings = {"plain", "client"})
    void aCallersTransactionKeepsTheLockIfItsManagerIsNoBean(String method) {
        Database other = new Database();
        lossOf(() -> other.transaction(() -> {
            call(method, other::insert);
            assertThat(isLocked()).isTrue();
            clock.pause();
        }));
        assertThat(other.rows()).isZero();
    }

    @ParameterizedTest
    @ValueSource(strings = {"plain", "client"})
    void aTransactionThatOutlivesTheMethodKeepsTheLock(String method) {
        AtomicReference<TransactionStatus> status = new AtomicReference<>();
        call(method, () -> status.set(orders.manager.getTransaction(TransactionDefinition.withDefaults())));
        boolean locked = isLocked();
        orders.insert();
        orders.manager.commit(status.get());
        assertThat(locked).isTrue();
        assertThat(orders.rows()).isOne();
    }

    @Test
    void aRolledBackSavepointKeepsTheLock() {
        orders.transaction(() -> {
            assertThatThrownBy(() -> service.nested(() -> {
                        throw new ArithmeticException();
                    }))
                    .isInstanceOf(ArithmeticException.class);
            assertThat(isLocked()).isTrue();
        });
    }

    @ParameterizedTest
    @ValueSource(strings = {"required", "client"})
    void aLockThatIsTakenJustBeforeTheCommitIsChecked(String method) {
        lossOf(() -> orders.transaction(() ->
                TransactionSynchronizationManager.registerSynchronization(new TransactionSynchronization() {
                    @Override
                    public void beforeCommit(boolean readOnly) {
                        call(method, orders::insert);
                        clock.pause();
                    }
                })));
        assertThat(orders.rows()).isZero();
    }

    @ParameterizedTest
    @ValueSource(strings = {"plain", "client"})
    void aCommittedTransactionKeepsNoLaterLock(String method) {
        orders.transaction(() -> afterCommit(() -> {
            call(method, () -> {});
            assertThat(isLocked()).isFalse();
        }));
    }

    @ParameterizedTest
    @ValueSource(strings = {"required", "requiresNew", "nested"})
    void aLossThrowsOnlyBeforeTheCommit(String method) {
        LeaseLostException before = lossOf(() -> call(method, () -> {
            orders.insert();
            clock.pause();
        }));
        assertThat(before.isRolledBack()).isTrue();
        assertThat(orders.rows()).isZero();

        call(method, () -> {
            orders.insert();
            afterCommit(clock::pause);
        });
        assertThat(orders.rows()).isOne();
    }

    @ParameterizedTest
    @ValueSource(strings = {"plain", "supports", "notSupported", "never"})
    void workWithoutATransactionCountsAsCommitted(String method) {
        LeaseLostException loss = lossOf(() -> call(method, () -> {
            orders.insert();
            clock.pause();
        }));
        assertThat(loss.isRolledBack()).isFalse();
        assertThat(orders.rows()).isOne();
    }

    @Test
    void anEarlierCommitCountsUnlessItWasReadOnly() {
        TransactionTemplate reading = new TransactionTemplate(orders.manager);
        reading.setReadOnly(true);
        assertThat(lossOf(() -> service.plain("x", () -> {
                            reading.execute(status -> orders.rows());
                            orders.transaction(clock::pause);
                        }))
                        .isRolledBack())
                .isTrue();
        assertThat(lossOf(() -> service.plain("x", () -> {
                            orders.transaction(orders::insert);
                            orders.transaction(clock::pause);
                        }))
                        .isRolledBack())
                .isFalse();
        assertThat(lossOf(() -> service.plain("x", () -> {
                            orders.transaction(orders::insert);
                            clock.pause();
                            CurrentLock.lease().ensureHeld();
                        }))
                        .isRolledBack())
                .isFalse();
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void aLostLockThatTheCallerKeepsRollsBackALaterInnerTransaction(boolean afterACommit) {
        lossOf(() -> orders.transaction(() -> {
            service.longLease();
            service.required(() -> {});
            service.longLease();
            if (afterACommit) {
                audit.transaction(() -> {});
            }
            LeaseLostException loss = lossOf(() -> orders.transaction(Propagation.REQUIRES_NEW, () -> {
                orders.insert();
                clock.pause();
            }));
            assertThat(loss.isRolledBack()).isEqualTo(!afterACommit);
        }));
        assertThat(orders.rows()).isZero();
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void anInnerCommitUnderALockThatTheCallerKeepsCounts(boolean lostInALaterCall) {
        LeaseLostException loss = lossOf(() -> orders.transaction(() -> {
            service.required(() -> {});
            service.requiresNew(orders::insert);
            if (lostInALaterCall) {
                service.required(clock::pause);
            } else {
                clock.pause();
            }
        }));
        assertThat(orders.rows()).isOne();
        assertThat(loss.isRolledBack()).isFalse();
    }

    @Test
    void aCallersCommitFindsARevocationAndRollsBack() {
        LeaseLostException loss = lossOf(() -> orders.transaction(() -> {
            service.longLease();
            service.required(() -> {
                orders.insert();
                revoke();
            });
        }));
        assertThat(loss.isRolledBack()).isTrue();
        assertThat(orders.rows()).isZero();
    }

    @Test
    void aMethodReturnsAfterItsLastCommitAndCanStillRead() {
        TransactionTemplate reading = new TransactionTemplate(orders.manager);
        reading.setReadOnly(true);
        service.plain("x", () -> {
            orders.transaction(orders::insert);
            clock.pause();
            reading.executeWithoutResult(status -> assertThat(orders.rows()).isOne());
        });
    }

    @Test
    void aLossAtTheReleaseDoesNotReplaceTheMethodsException() {
        assertThatThrownBy(() -> orders.transaction(() -> service.required(() -> {
                    revoke();
                    throw new ArithmeticException();
                })))
                .isInstanceOf(ArithmeticException.class);
    }

    private void revoke() {
        try {
            assertThat(client.revoke("x", CurrentLock.lease().id())).isTrue();
        } catch (InterruptedException e) {
            throw new AssertionError(e);
        }
    }

    @Test
    void eachSharedCallHasItsOwnMaxHold() {
        orders.transaction(() -> {
            for (int i = 0; i < 5; i++) {
                service.limitedReader(clock::pause);
            }
            orders.insert();
        });
        assertThat(orders.rows()).isOne();
    }

    @Test
    void aLossInAReadOnlyTransactionIsReported() {
        assertThat(lossOf(() -> service.readOnly(clock::pause)).isRolledBack()).isTrue();
    }

    @Test
    void aFutureReportsALossAfterItsMethodCommitted() {
        CompletableFuture<String> work = new CompletableFuture<>();
        CompletableFuture<String> result = service.async(() -> {
            orders.insert();
            return work;
        });
        assertThat(isLocked()).isTrue();
        clock.pause();
        work.complete("done");
        assertThatThrownBy(result::join)
                .cause()
                .isInstanceOfSatisfying(
                        LeaseLostException.class,
                        loss -> assertThat(loss.isRolledBack()).isFalse());
    }

    @Test
    void theCallersTransactionDoesNotReenterALockThatAFutureStillNeeds() {
        CompletableFuture<String> work = new CompletableFuture<>();
        orders.transaction(() -> {
            var unused = service.async(() -> work);
            assertThatThrownBy(() -> service.async(() -> CompletableFuture.completedFuture("second"))
                            .join())
                    .isInstanceOf(LockTimeoutException.class);
            Thread caller = Thread.currentThread();
            CompletableFuture<Boolean> completion = Background.start(() -> {
                Wait.until("the caller waits", () -> caller.getState() == Thread.State.TIMED_WAITING);
                return work.complete("done");
            });
            service.patient(() -> assertThat(work).isDone());
            completion.join();
            assertThat(isLocked()).isTrue();
        });
    }

    @ParameterizedTest
    @ValueSource(strings = {"outer", "nested"})
    void aNestedCallDoesNotHideAPendingFuture(String pending) {
        CompletableFuture<String> outer = new CompletableFuture<>();
        CompletableFuture<String> nested = new CompletableFuture<>();
        orders.transaction(() -> {
            var unused = service.async(() -> {
                var unusedToo = service.async(() -> nested);
                service.required(() -> {});
                return outer;
            });
            (pending.equals("outer") ? nested : outer).complete("done");
            try {
                assertThatThrownBy(() -> service.async(() -> CompletableFuture.completedFuture("beside"))
                                .join())
                        .isInstanceOf(LockTimeoutException.class);
                assertThatThrownBy(() -> client.acquire(LockRequest.of("x").waitUpTo(Duration.ZERO)))
                        .isInstanceOf(LockTimeoutException.class);
            } finally {
                outer.complete("done");
                nested.complete("done");
            }
            runWithClient("x", orders::insert);
        });
        assertThat(orders.rows()).isOne();
    }

    @Test
    void theLeaseOfEveryCallStaysValidUntilTheCallersCommit() {
        List<Lease> leases = new ArrayList<>();
        orders.transaction(() -> {
            service.required(() -> leases.add(CurrentLock.lease()));
            service.required(() -> leases.add(CurrentLock.lease()));
            assertThat(leases).allMatch(Lease::isHeld);
            assertThat(CurrentLock.lease("x")).isSameAs(leases.get(1));
        });
        assertThat(leases).noneMatch(Lease::isHeld);
    }

    /** Four times the calls do four times the work if it is linear, and sixteen times if it is quadratic. */
    @ParameterizedTest
    @ValueSource(strings = {"one name", "distinct names", "inner transactions"})
    void workGrowsLinearlyWithTheCallsInATransaction(String pattern) {
        assertLinear(pattern, service::plain);
        assertLinear(pattern, this::runWithClient);
    }

    private void assertLinear(String pattern, BiConsumer<String, Runnable> lock) {
        IntConsumer call = i -> lock.accept(pattern.equals("one name") ? "x" : "x" + i, () -> {
            if (pattern.equals("inner transactions") && i % 50 == 0) {
                audit.transaction(() -> {});
            }
        });
        Work few = workOf(2_500, call);
        Work many = workOf(10_000, call);
        assertThat(many.allocatedBytes()).isPositive().isLessThan(6 * few.allocatedBytes());
        assertThat(many.clockReadings()).isPositive().isLessThan(6 * few.clockReadings());
    }

    private record Work(long allocatedBytes, long clockReadings) {}

    private Work workOf(int calls, IntConsumer call) {
        ThreadMXBean threads = (ThreadMXBean) ManagementFactory.getThreadMXBean();
        long bytes = threads.getCurrentThreadAllocatedBytes();
        long readings = clock.readings();
        orders.transaction(() -> {
            for (int i = 0; i < calls; i++) {
                call.accept(i);
            }
        });
        return new Work(threads.getCurrentThreadAllocatedBytes() - bytes, clock.readings() - readings);
    }
}
