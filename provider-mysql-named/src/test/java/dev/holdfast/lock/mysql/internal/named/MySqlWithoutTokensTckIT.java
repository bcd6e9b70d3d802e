package dev.holdfast.lock.mysql.internal.named;

import dev.holdfast.lock.mysql.TestServer;
import dev.holdfast.lock.tck.Harness;
import dev.holdfast.lock.tck.LockProviderTck;
import org.junit.jupiter.api.Tag;

/** Runs the TCK with {@code fencing=none}. */
@Tag("full")
@Tag("variant")
class MySqlWithoutTokensTckIT extends LockProviderTck {
    @Override
    protected Harness harness() {
        return new MySqlHarness("fencing-none", "none", TestServer.with("--max-connections=1000"));
    }
}
