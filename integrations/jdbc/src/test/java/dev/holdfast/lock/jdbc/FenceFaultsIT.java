package dev.holdfast.lock.jdbc;

import static dev.holdfast.lock.jdbc.Seller.STOCK;
import static dev.holdfast.lock.jdbc.Seller.sold;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.fail;

import com.mysql.cj.jdbc.MysqlXADataSource;
import com.mysql.cj.jdbc.MysqlXid;
import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LeaseLostException;
import dev.holdfast.lock.LockConfigurationException;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.LockTimeoutException;
import dev.holdfast.lock.tck.nodes.Link;
import dev.holdfast.lock.tck.nodes.Node;
import dev.holdfast.lock.testing.Background;
import dev.holdfast.lock.testing.JdbcPool;
import dev.holdfast.lock.testing.SqlServers;
import dev.holdfast.lock.testing.Wait;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.sql.Connection;
import java.sql.SQLException;
import java.sql.Statement;
import java.time.Duration;
import java.util.List;
import java.util.UUID;
import java.util.concurrent.Callable;
import javax.sql.DataSource;
import javax.sql.XAConnection;
import javax.transaction.xa.XAException;
import javax.transaction.xa.XAResource;
import javax.transaction.xa.Xid;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.dao.DataIntegrityViolationException;
import org.springframework.jdbc.UncategorizedSQLException;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.DelegatingDataSource;
import org.springframework.jdbc.datasource.DriverManagerDataSource;
import org.springframework.jdbc.datasource.LazyConnectionDataSourceProxy;
import org.springframework.jdbc.datasource.SingleConnectionDataSource;

/** Tests the fence against failed commits and rollbacks, old snapshots and XA, on real servers. */
class FenceFaultsIT {
    private static final String PASSWORD = "s3cret";

    @Nested
    class OnPostgres extends Contract {
        OnPostgres() {
            super(SqlServers.postgres(PASSWORD), "jdbc:postgresql://%s/postgres", "postgres");
        }

        /** The claim would take the snapshot, and only then wait for the first holder's commit. */
        @ParameterizedTest
        @ValueSource(ints = {Connection.TRANSACTION_REPEATABLE_READ, Connection.TRANSACTION_SERIALIZABLE})
        void claimThatTakesTheSnapshotIsRefused(int isolation) {
            assertThatThrownBy(() -> stockAfterAClaimBehindACommit(isolation))
                    .cause()
                    .isInstanceOf(IllegalStateException.class)
                    .hasMessageContaining("READ COMMITTED");
        }

        @Test
        void claimAtReadCommittedSeesTheCommitThatItWaitedFor() throws Exception {
            assertThat(stockAfterAClaimBehindACommit(Connection.TRANSACTION_READ_COMMITTED))
                    .isEqualTo(STOCK - 1);
        }

        @Override
        public String waitingClaims() {
            return "SELECT 1 FROM pg_locks WHERE NOT granted";
        }

        /** One statement for these locks would have more than the 65,535 parameters that the driver accepts. */
        @Test
        @Tag("full")
        void groupCanExceedTheLimitOnParameters() throws Exception {
            largeGroupIsChecked(33_000);
        }

        /** A holder with a fence for each lock can take its rows in another order than a group. */
        @Test
        void groupRepeatsAClaimThatLosesADeadlock() throws Exception {
            List<String> names = Cart.names(2);
            try (Cart earlier = new Cart(names);
                    Cart cart = new Cart(names);
                    Connection transaction = source.getConnection()) {
                // The session that looks for the deadlock first is its victim.
                Seller.on(transaction).execute("SET deadlock_timeout = '1min'");
                transaction.setAutoCommit(false);
                earlier.claimIn(transaction, names.get(1));
                DataSource patient =
                        new DriverManagerDataSource(url + "?options=-c%20deadlock_timeout=3s", "postgres", PASSWORD);
                var claim = Background.start(() -> cart.claim(patient));
                Wait.until(
                        "the claim waits",
                        () -> !admin.queryForList(waitingClaims()).isEmpty());
                earlier.claimIn(transaction, names.get(0));
                transaction.commit();
                try (TransactionFence fence = claim.get()) {
                    fence.inTransaction(Seller::sell);
                }
            }
            assertThat(sold(source)).isOne();
        }

        @Test
        void commitThatTheServerRejectsHasAKnownOutcome() {
            admin.execute("CREATE TABLE once (id INT UNIQUE DEFERRABLE INITIALLY DEFERRED)");
            try (TransactionFence fence = first.claim(source)) {
                assertThatThrownBy(() -> fence.inTransaction(
                                connection -> Seller.on(connection).update("INSERT INTO once VALUES (1), (1)")))
                        .isInstanceOf(DataIntegrityViolationException.class)
                        .hasMessageNotContaining("unknown");
            }
        }
    }

    @Nested
    class OnMySql extends MySqlContract {
        OnMySql() {
            super(SqlServers.mysql(PASSWORD, "app"));
        }

        @Test
        @Tag("full")
        void multiPrimaryGroupReplicationIsRefused() {
            admin.execute("INSTALL PLUGIN group_replication SONAME 'group_replication.so'");
            try {
                admin.execute("SET GLOBAL group_replication_group_name = '" + UUID.randomUUID() + "'");
                first.claim(source).close();

                admin.execute("SET GLOBAL group_replication_single_primary_mode = OFF");
                assertThatThrownBy(() -> second.claim(source))
                        .isInstanceOf(LockConfigurationException.class)
                        .hasMessageContaining("single-primary");
                assertThatThrownBy(() -> TransactionFence.requireTable(source))
                        .isInstanceOf(LockConfigurationException.class);
            } finally {
                admin.execute("UNINSTALL PLUGIN group_replication");
            }
        }
    }

    @Nested
    class OnMariaDb extends MySqlContract {
        OnMariaDb() {
            super(SqlServers.mariaDb(PASSWORD, "app"));
        }

        /** In this mode, the server rejects the statement that asks whether a transaction is an XA transaction. */
        @Test
        void preparedXaTransactionKeepsOtherClaimsOutInOracleMode() throws Exception {
            assertPreparedTransactionKeepsClaimsOut(url + "&sessionVariables=sql_mode=ORACLE");
        }
    }

    abstract static class MySqlContract extends Contract {
        private final Xid xid = new MysqlXid(new byte[] {1}, new byte[] {1}, 1);

        MySqlContract(Node server) {
            super(server, "jdbc:mysql://%s/app?sslMode=DISABLED&allowPublicKeyRetrieval=true", "root");
        }

        @Override
        public String waitingClaims() {
            return "SELECT 1 FROM information_schema.processlist WHERE info LIKE 'INSERT INTO holdfast_fence%'";
        }

        /** InnoDB takes the snapshot at the first read of a table, so the claim must not read one. */
        @Test
        void claimAtRepeatableReadSeesTheCommitThatItWaitedFor() throws Exception {
            assertThat(stockAfterAClaimBehindACommit(Connection.TRANSACTION_REPEATABLE_READ))
                    .isEqualTo(STOCK - 1);
        }

        private XAConnection connectXa(String url) throws Exception {
            MysqlXADataSource xa = new MysqlXADataSource();
            xa.setUrl(url);
            return xa.getXAConnection("root", PASSWORD);
        }

        private Connection sellInXa(XAConnection xa) throws Exception {
            Connection connection = xa.getConnection();
            connection.setAutoCommit(false);
            xa.getXAResource().start(xid, XAResource.TMNOFLAGS);
            Seller.sell(connection);
            return connection;
        }

        @Test
        void preparedXaTransactionKeepsOtherClaimsOut() throws Exception {
            assertPreparedTransactionKeepsClaimsOut(url);
        }

        void assertPreparedTransactionKeepsClaimsOut(String url) throws Exception {
            try (TransactionFence fence = first.claim(source)) {
                sellTwice(
                        url,
                        fence,
                        () -> assertThatThrownBy(() -> second.claim(source)).isInstanceOf(LockTimeoutException.class));
            }
        }

        /** Sells in an XA transaction, runs the check while that is prepared, and then sells in a local one. */
        private void sellTwice(String url, TransactionFence fence, Callable<?> whilePrepared) throws Exception {
            XAConnection xa = connectXa(url);
            try {
                fence.verify(sellInXa(xa));
                xa.getXAResource().end(xid, XAResource.TMSUCCESS);
                xa.getXAResource().prepare(xid);
                try {
                    whilePrepared.call();
                } finally {
                    xa.getXAResource().commit(xid, false);
                }
                fence.inTransaction(Seller::sell);
            } finally {
                xa.close();
            }
            assertThat(sold(source)).isEqualTo(2);
        }

        @Test
        void overtakenXaTransactionIsALossAndCannotCommit() throws Exception {
            XAConnection xa = connectXa(url);
            try (TransactionFence fence = first.claim(source)) {
                Connection connection = sellInXa(xa);
                second.claim(source).close();
                assertThatThrownBy(() -> fence.verify(connection)).isInstanceOf(LeaseLostException.class);
                // A transaction manager commits if the application catches the exception.
                assertThatThrownBy(() -> {
                            xa.getXAResource().end(xid, XAResource.TMSUCCESS);
                            xa.getXAResource().commit(xid, true);
                        })
                        .isInstanceOf(XAException.class);
            } finally {
                xa.close();
            }
            assertThat(sold(source)).isZero();
        }

        @Test
        void groupLeavesNoRowWithSafeUpdates() throws Exception {
            try (Cart cart = new Cart(Cart.names(3));
                    Connection connection = source.getConnection()) {
                Seller.on(connection).execute("SET sql_safe_updates = 1");
                cart.claim(new SingleConnectionDataSource(connection, true)).close();
                Seller.on(connection).execute("SET sql_safe_updates = 0");
            }
            assertThat(admin.queryForList("SELECT 1 FROM holdfast_fence")).isEmpty();
        }

        @Test
        void preparedXaTransactionOfAGroupKeepsOutTheClaimOfEachLock() throws Exception {
            try (Cart cart = new Cart(Cart.names(2));
                    TransactionFence fence = cart.claim(source)) {
                sellTwice(url, fence, () -> {
                    for (String name : Cart.names(2)) {
                        try (Cart rival = new Cart(List.of(name))) {
                            assertThatThrownBy(() -> rival.claim(source, Duration.ZERO))
                                    .isInstanceOf(LockTimeoutException.class);
                        }
                    }
                    return true;
                });
            }
        }

        @Test
        void overtakenXaTransactionOfAGroupNamesTheLock() throws Exception {
            XAConnection xa = connectXa(url);
            try (Cart cart = new Cart(List.of("a", "sku", "z"));
                    TransactionFence fence = cart.claim(source)) {
                Connection connection = sellInXa(xa);
                second.claim(source).close();
                assertThatThrownBy(() -> fence.verify(connection))
                        .isInstanceOf(LeaseLostException.class)
                        .hasMessageContaining("sku");
                assertThat(cart.leases).filteredOn(Lease::isHeld).hasSize(2);
            } finally {
                xa.close();
            }
            assertThat(sold(source)).isZero();
        }

        /** A callback can begin a second transaction between the check and the commit. */
        @Test
        void localTransactionDoesNotBlockItsOwnHolder() throws Exception {
            try (TransactionFence fence = first.claim(source);
                    Connection outer = source.getConnection()) {
                outer.setAutoCommit(false);
                fence.verify(outer);
                fence.inTransaction(Seller::sell);
                outer.commit();
            }
            assertThat(sold(source)).isOne();
        }

        @Test
        void failedRollbackCommitsNothingOnAgroal() throws Exception {
            failedRollbackCommitsNothing(JdbcPool.AGROAL);
        }

        /** Connector/J refuses every request, even a rollback, while a streamed result is open. */
        @Tag("full")
        @ParameterizedTest
        @EnumSource(mode = EnumSource.Mode.EXCLUDE, names = "AGROAL")
        void failedRollbackCommitsNothing(JdbcPool kind) throws Exception {
            IOException failure = new IOException("the export fails");
            try (JdbcPool.Open pool = kind.open(url, "root", PASSWORD)) {
                try (TransactionFence fence = first.claim(pool.source())) {
                    assertThatThrownBy(() -> fence.inTransaction(connection -> {
                                Seller.sell(connection);
                                Statement statement = connection.createStatement();
                                statement.setFetchSize(Integer.MIN_VALUE);
                                assertThat(statement
                                                .executeQuery("SELECT * FROM stock")
                                                .next())
                                        .isTrue();
                                throw failure;
                            }))
                            .isSameAs(failure);
                    assertThat(sold(source)).isZero();
                    fence.inTransaction(Seller::sell);
                }
                assertThat(sold(source)).isOne();
                Wait.until("all connections are returned", () -> pool.borrowed().getAsInt() == 0);
                pool.assertConnectionsWork();
            }
        }
    }

    @TestInstance(TestInstance.Lifecycle.PER_CLASS)
    abstract static class Contract implements GroupFenceContract {
        private final Node server;
        private final String urlFormat;
        private final String user;
        final String url;
        final DataSource source;
        final JdbcTemplate admin;
        Seller first;
        Seller second;

        Contract(Node server, String urlFormat, String user) {
            this.server = server;
            this.urlFormat = urlFormat;
            this.user = user;
            url = urlOf(server.published());
            source = new DriverManagerDataSource(url, user, PASSWORD);
            admin = new JdbcTemplate(source);
        }

        private String urlOf(InetSocketAddress address) {
            return urlFormat.replace("%s", LockOptions.show(address));
        }

        @Override
        public DataSource database() {
            return source;
        }

        @AfterAll
        void stop() {
            server.close();
        }

        @BeforeEach
        void acquire() throws InterruptedException {
            Seller.fillStock(source);
            first = new Seller();
            second = new Seller();
        }

        @AfterEach
        void release() {
            first.close();
            second.close();
        }

        /** Returns the stock that a transaction reads after its first statement, a claim, has waited for a sale. */
        int stockAfterAClaimBehindACommit(int isolation) throws Exception {
            try (TransactionFence fence = first.claim(source);
                    Connection sale = source.getConnection();
                    Connection next = source.getConnection()) {
                sale.setAutoCommit(false);
                Seller.sell(sale);
                fence.verify(sale);
                next.setTransactionIsolation(isolation);
                next.setAutoCommit(false);
                var stock = Background.start(() -> {
                    TransactionFence.claimInTransaction(second.locks, second.lease, next, Duration.ofMinutes(1));
                    return Seller.stock(next);
                });
                Wait.until(
                        "the claim waits or has failed",
                        () -> stock.isDone()
                                || !admin.queryForList(waitingClaims()).isEmpty());
                sale.commit();
                return stock.get();
            }
        }

        @Test
        void lostResponseToTheCommitIsAnUnknownOutcome() throws Exception {
            try (Link link = Link.to(server::published)) {
                DataSource linked = new DriverManagerDataSource(urlOf(link.address()), user, PASSWORD);
                try (TransactionFence fence = first.claim(droppingTheReplyToACommit(linked, link))) {
                    var sale = Background.start(() -> {
                        fence.inTransaction(Seller::sell);
                        return null;
                    });
                    Wait.until("the server has committed", () -> sold(source) == 1);
                    link.mend();
                    assertThatThrownBy(sale::get)
                            .cause()
                            .hasMessageContaining("outcome is unknown")
                            .isInstanceOfSatisfying(
                                    UncategorizedSQLException.class,
                                    // Retry policies also match the types of an exception's causes.
                                    unknown -> assertThat((Throwable) unknown.getSQLException())
                                            .isExactlyInstanceOf(SQLException.class)
                                            .hasNoCause()
                                            .hasFieldOrPropertyWithValue("SQLState", "08007"));
                }
            }
        }

        private static DataSource droppingTheReplyToACommit(DataSource source, Link link) {
            return new DelegatingDataSource(source) {
                @Override
                public Connection getConnection() throws SQLException {
                    return Seller.beforeCommit(super.getConnection(), link::dropNextReply);
                }
            };
        }

        /** Without auto-commit, Tomcat JDBC keeps the snapshot of a borrower that has only read. */
        @Test
        void workBehindALazyProxySeesThePreviousHoldersCommit() throws Exception {
            try (JdbcPool.Open open = JdbcPool.TOMCAT.open(url, user, PASSWORD)) {
                var pool = (org.apache.tomcat.jdbc.pool.DataSource) open.source();
                pool.setDefaultAutoCommit(false);
                pool.setDefaultTransactionIsolation(Connection.TRANSACTION_REPEATABLE_READ);
                Connection reader = pool.getConnection();
                assertThat(Seller.stock(reader)).isEqualTo(STOCK);
                try (TransactionFence fence = first.claim(source)) {
                    fence.inTransaction(Seller::sell);
                }

                try (TransactionFence fence = second.claim(new LazyConnectionDataSourceProxy(pool))) {
                    reader.close();
                    for (int i = 0; i < pool.getSize(); i++) {
                        fence.inTransaction(connection ->
                                assertThat(Seller.stock(connection)).isEqualTo(STOCK - 1));
                    }
                }
            }
        }

        @Test
        void workDoesNotRunIfTheLeaseIsLostDuringTheWaitForAConnection() throws Exception {
            DelegatingDataSource pool = new DelegatingDataSource(source);
            try (TransactionFence fence = first.claim(new LazyConnectionDataSourceProxy(pool))) {
                pool.setTargetDataSource(new DelegatingDataSource(source) {
                    @Override
                    public Connection getConnection() throws SQLException {
                        first.lease.reportLoss("a test");
                        return super.getConnection();
                    }
                });
                assertThatThrownBy(() -> fence.inTransaction(connection -> fail("The work ran")))
                        .isInstanceOf(LeaseLostException.class);
            }
        }
    }
}
