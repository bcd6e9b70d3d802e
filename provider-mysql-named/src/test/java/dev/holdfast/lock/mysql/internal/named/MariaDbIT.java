package dev.holdfast.lock.mysql.internal.named;

import static dev.holdfast.lock.mysql.Clients.open;
import static dev.holdfast.lock.mysql.Clients.request;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockConfigurationException;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.LockProviders;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.LockStatus;
import dev.holdfast.lock.LockUnavailableException;
import dev.holdfast.lock.Require;
import dev.holdfast.lock.Safety;
import dev.holdfast.lock.mysql.Clients;
import dev.holdfast.lock.mysql.MySqlLockProvider;
import dev.holdfast.lock.mysql.TestServer;
import dev.holdfast.lock.testing.Background;
import dev.holdfast.lock.testing.JdbcPool;
import dev.holdfast.lock.testing.Wait;
import java.sql.Connection;
import java.sql.SQLException;
import java.sql.Statement;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.mariadb.jdbc.MariaDbDataSource;

/** Tests the MariaDB dialect, with both JDBC drivers. */
class MariaDbIT {
    private static final TestServer SERVER = TestServer.mariaDb();

    @AfterAll
    static void close() {
        SERVER.close();
    }

    @Nested
    class BatchesWithConnectorJ extends BatchContract {
        BatchesWithConnectorJ() throws Exception {
            super(SERVER, address -> TestServer.dataSource(address, "&allowMultiQueries=true"));
        }
    }

    @Nested
    @Tag("full")
    class BatchesWithMariaDbDriver extends BatchContract {
        BatchesWithMariaDbDriver() throws Exception {
            super(
                    SERVER,
                    address -> new MariaDbDataSource(SERVER.jdbcUrl("mariadb", "&allowMultiQueries=true")
                            .replace(LockOptions.show(SERVER.address()), LockOptions.show(address))));
        }
    }

    @Nested
    class Rotation extends RotationContract {
        Rotation() {
            super(SERVER, "mariadb");
        }
    }

    @Nested
    class Pools extends PoolContract {
        Pools() throws SQLException {
            super(SERVER, "REPLICA MONITOR");
        }

        /** Druid closes a connection when a privilege is missing, and an inspection tests optional privileges. */
        @Test
        void expectedErrorsEndNoSessionOnDruid() throws Exception {
            expectedErrorsEndNoSession(JdbcPool.DRUID_IN_P6SPY);
        }
    }

    @Nested
    class PoolsWithMariaDbDriver extends PoolContract {
        PoolsWithMariaDbDriver() throws SQLException {
            // The query would name the administrator.
            super(SERVER, "REPLICA MONITOR", SERVER.jdbcUrl("mariadb", "").replaceFirst("\\?.*", ""));
        }

        @Test
        void expectedErrorsEndNoSessionOnDruid() throws Exception {
            expectedErrorsEndNoSession(JdbcPool.DRUID_IN_P6SPY);
        }
    }

    private static LockClient openWith(String connections) throws SQLException {
        return switch (connections) {
            case "uri" ->
                LockProviders.open(SERVER.namedLocksUri().replace("mysql:", "mariadb:"), Require.correctness());
            case "jdbc-url" ->
                LockProviders.open(SERVER.jdbcUrl("mariadb", "&lease-table=false"), Require.correctness());
            case "connector-j" -> open(SERVER.dataSource());
            default -> open(new MariaDbDataSource(SERVER.jdbcUrl("mariadb", "")));
        };
    }

    private static void awaitWaiters(int count) throws Exception {
        Wait.until(
                count + " sessions wait",
                () -> SERVER.queryNumber("SELECT COUNT(*) FROM information_schema.PROCESSLIST WHERE STATE='User lock'")
                        == count);
    }

    private static Safety safety(LockOptions.Builder options) {
        try (LockClient client = open(options)) {
            return client.guarantees().safety();
        }
    }

    @ParameterizedTest
    @ValueSource(strings = {"uri", "jdbc-url", "connector-j", "mariadb-driver"})
    void locksExcludeHandOffAndAreRevoked(String connections) throws Exception {
        LockRequest patient = request(connections).waitUpTo(Duration.ofSeconds(20));
        try (LockClient a = open(SERVER.options());
                LockClient b = openWith(connections)) {
            assertThat(b.observations()).anyMatch(line -> line.startsWith("MariaDB"));
            Lease first = a.acquire(patient);
            assertThat(b.tryAcquire(patient.waitUpTo(Duration.ofMillis(150)))).isEmpty();

            CompletableFuture<Thread> thread = new CompletableFuture<>();
            CompletableFuture<Throwable> interrupted = Clients.failureOf(() -> {
                thread.complete(Thread.currentThread());
                b.acquire(patient);
            });
            awaitWaiters(1);
            thread.join().interrupt();
            assertThat(interrupted.get(20, TimeUnit.SECONDS)).isInstanceOf(InterruptedException.class);
            awaitWaiters(0);

            CompletableFuture<Lease> waiter = Background.start(() -> b.acquire(patient));
            awaitWaiters(1);
            first.close();
            Lease second = waiter.get(20, TimeUnit.SECONDS);
            assertThat(second.token()).isGreaterThan(first.token());

            LockStatus.Holder holder =
                    a.inspect(connections).orElseThrow().holder().orElseThrow();
            assertThat(holder.label().orElse("")).as("the client address").matches("[^ :]+:\\d+");
            assertThat(a.revoke(connections, holder.id())).isTrue();
            Wait.until("the holder is notified", () -> !second.isHeld());
            // Enough grants for the session to prepare its statements.
            for (int i = 0; i < 20; i++) {
                try (Lease again = b.acquire(patient)) {
                    assertThat(again.token()).isGreaterThan(second.token());
                }
            }
        }
    }

    @Test
    void waitOutlastsTheServersStatementTimeout() throws Exception {
        SERVER.run("SET GLOBAL max_statement_time=0.5");
        try (LockClient a = open(SERVER.options());
                LockClient b = open(SERVER.options());
                Lease held = a.acquire(request("timeout"))) {
            assertThat(b.tryAcquire(request(held.name()).waitUpTo(Duration.ofSeconds(1))))
                    .isEmpty();
        } finally {
            SERVER.run("SET GLOBAL max_statement_time=0");
        }
    }

    /** The counter changes while the grant waits for its row. */
    @ParameterizedTest
    @ValueSource(strings = {"uri", "mariadb-driver"})
    void serializableDefaultCausesNoWriteConflict(String connections) throws Exception {
        SERVER.run("SET GLOBAL innodb_snapshot_isolation=ON, tx_isolation='SERIALIZABLE'");
        try (LockClient client = openWith(connections);
                Connection other = SERVER.admin();
                Statement statement = other.createStatement()) {
            other.setAutoCommit(false);
            statement.execute("UPDATE holdfast_token SET token=token+1");
            CompletableFuture<Lease> call =
                    Background.start(() -> client.acquire(request("conflict").waitUpTo(Duration.ZERO)));
            Wait.until(
                    "the grant waits for its counter",
                    () -> SERVER.queryNumber("SELECT VARIABLE_VALUE FROM information_schema.GLOBAL_STATUS"
                                    + " WHERE VARIABLE_NAME='Innodb_row_lock_current_waits'")
                            == 1);
            other.commit();
            assertThat(call.get(20, TimeUnit.SECONDS).isHeld()).isTrue();
        } finally {
            SERVER.run("SET GLOBAL innodb_snapshot_isolation=DEFAULT, tx_isolation=DEFAULT");
        }
    }

    @Test
    void guaranteesFollowSettingsAndPrivileges() throws Exception {
        SERVER.run("CREATE USER least IDENTIFIED BY '" + TestServer.PASSWORD + "'", "GRANT ALL ON app.* TO least");
        assertThatThrownBy(() -> LockClient.open(
                        new MySqlLockProvider(), SERVER.options().user("least").build(), Require.correctness()))
                .hasMessageContaining("REPLICA MONITOR");
        SERVER.run("GRANT REPLICA MONITOR ON *.* TO least");
        assertThat(safety(SERVER.options().user("least"))).isEqualTo(Safety.CORRECTNESS);
        try (LockClient client = open(SERVER.options())) {
            SERVER.run("SET GLOBAL innodb_flush_log_at_trx_commit=2");
            assertThat(safety(SERVER.options().user("least"))).isEqualTo(Safety.EFFICIENCY);
            SERVER.run("SET GLOBAL read_only=ON");
            assertThatThrownBy(() -> client.tryAcquire(request("read-only").waitUpTo(Duration.ZERO)))
                    .isInstanceOf(LockUnavailableException.class)
                    .hasMessageContaining("read-only");
        } finally {
            SERVER.run("SET GLOBAL read_only=OFF, innodb_flush_log_at_trx_commit=1");
        }
    }

    @Test
    @Tag("full")
    void replicationIsDetectedOnTheSourceAndOnTheReplica() throws Exception {
        try (TestServer source = TestServer.mariaDb("--log-bin=binlog", "--server-id=1", "--sync-binlog=1");
                TestServer replica = TestServer.mariaDb("--server-id=2")) {
            assertThat(safety(source.options())).isEqualTo(Safety.CORRECTNESS);
            replica.run(
                    "CHANGE MASTER 'named' TO MASTER_HOST='"
                            + source.node().internalAddress().getHostString()
                            + "', MASTER_USER='root', MASTER_PASSWORD='" + TestServer.PASSWORD + "'",
                    "START ALL SLAVES");
            Wait.until(
                    "the replica is connected",
                    () -> !source.query("SHOW SLAVE HOSTS").isEmpty());
            assertThat(safety(source.options())).isEqualTo(Safety.EFFICIENCY);
            assertThatThrownBy(() -> open(replica.options()))
                    .isInstanceOf(LockConfigurationException.class)
                    .hasMessageContaining("writable replica");

            replica.run("STOP ALL SLAVES");
            for (String id :
                    source.query("SELECT ID FROM information_schema.PROCESSLIST WHERE COMMAND='Binlog Dump'")) {
                source.run("KILL " + id);
            }
            Wait.until(
                    "the source lists no replica",
                    () -> source.query("SHOW SLAVE HOSTS").isEmpty());
            assertThat(safety(source.options())).as("replica disconnected").isEqualTo(Safety.EFFICIENCY);
            try (LockClient stopped = open(replica.options())) {
                assertThat(stopped.guarantees().exclusion()).isEmpty();
            }

            replica.node().kill();
            replica.node().restart();
            replica.run("STOP ALL SLAVES", "RESET SLAVE 'named' ALL");
            assertThat(safety(replica.options())).as("promoted after a restart").isEqualTo(Safety.EFFICIENCY);
        }
    }
}
