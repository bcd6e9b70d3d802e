package dev.holdfast.lock.redis;

import dev.holdfast.lock.tck.Harness;
import dev.holdfast.lock.tck.LockProviderTck;
import org.junit.jupiter.api.Tag;

/** Runs the TCK on a server without persistence. */
@Tag("full")
class RedisDefaultTckIT extends LockProviderTck {
    @Override
    protected Harness harness() {
        return new RedisHarness("default");
    }
}
