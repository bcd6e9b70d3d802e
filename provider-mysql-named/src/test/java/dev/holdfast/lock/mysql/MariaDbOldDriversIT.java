package dev.holdfast.lock.mysql;

import static org.assertj.core.api.Assertions.assertThat;

import com.zaxxer.hikari.HikariDataSource;
import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.ReleaseOutcome;
import dev.holdfast.lock.testing.Jvm;
import dev.holdfast.lock.testing.Wait;
import java.io.File;
import java.nio.file.Path;
import java.sql.Connection;
import java.sql.SQLException;
import java.sql.Statement;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.mariadb.jdbc.MariaDbDataSource;

/** Tests HikariCP with earlier versions of MariaDB's driver, each in a child JVM. */
@Tag("full")
class MariaDbOldDriversIT {
    private static TestServer server;

    @BeforeAll
    static void start() {
        server = TestServer.mariaDb();
    }

    @AfterAll
    static void stop() {
        server.close();
    }

    @ParameterizedTest
    @ValueSource(strings = {"3.3.3", "3.4.1", "3.5.2"})
    void revokedLockFailsNoQueryOfTheApplication(String version) throws Exception {
        Path driver = Path.of("target", "drivers", "mariadb-java-client-" + version + ".jar");
        assertThat(driver).as("the driver that the profile full copies").exists();
        String classPath = driver + File.pathSeparator + System.getProperty("java.class.path");

        // HikariCP validates only connections that have been idle for this long, by default 500 ms.
        String output = Jvm.java("-Dcom.zaxxer.hikari.aliveBypassWindowMs=600000")
                .with("-cp", classPath, RevokeAndQuery.class.getName(), server.jdbcUrl("mariadb", "&lease-table=false"))
                .run();

        assertThat(output).contains("All queries worked with driver " + version);
    }

    /** Loses a lock to another client's revocation, and then runs a query on every connection of the pool. */
    static final class RevokeAndQuery {
        public static void main(String[] arguments) throws Exception {
            try (HikariDataSource pool = new HikariDataSource()) {
                pool.setJdbcUrl(arguments[0]);
                try (LockClient client = Clients.open(pool);
                        LockClient operator = Clients.open(new MariaDbDataSource(arguments[0]))) {
                    Lease lease = client.acquire(LockRequest.of("revoked"));
                    String holder = operator.inspect(lease.name())
                            .orElseThrow()
                            .holder()
                            .orElseThrow()
                            .id();
                    assertThat(operator.revoke(lease.name(), holder)).isTrue();
                    Wait.until(
                            "the lock is free",
                            () -> operator.inspect(lease.name())
                                    .orElseThrow()
                                    .holder()
                                    .isEmpty());
                    assertThat(lease.release()).isEqualTo(ReleaseOutcome.NOT_HELD);
                }
                Wait.until(
                        "all connections are returned",
                        () -> pool.getHikariPoolMXBean().getActiveConnections() == 0);
                queryEveryConnection(pool);
            }
        }

        private static void queryEveryConnection(HikariDataSource pool) throws SQLException {
            List<Connection> borrowed = new ArrayList<>();
            while (borrowed.size() < pool.getMaximumPoolSize()) {
                Connection connection = pool.getConnection();
                borrowed.add(connection);
                try (Statement statement = connection.createStatement()) {
                    statement.execute("SELECT 1");
                }
            }
            System.out.println("All queries worked with driver "
                    + borrowed.get(0).getMetaData().getDriverVersion());
        }
    }
}
