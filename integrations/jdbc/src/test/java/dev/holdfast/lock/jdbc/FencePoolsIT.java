package dev.holdfast.lock.jdbc;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.zaxxer.hikari.HikariDataSource;
import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LeaseLostException;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.LockProviders;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.LockTimeoutException;
import dev.holdfast.lock.tck.nodes.Node;
import dev.holdfast.lock.testing.JdbcPool;
import dev.holdfast.lock.testing.LoggedWarnings;
import dev.holdfast.lock.testing.SqlServers;
import dev.holdfast.lock.testing.Wait;
import java.io.IOException;
import java.sql.Connection;
import java.sql.SQLException;
import java.sql.Statement;
import java.time.Duration;
import java.util.List;
import java.util.UUID;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.DriverManagerDataSource;
import org.springframework.jdbc.datasource.SingleConnectionDataSource;
import org.springframework.util.ReflectionUtils;

/** Tests the fence on each database and connection pool, with the least privileges that the manual lists. */
@Tag("full")
class FencePoolsIT {
    private static final String PASSWORD = "s3cret";
    private static final Duration WAIT = Duration.ofSeconds(1);
    private static final String MYSQL_URL = "jdbc:mysql://%s/app?sslMode=DISABLED&allowPublicKeyRetrieval=true";
    private static final String MYSQL_USER = "CREATE USER least IDENTIFIED BY '" + PASSWORD + "'";

    @Nested
    class OnMySql extends Contract {
        OnMySql() {
            super(SqlServers.mysql(PASSWORD, "app"), MYSQL_URL, "root", MYSQL_USER);
        }
    }

    @Nested
    class OnMariaDb extends Contract {
        OnMariaDb() {
            super(SqlServers.mariaDb(PASSWORD, "app"), MYSQL_URL, "root", MYSQL_USER);
        }
    }

    @Nested
    class OnPostgres extends Contract {
        OnPostgres() {
            super(
                    SqlServers.postgres(PASSWORD),
                    "jdbc:postgresql://%s/postgres",
                    "postgres",
                    "CREATE USER least PASSWORD '" + PASSWORD + "'");
        }

        /** In manual-commit mode, HikariCP leaves its setup statement in an open transaction. */
        @Test
        void claimKeepsThePoolsSearchPath() throws Exception {
            super.admin.execute(
                    "CREATE SCHEMA shop; CREATE TABLE shop.holdfast_fence (LIKE holdfast_fence INCLUDING ALL)");
            try (HikariDataSource pool = new HikariDataSource();
                    LockClient locks = Contract.client()) {
                pool.setJdbcUrl(super.url);
                pool.setUsername("postgres");
                pool.setPassword(PASSWORD);
                pool.setAutoCommit(false);
                pool.setConnectionInitSql("SET search_path = shop");

                try (TransactionFence fence =
                        TransactionFence.claim(locks, locks.acquire(LockRequest.of("sku")), pool, WAIT)) {
                    assertThat(super.admin.queryForList("SELECT * FROM shop.holdfast_fence"))
                            .hasSize(1);
                }
            }
        }
    }

    @TestInstance(TestInstance.Lifecycle.PER_CLASS)
    abstract static class Contract {
        private final Node server;
        private final String url;
        private final String administrator;
        private final JdbcTemplate admin;

        Contract(Node server, String urlFormat, String administrator, String createUser) {
            this.server = server;
            this.administrator = administrator;
            url = urlFormat.replace("%s", LockOptions.show(server.published()));
            admin = new JdbcTemplate(new DriverManagerDataSource(url, administrator, PASSWORD));
            admin.execute(createUser);
            admin.execute("CREATE TABLE sales (id INT)");
            admin.execute("GRANT INSERT ON sales TO least");
        }

        @AfterAll
        void stop() {
            server.close();
        }

        @BeforeEach
        void createTable() {
            admin.execute("DELETE FROM sales");
            admin.execute(FenceTable.DDL);
            admin.execute("GRANT SELECT, INSERT, UPDATE, DELETE ON holdfast_fence TO least");
        }

        /** Returns a client with its own server, so that several clients hold one lock at once. */
        private static LockClient client() {
            return LockProviders.open("memory://" + UUID.randomUUID());
        }

        private static void sell(Connection transaction, int id) throws SQLException {
            transaction.setAutoCommit(false);
            insert(transaction, id);
        }

        private static void insert(Connection connection, int id) throws SQLException {
            try (Statement statement = connection.createStatement()) {
                statement.execute("INSERT INTO sales VALUES (" + id + ")");
            }
        }

        @ParameterizedTest
        @EnumSource
        void claimWaitsForACommitAndRejectsTheNext(JdbcPool kind) throws Exception {
            LockRequest lock = LockRequest.of("sku");
            try (JdbcPool.Open pool = kind.open(url, "least", PASSWORD);
                    LockClient a = client();
                    LockClient b = client()) {
                try (LoggedWarnings warnings = new LoggedWarnings(TransactionFence.class)) {
                    TransactionFence.createTable(pool.source());
                    TransactionFence.requireTable(pool.source());
                    assertThat(warnings.messages()).isEmpty();
                }
                try (TransactionFence first = TransactionFence.claim(a, a.acquire(lock), pool.source(), WAIT);
                        Connection transaction = pool.source().getConnection()) {
                    sell(transaction, 1);
                    first.verify(transaction);
                    try (Lease early = b.acquire(lock)) {
                        assertThatThrownBy(() -> TransactionFence.claim(b, early, pool.source(), WAIT))
                                .isInstanceOf(LockTimeoutException.class);
                    }
                    transaction.commit();

                    try (TransactionFence second = TransactionFence.claim(b, b.acquire(lock), pool.source(), WAIT)) {
                        sell(transaction, 2);
                        assertThatThrownBy(() -> first.commit(transaction)).isInstanceOf(LeaseLostException.class);
                        sell(transaction, 3);
                        second.commit(transaction);
                    }
                }
                assertThat(admin.queryForList("SELECT id FROM sales", Integer.class))
                        .containsExactlyInAnyOrder(1, 3);
                assertThat(admin.queryForList("SELECT * FROM holdfast_fence")).isEmpty();
                Wait.until("all connections are returned", () -> pool.borrowed().getAsInt() == 0);
                pool.assertConnectionsWork();
            }
        }

        @ParameterizedTest
        @EnumSource
        void onlyVerifiedWorkIsCommitted(JdbcPool kind) throws Exception {
            LockRequest lock = LockRequest.of("sku");
            try (JdbcPool.Open pool = kind.open(url, "least", PASSWORD);
                    LockClient a = client();
                    LockClient b = client()) {
                try (Lease lease = a.acquire(lock);
                        TransactionFence fence = TransactionFence.claim(a, lease, pool.source(), WAIT)) {
                    for (Throwable failure : List.of(new IOException("declined"), new StackOverflowError())) {
                        assertThatThrownBy(() -> fence.inTransaction(connection -> {
                                    insert(connection, 1);
                                    ReflectionUtils.rethrowException(failure);
                                }))
                                .isSameAs(failure);
                    }
                    fence.inTransaction(connection -> insert(connection, 2));
                    assertThatThrownBy(() -> fence.inTransaction(connection -> {
                                insert(connection, 3);
                                TransactionFence.claim(b, b.acquire(lock), pool.source(), WAIT)
                                        .close();
                            }))
                            .isInstanceOf(LeaseLostException.class);
                }
                Wait.until("all connections are returned", () -> pool.borrowed().getAsInt() == 0);
                try (Connection one = pool.source().getConnection();
                        Connection other = pool.source().getConnection()) {
                    insert(one, 4);
                    insert(other, 5);
                }
                assertThat(admin.queryForList("SELECT id FROM sales", Integer.class))
                        .containsExactlyInAnyOrder(2, 4, 5);
            }
        }

        /** Without auto-commit, Tomcat JDBC keeps the snapshot of a borrower that has only read. */
        @Test
        void workSeesThePreviousHoldersCommit() throws Exception {
            try (JdbcPool.Open open = JdbcPool.TOMCAT.open(url, administrator, PASSWORD);
                    LockClient locks = client()) {
                var pool = (org.apache.tomcat.jdbc.pool.DataSource) open.source();
                pool.setDefaultAutoCommit(false);
                pool.setDefaultTransactionIsolation(Connection.TRANSACTION_REPEATABLE_READ);
                Connection reader = pool.getConnection();
                assertThat(sales(reader)).isEmpty();
                admin.update("INSERT INTO sales VALUES (1)");

                try (TransactionFence fence =
                        TransactionFence.claim(locks, locks.acquire(LockRequest.of("sku")), pool, WAIT)) {
                    reader.close();
                    for (int i = 0; i < pool.getSize(); i++) {
                        fence.inTransaction(
                                connection -> assertThat(sales(connection)).containsExactly(1));
                    }
                }
            }
        }

        private static List<Integer> sales(Connection connection) {
            return new JdbcTemplate(new SingleConnectionDataSource(connection, true))
                    .queryForList("SELECT id FROM sales", Integer.class);
        }

        @ParameterizedTest
        @EnumSource
        void missingPrivilegeToCreateTheTableIsReported(JdbcPool kind) throws Exception {
            admin.execute("DROP TABLE holdfast_fence");
            try (JdbcPool.Open pool = kind.open(url, "least", PASSWORD)) {
                assertThatThrownBy(() -> TransactionFence.createTable(pool.source()))
                        .cause()
                        .hasMessageMatching("(?s).*(CREATE command denied|permission denied for schema).*");
            }
        }
    }
}
