package dev.holdfast.examples;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LeaseLostException;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockProviders;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.jdbc.TransactionFence;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.Objects;
import java.util.UUID;
import java.util.logging.Level;
import java.util.logging.Logger;
import org.h2.jdbcx.JdbcDataSource;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.SingleConnectionDataSource;

/**
 * Shows a fenced transaction. Seller A reads the stock under the lock; the server loses that lock, as in a failover;
 * seller B sells; then A writes. Without the fence B's sale is lost. With it A's transaction rolls back.
 */
public final class FencedSale {
    private static final Logger LIBRARY_LOGGER = Logger.getLogger("dev.holdfast.lock");
    private static final LockRequest CHAIR = LockRequest.of("chair").lease(Duration.ofMinutes(10));
    private static final String SET_STOCK = "UPDATE chair SET stock = ?";
    private static final int STOCK = 10;
    private static final int BY_A = 1;
    private static final int BY_B = 3;

    private final JdbcDataSource database = new JdbcDataSource();
    private final JdbcTemplate jdbc = new JdbcTemplate(database);
    private final boolean fenced;

    private FencedSale(boolean fenced) {
        this.fenced = fenced;
        database.setURL("jdbc:h2:mem:" + UUID.randomUUID() + ";DB_CLOSE_DELAY=-1");
        jdbc.execute("CREATE TABLE chair (stock INT)");
        jdbc.update("INSERT INTO chair VALUES (?)", STOCK);
        TransactionFence.createTable(database);
    }

    /** Runs the scenario without and with the fence, on an embedded database and the memory backend. */
    public static void main(String[] arguments) throws Exception {
        // Seller A loses its lease on purpose, so the warnings about that would only obscure the output.
        LIBRARY_LOGGER.setLevel(Level.SEVERE);
        PrintStream out = new PrintStream(System.out, true, StandardCharsets.UTF_8);
        out.printf("%d in stock; A sells %d, the server loses A's lock, B sells %d meanwhile.%n", STOCK, BY_A, BY_B);
        out.println("without the fence: " + run(false));
        out.println("with the fence:    " + run(true));
    }

    /** Runs the scenario once, and describes the outcome. */
    static String run(boolean fenced) throws Exception {
        FencedSale shop = new FencedSale(fenced);
        String outcome = "A commits";
        try (LockClient a = LockProviders.open("memory://fenced-sale");
                LockClient b = LockProviders.open("memory://fenced-sale")) {
            shop.sell(a, BY_A, leaseOfA -> {
                b.revoke(leaseOfA.name(), leaseOfA.id());
                shop.sell(b, BY_B, leaseOfB -> {});
            });
        } catch (LeaseLostException rejected) {
            outcome = "A rolls back";
        }
        int stock = stock(shop.jdbc);
        return outcome + "; stock " + stock + (stock == STOCK - BY_B ? ", B's sale stands" : ", B's sale is LOST");
    }

    private void sell(LockClient locks, int quantity, LockClient.Body<Exception> afterRead) throws Exception {
        try (Lease lease = locks.acquire(CHAIR)) {
            if (fenced) {
                try (TransactionFence fence = TransactionFence.claim(locks, lease, database, Duration.ofSeconds(10))) {
                    fence.inTransaction(connection -> {
                        JdbcTemplate transaction = new JdbcTemplate(new SingleConnectionDataSource(connection, true));
                        int stock = stock(transaction);
                        afterRead.run(lease);
                        transaction.update(SET_STOCK, stock - quantity);
                    });
                }
            } else {
                int stock = stock(jdbc);
                afterRead.run(lease);
                lease.ensureHeld(); // Passes, because no renewal has revealed the loss yet.
                jdbc.update(SET_STOCK, stock - quantity);
            }
        }
    }

    private static int stock(JdbcTemplate jdbc) {
        return Objects.requireNonNull(jdbc.queryForObject("SELECT stock FROM chair", Integer.class));
    }
}
