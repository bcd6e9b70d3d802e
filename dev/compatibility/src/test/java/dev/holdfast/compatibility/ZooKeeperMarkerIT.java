package dev.holdfast.compatibility;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.LockProviders;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.testing.Background;
import dev.holdfast.lock.testing.Wait;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import org.apache.zookeeper.WatchedEvent;
import org.apache.zookeeper.Watcher.Event.EventType;
import org.apache.zookeeper.ZooKeeper;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Pins the release marker. Waiters take the lock without listing the queue when they see one. */
@Timeout(120)
class ZooKeeperMarkerIT {
    private static final LockRequest X = LockRequest.of("x").waitUpTo(Duration.ofMinutes(1));

    @Test
    void aHolderThatWaitedCreatesAndDeletesTheMarkerWithItsZnode() throws Exception {
        try (Servers server = Servers.start("zookeeper");
                LockClient first = LockProviders.open(server.uri());
                LockClient second = LockProviders.open(server.uri())) {
            ZooKeeper admin =
                    new ZooKeeper(LockOptions.show(server.nodes().get(0).address()), 30_000, event -> {});
            try {
                Lease held = first.acquire(X);
                CompletableFuture<Lease> waiter = Background.start(() -> second.acquire(X));
                Wait.until(
                        "the waiter is queued",
                        () -> admin.getChildren("/holdfast/x", false).size() == 2);
                held.close();

                String marker = "/holdfast/x/" + waiter.get().id() + "-lock-0000000001-released";
                CompletableFuture<WatchedEvent> created = new CompletableFuture<>();
                assertThat(admin.exists(marker, created::complete)).isNull();
                waiter.get().close();
                assertThat(created.get().getType()).isEqualTo(EventType.NodeCreated);
                assertThat(admin.exists(marker, false)).isNull();
            } finally {
                admin.close();
            }
        }
    }
}
