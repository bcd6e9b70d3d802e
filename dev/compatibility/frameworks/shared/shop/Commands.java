package shop;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LeaseLostException;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.jdbc.TransactionFence;
import io.micrometer.core.instrument.MeterRegistry;
import jakarta.inject.Inject;
import jakarta.inject.Singleton;
import jakarta.transaction.Transactional;
import java.sql.Connection;
import java.sql.SQLException;
import java.time.Duration;
import java.util.Scanner;
import javax.sql.DataSource;

/** Reads lines such as "sell 1" from the standard input, and prints the outcome of each. */
@Singleton
class Commands {
    @Inject
    Shop shop;

    @Inject
    Inventory inventory;

    @Inject
    LockClient locks;

    @Inject
    DataSource dataSource;

    @Inject
    MeterRegistry registry;

    void serve() {
        Runtime.getRuntime().addShutdownHook(new Thread(() -> System.out.println("shutting down")));
        System.out.println("ready");
        Scanner input = new Scanner(System.in, UTF_8);
        while (input.hasNext()) {
            String command = input.next();
            int sku = input.nextInt();
            String outcome = "returned";
            try {
                switch (command) {
                    case "sell" -> shop.sell(sku);
                    case "sell-in-failing-caller" -> sellInFailingCaller(sku);
                    case "sell-and-catch" -> sellAndCatch(sku);
                    case "lock-in-transaction" -> lockInTransaction(sku);
                    case "metrics" -> registry.get("holdfast.lock.acquire").timer();
                    default -> throw new IllegalArgumentException(command);
                }
            } catch (Exception | StackOverflowError e) {
                outcome = e.toString();
            }
            System.out.println(command + " " + sku + ": " + outcome);
        }
    }

    @Transactional
    void sellInFailingCaller(int sku) throws Exception {
        inventory.sell(-sku);
        shop.sell(sku);
        throw new IllegalStateException("the caller fails");
    }

    @Transactional
    void lockInTransaction(int sku) throws Exception {
        locks.run(LockRequest.of("sku:" + sku), lease -> {
            System.out.println("the work ran");
            inventory.sell(sku);
        });
    }

    private void sellAndCatch(int sku) throws Exception {
        try (Lease lease = locks.acquire(LockRequest.of("sku:" + sku));
                TransactionFence fence = TransactionFence.claim(locks, lease, dataSource, Duration.ofSeconds(10))) {
            sellAndCatch(sku, fence);
        }
    }

    @Transactional
    void sellAndCatch(int sku, TransactionFence fence) throws SQLException {
        inventory.sell(sku);
        try (Connection connection = dataSource.getConnection()) {
            fence.verify(connection);
        } catch (LeaseLostException e) {
            System.out.println("caught the loss");
        }
    }
}
