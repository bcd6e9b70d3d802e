package dev.holdfast.lock.redlock;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.LockUnavailableException;
import dev.holdfast.lock.testing.Wait;
import java.time.Duration;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;

/** Tests nodes that evict votes. */
class RedlockEvictionIT extends SharedNodes {
    private static final LockRequest X = LockRequest.of("x");

    @BeforeAll
    static void start() {
        servers = RedisNodes.of(3, "--maxmemory", "1gb", "--maxmemory-policy", "volatile-lru");
    }

    private static void evictAll(int node) throws Exception {
        servers.admin(node, admin -> admin.configSet("maxmemory", "1"));
        Wait.until("the votes are evicted", () -> servers.admin(node, admin -> admin.dbSize()) == 0);
        servers.admin(node, admin -> admin.configSet("maxmemory", "1gb"));
    }

    @Test
    void aNodeThatHasEvictedKeysAbstains() throws Exception {
        LockClient rival = links.client();
        LockClient accepting = links.client("assume=noeviction");
        try (Lease held = links.client().acquire(X.lease(Duration.ofSeconds(90)))) {
            servers.awaitQuiet();
            evictAll(0);
            assertThat(rival.tryRun(LockRequest.of("free"), lease -> {}))
                    .as("a minority may abstain")
                    .isTrue();
            evictAll(1);

            assertThatThrownBy(() -> rival.tryAcquire(X))
                    .isInstanceOf(LockUnavailableException.class)
                    .hasMessageContainingAll("evicts keys", "noeviction");
            assertThat(held.isHeld()).isTrue();
            assertThat(accepting.tryRun(LockRequest.of("other"), lease -> {})).isTrue();
        }
    }
}
