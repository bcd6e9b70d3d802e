package dev.holdfast.lock.etcd;

import dev.holdfast.lock.tck.Harness;
import dev.holdfast.lock.tck.LockProviderTck;
import org.junit.jupiter.api.Tag;

/** Runs the TCK on a single member. */
@Tag("full")
@Tag("variant")
class EtcdSingleMemberTckIT extends LockProviderTck {
    @Override
    protected Harness harness() {
        return new EtcdHarness("one member", 1);
    }
}
