package dev.holdfast.spring.recipes;

import dev.holdfast.spring.DistributedLock;
import org.springframework.scheduling.annotation.EnableScheduling;
import org.springframework.scheduling.annotation.Scheduled;
import org.springframework.stereotype.Component;

@Component
@EnableScheduling
public class HourlyReport {
    /** Stands for your own bean. */
    public interface Reports {
        void send() throws InterruptedException;
    }

    private final Reports reports;

    public HourlyReport(Reports reports) {
        this.reports = reports;
    }

    @Scheduled(cron = "0 0 * * * *", zone = "UTC")
    @DistributedLock(name = "hourly-report", skipIfBusy = true)
    public void send() throws InterruptedException {
        reports.send();
    }
}
