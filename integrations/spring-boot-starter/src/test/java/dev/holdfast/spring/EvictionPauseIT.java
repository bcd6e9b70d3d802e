package dev.holdfast.spring;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockProviders;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.tck.nodes.Node;
import dev.holdfast.lock.tck.nodes.Servers;
import dev.holdfast.lock.testing.Wait;
import java.time.Duration;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import redis.clients.jedis.Jedis;
import redis.clients.jedis.params.SetParams;

/** Runs a cron job on a Redis that is also a cache, and that pauses its grants after an eviction. */
@Tag("full")
@Timeout(120)
class EvictionPauseIT {
    @AutoClose
    private final Servers redis = Servers.redis(1);

    private final Node node = redis.nodes().get(0);

    @AutoClose
    private final Jedis cache =
            new Jedis(node.published().getHostString(), node.published().getPort());

    @Test
    void aTickOutlastsThePause() throws Exception {
        cache.configSet("maxmemory", "1gb");
        cache.configSet("maxmemory-policy", "volatile-lru");
        LockClient client = LockProviders.open("redis://" + node.published().getHostString() + ":"
                + node.published().getPort());
        AtomicInteger runs = new AtomicInteger();
        try (JobInstance instance = new JobInstance(client, runs::incrementAndGet, TicksTest.Hourly.class)) {
            cache.set("entry", "value", SetParams.setParams().ex(3600));
            cache.configSet("maxmemory", "1");
            Wait.until("the entry is evicted", () -> !cache.exists("entry"));
            cache.configSet("maxmemory", "1gb");
            assertThatThrownBy(() -> client.tryAcquire(LockRequest.of("other")))
                    .hasMessageContaining("grants are paused");

            instance.tick(Duration.ZERO);
        }
        assertThat(runs).hasValue(1);
    }
}
