package dev.holdfast.lock.redis;

import dev.holdfast.lock.tck.Harness;
import dev.holdfast.lock.tck.LockProviderTck;
import org.junit.jupiter.api.Tag;

/** Runs the TCK on a server without persistence, through an application's Lettuce client. */
@Tag("full")
@Tag("variant")
class RedisLettuceTckIT extends LockProviderTck {
    @Override
    protected Harness harness() {
        return RedisHarness.onSharedClient("lettuce", ApplicationClient.OnLettuce::connected);
    }
}
