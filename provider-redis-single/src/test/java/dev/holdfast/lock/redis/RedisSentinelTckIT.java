package dev.holdfast.lock.redis;

import dev.holdfast.lock.tck.Harness;
import dev.holdfast.lock.tck.LockProviderTck;
import dev.holdfast.lock.testing.redis.RedisSentinels;
import org.junit.jupiter.api.Tag;

/** Runs the TCK on a primary with a replica and three Sentinels. The tag keeps it out of the regression tier. */
@Tag("smoke")
class RedisSentinelTckIT extends LockProviderTck {
    @Override
    protected Harness harness() throws Exception {
        return new ReplicatedRedisHarness(RedisSentinels.start());
    }
}
