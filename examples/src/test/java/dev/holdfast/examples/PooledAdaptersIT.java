package dev.holdfast.examples;

import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.zaxxer.hikari.HikariDataSource;
import dev.holdfast.lock.tck.AdapterTck;
import dev.holdfast.lock.tck.LockAdapter;
import dev.holdfast.lock.tck.nodes.Servers;
import java.net.InetSocketAddress;
import java.sql.Connection;
import java.sql.PreparedStatement;
import java.sql.SQLException;
import java.sql.Statement;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Runs PostgreSQL locks that belong to a connection, on HikariCP's default pool of ten. */
@Tag("full")
@Timeout(400)
class PooledAdaptersIT {
    private static final Duration SESSION = Duration.ofSeconds(2);

    private static Servers postgres;

    @BeforeAll
    static void start() throws SQLException {
        postgres =
                Servers.postgres("test", container -> container.withCommand("postgres", "-c", "max_connections=300"));
        try (Connection connection = LeaseTableAdapter.connect(server());
                Statement statement = connection.createStatement()) {
            statement.execute("CREATE TABLE locks (name text PRIMARY KEY)");
        }
    }

    @AfterAll
    static void stop() {
        postgres.close();
    }

    private static InetSocketAddress server() {
        return postgres.nodes().get(0).address();
    }

    @Test
    void rowLockPassesWithoutAFault() {
        assertThatThrownBy(AdapterTck.of("for-update", server(), RowLock::new).session(SESSION)::verify)
                .hasMessageContaining("the lock lives as long as its connection")
                .hasMessageFindingMatch("passed: +no fault")
                .hasMessageNotContaining("Usual cause");
    }

    @Test
    void advisoryLockThatReturnsItsConnectionGetsTheCause() {
        assertThatThrownBy(AdapterTck.of("pooled-advisory", server(), AdvisoryLock::new)
                        .session(SESSION)::verify)
                .hasMessageContainingAll(
                        "Unsafe even if nothing fails.\nUsual cause: the threads of a client share",
                        "(caller 1) had",
                        "(caller 2) was granted")
                .message()
                .containsOnlyOnce("Usual cause");
    }

    private abstract static class Pooled implements LockAdapter {
        final HikariDataSource pool = new HikariDataSource();

        Pooled(InetSocketAddress server) {
            pool.setJdbcUrl("jdbc:postgresql://" + server.getHostString() + ":" + server.getPort() + "/postgres");
            pool.setUsername("postgres");
            pool.setPassword("test");
            pool.setMinimumIdle(0);
        }

        static boolean returnsRow(Connection connection, String sql, String name) throws SQLException {
            try (PreparedStatement statement = connection.prepareStatement(sql)) {
                statement.setString(1, name);
                return statement.execute() && statement.getResultSet().next();
            }
        }

        @Override
        public void close() {
            pool.close();
        }
    }

    private static final class RowLock extends Pooled {
        private final Map<String, Connection> held = new ConcurrentHashMap<>();

        RowLock(InetSocketAddress server) {
            super(server);
        }

        @Override
        public boolean tryLock(String name, String owner, Duration lease) throws SQLException {
            Connection connection = pool.getConnection();
            try {
                returnsRow(connection, "INSERT INTO locks VALUES (?) ON CONFLICT DO NOTHING", name);
                connection.setAutoCommit(false);
                if (returnsRow(connection, "SELECT FROM locks WHERE name = ? FOR UPDATE SKIP LOCKED", name)) {
                    held.put(owner, connection);
                }
                return held.containsKey(owner);
            } finally {
                if (!held.containsKey(owner)) {
                    connection.close();
                }
            }
        }

        @Override
        public void unlock(String name, String owner) throws SQLException {
            try (Connection connection = held.remove(owner)) {
                connection.commit();
            }
        }
    }

    private static final class AdvisoryLock extends Pooled {
        AdvisoryLock(InetSocketAddress server) {
            super(server);
        }

        @Override
        public boolean tryLock(String name, String owner, Duration lease) throws SQLException {
            try (Connection connection = pool.getConnection()) {
                return returnsRow(connection, "SELECT WHERE pg_try_advisory_lock(hashtext(?))", name);
            }
        }

        @Override
        public void unlock(String name, String owner) throws SQLException {
            try (Connection connection = pool.getConnection()) {
                returnsRow(connection, "SELECT pg_advisory_unlock(hashtext(?))", name);
            }
        }
    }
}
