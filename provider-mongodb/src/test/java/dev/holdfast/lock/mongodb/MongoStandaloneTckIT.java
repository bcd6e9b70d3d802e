package dev.holdfast.lock.mongodb;

import dev.holdfast.lock.tck.Harness;
import dev.holdfast.lock.tck.LockProviderTck;
import org.junit.jupiter.api.Tag;

/** Runs the TCK on a server without replication. */
@Tag("full")
@Tag("variant")
class MongoStandaloneTckIT extends LockProviderTck {
    @Override
    protected Harness harness() throws Exception {
        return MongoHarness.standalone();
    }
}
