package dev.holdfast.spring;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.lock.Lease;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.logging.Logger;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.Isolated;
import reactor.core.publisher.Mono;

/** Tests the log of calls that found their lock busy. */
@Isolated("other applications log to the same logger, and reset it")
class SkippedCallsTest extends ReactiveFixture {
    SkippedCallsTest() {
        super(Job.class);
    }

    static class Job {
        @DistributedLock(name = "x", skipIfBusy = true)
        public void run() {}
    }

    @Test
    void eachMethodLogsItsFirstSkippedCall() throws Exception {
        List<String> log = new CopyOnWriteArrayList<>();
        Logger logger = Logger.getLogger("dev.holdfast.spring");
        logger.setFilter(entry -> !log.add(entry.getLevel() + " " + entry.getMessage()));
        try (Lease stuck = hold("x")) {
            for (int i = 0; i < 35; i++) {
                context.getBean(Job.class).run();
                service.skipped(Mono.empty()).block();
            }
        } finally {
            logger.setFilter(null);
        }
        assertThat(log)
                .satisfiesExactly(
                        line -> assertThat(line).contains("INFO Skipped", "Job.run", "[x]"),
                        line -> assertThat(line).contains("INFO Skipped", "Service.skipped", "[x]"));
    }
}
