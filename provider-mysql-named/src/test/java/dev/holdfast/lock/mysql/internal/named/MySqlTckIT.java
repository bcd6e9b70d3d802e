package dev.holdfast.lock.mysql.internal.named;

import dev.holdfast.lock.mysql.TestServer;
import dev.holdfast.lock.tck.Harness;
import dev.holdfast.lock.tck.LockProviderTck;

/** Runs the TCK on a server with default durability, which syncs each token to disk before it responds. */
class MySqlTckIT extends LockProviderTck {
    @Override
    protected Harness harness() {
        return new MySqlHarness("named-locks", "counter", TestServer.with("--max-connections=1000"));
    }
}
