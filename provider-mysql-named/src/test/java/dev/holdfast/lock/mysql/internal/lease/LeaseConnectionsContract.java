package dev.holdfast.lock.mysql.internal.lease;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.lock.Credentials;
import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockConfigurationException;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.LockStatus;
import dev.holdfast.lock.LockUnavailableException;
import dev.holdfast.lock.ReleaseOutcome;
import dev.holdfast.lock.mysql.Intercepted;
import dev.holdfast.lock.mysql.MySqlLockProvider;
import dev.holdfast.lock.mysql.TestServer;
import dev.holdfast.lock.mysql.internal.server.MySqlProbe;
import dev.holdfast.lock.spi.Hold;
import dev.holdfast.lock.spi.HoldState;
import dev.holdfast.lock.spi.LockBackend;
import dev.holdfast.lock.tck.nodes.Link;
import dev.holdfast.lock.tck.nodes.LinkRoute;
import dev.holdfast.lock.testing.JdbcPool;
import dev.holdfast.lock.testing.Wait;
import java.sql.Connection;
import java.sql.SQLException;
import java.sql.Statement;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.LongUnaryOperator;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.springframework.jdbc.datasource.SingleConnectionDataSource;

/** Tests the lease table's own and borrowed connections on one kind of server. */
abstract class LeaseConnectionsContract extends LeaseTableFixture {
    private final String subprotocol;

    LeaseConnectionsContract(TestServer server, String subprotocol) {
        super(server);
        this.subprotocol = subprotocol;
    }

    @Test
    void freeLockCostsTwoRequests() throws Exception {
        try (LinkRoute route = LinkRoute.to(new MySqlLockProvider(), server.node(), TestServer::options);
                LockClient client = open(route.options())) {
            // The periodic probe can add requests to one round.
            List<Integer> requests = new ArrayList<>();
            for (int round = 0; round < 5; round++) {
                route.holdRequestsAfter(1000, false);
                tokenOf(client, LockRequest.of("new-" + round));
                requests.add(route.requestsSeen());
            }
            assertThat(requests).contains(2);
        }
    }

    @Test
    void callsWithoutAWaitSurviveClosedConnections() throws Exception {
        try (Link link = Link.to(server::address);
                LockClient client = open(TestServer.options(link.address()))) {
            reset(link);
            Lease lease = client.tryAcquire(JOB).orElseThrow();
            reset(link);
            assertThat(client.inspect("job").flatMap(LockStatus::holder).map(LockStatus.Holder::id))
                    .contains(lease.id());
            reset(link);
            assertThat(lease.release()).isEqualTo(ReleaseOutcome.RELEASED);
        }
    }

    private static void reset(Link link) {
        link.cut();
        link.mend();
    }

    @Test
    void readOnlyServerRefusesEvenRootAndKeepsItsLeases() throws Exception {
        try (LockClient holder = open();
                LockClient rival = open()) {
            Lease lease = holder.acquire(JOB);
            server.run("SET GLOBAL read_only = ON");
            assertThatThrownBy(this::open)
                    .isInstanceOf(LockConfigurationException.class)
                    .hasMessageContaining("read-only");
            assertThatThrownBy(() -> rival.tryAcquire(LockRequest.of("other")))
                    .isInstanceOf(LockUnavailableException.class)
                    .hasMessageContainingAll("read-only", "connect to the primary");
            assertThatThrownBy(() -> holder.revoke("job", lease.id())).hasMessageContaining("read-only");
            server.run("SET GLOBAL read_only = OFF");
            assertThat(rival.tryAcquire(JOB)).isEmpty();
            assertThat(lease.release()).isEqualTo(ReleaseOutcome.RELEASED);
        }
    }

    @Test
    void checkWritesNothingAndNeedsAWritableServer() throws Exception {
        LockBackend backend = openBackend(server.options());
        try {
            Hold hold = take(backend, "job");
            String expiry = "SELECT CAST(expires_at AS CHAR) FROM holdfast_lease";
            String before = server.queryOne(expiry);
            assertThat(hold.check(Wait.inMillis(10_000))).isInstanceOf(HoldState.Held.class);
            assertThat(server.queryOne(expiry)).isEqualTo(before);

            server.run("SET GLOBAL read_only = ON");
            assertThatThrownBy(() -> hold.check(Wait.inMillis(10_000))).hasMessageContaining("read-only");
            server.run("SET GLOBAL read_only = OFF", "UPDATE holdfast_lease SET token = token + 1");
            assertThat(hold.check(Wait.inMillis(10_000))).isInstanceOf(HoldState.Lost.class);
        } finally {
            backend.close();
        }
    }

    @Test
    void clientOpensDuringABackupAndLeavesNoStatementWaiting() throws Exception {
        open().close();
        try (Connection admin = server.admin();
                Statement backup = admin.createStatement()) {
            backup.execute("FLUSH TABLES WITH READ LOCK");
            try (LockClient client = open()) {
                assertThatThrownBy(() -> client.tryAcquire(JOB)).isInstanceOf(LockUnavailableException.class);
                Wait.until("no statement waits", () -> sessions("STATE LIKE 'Waiting for % lock'") == 0);
                backup.execute("UNLOCK TABLES");
                assertThat(tokenOf(client, JOB)).isPositive();
            }
        }
    }

    long sessions(String condition) throws SQLException {
        return server.queryNumber("SELECT COUNT(*) FROM information_schema.PROCESSLIST WHERE " + condition);
    }

    @Test
    void leaseOutlastsTheUserThatTookIt() throws Exception {
        open().close();
        server.run("GRANT ALL ON holdfast_lease TO " + USER, "GRANT ALL ON holdfast_lease_floor TO " + USER);
        AtomicReference<Credentials> login = new AtomicReference<>(new Credentials(USER, TestServer.PASSWORD));
        try (LockClient client = open(LockOptions.builder("mysql")
                .hosts(List.of(server.address()))
                .path(TestServer.SCHEMA)
                .credentials(login::get))) {
            Lease lease = client.acquire(JOB);
            login.set(new Credentials("root", TestServer.PASSWORD));
            server.run("DROP USER " + USER);
            assertThat(tokenOf(client, LockRequest.of("other"))).isPositive();
            assertThat(lease.release()).isEqualTo(ReleaseOutcome.RELEASED);
        }
    }

    @Test
    @Tag("full")
    void thousandLeasesAreRenewedOnASmallPool() throws Exception {
        grant("ALL");
        try (LockClient client = open(server.options().user(USER).option("connections", "4"))) {
            List<Lease> leases = new ArrayList<>();
            for (int i = 0; i < 1000; i++) {
                leases.add(client.acquire(LockRequest.of("held-" + i).lease(Duration.ofSeconds(15))));
            }
            for (int second = 0; second < 20; second++) {
                Wait.pass(Duration.ofSeconds(1));
                // The check of the address has a connection of its own.
                assertThat(sessions("USER = '" + USER + "'")).isLessThanOrEqualTo(5);
            }
            assertThat(leases).extracting(Lease::release).containsOnly(ReleaseOutcome.RELEASED);
        }
    }

    @Test
    void borrowedConnectionWorksWithAnySettingsAndGetsThemBack() throws Exception {
        String url = server.jdbcUrl(subprotocol, "&useAffectedRows=true");
        try (SingleConnectionDataSource source = new SingleConnectionDataSource(url, true);
                Connection connection = source.getConnection();
                Statement statement = connection.createStatement();
                LockClient rival = open()) {
            statement.execute("SET time_zone = '+11:00', lock_wait_timeout = 77, sql_safe_updates = 1, sql_mode = '"
                    + (subprotocol.equals("mariadb") ? "SIMULTANEOUS_ASSIGNMENT" : "ANSI") + ",NO_BACKSLASH_ESCAPES'");
            connection.setTransactionIsolation(Connection.TRANSACTION_READ_COMMITTED);
            connection.setAutoCommit(false);
            List<Object> before = settingsOf(statement);

            AtomicInteger borrowed = new AtomicInteger();
            try (LockClient client = open(Intercepted.oneBorrowerAtATime(source, borrowed))) {
                LockRequest quoted = LockRequest.of("it's \\ ? \"ü\"");
                long earlier = rival.call(quoted, lease -> {
                    assertThat(client.tryAcquire(quoted)).isEmpty();
                    return lease.token();
                });
                client.run(quoted, lease -> {
                    assertThat(lease.token()).isGreaterThan(earlier);
                    assertThat(rival.tryAcquire(quoted)).isEmpty();
                });
                Wait.until("the connection is returned", () -> borrowed.get() == 0);
            }
            assertThat(settingsOf(statement)).isEqualTo(before);
        }
    }

    private static List<Object> settingsOf(Statement statement) throws SQLException {
        return List.of(
                statement.getConnection().getAutoCommit(),
                statement.getConnection().getNetworkTimeout(),
                MySqlProbe.readVariables(
                        statement, "SHOW SESSION VARIABLES WHERE Variable_name RLIKE 'timeout|isolation|autocommit'"));
    }

    @Tag("full")
    @ParameterizedTest
    @EnumSource
    void poolGetsItsConnectionsBackWhileALeaseIsHeld(JdbcPool kind) throws Exception {
        grant("ALL");
        try (JdbcPool.Open pool = kind.open(server.dataSource().getUrl(), USER, TestServer.PASSWORD)) {
            try (LockClient client = open(pool.source());
                    LockClient rival = open()) {
                Lease lease = client.acquire(JOB);
                Wait.until("nothing is borrowed", () -> pool.borrowed().getAsInt() == 0);
                assertThat(rival.tryAcquire(JOB)).isEmpty();
                assertThat(lease.release()).isEqualTo(ReleaseOutcome.RELEASED);
            }
            pool.assertConnectionsWork();
        }
    }

    @Tag("full")
    @ParameterizedTest
    @EnumSource
    void poolGetsItsConnectionsBackAfterAReset(JdbcPool kind) throws Exception {
        grant("ALL");
        try (Link link = Link.to(server::address)) {
            String url = server.dataSource()
                    .getUrl()
                    .replace(LockOptions.show(server.address()), LockOptions.show(link.address()));
            try (JdbcPool.Open pool = kind.open(url, USER, TestServer.PASSWORD)) {
                try (LockClient client = open(pool.source())) {
                    reset(link);
                    assertThat(client.acquire(JOB).release()).isEqualTo(ReleaseOutcome.RELEASED);
                }
                Wait.until("nothing is borrowed", () -> pool.borrowed().getAsInt() == 0);
            }
        }
    }

    @Test
    void proxyThatChangesGeneratedKeysIsRefused() {
        AtomicLong latest = new AtomicLong();
        List<LongUnaryOperator> proxies =
                List.of(key -> 0, key -> latest.accumulateAndGet(key, Math::max), key -> key & 0xffffffffL);
        for (LongUnaryOperator proxy : proxies) {
            assertThatThrownBy(() -> open(Intercepted.generatedKeys(server.dataSource(), proxy)))
                    .isInstanceOf(LockConfigurationException.class)
                    .hasMessageContaining("changes generated keys");
        }
        open(Intercepted.generatedKeys(server.dataSource(), key -> key)).close();
    }
}
