package dev.holdfast.lock.zookeeper;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.ReleaseOutcome;
import dev.holdfast.lock.spi.AcquireResult;
import dev.holdfast.lock.spi.AcquireResult.Place;
import dev.holdfast.lock.spi.Hold;
import dev.holdfast.lock.spi.LockBackend;
import dev.holdfast.lock.tck.nodes.Link;
import dev.holdfast.lock.testing.Background;
import dev.holdfast.lock.testing.TestAttempt;
import dev.holdfast.lock.testing.Wait;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicInteger;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.retry.RetryOneTime;
import org.apache.zookeeper.AsyncCallback;
import org.apache.zookeeper.Op;
import org.apache.zookeeper.Watcher;
import org.apache.zookeeper.Watcher.Event.EventType;
import org.apache.zookeeper.ZooKeeper;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Tests when a notification grants a lock, and when the waiter has to list the queue. */
@Timeout(120)
class ZooKeeperReleaseMarkerIT extends SingleServerFixture {
    private final String lock = name();
    private final String parent = "/holdfast/" + lock;
    private final AtomicInteger listings = new AtomicInteger();

    private Link link;
    private CuratorFramework curator;
    private LockBackend others;
    /** Connects through {@link #link}, and counts its listings. */
    private LockBackend observed;
    /** A holder that had to wait, so that its release creates a marker. */
    private Hold holder;

    @BeforeEach
    void connect() throws Exception {
        link = link();
        curator = CuratorFrameworkFactory.builder()
                .connectString(LockOptions.show(link.address()))
                .retryPolicy(new RetryOneTime(100))
                .zookeeperFactory((servers, timeout, watcher, readOnly) -> new ZooKeeper(servers, timeout, watcher) {
                    @Override
                    public void getChildren(
                            String path, boolean watch, AsyncCallback.ChildrenCallback callback, Object context) {
                        listings.incrementAndGet();
                        super.getChildren(path, watch, callback, context);
                    }
                })
                .build();
        curator.start();
        observed = ZooKeeperLockProvider.on(curator)
                .open(LockOptions.builder("zookeeper").build(), Wait.TIME);
        others = new ZooKeeperLockProvider().open(LockOptions.parse("zookeeper://" + server.servers()), Wait.TIME);
        Hold first = hold(others.acquire(TestAttempt.of(lock), deadline()));
        Place second = enqueue(others);
        first.release(deadline());
        holder = hold(second.await(deadline()));
    }

    @AfterEach
    void disconnect() {
        observed.close();
        others.close();
        curator.close();
        link.close();
    }

    private static long deadline() {
        return Wait.inMillis(20_000);
    }

    private static Hold hold(AcquireResult result) {
        assertThat(result).isInstanceOf(AcquireResult.Granted.class);
        return ((AcquireResult.Granted) result).hold();
    }

    private Place enqueue(LockBackend backend) throws Exception {
        return ((AcquireResult.Queued) backend.acquire(TestAttempt.of(lock), deadline())).place();
    }

    private Place enqueueReader(LockBackend backend) throws Exception {
        return ((AcquireResult.Queued) backend.acquire(ReaderAttempt.of(lock), deadline())).place();
    }

    /** Queues a reader of the observed client, and returns when the server has confirmed its watches. */
    private Place watchingReader() throws Exception {
        Place place = enqueueReader(observed);
        assertThat(place.await(Wait.inMillis(10))).isInstanceOf(AcquireResult.Queued.class);
        curator.checkExists().forPath(parent);
        return place;
    }

    private List<String> queue() {
        return ZooKeeperNames.sortedBySequence(server.admin(admin -> admin.getChildren(parent, false))).stream()
                .map(child -> parent + "/" + child)
                .toList();
    }

    private static String watchedPaths() {
        return Ensemble.command(server.nodes().get(0).published(), "wchp");
    }

    /** Queues the observed client, and returns when the server has its watches. */
    private CompletableFuture<AcquireResult> startWaiting() throws Exception {
        List<String> ahead = queue();
        Place place = enqueue(observed);
        listings.set(0);
        CompletableFuture<AcquireResult> result = Background.start(() -> place.await(deadline()));
        awaitWatchOn(ahead.get(ahead.size() - 1));
        return result;
    }

    /** Waits until the observed client has set a watch. The owner of a znode may be watching it as well. */
    private void awaitWatchOn(String path) throws Exception {
        long id = curator.getZookeeperClient().getZooKeeper().getSessionId();
        String session = "\t0x" + Long.toHexString(id);
        Wait.until(
                path + " is watched",
                () -> watchedPaths()
                        .lines()
                        .dropWhile(line -> !line.equals(path))
                        .skip(1)
                        .takeWhile(line -> line.startsWith("\t"))
                        .anyMatch(session::equals));
        // Responses arrive in order, so the client has the response to its watch request after this one.
        curator.checkExists().forPath(parent);
    }

    @Test
    void releaseGrantsTheLockWithoutAListing() throws Exception {
        CompletableFuture<AcquireResult> waiting = startWaiting();
        assertThat(holder.release(deadline())).isEqualTo(ReleaseOutcome.RELEASED);
        Hold next = hold(waiting.get());
        assertThat(listings).hasValue(0);
        assertThat(next.token().getAsLong()).isGreaterThan(holder.token().getAsLong());
        List<String> children = server.admin(admin -> admin.getChildren(parent, false));
        assertThat(children).hasSize(1);
        next.release(deadline());
        assertThat(watchedPaths()).doesNotContain(parent);
    }

    @Test
    void waiterThatLeavesDoesNotGrantTheLock() throws Exception {
        Place between = enqueue(others);
        CompletableFuture<AcquireResult> waiting = startWaiting();
        String leaving = queue().get(1);
        between.leave(deadline());
        awaitWatchOn(queue().get(0));
        assertThat(waiting).isNotDone();
        assertThat(watchedPaths()).doesNotContain(leaving);
        holder.release(deadline());
        hold(waiting.get());
    }

    @Test
    void waiterWhoseNodeWasDeletedIsNotGranted() throws Exception {
        CompletableFuture<AcquireResult> waiting = startWaiting();
        curator.delete().forPath(queue().get(1));
        holder.release(deadline());
        assertThat(waiting.get()).isInstanceOf(AcquireResult.Busy.class);
    }

    /** The command {@code deleteall} sends such a transaction. */
    @Test
    void transactionThatDeletesHolderAndWaiterDoesNotGrantTheLock() throws Exception {
        CompletableFuture<AcquireResult> waiting = startWaiting();
        List<Op> deletes = queue().stream().map(path -> Op.delete(path, -1)).toList();
        server.admin(admin -> admin.multi(deletes));
        assertThat(waiting.get()).isInstanceOf(AcquireResult.Busy.class);
        assertThat(listings).hasValue(1);
        assertThat(holder.release(deadline())).isEqualTo(ReleaseOutcome.NOT_HELD);
    }

    @Test
    void waiterListsTheQueueAfterMissingTheMarker() throws Exception {
        CompletableFuture<AcquireResult> waiting = startWaiting();
        link.cut();
        Wait.until(
                "the client is disconnected",
                () -> !curator.getZookeeperClient().isConnected());
        holder.release(deadline());
        link.mend();
        Hold next = hold(waiting.get());
        assertThat(listings).hasValue(1);
        next.release(deadline());
        assertThat(watchedPaths()).doesNotContain(parent);
    }

    @Test
    void readerWritesNoMarkerBecauseAnEarlierReaderMayStillHold() throws Exception {
        Place first = enqueueReader(others);
        Place second = enqueueReader(others);
        holder.release(deadline());
        Hold earlier = hold(first.await(deadline()));
        Hold later = hold(second.await(deadline()));
        String marker = ZooKeeperNames.releaseMarker(queue().get(1));
        List<EventType> markerEvents = new CopyOnWriteArrayList<>();
        curator.checkExists()
                .usingWatcher((Watcher) event -> markerEvents.add(event.getType()))
                .forPath(marker);
        CompletableFuture<AcquireResult> writer = startWaiting();

        later.release(deadline());

        Wait.until("the writer has reacted", () -> writer.isDone() || listings.get() > 0);
        assertThat(writer).as("a writer beside the earlier reader").isNotDone();
        assertThat(markerEvents).isEmpty();
        awaitWatchOn(queue().get(0));
        assertThat(watchedPaths()).doesNotContain(ZooKeeperNames.releaseMarker(queue().get(0)));
        earlier.release(deadline());
        hold(writer.get());
    }

    @Test
    void releaseGrantsAllReadersUpToTheNextWriterWithoutAListing() throws Exception {
        Place leaving = watchingReader();
        Place first = watchingReader();
        Place deleted = watchingReader();
        Place second = watchingReader();
        Place writer = enqueue(others);
        Place behindWriter = watchingReader();
        curator.delete().forPath(queue().get(3));
        // This reader has set the watch that the next three share.
        leaving.leave(deadline());
        listings.set(0);
        CompletableFuture<AcquireResult> firstResult = startAwaiting(first);
        CompletableFuture<AcquireResult> secondResult = startAwaiting(second);
        CompletableFuture<AcquireResult> deletedResult = startAwaiting(deleted);

        holder.release(deadline());

        List<Hold> readers = new ArrayList<>(List.of(hold(firstResult.get()), hold(secondResult.get())));
        assertThat(deletedResult.get()).isInstanceOf(AcquireResult.Busy.class);
        assertThat(listings)
                .as("listings, of which the deleted reader needs one")
                .hasValue(1);
        assertThat(behindWriter.await(Wait.inMillis(10))).isInstanceOf(AcquireResult.Queued.class);
        writer.leave(deadline());
        readers.add(hold(behindWriter.await(deadline())));
        for (Hold reader : readers) {
            assertThat(reader.release(deadline())).isEqualTo(ReleaseOutcome.RELEASED);
        }
        assertThat(watchedPaths()).doesNotContain(parent + "/");
    }

    /** Returns when the place's thread waits for a notification. */
    private static CompletableFuture<AcquireResult> startAwaiting(Place place) throws Exception {
        CompletableFuture<Thread> thread = new CompletableFuture<>();
        CompletableFuture<AcquireResult> result = Background.start(() -> {
            thread.complete(Thread.currentThread());
            return place.await(deadline());
        });
        Wait.until("the thread waits", () -> thread.get().getState() == Thread.State.TIMED_WAITING);
        return result;
    }

    @Test
    void closingRemovesTheMarkerWatchFromASharedSession() throws Exception {
        Place place = enqueue(observed);
        assertThat(place.await(Wait.inMillis(10))).isInstanceOf(AcquireResult.Queued.class);
        String marker = ZooKeeperNames.releaseMarker(queue().get(0));
        awaitWatchOn(marker);
        observed.close();
        Wait.until("the watch is removed", () -> !watchedPaths().contains(marker));
    }
}
