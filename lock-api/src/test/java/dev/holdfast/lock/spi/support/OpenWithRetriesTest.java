package dev.holdfast.lock.spi.support;

import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.memory.VirtualTime;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.BackendException.Kind;
import java.time.Duration;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

@Timeout(30)
class OpenWithRetriesTest {
    private static final LockOptions OPTIONS = LockOptions.parse("memory:?operation-timeout=1s&providers-own=1");

    @ParameterizedTest
    @CsvSource({
        "UNAVAILABLE, 1000, false, 3",
        "UNCLEAR, 1000, false, 3",
        "UNAVAILABLE, 999, false, 1",
        "REFUSED, 1000, false, 1",
        "UNAVAILABLE, 1000, true, 1"
    })
    void repeatsOnlyTimeoutsAndReportsTheLastFailure(Kind kind, int millis, boolean interrupted, int expected)
            throws Exception {
        VirtualTime time = new VirtualTime();
        AtomicInteger attempts = new AtomicInteger();
        time.run(() -> {
            assertThatThrownBy(() -> Backends.openWithRetries(OPTIONS, time, () -> {
                        time.sleep(Duration.ofMillis(millis));
                        if (interrupted) {
                            Thread.currentThread().interrupt();
                        }
                        throw new BackendException(kind, "failure " + attempts.incrementAndGet(), null);
                    }))
                    .hasMessage("failure " + expected);
            return Thread.interrupted();
        });
    }

    @Test
    void leavesTheRepetitionForALazyClientToTheEngine() throws Exception {
        VirtualTime time = new VirtualTime();
        AtomicInteger attempts = new AtomicInteger();
        LockOptions lazy = LockOptions.parse("memory:?operation-timeout=1s&connect=lazy");
        time.run(() -> assertThatThrownBy(() -> Backends.openWithRetries(lazy, time, () -> {
                    time.sleep(Duration.ofSeconds(1));
                    throw new BackendException(Kind.UNAVAILABLE, "failure " + attempts.incrementAndGet(), null);
                }))
                .hasMessage("failure 1"));
    }
}
