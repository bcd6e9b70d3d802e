package dev.holdfast.sample;

import dev.holdfast.spring.DistributedLock;
import org.springframework.scheduling.annotation.EnableScheduling;
import org.springframework.scheduling.annotation.Scheduled;
import org.springframework.stereotype.Component;

/** Logs the stock every minute, on one of the instances. */
@Component
@EnableScheduling
class StockReport {
    private static final System.Logger LOG = System.getLogger(StockReport.class.getName());

    private final Inventory inventory;

    StockReport(Inventory inventory) {
        this.inventory = inventory;
    }

    @Scheduled(cron = "${report.cron:0 * * * * *}", zone = "UTC")
    @DistributedLock(name = "stock-report", skipIfBusy = true)
    public void report() {
        LOG.log(System.Logger.Level.INFO, "Units in stock: " + inventory.stock(1));
    }
}
