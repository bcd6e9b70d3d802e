package dev.holdfast.lock.zookeeper;

import dev.holdfast.lock.LeaseLoss;
import dev.holdfast.lock.spi.AcquireAttempt;
import dev.holdfast.lock.spi.TimeSource;
import dev.holdfast.lock.spi.support.Offload;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import java.util.function.ToIntFunction;
import org.apache.zookeeper.KeeperException.Code;
import org.apache.zookeeper.Op;
import org.apache.zookeeper.OpResult;
import org.apache.zookeeper.ZooKeeper;
import org.apache.zookeeper.data.Stat;
import org.jspecify.annotations.Nullable;

/**
 * One ZooKeeper session and the lock znodes that a backend has in it.
 *
 * <p>All requests are asynchronous, and ZooKeeper executes them in the order of sending. This class is thread-safe.
 */
final class Session {
    static final String ENDED = "the ZooKeeper session has ended";

    /** The maximum number of znodes in one transaction. */
    private static final int MAX_BATCH_SIZE = 1000;

    /** Delays a retry. It cannot use the lock client's time source, which may be closed by then. */
    private static final Executor AFTER_A_SECOND = CompletableFuture.delayedExecutor(1, TimeUnit.SECONDS);

    private record Held(String path, long number, AcquireAttempt attempt) {}

    private final ZooKeeper handle;
    private final long id;
    private final SessionWatches watches;
    private final PathBudget budget;
    private final LeaderContact leaderContact;
    private final TimeSource time;
    private final Set<String> nodes = ConcurrentHashMap.newKeySet();
    private final Map<String, Held> holds = new ConcurrentHashMap<>();
    private final AtomicLong grants = new AtomicLong();
    private final Set<Runnable> endListeners = ConcurrentHashMap.newKeySet();
    private volatile @Nullable Confirmation lastWrite;
    private volatile boolean ended;

    Session(
            ZooKeeper handle,
            PathBudget budget,
            LeaderContact leaderContact,
            TimeSource time,
            Consumer<Session> onReconnect) {
        this.handle = handle;
        this.id = handle.getSessionId();
        this.budget = budget;
        this.leaderContact = leaderContact;
        this.time = time;
        this.watches = new SessionWatches(handle, time, () -> onReconnect.accept(this));
    }

    ZooKeeper handle() {
        return handle;
    }

    long id() {
        return id;
    }

    PathBudget budget() {
        return budget;
    }

    SessionWatches watches() {
        return watches;
    }

    /** Returns the timeout negotiated with the most recent server. */
    Duration timeout() {
        return Duration.ofMillis(handle.getSessionTimeout());
    }

    boolean isConnected() {
        return !ended && handle.getState() == ZooKeeper.States.CONNECTED;
    }

    boolean hasEnded() {
        return ended;
    }

    /** Returns what a write that is sent after this call proves if the leader commits it. */
    Confirmation beforeWrite() {
        return leaderContact.beforeWrite(time.nanoTime(), timeout());
    }

    /** Records a write that the leader has committed for this session. */
    void writeSucceeded(Confirmation write) {
        leaderContact.requestCompleted(write.sentAt(), time.nanoTime(), timeout());
        // A race can only replace the value with an earlier committed write, which is safe.
        Confirmation last = lastWrite;
        if (last == null || write.sentAt() - last.sentAt() > 0) {
            lastWrite = write;
        }
    }

    /** Returns the most recent committed write, or null if there was none. */
    @Nullable
    Confirmation lastWrite() {
        return lastWrite;
    }

    /** Returns how long the leader is certain to keep this session without further activity; negative if not at all. */
    Duration certainLifetime() {
        Confirmation write = lastWrite;
        return ended || write == null
                ? Duration.ofNanos(-1)
                : timeout().minusNanos(time.nanoTime() - write.leaderContact());
    }

    /** Records a znode that this backend created. */
    void addNode(String path) {
        nodes.add(path);
        budget.reserve(ZooKeeperNames.withoutSequence(path));
    }

    /** Records that a znode holds its lock, so that the attempt is notified when the session ends. */
    void addHold(String path, AcquireAttempt attempt) {
        holds.put(path, new Held(path, grants.incrementAndGet(), attempt));
        if (ended) {
            attempt.lost(LeaseLoss.Cause.SESSION_ENDED, ENDED);
        }
    }

    /** Records that a znode no longer exists. */
    void removeNode(String path) {
        nodes.remove(path);
        holds.remove(path);
        budget.release(ZooKeeperNames.withoutSequence(path));
    }

    /** Removes the backend's znodes and watches in the background, from a session that outlives the backend. */
    void detach() {
        nodes.forEach(this::deleteInBackground);
        watches.removeAll();
    }

    /**
     * Deletes a znode, and retries until that succeeds or the session ends. Curator's guaranteed delete would not report
     * a later success, so the path would stay counted in the budget.
     */
    void deleteInBackground(String path) {
        var unused = delete(path).thenAccept(response -> {
            switch (response.code()) {
                case OK, NONODE, SESSIONEXPIRED -> {}
                // ZooKeeper reports a connection loss once per failed connection attempt, so this does not spin.
                case CONNECTIONLOSS, SESSIONMOVED, THROTTLEDOP -> deleteInBackground(path);
                case NOTREADONLY -> AFTER_A_SECOND.execute(() -> deleteInBackground(path));
                default ->
                    System.getLogger(Session.class.getPackageName())
                            .log(
                                    System.Logger.Level.WARNING,
                                    "Cannot delete the lock znode " + path + " (" + response.code()
                                            + "); it stays until the session ends");
            }
        });
    }

    /**
     * Returns the held znodes, oldest first. A release fails the renewal's transaction that has its znode, so this order
     * keeps short holds out of the transactions of long ones.
     */
    List<String> heldPaths() {
        return holds.values().stream()
                .sorted(Comparator.comparingLong(Held::number))
                .map(Held::path)
                .toList();
    }

    boolean isHeld(String path) {
        return holds.containsKey(path);
    }

    /** Runs the listener when the session ends, or immediately if it has ended. */
    void addEndListener(Runnable listener) {
        endListeners.add(listener);
        if (ended) {
            listener.run();
        }
    }

    void removeEndListener(Runnable listener) {
        endListeners.remove(listener);
    }

    /** Records that the servers or the client library ended the session, which loses all of its locks. */
    void end() {
        ended = true;
        loseHolds(LeaseLoss.Cause.SESSION_ENDED, ENDED);
        endListeners.forEach(Runnable::run);
    }

    /** Reports every lock that is held through this session as lost. */
    void loseHolds(LeaseLoss.Cause cause, String detail) {
        holds.values().forEach(held -> held.attempt().lost(cause, detail));
    }

    CompletableFuture<Response<List<String>>> children(String path) {
        return send(response -> handle.getChildren(
                path,
                false,
                (int rc, String p, Object c, List<String> children) -> response.complete(Response.of(rc, children)),
                null));
    }

    /** Lists the children after the server has caught up with the leader. Fails if the server throttles the sync. */
    CompletableFuture<Response<List<String>>> latestChildren(String path) {
        return sync(path)
                .thenCombine(
                        children(path), (sync, listing) -> sync.isOk() ? listing : new Response<>(sync.code(), null));
    }

    /** Makes later reads see every write that the leader has committed so far. */
    CompletableFuture<Response<Void>> sync(String path) {
        return send(response -> handle.sync(path, (rc, p, context) -> response.complete(Response.of(rc, null)), null));
    }

    CompletableFuture<Response<Stat>> stat(String path) {
        return send(response -> handle.exists(
                path,
                false,
                (int rc, String p, Object c, Stat stat) -> response.complete(Response.of(rc, stat)),
                null));
    }

    /** Reads {@code /zookeeper/config}. */
    CompletableFuture<Response<byte[]>> config() {
        return Offload.get(time, () -> config(handle));
    }

    /** Reads {@code /zookeeper/config} through a handle that is not admitted as a session. */
    static CompletableFuture<Response<byte[]>> config(ZooKeeper handle) {
        CompletableFuture<Response<byte[]>> response = new CompletableFuture<>();
        handle.getConfig(
                false,
                (int rc, String p, Object c, byte[] data, Stat s) -> response.complete(Response.of(rc, data)),
                null);
        return response;
    }

    /** Deletes a lock znode, and records that it is gone. The owner ID in the path makes this an owner check. */
    CompletableFuture<Response<Void>> delete(String path) {
        Confirmation confirmation = beforeWrite();
        return this.<Void>send(response ->
                        handle.delete(path, -1, (rc, p, context) -> response.complete(Response.of(rc, null)), null))
                .thenApply(response -> {
                    if (response.isOk()) {
                        writeSucceeded(confirmation);
                    }
                    if (response.isOk() || response.code() == Code.NONODE) {
                        removeNode(path);
                    }
                    return response;
                });
    }

    /** Splits paths into transactions that have one operation per path. */
    List<List<String>> batches(List<String> paths, int juteMaxBuffer) {
        return batches(paths, budget::cost, juteMaxBuffer);
    }

    /** Splits items into transactions. Servers drop the connection if a request exceeds {@code jute.maxbuffer}. */
    static <T> List<List<T>> batches(List<T> items, ToIntFunction<T> itemBytes, int juteMaxBuffer) {
        List<List<T>> batches = new ArrayList<>();
        List<T> batch = null;
        long bytes = 0;
        for (T item : items) {
            int cost = itemBytes.applyAsInt(item);
            if (batch == null || batch.size() == MAX_BATCH_SIZE || bytes + cost > juteMaxBuffer / 2) {
                batch = new ArrayList<>();
                batches.add(batch);
                bytes = 0;
            }
            batch.add(item);
            bytes += cost;
        }
        return batches;
    }

    /** Sends a transaction, and records its success as a confirmation of the session. */
    CompletableFuture<Response<List<OpResult>>> commit(List<Op> operations) {
        Confirmation confirmation = beforeWrite();
        return multi(operations).thenApply(response -> {
            if (response.isOk()) {
                writeSucceeded(confirmation);
            }
            return response;
        });
    }

    CompletableFuture<Response<List<OpResult>>> multi(List<Op> operations) {
        return send(response -> handle.multi(
                operations, (rc, p, context, results) -> response.complete(Response.of(rc, results)), null));
    }

    /** Starts a request that completes the given future. Renewals use the same locks inside ZooKeeper's client. */
    <T> CompletableFuture<Response<T>> send(Consumer<CompletableFuture<Response<T>>> request) {
        CompletableFuture<Response<T>> response = new CompletableFuture<>();
        Offload.run(time, () -> request.accept(response));
        return response;
    }

    @Override
    public String toString() {
        return "0x" + Long.toHexString(id);
    }
}
