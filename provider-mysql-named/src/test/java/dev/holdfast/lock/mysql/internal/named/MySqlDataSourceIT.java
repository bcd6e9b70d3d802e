package dev.holdfast.lock.mysql.internal.named;

import static dev.holdfast.lock.mysql.Clients.failureOf;
import static dev.holdfast.lock.mysql.Clients.open;
import static dev.holdfast.lock.mysql.Clients.request;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.mysql.cj.jdbc.MysqlDataSource;
import com.zaxxer.hikari.HikariConfig;
import com.zaxxer.hikari.HikariDataSource;
import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LeaseState;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.LockUnavailableException;
import dev.holdfast.lock.ReleaseOutcome;
import dev.holdfast.lock.mysql.Clients;
import dev.holdfast.lock.mysql.TestServer;
import dev.holdfast.lock.tck.nodes.Link;
import dev.holdfast.lock.testing.Wait;
import java.sql.Connection;
import java.sql.Statement;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import javax.sql.DataSource;
import org.junit.jupiter.api.Test;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.DataSourceTransactionManager;
import org.springframework.jdbc.datasource.TransactionAwareDataSourceProxy;
import org.springframework.transaction.support.TransactionTemplate;

/** Tests clients that borrow their connections from an application's pool. */
class MySqlDataSourceIT {
    private final TestServer server = TestServer.shared();

    private HikariDataSource pool(int size) {
        HikariConfig config = new HikariConfig();
        config.setDataSource(server.dataSource());
        config.setMaximumPoolSize(size);
        config.setConnectionTimeout(250);
        config.setConnectionInitSql("SET SESSION wait_timeout=1234,innodb_lock_wait_timeout=7,lock_wait_timeout=8,"
                + "transaction_isolation='READ-COMMITTED'");
        return new HikariDataSource(config);
    }

    /** */
    @Test
    void poolOfOneServesOneClient() throws Exception {
        try (HikariDataSource pool = pool(1);
                LockClient a = open(pool, "operation-timeout", "500ms")) {
            Lease held = a.acquire(request("one"));
            assertThat(a.tryAcquire(request("one"))).isEmpty();
            // The lock client keeps the only connection.
            assertThatThrownBy(pool::getConnection).hasMessageContaining("Connection is not available");
            // A second lock shares the session.
            a.acquire(request("two")).close();
            // Waiting at the server would need a second connection.
            long from = Wait.TIME.nanoTime();
            try (LockClient otherClient = open()) {
                Lease others = otherClient.acquire(request("three"));
                assertThatThrownBy(() -> a.acquire(request("three").waitUpTo(Duration.ofMillis(900))))
                        .isInstanceOf(LockUnavailableException.class)
                        .hasMessageContaining("pool");
                assertThat(Wait.since(from)).isLessThan(Clients.limit(from, Duration.ofMillis(2500)));
                others.close();
            }
            assertThat(held.release()).isEqualTo(ReleaseOutcome.RELEASED);
            a.acquire(request("three")).close();
        }
    }

    /** The application uses the pool's only connection. */
    @Test
    void exhaustedPoolIsReportedAtOpen() throws Exception {
        try (HikariDataSource pool = pool(1);
                Connection work = pool.getConnection()) {
            assertThat(work.isValid(1)).isTrue();
            assertThatThrownBy(() -> open(pool, "operation-timeout", "400ms"))
                    .isInstanceOf(LockUnavailableException.class)
                    .rootCause()
                    .hasMessageContaining("Connection is not available");
        }
    }

    /** an exhausted pool fails only the waits that need a further connection. */
    @Test
    void exhaustedPoolIsReportedWhileWaiting() throws Exception {
        try (HikariDataSource pool = pool(3);
                LockClient a = open(pool, "operation-timeout", "500ms", "sessions", "1", "waiting-sessions", "4");
                LockClient b = open()) {
            // Keep references, because an unreachable lease is released.
            List<Lease> held = new ArrayList<>();
            for (int i = 0; i < 4; i++) {
                held.add(b.acquire(request("full-" + i)));
            }
            List<CompletableFuture<Throwable>> waits = new ArrayList<>();
            for (int i = 0; i < 2; i++) {
                String name = "full-" + i;
                waits.add(failureOf(() -> a.acquire(request(name).waitUpTo(Duration.ofSeconds(5)))));
            }
            Wait.until("two sessions wait", () -> server.waiting() == 2);
            for (int i = 2; i < 4; i++) {
                String name = "full-" + i;
                long from = Wait.TIME.nanoTime();
                assertThatThrownBy(() -> a.acquire(request(name).waitUpTo(Duration.ofMillis(700))))
                        .isInstanceOf(LockUnavailableException.class)
                        .hasMessageContaining("pool");
                assertThat(Wait.since(from))
                        .isBetween(Duration.ofMillis(700), Clients.limit(from, Duration.ofMillis(950)));
            }
            assertThat(waits).noneMatch(CompletableFuture::isDone);
            // A free lock needs no further session.
            a.acquire(request("full-not")).close();
            assertThat(held).allMatch(Lease::isHeld);
        }
    }

    @Test
    void borrowedConnectionsAreReset() throws Exception {
        try (HikariDataSource pool = pool(6)) {
            List<String> before = sessionState(pool);
            try (LockClient a = open(pool);
                    LockClient b = open(pool)) {
                Lease held = a.acquire(request("borrowed"));
                CompletableFuture<Throwable> waiter =
                        failureOf(() -> b.acquire(request("borrowed").waitUpTo(Duration.ofSeconds(10)))
                                .close());
                Wait.until("B waits", () -> server.waiting() == 1);
                held.close();
                Wait.until("B has acquired and released", waiter::isDone);
            }
            Wait.until(
                    "all connections are returned",
                    () -> pool.getHikariPoolMXBean().getActiveConnections() == 0);
            Wait.until("no lock or session is left", () -> server.locks() == 0 && server.sessions() == 0);
            List<Connection> all = new ArrayList<>();
            for (int i = 0; i < 6; i++) {
                all.add(pool.getConnection());
                assertThat(sessionState(all.get(i))).isEqualTo(before);
            }
            for (Connection connection : all) {
                connection.close();
            }
        }
    }

    /** The next holder is granted the lock before the response to the release arrives. */
    @Test
    void connectionIsReturnedWhenTheNextGrantOvertakesTheRelease() throws Exception {
        Link link = Link.to(server::address);
        MysqlDataSource source = server.dataSource();
        String direct = source.getUrl();
        HikariConfig config = new HikariConfig();
        config.setDataSource(source);
        config.setMinimumIdle(0);
        try (HikariDataSource pool = new HikariDataSource(config);
                LockClient a = open(pool);
                LockClient b = open()) {
            Lease others = b.acquire(request("succeeded"));
            source.setUrl(TestServer.dataSource(link.address(), "").getUrl());
            CompletableFuture<Throwable> first =
                    failureOf(() -> a.acquire(request("succeeded").fixedLease(Duration.ofSeconds(1))));
            Wait.until("the first caller waits", () -> server.waiting() == 1);
            source.setUrl(direct);
            assertThat(link.connections()).isEqualTo(1);
            others.close();
            Wait.until("the first caller holds the lock", first::isDone);
            link.delay(Duration.ofMillis(100));
            a.acquire(request("succeeded")).close();
            Wait.until(
                    "all connections are returned",
                    () -> pool.getHikariPoolMXBean().getActiveConnections() == 0);
        } finally {
            link.close();
        }
    }

    /** The next holder is granted the lock while a release is pending. The session's other lock must survive. */
    @Test
    void slowReleaseSparesOtherLocks() throws Exception {
        Duration lease = Duration.ofSeconds(30);
        Link link = Link.to(server::address);
        // Warm up: a JVM's first connection takes longer than this client's timeout.
        server.admin().close();
        MysqlDataSource source = server.dataSource();
        String direct = source.getUrl();
        source.setUrl(TestServer.dataSource(link.address(), "").getUrl());
        try (LockClient a = open(source, "sessions", "1", "operation-timeout", "300ms")) {
            Lease slow = a.acquire(LockRequest.of("slow").lease(lease));
            Lease other = a.acquire(LockRequest.of("beside").lease(lease));
            source.setUrl(direct);
            link.delay(Duration.ofMillis(400));
            assertThat(slow.release()).isEqualTo(ReleaseOutcome.UNKNOWN);
            Lease next = a.acquire(LockRequest.of("slow").lease(lease));
            // Let the retried release reach its timeout.
            Wait.pass(Duration.ofMillis(800));
            link.mend();
            assertThat(other.release()).isEqualTo(ReleaseOutcome.RELEASED);
            assertThat(next.release()).isEqualTo(ReleaseOutcome.RELEASED);
        } finally {
            link.close();
        }
    }

    private static List<String> sessionState(DataSource source) throws Exception {
        try (Connection connection = source.getConnection()) {
            return sessionState(connection);
        }
    }

    private static List<String> sessionState(Connection connection) throws Exception {
        try (Statement statement = connection.createStatement();
                var row = statement.executeQuery(
                        "SELECT @@session.wait_timeout, @@session.innodb_lock_wait_timeout, @@session.lock_wait_timeout,"
                                + " @@session.autocommit, @@session.transaction_isolation")) {
            row.next();
            return List.of(
                    row.getString(1),
                    row.getString(2),
                    row.getString(3),
                    row.getString(4),
                    row.getString(5),
                    "" + connection.getNetworkTimeout());
        }
    }

    @Test
    void locksDoNotJoinTheCallersTransaction() throws Exception {
        try (HikariDataSource pool = pool(6);
                LockClient locks = open(new TransactionAwareDataSourceProxy(pool));
                LockClient other = open()) {
            JdbcTemplate jdbc = new JdbcTemplate(pool);
            jdbc.execute("CREATE TABLE IF NOT EXISTS tx (id INT PRIMARY KEY)");
            jdbc.execute("DELETE FROM tx");
            CompletableFuture<Lease> held = new CompletableFuture<>();
            TransactionTemplate transaction = new TransactionTemplate(new DataSourceTransactionManager(pool));
            transaction.executeWithoutResult(status -> {
                jdbc.update("INSERT INTO tx VALUES (1)");
                try {
                    held.complete(locks.acquire(request("in-a-transaction")));
                    // The grant is visible to others, while the caller's insert is not committed.
                    assertThat(other.tryAcquire(request("in-a-transaction"))).isEmpty();
                } catch (InterruptedException e) {
                    throw new IllegalStateException(e);
                }
                assertThat(countElsewhere()).isZero();
                status.setRollbackOnly();
            });
            Lease lease = held.join();
            assertThat(lease.state()).isEqualTo(LeaseState.HELD);
            long token = lease.token();
            assertThat(lease.release()).isEqualTo(ReleaseOutcome.RELEASED);
            assertThat(jdbc.queryForObject("SELECT COUNT(*) FROM tx", Integer.class))
                    .isZero();
            try (Lease next = other.acquire(request("in-a-transaction"))) {
                assertThat(next.token()).isGreaterThan(token);
            }
        }
    }

    private long countElsewhere() {
        try {
            return server.queryNumber("SELECT COUNT(*) FROM tx");
        } catch (java.sql.SQLException e) {
            throw new IllegalStateException(e);
        }
    }
}
