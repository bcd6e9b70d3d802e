package dev.holdfast.lock.zookeeper;

import dev.holdfast.lock.tck.Harness;
import dev.holdfast.lock.tck.LockProviderTck;
import org.junit.jupiter.api.Tag;

/** Runs the TCK against a standalone server. */
@Tag("full")
@Tag("variant")
class ZooKeeperSingleTckIT extends LockProviderTck {
    @Override
    protected Harness harness() {
        return new ZooKeeperHarness(1);
    }
}
