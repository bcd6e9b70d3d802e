package dev.holdfast.lock.mysql;

import static dev.holdfast.lock.mysql.Clients.open;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.catchThrowable;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.LockUnavailableException;
import dev.holdfast.lock.ReleaseOutcome;
import dev.holdfast.lock.mysql.internal.server.MySqlDialect;
import dev.holdfast.lock.testing.LoggedWarnings;
import dev.holdfast.lock.testing.Wait;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.parallel.Isolated;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Tests a primary and a read-only standby that replicate from each other. */
@Tag("full")
@Isolated("other clients log to the same logger")
class ReplicationPairIT {
    private static final Duration LEASE = Duration.ofSeconds(6);

    @ParameterizedTest
    @CsvSource({"MYSQL, false", "MYSQL, true", "MARIADB, false", "MARIADB, true"})
    void theWarningNamesTheOptionThatKeepsLeases(MySqlDialect dialect, String leaseTable) throws Exception {
        try (TestServer primary = start(dialect, 1);
                TestServer standby = start(dialect, 2);
                LoggedWarnings log = new LoggedWarnings(LockClient.class)) {
            standby.run("SET GLOBAL read_only=ON");
            replicate(dialect, primary, standby);
            open(options(primary, leaseTable)).close();
            assertThat(warnings(log)).as("with one-way replication").isEmpty();

            replicate(dialect, standby, primary);
            assertThatThrownBy(() -> open(options(standby, leaseTable))).hasMessageContaining("read-only");
            try (LockClient assuming = open(options(primary, leaseTable).option("assume", "one-writer"))) {
                assertThat(warnings(log)).isEmpty();
                try (LockClient warned = open(options(primary, leaseTable))) {
                    List<String> atOpening = warnings(log);
                    Lease kept = assuming.acquire(LockRequest.of("kept").lease(LEASE));
                    Lease lost = warned.acquire(LockRequest.of("lost").lease(LEASE));

                    stopStandby(dialect, primary, standby);
                    assertThatThrownBy(() -> open(options(primary, leaseTable)))
                            .hasMessageContaining("writable replica");
                    LockRequest next = LockRequest.of("next").waitUpTo(Duration.ZERO);
                    Wait.until(
                            "the periodic probe refuses the primary",
                            () -> catchThrowable(() -> warned.acquire(next).close())
                                    instanceof LockUnavailableException);
                    Wait.until("the warned client loses its lease", () -> !lost.isHeld());
                    Wait.pass(LEASE);
                    assertThat(kept.release()).isEqualTo(ReleaseOutcome.RELEASED);
                    assertThat(atOpening).singleElement().asString().contains("assume=one-writer");
                    assertThat(warnings(log)).isEqualTo(atOpening);
                }
            }
        }
    }

    private static TestServer start(MySqlDialect dialect, int id) throws Exception {
        String[] settings = {"--log-bin=binlog", "--binlog-format=ROW", "--server-id=" + id};
        TestServer server = dialect == MySqlDialect.MARIADB ? TestServer.mariaDb(settings) : TestServer.with(settings);
        server.run(dialect == MySqlDialect.MARIADB ? "RESET MASTER" : "RESET BINARY LOGS AND GTIDS");
        return server;
    }

    private static void stopStandby(MySqlDialect dialect, TestServer primary, TestServer standby) throws Exception {
        // MariaDB counts replication as running while its source is down, and MySQL does not.
        if (dialect == MySqlDialect.MARIADB) {
            standby.node().kill();
        } else {
            standby.run("STOP REPLICA");
        }
        // A source notices a stopped replica only when a write to its socket fails, which can take minutes.
        String senders = "SELECT ID FROM information_schema.PROCESSLIST WHERE COMMAND='Binlog Dump'";
        for (String id : primary.query(senders)) {
            primary.killIfPresent(id);
        }
        Wait.until("the primary has no replica", () -> primary.query(senders).isEmpty());
    }

    private static void replicate(MySqlDialect dialect, TestServer source, TestServer replica) throws Exception {
        boolean mariaDb = dialect == MySqlDialect.MARIADB;
        String settings = "SOURCE_HOST='" + source.node().internalAddress().getHostString()
                + "', SOURCE_USER='root', SOURCE_PASSWORD='" + TestServer.PASSWORD + "'";
        replica.run(
                mariaDb
                        ? "CHANGE MASTER TO " + settings.replace("SOURCE_", "MASTER_")
                        : "CHANGE REPLICATION SOURCE TO GET_SOURCE_PUBLIC_KEY=1, " + settings,
                "START REPLICA");
        Wait.until(
                "the replica is connected",
                () -> !source.query(mariaDb ? "SHOW SLAVE HOSTS" : "SHOW REPLICAS")
                        .isEmpty());
    }

    private static LockOptions.Builder options(TestServer server, String leaseTable) {
        return server.options().option("lease-table", leaseTable);
    }

    private static List<String> warnings(LoggedWarnings log) {
        return log.messages().stream()
                .filter(message -> message.contains("last replica"))
                .toList();
    }
}
