package dev.holdfast.lock.redis;

import dev.holdfast.lock.tck.Harness;
import dev.holdfast.lock.tck.LockProviderTck;
import org.junit.jupiter.api.Tag;

/** Runs the TCK on a server that syncs every write. Counter tokens let the checks for data loss apply. */
@Tag("variant")
class RedisAofTckIT extends LockProviderTck {
    @Override
    protected Harness harness() {
        return new RedisHarness("aof-always", "--appendonly", "yes", "--appendfsync", "always").withCounterTokens();
    }
}
