package dev.holdfast.lock.mysql.internal.lease;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.lock.memory.VirtualTime;
import dev.holdfast.lock.spi.BackendException;
import java.time.Duration;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;

class SweeperTest {
    private final VirtualTime time = new VirtualTime();
    private final AtomicInteger idleRows = new AtomicInteger();
    private final AtomicInteger failures = new AtomicInteger();
    private final Sweeper sweeper = new Sweeper(time, () -> {
        if (failures.getAndDecrement() > 0) {
            throw new BackendException(BackendException.Kind.UNAVAILABLE, "the server is down", null);
        }
        int deleted = Math.min(idleRows.get(), Sweeper.BATCH_SIZE);
        idleRows.addAndGet(-deleted);
        return deleted;
    });

    @Test
    void acquiresStartOneCompleteSweepAMinuteAlsoAfterAFailure() throws Exception {
        sweeper.sweepAtOpen();
        idleRows.set(60_000);
        assertThat(rowsAfterAcquireIn(58)).isEqualTo(60_000);
        assertThat(rowsAfterAcquireIn(2)).isZero();

        idleRows.set(5);
        failures.set(1);
        assertThat(rowsAfterAcquireIn(60)).isEqualTo(5);
        assertThat(rowsAfterAcquireIn(1)).isEqualTo(5);
        assertThat(rowsAfterAcquireIn(60)).isZero();
    }

    private int rowsAfterAcquireIn(int seconds) throws Exception {
        return time.run(() -> {
            time.sleep(Duration.ofSeconds(seconds));
            sweeper.sweepIfDue();
            time.sleep(Duration.ofMillis(1));
            return idleRows.get();
        });
    }
}
