package dev.holdfast.lock.redis;

import dev.holdfast.lock.tck.Harness;
import dev.holdfast.lock.tck.LockProviderTck;
import org.junit.jupiter.api.Tag;

/** Runs the TCK on a server without persistence, through an application's Redisson client. */
@Tag("full")
@Tag("variant")
class RedisRedissonTckIT extends LockProviderTck {
    @Override
    protected Harness harness() {
        return RedisHarness.onSharedClient("redisson", ApplicationClient.OnRedisson::connected);
    }
}
