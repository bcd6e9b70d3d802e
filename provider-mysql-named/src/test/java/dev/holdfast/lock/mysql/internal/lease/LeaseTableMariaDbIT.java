package dev.holdfast.lock.mysql.internal.lease;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.LockUnavailableException;
import dev.holdfast.lock.mysql.Clients;
import dev.holdfast.lock.mysql.MySqlLockProvider;
import dev.holdfast.lock.mysql.TestServer;
import java.sql.Connection;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.sql.Statement;
import java.util.ArrayList;
import java.util.List;
import javax.sql.DataSource;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Tests the lease table on MariaDB, with its default format of the binary log. */
@Tag("full")
class LeaseTableMariaDbIT {
    private static final TestServer SERVER = TestServer.mariaDb("--log-bin=binlog", "--binlog-format=MIXED");

    @AfterAll
    static void stop() {
        SERVER.close();
    }

    /** The text of a write would fail on a read-only replica, and stop its replication. */
    private static void assertWritesAreLoggedAsRows() throws SQLException {
        List<String> events = new ArrayList<>();
        try (Connection admin = SERVER.admin();
                Statement statement = admin.createStatement();
                ResultSet rows = statement.executeQuery(
                        "SHOW BINLOG EVENTS IN '" + SERVER.queryOne("SHOW MASTER STATUS") + "'")) {
            while (rows.next()) {
                if (rows.getString("Info").contains("read_only")) {
                    events.add(rows.getString("Event_type"));
                }
            }
        }
        assertThat(events).containsOnly("Annotate_rows");
    }

    @Nested
    class Schema extends LeaseSchemaContract {
        Schema() {
            super(SERVER);
        }

        @Test
        void binaryLogNeverGetsTheTextOfAWrite() throws Exception {
            try (LockClient client = open()) {
                client.raiseTokensAbove(tokenOf(client, JOB));
                client.revoke("job", "nobody");
            }
            server.run("UPDATE holdfast_lease SET expires_at = '2020-01-01'");
            open().close(); // sweeps the row
            assertWritesAreLoggedAsRows();

            assertThatThrownBy(() ->
                            open(TestServer.dataSource(server.address(), "&sessionVariables=binlog_format=STATEMENT")))
                    .hasMessageContainingAll("binlog_format is STATEMENT", "ROW or MIXED");
        }
    }

    @Nested
    class Modes extends ModesContract {
        Modes() {
            super(SERVER);
        }

        @Test
        void theModeIsCheckedBeforeTheFormatOfTheLog() throws Exception {
            Clients.open(server.options()).close();
            DataSource source = TestServer.dataSource(server.address(), "&sessionVariables=binlog_format=STATEMENT");

            assertThatThrownBy(() -> LockClient.open(MySqlLockProvider.on(source), LockOptions.parse("mysql:")))
                    .hasMessageContaining("set lease-table=false");
        }
    }

    @Nested
    class Batches extends LeaseBatchContract {
        Batches() {
            super(SERVER, "mariadb");
        }

        @Test
        void binaryLogNeverGetsTheTextOfABatch() throws Exception {
            concurrentCallsShareTheirRequests(false);
            assertWritesAreLoggedAsRows();
        }
    }

    @Nested
    class Connections extends LeaseConnectionsContract {
        Connections() {
            super(SERVER, "mariadb");
        }

        /** Each commit waits for a replica that does not exist, and no lock timeout ends that wait. */
        @Test
        void stalledCommitsDoNotFillTheServerWithSessions() throws Exception {
            grant("ALL");
            try (LockClient client =
                    open(server.options().user(USER).option("connections", "4").option("operation-timeout", "1s"))) {
                server.run(
                        "SET GLOBAL rpl_semi_sync_master_timeout = 600000, GLOBAL rpl_semi_sync_master_enabled = ON");
                try {
                    for (int i = 0; i < 25; i++) {
                        LockRequest request = LockRequest.of("stalled-" + i);
                        assertThatThrownBy(() -> client.tryAcquire(request))
                                .isInstanceOf(LockUnavailableException.class);
                    }
                    assertThat(sessions("USER = '" + USER + "'")).isLessThanOrEqualTo(9);
                } finally {
                    server.run("SET GLOBAL rpl_semi_sync_master_enabled = OFF");
                }
                assertThat(tokenOf(client, JOB)).isPositive();
            }
        }
    }
}
