package dev.holdfast.lock.mysql.internal.named;

import dev.holdfast.lock.mysql.TestServer;
import dev.holdfast.lock.tck.Harness;
import dev.holdfast.lock.tck.LockProviderTck;

/** The TCK on the newest MySQL release. Launched by {@link MySqlExtraTckRunsIT} if the image is available. */
class MySqlTckOnNewestServer extends LockProviderTck {
    static final String IMAGE = "mysql:9.7";

    @Override
    protected Harness harness() {
        return new MySqlHarness("mysql-9.7", "counter", TestServer.of(IMAGE, "--max-connections=1000"));
    }
}
