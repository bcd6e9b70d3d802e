package dev.holdfast.lock.mysql.internal.lease;

import dev.holdfast.lock.mysql.TestServer;
import dev.holdfast.lock.tck.Harness;
import dev.holdfast.lock.tck.LockProviderTck;
import org.junit.jupiter.api.Tag;

/** Runs the TCK on the lease table of the oldest supported MariaDB. */
@Tag("full")
@Tag("variant")
class LeaseTableMariaDbTckIT extends LockProviderTck {
    @Override
    protected Harness harness() {
        // Direct I/O would make the log durable without a countable sync.
        return new LeaseTableHarness(
                "lease-table-mariadb", TestServer.mariaDb("--max-connections=1000", "--innodb-flush-method=fsync"));
    }
}
