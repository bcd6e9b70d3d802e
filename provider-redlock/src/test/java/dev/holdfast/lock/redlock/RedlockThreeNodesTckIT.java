package dev.holdfast.lock.redlock;

import dev.holdfast.lock.tck.Harness;
import dev.holdfast.lock.tck.LockProviderTck;
import org.junit.jupiter.api.Tag;

/** Runs the TCK on the smallest setup: three servers, each with {@code appendfsync always}. */
@Tag("full")
@Tag("variant")
class RedlockThreeNodesTckIT extends LockProviderTck {
    @Override
    protected Harness harness() {
        return new RedlockHarness(3, "aof-always", "--appendonly", "yes", "--appendfsync", "always");
    }
}
