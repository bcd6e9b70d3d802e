package dev.holdfast.lock.mysql.internal.lease;

import dev.holdfast.lock.mysql.TestServer;
import dev.holdfast.lock.tck.Harness;
import dev.holdfast.lock.tck.LockProviderTck;

/** Runs the TCK on the lease table of a MySQL server with default durability. */
class LeaseTableTckIT extends LockProviderTck {
    @Override
    protected Harness harness() {
        return new LeaseTableHarness("default", TestServer.withClock("--max-connections=1000"));
    }
}
