package dev.holdfast.spring.transactions;

import static dev.holdfast.spring.transactions.Instance.ITEM;
import static java.time.Duration.ofMillis;
import static java.time.Duration.ofSeconds;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LeaseGroup;
import dev.holdfast.lock.LeaseLostException;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.LockTimeoutException;
import dev.holdfast.lock.internal.memory.MemoryLockProvider;
import dev.holdfast.lock.internal.memory.MemoryServer;
import dev.holdfast.lock.jdbc.TransactionFence;
import dev.holdfast.lock.testing.Wait;
import dev.holdfast.shedlock.HoldfastLockProvider;
import dev.holdfast.spring.PausableClock;
import java.sql.Connection;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.locks.Lock;
import java.util.stream.Stream;
import net.javacrumbs.shedlock.core.LockConfiguration;
import net.javacrumbs.shedlock.core.SimpleLock;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.cache.Cache;
import org.springframework.cache.concurrent.ConcurrentMapCache;
import org.springframework.cache.transaction.TransactionAwareCacheDecorator;
import org.springframework.jdbc.datasource.DataSourceUtils;
import org.springframework.transaction.event.TransactionalApplicationListener;

/** A read-write transaction keeps the locks that its thread takes, with the annotation or from the client. */
abstract class KeptLocksContract extends TwoInstances {
    enum Form {
        ANNOTATION,
        RUN,
        ACQUIRE,
        VIEW,
        GROUP,
        AUDITED,
        MINIMUM_HOLD,
        SHEDLOCK,
        RELEASED_ELSEWHERE
    }

    private void sell(Form form) throws Exception {
        switch (form) {
            case ANNOTATION -> Way.ANNOTATION.lock(app, app::sell);
            case RUN -> app.run(app::sell);
            case ACQUIRE -> {
                try (Lease lease = app.locks.acquire(ITEM)) {
                    app.sell();
                }
            }
            case VIEW -> {
                Lock view = app.locks.asLock(ITEM);
                view.lock();
                try {
                    app.sell();
                } finally {
                    view.unlock();
                }
            }
            case GROUP -> {
                List<LockRequest> group =
                        Stream.of("a", "item", "y", "z").map(LockRequest::of).toList();
                try (LeaseGroup all = app.locks.acquireAll(group)) {
                    app.sell();
                }
            }
            case AUDITED ->
                app.run(() -> {
                    app.sell();
                    app.calls.separately(app::stock);
                });
            case MINIMUM_HOLD -> app.locks.run(ITEM.holdAtLeast(ofMillis(1)), lease -> app.sell());
            case SHEDLOCK -> {
                SimpleLock task = startTask(Duration.ofMinutes(1));
                app.sell();
                task.unlock();
            }
            case RELEASED_ELSEWHERE -> {
                Lease lease = app.locks.acquire(ITEM);
                app.sell();
                Work.elsewhere(lease::close);
            }
        }
    }

    private SimpleLock startTask(Duration lockAtMostFor) {
        return new HoldfastLockProvider(app.locks)
                .lock(new LockConfiguration(Instant.now(), "item", lockAtMostFor, Duration.ZERO))
                .orElseThrow();
    }

    /** Starts the rival's sale, and returns once the rival has read the stock or waits for the lock. */
    private CompletableFuture<Boolean> startRivalsSale() throws Exception {
        AtomicBoolean hasRead = new AtomicBoolean();
        CompletableFuture<Boolean> sale = Work.start(() -> rival.calls.locked(() -> {
            int stock = rival.stock();
            hasRead.set(true);
            rival.store(stock - 1);
        }));
        Wait.until(
                "the rival has tried",
                () -> hasRead.get()
                        || !app.locks
                                .inspect("item")
                                .orElseThrow()
                                .waiters()
                                .orElseThrow()
                                .isEmpty());
        return sale;
    }

    @ParameterizedTest
    @EnumSource
    void aRivalBeforeTheCommitLosesNoUpdate(Form form) throws Exception {
        List<CompletableFuture<Boolean>> sales = new ArrayList<>();
        app.calls.write(() -> {
            sell(form);
            sales.add(startRivalsSale());
        });
        sales.get(0).join();
        assertSold(2);
    }

    @Test
    void aLockFromBeforeTheTransactionOutlastsTheCommit() throws Exception {
        List<CompletableFuture<Boolean>> sales = new ArrayList<>();
        Lease lease = app.locks.acquire(ITEM);
        app.calls.write(() -> {
            try (lease) {
                app.sell();
            }
            sales.add(startRivalsSale());
        });
        sales.get(0).join();
        assertSold(2);
    }

    @Test
    void everyLaterRequestTakesTheHoldOver() throws Exception {
        app.calls.write(() -> {
            long token = app.locks.call(ITEM, Lease::token);
            for (Form form : List.of(Form.RUN, Form.VIEW, Form.ACQUIRE, Form.SHEDLOCK)) {
                sell(form);
            }
            app.calls.locked(app::sell);
            app.locks.run(ITEM.shared(), lease -> app.stock());
            app.locks.run(ITEM.owner("me"), outer -> app.locks.run(ITEM.owner("me"), inner -> app.sell()));
            assertThat(app.locks.call(ITEM, Lease::token)).isEqualTo(token);
        });
        assertSold(6);
    }

    @Test
    void aRequestTakesOverWhatAnAnnotatedMethodHasLeft() throws Exception {
        app.calls.write(() -> {
            app.calls.locked(() -> assertThat(app.locks.tryAcquire(ITEM)).isEmpty());
            app.run(app::sell);
            app.calls.locked(app::sell);
        });
        assertSold(2);
    }

    @ParameterizedTest
    @EnumSource
    void aRollbackFreesTheLock(Way way) throws Exception {
        assertThatThrownBy(() -> app.calls.write(() -> {
                    way.lock(app, app::sell);
                    throw new ArithmeticException();
                }))
                .isInstanceOf(ArithmeticException.class);
        assertSold(0);
    }

    @Test
    void aBusyGroupLeavesNothingKept() throws Exception {
        LockRequest last = LockRequest.of("z");
        rival.locks.run(
                last,
                held -> app.calls.write(() -> {
                    assertThat(app.locks.tryAcquireAll(List.of(ITEM, last))).isEmpty();
                    assertSold(0);
                }));
    }

    @ParameterizedTest
    @EnumSource
    void manyLocksAreFreeAfterTheCommit(Way way) throws Exception {
        app.calls.readCommitted(() -> {
            for (int i = 0; i < 300; i++) {
                way.lock(app, "item" + i, () -> {});
            }
        });
        assertThat(rival.locks.heldLocks().orElseThrow()).isEmpty();
    }

    @Test
    void readersAndPermitsAreNotKept() throws Exception {
        app.calls.write(() -> {
            for (LockRequest request : List.of(ITEM.shared(), ITEM.permits(2), ITEM.ignoreTransactions())) {
                app.locks.run(request, lease -> app.stock());
                assertThat(rival.locks.heldLocks().orElseThrow()).isEmpty();
            }
        });
    }

    @Test
    void anIgnoredNameIsNotKept() throws Exception {
        restart(setup -> setup.properties.put("holdfast.transactions.ignore", "mail:*, it*"));
        app.calls.write(() -> {
            app.run(() -> {});
            assertSold(0);
        });
    }

    @ParameterizedTest
    @EnumSource
    void aFacadeKeepsItsLocksAndATimeoutNamesIt(Way way) throws Exception {
        app.calls.write(() -> {
            way.lock(app, () -> app.calls.separately(app::sell));
            Work.elsewhere(() -> assertThatThrownBy(() -> app.locks.acquire(ITEM.waitUpTo(Duration.ZERO)))
                    .isInstanceOf(LockTimeoutException.class)
                    .hasMessageContaining("The transaction of " + Calls.class.getName() + ".write on thread"));
        });
        assertSold(1);
    }

    @Test
    void aReadOnlyOrSuspendedFacadeKeepsNothing() throws Exception {
        Work facade = () -> {
            app.run(() -> app.calls.separately(app::sell));
            rivalSells();
        };
        app.calls.read(() -> {
            app.stock();
            facade.run();
        });
        app.calls.write(() -> {
            app.stock();
            app.calls.suspended(facade);
        });
        assertSold(4);
    }

    @ParameterizedTest
    @EnumSource
    void aCallbackAfterTheCommitEvictsBeforeTheNextSale(Way way) throws Exception {
        Map<String, Integer> cache = new ConcurrentHashMap<>();
        Work rivalsSale = () -> rival.store(cache.computeIfAbsent("stock", key -> rival.stock()) - 1);
        AtomicBoolean rivalHasSold = new AtomicBoolean();
        app.calls.write(() -> way.lock(app, () -> {
            app.store(cache.computeIfAbsent("stock", key -> app.stock()) - 1);
            Work.afterCommit(() -> {
                Work.elsewhere(() -> rivalHasSold.set(rival.locks.tryRun(ITEM, lease -> rivalsSale.run())));
                cache.clear();
            });
        }));
        if (!rivalHasSold.get()) {
            rival.run(rivalsSale);
        }
        assertSold(2);
    }

    @ParameterizedTest
    @EnumSource
    void aCallbackAfterTheCommitCanLockAndCommitAgain(Way way) throws Exception {
        app.calls.write(() -> {
            Work.afterCommit(() -> {
                app.calls.separately(() -> way.lock(app, app::sell));
                way.lock(app, () -> {});
            });
            way.lock(app, app::sell);
        });
        assertSold(2);
    }

    @ParameterizedTest
    @EnumSource
    void anEventListenerAfterTheCommitFindsTheLockFree(Way way) throws Exception {
        List<Boolean> free = new ArrayList<>();
        app.context.addApplicationListener(
                TransactionalApplicationListener.forPayload(event -> Work.unchecked(() -> free.add(isFree("item")))));
        app.calls.write(() -> way.lock(app, () -> app.context.publishEvent("sold")));
        assertThat(free).containsExactly(true);
    }

    @ParameterizedTest
    @EnumSource
    void aMinimumHoldSkipsTheLaterCalls(Way way) throws Exception {
        app.calls.write(() -> {
            for (int i = 0; i < 3; i++) {
                way.oncePerMinute(app, app::sell);
            }
        });
        assertThat(rival.stock()).isEqualTo(9);
    }

    @ParameterizedTest
    @EnumSource
    void eachCallHasItsOwnMaxHold(Way way) throws Exception {
        PausableClock clock = new PausableClock();
        restart(setup -> setup.client(clock.openClient()));
        app.calls.write(() -> {
            for (int i = 0; i < 5; i++) {
                way.limited(app, clock::pause);
            }
            app.sell();
        });
        assertThatThrownBy(() -> app.calls.write(() -> {
                    way.limited(app, clock::pause);
                    app.sell();
                    clock.pause();
                }))
                .isInstanceOf(LeaseLostException.class);
        assertSold(1);
    }

    /** The first request has no timeout, so a second one is sent only if it does not wait for the first. */
    @ParameterizedTest
    @EnumSource
    void theLocksAreReleasedTogether(Way way) throws Exception {
        MemoryServer.Link link = MemoryServer.create().link();
        restart(setup -> setup.client(
                LockClient.open(MemoryLockProvider.on(link), LockOptions.parse("memory:?operation-timeout=5m"))));
        CompletableFuture<Boolean> caller = Work.start(() -> app.calls.readCommitted(() -> {
            for (int i = 0; i < 10; i++) {
                way.lock(app, "item" + i, () -> {});
            }
            app.sell();
            Work.afterCommit(() -> link.holdRequestsAfter(0));
        }));
        try {
            Wait.until("the caller has returned", caller::isDone);
            assertThat(link.requestsSeen()).isGreaterThanOrEqualTo(10);
        } finally {
            link.deliver();
        }
        caller.join();
        assertSold(1);
    }

    @ParameterizedTest
    @EnumSource
    void aTransactionAwareCacheEvictsUnderTheLock(Way way) throws Exception {
        List<Boolean> freeAtEviction = new ArrayList<>();
        Cache cache = new TransactionAwareCacheDecorator(new ConcurrentMapCache("stock") {
            @Override
            public void evict(Object key) {
                Work.unchecked(() -> freeAtEviction.add(isFree("item")));
            }
        });
        app.calls.write(() -> way.lock(app, () -> cache.evict(1)));
        assertThat(freeAtEviction).containsExactly(false);
        assertSold(0);
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void lockAtMostForReleasesTheLockAndTheTransactionsCommit(boolean afterUnlock) throws Exception {
        app.calls.write(() -> {
            SimpleLock task = startTask(ofMillis(500));
            if (afterUnlock) {
                task.unlock();
            }
            Wait.until("the lock is free", () -> isFree("item"));
            app.calls.separately(app::sell);
            app.sell();
        });
        assertSold(2);
    }

    @Test
    void lockAtMostForDoesNotGiveUpTheLockOfEarlierWork() throws Exception {
        assertThatThrownBy(() -> app.calls.write(() -> {
                    app.run(app::sell);
                    startTask(ofMillis(500)).unlock();
                    Wait.until("the lock is free", () -> isFree("item"));
                }))
                .isInstanceOf(LeaseLostException.class);
        assertSold(0);
    }

    @Test
    void eachCallCanClaimItsOwnFence() throws Exception {
        TransactionFence.createTable(app.source);
        app.calls.readCommitted(() -> {
            Connection connection = DataSourceUtils.getConnection(app.source);
            for (int i = 0; i < 2; i++) {
                app.locks.run(ITEM, lease -> {
                    TransactionFence fence =
                            TransactionFence.claimInTransaction(app.locks, lease, connection, ofSeconds(5));
                    app.sell();
                    fence.verify(connection);
                });
            }
            app.calls.fenced(app::sell);
        });
        assertSold(3);
    }

    @ParameterizedTest
    @EnumSource
    void aClosingClientWaitsForTheCommit(Way way) throws Exception {
        List<CompletableFuture<Boolean>> closing = new ArrayList<>();
        app.calls.write(() -> {
            way.lock(app, app::sell);
            closing.add(Work.start(app.locks::close));
            Wait.until("the client is closing", () -> app.locks.toString().contains("closed"));
            assertThat(isFree("item")).isFalse();
        });
        closing.get(0).join();
        assertSold(1);
    }
}
