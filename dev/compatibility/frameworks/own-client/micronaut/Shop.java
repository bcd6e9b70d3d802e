package shop;

import static java.time.Duration.*;

import dev.holdfast.lock.*;
import dev.holdfast.lock.jdbc.TransactionFence;
import io.micronaut.scheduling.annotation.Scheduled;
import jakarta.inject.*;
import jakarta.transaction.Transactional;
import java.sql.*;
import javax.sql.DataSource;

@Singleton
class Shop {
    @Inject LockClient locks;
    @Inject DataSource dataSource;
    @Inject Report report;
    @Inject Inventory inventory;

    @Scheduled(cron = "* * * * * ?")
    void writeReport() throws InterruptedException {
        LockRequest hourly = LockRequest.of("hourly-report")
                .retryFor(ofSeconds(10)).holdAtLeast(ofSeconds(30)).maxHold(ofMinutes(50));
        locks.tryRun(hourly, lease -> report.write());
    }

    void sell(int sku) throws InterruptedException, SQLException {
        try (Lease lease = locks.acquire(LockRequest.of("sku:" + sku));
                TransactionFence fence = TransactionFence.claim(locks, lease, dataSource, ofSeconds(10))) {
            sell(sku, fence);
        }
    }

    @Transactional(Transactional.TxType.REQUIRES_NEW)
    void sell(int sku, TransactionFence fence) throws SQLException {
        inventory.sell(sku);
        try (Connection connection = dataSource.getConnection()) {
            fence.verify(connection);
        }
    }
}
