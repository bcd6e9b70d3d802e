package dev.holdfast.lock.mysql;

import static dev.holdfast.lock.mysql.Clients.open;
import static dev.holdfast.lock.mysql.Clients.request;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.junit.jupiter.api.Assertions.assertAll;

import com.mysql.cj.NativeSession;
import com.mysql.cj.jdbc.JdbcConnection;
import com.mysql.cj.jdbc.MysqlDataSource;
import com.mysql.cj.protocol.a.NativeConstants;
import com.mysql.cj.protocol.a.NativeConstants.IntegerDataType;
import com.mysql.cj.protocol.a.NativePacketPayload;
import dev.holdfast.lock.Fault;
import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.LockRefusedException;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.LockUnavailableException;
import dev.holdfast.lock.ReleaseOutcome;
import dev.holdfast.lock.Safety;
import dev.holdfast.lock.tck.nodes.Link;
import dev.holdfast.lock.testing.Background;
import dev.holdfast.lock.testing.Wait;
import java.sql.Connection;
import java.sql.SQLException;
import java.sql.Statement;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicReference;
import javax.sql.DataSource;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Tests the assumptions about failover on a real source and replica, behind one address. */
@Tag("full")
class MySqlFailoverIT {
    private final TestServer first = start(1);
    private final TestServer second = start(2);
    private final AtomicReference<TestServer> primary = new AtomicReference<>(first);
    private final Link link = Link.to(() -> primary.get().address());

    private static TestServer start(int id) {
        return TestServer.with(
                "--log-bin=binlog",
                "--server-id=" + id,
                "--gtid-mode=ON",
                "--enforce-gtid-consistency=ON",
                "--binlog-ignore-db=unlogged",
                "--plugin-load-add=semisync_source.so;semisync_replica.so",
                // The image passes all options to --initialize, which loads no plugin.
                "--loose-rpl-semi-sync-replica-enabled=ON",
                "--loose-rpl-semi-sync-source-timeout=4294967295");
    }

    @AfterEach
    void close() {
        link.close();
        first.close();
        second.close();
    }

    private LockOptions.Builder assuming(String assumption) {
        return TestServer.options(link.address()).option("assume", assumption);
    }

    private static void follow(TestServer replica, TestServer source) throws Exception {
        replica.run(
                "SET GLOBAL super_read_only=ON, rpl_semi_sync_source_enabled=OFF",
                "CHANGE REPLICATION SOURCE TO SOURCE_HOST='"
                        + source.node().internalAddress().getHostString() + "', SOURCE_USER='root', SOURCE_PASSWORD='"
                        + TestServer.PASSWORD + "', GET_SOURCE_PUBLIC_KEY=1, SOURCE_AUTO_POSITION=1",
                "START REPLICA");
        Wait.until(
                "the replica is connected", () -> !source.query("SHOW REPLICAS").isEmpty());
    }

    private void replicateLosslessly() throws Exception {
        follow(second, first);
        first.run("SET GLOBAL rpl_semi_sync_source_enabled=ON");
    }

    /** Applies all that the replica has received, and makes it the primary. */
    private void promote(TestServer replica, boolean lossless) throws SQLException {
        replica.run(
                "STOP REPLICA IO_THREAD",
                "SELECT RECEIVED_TRANSACTION_SET INTO @received FROM performance_schema.replication_connection_status",
                "DO WAIT_FOR_EXECUTED_GTID_SET(@received, 15)",
                "STOP REPLICA",
                "RESET REPLICA ALL",
                "SET GLOBAL rpl_semi_sync_source_enabled=" + lossless,
                "SET GLOBAL read_only=OFF");
        primary.set(replica);
    }

    private static long nextToken(LockClient client) throws InterruptedException {
        try (Lease lease = client.acquire(request("token").waitUpTo(Duration.ofSeconds(30)))) {
            return lease.token();
        }
    }

    @Test
    void proxyThatReadsFromALaggingReplicaRaisesNoGuarantee() throws Exception {
        follow(second, first);
        first.run(
                "CREATE USER lister IDENTIFIED BY '" + TestServer.PASSWORD + "'",
                "GRANT ALL ON app.* TO lister",
                "GRANT REPLICATION SLAVE ON *.* TO lister");
        Wait.until(
                "the replica has the user",
                () -> second.query("SELECT User FROM mysql.user WHERE Repl_slave_priv='Y'")
                        .contains("lister"));
        second.run("STOP REPLICA SQL_THREAD");
        first.run(
                "CREATE USER least IDENTIFIED BY '" + TestServer.PASSWORD + "'",
                "GRANT ALL ON app.* TO least",
                "GRANT REPLICATION CLIENT ON *.* TO least",
                "GRANT SELECT ON performance_schema.* TO least");
        first.createLeaseTables();
        MysqlDataSource direct = first.dataSource();
        direct.setUser("least");
        try (Connection replica = second.admin()) {
            for (String leaseTable : List.of("false", "true")) {
                try (LockClient client = open(Intercepted.readsFrom(replica, direct), "lease-table", leaseTable)) {
                    assertThat(client.guarantees().safety()).isEqualTo(Safety.EFFICIENCY);
                    assertThat(nextToken(client)).isPositive();
                }
            }
        }
        assertAll(
                () -> assertReplicaListRaisesNothing("false"),
                () -> assertReplicaListRaisesNothing("true"),
                () -> assertWritableReplicaIsRefused("false"),
                () -> assertWritableReplicaIsRefused("true"));
    }

    /** The user may list replicas, but may not read performance_schema, which would contradict the empty list. */
    private void assertReplicaListRaisesNothing(String leaseTable) throws SQLException {
        MysqlDataSource direct = first.dataSource();
        direct.setUser("lister");
        try (Connection replica = second.dataSource().getConnection("lister", TestServer.PASSWORD);
                LockClient client = open(
                        Intercepted.routing("SHOW REPLICAS|" + Intercepted.PLAIN_SELECT, replica, direct),
                        "lease-table",
                        leaseTable)) {
            assertThat(client.guarantees().safety()).isEqualTo(Safety.EFFICIENCY);
        }
    }

    /** Together, the answers describe a writable server with neither a source nor a replica. */
    private void assertWritableReplicaIsRefused(String leaseTable) throws SQLException {
        second.run("SET GLOBAL read_only=OFF");
        try (Connection replica = second.admin()) {
            DataSource proxy = Intercepted.routing(
                    "SHOW (REPLICAS|GLOBAL VARIABLES.*)|" + Intercepted.PLAIN_SELECT, replica, first.dataSource());
            assertThatThrownBy(() -> open(proxy, "lease-table", leaseTable).close())
                    .isInstanceOf(LockUnavailableException.class)
                    .hasMessageContaining("a proxy must send every statement to the primary");
        }
    }

    @Test
    void anotherServerDoesNotVouchForLosslessReplication() throws Exception {
        // The primary falls back to asynchronous replication, while the idle server's status stays on.
        first.run(
                "SET GLOBAL rpl_semi_sync_source_enabled=ON, rpl_semi_sync_source_timeout=1",
                "CREATE TABLE unacknowledged (id INT)",
                "SET GLOBAL rpl_semi_sync_source_timeout=4294967295");
        second.run("SET GLOBAL rpl_semi_sync_source_enabled=ON");
        try (Connection replica = second.admin();
                LockClient client =
                        open(Intercepted.readsFrom(replica, first.dataSource()), "assume", "lossless-failover")) {
            assertThat(client.guarantees().safety()).isEqualTo(Safety.EFFICIENCY);
        }
    }

    /** The clock would hide a lost token, so these clients count. */
    @Test
    void losslessFailoverKeepsTokenOrderForRunningAndNewClients() throws Exception {
        replicateLosslessly();
        LockOptions.Builder options = assuming("lossless-failover").option("tokens", "counter");
        try (LockClient running =
                open(assuming("lossless-failover").option("tokens", "counter").option("require", "correctness"))) {
            assertThat(running.guarantees().tokenOrder()).contains(Fault.FAILOVER);
            assertThat(running.guarantees().exclusion()).doesNotContain(Fault.FAILOVER);
            assertThat(running.explanation().toString()).contains("lossless-failover");
            List<Long> tokens = new CopyOnWriteArrayList<>();
            AtomicBoolean done = new AtomicBoolean();
            CompletableFuture<Boolean> worker = Background.start(() -> {
                while (!done.get()) {
                    tokens.add(nextToken(running));
                }
                return true;
            });
            for (TestServer next : List.of(second, first)) {
                awaitGrants(tokens, worker);
                TestServer old = primary.get();
                old.run("SET GLOBAL super_read_only=ON", "SET GLOBAL rpl_semi_sync_source_enabled=OFF");
                Wait.until(
                        "the client has seen the demotion",
                        () -> running.observations().toString().contains("read-only"));
                promote(next, true);
                follow(old, next);
                awaitGrants(tokens, worker);
                try (LockClient fresh = open(options)) {
                    assertThat(fresh.guarantees()).isEqualTo(running.guarantees());
                    assertThat(fresh.guarantees().safety()).isEqualTo(Safety.CORRECTNESS);
                }
            }

            // The source crashes under load. Its successor has no replica, so it cannot earn the claim.
            try (LockClient tolerant = open(options)) {
                first.node().kill();
                promote(second, false);
                assertThatThrownBy(() -> worker.get(30, TimeUnit.SECONDS))
                        .hasCauseInstanceOf(LockRefusedException.class);
                tokens.add(nextToken(tolerant));
                try (LockClient fresh = open(options)) {
                    assertThat(fresh.guarantees()).isEqualTo(tolerant.guarantees());
                    assertThat(fresh.guarantees().safety()).isEqualTo(Safety.EFFICIENCY);
                }
            } finally {
                done.set(true);
            }
            assertThat(tokens).isSorted().doesNotHaveDuplicates();
        }
    }

    private static void awaitGrants(List<Long> tokens, CompletableFuture<Boolean> worker) throws Exception {
        int wanted = tokens.size() + 50;
        Wait.until("50 further grants", () -> worker.getNow(false) || tokens.size() >= wanted);
    }

    @Test
    void tokenThatNoReplicaAcknowledgedIsNeverDelivered() throws Exception {
        replicateLosslessly();
        LockRequest once = request("unacknowledged").waitUpTo(Duration.ZERO);
        try (LockClient client = open(assuming("lossless-failover"))) {
            assertThat(nextToken(client)).isPositive();
            first.run("SET GLOBAL binlog_format=STATEMENT");
            try (LockClient statements = open(assuming("lossless-failover"))) {
                assertThat(statements.guarantees().safety()).isEqualTo(Safety.EFFICIENCY);
            }
            first.run("SET GLOBAL binlog_format=ROW");

            second.run("STOP REPLICA IO_THREAD");
            assertThatThrownBy(() -> client.acquire(request("blocked").waitUpTo(Duration.ZERO)))
                    .isInstanceOf(LockUnavailableException.class);
            second.run("START REPLICA IO_THREAD");
            Wait.until("the blocked commit has ended", () -> first.isFree("blocked"));
        }
        try (LockClient client = open(assuming("lossless-failover"))) {
            // The source falls back to asynchronous commits between two probes.
            second.run("STOP REPLICA IO_THREAD");
            first.run("SET GLOBAL rpl_semi_sync_source_timeout=50");
            assertThatThrownBy(() -> client.acquire(once))
                    .isInstanceOf(LockUnavailableException.class)
                    .hasMessageContaining("acknowledged");
            assertThat(first.isFree(once.name())).isTrue();
            assertThat(client.guarantees().safety()).isEqualTo(Safety.EFFICIENCY);
            assertThat(client.acquire(once).isHeld()).isTrue();
        }
    }

    @Test
    void absentReplicaEndsNeitherWaitsNorLeases() throws Exception {
        replicateLosslessly();
        LockOptions.Builder options =
                assuming("lossless-failover").option("require", "correctness").option("operation-timeout", "1s");
        try (LockClient client = open(options);
                Lease held = client.acquire(LockRequest.of("held"))) {
            second.run("STOP REPLICA IO_THREAD");
            CompletableFuture<Lease> waiter =
                    Background.start(() -> client.acquire(request("waiting").waitForever()));
            Wait.until("the client has killed the blocked session", () -> waiter.isDone() || kills() >= 3);
            assertThat(safety(options)).isEqualTo(Safety.CORRECTNESS);
            assertThat(waiter).isNotDone();
            second.run("START REPLICA IO_THREAD");
            assertThat(waiter.get(30, TimeUnit.SECONDS).token()).isPositive();
            assertThat(held.release()).isEqualTo(ReleaseOutcome.RELEASED);
        }
    }

    private long kills() throws SQLException {
        return first.queryNumber(
                "SELECT COUNT_STAR FROM performance_schema.events_statements_summary_global_by_event_name"
                        + " WHERE EVENT_NAME='statement/sql/kill'");
    }

    /** A commit that the binary log omits waits for no replica, and does not count as unacknowledged either. */
    @Test
    void losslessFailoverNeedsASchemaThatIsKnownToBeLogged() throws Exception {
        replicateLosslessly();
        first.run(
                "CREATE SCHEMA unlogged",
                "CREATE USER app IDENTIFIED BY '" + TestServer.PASSWORD + "'",
                "GRANT ALL ON app.* TO app");
        assertThat(safety(assuming("lossless-failover").path("unlogged"))).isEqualTo(Safety.EFFICIENCY);
        assertThat(safety(assuming("lossless-failover").user("app"))).isEqualTo(Safety.EFFICIENCY);
        first.run("GRANT REPLICATION CLIENT ON *.* TO app");
        assertThat(safety(assuming("lossless-failover").user("app"))).isEqualTo(Safety.CORRECTNESS);
    }

    private static Safety safety(LockOptions.Builder options) {
        try (LockClient client = open(options)) {
            return client.guarantees().safety();
        }
    }

    /** A replica that has restarted resumes replication without a CHANGE REPLICATION SOURCE. */
    @Test
    void runningAndNewClientsAgreeOnAPromotedReplicaThatHadRestarted() throws Exception {
        follow(second, first);
        second.node().kill();
        second.node().restart();
        try (LockClient running = open(TestServer.options(link.address()))) {
            long before = nextToken(running);
            first.node().kill();
            promote(second, false);
            assertThat(nextToken(running)).isGreaterThan(before);
            try (LockClient fresh = open(TestServer.options(link.address()))) {
                assertThat(fresh.guarantees().safety()).isEqualTo(Safety.EFFICIENCY);
                assertThat(fresh.guarantees()).isEqualTo(running.guarantees());
            }
        }
    }

    @Test
    void tokensKeepRisingAfterAFailoverThatWasAssumedAway() throws Exception {
        follow(second, first);
        first.resetCounters(100);
        Wait.until(
                "the replica has the table", () -> !second.query("SHOW TABLES").isEmpty());
        long last = 0;
        try (LockClient client = open(assuming("no-failover").option("require", "correctness"))) {
            second.run("STOP REPLICA IO_THREAD");
            for (int i = 0; i < 5; i++) {
                last = nextToken(client);
            }
        }
        first.node().kill();
        promote(second, false);
        try (LockClient client = open(assuming("no-failover").option("require", "correctness"))) {
            assertThat(nextToken(client)).isGreaterThan(last);
        }
    }

    @Test
    void backupAndChangeCaptureStopNothing() throws Exception {
        for (TestServer server : List.of(first, second)) {
            server.run(
                    "CREATE USER app IDENTIFIED BY '" + TestServer.PASSWORD + "'",
                    "GRANT ALL ON app.* TO app",
                    "GRANT REPLICATION CLIENT ON *.* TO app",
                    "GRANT SELECT ON performance_schema.* TO app");
            LockOptions.Builder options = server.options().user("app").option("require", "correctness");
            try (LockClient client = open(options);
                    Connection tool = server.admin();
                    Statement statement = tool.createStatement()) {
                server.resetCounters(100);
                assertThat(nextToken(client)).isEqualTo(101);
                if (server == first) {
                    readBinaryLog(tool);
                } else {
                    statement.execute("LOCK INSTANCE FOR BACKUP");
                }
                try (LockClient later = open(options)) {
                    assertThat(later.assumptions()).anyMatch(line -> line.contains("backup"));
                    assertThat(nextToken(later)).isGreaterThan(1_000_000_000_000_000L);
                }
                tool.abort(Runnable::run);
            }
        }
        second.run("RESET BINARY LOGS AND GTIDS");
        follow(second, first);
        // Only the replica's own thread reveals it now.
        first.run("TRUNCATE performance_schema.events_statements_summary_global_by_event_name");
        Wait.until("a real replica counts", () -> {
            try (LockClient client = open(first.options().user("app"))) {
                return client.guarantees().safety() == Safety.EFFICIENCY;
            }
        });
    }

    /** Requests the binary log without registering as a replica, as change capture and mysqlbinlog do. */
    private void readBinaryLog(Connection connection) throws Exception {
        try (Statement statement = connection.createStatement()) {
            statement.execute("SET @source_binlog_checksum=@@global.binlog_checksum");
        }
        NativePacketPayload dump = new NativePacketPayload(11);
        dump.writeInteger(IntegerDataType.INT1, NativeConstants.COM_BINLOG_DUMP);
        dump.writeInteger(IntegerDataType.INT4, 4); // position
        dump.writeInteger(IntegerDataType.INT2, 0); // flags
        dump.writeInteger(IntegerDataType.INT4, 77); // server ID
        ((NativeSession) connection.unwrap(JdbcConnection.class).getSession())
                .getProtocol()
                .sendCommand(dump, true, 0);
        Wait.until(
                "the server sends its log",
                () -> !first.query("SELECT ID FROM information_schema.PROCESSLIST WHERE COMMAND='Binlog Dump'")
                        .isEmpty());
    }
}
