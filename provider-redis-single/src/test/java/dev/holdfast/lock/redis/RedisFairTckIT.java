package dev.holdfast.lock.redis;

import dev.holdfast.lock.tck.Harness;
import dev.holdfast.lock.tck.LockProviderTck;
import org.junit.jupiter.api.Tag;

/** Runs the TCK with {@code fair=true}. */
@Tag("full")
class RedisFairTckIT extends LockProviderTck {
    @Override
    protected Harness harness() {
        return new RedisHarness("fair").withFairness();
    }
}
