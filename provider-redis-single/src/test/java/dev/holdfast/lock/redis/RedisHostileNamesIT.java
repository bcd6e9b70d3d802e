package dev.holdfast.lock.redis;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.ReleaseOutcome;
import dev.holdfast.lock.tck.internal.fixture.HostileNames;
import java.util.Set;
import java.util.TreeSet;
import org.junit.jupiter.api.Test;
import redis.clients.jedis.Jedis;

/** A lock name affects only its own key, whatever characters it contains. */
class RedisHostileNamesIT {
    private final TestServer server = TestServer.shared();

    @Test
    void everyNameCreatesExactlyOneKey() throws Exception {
        try (LockClient a = LockClient.open(new RedisLockProvider(), server.options());
                LockClient b = LockClient.open(new RedisLockProvider(), server.options());
                Jedis admin = server.admin()) {
            admin.set("x", "foreign");
            admin.set("holdfast:lock:canary", "foreign");
            a.acquire(LockRequest.of("first")).close();
            Set<String> before = new TreeSet<>(admin.keys("*"));
            for (String name : HostileNames.all()) {
                Lease held = a.acquire(LockRequest.of(name));
                assertThat(b.tryAcquire(LockRequest.of(name))).as(name).isEmpty();
                Set<String> during = new TreeSet<>(admin.keys("*"));
                assertThat(during).as(name).containsAll(before).hasSize(before.size() + 1);
                assertThat(held.release()).as(name).isEqualTo(ReleaseOutcome.RELEASED);
                assertThat(new TreeSet<>(admin.keys("*"))).as(name).isEqualTo(before);
                b.acquire(LockRequest.of(name)).close();
            }
            assertThat(admin.get("x")).isEqualTo("foreign");
            assertThat(admin.get("holdfast:lock:canary")).isEqualTo("foreign");
        }
    }
}
