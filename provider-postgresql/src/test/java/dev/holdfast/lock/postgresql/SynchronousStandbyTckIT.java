package dev.holdfast.lock.postgresql;

import dev.holdfast.lock.tck.Harness;
import dev.holdfast.lock.tck.LockProviderTck;
import org.junit.jupiter.api.Tag;

/** Runs the TCK with {@code assume=lossless-failover}, including the promotion of a synchronous standby. */
@Tag("full")
@Tag("variant")
class SynchronousStandbyTckIT extends LockProviderTck {
    @Override
    protected Harness harness() {
        return new SynchronousStandbyHarness();
    }
}
