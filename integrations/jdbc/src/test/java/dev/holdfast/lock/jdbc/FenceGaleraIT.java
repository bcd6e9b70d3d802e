package dev.holdfast.lock.jdbc;

import static dev.holdfast.lock.jdbc.Seller.STOCK;
import static dev.holdfast.lock.jdbc.Seller.sold;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.lock.LeaseLostException;
import dev.holdfast.lock.LockConfigurationException;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.testing.Background;
import dev.holdfast.lock.testing.GaleraCluster;
import dev.holdfast.lock.testing.LoggedWarnings;
import dev.holdfast.lock.testing.Wait;
import java.sql.Connection;
import java.sql.SQLException;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;
import javax.sql.DataSource;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.dao.ConcurrencyFailureException;
import org.springframework.dao.QueryTimeoutException;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.DelegatingDataSource;
import org.springframework.jdbc.datasource.DriverManagerDataSource;
import org.springframework.jdbc.datasource.SingleConnectionDataSource;

/** Tests holders on different Galera nodes, with the least privileges that the manual lists. */
@Tag("full")
class FenceGaleraIT implements GroupFenceContract {
    private static final String PASSWORD = "s3cret";
    private static final String SYNCHRONIZED = "&sessionVariables=wsrep_sync_wait=7";

    private static GaleraCluster cluster;

    private Seller first;
    private Seller second;

    @BeforeAll
    static void startCluster() throws Exception {
        cluster = GaleraCluster.start(PASSWORD, "app");
        Seller.fillStock(admin(0));
        JdbcTemplate admin = new JdbcTemplate(admin(0));
        admin.execute("CREATE USER least IDENTIFIED BY '" + PASSWORD + "'");
        admin.execute("GRANT SELECT, INSERT, UPDATE, DELETE ON app.* TO least");
    }

    @AfterAll
    static void stopCluster() {
        if (cluster != null) {
            cluster.close();
        }
    }

    @BeforeEach
    void acquire() throws InterruptedException {
        Seller.fillStock(admin(0));
        assertSoldOnAllNodes(0);
        first = new Seller();
        second = new Seller();
    }

    @AfterEach
    void release() {
        first.close();
        second.close();
    }

    private static DataSource source(int node, String user, String parameters) {
        String address = LockOptions.show(cluster.nodes().get(node).published());
        return new DriverManagerDataSource(
                "jdbc:mysql://" + address + "/app?sslMode=DISABLED" + parameters, user, PASSWORD);
    }

    private static DataSource admin(int node) {
        return source(node, "root", SYNCHRONIZED);
    }

    private static DataSource node(int node) {
        return source(node, "least", "");
    }

    @Override
    public DataSource database() {
        return node(0);
    }

    @Override
    public String waitingClaims() {
        return "SELECT 1 FROM information_schema.processlist WHERE info LIKE 'INSERT INTO holdfast_fence%'";
    }

    private static void assertSoldOnAllNodes(int units) {
        assertThat(IntStream.range(0, 3).map(node -> sold(admin(node)))).containsOnly(units);
    }

    /** Keeps a node from applying and committing transactions until the returned connection is closed. */
    private static Connection stall(int node) throws SQLException {
        Connection connection = admin(node).getConnection();
        Seller.on(connection).execute("FLUSH TABLES WITH READ LOCK");
        return connection;
    }

    private static void awaitStatement(int node, String start, Future<?> unlessDone) throws Exception {
        JdbcTemplate jdbc = new JdbcTemplate(source(node, "root", ""));
        Wait.until(
                "the statement waits",
                () -> unlessDone.isDone()
                        || !jdbc.queryForList(
                                        "SELECT 1 FROM information_schema.processlist WHERE info LIKE ?", start + "%")
                                .isEmpty());
    }

    @Test
    void holdersOnDifferentNodesTakeTurns() {
        try (LoggedWarnings warnings = new LoggedWarnings(TransactionFence.class)) {
            TransactionFence.requireTable(node(0));
            try (TransactionFence fence = first.claim(node(0))) {
                fence.inTransaction(Seller::sell);
                fence.inTransaction(Seller::sell);
            }
            try (TransactionFence fence = second.claim(node(1))) {
                fence.inTransaction(Seller::sell);
            }
            assertThat(warnings.messages()).isEmpty();
        }
        assertSoldOnAllNodes(3);
        assertThat(new JdbcTemplate(admin(0)).queryForList("SELECT * FROM holdfast_fence"))
                .isEmpty();
    }

    /** A row lock does not make a claim on another node wait. */
    @ParameterizedTest
    @ValueSource(strings = {"sku", "a,sku,z"})
    void claimBetweenTheCheckAndTheCommitRejectsTheCommit(String names) throws Exception {
        CompletableFuture<Void> checked = new CompletableFuture<>();
        CompletableFuture<Void> claimed = new CompletableFuture<>();
        DataSource pausing = new DelegatingDataSource(node(0)) {
            @Override
            public Connection getConnection() throws SQLException {
                return Seller.beforeCommit(super.getConnection(), () -> {
                    checked.complete(null);
                    claimed.join();
                });
            }
        };
        try (Cart cart = new Cart(List.of(names.split(",")));
                TransactionFence overtaken = cart.claim(pausing)) {
            // The holders write different rows, so that Galera sees no conflict of its own.
            var order = Background.start(() -> {
                overtaken.inTransaction(connection -> Seller.on(connection).update("INSERT INTO stock VALUES (2, 0)"));
                return null;
            });
            CompletableFuture.anyOf(checked, order).join();
            try (TransactionFence fence = second.claim(node(1))) {
                claimed.complete(null);
                assertThatThrownBy(order::get)
                        .cause()
                        .hasMessageContaining("sku")
                        .isInstanceOfSatisfying(
                                LeaseLostException.class,
                                loss -> assertThat(loss.isRolledBack()).isTrue());
                fence.inTransaction(Seller::sell);
            } finally {
                claimed.complete(null);
            }
        }
        assertSoldOnAllNodes(1);
    }

    /** The first node has not applied the second claim, so its check passes, and only certification can find the overlap. */
    @ParameterizedTest
    @ValueSource(strings = {"sku", "a,sku,z"})
    void holderOnALaggingNodeCannotCommitAfterAnotherClaim(String names) throws Exception {
        JdbcTemplate other = new JdbcTemplate(admin(2));
        other.update("INSERT INTO stock VALUES (2, 0)");
        assertSoldOnAllNodes(0);
        try (Cart cart = new Cart(List.of(names.split(",")));
                TransactionFence overtaken = cart.claim(node(0));
                Connection blocker = admin(0).getConnection()) {
            // Replication does not abort a session that is not replicated itself, and waits for its row.
            Seller.on(blocker).execute("SET wsrep_on = OFF");
            blocker.setAutoCommit(false);
            Seller.on(blocker).execute("SELECT * FROM stock WHERE id = 2 FOR UPDATE");
            other.update("UPDATE stock SET units = 1 WHERE id = 2");
            try (TransactionFence fence = second.claim(node(1))) {
                String sent = cluster.status(cluster.nodes().get(0), "wsrep_replicated");
                var sale = Background.start(() -> {
                    overtaken.inTransaction(Seller::sell);
                    return null;
                });
                Wait.until(
                        "the sale is sent to the cluster",
                        () -> !cluster.status(cluster.nodes().get(0), "wsrep_replicated")
                                .equals(sent));
                assertThat(sale).isNotDone();
                blocker.rollback();
                assertThatThrownBy(sale::get).cause().isInstanceOf(LeaseLostException.class);
                fence.inTransaction(Seller::sell);
            }
        }
        assertSoldOnAllNodes(1);
    }

    @Test
    void claimBeforeTheCheckRejectsTheTransaction() {
        try (TransactionFence overtaken = first.claim(node(0))) {
            assertThatThrownBy(() -> overtaken.inTransaction(connection -> {
                        Seller.sell(connection);
                        try (TransactionFence fence = second.claim(node(1))) {
                            fence.inTransaction(Seller::sell);
                        }
                    }))
                    .isInstanceOf(LeaseLostException.class);
        }
        assertSoldOnAllNodes(1);
    }

    @Test
    void holderOnALaggingNodeSeesThePreviousSale() throws Exception {
        Future<?> sale;
        try (TransactionFence previous = first.claim(node(0))) {
            try (Connection stalled = stall(1)) {
                previous.inTransaction(Seller::sell);
                assertThat(sold(node(1))).isZero();
                sale = Background.start(() -> {
                    try (TransactionFence fence = second.claim(node(1), Duration.ofMinutes(1))) {
                        fence.inTransaction(Seller::sell);
                    }
                    return null;
                });
                awaitStatement(1, "INSERT INTO holdfast_fence", sale);
            }
            sale.get();
        }
        assertSoldOnAllNodes(2);
    }

    /** A load balancer can send the claim to one node, and the transaction to another that lacks the previous sale. */
    @Test
    void transactionOnAnotherNodeThanItsClaimIsRefused() throws Exception {
        DelegatingDataSource balancer = new DelegatingDataSource(node(0));
        try (Connection stalled = stall(1)) {
            try (TransactionFence previous = first.claim(node(0))) {
                previous.inTransaction(Seller::sell);
            }
            try (TransactionFence fence = second.claim(balancer)) {
                balancer.setTargetDataSource(node(1));
                assertThatThrownBy(() -> fence.inTransaction(connection -> {
                            int stale = Seller.stock(connection);
                            assertThat(stale).isEqualTo(STOCK);
                            stalled.close();
                            assertSoldOnAllNodes(1);
                            Seller.setStock(connection, stale - 2);
                        }))
                        .isInstanceOf(LockConfigurationException.class)
                        .hasMessageContaining("wsrep_sync_wait=7");
            }
        }
        assertSoldOnAllNodes(1);
    }

    @Test
    void synchronizedTransactionMayUseAnotherNodeThanItsClaim() throws Exception {
        DelegatingDataSource balancer = new DelegatingDataSource(node(0));
        try (Connection lagging = source(1, "least", SYNCHRONIZED).getConnection();
                Connection stalled = stall(1)) {
            try (TransactionFence previous = first.claim(node(0))) {
                previous.inTransaction(Seller::sell);
            }
            try (TransactionFence fence = second.claim(balancer)) {
                balancer.setTargetDataSource(new SingleConnectionDataSource(lagging, true));
                var sale = Background.start(() -> {
                    fence.inTransaction(Seller::sell);
                    return null;
                });
                awaitStatement(1, "SELECT units", sale);
                stalled.close();
                sale.get();
            }
        }
        assertSoldOnAllNodes(2);
    }

    /** A callback can begin a second transaction between the check and the commit. */
    @Test
    void transactionInsideACommitFailsButIsNoLoss() throws Exception {
        try (TransactionFence fence = first.claim(node(0));
                Connection outer = node(0).getConnection()) {
            outer.setAutoCommit(false);
            fence.verify(outer);
            assertThatThrownBy(() -> fence.inTransaction(Seller::sell))
                    .isInstanceOf(QueryTimeoutException.class)
                    .cause()
                    .hasNoSuppressedExceptions();
            outer.commit();
            fence.inTransaction(Seller::sell);
        }
        assertSoldOnAllNodes(1);
    }

    @ParameterizedTest
    @ValueSource(strings = {"sku;sku;sku", "a,sku,z;z,sku,a;sku"})
    void racingHoldersLoseNoSale(String namesOfEachNode) {
        String[] names = namesOfEachNode.split(";", -1);
        AtomicInteger sales = new AtomicInteger();
        IntStream.range(0, 3)
                .mapToObj(node -> Background.start(() -> {
                    for (int i = 0; i < 100; i++) {
                        try (Cart cart = new Cart(List.of(names[node].split(",")));
                                TransactionFence fence = cart.claim(node(node))) {
                            fence.inTransaction(Seller::sell);
                            sales.incrementAndGet();
                        } catch (LeaseLostException | ConcurrencyFailureException overlap) {
                            // The transaction has rolled back.
                        }
                    }
                    return null;
                }))
                .toList()
                .forEach(CompletableFuture::join);
        assertThat(sales).hasPositiveValue();
        assertSoldOnAllNodes(sales.get());
    }
}
