package dev.holdfast.lock.bench;

import com.zaxxer.hikari.HikariDataSource;
import dev.holdfast.lock.LeaseGroup;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.LockProviders;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.jdbc.TransactionFence;
import dev.holdfast.lock.jdbc.internal.GroupFences;
import dev.holdfast.lock.tck.nodes.Node;
import dev.holdfast.lock.testing.Background;
import dev.holdfast.lock.testing.Wait;
import java.sql.Connection;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.logging.LogManager;
import java.util.stream.IntStream;
import javax.sql.DataSource;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.SingleConnectionDataSource;

/** Measures the throughput of 10 ms transactions under Redis locks, without and with a {@link TransactionFence}. */
public final class FenceCost {
    private static final int SELLERS = 6;
    private static final int ROUNDS = 5;
    private static final Duration RUN = Duration.ofSeconds(2);
    private static final Duration WARM_UP = Duration.ofSeconds(4);
    private static final Duration WORK = Duration.ofMillis(10);
    private static final Duration WAIT = Duration.ofMinutes(1);

    private final LockClient locks;
    private final DataSource pool;
    private final JdbcTemplate jdbc;

    private FenceCost(LockClient locks, DataSource pool) {
        this.locks = locks;
        this.pool = pool;
        jdbc = new JdbcTemplate(pool);
        TransactionFence.createTable(pool);
        jdbc.execute("CREATE TABLE item (id INT PRIMARY KEY, sold INT)");
        for (int id = 0; id < SELLERS; id++) {
            jdbc.update("INSERT INTO item VALUES (?, 0)", id);
        }
    }

    /** Starts the servers and prints a Markdown table. Fails if a sale is lost. */
    public static void main(String[] args) throws Exception {
        LogManager.getLogManager().reset();
        try (Node redis = RedisSuite.node();
                Node postgres = new PostgresSuite().nodes().get(0);
                Node mysql = new MySqlSuite().nodes().get(0)) {
            Node.start(List.of(redis, postgres, mysql));
            try (LockClient locks = LockProviders.open("redis://" + LockOptions.show(redis.address()))) {
                System.out.println(
                        "| Database | Locks | Locks per sale | Unfenced, sales/s | Fenced, sales/s | Fenced share |");
                System.out.println("|---|---|---|---|---|---|");
                measure(
                        locks,
                        "PostgreSQL",
                        "jdbc:postgresql://" + LockOptions.show(postgres.address()) + "/postgres?user=postgres");
                measure(
                        locks,
                        "MySQL",
                        "jdbc:mysql://" + LockOptions.show(mysql.address())
                                + "/bench?user=root&allowPublicKeyRetrieval=true");
            }
        }
    }

    private static void measure(LockClient locks, String database, String url) throws Exception {
        try (HikariDataSource pool = new HikariDataSource()) {
            pool.setJdbcUrl(url + "&password=bench");
            FenceCost cost = new FenceCost(locks, pool);
            // Without the 10 ms of work, the warm-up makes enough calls for the JIT compiler.
            for (int names : List.of(1, 5)) {
                cost.salesPerSecond(SELLERS, names, false, Duration.ZERO, WARM_UP);
                cost.salesPerSecond(SELLERS, names, true, Duration.ZERO, WARM_UP);
            }
            cost.printRow(database, SELLERS, 1);
            cost.printRow(database, 1, 1);
            cost.printRow(database, SELLERS, 5);
            cost.printRow(database, SELLERS, 20);
        }
    }

    private void printRow(String database, int items, int names) throws Exception {
        double[] unfenced = new double[ROUNDS];
        double[] fenced = new double[ROUNDS];
        for (int round = 0; round < ROUNDS; round++) {
            unfenced[round] = salesPerSecond(items, names, false, WORK, RUN);
            fenced[round] = salesPerSecond(items, names, true, WORK, RUN);
        }
        Arrays.sort(unfenced);
        Arrays.sort(fenced);
        System.out.printf(
                Locale.ROOT,
                "| %s | %d | %d | %s | %s | %.0f%% |%n",
                database,
                items * names,
                names,
                cell(unfenced),
                cell(fenced),
                100 * fenced[ROUNDS / 2] / unfenced[ROUNDS / 2]);
    }

    private static String cell(double[] sorted) {
        return String.format(Locale.ROOT, "%.0f [%.0f-%.0f]", sorted[ROUNDS / 2], sorted[0], sorted[ROUNDS - 1]);
    }

    private double salesPerSecond(int items, int names, boolean fenced, Duration work, Duration length)
            throws Exception {
        jdbc.update("UPDATE item SET sold = 0");
        long start = System.nanoTime();
        List<CompletableFuture<Integer>> sellers = new ArrayList<>();
        for (int seller = 0; seller < SELLERS; seller++) {
            int item = seller % items;
            sellers.add(Background.start(() -> {
                int sales = 0;
                while (System.nanoTime() - start < length.toNanos()) {
                    sell(item, names, fenced, work);
                    sales++;
                }
                return sales;
            }));
        }
        int sales = sellers.stream().mapToInt(CompletableFuture::join).sum();
        double seconds = (System.nanoTime() - start) / 1e9;
        Integer stored = jdbc.queryForObject("SELECT SUM(sold) FROM item", Integer.class);
        if (!Objects.equals(stored, sales)) {
            throw new IllegalStateException("The database has " + stored + " of " + sales + " sales");
        }
        return sales / seconds;
    }

    /** Sells under one lock, or under a cart's locks with one fence, as an annotated method does. */
    private void sell(int item, int names, boolean fenced, Duration work) throws Exception {
        List<LockRequest> cart = IntStream.range(0, names)
                .mapToObj(name -> LockRequest.of("item:" + item + ":" + name).waitUpTo(WAIT))
                .toList();
        try (LeaseGroup group = locks.acquireAll(cart);
                TransactionFence fence = fenced ? GroupFences.claim(locks, group.leases(), pool, WAIT) : null;
                Connection connection = pool.getConnection()) {
            connection.setAutoCommit(false);
            JdbcTemplate transaction = new JdbcTemplate(new SingleConnectionDataSource(connection, true));
            int sold = Objects.requireNonNull(
                    transaction.queryForObject("SELECT sold FROM item WHERE id = ?", Integer.class, item));
            Wait.pass(work);
            transaction.update("UPDATE item SET sold = ? WHERE id = ?", sold + 1, item);
            if (fence != null) {
                fence.commit(connection);
            } else {
                connection.commit();
            }
        }
    }
}
