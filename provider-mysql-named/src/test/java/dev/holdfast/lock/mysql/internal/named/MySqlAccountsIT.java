package dev.holdfast.lock.mysql.internal.named;

import static dev.holdfast.lock.mysql.Clients.request;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockConfigurationException;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.LockRefusedException;
import dev.holdfast.lock.LockUnavailableException;
import dev.holdfast.lock.Require;
import dev.holdfast.lock.mysql.Clients;
import dev.holdfast.lock.mysql.MySqlLockProvider;
import dev.holdfast.lock.mysql.TestServer;
import dev.holdfast.lock.mysql.internal.server.MySqlSettings;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.testing.Wait;
import java.sql.Connection;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.sql.Statement;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** Tests logins, privileges and connection limits. */
class MySqlAccountsIT {
    private static final TestServer SERVER = TestServer.shared();

    @AfterEach
    void restoreDefaults() throws Exception {
        SERVER.run("SET GLOBAL max_connections=DEFAULT");
    }

    private static LockClient open() {
        return Clients.open(SERVER.options());
    }

    @Test
    void tooManyConnectionsIsUnavailable() throws Exception {
        try (Connection admin = SERVER.admin();
                var statement = admin.createStatement();
                LockClient a = openAlone(statement);
                LockClient b = open()) {
            Lease held = a.acquire(request("limit"));
            Lease shared = b.acquire(request("limit-too"));
            List<Connection> others = new ArrayList<>();
            try {
                statement.execute("SET GLOBAL max_connections=10");
                // The server counts a closed connection for a moment, so a rejection alone does not prove that it is
                // full. Administrators get one connection beyond the limit.
                Wait.until("all 11 connections are in use", () -> {
                    try {
                        others.add(SERVER.admin());
                        return false;
                    } catch (SQLException full) {
                        assertThat(full.getErrorCode()).isEqualTo(1040);
                        return connectionsOfRoot(statement) == 11;
                    }
                });
                long from = Wait.TIME.nanoTime();
                assertThatThrownBy(() -> b.acquire(request("limit").waitUpTo(Duration.ofSeconds(1))))
                        .isInstanceOf(LockUnavailableException.class)
                        .hasMessageContaining("max_connections");
                assertThat(Wait.since(from))
                        .isBetween(Duration.ofSeconds(1), Clients.limit(from, Duration.ofMillis(1250)));
                assertThat(held.isHeld()).isTrue();
                assertThat(shared.isHeld()).isTrue();
                statement.execute("SET GLOBAL max_connections=151");
            } finally {
                for (Connection other : others) {
                    other.close();
                }
            }
            held.close();
            b.acquire(request("limit").waitUpTo(Duration.ofSeconds(5))).close();
        }
    }

    private static int connectionsOfRoot(Statement administrator) throws SQLException {
        try (ResultSet count =
                administrator.executeQuery("SELECT COUNT(*) FROM information_schema.processlist WHERE user='root'")) {
            return count.next() ? count.getInt(1) : 0;
        }
    }

    /** Waits for earlier connections to end first, because one that ends later would free a slot. */
    private static LockClient openAlone(Statement administrator) throws Exception {
        Wait.until("the connections of earlier tests have ended", () -> connectionsOfRoot(administrator) == 1);
        return open();
    }

    @Test
    void userConnectionLimitIsUnavailable() throws Exception {
        SERVER.run(
                "CREATE USER IF NOT EXISTS few IDENTIFIED BY 'few-s3cret' WITH MAX_USER_CONNECTIONS 1",
                "GRANT ALL ON app.* TO few");
        try (LockClient holder = open();
                LockClient a = LockClient.open(
                        new MySqlLockProvider(),
                        SERVER.options().user("few").password("few-s3cret").build())) {
            Lease held = holder.acquire(request("few"));
            assertThatThrownBy(() -> a.acquire(request("few").waitUpTo(Duration.ofMillis(500))))
                    .isInstanceOf(LockUnavailableException.class)
                    .hasMessageContaining("raise this user's limits");
            held.close();
            a.acquire(request("few")).close();
        }
    }

    /** Whether time remains for another try is chance, and must not change the reported failure. */
    @Test
    void connectionLimitIsReportedEvenAtTheDeadline() throws Exception {
        SERVER.run("CREATE USER IF NOT EXISTS one IDENTIFIED BY 'one-s3cret' WITH MAX_USER_CONNECTIONS 1");
        MySqlSettings settings = MySqlSettings.read(SERVER.options()
                .user("one")
                .password("one-s3cret")
                .path("")
                .option("fencing", "none")
                .build());
        SessionPool sessions = MySqlContext.create(Clients.driverSource(settings), settings, Wait.TIME)
                .pool();
        try {
            assertThat(sessions.checkOutDedicated(Clients.LEASE, Wait.in(Duration.ZERO)))
                    .isNull();
            sessions.checkIn(sessions.checkOutShared(Clients.LEASE, false, Wait.in(Duration.ofSeconds(5))));
            for (Duration left : List.of(Duration.ofSeconds(5), Duration.ZERO)) {
                assertThatThrownBy(() -> sessions.checkOutDedicated(Clients.LEASE, Wait.in(left)))
                        .isInstanceOf(BackendException.class)
                        .hasMessageContaining("raise this user's limits");
            }
        } finally {
            sessions.close();
        }
    }

    /** Uses the privileges that the backend page lists. */
    @Test
    void leastPrivilegeIsEnough() throws Exception {
        SERVER.run(
                "CREATE USER IF NOT EXISTS least IDENTIFIED BY 'least-s3cret'",
                "CREATE DATABASE IF NOT EXISTS locks",
                "DROP TABLE IF EXISTS locks.holdfast_token");
        LockOptions.Builder options = SERVER.options()
                .user("least")
                .password("least-s3cret")
                .path("locks")
                .option("create-table", "false");
        // Without any privilege the schema is refused. Without the table, the error names it.
        assertThatThrownBy(() -> LockClient.open(new MySqlLockProvider(), options.build()))
                .isInstanceOf(LockRefusedException.class)
                .hasMessageContaining("Access denied");
        SERVER.run("CREATE TABLE locks.other (id INT)", "GRANT SELECT ON locks.other TO least");
        assertThatThrownBy(() -> LockClient.open(new MySqlLockProvider(), options.build()))
                .isInstanceOf(LockRefusedException.class)
                .hasMessageContaining("holdfast_token");
        try (Connection owner = SERVER.admin();
                var statement = owner.createStatement()) {
            statement.execute("USE locks");
            statement.execute(MySqlCounter.CREATE_TABLE);
            statement.execute(MySqlCounter.INSERT_ROWS);
        }
        SERVER.run("GRANT SELECT, UPDATE ON locks.holdfast_token TO least");
        // The server could be a replica without this user seeing it.
        assertThatThrownBy(() -> LockClient.open(new MySqlLockProvider(), options.build(), Require.correctness()))
                .isInstanceOf(LockConfigurationException.class)
                .hasMessageContaining("REPLICATION CLIENT");
        SERVER.run("GRANT REPLICATION CLIENT ON *.* TO least");
        try (LockClient a = LockClient.open(new MySqlLockProvider(), options.build(), Require.correctness());
                LockClient b = LockClient.open(new MySqlLockProvider(), options.build());
                Lease held = a.acquire(request("least"))) {
            assertThat(held.token()).isPositive();
            // Waiting needs no further privilege.
            assertThat(b.tryAcquire(request("least").waitUpTo(Duration.ofMillis(300))))
                    .isEmpty();
        }
        SERVER.run("DROP TABLE locks.other");
    }

    @Test
    void wrongPasswordOrSchemaIsRefused() {
        assertThatThrownBy(() -> LockClient.open(
                        new MySqlLockProvider(),
                        SERVER.options().password("wrong-s3cret").build()))
                .isInstanceOf(LockRefusedException.class)
                .hasMessageContaining("check user and password")
                .hasMessageNotContaining("s3cret");
        assertThatThrownBy(() -> LockClient.open(
                        new MySqlLockProvider(),
                        SERVER.options().path("nowhere").build()))
                .isInstanceOf(LockRefusedException.class)
                .hasMessageContaining("nowhere");
    }
}
