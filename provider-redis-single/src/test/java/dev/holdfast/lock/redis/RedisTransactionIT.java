package dev.holdfast.lock.redis;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.tck.internal.catalog.Profile;
import dev.holdfast.lock.testing.Background;
import dev.holdfast.lock.testing.Wait;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import redis.clients.jedis.Jedis;
import redis.clients.jedis.Transaction;

/** A lock protects a transaction only if it is released after the commit. */
class RedisTransactionIT {
    private static final int CLIENTS = 4;
    private static final int SALES = Profile.current().rounds(10, 100);
    private static final LockRequest STOCK = LockRequest.of("stock").waitUpTo(Duration.ofMinutes(1));

    private final TestServer server = TestServer.shared();

    private interface Sale {
        void sell(LockClient locks, Jedis redis) throws InterruptedException;
    }

    /** Runs sales from several clients and returns the number of lost updates. */
    private int lost(Sale sale) throws Exception {
        try (Jedis admin = server.admin()) {
            admin.set("stock", "1000");
            List<CompletableFuture<Boolean>> sellers = new ArrayList<>();
            for (int i = 0; i < CLIENTS; i++) {
                sellers.add(Background.start(() -> {
                    try (LockClient locks = LockClient.open(new RedisLockProvider(), server.options());
                            Jedis redis = server.admin()) {
                        for (int k = 0; k < SALES; k++) {
                            sale.sell(locks, redis);
                        }
                        return true;
                    }
                }));
            }
            for (CompletableFuture<Boolean> sold : sellers) {
                assertThat(sold.get(1, TimeUnit.MINUTES)).isTrue();
            }
            return CLIENTS * SALES - (1000 - Integer.parseInt(admin.get("stock")));
        }
    }

    /** Reads the stock and queues a write that is invisible until the commit. */
    private static Transaction begin(Jedis redis) {
        int stock = Integer.parseInt(redis.get("stock"));
        Transaction transaction = redis.multi();
        transaction.set("stock", Integer.toString(stock - 1));
        return transaction;
    }

    private static void commit(Transaction transaction) throws InterruptedException {
        Wait.pass(Duration.ofMillis(5));
        transaction.exec();
    }

    @Test
    void aReleaseAfterTheCommitLosesNoUpdate() throws Exception {
        assertThat(lost((locks, redis) -> {
                    try (Lease lease = locks.acquire(STOCK)) {
                        commit(begin(redis));
                        assertThat(lease.isHeld()).isTrue();
                    }
                }))
                .isZero();
    }

    @Test
    void aReleaseBeforeTheCommitLosesUpdates() throws Exception {
        assertThat(lost((locks, redis) -> {
                    Transaction transaction;
                    try (Lease lease = locks.acquire(STOCK)) {
                        transaction = begin(redis);
                        assertThat(lease.isHeld()).isTrue();
                    }
                    commit(transaction);
                }))
                .isPositive();
    }
}
