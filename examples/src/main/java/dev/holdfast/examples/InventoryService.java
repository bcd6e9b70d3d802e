package dev.holdfast.examples;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.StaleTokenException;
import java.time.Duration;

/** Sells from the inventory: reads the stock, takes a payment and writes the stock, all under a lock. */
public final class InventoryService {
    private final LockClient locks;
    private final Inventory inventory;
    private final Duration lease;

    /** Creates the service. The lease is not renewed, so a sale that hangs cannot block other sales forever. */
    public InventoryService(LockClient locks, Inventory inventory, Duration lease) {
        this.locks = locks;
        this.inventory = inventory;
        this.lease = lease;
    }

    /**
     * Sells a quantity of an article.
     *
     * @param payment runs between the read and the write
     * @return the remaining stock
     * @throws StaleTokenException if the inventory is fenced and a later holder has claimed the row. The stock
     *     is unchanged, but the payment may have been taken, so retry only with an idempotent payment
     */
    public int sell(String sku, int quantity, Payment payment) throws InterruptedException {
        try (Lease held = locks.acquire(LockRequest.of("sku:" + sku).fixedLease(lease))) {
            int left = inventory.stock(sku, held) - quantity;
            payment.take();
            // Checking held.isHeld() here would not help: the pause may come right after the check.
            inventory.write(sku, left, held);
            return left;
        }
    }

    /** A call to a payment service. */
    @FunctionalInterface
    public interface Payment {
        /** Takes the payment; may block for any length of time. */
        void take() throws InterruptedException;
    }
}
