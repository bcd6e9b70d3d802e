package dev.holdfast.lock.mysql.internal.named;

import dev.holdfast.lock.mysql.TestServer;
import dev.holdfast.lock.tck.Harness;
import dev.holdfast.lock.tck.LockProviderTck;
import org.junit.jupiter.api.Tag;

/** Runs the TCK on the oldest supported MariaDB. The harness finds leftover locks in {@code performance_schema}. */
@Tag("full")
@Tag("variant")
class MariaDbTckIT extends LockProviderTck {
    @Override
    protected Harness harness() {
        return new MySqlHarness(
                "mariadb",
                "counter",
                TestServer.mariaDb(
                        "--max-connections=1000",
                        // Direct I/O would make the log durable without a countable sync.
                        "--innodb-flush-method=fsync",
                        "--performance-schema=ON",
                        "--performance-schema-instrument=wait/lock/metadata/sql/mdl=ON"));
    }
}
