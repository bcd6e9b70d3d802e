package dev.holdfast.shedlock;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.memory.MemoryLockProvider;
import dev.holdfast.lock.memory.MemoryServer;
import dev.holdfast.lock.memory.VirtualTime;
import java.time.Duration;
import java.time.Instant;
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
 * Tests how long a task keeps its lock after a delayed start. The adapter measures the delay in real time, and the
 * server's leases run on virtual time.
 */
@Timeout(60)
class DelayedStartTest {
    private static final Duration HOUR = Duration.ofHours(1);

    private final VirtualTime time = new VirtualTime();

    @Test
    void aDelayedTaskKeepsItsLockThroughAnExtension() throws Exception {
        assertThat(hold(MemoryServer.durable(time), 2000, job(HOUR, 0), true))
                .isBetween(Duration.ofMillis(100), Duration.ofMillis(3100));
    }

    @Tag("full")
    @ParameterizedTest
    @CsvSource({
        // delay, lockAtMostFor, lockAtLeastFor, expected hold
        "0,    3600000, 0,    0",
        "1500, 3600000, 0,    1500",
        "4000, 3600000, 0,    3000",
        "4000, 3600000, 1000, 3000",
        "1500, 3600000, 5000, 5000",
        "4000, 4000,    0,    2000"
    })
    void theHoldFollowsTheDelay(int delay, int atMost, int atLeast, int expected) throws Exception {
        Duration hold = hold(MemoryServer.durable(time), delay, job(Duration.ofMillis(atMost), atLeast), false);
        assertThat(hold).isCloseTo(Duration.ofMillis(expected), Duration.ofMillis(700));
    }

    @Test
    void aBackendWithoutRetriesKeepsNoLock() throws Exception {
        assertThat(hold(MemoryServer.create(time), 1100, job(HOUR, 0), false)).isZero();
    }

    private static LockConfiguration job(Duration atMost, int atLeastMillis) {
        return new LockConfiguration(Instant.now(), "job", atMost, Duration.ofMillis(atLeastMillis));
    }

    /** Runs a task whose first request is delayed, and returns how long after its unlock a rival can start. */
    private Duration hold(MemoryServer server, int delayMillis, LockConfiguration job, boolean extend)
            throws Exception {
        return time.run(() -> {
            try (LockClient client = open(server);
                    LockClient other = open(server)) {
                delayNextRequest(server, Duration.ofMillis(delayMillis));
                SimpleLock lock = new HoldfastLockProvider(client).lock(job).orElseThrow();
                (extend ? lock.extend(HOUR.multipliedBy(2), Duration.ZERO).orElseThrow() : lock).unlock();

                long unlockedAt = time.nanoTime();
                HoldfastLockProvider rival = new HoldfastLockProvider(other);
                while (rival.lock(job(HOUR, 0)).isEmpty()) {
                    time.sleep(Duration.ofMillis(50));
                }
                return Duration.ofNanos(time.nanoTime() - unlockedAt);
            }
        });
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
