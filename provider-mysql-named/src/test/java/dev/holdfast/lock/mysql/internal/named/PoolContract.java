package dev.holdfast.lock.mysql.internal.named;

import static dev.holdfast.lock.mysql.Clients.open;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockRefusedException;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.ReleaseOutcome;
import dev.holdfast.lock.Safety;
import dev.holdfast.lock.mysql.TestServer;
import dev.holdfast.lock.mysql.internal.server.JdbcSettings;
import dev.holdfast.lock.mysql.internal.server.SqlSession;
import dev.holdfast.lock.testing.JdbcPool;
import dev.holdfast.lock.testing.Wait;
import java.sql.Connection;
import java.sql.DriverManager;
import java.sql.SQLException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** Tests each connection pool on one kind of server, with the least privileges that the backend page lists. */
abstract class PoolContract {
    private static final String USER = "pooled";
    private static final Duration BRIEFLY = Duration.ofMillis(300);

    private final TestServer server;
    private final String url;

    PoolContract(TestServer server, String replicationPrivilege) throws SQLException {
        this(server, replicationPrivilege, server.dataSource().getUrl());
    }

    PoolContract(TestServer server, String replicationPrivilege, String url) throws SQLException {
        this.server = server;
        this.url = url;
        server.run(
                MySqlCounter.CREATE_TABLE,
                MySqlCounter.INSERT_ROWS,
                "CREATE USER IF NOT EXISTS " + USER + " IDENTIFIED BY '" + TestServer.PASSWORD + "'",
                "GRANT SELECT, UPDATE ON holdfast_token TO " + USER,
                "GRANT " + replicationPrivilege + " ON *.* TO " + USER);
    }

    private JdbcPool.Open openPool(JdbcPool kind) throws SQLException {
        return kind.open(url, USER, TestServer.PASSWORD);
    }

    @Tag("full")
    @ParameterizedTest
    @EnumSource
    void expectedErrorsEndNoSession(JdbcPool kind) throws Exception {
        try (JdbcPool.Open pool = openPool(kind)) {
            try (LockClient client = open(pool.source(), "create-table", "false", "sessions", "1");
                    LockClient rival = open(server.options());
                    Lease busy = rival.acquire(LockRequest.of("busy"));
                    Lease permit = rival.acquire(LockRequest.of("permit").permits(1))) {
                assertThat(client.guarantees().safety()).isEqualTo(Safety.CORRECTNESS);
                // Enough grants for the session to prepare its statements.
                List<Lease> held = new ArrayList<>();
                for (int i = 0; i < 20; i++) {
                    held.add(client.acquire(LockRequest.of("pooled-" + i)));
                }

                String holder = client.inspect(busy.name())
                        .orElseThrow()
                        .holder()
                        .orElseThrow()
                        .id();
                assertThat(client.locksRevokedWith(busy.name(), holder)).isNotEmpty();
                assertThatThrownBy(() -> client.revoke(busy.name(), holder))
                        .isInstanceOf(LockRefusedException.class)
                        .hasMessageContaining("CONNECTION_ADMIN");
                assertThat(client.tryAcquire(LockRequest.of(busy.name()).waitUpTo(BRIEFLY)))
                        .isEmpty();
                assertThat(client.tryAcquire(LockRequest.of("permit").permits(1).waitUpTo(BRIEFLY)))
                        .isEmpty();

                for (Lease lease : held) {
                    assertThat(server.isFree(lease.name())).as(lease.name()).isFalse();
                    assertThat(lease.release()).isEqualTo(ReleaseOutcome.RELEASED);
                }
            }
            Wait.until("all connections are returned", () -> pool.borrowed().getAsInt() == 0);
        }
    }

    @Tag("full")
    @Test
    void renewalsResetTomcatsTimerForAbandonedConnections() throws Exception {
        try (JdbcPool.Open pool = openPool(JdbcPool.TOMCAT)) {
            var tomcat = (org.apache.tomcat.jdbc.pool.DataSource) pool.source();
            tomcat.setJdbcInterceptors("ResetAbandonedTimer");
            tomcat.setRemoveAbandoned(true);
            tomcat.setRemoveAbandonedTimeout(4);
            tomcat.setTimeBetweenEvictionRunsMillis(1000);
            try (LockClient client = open(tomcat, "create-table", "false");
                    Lease lease = client.acquire(LockRequest.of("long").lease(Duration.ofSeconds(3)))) {
                Wait.pass(Duration.ofSeconds(9));
                assertThat(server.isFree(lease.name())).isFalse();
            }
        }
    }

    /** HikariCP prefers the connection that the same thread has just returned, and does not validate it. */
    @Tag("full")
    @ParameterizedTest
    @EnumSource
    void abortedConnectionIsNotLentAgain(JdbcPool kind) throws Exception {
        try (JdbcPool.Open pool = openPool(kind)) {
            Connection connection = pool.source().getConnection();
            JdbcSettings.replace(connection, 20_000);

            SqlSession.abort(connection);

            Wait.until("the connection is returned", () -> pool.borrowed().getAsInt() == 0);
            pool.assertConnectionsWork();
        }
    }

    /** A closed wrapper of Druid still unwraps to the driver's connection, which another borrower may have by then. */
    @Tag("full")
    @ParameterizedTest
    @EnumSource
    void lateAbortSparesTheNextBorrower(JdbcPool kind) throws Exception {
        try (JdbcPool.Open pool = openPool(kind)) {
            Connection returned = pool.source().getConnection();
            returned.close();
            try (Connection next = pool.source().getConnection()) {
                SqlSession.abort(returned);
                assertThat(next.isValid(10)).isTrue();
            }
        }
    }

    @Test
    void wrapperThatCannotBeUnwrappedIsAborted() throws Exception {
        try (Connection driver = DriverManager.getConnection(url, USER, TestServer.PASSWORD)) {
            SqlSession.abort(JdbcPool.opaque(driver));
            assertThat(driver.isClosed()).isTrue();
        }
    }

    /** The pool does not see the errors of lock statements, so it must find out otherwise that a connection is dead. */
    @Tag("full")
    @ParameterizedTest
    @EnumSource
    void killedSessionIsNotLentAgain(JdbcPool kind) throws Exception {
        try (JdbcPool.Open pool = openPool(kind)) {
            try (LockClient client = open(pool.source(), "create-table", "false", "sessions", "1")) {
                Lease lost = client.acquire(LockRequest.of("killed"));
                server.killHolder(lost.name());
                Wait.until("the session has ended", () -> server.isFree(lost.name()));
                assertThat(lost.release()).isEqualTo(ReleaseOutcome.NOT_HELD);
                assertThat(client.acquire(LockRequest.of("killed")).release()).isEqualTo(ReleaseOutcome.RELEASED);
            }
            Wait.until("all connections are returned", () -> pool.borrowed().getAsInt() == 0);
            pool.assertConnectionsWork();
        }
    }
}
