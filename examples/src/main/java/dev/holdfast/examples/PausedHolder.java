package dev.holdfast.examples;

import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockProviders;
import dev.holdfast.lock.StaleTokenException;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.logging.Level;
import java.util.logging.Logger;
import javax.sql.DataSource;
import org.h2.jdbcx.JdbcDataSource;

/**
 * Shows why fencing tokens matter. Client A reads the stock under the lock and pauses past its lease; client B sells;
 * then A resumes and writes. Without fencing B's sale is lost. With fencing A's late write is rejected.
 */
public final class PausedHolder {
    private static final Logger LIBRARY_LOGGER = Logger.getLogger("dev.holdfast.lock");
    static final String SKU = "chair";
    static final int STOCK = 10;
    static final int BY_A = 1;
    static final int BY_B = 3;

    private static final Duration LEASE = Duration.ofMillis(500);

    private PausedHolder() {}

    /** Runs the scenario with each kind of inventory, on the backend URI in the first argument or in memory. */
    public static void main(String[] arguments) throws InterruptedException {
        // Seller A loses its lease on purpose, so the warnings about that would only obscure the output.
        LIBRARY_LOGGER.setLevel(Level.SEVERE);
        PrintStream out = new PrintStream(System.out, true, StandardCharsets.UTF_8);
        JdbcDataSource database = new JdbcDataSource();
        database.setURL("jdbc:h2:mem:shop;DB_CLOSE_DELAY=-1");
        String uri = arguments.length == 0 ? "memory://shop" : arguments[0];
        out.printf("%d in stock; A sells %d and is paused past its lease, B sells %d meanwhile.%n", STOCK, BY_A, BY_B);
        try (LockClient a = LockProviders.open(uri);
                LockClient b = LockProviders.open(uri)) {
            print(out, "without fencing", run(a, b, database, Inventory.unfenced(database)));
            print(out, "WHERE last_token <= ?", run(a, b, database, Inventory.fenced(database)));
            print(out, "JdbcTokenGuard", run(a, b, database, Inventory.guarded(database)));
        }
    }

    private static void print(PrintStream out, String title, Outcome outcome) {
        out.printf(
                "%-22s A's late write %s; stock %d, %s%n",
                title + ":",
                outcome.refused()
                        .map(e -> "is rejected (" + e.getMessage() + ")")
                        .orElse("succeeds"),
                outcome.stock(),
                outcome.stock() == STOCK - BY_B ? "B's sale stands" : "B's sale is LOST");
    }

    /** The final stock, and the rejection of A's write if there was one. */
    record Outcome(int stock, Optional<StaleTokenException> refused) {}

    /** Runs the scenario once. */
    static Outcome run(LockClient a, LockClient b, DataSource database, Inventory inventory)
            throws InterruptedException {
        Inventory.create(database, SKU, STOCK);
        CountDownLatch aHasRead = new CountDownLatch(1);
        CompletableFuture<Integer> bHasSold = new CompletableFuture<>();
        ExecutorService thread = Executors.newSingleThreadExecutor();
        try {
            Future<Integer> late = thread.submit(() -> new InventoryService(a, inventory, LEASE).sell(SKU, BY_A, () -> {
                aHasRead.countDown();
                bHasSold.join(); // The pause: B proceeds only when A's lease expires.
            }));
            aHasRead.await();
            try {
                bHasSold.complete(new InventoryService(b, inventory, LEASE).sell(SKU, BY_B, () -> {}));
            } finally {
                bHasSold.cancel(false);
            }
            Optional<StaleTokenException> refused = refusal(late);
            return new Outcome(inventory.stock(SKU), refused);
        } finally {
            thread.shutdown();
        }
    }

    private static Optional<StaleTokenException> refusal(Future<Integer> late) throws InterruptedException {
        try {
            late.get();
            return Optional.empty();
        } catch (ExecutionException e) {
            if (e.getCause() instanceof StaleTokenException refused) {
                return Optional.of(refused);
            }
            throw new IllegalStateException(e.getCause());
        }
    }
}
