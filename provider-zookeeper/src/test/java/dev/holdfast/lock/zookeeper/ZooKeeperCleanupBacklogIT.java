package dev.holdfast.lock.zookeeper;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.spi.AcquireResult;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.LockBackend;
import dev.holdfast.lock.tck.nodes.Link;
import dev.holdfast.lock.testing.TestAttempt;
import dev.holdfast.lock.testing.Wait;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Tests that calls that time out cannot create znodes faster than the server deletes them (rule X7). */
@Timeout(120)
@Tag("full")
class ZooKeeperCleanupBacklogIT extends SingleServerFixture {
    @Test
    void noZnodeIsCreatedWhileTheServerIsBehindWithTheCleanup() throws Exception {
        try (Link link = link()) {
            String uri =
                    "zookeeper://" + LockOptions.show(link.address()) + "?session-timeout=60s&operation-timeout=30s";
            LockBackend backend = new ZooKeeperLockProvider().open(LockOptions.parse(uri), Wait.TIME);
            try {
                link.hold();
                for (int i = 0; i < 257; i++) {
                    TestAttempt attempt = TestAttempt.of(name());
                    assertFails(backend, attempt, BackendException.Kind.UNCLEAR);
                    assertThat(backend.abandon(attempt, Wait.inMillis(0))).isFalse();
                }
                TestAttempt next = TestAttempt.of(name());
                assertFails(backend, next, BackendException.Kind.UNAVAILABLE);

                link.mend();
                assertThat(backend.acquire(next, Wait.inMillis(30_000))).isInstanceOf(AcquireResult.Granted.class);
            } finally {
                backend.close();
            }
        }
    }

    private static void assertFails(LockBackend backend, TestAttempt attempt, BackendException.Kind kind) {
        assertThatThrownBy(() -> backend.acquire(attempt, Wait.inMillis(1)))
                .isInstanceOfSatisfying(
                        BackendException.class, e -> assertThat(e.kind()).isEqualTo(kind));
    }
}
