package dev.holdfast.lock.postgresql;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.zaxxer.hikari.HikariDataSource;
import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.LockUnavailableException;
import dev.holdfast.lock.ReleaseOutcome;
import dev.holdfast.lock.spi.AcquireResult;
import dev.holdfast.lock.spi.LockBackend;
import dev.holdfast.lock.spi.ReleaseSignals;
import dev.holdfast.lock.tck.nodes.Link;
import dev.holdfast.lock.testing.Background;
import dev.holdfast.lock.testing.TestAttempt;
import dev.holdfast.lock.testing.Wait;
import java.sql.Connection;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import javax.sql.DataSource;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.jdbc.datasource.DataSourceTransactionManager;
import org.springframework.jdbc.datasource.SingleConnectionDataSource;
import org.springframework.jdbc.datasource.TransactionAwareDataSourceProxy;

/** Tests the wait queue, notifications, and the use of connections and data sources. */
class PostgresWaitingIT extends SchemaPerTest {
    private static final String LISTENERS = "SELECT count(*) FROM pg_stat_activity WHERE query LIKE 'LISTEN %'";

    private HikariDataSource pool(int size) {
        HikariDataSource pool = closeLater(new HikariDataSource());
        pool.setDataSource(server.dataSource());
        pool.setMaximumPoolSize(size);
        pool.setAutoCommit(false);
        return pool;
    }

    private LockClient clientOn(DataSource source) {
        return closeLater(LockClient.open(
                PostgresLockProvider.on(source),
                LockOptions.builder("postgresql").build()));
    }

    @Test
    void releaseNotifiesTheFirstWaiter() throws Exception {
        Lease held = client().acquire(LOCK);
        LockBackend backend = backend();
        AtomicInteger signals = new AtomicInteger();
        closeLater(((ReleaseSignals) backend).subscribe("x", signals::incrementAndGet, soon())::close);
        assertThat(backend.acquire(TestAttempt.of("x"), soon())).isInstanceOf(AcquireResult.Busy.class);
        Wait.until("the client listens", () -> signals.get() == 1);
        held.release();
        Wait.until("the release is signalled", () -> signals.get() == 2);
        assertThat(server.number(LISTENERS)).isEqualTo(1);
    }

    @ParameterizedTest
    @ValueSource(strings = {"true", "false"})
    @Tag("full")
    void distantWaiterIsOvertakenAtMostThreeTimes(String listen) throws Exception {
        LockClient near = client();
        Link link = closeLater(Link.to(server.node()::address));
        LockClient far = client(TestServer.options(link.address()).option("listen", listen));
        link.delay(Duration.ofMillis(20));
        Optional<Lease> held = Optional.of(near.acquire(LOCK));
        CompletableFuture<Lease> waiter = Background.start(() -> far.acquire(LOCK));
        awaitWaiters(1);
        int overtaken = -1;
        for (; held.isPresent() && overtaken < 10; overtaken++) {
            held.get().release();
            held = near.tryAcquire(LOCK.waitUpTo(Duration.ZERO));
        }
        assertThat(overtaken).isLessThanOrEqualTo(3);
        assertThat(waiter.get().isHeld()).isTrue();
    }

    @Test
    void deadWaiterLosesItsTurnAndAClosedClientLeavesTheQueue() throws Exception {
        Lease held = client().acquire(LOCK);
        server.run("UPDATE holdfast_locks SET waiters = '{dead:1}'");
        LockClient closing = client();
        CompletableFuture<Lease> closed = Background.start(() -> closing.acquire(LOCK));
        awaitWaiters(2);
        closing.close();
        assertThatThrownBy(closed::get).hasCauseInstanceOf(IllegalStateException.class);
        awaitWaiters(1);
        held.release();
        client().acquire(LOCK).release();
        assertThat(server.number("SELECT count(*) FROM holdfast_locks")).isZero();
    }

    @Test
    void manyWaitersShareFewConnections() throws Exception {
        LockClient holder = client();
        Link link = closeLater(Link.to(server.node()::address));
        LockClient client = client(TestServer.options(link.address()));
        List<Lease> held = new ArrayList<>();
        List<CompletableFuture<Lease>> waiters = new ArrayList<>();
        for (int i = 0; i < 100; i++) {
            LockRequest lock = LockRequest.of("n" + i).waitUpTo(Duration.ofMinutes(1));
            held.add(holder.acquire(lock));
            waiters.add(Background.start(() -> client.acquire(lock)));
        }
        awaitWaiters(100);
        assertThat(link.connections()).isLessThanOrEqualTo(5);
        held.forEach(Lease::release);
        assertThat(waiters).allMatch(waiter -> waiter.join().isHeld());
    }

    @Test
    void listenerYieldsTheOnlyPooledConnectionAndRestoresIt() throws Exception {
        HikariDataSource pool = pool(1);
        LockClient client = clientOn(pool);
        Lease held = client().acquire(LOCK);
        CompletableFuture<Lease> waiter = Background.start(() -> client.acquire(LOCK));
        awaitWaiters(1);
        held.release();
        assertThat(waiter.get().isHeld()).isTrue();
        assertThat(
                        TestServer.query(
                                pool,
                                "SELECT concat_ws(' ', current_setting('transaction_isolation'), current_setting('lock_timeout'),"
                                        + " current_setting('synchronous_commit'), (SELECT count(*) FROM pg_listening_channels()))"))
                .containsExactly("serializable 0 off 0");
    }

    @Test
    void poolSurvivesTheLossOfItsConnections() throws Exception {
        LockClient client = clientOn(pool(2));
        Lease held = client.acquire(LockRequest.of("kept"));
        server.run("SELECT pg_terminate_backend(pid, 5000) FROM pg_stat_activity"
                + " WHERE backend_type = 'client backend' AND pid <> pg_backend_pid()");
        assertThat(client.acquire(LOCK).isHeld()).isTrue();
        assertThat(held.release()).isEqualTo(ReleaseOutcome.RELEASED);
    }

    @Test
    void lockOutlivesTheRollbackOfTheCallersTransaction() throws Exception {
        HikariDataSource pool = pool(2);
        DataSource shared = new TransactionAwareDataSourceProxy(pool);
        LockClient client = clientOn(shared);
        DataSourceTransactionManager transactions = new DataSourceTransactionManager(pool);
        server.run("CREATE TABLE work (n int)");
        var transaction = transactions.getTransaction(null);
        TestServer.query(shared, "INSERT INTO work VALUES (1) RETURNING n");
        Lease lease = client.acquire(LOCK);
        transactions.rollback(transaction);
        assertThat(server.query("SELECT owner FROM holdfast_locks")).containsExactly(lease.id());
        assertThat(server.query("SELECT n FROM work")).isEmpty();
    }

    @Test
    void connectionWithUncommittedChangesIsRefused() throws Exception {
        server.run("CREATE TABLE work (n int)");
        Connection connection = closeLater(server.dataSource().getConnection());
        connection.setAutoCommit(false);
        DataSource single = new SingleConnectionDataSource(connection, true);
        TestServer.query(single, "INSERT INTO work VALUES (1) RETURNING n");
        assertThatThrownBy(() -> clientOn(single)).hasMessageContaining("uncommitted changes");
        assertThat(server.query("SELECT n FROM work")).isEmpty();
    }

    @Test
    void exhaustedPoolIsReportedAsUnavailable() throws Exception {
        HikariDataSource pool = pool(1);
        LockClient client = clientOn(pool);
        closeLater(pool.getConnection());
        assertThatThrownBy(() -> client.acquire(LOCK.waitUpTo(Duration.ofMillis(500))))
                .isInstanceOf(LockUnavailableException.class)
                .hasMessageContaining("the pool supplied no connection");
    }
}
