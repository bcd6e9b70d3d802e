package dev.holdfast.lock.zookeeper;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LeaseLoss;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.spi.AcquireResult;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.LockBackend;
import dev.holdfast.lock.testing.Background;
import dev.holdfast.lock.testing.FaultyTime;
import dev.holdfast.lock.testing.TestAttempt;
import dev.holdfast.lock.testing.Wait;
import java.time.Duration;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.retry.RetryOneTime;
import org.apache.zookeeper.AsyncCallback;
import org.apache.zookeeper.Watcher;
import org.apache.zookeeper.ZooKeeper;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Tests that a client works again after errors in its background tasks and on the threads of ZooKeeper's client. */
@Timeout(120)
class ZooKeeperRecoveryIT extends SingleServerFixture {
    private final String lock = name();

    /** Runs on a thread that is named after the lock. ZooKeeper's client names its threads after their creator. */
    private <T> T onNamedThread(Callable<T> open) throws Exception {
        return Background.start(() -> {
                    Thread.currentThread().setName("test-" + lock);
                    return open.call();
                })
                .get();
    }

    /** Ends the thread that delivers all responses. The other thread keeps the session and its znodes alive. */
    private void endEventThread() throws InterruptedException {
        Thread events = Thread.getAllStackTraces().keySet().stream()
                .filter(thread -> thread.getName().equals("test-" + lock + "-EventThread"))
                .findFirst()
                .orElseThrow();
        events.interrupt();
        events.join();
    }

    @Test
    void sessionIsReplacedAfterItsEventThreadHasEnded() throws Exception {
        try (LockClient client = onNamedThread(() -> open("zookeeper://" + server.servers() + "?session-timeout=3s"))) {
            Lease held = client.acquire(request(lock));
            CompletableFuture<LeaseLoss> loss = new CompletableFuture<>();
            held.onLost(loss::complete);

            endEventThread();

            loss.get(20, TimeUnit.SECONDS);
            try (Lease again = client.acquire(request(lock).waitUpTo(Duration.ofSeconds(40)))) {
                assertThat(again.token()).isGreaterThan(held.token());
            }
        }
    }

    /** Only the heartbeat can replace the session. */
    @Test
    void heartbeatResumesAfterATimerOrATaskWasRefused() throws Exception {
        FaultyTime time = new FaultyTime();
        LockOptions options = LockOptions.parse("zookeeper://" + server.servers() + "?session-timeout=1s");
        LockBackend backend = onNamedThread(() -> new ZooKeeperLockProvider().open(options, time));
        try {
            time.refuseTasks();
            time.recoverAfterARefusal();
            time.refuseTimers();
            Wait.pass(Duration.ofMillis(250)); // two heartbeat periods
            time.recoverAfterARefusal();

            endEventThread();

            Wait.until("a lock is granted", () -> {
                try {
                    return backend.acquire(TestAttempt.of(name()), Wait.inMillis(500)) instanceof AcquireResult.Granted;
                } catch (BackendException e) {
                    return false;
                }
            });
        } finally {
            backend.close();
        }
    }

    @Test
    @Tag("full")
    void waiterIsGrantedAlthoughItsNotificationWasLost() throws Exception {
        CompletableFuture<Void> watching = new CompletableFuture<>();
        try (CuratorFramework curator = CuratorFrameworkFactory.builder()
                        .connectString(server.servers())
                        .retryPolicy(new RetryOneTime(100))
                        .zookeeperFactory((servers, timeout, watcher, readOnly) ->
                                new ZooKeeper(servers, timeout, watcher) {
                                    @Override
                                    public void getData(
                                            String path,
                                            Watcher lost,
                                            AsyncCallback.DataCallback done,
                                            Object context) {
                                        super.getData(path, event -> {}, done, context);
                                        if (path.endsWith("-lock-0000000000")) {
                                            sync(path, (rc, p, c) -> watching.complete(null), null);
                                        }
                                    }
                                })
                        .build();
                LockClient other = open()) {
            curator.start();
            try (LockClient client = on(curator)) {
                Lease held = other.acquire(request(lock));
                CompletableFuture<Lease> waiting = Background.start(
                        () -> client.acquire(LockRequest.of(lock).waitForever()));
                watching.get();

                held.close();

                assertThat(waiting.get(60, TimeUnit.SECONDS).token()).isGreaterThan(held.token());
            }
        }
    }
}
