package dev.holdfast.examples;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.lock.tck.AdapterTck;
import dev.holdfast.lock.tck.LockAdapter;
import dev.holdfast.lock.tck.nodes.Servers;
import java.net.InetSocketAddress;
import java.sql.Connection;
import java.sql.DriverManager;
import java.sql.PreparedStatement;
import java.sql.SQLException;
import java.time.Duration;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.parallel.Isolated;

/** Judges locks whose clients have wrong clocks. These tests need neither root nor Linux. */
@Timeout(300)
@Isolated("selects checks with a system property")
class ClockAdaptersIT {
    private static final String ONLY = "holdfast.tck.only";
    private static final String CLIENT_CLOCKS = "E5_wallClocksThatDifferDoNotMatter";

    @AfterEach
    void selectAllChecks() {
        System.clearProperty(ONLY);
    }

    @Test
    void lockThatTrustsTheClientsClockFails() {
        System.setProperty(ONLY, CLIENT_CLOCKS);
        try (Servers redis = Servers.redis(1)) {
            assertThatThrownBy(
                            AdapterTck.of("trusts-clock", redis.nodes(), AdaptersIT.ClientClock.class, "expiry:")
                                    ::verify)
                    .hasMessageContainingAll("Mutual exclusion:    FAILED", "a client's clock is wrong");
        }
    }

    /** The driver uses TLS by default, and the server's certificate is only seconds old. */
    @Tag("full")
    @Test
    void tableLockOnANewMySqlPasses() throws Exception {
        System.setProperty(ONLY, CLIENT_CLOCKS);
        try (Servers mysql = Servers.mysql("test", "locks")) {
            new MySqlTable(mysql.nodes().get(0).address())
                    .update("CREATE TABLE locks (name VARBINARY(255) PRIMARY KEY, owner TEXT, expires DATETIME(3))");
            assertThat(AdapterTck.of("mysql-table", mysql.nodes(), MySqlTable.class)
                            .verify())
                    .containsPattern("passed: .*client clock");
        }
    }

    /** A correct lock that connects for each statement, also while its clock is behind. */
    record MySqlTable(InetSocketAddress server) implements LockAdapter {
        @Override
        public boolean tryLock(String name, String owner, Duration lease) throws SQLException {
            update("INSERT IGNORE INTO locks VALUES (?, '', '2000-01-01')", name);
            String take = "UPDATE locks SET owner = ?, expires = SYSDATE(3) + INTERVAL ? MICROSECOND"
                    + " WHERE name = ? AND expires < SYSDATE(3)";
            return update(take, owner, lease.toMillis() * 1000, name) == 1;
        }

        @Override
        public void unlock(String name, String owner) throws SQLException {
            update("UPDATE locks SET expires = '2000-01-01' WHERE name = ? AND owner = ?", name, owner);
        }

        int update(String sql, Object... parameters) throws SQLException {
            String url = "jdbc:mysql://" + server.getHostString() + ":" + server.getPort() + "/locks";
            try (Connection connection = DriverManager.getConnection(url, "root", "test");
                    PreparedStatement statement = connection.prepareStatement(sql)) {
                for (int i = 0; i < parameters.length; i++) {
                    statement.setObject(i + 1, parameters[i]);
                }
                return statement.executeUpdate();
            }
        }
    }
}
