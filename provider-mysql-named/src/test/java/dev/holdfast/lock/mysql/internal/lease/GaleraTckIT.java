package dev.holdfast.lock.mysql.internal.lease;

import dev.holdfast.lock.mysql.TestServer;
import dev.holdfast.lock.tck.Harness;
import dev.holdfast.lock.tck.LockProviderTck;
import dev.holdfast.lock.testing.GaleraCluster;
import org.junit.jupiter.api.Tag;

/** Runs the TCK on the lease table of three Galera nodes. */
@Tag("full")
@Tag("variant")
class GaleraTckIT extends LockProviderTck {
    @Override
    protected Harness harness() throws Exception {
        return new GaleraHarness(GaleraCluster.start(TestServer.PASSWORD, TestServer.SCHEMA));
    }
}
