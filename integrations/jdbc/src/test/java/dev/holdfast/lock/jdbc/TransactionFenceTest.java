package dev.holdfast.lock.jdbc;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatCode;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.fail;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LeaseLoss;
import dev.holdfast.lock.LeaseLostException;
import dev.holdfast.lock.LeaseState;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockEvent;
import dev.holdfast.lock.LockListener;
import dev.holdfast.lock.LockProviders;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.testing.LoggedWarnings;
import dev.holdfast.lock.testing.Wait;
import java.io.IOException;
import java.lang.reflect.Proxy;
import java.nio.charset.StandardCharsets;
import java.sql.Connection;
import java.sql.SQLException;
import java.sql.Statement;
import java.time.Duration;
import java.util.List;
import java.util.Queue;
import java.util.UUID;
import java.util.concurrent.ConcurrentLinkedQueue;
import javax.sql.DataSource;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.core.io.ClassPathResource;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.DataSourceTransactionManager;
import org.springframework.jdbc.datasource.DelegatingDataSource;
import org.springframework.jdbc.datasource.DriverManagerDataSource;
import org.springframework.jdbc.datasource.TransactionAwareDataSourceProxy;
import org.springframework.transaction.support.TransactionTemplate;

/** Tests the fence with plain JDBC. The starter's tests cover the other databases and the isolation levels. */
class TransactionFenceTest {
    private static final Duration WAIT = Duration.ofSeconds(10);
    private static final LockRequest SKU = LockRequest.of("sku:42").lease(Duration.ofHours(1));

    private final DataSource source =
            new DriverManagerDataSource("jdbc:h2:mem:" + UUID.randomUUID() + ";DB_CLOSE_DELAY=-1");
    private final JdbcTemplate jdbc = new JdbcTemplate(source);
    private final LockClient locks = LockProviders.open("memory://" + UUID.randomUUID());

    private Connection transaction;
    private Lease lease;

    @BeforeEach
    void open() throws Exception {
        TransactionFence.createTable(source);
        jdbc.execute("CREATE TABLE sale (id INT)");
        transaction = source.getConnection();
        transaction.setAutoCommit(false);
        lease = locks.acquire(SKU);
    }

    @AfterEach
    void close() throws SQLException {
        transaction.close();
        lease.close();
        locks.close();
    }

    private TransactionFence claim() {
        return TransactionFence.claim(locks, lease, source, WAIT);
    }

    private void sell(TransactionFence fence) throws SQLException {
        insert(transaction);
        fence.commit(transaction);
    }

    private static void insert(Connection connection) throws SQLException {
        try (Statement statement = connection.createStatement()) {
            statement.execute("INSERT INTO sale VALUES (1)");
        }
    }

    private void claimOnAnotherServer(String namespace) throws InterruptedException {
        try (LockClient other = LockProviders.open("memory://" + UUID.randomUUID() + "?namespace=" + namespace)) {
            other.run(
                    SKU,
                    held -> TransactionFence.claim(other, held, source, WAIT).close());
        }
    }

    private int rows(String table) {
        return jdbc.queryForList("SELECT * FROM " + table).size();
    }

    @Test
    void rejectionRollsBackAndReportsEarlierCommits() throws Exception {
        try (TransactionFence fence = claim()) {
            claimOnAnotherServer("unrelated");
            sell(fence);
            claimOnAnotherServer("holdfast");
            assertThatThrownBy(() -> sell(fence))
                    .isInstanceOfSatisfying(
                            LeaseLostException.class,
                            loss -> assertThat(loss.isRolledBack()).isFalse());
        }
        transaction.commit();
        assertThat(rows("sale")).isEqualTo(1);
    }

    /** A late claim of an earlier holder rejects a holder that the server still knows. */
    @Test
    void rejectionIsALossAndFreesTheLock() throws Exception {
        lease.close();
        Queue<LeaseLoss> losses = new ConcurrentLinkedQueue<>();
        LockListener listener = new LockListener() {
            @Override
            public void lost(LockEvent event, LeaseLoss loss) {
                losses.add(loss);
            }
        };
        try (var registration = locks.addListener(listener);
                LoggedWarnings warnings = new LoggedWarnings(Lease.class)) {
            lease = locks.acquire(SKU);
            TransactionFence fence = claim();
            claimOnAnotherServer("holdfast");
            assertThatThrownBy(() -> sell(fence)).isInstanceOf(LeaseLostException.class);
            assertThat(lease.state()).isEqualTo(LeaseState.LOST);
            Wait.until(
                    "the loss is logged", () -> warnings.messages().toString().contains("has claimed the fence"));
            Wait.until("the listener is called", () -> !losses.isEmpty());
            Wait.until("the lock is free", () -> locks.heldLocks().orElseThrow().isEmpty());
            assertThat(losses).extracting(LeaseLoss::cause).containsExactly(LeaseLoss.Cause.REVOKED);
        }
    }

    /** At REPEATABLE READ, the locking read itself fails. */
    @ParameterizedTest
    @ValueSource(ints = {Connection.TRANSACTION_READ_COMMITTED, Connection.TRANSACTION_REPEATABLE_READ})
    void rejectionRollsBackAConnectionThatIsEnlistedInJta(int isolation) throws Exception {
        transaction.setTransactionIsolation(isolation);
        try (TransactionFence fence = claim();
                Statement statement = transaction.createStatement()) {
            statement.execute("SELECT * FROM holdfast_fence");
            statement.execute("INSERT INTO sale VALUES (1)");
            claimOnAnotherServer("holdfast");
            assertThatThrownBy(() -> fence.verify(refusingRollback(transaction)))
                    .isInstanceOf(LeaseLostException.class);
            assertThat(lease.state()).isEqualTo(LeaseState.LOST);
        }
        // A transaction manager commits if the application catches the exception.
        transaction.commit();
        assertThat(rows("sale")).isZero();
    }

    private static Connection refusingRollback(Connection connection) {
        return (Connection) Proxy.newProxyInstance(
                Connection.class.getClassLoader(), new Class<?>[] {Connection.class}, (proxy, method, arguments) -> {
                    if (method.getName().equals("rollback")) {
                        throw new SQLException("The connection is enlisted in a transaction");
                    }
                    return method.invoke(connection, arguments);
                });
    }

    @Test
    void releasedLeaseCannotReportALoss() throws Exception {
        LockRequest owned = LockRequest.of("owned").owner(this);
        try (Lease outer = locks.acquire(owned)) {
            Lease inner = locks.acquire(owned);
            inner.close();
            inner.reportLoss("too late");
            assertThat(outer.isHeld()).isTrue();
        }
    }

    @Test
    void neitherReentryNorARetryClaimsAgain() throws Exception {
        lease.close();
        lease = locks.acquire(SKU.reentrant());
        TransactionFence stale = claim();
        claimOnAnotherServer("holdfast");
        System.gc();
        try (Lease inner = locks.acquire(SKU.reentrant())) {
            assertThatThrownBy(() -> TransactionFence.claimInTransaction(locks, inner, transaction, WAIT))
                    .hasMessageContaining("already claimed");
        }
        stale.close();
        assertThatThrownBy(this::claim).hasMessageContaining("already claimed");
        assertThat(rows("holdfast_fence")).isZero();
    }

    @Test
    void leaseThatEndsDuringTheWaitForAConnectionDoesNotClaim() {
        DataSource slow = new DelegatingDataSource(source) {
            @Override
            public Connection getConnection() throws SQLException {
                lease.close();
                return super.getConnection();
            }
        };
        assertThatThrownBy(() -> TransactionFence.claim(locks, lease, slow, WAIT))
                .isInstanceOf(LeaseLostException.class);
        assertThat(rows("holdfast_fence")).isZero();
    }

    @Test
    void claimNeverCommitsTheCallersTransaction() {
        new TransactionTemplate(new DataSourceTransactionManager(source)).executeWithoutResult(status -> {
            jdbc.update("INSERT INTO sale VALUES (1)");
            TransactionFence.claim(locks, lease, new TransactionAwareDataSourceProxy(source), WAIT)
                    .close();
            status.setRollbackOnly();
        });
        assertThat(rows("sale")).isZero();
    }

    @Test
    void workCommitsWithoutTheCallersTransaction() {
        new TransactionTemplate(new DataSourceTransactionManager(source)).executeWithoutResult(status -> {
            jdbc.update("INSERT INTO sale VALUES (2)");
            try (TransactionFence fence =
                    TransactionFence.claim(locks, lease, new TransactionAwareDataSourceProxy(source), WAIT)) {
                assertThatCode(() -> fence.inTransaction(TransactionFenceTest::insert))
                        .doesNotThrowAnyException();
            }
            status.setRollbackOnly();
        });
        assertThat(jdbc.queryForList("SELECT id FROM sale", Integer.class)).containsExactly(1);
    }

    @Test
    void connectionThatBreaksAfterTheCommitFailsNoWork() throws Exception {
        DataSource breaking = new DelegatingDataSource(source) {
            @Override
            public Connection getConnection() throws SQLException {
                return closingAfterCommit(super.getConnection());
            }
        };
        try (LoggedWarnings warnings = new LoggedWarnings(TransactionFence.class);
                TransactionFence fence = TransactionFence.claim(locks, lease, breaking, WAIT)) {
            fence.inTransaction(TransactionFenceTest::insert);
            assertThat(warnings.messages()).singleElement().asString().contains("Could not reset the connection");
        }
        assertThat(rows("sale")).isOne();
    }

    private static Connection closingAfterCommit(Connection connection) {
        return (Connection) Proxy.newProxyInstance(
                Connection.class.getClassLoader(), new Class<?>[] {Connection.class}, (proxy, method, arguments) -> {
                    Object result = method.invoke(connection, arguments);
                    if (method.getName().equals("commit")) {
                        connection.close();
                    }
                    return result;
                });
    }

    @Test
    void workReturnsItsResultOnlyAfterTheCommit() {
        try (TransactionFence fence = claim()) {
            String insert = "INSERT INTO sale VALUES (1)";
            int inserted =
                    fence.callInTransaction(connection -> Seller.on(connection).update(insert));
            assertThat(inserted).isOne();
            assertThatThrownBy(() -> fence.callInTransaction(connection -> {
                        claimOnAnotherServer("holdfast");
                        return Seller.on(connection).update(insert);
                    }))
                    .isInstanceOf(LeaseLostException.class);
        }
        assertThat(rows("sale")).isOne();
    }

    @Test
    void closedFenceStartsNoWork() {
        TransactionFence fence = claim();
        fence.close();
        assertThatThrownBy(() -> fence.inTransaction(connection -> fail("The work ran")))
                .isInstanceOf(IllegalStateException.class)
                .hasMessageContaining("closed");
    }

    @Test
    void nestedTransactionIsRefused() throws Exception {
        try (TransactionFence fence = claim()) {
            assertThatThrownBy(() -> fence.inTransaction(outer -> fence.inTransaction(TransactionFenceTest::insert)))
                    .isInstanceOf(IllegalStateException.class)
                    .hasMessageContaining("Pass the connection");
            fence.inTransaction(TransactionFenceTest::insert);
        }
        assertThat(rows("sale")).isOne();
    }

    @Test
    void claimInsideATransactionBeginsNoOther() {
        TransactionFence fence = TransactionFence.claimInTransaction(locks, lease, transaction, WAIT);
        assertThatThrownBy(() -> fence.inTransaction(TransactionFenceTest::insert))
                .isInstanceOf(IllegalStateException.class)
                .hasMessageContaining("claimInTransaction");
    }

    @Test
    void waitLimitDoesNotStayOnTheConnection() throws SQLException {
        sell(TransactionFence.claimInTransaction(locks, lease, transaction, Duration.ofSeconds(Long.MAX_VALUE)));
        try (Statement statement = transaction.createStatement()) {
            assertThat(statement.getQueryTimeout()).isZero();
        }
    }

    @Test
    void refusesUsesThatItCannotProtect() throws Exception {
        for (LockRequest request :
                List.of(LockRequest.of("a").shared(), LockRequest.of("b").permits(2))) {
            assertThatThrownBy(() -> locks.run(request, held -> TransactionFence.claim(locks, held, source, WAIT)))
                    .hasMessageContaining("admits one holder");
        }
        TransactionFence fence = claim();
        try (Connection automatic = source.getConnection()) {
            assertThatThrownBy(() -> fence.commit(automatic)).hasMessageContaining("auto-commit");
        }
        fence.close();
        assertThatThrownBy(() -> sell(fence)).hasMessageContaining("closed");
    }

    /** Versions that disagree on the key would not fence each other. */
    @Test
    void storedLayout() throws IOException {
        try (TransactionFence fence = claim()) {
            assertThat(jdbc.queryForObject("SELECT lock_key FROM holdfast_fence", String.class))
                    .isEqualTo("36fbace98bceb2af7f9aa6ed84ce20d2413cfc46fd98dadea89692f16eebcefa");
            assertThat(jdbc.queryForObject("SELECT claim_id FROM holdfast_fence", String.class))
                    .isEqualTo(lease.id());
        }
        assertThat(rows("holdfast_fence")).isZero();
        assertThat(new ClassPathResource("dev/holdfast/lock/jdbc/R__holdfast_fence.sql")
                        .getContentAsString(StandardCharsets.UTF_8))
                .isEqualToIgnoringWhitespace(FenceTable.DDL + ";");
    }
}
