package dev.holdfast.lock.redis;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.lock.tck.internal.catalog.Profile;
import dev.holdfast.lock.testing.Wait;
import dev.holdfast.lock.testing.redis.TimeLimits;
import java.time.Duration;
import java.util.Random;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import redis.clients.jedis.Jedis;

/** Tests the memory use and the exit of a process that uses locks. */
@Tag("full")
class RedisProcessIT {
    private final TestServer server = TestServer.shared();

    @Test
    void releasedLocksUseNoMemory() throws Exception {
        try (ChildJvm child = new ChildJvm(MemoryMain.class, Integer.toString(server.port()), "100000")) {
            // The limit is 10 bytes per measured lock, less than the smallest object.
            assertThat(Long.parseLong(child.await("growth"))).isLessThan(800_000);
        }
    }

    @Test
    void noLockOutlivesAProcessThatIsKilledAtAnyMoment() throws Exception {
        Random random = new Random(4711);
        try (Jedis admin = server.admin()) {
            // Each round starts a JVM, and more kills would reach no further code.
            for (int i = 0; i < Profile.current().rounds(4, 40); i++) {
                try (ChildJvm child = new ChildJvm(KilledMain.class, Integer.toString(server.port()))) {
                    child.await("going");
                    long end = Wait.inMillis(random.nextInt(150));
                    while (Wait.TIME.nanoTime() - end < 0) {
                        assertEveryLockHasATtl(admin);
                    }
                }
                assertEveryLockHasATtl(admin);
            }
            Wait.until(
                    "the locks of the killed processes have expired",
                    () -> admin.keys("holdfast:lock:*").isEmpty());
        }
    }

    private static void assertEveryLockHasATtl(Jedis admin) {
        for (String key : admin.keys("holdfast:lock:*")) {
            // -1 means that the key has no TTL; -2 means that it is gone.
            assertThat(admin.pttl(key)).as(key).isNotEqualTo(-1);
        }
    }

    @Test
    void theProcessExitsWhenMainReturns() throws Exception {
        for (int i = 0; i < Profile.current().rounds(4, 10); i++) {
            try (ChildJvm child = new ChildJvm(ExitMain.class, Integer.toString(server.port()), "exit" + i)) {
                child.await("returning");
                assertThat(child.endsWithin(TimeLimits.since(Wait.TIME.nanoTime(), Duration.ofSeconds(2))))
                        .isTrue();
            }
        }
    }
}
