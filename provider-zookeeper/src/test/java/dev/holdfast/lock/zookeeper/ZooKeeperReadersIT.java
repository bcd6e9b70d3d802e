package dev.holdfast.lock.zookeeper;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.LockStatus;
import dev.holdfast.lock.spi.AcquireResult;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.Inspection;
import dev.holdfast.lock.spi.LockBackend;
import dev.holdfast.lock.tck.nodes.Link;
import dev.holdfast.lock.testing.Background;
import dev.holdfast.lock.testing.Wait;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.recipes.locks.InterProcessMutex;
import org.apache.zookeeper.CreateMode;
import org.apache.zookeeper.Op;
import org.apache.zookeeper.ZooDefs;
import org.apache.zookeeper.data.Stat;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests the znodes of readers: their layout, number and lifetime, and their recovery after a lost response. */
@Timeout(120)
class ZooKeeperReadersIT extends SingleServerFixture {
    private final String lock = name();
    private final String parent = "/holdfast/" + lock;
    private final LockRequest read = request(lock).shared().waitUpTo(Duration.ofMinutes(1));

    @Test
    void readerIsAContenderWhoseNameStartsWithATilde() throws Exception {
        try (CuratorFramework curator = curator(20_000);
                LockClient client = open();
                Lease lease = client.acquire(read)) {
            String node = "~" + lease.id() + "-lock-0000000000";
            assertThat(curator.getChildren().forPath(parent)).containsExactly(node);
            Stat stat = new Stat();
            byte[] data = curator.getData().storingStatIn(stat).forPath(parent + "/" + node);
            assertThat(new String(data, StandardCharsets.US_ASCII)).isEqualTo(lease.id());
            assertThat(stat.getEphemeralOwner()).isNotZero();
            assertThat(lease.token()).isEqualTo(stat.getCzxid());
        }
    }

    @Test
    void interProcessMutexIsAWriter() throws Exception {
        try (CuratorFramework curator = curator(20_000);
                LockClient client = open()) {
            InterProcessMutex mutex = new InterProcessMutex(curator, parent);
            mutex.acquire();
            CompletableFuture<Lease> waiting = Background.start(() -> client.acquire(read));
            Wait.until("the reader is queued", () -> contenders(lock) == 2);
            assertThat(waiting).isNotDone();
            mutex.release();

            Lease first = waiting.get();
            Lease second = client.acquire(read);
            CompletableFuture<Boolean> writer = Background.start(() -> mutex.acquire(1, TimeUnit.MINUTES));
            Wait.until("the mutex is queued", () -> contenders(lock) == 3);
            assertThat(client.tryAcquire(read.waitUpTo(Duration.ZERO))).isEmpty();
            second.close();
            assertThat(new InterProcessMutex(curator, parent).acquire(100, TimeUnit.MILLISECONDS))
                    .isFalse();
            assertThat(writer).isNotDone();
            first.close();
            assertThat(writer.get()).isTrue();
        }
    }

    /** Closing the session would delete the znode, and admit a writer beside the body. */
    @Test
    void closingTheClientKeepsTheZnodeOfAReaderThatStillWorks() throws Exception {
        CompletableFuture<Lease> entered = new CompletableFuture<>();
        CompletableFuture<Boolean> finish = new CompletableFuture<>();
        try (LockClient other = open()) {
            try (LockClient closing = open(uri("?close-timeout=1s"))) {
                var unused =
                        Background.start(() -> closing.call(read, lease -> entered.complete(lease) && finish.join()));
                entered.get();
            }
            assertThat(other.tryAcquire(request(lock))).isEmpty();
            assertThat(other.revoke(lock, entered.get().id())).isTrue();
        } finally {
            finish.complete(true);
        }
    }

    @ParameterizedTest(name = "retried: {0}")
    @ValueSource(booleans = {true, false})
    void nodeOfALostCreateIsFoundAgain(boolean retried) throws Exception {
        try (Link link = link();
                LockClient other = open();
                Lease earlier = other.acquire(read)) {
            LockBackend backend = new ZooKeeperLockProvider()
                    .open(LockOptions.parse("zookeeper://" + LockOptions.show(link.address())), Wait.TIME);
            try {
                ReaderAttempt attempt = ReaderAttempt.of(lock);
                link.dropNextReply();
                assertThatThrownBy(() -> backend.acquire(attempt, Wait.inMillis(200)))
                        .isInstanceOf(BackendException.class);
                Wait.until("the znode exists", () -> contenders(lock) == 2);
                List<LockStatus.Holder> before = other.sharedHolders(lock);
                link.dropConnections();
                Wait.until("the client has reconnected", () -> responds(backend));

                if (retried) {
                    var granted = (AcquireResult.Granted) backend.acquire(attempt, Wait.inMillis(20_000));
                    assertThat(granted.hold().token()).isEqualTo(before.get(1).token());
                    assertThat(other.sharedHolders(lock)).isEqualTo(before);
                    granted.hold().release(Wait.inMillis(20_000));
                }
                Wait.until("the attempt is abandoned", () -> backend.abandon(attempt, Wait.inMillis(20_000)));
                assertThat(other.sharedHolders(lock)).map(LockStatus.Holder::id).containsExactly(earlier.id());
            } finally {
                backend.close();
            }
        }
    }

    private boolean responds(LockBackend backend) throws InterruptedException {
        try {
            return ((Inspection) backend)
                    .inspect(lock, Wait.inMillis(1000))
                    .holder()
                    .isPresent();
        } catch (BackendException e) {
            return false;
        }
    }

    @Test
    void readerBeyondTheLimitWaitsWithoutAZnode() throws Exception {
        // Listing 5000 readers can exceed the default timeout on a busy machine.
        try (CuratorFramework curator = curator(20_000);
                LockClient client = open(uri("?operation-timeout=10s"))) {
            Lease first = client.acquire(read);
            List<Op> others = IntStream.range(0, 4998)
                    .mapToObj(i -> Op.create(
                            parent + "/~" + i + "-lock-",
                            new byte[0],
                            ZooDefs.Ids.OPEN_ACL_UNSAFE,
                            CreateMode.EPHEMERAL_SEQUENTIAL))
                    .toList();
            curator.getZookeeperClient().getZooKeeper().multi(others);
            Lease last = client.acquire(read);

            assertThat(client.tryAcquire(read.waitUpTo(Duration.ZERO))).isEmpty();
            assertThat(client.sharedHolders(lock))
                    .map(LockStatus.Holder::id)
                    .hasSize(5000)
                    .startsWith(first.id())
                    .endsWith(last.id());

            int changes = curator.checkExists().forPath(parent).getCversion();
            CompletableFuture<Lease> waiting = Background.start(() -> client.acquire(read));
            Wait.until(
                    "the reader has created and deleted a znode",
                    () -> curator.checkExists().forPath(parent).getCversion() >= changes + 2);
            assertThat(waiting).isNotDone();
            first.close();
            assertThat(waiting.get().token()).isGreaterThan(last.token());
        }
    }
}
