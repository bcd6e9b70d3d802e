package dev.holdfast.lock.redis;

import dev.holdfast.lock.tck.Harness;
import dev.holdfast.lock.tck.LockProviderTck;

/** Runs the TCK on a server without persistence. */
class RedisDefaultTckIT extends LockProviderTck {
    @Override
    protected Harness harness() {
        return new RedisHarness("default");
    }
}
