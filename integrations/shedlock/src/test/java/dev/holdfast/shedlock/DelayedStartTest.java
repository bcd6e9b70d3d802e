package dev.holdfast.shedlock;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.internal.memory.MemoryLockProvider;
import dev.holdfast.lock.internal.memory.MemoryServer;
import dev.holdfast.lock.memory.VirtualTime;
import java.time.Duration;
import java.time.Instant;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.locks.LockSupport;
import net.javacrumbs.shedlock.core.LockConfiguration;
import net.javacrumbs.shedlock.core.SimpleLock;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/**
 * Tests which starts follow a delayed one. The adapter measures the delay in real time, and the server's leases run on
 * virtual time.
 */
@Timeout(60)
class DelayedStartTest {
    private static final Duration HOUR = Duration.ofHours(1);

    private final VirtualTime time = new VirtualTime();

    @Test
    void aDelayedStartBlocksAnotherDelayedOneButNotTheNextTick() throws Exception {
        MemoryServer server = MemoryServer.durable(time);
        time.run(() -> {
            assertThat(starts(server, 1100, HOUR)).isTrue();
            assertThat(starts(server, 1100, HOUR)).as("a delayed instance").isFalse();
            assertThat(starts(server, 0, HOUR)).as("a punctual instance").isTrue();
            return null;
        });
    }

    @Tag("full")
    @ParameterizedTest
    @CsvSource({
        // delay, lockAtMostFor, time until the next delayed start, whether that start succeeds
        "1500, 3600000, 1400, false",
        "1500, 3600000, 2900, true",
        "4000, 3600000, 2900, false",
        "4000, 3600000, 3200, true",
        "4000, 4000,    2200, true"
    })
    void theMarkLastsAsLongAsTheDelayWithinItsLimits(int delay, int atMost, int later, boolean starts)
            throws Exception {
        MemoryServer server = MemoryServer.durable(time);
        time.run(() -> {
            assertThat(starts(server, delay, Duration.ofMillis(atMost))).isTrue();
            time.sleep(Duration.ofMillis(later));
            assertThat(starts(server, 1100, HOUR)).isEqualTo(starts);
            return null;
        });
    }

    @Test
    void aBackendWithoutRetriesGetsNoMark() throws Exception {
        MemoryServer server = MemoryServer.create(time);
        assertThat(time.run(() -> starts(server, 1100, HOUR))).isTrue();
        assertThat(time.run(() -> starts(server, 1100, HOUR)))
                .as("a second delayed instance")
                .isTrue();
    }

    /** Runs an empty task on a new instance whose first request is delayed, and returns whether the task started. */
    private boolean starts(MemoryServer server, int delayMillis, Duration lockAtMostFor) {
        try (LockClient client = open(server)) {
            delayNextRequest(server, Duration.ofMillis(delayMillis));
            Optional<SimpleLock> lock = new HoldfastLockProvider(client)
                    .lock(new LockConfiguration(Instant.now(), "job", lockAtMostFor, Duration.ZERO));
            lock.ifPresent(SimpleLock::unlock);
            return lock.isPresent();
        }
    }

    private LockClient open(MemoryServer server) {
        return LockClient.open(MemoryLockProvider.on(server.link()), LockOptions.parse("memory:"), time);
    }

    private static void delayNextRequest(MemoryServer server, Duration delay) {
        AtomicBoolean delayed = new AtomicBoolean();
        server.setHook((step, operation, name) -> {
            long end = System.nanoTime() + (delayed.getAndSet(true) ? 0 : delay.toNanos());
            while (end - System.nanoTime() > 0) {
                LockSupport.parkNanos(end - System.nanoTime());
            }
        });
    }
}
