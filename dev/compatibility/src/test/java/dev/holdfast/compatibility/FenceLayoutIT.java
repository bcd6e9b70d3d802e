package dev.holdfast.compatibility;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LeaseLostException;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.LockProviders;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.jdbc.TransactionFence;
import dev.holdfast.lock.tck.nodes.Node;
import dev.holdfast.lock.testing.SqlServers;
import java.nio.file.Files;
import java.nio.file.Path;
import java.sql.Connection;
import java.sql.SQLException;
import java.sql.Statement;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.UUID;
import javax.sql.DataSource;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.DriverManagerDataSource;

/** The fence works on the table and rows of format version 5, and shares each row with the clients of that release. */
class FenceLayoutIT {
    private static final Path RELEASED = Path.of("released/40cac1e");
    private static final Duration WAIT = Duration.ofSeconds(10);
    private static final LockRequest LOCK = LockRequest.of("café:42");

    /** The key of the lock in the namespace {@code shop}. */
    private static final String KEY = "08ed8e38fa87fa528c2f518603ffb1259bcb7cff76b77d95608b3ab8cb18592f";

    /** The key of the same name in the default namespace. */
    private static final String OTHER_KEY = "9663298eb8e295496b7a160433318886120b3ce07b746ef4ba60bfb1c0b5bf59";

    @Test
    void h2() throws Exception {
        DataSource source = new DriverManagerDataSource("jdbc:h2:mem:" + UUID.randomUUID());
        // The database exists while this connection is open.
        try (Connection connection = source.getConnection()) {
            assertFenceWorks(source, connection);
        }
    }

    @Test
    void postgresql() throws Exception {
        assertFenceWorks(SqlServers.postgres("test"), "jdbc:postgresql://%s/postgres?user=postgres&password=test");
    }

    @ParameterizedTest
    @Tag("full")
    @ValueSource(booleans = {false, true})
    void mysql(boolean mariaDb) throws Exception {
        assertFenceWorks(
                mariaDb ? SqlServers.mariaDb("test", "shop") : SqlServers.mysql("test", "shop"),
                "jdbc:mysql://%s/shop?user=root&password=test");
    }

    private static void assertFenceWorks(Node server, String url) throws Exception {
        try (server) {
            DataSource source = new DriverManagerDataSource(url.replace("%s", LockOptions.show(server.address())));
            try (Connection connection = source.getConnection()) {
                assertFenceWorks(source, connection);
            }
        }
    }

    private static void assertFenceWorks(DataSource source, Connection transaction) throws Exception {
        JdbcTemplate jdbc = new JdbcTemplate(source);
        jdbc.execute(Files.readString(RELEASED.resolve("fence-table.sql")));
        jdbc.execute(Files.readString(RELEASED.resolve("fence-rows.sql")));
        jdbc.execute("CREATE TABLE sale (id INT PRIMARY KEY)");
        TransactionFence.requireTable(source);
        TransactionFence.createTable(source);
        assertThat(claims(jdbc)).isEqualTo(Map.of(KEY, "old.1", OTHER_KEY, "old.2"));
        transaction.setAutoCommit(false);

        try (LockClient locks = LockProviders.open("memory://" + UUID.randomUUID() + "?namespace=shop")) {
            // The claim replaces the stored one, which is how an old holder learns that it was overtaken.
            try (Lease lease = locks.acquire(LOCK);
                    TransactionFence fence = TransactionFence.claim(locks, lease, source, WAIT)) {
                assertThat(claims(jdbc)).isEqualTo(Map.of(KEY, lease.id(), OTHER_KEY, "old.2"));
                sell(transaction, 1);
                fence.commit(transaction);
            }
            assertThat(claims(jdbc)).containsOnlyKeys(OTHER_KEY);

            // An old client claims after the current one.
            try (Lease lease = locks.acquire(LOCK);
                    TransactionFence fence = TransactionFence.claim(locks, lease, source, WAIT)) {
                jdbc.update("UPDATE holdfast_fence SET claim_id = 'old.3' WHERE lock_key = ?", KEY);
                sell(transaction, 2);
                assertThatThrownBy(() -> fence.commit(transaction)).isInstanceOf(LeaseLostException.class);
            }
            assertThat(claims(jdbc)).containsEntry(KEY, "old.3");

            try (Lease lease = locks.acquire(LOCK);
                    TransactionFence fence = TransactionFence.claimInTransaction(locks, lease, transaction, WAIT)) {
                sell(transaction, 3);
                fence.commit(transaction);
            }
        }
        assertThat(claims(jdbc)).isEqualTo(Map.of(OTHER_KEY, "old.2"));
        assertThat(jdbc.queryForList("SELECT id FROM sale", Integer.class)).containsExactlyInAnyOrder(1, 3);
    }

    private static void sell(Connection transaction, int id) throws SQLException {
        try (Statement statement = transaction.createStatement()) {
            statement.executeUpdate("INSERT INTO sale VALUES (" + id + ")");
        }
    }

    private static Map<String, String> claims(JdbcTemplate jdbc) {
        Map<String, String> claims = new HashMap<>();
        jdbc.query("SELECT lock_key, claim_id FROM holdfast_fence", row -> {
            claims.put(row.getString(1), row.getString(2));
        });
        return claims;
    }
}
