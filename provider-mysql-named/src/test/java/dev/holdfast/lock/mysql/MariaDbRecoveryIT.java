package dev.holdfast.lock.mysql;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.lock.Fault;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockConfigurationException;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.Safety;
import dev.holdfast.lock.testing.Wait;
import java.util.List;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests the guarantees of a MariaDB server that recovers from a crash as a replica. */
class MariaDbRecoveryIT {
    private static final TestServer SERVER = start("--server-id=1");

    private static TestServer start(String serverId) {
        return TestServer.mariaDb("--log-bin=binlog", "--sync-binlog=1", "--init-rpl-role=SLAVE", serverId);
    }

    @BeforeAll
    static void createUser() throws Exception {
        SERVER.createLeaseTables();
        SERVER.run("CREATE USER locks IDENTIFIED BY '" + TestServer.PASSWORD + "'", "GRANT ALL ON app.* TO locks");
    }

    @AfterAll
    static void stop() {
        SERVER.close();
    }

    private static LockClient open(LockOptions.Builder options) {
        return LockClient.open(new MySqlLockProvider(), options.build());
    }

    /** The user has no global privilege. */
    private static LockOptions.Builder options(String leaseTable) {
        return SERVER.options().user("locks").option("lease-table", leaseTable).option("assume", "no-failover");
    }

    @ParameterizedTest
    @ValueSource(strings = {"true", "false"})
    void theRoleWithdrawsRestartAndPowerLossUnlessEachCommitIsSynced(String leaseTable) throws Exception {
        SERVER.run("SET GLOBAL innodb_flush_log_at_trx_commit = 1");
        assertWithdrawn(options(leaseTable));

        SERVER.run("SET GLOBAL innodb_flush_log_at_trx_commit = 3");
        try (LockClient locks = open(options(leaseTable))) {
            assertThat(locks.guarantees().safety()).isEqualTo(Safety.CORRECTNESS);
        }
    }

    @Test
    @Tag("full")
    void theRoleStaysVisibleDuringAndAfterReplication() throws Exception {
        try (TestServer server = start("--server-id=2")) {
            server.run(
                    "CHANGE MASTER TO MASTER_HOST='"
                            + SERVER.node().internalAddress().getHostString()
                            + "', MASTER_USER='root', MASTER_PASSWORD='" + TestServer.PASSWORD + "'",
                    "START SLAVE IO_THREAD");
            Wait.until(
                    "the replica is connected",
                    () -> !server.query("SHOW GLOBAL STATUS WHERE Variable_name='Rpl_status' AND Value='ACTIVE_SLAVE'")
                            .isEmpty());
            assertWithdrawn(server.options().option("assume", "no-failover,one-writer"));

            server.run("STOP SLAVE", "RESET SLAVE ALL");
            assertWithdrawn(server.options().option("assume", "no-failover"));
        }
    }

    private static void assertWithdrawn(LockOptions.Builder options) {
        try (LockClient locks = open(options)) {
            assertThat(List.of(
                            locks.guarantees().exclusion(), locks.guarantees().tokenOrder()))
                    .allSatisfy(faults -> assertThat(faults)
                            .contains(Fault.CLIENT_CRASH)
                            .doesNotContain(Fault.SERVER_RESTART, Fault.POWER_LOSS));
        }
        assertThatThrownBy(() -> open(options.option("require", "correctness")))
                .isInstanceOf(LockConfigurationException.class)
                .hasMessageContainingAll("init-rpl-role is SLAVE", "set innodb_flush_log_at_trx_commit 3");
    }
}
