package dev.holdfast.spring;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.lock.testing.Background;
import dev.holdfast.lock.testing.Wait;
import java.sql.Connection;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.springframework.jdbc.datasource.DataSourceTransactionManager;
import org.springframework.jdbc.datasource.DataSourceUtils;
import org.springframework.transaction.annotation.Propagation;
import org.springframework.transaction.support.TransactionTemplate;

/** Tests fenced JDBC transactions on H2, and the behaviour that does not depend on the database. */
class FencedTest extends FencedContract {
    FencedTest() {
        super(false, "jdbc:h2:mem:fenced;DB_CLOSE_DELAY=-1");
    }

    @Test
    void refusesToReenterALockWithoutAFence() {
        assertThatThrownBy(() -> first.calls.unfenced(() -> first.calls.fenced(first::sell)))
                .isInstanceOf(IllegalStateException.class)
                .hasMessageContaining("set fenced = true on the method that takes the lock first");
    }

    @Test
    void refusesATransactionWhoseCommitItCannotObserve() {
        TransactionTemplate unknown = new TransactionTemplate(new DataSourceTransactionManager(first.pool));
        assertThatThrownBy(() -> unknown.executeWithoutResult(status -> first.calls.fenced(first::sell)))
                .hasMessageContaining("not a bean");
    }

    @Test
    void aCacheHitNeedsNoTransaction() {
        first.calls.cached(first::sell);
        first.calls.cached(first::sell);
        assertThat(sold(1)).isEqualTo(1);
    }

    @Test
    void claimSurvivesARollbackToALaterSavepoint() {
        first.transaction(() -> first.calls.fenced(() -> {
            rollBackToSavepointAfter(first::sell);
            first.transaction(Propagation.NESTED, first::sell);
        }));
        assertThat(sold(1)).isEqualTo(1);
    }

    @Test
    void rollbackToAnEarlierSavepointPreventsTheCommit() {
        assertThatThrownBy(() -> first.transaction(() -> {
                    rollBackToSavepointAfter(() -> first.calls.fenced(first::sell));
                    first.calls.fenced(first::sell);
                }))
                .isInstanceOf(IllegalStateException.class)
                .hasMessageContaining("savepoint");
        assertThat(sold(1)).isZero();
    }

    private void rollBackToSavepointAfter(Runnable work) {
        TransactionTemplate nested = first.template();
        nested.setPropagationBehavior(Propagation.NESTED.value());
        nested.executeWithoutResult(status -> {
            work.run();
            status.setRollbackOnly();
        });
    }

    /** A waiter inside a transaction keeps its connection until it is granted the lock. */
    @Test
    void lockIsFreeBeforeTheCallWaitsForAConnectionToDeleteItsClaim() throws Exception {
        try (FencedInstance small = new FencedInstance(url, false, pool -> pool.setMaximumPoolSize(1))) {
            CompletableFuture<Connection> taken = new CompletableFuture<>();
            var call = Background.start(Executors.callable(() -> small.calls.around(List.of("item"), () -> {
                small.transaction(small::sell);
                taken.complete(DataSourceUtils.getConnection(small.pool));
            })));
            try (Connection only = taken.get(1, TimeUnit.MINUTES)) {
                Wait.until(
                        "the lock is free",
                        () -> small.locks.heldLocks().orElseThrow().isEmpty());
            }
            call.join();
        }
        assertThat(sold(1)).isEqualTo(1);
    }

    @Test
    void readOnlyCallerWithoutATransactionLendsItsConnection() {
        try (FencedInstance small = new FencedInstance(url, false, pool -> pool.setMaximumPoolSize(1))) {
            TransactionTemplate supporting = small.template();
            supporting.setPropagationBehavior(Propagation.SUPPORTS.value());
            supporting.setReadOnly(true);
            supporting.executeWithoutResult(status -> {
                small.stock(1);
                small.calls.fenced(small::sell);
            });
        }
        assertThat(sold(1)).isEqualTo(1);
    }
}
