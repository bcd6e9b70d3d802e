package dev.holdfast.lock.mysql.internal.lease;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockConfigurationException;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.LockRefusedException;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.LockStatus;
import dev.holdfast.lock.ReleaseOutcome;
import dev.holdfast.lock.mysql.TestServer;
import dev.holdfast.lock.testing.Background;
import dev.holdfast.lock.testing.Wait;
import java.sql.Connection;
import java.sql.SQLException;
import java.sql.Statement;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Tests the lease table's stored format, its set-up and its sweep on one kind of server. */
abstract class LeaseSchemaContract extends LeaseTableFixture {
    LeaseSchemaContract(TestServer server) {
        super(server);
    }

    /** Pins stored format 6 with literal values. Never edit them. */
    @Test
    void storedFormat() throws Exception {
        open().close();
        List<String> created = columns();
        dropTables();
        server.run(
                "CREATE TABLE holdfast_lease (id CHAR(64) CHARACTER SET ascii COLLATE ascii_bin NOT NULL PRIMARY KEY,"
                        + " namespace VARCHAR(64) NOT NULL, name VARCHAR(1024) NOT NULL, owner VARCHAR(64),"
                        + " token BIGINT NOT NULL, expires_at DATETIME(6) NOT NULL) COLLATE=utf8mb4_bin",
                "CREATE TABLE holdfast_lease_floor (id INT NOT NULL PRIMARY KEY, token BIGINT NOT NULL)",
                "INSERT INTO holdfast_lease_floor VALUES (1, 4000000000000000000)",
                "INSERT INTO holdfast_lease VALUES (SHA2('shop/job', 256), 'shop', 'job', 'earlier',"
                        + " 4000000000000000007, UTC_TIMESTAMP() + INTERVAL 10 MINUTE)");
        assertThat(columns()).hasSize(8).isEqualTo(created);

        try (LockClient client =
                open(server.options().option("namespace", "shop").option("create-table", "false"))) {
            assertThat(client.tryAcquire(JOB)).isEmpty();
            server.run("UPDATE holdfast_lease SET owner = NULL");
            assertThat(tokenOf(client, JOB)).isEqualTo(4000000000000000008L);

            String row = "SELECT CONCAT_WS('|', namespace, name, IFNULL(owner, 'free'), token,"
                    + " ROUND(TIMESTAMPDIFF(SECOND, UTC_TIMESTAMP(), expires_at) / 3600)) FROM holdfast_lease"
                    + " WHERE id = '4132a6e19f4c8e17056abf31b6e06376953cea73532af65240b054dfdd7948d0'";
            try (Lease lease = client.acquire(LockRequest.of("größe:🔒").lease(Duration.ofHours(2)))) {
                assertThat(server.queryOne(row)).isEqualTo("shop|größe:🔒|" + lease.id() + "|4000000000000000001|2");
            }
            assertThat(server.queryOne(row)).isEqualTo("shop|größe:🔒|free|4000000000000000001|0");
        }
    }

    private List<String> columns() throws SQLException {
        return server.query("SELECT CONCAT_WS(' ', TABLE_NAME, COLUMN_NAME, COLUMN_TYPE, COLLATION_NAME, IS_NULLABLE,"
                + " COLUMN_KEY) FROM information_schema.COLUMNS WHERE TABLE_SCHEMA = 'app'"
                + " AND TABLE_NAME LIKE 'holdfast_lease%' ORDER BY 1");
    }

    @ParameterizedTest
    @CsvSource({"false, create-table is false", "true, lacks the privilege CREATE"})
    void refusalHasTheSqlOfAMigration(String createTable, String cause) throws Exception {
        grant("SELECT, INSERT, UPDATE, DELETE");
        LockOptions.Builder options = server.options().user(USER).option("create-table", createTable);
        assertThatThrownBy(() -> open(options))
                .isInstanceOf(LockConfigurationException.class)
                .hasMessageContaining(cause)
                .satisfies(e -> server.run(e.getMessage()
                        .substring(e.getMessage().indexOf("CREATE TABLE"))
                        .split(";")));
        try (LockClient client = open(options)) {
            assertThat(tokenOf(client, JOB)).isPositive();
        }
    }

    @ParameterizedTest
    @CsvSource({"DELETE, holdfast_lease", "UPDATE, holdfast_lease", "UPDATE, holdfast_lease_floor"})
    void missingPrivilegeIsRefusedAtOpen(String privilege, String table) throws Exception {
        open().close();
        server.run(
                "GRANT ALL ON holdfast_lease TO " + USER,
                "GRANT ALL ON holdfast_lease_floor TO " + USER,
                "REVOKE " + privilege + " ON " + table + " FROM " + USER);
        assertThatThrownBy(() -> open(server.options().user(USER)))
                .isInstanceOf(LockRefusedException.class)
                .hasMessageContainingAll(privilege, table, "required privileges");
    }

    @ParameterizedTest
    @CsvSource({
        "holdfast_lease ENGINE=MyISAM, not an InnoDB table",
        "holdfast_lease_floor ENGINE=MEMORY, not an InnoDB table",
        "holdfast_lease MODIFY expires_at DATETIME, leases could end early",
        "holdfast_lease MODIFY expires_at TIMESTAMP(6), leases could end early",
        "holdfast_lease DROP PRIMARY KEY, a test lock gave a wrong result"
    })
    void unsafeTableIsRefused(String change, String cause) throws Exception {
        open().close();
        server.run("ALTER TABLE " + change);
        assertThatThrownBy(this::open)
                .isInstanceOf(LockConfigurationException.class)
                .hasMessageContaining(cause);
    }

    @Test
    void lazyClientInspectsWithOnlySelect() throws Exception {
        grant("SELECT");
        try (LockClient viewer = open(server.options().user(USER).option("create-table", "lazy"))) {
            assertThat(viewer.heldLocks()).contains(List.of());
            try (LockClient client = open();
                    Lease lease = client.acquire(JOB.label("worker-1"))) {
                assertThat(viewer.heldLocks().orElseThrow())
                        .extracting(LockStatus::name)
                        .containsExactly(lease.name());
                assertThat(viewer.inspect("job").flatMap(LockStatus::holder).flatMap(LockStatus.Holder::label))
                        .contains("worker-1");
            }
        }
    }

    @Test
    void runningClientDoesNotReplaceAMissingTable() throws Exception {
        try (LockClient holder = open();
                LockClient rival = open()) {
            Lease lease = holder.acquire(JOB);
            server.run("RENAME TABLE holdfast_lease TO holdfast_lease_copy");
            assertThatThrownBy(() -> rival.tryAcquire(JOB))
                    .isInstanceOf(LockRefusedException.class)
                    .hasMessageContaining("open a new client");
            server.run("RENAME TABLE holdfast_lease_copy TO holdfast_lease");
            assertThat(lease.release()).isEqualTo(ReleaseOutcome.RELEASED);
        }
    }

    @Test
    void triggerThatHidesTheTokenCausesAnErrorAndLeavesNothingLocked() throws Exception {
        try (LockClient client = open()) {
            server.run(
                    "CREATE TABLE holdfast_lease_copy (id CHAR(64) PRIMARY KEY)",
                    "CREATE TRIGGER audit AFTER INSERT ON holdfast_lease FOR EACH ROW"
                            + " REPLACE INTO holdfast_lease_copy VALUES (NEW.id)");
            assertThatThrownBy(() -> client.tryAcquire(JOB)).hasMessageContaining("trigger");
            assertThatThrownBy(this::open)
                    .isInstanceOf(LockConfigurationException.class)
                    .hasMessageContaining("trigger");
            server.run("DROP TRIGGER audit");
            assertThat(tokenOf(client, JOB)).isPositive();
        }
    }

    @Test
    void sweepLocksOnlyTheRowsThatItDeletes() throws Exception {
        try (LockClient client = open();
                Connection admin = server.admin();
                Statement operator = admin.createStatement()) {
            for (int i = 0; i < 50; i++) {
                tokenOf(client, LockRequest.of("old-" + i));
            }
            server.run("UPDATE holdfast_lease SET expires_at = '2020-01-01'", "ANALYZE TABLE holdfast_lease");
            tokenOf(client, JOB);
            String id = server.queryOne("SELECT id FROM holdfast_lease WHERE name = 'job'");
            admin.setAutoCommit(false);
            operator.execute("SELECT * FROM holdfast_lease WHERE id = '" + id + "' FOR UPDATE");
            open().close();
            assertThat(server.query("SELECT name FROM holdfast_lease")).containsExactly("job");
        }
    }

    @Test
    void sweepDeletesUnusedNamesAndTheirTokensStillRise() throws Exception {
        LockOptions.Builder withoutClock = server.options().option("tokens", "counter");
        try (LockClient holder = open(withoutClock)) {
            Lease held = holder.acquire(JOB);
            assertThat(held.token()).isEqualTo(1);
            server.run(
                    "INSERT INTO holdfast_lease WITH RECURSIVE n (i) AS (SELECT 0 UNION SELECT i + 1 FROM n WHERE i < 59)"
                            + " SELECT SHA2(CONCAT('holdfast/', a.i, '-', b.i), 256), 'holdfast', CONCAT(a.i, '-', b.i),"
                            + " IF(a.i = 0, 'crashed', NULL), 100 * a.i + b.i, UTC_TIMESTAMP() - INTERVAL 2 MINUTE FROM n a, n b");
            try (LockClient sweeper = open(withoutClock)) {
                assertThat(server.queryNumber("SELECT COUNT(*) FROM holdfast_lease"))
                        .isEqualTo(2601);
                tokenOf(sweeper, LockRequest.of("recent"));
                Wait.until(
                        "the unused names are gone",
                        () -> server.query("SELECT name FROM holdfast_lease ORDER BY 1")
                                .equals(List.of("job", "recent")));
                assertThat(tokenOf(sweeper, LockRequest.of("59-59"))).isGreaterThan(5959);
            }
            assertThat(held.release()).isEqualTo(ReleaseOutcome.RELEASED);
        }
    }

    /** The transaction stands for a sweep that runs while the acquire is stalled. */
    @Test
    void acquireCannotCombineAnOldFloorWithADeletedRow() throws Exception {
        try (LockClient client =
                        open(server.options().option("tokens", "counter").option("operation-timeout", "30s"));
                Connection admin = server.admin();
                Statement sweep = admin.createStatement()) {
            tokenOf(client, JOB);
            admin.setAutoCommit(false);
            sweep.execute("REPLACE INTO holdfast_lease_floor VALUES (1, 500)");
            sweep.execute("DELETE FROM holdfast_lease");
            CompletableFuture<Long> token = Background.start(() -> tokenOf(client, JOB));
            Wait.until(
                    "the acquire waits",
                    () -> !server.query("SHOW GLOBAL STATUS WHERE Variable_name = 'Innodb_row_lock_current_waits'"
                                    + " AND Value <> '0'")
                            .isEmpty());
            admin.commit();
            assertThat(token.join()).isEqualTo(501);
        }
    }
}
